/* SPDX-License-Identifier: MIT */
#include "topologies/archive/wal_g_settings.h"

#include <ctype.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <yaml.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { MERGES_MAX = 64, VALUE_MAX = 65536 };

static const char blanks[] = " \t\r\n";
static const char name_characters[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

struct source {
    struct arena *arena;
    const char *path;
    FILE *file;
    json_t *values; /* texts, by names in upper case */
};

static void set(struct source *source, const char *name, const char *value)
{
    char *upper = arena_strdup(source->arena, name);

    for (char *at = upper; *at != '\0'; at++)
        *at = (char) toupper((unsigned char) *at);
    json_object_set_new(source->values, upper, json_string_nocheck(value));
}

static bool is_one_of(const char *word, const char *const *words)
{
    while (*words != NULL && strcasecmp(word, *words) != 0)
        words++;
    return *words != NULL;
}

static enum status malformed(const struct source *source, const char *format, size_t line,
                             struct error *err)
{
    return error_set(err, STATUS_INVALID, "%s is not a %s mapping: error in line %zu", source->path,
                     format, line);
}

/* --- YAML ------------------------------------------------------------------------------------- */

static const char *scalar(const yaml_node_t *node)
{
    static const char *const nulls[] = {"", "~", "null", NULL};

    if (node == NULL || node->type != YAML_SCALAR_NODE)
        return NULL;
    const char *text = (const char *) node->data.scalar.value;
    return node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && is_one_of(text, nulls) ? NULL
                                                                                        : text;
}

/* `node` is a mapping, or the list of them behind a merge key. `budget` ends cycles of aliases. */
static void take_mapping(struct source *source, yaml_document_t *document, const yaml_node_t *node,
                         int *budget)
{
    if (node == NULL || node->type == YAML_SCALAR_NODE || --*budget < 0)
        return;
    if (node->type == YAML_SEQUENCE_NODE) { /* earlier ones win */
        for (const int *item = node->data.sequence.items.top;
             item > node->data.sequence.items.start; item--)
            take_mapping(source, document, yaml_document_get_node(document, item[-1]), budget);
        return;
    }
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top; pair++) {
        const char *name = scalar(yaml_document_get_node(document, pair->key));
        const yaml_node_t *value = yaml_document_get_node(document, pair->value);
        if (name != NULL && strcmp(name, "<<") == 0)
            take_mapping(source, document, value, budget);
        else if (name != NULL && scalar(value) != NULL)
            set(source, name, scalar(value));
    }
}

static enum status read_yaml(struct source *source, struct error *err)
{
    yaml_parser_t parser;
    yaml_document_t document;
    int budget = MERGES_MAX;

