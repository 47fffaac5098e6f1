/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/objections.h"

#include "lib/data/list.h"

struct objections objections_of(struct arena *arena, const struct audit_findings *findings,
                                const char *asynchronous)
{
    struct objections found = {0};

    if (asynchronous != NULL)
        LIST_ADD(arena, found, "asynchronous replication",
                 arena_printf(arena,
                              "replication is asynchronous, so a failover can lose commits (%s)",
                              asynchronous));
    EACH (finding, *findings) {
        const char *text =
            audit_is_cluster_error(finding) ? audit_joint_text(arena, findings, finding) : NULL;

        if (text != NULL && !(asynchronous != NULL && finding->rule->of_durability))
            LIST_ADD(arena, found, finding->rule->id, text);
    }
    return found;
}
