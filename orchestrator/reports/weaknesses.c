/* SPDX-License-Identifier: MIT */
/*
 * What makes the verdict weaker than its words: what the preflight warned of, a deposed primary
 * that nobody fenced, a promotion that was allowed to lose commits, the warnings of checks.
 */
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/reports/report.h"

static void add(json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_string_value(json_array_get(list, i)), text) == 0)
            return;
    json_array_append_new(list, json_string(text));
}

/* Such a manager demotes a primary that has lost the leader lock, so nobody has to fence it. */
static bool demotes_itself(const struct report *report)
{
    const json_t *topology = json_object_get(report->record->start->head.source.json, "topology");

    return json_flag(json_object_get(topology, "ha"), "uses_dcs", false);
}

static void add_warnings(const struct report *report, json_t *list)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(report->record, "preflight", &index)) != NULL;) {
        const char *node = json_text(event, "node", NULL);
        if (strcmp(json_text(event, "finding", ""), "no-fence") == 0 && demotes_itself(report))
            continue;
        if (strcmp(json_text(event, "level", ""), "warn") == 0)
            add(list, arena_printf(report->arena, "%s%s%s", node == NULL ? "" : node,
                                   node == NULL ? "" : ": ", json_text(event, "text", "?")));
    }
}

/* What was tried last on a node counts. */
static bool fenced_later(const struct report *report, size_t index, const char *node)
{
    for (const json_t *event; (event = record_next(report->record, "ha.fence", &index)) != NULL;)
        if (strcmp(json_text(event, "node", ""), node) == 0 && json_flag(event, "fenced", false))
            return true;
    return false;
}

static void add_unfenced(const struct report *report, json_t *list)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(report->record, "ha.fence", &index)) != NULL;) {
        const char *node = json_text(event, "node", "?");
        if (!json_flag(event, "fenced", false) && !fenced_later(report, index, node))
            add(list, arena_printf(report->arena, "%s was not fenced when it was deposed: %s", node,
                                   json_text(event, "text", "no reason")));
    }
}

static void add_promotions(const struct report *report, json_t *list)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(report->record, "ha.promote", &index)) != NULL;)
        if (json_flag(event, "allow_loss", false))
            add(list, arena_printf(report->arena,
                                   "%s was promoted although acknowledged commits might be lost "
                                   "(promote: allow-loss)",
                                   json_text(event, "node", "?")));
}

static void add_check_warnings(const struct report *report, json_t *list)
{
    for (size_t i = 0; i < report->count; i++) {
        const struct report_check *slot = &report->checks[i];
        const json_t *warnings = json_object_get(slot->result.details, "warnings");
        if (!slot->counts && !slot->check->guards_data)
            continue;
        for (size_t j = 0; j < json_array_size(warnings); j++)
            if (json_is_string(json_array_get(warnings, j)))
                add(list, arena_printf(report->arena, "%s: %s", slot->check->name,
                                       json_string_value(json_array_get(warnings, j))));
    }
}

json_t *report_weaknesses_json(const struct report *report)
{
    json_t *list = json_array();

    add_warnings(report, list);
    if (!demotes_itself(report))
        add_unfenced(report, list);
    add_promotions(report, list);
    add_check_warnings(report, list);
    return list;
}

void report_weaknesses_text(const struct report *report, struct buffer *text)
{
    json_t *list = report_weaknesses_json(report);

    for (size_t i = 0; i < json_array_size(list); i++)
        buffer_printf(text, "%s  %s\n", i == 0 ? "\nweaker, since\n" : "",
                      json_string_value(json_array_get(list, i)));
    json_decref(list);
}
