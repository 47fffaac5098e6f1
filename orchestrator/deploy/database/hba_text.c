/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/database/hba_text.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

bool hba_is_marked(const char *line, size_t length)
{
    while (length > 0 && strchr(" \t\r\n", line[length - 1]) != NULL)
        length--;
    return length >= strlen(HBA_MARK) &&
           memcmp(line + length - strlen(HBA_MARK), HBA_MARK, strlen(HBA_MARK)) == 0;
}

const char *hba_next_line(const char *at)
{
    at += strcspn(at, "\n");
    return *at == '\n' ? at + 1 : at;
}

static bool is_rule(const char *line)
{
    return strchr("#\r\n", line[strspn(line, " \t")]) == NULL;
}

json_t *hba_conf_rules(struct arena *arena, const char *text)
{
    json_t *rules = json_own(arena, json_array());

    for (const char *line = text; *line != '\0'; line = hba_next_line(line))
        if (is_rule(line) && hba_is_marked(line, strcspn(line, "\n")))
            json_array_append_new(rules, json_stringn(line, strcspn(line, "\r\n")));
    return rules;
}

const char *hba_conf_edit(struct arena *arena, const char *text, const json_t *rules)
{
    OWNED_BUFFER struct buffer result = BUFFER(HBA_TEXT_MAX);

    for (size_t i = 0; i < json_array_size(rules); i++)
        buffer_printf(&result, "%s\n", json_string_value(json_array_get(rules, i)));
    for (const char *line = text; *line != '\0'; line = hba_next_line(line))
        if (!hba_is_marked(line, strcspn(line, "\n")))
            buffer_append(&result, line, (size_t) (hba_next_line(line) - line));
    return arena_strdup(arena, buffer_text(&result));
}

bool hba_conf_has(struct arena *arena, const char *text, const json_t *rules)
{
    const char *line = text;

    while (*line != '\0' && !is_rule(line))
        line = hba_next_line(line);
    return json_equal(hba_conf_rules(arena, text), rules) &&
           (json_array_size(rules) == 0 || hba_is_marked(line, strcspn(line, "\n")));
}
