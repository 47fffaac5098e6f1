/* SPDX-License-Identifier: MIT */
/*
 * libyaml's events into a tree. An alias shares the children of its anchor, so loading is linear in
 * the size of the file; the limits count what a walk of the tree visits.
 */
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/list.h"
#include "lib/data/yaml_source.h"

enum { DEPTH_MAX = 32, ITEMS_MAX = 10000, VALUES_MAX = 100000, BYTES_MAX = 4 * 1024 * 1024 };

/* With aliases expanded. */
struct extent {
    size_t values, bytes;
    int depth;
};

struct anchor {
    const struct yaml_node *node;
    struct extent extent; /* the depth counts from the node */
};

struct reader {
    yaml_parser_t parser;
    const struct buffer *text;
    struct arena *arena;
    struct yaml_errors *errors;
    struct extent extent; /* so far */
    json_t *anchor_index; /* name -> position in anchors */
    LIST_OF(struct anchor) anchors;
    bool failed;
};

static void owned_event(yaml_event_t *event)
{
    yaml_event_delete(event);
}

#define OWNED_EVENT __attribute__((cleanup(owned_event)))

/* For what makes the rest of the file unreadable. */
#define FAIL(reader, at, ...)                                                                      \
    ((reader)->failed = true, yaml_complain((reader)->errors, at, __VA_ARGS__))

static struct yaml_node *node_at(struct arena *arena, enum yaml_kind kind, yaml_mark_t mark)
{
    struct yaml_node *node = arena_alloc(arena, sizeof *node);

    node->kind = kind;
    node->line = (int) mark.line + 1;
    node->column = (int) mark.column + 1;
    node->text = "";
    return node;
}

static bool next_event(struct reader *reader, yaml_event_t *event)
{
    if (!reader->failed && !yaml_parser_parse(&reader->parser, event)) {
        yaml_source_complain(reader->text, &reader->parser, reader->errors);
        reader->failed = true;
    }
    return !reader->failed;
}

static void add_item(struct reader *reader, struct yaml_node *node, struct yaml_node *key,
                     struct yaml_node *value)
{
    if (node->count >= ITEMS_MAX) {
        if (!reader->failed)
            FAIL(reader, node, "too many entries: a list or mapping may have %d", ITEMS_MAX);
        return;
    }
    node->items = arena_append(reader->arena, node->items, node->count, sizeof value, &value);
    if (node->kind == YAML_MAPPING)
        node->keys = arena_append(reader->arena, node->keys, node->count, sizeof key, &key);
    node->count++;
}

static void account(struct reader *reader, const struct yaml_node *at, struct extent more)
{
    struct extent *total = &reader->extent;

    total->values += more.values;
    total->bytes += more.bytes;
    if (more.depth > total->depth)
        total->depth = more.depth;
    if (total->depth > DEPTH_MAX)
        FAIL(reader, at, "nested too deeply: the limit is %d levels", DEPTH_MAX);
    else if (total->values > VALUES_MAX)
        FAIL(reader, at, "too many keys and values: the limit is %d, with aliases expanded",
             VALUES_MAX);
    else if (total->bytes > BYTES_MAX)
        FAIL(reader, at, "too much text: the limit is %d MiB, with aliases expanded",
             BYTES_MAX >> 20);
}

/* ---- scalars and tags ---- */

/* "str" for !!str, "" without a tag. The field's type decides how a value is read, not its tag. */
static const char *read_tag(struct reader *reader, const struct yaml_node *node,
                            const yaml_char_t *written)
{
    static const char prefix[] = "tag:yaml.org,2002:";
    const char *const *const standard[] = {
        [YAML_SCALAR] = (const char *const[]){"str", "int", "float", "bool", "null", "merge", NULL},
        [YAML_SEQUENCE] = (const char *const[]){"seq", NULL},
        [YAML_MAPPING] = (const char *const[]){"map", NULL}};
    const char *tag = (const char *) written;

    if (tag == NULL || strcmp(tag, "!") == 0)
        return tag == NULL ? "" : "str";
    bool core = strncmp(tag, prefix, sizeof prefix - 1) == 0;
    const char *name = core ? tag + sizeof prefix - 1 : tag;
    if (!core || !text_is_one_of(name, standard[node->kind]))
        FAIL(reader, node, "tag %s%s is not supported here; quote a value that begins with !",
             core ? "!!" : "", name);
    return name;
}

static struct yaml_node *read_scalar(struct reader *reader, const yaml_event_t *event)
{
    static const char *const nulls[] = {"", "~", "null", "Null", "NULL", NULL};
    struct yaml_node *node = node_at(reader->arena, YAML_SCALAR, event->start_mark);
    const char *text = (const char *) event->data.scalar.value;
    const char *tag = read_tag(reader, node, event->data.scalar.tag);
    size_t length = event->data.scalar.length;

