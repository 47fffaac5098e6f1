/* SPDX-License-Identifier: MIT */
/*
 * A recursive descent over the text and the schema together, which builds no tree. Most members of
 * a sample are counters that the schema does not list, so skipping decides the speed. The scanner
 * compares 16 bytes at a time with JSON's punctuation, and a filter on the first two bytes of a key
 * rejects most keys without a search. What is skipped needs only balanced quotes and brackets.
 * Plain integers are stored directly. All other values go through schema_read_field(), which also
 * words the problems. The scanner reads past the end of the text, so it works on a padded copy.
 */
#include "lib/schema/schema_text.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/schema/schema_internal.h"

enum { MOST_DIGITS = 18 }; /* that always fit into an int64_t */
enum { MOST_FIELDS = 64 }; /* the bits of `seen` */
enum { BLOCK = 16, PADDING = 2 * BLOCK, LONG_LINE = 8192 };

typedef char block __attribute__((vector_size(BLOCK)));

/* Functions that take `at` return the position after what they read, or NULL for a syntax error. */

struct key {
    const char *text;
    size_t length;
};

/* The member of a struct that a value is read into. */
struct target {
    const struct schema_field *field;
    void *out;
    struct place place;
    const struct schema_reader *reader;
};

static const char *select_value(const struct target *target, const struct key *name,
                                const char *at);

/* --- scanning --------------------------------------------------------------------------------- */

