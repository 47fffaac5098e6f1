/* SPDX-License-Identifier: MIT */
#include "lib/data/yaml.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/units.h"
#include "lib/base/utf8.h"

enum { TEXT_MAX = 2048, SETTINGS_BYTES_MAX = 64 * 1024 };

/* ---- errors ---- */

static void add_error(struct yaml_errors *errors, char *text)
{
    errors->texts = arena_append(errors->arena, errors->texts, errors->count++, sizeof text, &text);
}

void yaml_complain(struct yaml_errors *errors, const struct yaml_node *at, const char *format, ...)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    char message[TEXT_MAX / 2];
    va_list args;

    if (errors->count >= YAML_ERRORS_MAX) {
        static char untold[] = "too many errors";

        add_error(errors, untold);
        return;
    }
    va_start(args, format);
    utf8_format(message, sizeof message, format, args);
    va_end(args);
    const char *file = errors->file != NULL ? errors->file : "input";
    if (at != NULL)
        buffer_printf(&text, "%s:%d:%d: ", file, at->line, at->column);
    else
        buffer_printf(&text, "%s: ", file);
    buffer_puts(&text, message);
    add_error(errors, arena_strdup(errors->arena, buffer_text(&text)));
}

/* ---- the tree ---- */

const struct yaml_node *yaml_written(const struct yaml_node *mapping)
{
    return mapping->written != NULL ? mapping->written : mapping;
}

const struct yaml_node *yaml_get(const struct yaml_node *mapping, const char *key)
{
    if (mapping == NULL || mapping->kind != YAML_MAPPING)
        return NULL;
    for (size_t i = 0; i < mapping->count; i++)
        if (strcmp(mapping->keys[i]->text, key) == 0)
            return mapping->items[i];
    return NULL;
}

/* ---- reading a mapping by a table ---- */

/* What a reader of one value sees. */
struct value {
    const char *key;
    const struct yaml_node *node;
    const struct yaml_field *field;
    void *target;
    struct yaml_errors *errors;
};

static void complain_error(const struct value *value, const struct error *error)
{
    yaml_complain(value->errors, value->node, "%s: %s%s%s", value->key, error->message,
                  error->hint[0] != '\0' ? "; " : "", error->hint);
}

/* YAML reads an unquoted {node} as a mapping with one key and no value. */
static bool is_placeholder(const struct yaml_node *node)
{
    return node->kind == YAML_MAPPING && node->count == 0 && yaml_written(node)->count == 1;
}

static bool want_scalar(const struct value *value)
{
    const struct yaml_node *node = value->node;

    if (is_placeholder(node))
        yaml_complain(value->errors, node, "%s: YAML reads braces as a mapping; quote it: \"{%s}\"",
                      value->key, yaml_written(node)->keys[0]->text);
    else if (node->kind != YAML_SCALAR)
        yaml_complain(value->errors, node, "%s must be a single value, not a %s", value->key,
                      node->kind == YAML_MAPPING ? "mapping; quote text that has braces or a colon"
                                                 : "list");
    else if (node->null)
        yaml_complain(value->errors, node, "%s has an entry without a value%s", value->key,
                      node->text[0] != '\0' ? "; quote null or ~ if it is meant as text" : "");
    return node->kind == YAML_SCALAR && !node->null;
}

static void read_text(const struct value *value)
{
    if (want_scalar(value))
        *(const char **) value->target = value->node->text;
}

enum { WORDS_MAX = 64 };

/* Split "a|b|c" into a list of words. */
static void split_words(struct arena *arena, const char *choices, const char *words[WORDS_MAX + 1])
{
    size_t count = 0;

    while (choices != NULL && count < WORDS_MAX) {
        const char *bar = strchr(choices, '|');
        size_t length = bar != NULL ? (size_t) (bar - choices) : strlen(choices);

        words[count++] = arena_strndup(arena, choices, length);
        choices = bar != NULL ? bar + 1 : NULL;
    }
    words[count] = NULL;
}

/* In { max:30s }, YAML reads one key without a value. */
static bool lacks_space(const char *name, const char *const *words)
{
    for (; *words != NULL; words++)
        if (strncmp(name, *words, strlen(*words)) == 0 && name[strlen(*words)] == ':')
            return true;
    return false;
}