    if (memchr(text, '\0', length) != NULL)
        FAIL(reader, node, "a NUL character is not allowed");
    node->text = arena_strndup(reader->arena, text, length);
    node->quoted = tag[0] != '\0' ? strcmp(tag, "str") == 0
                                  : event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
    node->null = !node->quoted && text_is_one_of(text, nulls);
    return node;
}

/* ---- lists and mappings ---- */

static struct yaml_node *read_node(struct reader *reader, const yaml_event_t *event, int depth);

/* NULL at the end of a list or mapping, and after a failure. */
static struct yaml_node *next_node(struct reader *reader, int depth)
{
    OWNED_EVENT yaml_event_t event = {0};

    if (!next_event(reader, &event) || event.type == YAML_SEQUENCE_END_EVENT ||
        event.type == YAML_MAPPING_END_EVENT)
        return NULL;
    return read_node(reader, &event, depth);
}

static struct yaml_node *next_key(struct reader *reader, int depth)
{
    struct yaml_node *key = next_node(reader, depth);

    if (key == NULL)
        return NULL;
    if (key->kind != YAML_SCALAR)
        FAIL(reader, key, "a key must be a single word%s",
             key->kind == YAML_MAPPING ? "; quote a value that contains braces" : "");
    else if (strstr(key->text, YAML_NO_BREAK_SPACE) != NULL)
        FAIL(reader, key, YAML_NO_BREAK_SPACE_FOUND);
    else if (strcasecmp(key->text, "true") == 0) /* YAML 1.1 tools rewrite the keys on and off */
        key->text = "on";
    else if (strcasecmp(key->text, "false") == 0)
        key->text = "off";
    return reader->failed ? NULL : key;
}

/* `lines` has the keys of `mapping`. Returns the line of an earlier pair, which stays, or 0. */
static int add_pair(struct reader *reader, struct yaml_node *mapping, json_t *lines,
                    struct yaml_node *key, struct yaml_node *value)
{
    int first = (int) json_integer_value(json_object_get(lines, key->text));

    if (first == 0) {
        json_object_set_new_nocheck(lines, key->text, json_integer(key->line));
        add_item(reader, mapping, key, value);
    }
    return first;
}

static void merge(struct reader *reader, struct yaml_node *mapping, json_t *lines,
                  const struct yaml_node *value)
{
    bool several = value->kind == YAML_SEQUENCE;

    for (size_t i = 0; i < (several ? value->count : 1); i++) {
        const struct yaml_node *from = yaml_written(several ? value->items[i] : value);

        if (from->kind != YAML_MAPPING && !from->null)
            yaml_complain(reader->errors, from, "<< takes a mapping or a list of mappings");
        for (size_t j = 0; from->kind == YAML_MAPPING && j < from->count; j++)
            add_pair(reader, mapping, lines, from->keys[j], from->items[j]);
    }
}

static void drop_nulls(struct reader *reader, struct yaml_node *mapping)
{
    size_t first = 0;

    while (first < mapping->count && !mapping->items[first]->null)
        first++;
    if (first == mapping->count)
        return;
    struct yaml_node *written = arena_copy(reader->arena, mapping, 1, sizeof *mapping);
    mapping->written = written;
    mapping->count = 0;
    for (size_t i = 0; i < written->count; i++)
        if (!written->items[i]->null)
            add_item(reader, mapping, written->keys[i], written->items[i]);
}

/* The mapping's own keys go before merged ones wherever they stand, and earlier merges before
 * later. */
static void read_pairs(struct reader *reader, struct yaml_node *node, int depth)
{
    OWNED_JSON json_t *lines = json_object();
    const struct yaml_node *merge_key = NULL, *merged = NULL;
    struct yaml_node *key, *value;

    while ((key = next_key(reader, depth + 1)) != NULL &&
           (value = next_node(reader, depth + 1)) != NULL) {
        int first = 0;

        if (!key->quoted && strcmp(key->text, "<<") == 0) {
            first = merge_key != NULL ? merge_key->line : 0;
            merge_key = key;
            merged = value;
        } else if (depth > 0 || strncmp(key->text, "x-", 2) != 0) {
            first = add_pair(reader, node, lines, key, value);
        }
        if (first != 0)
            yaml_complain(reader->errors, key, "duplicate key %s, first on line %d%s", key->text,
                          first, key == merge_key ? "; write <<: [*first, *second]" : "");
    }
    if (merged != NULL && !reader->failed)
        merge(reader, node, lines, merged);
    drop_nulls(reader, node);
}

static struct yaml_node *read_collection(struct reader *reader, const yaml_event_t *event,
                                         int depth)
{
    bool list = event->type == YAML_SEQUENCE_START_EVENT;
    struct yaml_node *node =
        node_at(reader->arena, list ? YAML_SEQUENCE : YAML_MAPPING, event->start_mark);

    read_tag(reader, node, list ? event->data.sequence_start.tag : event->data.mapping_start.tag);
    account(reader, node, (struct extent){.values = 1, .depth = depth});
    if (list)
        for (struct yaml_node *item; (item = next_node(reader, depth + 1)) != NULL;)
            add_item(reader, node, NULL, item);
    else
        read_pairs(reader, node, depth);
    return node;
}