    if (!yaml_parser_initialize(&parser))
        return error_set(err, STATUS_INTERNAL, "could not allocate memory for a YAML parser");
    yaml_parser_set_input_file(&parser, source->file);
    bool loaded = yaml_parser_load(&parser, &document) != 0;
    size_t line = parser.problem_mark.line + 1;
    yaml_parser_delete(&parser);
    if (!loaded)
        return malformed(source, "YAML", line, err);
    const yaml_node_t *root = yaml_document_get_root_node(&document);
    if (root != NULL && root->type == YAML_MAPPING_NODE)
        take_mapping(source, &document, root, &budget);
    yaml_document_delete(&document);
    return STATUS_OK;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static enum status read_json(struct source *source, struct error *err)
{
    json_error_t problem;
    OWNED_JSON json_t *root = json_loadf(source->file, 0, &problem);
    const char *name;
    json_t *value;

    if (root == NULL) /* an empty file stands for settings that are all in the environment */
        return problem.position == 0 ? STATUS_OK
                                     : malformed(source, "JSON", (size_t) problem.line, err);
    json_object_foreach(root, name, value)
    {
        if (json_is_string(value))
            set(source, name, json_string_value(value));
        else if (json_is_boolean(value))
            set(source, name, json_is_true(value) ? "true" : "false");
        else if (json_is_integer(value))
            set(source, name,
                arena_printf(source->arena, "%lld", (long long) json_integer_value(value)));
    }
    return STATUS_OK;
}

/* --- a setting a line: env, TOML, HCL, properties --------------------------------------------- */

/* Appends the value of $NAME or ${NAME}, and returns what follows it. */
static const char *expand(struct source *source, const char *at, struct buffer *value)
{
    bool braces = at[1] == '{';
    const char *begin = at + 1 + braces;
    size_t length = strspn(begin, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    const char *name = arena_strndup(source->arena, begin, length);

    buffer_puts(value, length == 0 ? "$"
                                   : json_text(source->values, name,
                                               getenv(name) != NULL ? getenv(name) : ""));
    return length == 0 ? at + 1 : begin + length + (braces && begin[length] == '}');
}

/* Without its quotes, or without a comment and blanks behind it. */
static const char *line_value(struct source *source, const char *at, bool variables)
{
    OWNED_BUFFER struct buffer value = BUFFER(VALUE_MAX);
    char quote = *at == '"' || *at == '\'' ? *at : '\0';
    const char *end = at + (quote != '\0' ? strlen(at) : strcspn(at, "#"));

    while (end > at && strchr(blanks, end[-1]) != NULL)
        end--;
    for (at += quote != '\0'; at < end && *at != quote;) {
        if (*at == '$' && variables && quote != '\'') {
            at = expand(source, at, &value);
            continue;
        }
        at += *at == '\\' && quote == '"' && at + 1 < end;
        buffer_append(&value, at++, 1);
    }
    return arena_strdup(source->arena, buffer_text(&value));
}

static void take_line(struct source *source, const char *at, bool variables)
{
    static const char export[] = "export ";

    if (strncmp(at, export, strlen(export)) == 0)
        at += strlen(export);
    at += strspn(at, " \t\"");
    size_t length = strspn(at, name_characters);
    const char *sign = at + length + strspn(at + length, " \t\"");
    if (length > 0 && (*sign == '=' || *sign == ':'))
        set(source, arena_strndup(source->arena, at, length),
            line_value(source, sign + 1 + strspn(sign + 1, " \t"), variables));
}

static bool opens_block(const char *line)
{
    size_t length = strlen(line);

    while (length > 0 && strchr(blanks, line[length - 1]) != NULL)
        length--;
    return length > 0 && line[length - 1] == '{';
}

/* Nothing in a block of HCL or behind the first table of TOML is at the top level. */
static void read_lines(struct source *source, bool variables)
{
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;
    int depth = 0;

    while (getline(&line, &size, source->file) >= 0) {
        const char *at = line + strspn(line, blanks);
        if (*at == '[')
            break;
        if (*at == '}' && depth > 0)
            depth--;
        else if (*at != '#' && opens_block(at))
            depth++;
        else if (depth == 0)
            take_line(source, at, variables);
    }
}

/* --- names ------------------------------------------------------------------------------------ */

static enum status read_file(struct source *source, struct error *err)
{
    const char *dot = strrchr(source->path, '.'), *extension = dot != NULL ? dot + 1 : "";
    int first = ungetc(getc(source->file), source->file);

    if (is_one_of(extension, (const char *const[]){"yaml", "yml", NULL}))
        return read_yaml(source, err);
    if (strcmp(extension, "json") == 0 || first == '{')
        return read_json(source, err);
    read_lines(source, is_one_of(extension, (const char *const[]){"env", "dotenv", NULL}));
    return STATUS_OK;
}

/* WAL-G ignores an empty variable. */
static const char *value_of(const struct source *source, const char *prefix, const char *stem)
{
    const char *name = arena_printf(source->arena, "%s%s", prefix, stem), *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : json_text(source->values, name, NULL);
}

static const char *const bare[] = {"", "WALG_", "WALE_", NULL}, *const own[] = {"WALG_", NULL};

/* Of several rows for one name, the first that is set counts. */
static const struct setting {
    const char *name, *stem, *const *prefixes;
} known[] = {
    {"WALG_S3_PREFIX", "S3_PREFIX", bare + 1},
    {"WALG_STORAGE_PREFIX", "STORAGE_PREFIX", own},
    {"WALG_S3_CA_CERT_FILE", "S3_CA_CERT_FILE", bare},
    {"WALG_S3_ENDPOINT_SOURCE", "S3_ENDPOINT_SOURCE", bare},
    {"WALG_S3_SSE_C", "S3_SSE_C", bare},
    {"AWS_ENDPOINT", "AWS_ENDPOINT", bare},
    {"AWS_REGION", "AWS_REGION", bare},
    {"AWS_S3_FORCE_PATH_STYLE", "AWS_S3_FORCE_PATH_STYLE", bare},
    {"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY_ID", bare},
    {"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", bare},
    {"AWS_SECRET_ACCESS_KEY", "AWS_SECRET_ACCESS_KEY", bare},
    {"AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY", bare},
    {"AWS_ROLE_ARN", "AWS_ROLE_ARN", bare},
    {"AWS_SESSION_TOKEN", "AWS_SESSION_TOKEN", bare},
};

static void resolve(const struct source *source, const struct setting *setting, json_t *settings)
{
    for (const char *const *prefix = setting->prefixes; *prefix != NULL; prefix++) {
        const char *value = value_of(source, *prefix, setting->stem);
        if (value != NULL && json_object_get(settings, setting->name) == NULL)
            json_object_set_new(settings, setting->name, json_string_nocheck(value));
    }
}

enum status wal_g_read_settings(const char *path, json_t *settings, struct error *err)
{
    static const char *const truths[] = {"1", "t", "true", "y", "yes", "on", NULL};
    static const char style[] = "AWS_S3_FORCE_PATH_STYLE";
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FILE FILE *file = fopen(path, "re");

    if (file == NULL)
        return error_system(err, "could not read %s", path);
    struct source source = {
        .arena = arena, .path = path, .file = file, .values = json_own(arena, json_object())};
    enum status status = read_file(&source, err);
    for (size_t i = 0; status == STATUS_OK && i < countof(known); i++)
        resolve(&source, &known[i], settings);
    if (is_one_of(json_text(settings, style, ""), truths))
        json_object_set_new(settings, style, json_string("true"));
    return status;
}