void yaml_complain_unknown(struct yaml_errors *errors, const struct yaml_node *at, const char *what,
                           const char *name, const char *const *words)
{
    const char *near = errors->count < YAML_ERRORS_MAX ? nearest_word(name, words) : "";
    OWNED_BUFFER struct buffer list = BUFFER(TEXT_MAX);

    for (size_t i = 0; words[i] != NULL; i++)
        buffer_printf(&list, "%s%s", i == 0 ? "" : ", ", words[i]);
    if ((strcmp(what, "key") == 0 || strcmp(what, "parameter") == 0) && lacks_space(name, words))
        yaml_complain(errors, at, "unknown %s %s; put a space after the colon", what, name);
    else if (near != NULL)
        yaml_complain(errors, at, "unknown %s %s, did you mean %s?", what, name, near);
    else
        yaml_complain(errors, at, "unknown %s %s, expected one of: %s", what, name,
                      buffer_text(&list));
}

static void read_choice(const struct value *value)
{
    const char *words[WORDS_MAX + 1];

    if (!want_scalar(value))
        return;
    split_words(value->errors->arena, value->field->choices, words);
    for (size_t i = 0; words[i] != NULL; i++) {
        if (param_same_word(words[i], value->node->text)) {
            *(const char **) value->target = words[i];
            return;
        }
    }
    yaml_complain_unknown(value->errors, value->node, value->key, value->node->text, words);
}

static void read_boolean(const struct value *value)
{
    if (want_scalar(value) && !param_boolean(value->node->text, value->target))
        yaml_complain(value->errors, value->node, "%s must be yes or no, not %s", value->key,
                      value->node->text);
}

/* Reports a number outside the field's range. A field without a minimum and a maximum has none. */
static bool want_range(const struct value *value, bool below, bool above, const char *unit)
{
    const struct yaml_field *field = value->field;

    if ((field->minimum == 0 && field->maximum == 0) || (!below && !above))
        return true;
    yaml_complain(value->errors, value->node,
                  "%s: %s is out of range, it must be from %" PRId64 " to %" PRId64 "%s",
                  value->key, value->node->text, field->minimum, field->maximum, unit);
    return false;
}

typedef enum status whole_parser(const char *text, int64_t *ret_value, struct error *err);

static void read_whole(const struct value *value, whole_parser *parse, const char *unit)
{
    struct error error = {0};
    int64_t number;

    if (!want_scalar(value))
        return;
    if (parse(value->node->text, &number, &error) != STATUS_OK)
        complain_error(value, &error);
    else if (want_range(value, number < value->field->minimum, value->field->maximum < number,
                        unit))
        *(int64_t *) value->target = number;
}

static void read_integer(const struct value *value)
{
    read_whole(value, units_integer, "");
}

static void read_duration(const struct value *value)
{
    read_whole(value, units_duration, " ms");
}

static void read_size(const struct value *value)
{
    read_whole(value, units_size, " bytes");
}

typedef enum status real_parser(const char *text, double *ret_value, struct error *err);

static void read_real(const struct value *value, real_parser *parse)
{
    double minimum = (double) value->field->minimum, maximum = (double) value->field->maximum;
    struct error error = {0};
    double number;

    if (!want_scalar(value))
        return;
    if (parse(value->node->text, &number, &error) != STATUS_OK)
        complain_error(value, &error);
    else if (want_range(value, number < minimum, maximum < number, ""))
        *(double *) value->target = number;
}

static void read_rate(const struct value *value)
{
    read_real(value, units_rate);
}

static void read_percent(const struct value *value)
{
    read_real(value, units_percentage);
}

static void read_texts(const struct value *value)
{
    const struct yaml_node *node = value->node;
    size_t count = node->kind == YAML_SEQUENCE ? node->count : 1;
    const char **texts = arena_array(value->errors->arena, count + 1, sizeof *texts);

    if (node->kind == YAML_SCALAR || is_placeholder(node)) {
        if (!want_scalar(value))
            return;
        texts[0] = node->text;
    } else if (node->kind == YAML_MAPPING) {
        yaml_complain(value->errors, node, "%s must be a list, not a mapping", value->key);
        return;
    }
    for (size_t i = 0; node->kind == YAML_SEQUENCE && i < count; i++) {
        struct value item = *value;

        item.node = node->items[i];
        if (!want_scalar(&item))
            return;
        texts[i] = item.node->text;
    }
    *(const char *const **) value->target = texts;
}

const char *yaml_path(struct yaml_errors *errors, const char *key, const struct yaml_node *node)
{
    if (!want_scalar(&(struct value){.key = key, .node = node, .errors = errors}))
        return NULL;
    if (node->text[0] != '/')
        yaml_complain(errors, node, "%s: %s must be an absolute path", key, node->text);
    else if (node->text[strlen(node->text) - 1] == '\n')
        yaml_complain(errors, node, "%s: the path ends with a line break; write it without | or >",
                      key);
    else
        return path_normalized(errors->arena, node->text);
    return NULL;
}