/* ---- anchors and aliases ---- */

static const char *anchor_of(const yaml_event_t *event)
{
    if (event->type == YAML_SCALAR_EVENT)
        return (const char *) event->data.scalar.anchor;
    if (event->type == YAML_SEQUENCE_START_EVENT)
        return (const char *) event->data.sequence_start.anchor;
    if (event->type == YAML_MAPPING_START_EVENT)
        return (const char *) event->data.mapping_start.anchor;
    return NULL;
}

/* Only a complete node gets its name, so none can contain itself. */
static void add_anchor(struct reader *reader, const char *name, struct yaml_node *node,
                       struct extent extent)
{
    node->anchored = true;
    LIST_ADD(reader->arena, reader->anchors, node, extent);
    json_object_set_new_nocheck(reader->anchor_index, name,
                                json_integer((json_int_t) reader->anchors.count - 1));
}

static struct yaml_node *read_alias(struct reader *reader, const yaml_event_t *event, int depth)
{
    const char *name = (const char *) event->data.alias.anchor;
    const json_t *index = json_object_get(reader->anchor_index, name);
    struct yaml_node *node = node_at(reader->arena, YAML_SCALAR, event->start_mark);
    const struct yaml_node place = *node;

    if (index == NULL || reader->anchors.items == NULL) {
        FAIL(reader, node, "alias *%s needs an anchor &%s that ends before it", name, name);
        return node;
    }
    struct anchor anchor = reader->anchors.items[json_integer_value(index)];
    *node = *anchor.node;
    node->line = place.line;
    node->column = place.column;
    node->anchored = false;
    anchor.extent.depth += depth;
    account(reader, node, anchor.extent);
    return node;
}

static struct yaml_node *read_content(struct reader *reader, const yaml_event_t *event, int depth)
{
    if (event->type == YAML_ALIAS_EVENT)
        return read_alias(reader, event, depth);
    if (event->type != YAML_SCALAR_EVENT)
        return read_collection(reader, event, depth);
    struct yaml_node *node = read_scalar(reader, event);
    account(reader, node, (struct extent){1, event->data.scalar.length, depth});
    return node;
}

/* NULL after a failure. */
static struct yaml_node *read_node(struct reader *reader, const yaml_event_t *event, int depth)
{
    const struct extent before = reader->extent;

    reader->extent.depth = depth;
    struct yaml_node *node = read_content(reader, event, depth);
    const struct extent own = {reader->extent.values - before.values,
                               reader->extent.bytes - before.bytes, reader->extent.depth - depth};
    if (before.depth > reader->extent.depth)
        reader->extent.depth = before.depth;
    if (reader->failed)
        return NULL;
    node->values = (int) own.values;
    if (anchor_of(event) != NULL)
        add_anchor(reader, anchor_of(event), node, own);
    return node;
}

/* ---- the file ---- */

/* Empty documents, such as the one that a closing --- begins, do not count. */
static struct yaml_node *read_stream(struct reader *reader)
{
    struct yaml_node *root = NULL;

    for (;;) {
        OWNED_EVENT yaml_event_t event = {0};

        if (!next_event(reader, &event) || event.type == YAML_STREAM_END_EVENT)
            return root;
        if (event.type != YAML_DOCUMENT_START_EVENT)
            continue;
        struct yaml_node *node = next_node(reader, 0);
        if (node == NULL || node->null)
            continue;
        if (root != NULL)
            FAIL(reader, node_at(reader->arena, YAML_SCALAR, event.start_mark),
                 "a second document is not allowed");
        root = node;
    }
}

enum status yaml_load(struct arena *arena, const char *path, struct yaml_node **ret_root,
                      struct yaml_errors *errors, struct error *err)
{
    OWNED_BUFFER struct buffer text = {0};
    OWNED_JSON json_t *anchor_index = json_object();
    struct reader reader = {
        .text = &text, .arena = arena, .errors = errors, .anchor_index = anchor_index};
    size_t before = errors->count;

    if (errors->arena == NULL)
        errors->arena = arena;
    errors->file = arena_strdup(arena, path);
    TRY(yaml_source_read(path, &text, err));
    if (!yaml_parser_initialize(&reader.parser))
        return error_set(err, STATUS_INTERNAL, "could not allocate the YAML parser");
    yaml_parser_set_encoding(&reader.parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&reader.parser, (const unsigned char *) buffer_text(&text),
                                 text.length);
    struct yaml_node *root = read_stream(&reader);
    yaml_parser_delete(&reader.parser);
    if (root == NULL && !reader.failed)
        yaml_complain(errors, &(struct yaml_node){.line = 1, .column = 1}, "the file is empty");
    if (root == NULL || errors->count != before)
        return error_set(err, STATUS_INVALID, "%s is not valid", path);
    *ret_root = root;
    return STATUS_OK;
}
