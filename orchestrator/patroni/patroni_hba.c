/* SPDX-License-Identifier: MIT */
/* Ordeal's pg_hba rules in the text of patroni.yml. */
#include <stdcountof.h>
#include <string.h>
#include <yaml.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/patroni/patroni.h"

enum { DEPTH_MAX = 64 };

struct document {
    const char *text;
    yaml_document_t yaml;
    const char *key;   /* under postgresql */
    yaml_node_t *list; /* of that key, or NULL */
    json_t *content;
};

static void release_yaml(void *yaml)
{
    yaml_document_delete(yaml);
}

static const char *scalar(const yaml_node_t *node)
{
    return node != NULL && node->type == YAML_SCALAR_NODE ? (const char *) node->data.scalar.value
                                                          : "";
}

/* The last of equal keys counts, as in Patroni's parser. */
static yaml_node_t *member(yaml_document_t *yaml, const yaml_node_t *mapping, const char *key)
{
    yaml_node_t *found = NULL;

    if (mapping == NULL || mapping->type != YAML_MAPPING_NODE)
        return NULL;
    for (const yaml_node_pair_t *pair = mapping->data.mapping.pairs.start;
         pair < mapping->data.mapping.pairs.top; pair++)
        if (strcmp(scalar(yaml_document_get_node(yaml, pair->key)), key) == 0)
            found = yaml_document_get_node(yaml, pair->value);
    return found;
}

static size_t item_count(const yaml_node_t *list)
{
    return (size_t) (list->data.sequence.items.top - list->data.sequence.items.start);
}

static yaml_node_t *item(yaml_document_t *yaml, const yaml_node_t *list, size_t index)
{
    return yaml_document_get_node(yaml, list->data.sequence.items.start[index]);
}

/* With aliases expanded. NULL if one refers to a node that contains it. */
static json_t *content_of(yaml_document_t *yaml, const yaml_node_t *node, int depth)
{
    if (node == NULL || depth > DEPTH_MAX)
        return NULL;
    if (node->type == YAML_SCALAR_NODE)
        return json_string(scalar(node));
    bool is_list = node->type == YAML_SEQUENCE_NODE;
    OWNED_JSON json_t *content = is_list ? json_array() : json_object();
    for (size_t i = 0; is_list && i < item_count(node); i++)
        if (json_array_append_new(content, content_of(yaml, item(yaml, node, i), depth + 1)) != 0)
            return NULL;
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         !is_list && pair < node->data.mapping.pairs.top; pair++)
        if (json_object_set_new(
                content, scalar(yaml_document_get_node(yaml, pair->key)),
                content_of(yaml, yaml_document_get_node(yaml, pair->value), depth + 1)) != 0)
            return NULL;
    return json_incref(content);
}

/* NULL for a text that is not valid. */
static struct document *parse(struct arena *arena, const char *text, const char *key)
{
    struct document *document = arena_alloc(arena, sizeof *document);
    yaml_document_t *yaml = &document->yaml;
    yaml_parser_t parser;

    if (!yaml_parser_initialize(&parser))
        return NULL;
    yaml_parser_set_input_string(&parser, (const unsigned char *) text, strlen(text));
    bool loaded = yaml_parser_load(&parser, yaml);
    yaml_parser_delete(&parser);
    if (!loaded)
        return NULL;
    arena_adopt(arena, yaml, release_yaml);
    yaml_node_t *root = yaml_document_get_root_node(yaml);
    yaml_node_t *list = member(yaml, member(yaml, root, "postgresql"), key);
    document->text = text;
    document->key = key;
    document->list = list != NULL && list->type == YAML_SEQUENCE_NODE ? list : NULL;
    document->content = json_own(arena, content_of(yaml, root, 0));
    return document->content != NULL ? document : NULL;
}

/* The parser's columns count characters, and leave out a byte order mark. */
static const char *position(const char *text, yaml_mark_t mark)
{
    const char *at = strncmp(text, "\xef\xbb\xbf", 3) == 0 ? text + 3 : text;

    for (size_t line = 0; line < mark.line; line++)
        at = hba_next_line(at);
    for (size_t column = 0; column < mark.column && *at != '\0'; column++)
        for (at++; (*at & 0xc0) == 0x80;)
            at++;
    return at;
}

static bool is_flow(const struct document *document)
{
    return document->list->data.sequence.style == YAML_FLOW_SEQUENCE_STYLE;
}