static void read_path(const struct value *value)
{
    *(const char **) value->target = yaml_path(value->errors, value->key, value->node);
}

/*
 * A space belongs to a path in a directory's name, or where a quoted list item says so. Programs
 * in a directory bin or sbin have none.
 */
static bool is_command_line(const struct yaml_node *node, const char *program)
{
    if (strpbrk(program, " \t\n") == NULL)
        return false;
    if (program[0] != '/' || strstr(program, " -") != NULL || strstr(program, " /") != NULL)
        return true;
    const char *base = path_base(program);
    bool in_bin = base - program > 4 && strncmp(base - 4, "bin/", 4) == 0;
    return strpbrk(base, " \t\n") != NULL &&
           (in_bin || !(node->kind == YAML_SEQUENCE && node->items[0]->quoted));
}

static void read_command(const struct value *value)
{
    read_texts(value);
    const char *const *argv = *(const char *const **) value->target;

    if (argv != NULL &&
        (argv[0] == NULL || argv[0][0] == '\0' || is_command_line(value->node, argv[0])))
        yaml_complain(value->errors, value->node,
                      "%s: expected a list with the program and its arguments, one item each, as "
                      "in [systemctl, start, postgresql]; no shell splits a command line",
                      value->key);
}

static void read_subtree(const struct value *value)
{
    *(const struct yaml_node **) value->target = value->node;
}

static void (*const readers[])(const struct value *value) = {
    [YAML_TEXT] = read_text,       [YAML_CHOICE] = read_choice,     [YAML_BOOLEAN] = read_boolean,
    [YAML_INTEGER] = read_integer, [YAML_DURATION] = read_duration, [YAML_SIZE] = read_size,
    [YAML_RATE] = read_rate,       [YAML_PERCENT] = read_percent,   [YAML_TEXTS] = read_texts,
    [YAML_PATH] = read_path,       [YAML_COMMAND] = read_command,   [YAML_NODE] = read_subtree,
};

static const struct yaml_field *find_field(const struct yaml_field *fields, const char *name)
{
    for (; fields->type != YAML_END; fields++)
        if (strcmp(fields->name, name) == 0)
            return fields;
    return NULL;
}

static void complain_key(struct yaml_errors *errors, const struct yaml_node *key,
                         const struct yaml_node *value, const struct yaml_field *fields)
{
    const char *words[WORDS_MAX + 1];
    size_t count = 0;

    for (; fields->type != YAML_END && count < WORDS_MAX; fields++)
        words[count++] = fields->name;
    words[count] = NULL;
    if (value->anchored && nearest_word(key->text, words) == NULL)
        yaml_complain(errors, key,
                      "unknown key %s; anchors can be defined under a top-level key such as x-%s",
                      key->text, key->text);
    else
        yaml_complain_unknown(errors, key, "key", key->text, words);
}

void yaml_read(const struct yaml_node *mapping, const struct yaml_field *fields, void *base,
               struct yaml_errors *errors)
{
    if (mapping->kind != YAML_MAPPING) {
        yaml_complain(errors, mapping, "expected a mapping (key: value) here");
        return;
    }
    const struct yaml_node *written = yaml_written(mapping);
    for (size_t i = 0; i < written->count; i++) {
        const struct yaml_field *field = find_field(fields, written->keys[i]->text);

        if (field == NULL)
            complain_key(errors, written->keys[i], written->items[i], fields);
        else if (!written->items[i]->null)
            readers[field->type](&(struct value){.key = field->name,
                                                 .node = written->items[i],
                                                 .field = field,
                                                 .target = (char *) base + field->offset,
                                                 .errors = errors});
    }
    for (; fields->type != YAML_END; fields++)
        if (fields->required)
            yaml_require(mapping, fields->name, errors);
}

void yaml_require(const struct yaml_node *mapping, const char *key, struct yaml_errors *errors)
{
    if (yaml_get(mapping, key) == NULL)
        yaml_complain(errors, mapping, "missing key %s%s", key,
                      yaml_get(yaml_written(mapping), key) != NULL ? ": it has no value" : "");
}

/* ---- parameters of faults, checks, workloads ---- */

static void complain_param(struct yaml_errors *errors, const struct yaml_node *key,
                           const struct param *params)
{
    const char *words[WORDS_MAX + 1];
    size_t count = 0;

    for (; params->type != PARAM_END && count < WORDS_MAX; params++)
        words[count++] = params->name;
    words[count] = NULL;
    if (count == 0)
        yaml_complain(errors, key, "unknown parameter %s: no parameters are accepted here",
                      key->text);
    else
        yaml_complain_unknown(errors, key, "parameter", key->text, words);
}

