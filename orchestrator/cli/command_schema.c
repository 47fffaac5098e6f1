/* SPDX-License-Identifier: MIT */
/* `ordeal schema [KIND]`: the keys of an input file, as a JSON schema or as a list for people. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "lib/data/yaml_schema.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/help_layout.h"
#include "orchestrator/input/kinds.h"

enum { HELP_COLUMN = 26 };

/* The words of a choice, at any depth of alternatives, or NULL. */
static json_t *choices_of(const json_t *schema)
{
    const json_t *alternatives = json_object_get(schema, "anyOf");
    json_t *words = json_object_get(schema, "enum");

    for (size_t i = 0; words == NULL && i < json_array_size(alternatives); i++)
        words = choices_of(json_array_get(alternatives, i));
    return words;
}

static bool is_required(const json_t *mapping, const char *key)
{
    const json_t *required = json_object_get(mapping, "required");

    for (size_t i = 0; i < json_array_size(required); i++)
        if (strcmp(json_string_value(json_array_get(required, i)), key) == 0)
            return true;
    return false;
}

static void put_key(struct buffer *text, const json_t *mapping, const char *key, int indent)
{
    OWNED_BUFFER struct buffer words = BUFFER(4096);
    const json_t *schema = json_object_get(json_object_get(mapping, "properties"), key);
    const json_t *choices = choices_of(schema);

    buffer_printf(&words, "%s%s", is_required(mapping, key) ? "required. " : "",
                  json_text(schema, "description", json_text(schema, "const", "")));
    if (json_object_get(schema, "default") != NULL)
        buffer_printf(&words, "; default %s", json_text(schema, "default", ""));
    for (size_t i = 0; i < json_array_size(choices); i++)
        buffer_printf(&words, "%s%s%s", i == 0 ? " (" : ", ",
                      json_string_value(json_array_get(choices, i)),
                      i + 1 == json_array_size(choices) ? ")" : "");
    buffer_printf(text, "%*s%-*s ", indent, "", HELP_COLUMN - indent - 1, key);
    wrap_text(text, buffer_text(&words), HELP_COLUMN, help_width());
}

/* `ordeal checks` has the keys below `checks`. "<<" is YAML's merge key. */
static void put_keys(struct buffer *text, const json_t *schema, int indent)
{
    const json_t *alternatives = json_object_get(schema, "anyOf");
    const char *key = NULL;
    json_t *value = NULL;

    for (size_t i = 0; i < json_array_size(alternatives); i++)
        put_keys(text, json_array_get(alternatives, i), indent);
    if (json_object_get(schema, "items") != NULL)
        put_keys(text, json_object_get(schema, "items"), indent);
    json_object_foreach(json_object_get(schema, "properties"), key, value)
    {
        if (strcmp(key, "<<") == 0)
            continue;
        put_key(text, schema, key, indent);
        if (strcmp(key, "checks") != 0)
            put_keys(text, value, indent + 2);
    }
}

static void print_kind(const struct input_kind *kind, bool keys)
{
    OWNED_JSON json_t *schema = yaml_schema_of_file(kind->format, kind->fields);
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);

    if (!keys) {
        files_print_json(schema);
        return;
    }
    put_keys(&text, schema, 0);
    fputs(buffer_text(&text), stdout);
}

static int run_schema(const struct invocation *invocation)
{
    const char *name = invocation_argument(invocation, 0);
    struct error err = {0};

    for (const struct input_kind *kind = input_kinds; kind->name != NULL; kind++) {
        if (name == NULL) {
            puts(kind->name);
        } else if (strcmp(name, kind->name) == 0 || strcmp(name, kind->format) == 0) {
            print_kind(kind, invocation_flag(invocation, "keys"));
            return EXIT_PASS;
        }
    }
    if (name == NULL)
        return EXIT_PASS;
    error_set(&err, STATUS_USAGE, "unknown kind of file \"%s\"", name);
    error_hint(&err, "\"ordeal schema\" lists the kinds.");
    return command_fail(&err);
}

static const struct command_option options[] = {
    {.name = "keys", .help = "list each key with its meaning, in place of the JSON schema"},
    {0},
};

const struct command command_schema = {
    .name = "schema",
    .arguments = "[KIND]",
    .minimum = 0,
    .maximum = 1,
    .summary = "print the keys of a kind of input file, or its JSON schema",
    .text =
        "Without KIND, lists the kinds. An editor that knows the schema completes keys, faults, "
        "checks and their parameters. Only \"ordeal validate\" finds every error.",
    .options = options,
    .run = run_schema,
};
