/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/member_rows.h"

#include <string.h>

#include "orchestrator/certificate/documents.h"

static const struct audit_finding *error_of(const struct entries *entries, const char *node)
{
    EACH (finding, entries->findings)
        if (audit_is_cluster_error(finding) && choice_is(finding->node, node))
            return finding;
    return NULL;
}

static struct certified_member row_of(struct arena *arena, const struct entries *entries,
                                      const char *node)
{
    static const enum test_verdict verdicts[] = {[0] = TEST_NOT_TESTED,
                                                 [TURN_NOT_PROMOTED] = TEST_NOT_TESTED,
                                                 [TURN_WORKED] = TEST_PASS,
                                                 [TURN_UNDECIDED] = TEST_INCONCLUSIVE,
                                                 [TURN_FAILED] = TEST_FAIL};
    struct certified_member row = {.name = node, .primary_in.items = schema_no_items};
    const struct audit_finding *error = error_of(entries, node);
    struct entry_member worst = {.text = "the scenario each-member would check it as the primary"};

    EACH (entry, *entries)
        EACH (member, entry->members) {
            if (strcmp(member->node, node) != 0)
                continue;
            if (member->was_primary)
                LIST_ADD(arena, row.primary_in, entry->name);
            if (member->outcome > worst.outcome)
                worst = *member;
        }
    row.verdict = error != NULL ? TEST_FAIL : verdicts[worst.outcome];
    row.text = error != NULL ? arena_printf(arena, "%s. %s", error->text, error->fix) : worst.text;
    if (error == NULL && worst.outcome == TURN_NOT_PROMOTED)
        row.text = arena_printf(arena, "not promoted for this check: %s", worst.text);
    return row;
}

json_t *member_rows_json(struct arena *arena, const struct entries *entries, struct values nodes)
{
    json_t *rows = json_array();

    EACH_KEY (name, nodes) {
        if (!values_lists(values_in(nodes, name), "roles", "database"))
            continue;
        const struct certified_member row = row_of(arena, entries, name);
        json_array_append_new(rows, JSON_FROM(certified_member, &row));
    }
    return rows;
}