/* In the syntax of postgresql.conf, where quotes keep separators inside a value. */
static void put_setting(struct buffer *text, const char *name, const char *value)
{
    bool plain = value[0] != '\0' && strpbrk(value, ";,'#= \t\r\n") == NULL;

    buffer_printf(text, "%s=%s", name, plain ? "" : "'");
    for (; *value != '\0'; value++)
        buffer_append(text, *value == '\'' ? "''" : value, *value == '\'' ? 2 : 1);
    buffer_puts(text, plain ? "" : "'");
}

/* { a: 1, b: 2 }, [a=1, b=2] and [a: 1, b: 2] are all "a=1; b=2"; { a: { b: 1 } } is "a.b=1". */
static bool join_settings(const struct value *value, const char *name, struct buffer *text)
{
    const struct yaml_node *node = value->node;
    struct value item = *value;
    bool joined = true;

    if (node->kind == YAML_SCALAR || is_placeholder(node) ||
        (node->kind == YAML_SEQUENCE && name != NULL)) {
        item.key = name != NULL ? name : value->key;
        if (!want_scalar(&item))
            return false;
        buffer_puts(text, text->length > 0 ? "; " : "");
        if (name != NULL)
            put_setting(text, name, node->text);
        else
            buffer_puts(text, node->text);
        return true;
    }
    for (size_t i = 0; joined && !text->overflow && i < node->count; i++) {
        OWNED_ARENA struct arena *arena = arena_new();
        const char *key = node->kind == YAML_MAPPING ? node->keys[i]->text : NULL;

        item.node = node->items[i];
        joined = join_settings(
            &item, name != NULL ? arena_printf(arena, "%.200s.%s", name, key) : key, text);
    }
    return joined;
}

/* NULL after a complaint. */
static const char *text_of_param(const struct value *value, const struct param *param)
{
    OWNED_BUFFER struct buffer text = BUFFER(SETTINGS_BYTES_MAX);

    if (!param->settings || value->node->kind == YAML_SCALAR)
        return want_scalar(value) ? value->node->text : NULL;
    if (!join_settings(value, NULL, &text))
        return NULL;
    if (!text.overflow)
        return arena_strdup(value->errors->arena, buffer_text(&text));
    yaml_complain(value->errors, value->node, "%s is longer than %d bytes", value->key,
                  SETTINGS_BYTES_MAX);
    return NULL;
}

static void read_param(const struct yaml_node *node, const struct param *param, json_t *object,
                       struct yaml_errors *errors)
{
    struct value value = {.key = param->name, .node = node, .errors = errors};
    struct error error = {0};
    json_t *parsed;

    const char *text = param->type == PARAM_NODES ? NULL : text_of_param(&value, param);
    if (text == NULL)
        return;
    if (param_parse(param, text, &parsed, &error) != STATUS_OK) {
        yaml_complain(errors, node, "%s%s%s", error.message, error.hint[0] != '\0' ? "; " : "",
                      error.hint);
        return;
    }
    json_object_set_new(object, param->name, parsed);
}

static void default_param(const struct yaml_node *mapping, const struct param *param,
                          json_t *object, struct yaml_errors *errors)
{
    struct error error = {0};
    json_t *parsed;

    if (yaml_get(mapping, param->name) != NULL)
        return;
    if (param->required) {
        yaml_complain(errors, mapping, "missing parameter %s: %s", param->name, param->help);
        return;
    }
    if (param->fallback == NULL || param->type == PARAM_NODES)
        return;
    if (param_parse(param, param->fallback, &parsed, &error) == STATUS_OK)
        json_object_set_new(object, param->name, parsed);
    else
        yaml_complain(errors, mapping, "default of %s: %s", param->name, error.message);
}

json_t *yaml_read_params(const struct yaml_node *mapping, const struct param *params,
                         struct yaml_errors *errors)
{
    json_t *object = json_object();

    if (mapping->kind != YAML_MAPPING && !mapping->null) {
        yaml_complain(errors, mapping, "expected a mapping of parameters here");
        return object;
    }
    for (size_t i = 0; i < mapping->count; i++) {
        const struct param *param = param_find(params, mapping->keys[i]->text);

        if (param == NULL)
            complain_param(errors, mapping->keys[i], params);
        else
            read_param(mapping->items[i], param, object, errors);
    }
    for (size_t i = 0; mapping->written != NULL && i < mapping->written->count; i++) {
        const struct yaml_node *key = mapping->written->keys[i];

        if (mapping->written->items[i]->null && param_find(params, key->text) == NULL)
            complain_param(errors, key, params);
    }
    for (; params->type != PARAM_END; params++)
        default_param(mapping, params, object, errors);
    return object;
}