/* In a block, an item begins with the line of its dash. */
static const char *item_start(const struct document *document, const yaml_node_t *node)
{
    yaml_mark_t mark = {.line = node->start_mark.line};
    const char *line = position(document->text, mark);

    if (is_flow(document))
        return position(document->text, node->start_mark);
    while (line[strspn(line, " ")] != '-' && mark.line > 0) {
        mark.line--;
        line = position(document->text, mark);
    }
    return line;
}

static const char *item_end(const struct document *document, const yaml_node_t *node)
{
    const char *end = position(document->text, node->end_mark);

    if (!is_flow(document))
        return node->end_mark.column == 0 ? end : hba_next_line(end);
    const char *comma = end + strspn(end, " \t\r\n");
    return *comma == ',' ? comma + 1 + (comma[1] == ' ') : end;
}

static void append_items(struct buffer *result, const struct document *document, const char *at,
                         const json_t *rules)
{
    const char *line_end = at[strcspn(at, "\r\n")] == '\r' ? "\r\n" : "\n";

    for (size_t i = 0; i < json_array_size(rules); i++) {
        if (!is_flow(document))
            buffer_printf(result, "%*s- ", (int) strspn(at, " "), "");
        buffer_puts(result, "'");
        for (const char *rule = json_string_value(json_array_get(rules, i)); *rule != '\0'; rule++)
            buffer_printf(result, *rule == '\'' ? "'%c" : "%c", *rule);
        buffer_printf(result, "'%s", is_flow(document) ? ", " : line_end);
    }
}

static bool is_marked(const yaml_node_t *node)
{
    return hba_is_marked(scalar(node), strlen(scalar(node)));
}

static void add_unmarked(struct document *document, json_t *items)
{
    for (size_t i = 0; i < item_count(document->list); i++) {
        const yaml_node_t *node = item(&document->yaml, document->list, i);

        if (!is_marked(node))
            json_array_append_new(items, content_of(&document->yaml, node, 0));
    }
}

static const char *rewrite(struct arena *arena, struct document *document, const json_t *rules)
{
    OWNED_BUFFER struct buffer result = BUFFER(HBA_TEXT_MAX);
    const char *done = item_start(document, item(&document->yaml, document->list, 0));

    buffer_append(&result, document->text, (size_t) (done - document->text));
    append_items(&result, document, done, rules);
    for (size_t i = 0; i < item_count(document->list); i++) {
        const yaml_node_t *node = item(&document->yaml, document->list, i);
        if (is_marked(node) && item_start(document, node) >= done) {
            buffer_append(&result, done, (size_t) (item_start(document, node) - done));
            done = item_end(document, node);
        }
    }
    buffer_puts(&result, done);
    return arena_strdup(arena, buffer_text(&result));
}

/* A block without items is an empty value. */
static void expect_list(json_t *content, const struct document *document, json_t *items)
{
    json_object_set_new(json_object_get(content, "postgresql"), document->key,
                        json_array_size(items) > 0 || is_flow(document) ? json_incref(items)
                                                                        : json_string(""));
}

/* The lists may be aliases of each other, so the document is compared after the last one. */
enum status patroni_edit_hba(struct arena *arena, const char *text, const json_t *rules,
                             const char **ret_text, struct error *err)
{
    static const char *const keys[] = {"pg_hba", "pg_hba_primary", "pg_hba_replica",
                                       "pg_hba_standby_leader"};
    const struct document *before = parse(arena, text, "");
    const char *edited = text;
    bool found = false;

    if (before == NULL)
        return error_set(err, STATUS_INVALID, "it is not valid YAML");
    for (size_t i = 0; i < countof(keys); i++) {
        struct document *original = parse(arena, text, keys[i]),
                        *now = parse(arena, edited, keys[i]);
        json_t *items = json_own(arena, json_deep_copy(rules));

        if (now == NULL || original->list == NULL || item_count(original->list) == 0)
            continue;
        found = true;
        add_unmarked(original, items);
        expect_list(before->content, original, items);
        if (now->list != NULL && item_count(now->list) > 0)
            edited = rewrite(arena, now, rules);
    }
    if (!found && json_array_size(rules) > 0)
        return error_set(err, STATUS_UNSUPPORTED, "it has no list of its own in postgresql.pg_hba");
    const struct document *after = parse(arena, edited, "");
    if (after == NULL || !json_equal(before->content, after->content))
        return error_set(err, STATUS_UNSUPPORTED,
                         "a change to postgresql.pg_hba would also change other keys, as through "
                         "a YAML alias");
    *ret_text = edited;
    return STATUS_OK;
}
