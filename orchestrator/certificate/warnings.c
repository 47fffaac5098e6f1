/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/warnings.h"

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/result/archive_warnings.h"

/* `left` has a key for each warning that has no place yet. */
static void place(json_t *left, const char *text, json_t *list)
{
    if (text != NULL && json_object_del(left, text) == 0)
        json_array_append_new(list, json_string(text));
}

static bool is_urgent(const struct audit_rule *rule)
{
    return rule->severity >= AUDIT_ERROR || rule->risk == RISK_PROMISE;
}

json_t *warnings_json(struct arena *arena, const struct entries *entries, struct texts saved)
{
    const struct audit_findings *findings = &entries->findings;
    OWNED_JSON json_t *left = json_object();
    json_t *warnings = json_array(), *notes = json_array();

    EACH (text, saved)
        json_object_set_new(left, *text, json_true());
    EACH (entry, *entries)
        EACH (text, entry->warnings)
            json_object_set_new(left, *text, json_true());
    OWNED_JSON json_t *all = json_copy(left);
    EACH (finding, *findings)
        if (is_urgent(finding->rule))
            place(left, audit_joint_text(arena, findings, finding), warnings);
    EACH (entry, *entries) {
        const struct values flapping = values_in((struct values){entry->measured}, "flapping");

        if (values_is_true(flapping, "exceeds_promise"))
            json_array_append_new(
                warnings, json_sprintf("%s: %s", entry->name, values_text(flapping, "text")));
    }
    EACH_KEY (text, (struct values){all})
        place(left, is_drive_warning(text) || is_unarchived_wal_warning(text) ? text : NULL,
              warnings);
    json_int_t urgent = (json_int_t) json_array_size(warnings);
    EACH (finding, *findings)
        place(left, audit_joint_text(arena, findings, finding),
              finding->rule->severity == AUDIT_NOTE ? notes : warnings);
    EACH_KEY (text, (struct values){all})
        place(left, text, warnings);
    return json_pack("{s:o, s:I, s:o}", "warnings", warnings, "urgent_warnings", urgent, "notes",
                     notes);
}