static inline const char *skip_blanks(const char *at)
{
    while (*at <= ' ' && (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n'))
        at++;
    return at;
}

/* Bit i is set if byte i is. Each byte is 0 or 0xff. */
static inline uint32_t bits_of(block matches)
{
#ifdef __SSE2__
    return (uint32_t) __builtin_ia32_pmovmskb128(matches);
#else
    const uint64_t own_bit = 0x8040201008040201, add_bytes = 0x0101010101010101;
    uint64_t halves[2];

    memcpy(halves, &matches, sizeof halves);
    return (uint32_t) ((le64toh(halves[0]) & own_bit) * add_bytes >> 56 |
                       (le64toh(halves[1]) & own_bit) * add_bytes >> 56 << 8);
#endif
}

/* A bit for each quote, backslash, comma, bracket and NUL in a block. */
static inline uint32_t punctuation_in(const char *at)
{
    block bytes;

    memcpy(&bytes, at, sizeof bytes);
    block braces = bytes | 0x20; /* turns square brackets into braces */
    return bits_of((block) ((bytes == '"') | (bytes == '\\') | (bytes == ',') | (bytes == '\0') |
                            (braces == '{') | (braces == '}')));
}

/* The punctuation from some position on. The caller must stop at the NUL. */
struct marks {
    const char *block;
    uint32_t left; /* in that block */
};

static inline struct marks marks_from(const char *at)
{
    return (struct marks){at, punctuation_in(at)};
}

static inline const char *next_mark(struct marks *marks)
{
    while (marks->left == 0)
        *marks = marks_from(marks->block + BLOCK);
    const char *mark = marks->block + (unsigned) __builtin_ctz(marks->left);
    marks->left &= marks->left - 1;
    return mark;
}

/* `marks` is past the opening quote. */
static inline const char *skip_string(struct marks *marks)
{
    const char *at;

    while (*(at = next_mark(marks)) != '"') {
        if (*at == '\0' || at[1] == '\0')
            return NULL;
        if (*at == '\\')
            *marks = marks_from(at + 2);
    }
    return at + 1;
}

/* Stops at the comma or bracket that follows the value. */
static const char *skip_value(const char *at)
{
    struct marks marks = marks_from(at);

    for (size_t depth = 0;;) {
        at = next_mark(&marks);
        if (*at == ',') {
            if (depth == 0)
                return at;
        } else if (*at == '}' || *at == ']') {
            if (depth-- == 0)
                return at;
        } else if (*at == '{' || *at == '[') {
            depth++;
        } else if (*at == '\0' || (*at == '"' && skip_string(&marks) == NULL)) {
            return NULL;
        }
    }
}

static inline const char *read_key(const char *at, struct key *key)
{
    struct marks marks = marks_from(at + 1);
    const char *end = *at == '"' ? skip_string(&marks) : NULL;

    if (end == NULL)
        return NULL;
    *key = (struct key){at + 1, (size_t) (end - at) - 2};
    end = skip_blanks(end);
    return *end == ':' ? skip_blanks(end + 1) : NULL;
}

/* From the end of an item to the next item, or to the closing bracket. */
static inline const char *skip_comma(const char *at, char closing)
{
    if (at == NULL)
        return NULL;
    at = skip_blanks(at);
    if (*at == ',')
        return skip_blanks(at + 1);
    return *at == closing ? at : NULL;
}

/* The bit of a key in a filter. The second byte of a one-byte key is its closing quote. */
static uint64_t key_bit(const char *key)
{
    unsigned second = key[1] == '\0' ? '"' : (unsigned char) key[1];

    return UINT64_C(1) << ((unsigned char) key[0] * 5U + second) % 64;
}

static inline bool is_unlisted(const char *at, uint64_t filter)
{
    return *at == '"' && (filter & key_bit(at + 1)) == 0;
}

/* Skips members like `"key":123,` until the filter has a key. */
static const char *skip_counters(const char *at, uint64_t filter)
{
    if (!is_unlisted(at, filter))
        return at;
    struct marks marks = marks_from(at);
    do {
        next_mark(&marks); /* the opening quote */
        const char *quote = next_mark(&marks);
        if (quote[1] != ':' || quote[0] != '"')
            break;
        const char *comma = next_mark(&marks);
        if (*comma != ',')
            break;
        at = skip_blanks(comma + 1);
    } while (is_unlisted(at, filter));
    return at;
}

/* --- selecting -------------------------------------------------------------------------------- */

static inline const struct schema_field *field_of(const struct schema *schema, struct key key)
{
    for (const struct schema_field *field = schema->fields; field->key != NULL; field++)
        if (*field->key == *key.text &&
            (key.length == 1 ||
             (field->key[1] == key.text[1] && strncmp(field->key, key.text, key.length) == 0)) &&
            field->key[key.length] == '\0')
            return field;
    return NULL;
}

static void store(const struct target *target, const json_t *value)
{
    schema_read_field(target->field, NULL, value, target->out, &target->place, target->reader);
}

/* NULL unless the value is only digits and within the field's range; take_value() has the rest. */
static const char *take_counter(const struct schema_field *field, void *out, const char *at)
{
    const char *end = at;
    int64_t number = 0;

    for (; end - at < MOST_DIGITS && *end >= '0' && *end <= '9'; end++)
        number = number * 10 + (*end - '0');
    bool leading_zero = *at == '0' && end - at > 1;
    if (end == at || leading_zero || number > field->most ||
        (*end != ',' && *end != '}' && *end != ']'))
        return NULL;
    if (schema_may_be_absent(field))
        *(struct opt_int *) out = (struct opt_int){number, true};
    else
        *(int64_t *) out = number;
    return end;
}

static bool is_word(const char *at, size_t length, const char *word)
{
    return length == strlen(word) && memcmp(at, word, length) == 0;
}

/* A string of printable ASCII without escapes. */
static bool is_plain_string(const char *at, size_t length)
{
    size_t i = 1;

    while (i < length && at[i] >= ' ' && at[i] <= '~' && at[i] != '"' && at[i] != '\\')
        i++;
    return at[0] == '"' && i + 1 == length && at[i] == '"';
}

/* Setting up jansson's parser costs more than all the rest of a short value. */
static json_t *parse_value(const char *at, size_t length)
{
    if (is_plain_string(at, length))
        return json_stringn_nocheck(at + 1, length - 2);
    if (is_word(at, length, "null"))
        return json_null();
    if (is_word(at, length, "true") || is_word(at, length, "false"))
        return json_boolean(*at == 't');
    return json_loadb(at, length, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
}

static const char *take_value(const struct target *target, const char *at, const char *end)
{
    if (end == NULL || end == at)
        return NULL;
    OWNED_JSON json_t *value = parse_value(at, (size_t) (end - at));
    if (value == NULL)
        return NULL;
    store(target, value);
    return end;
}

struct object {
    const struct schema *schema;
    char *out;
    const struct place *place;
    const struct schema_reader *reader;
    uint64_t seen; /* a bit for each field */
};

static struct target member_of(const struct object *object, const struct schema_field *field)
{
    return (struct target){
        field, object->out + field->offset, {object->place, field->key, 0}, object->reader};
}

static const char *select_member(struct object *object, struct key key, const char *at)
{
    const struct schema_field *field = field_of(object->schema, key);

    if (field == NULL)
        return skip_value(at);
    uint64_t bit = UINT64_C(1) << (field - object->schema->fields);
    if ((object->seen & bit) != 0)
        return NULL;
    object->seen |= bit;
    struct target member = member_of(object, field);
    const char *end = field->type == SCHEMA_INT ? take_counter(field, member.out, at) : NULL;
    return end != NULL ? end : select_value(&member, NULL, at);
}

/* `name`: the value of the key "*", or NULL. */
static const char *select_object(struct object *object, const struct key *name, const char *at)
{
    static const char positions[] = "0123456789-";
    const struct schema_field *fields = object->schema->fields;
    bool is_array = *at == '[';
    char closing = is_array ? ']' : '}';
    uint64_t filter = 0, needed = 0;

    for (size_t i = 0; fields[i].key != NULL; i++) {
        assert(i < MOST_FIELDS && fields[i].key[0] != '\0');
        filter |= key_bit(fields[i].key);
        if (fields[i].presence != SCHEMA_OPTIONAL || *fields[i].key == '*')
            needed |= UINT64_C(1) << i;
    }
    at = skip_blanks(at + 1);
    for (size_t i = 0; at != NULL; i += positions[i + 1] != '\0') {
        struct key key = {&positions[i], 1};

        at = is_array ? at : skip_counters(at, filter);
        if (*at == closing)
            break;
        at = is_array ? at : read_key(at, &key);
        if (at != NULL)
            at = skip_comma(select_member(object, key, at), closing);
    }
    for (uint64_t absent = needed & ~object->seen; absent != 0; absent &= absent - 1) {
        struct target member = member_of(object, &fields[__builtin_ctzll(absent)]);

        if (name == NULL || *member.field->key != '*')
            store(&member, NULL);
        else if (take_value(&member, name->text - 1, name->text + name->length + 1) == NULL)
            return NULL;
    }
    return at == NULL ? NULL : at + 1;
}

static const char *select_list(const struct target *list, const char *at)
{
    const struct schema_field field = {.type = SCHEMA_A, .of = list->field->of};
    size_t count = 0, size = field.of()->size;
    bool by_name = *at == '{';
    char closing = by_name ? '}' : ']', *items = NULL;

    for (at = skip_blanks(at + 1); at != NULL && *at != closing; count++) {
        items = arena_append(list->reader->arena, items, count, size, NULL);
        struct target item = {
            &field, items + count * size, {&list->place, NULL, count}, list->reader};
        struct key name = {0};

        at = by_name ? read_key(at, &name) : at;
        if (at != NULL)
            at = skip_comma(select_value(&item, by_name ? &name : NULL, at), closing);
    }
    const struct any_list read = {count, items};
    memcpy(list->out, &read, sizeof read);
    return at == NULL ? NULL : at + 1;
}

static bool has_key(const struct schema *schema, char key)
{
    return field_of(schema, (struct key){&key, 1}) != NULL;
}

/* A value of another type than its field's is left to schema_read_field(). */
static const char *select_value(const struct target *target, const struct key *name, const char *at)
{
    const struct schema_field *field = target->field;

    if (field->type == SCHEMA_LIST && *at == (has_key(field->of(), '*') ? '{' : '['))
        return select_list(target, at);
    if (field->type != SCHEMA_A || *at != (has_key(field->of(), '0') ? '[' : '{'))
        return take_value(target, at, skip_value(at));
    void *out = schema_nested(field, target->out, target->reader->arena);
    return select_object(&(struct object){field->of(), out, &target->place, target->reader, 0},
                         name, at);
}

/* --- reading ---------------------------------------------------------------------------------- */

struct first_problem {
    struct arena *arena;
    const char *text;
};

static void keep_first(void *argument, enum schema_problem problem, const char *key,
                       const char *text)
{
    struct first_problem *first = argument;

    if (problem == SCHEMA_UNREADABLE && first->text == NULL)
        first->text = arena_printf(first->arena, "\"%s\" %s", key, text);
}

const char *schema_read_text(const struct schema *schema, const char *text, struct arena *arena,
                             void *out)
{
    struct first_problem first = {.arena = arena};
    const struct schema_reader reader = {arena, keep_first, &first};
    struct object object = {.schema = schema, .out = out, .reader = &reader};
    size_t length = strlen(text);
    char local[LONG_LINE + PADDING];
    OWNED_ARENA struct arena *heap = length > LONG_LINE ? arena_new() : NULL;
    char *padded = heap == NULL ? local : arena_alloc(heap, length + PADDING);

    memset(mempcpy(padded, text, length), 0, PADDING);
    const char *at = skip_blanks(padded),
               *end = *at == '{' ? select_object(&object, NULL, at) : NULL;
    if (end == NULL || *skip_blanks(end) != '\0') {
        memset(out, 0, schema->size);
        return "invalid JSON";
    }
    return first.text;
}
