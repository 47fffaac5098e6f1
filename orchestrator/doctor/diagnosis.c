/* SPDX-License-Identifier: MIT */
/* The result of an examination, and its JSON form. */
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/audit/objections.h"
#include "orchestrator/audit/wal_times.h"
#include "orchestrator/doctor/doctor.h"

struct diagnosis *diagnosis_new(const struct facts *facts)
{
    struct diagnosis *diagnosis = arena_alloc(facts->arena, sizeof *diagnosis);

    diagnosis->facts = facts;
    while (fault_list()[diagnosis->fault_count] != NULL)
        diagnosis->fault_count++;
    size_t count = facts->topology->node_count * diagnosis->fault_count;
    diagnosis->support = arena_array(facts->arena, count, sizeof *diagnosis->support);
    for (size_t i = 0; i < count; i++)
        diagnosis->support[i] = (struct support){.reason = "", .hint = ""};
    return diagnosis;
}

struct support *diagnosis_support(const struct diagnosis *diagnosis, size_t node, size_t fault)
{
    return &diagnosis->support[node * diagnosis->fault_count + fault];
}

struct diagnosis_counts diagnosis_count(const struct diagnosis *diagnosis)
{
    const struct audit_rule *last_found = NULL, *last_unchecked = NULL;
    struct diagnosis_counts counts = {0};

    for (size_t i = 0; i < diagnosis->findings.count; i++) {
        const struct audit_finding *finding = &diagnosis->findings.items[i];
        const struct audit_rule **last = finding->checked ? &last_found : &last_unchecked;
        size_t *count = !finding->checked                          ? &counts.not_checked
                        : finding->rule->severity == AUDIT_WARNING ? &counts.warnings
                                                                   : &counts.errors;

        if (finding->checked && finding->rule->severity == AUDIT_NOTE)
            continue;
        *count += *last != finding->rule;
        *last = finding->rule;
    }
    return counts;
}

void diagnosis_advise(struct diagnosis *diagnosis)
{
    diagnosis->change = change_advise(diagnosis->facts);
    EACH (finding, diagnosis->findings)
        if (diagnosis->change != NULL && finding->checked &&
            finding->rule->severity != AUDIT_NOTE && !change_leaves(diagnosis->change, finding))
            finding->fix = "Apply the change below.";
}

const char *diagnosis_severity(const struct audit_rule *rule)
{
    if (rule->severity == AUDIT_NOTE)
        return "note";
    return rule->severity == AUDIT_WARNING ? "warning" : "error";
}

/* ---- JSON ---- */

static json_t *text_or_null(const char *text)
{
    return text == NULL || text[0] == '\0' ? json_null() : json_lossy_string(text);
}

static json_t *faults_json(const struct diagnosis *diagnosis, size_t node)
{
    static const char *const states[] = {[SUPPORT_NOT_CHECKED] = "not-checked",
                                         [SUPPORT_UNAVAILABLE] = "unavailable",
                                         [SUPPORT_WORKS] = "works"};
    json_t *faults = json_array();

    for (size_t i = 0; i < diagnosis->fault_count; i++) {
        const struct support *support = diagnosis_support(diagnosis, node, i);

        json_array_append_new(
            faults, json_pack("{s:s, s:s, s:o, s:o}", "name", fault_list()[i]->name, "status",
                              states[support->state], "reason", text_or_null(support->reason),
                              "fix", text_or_null(support->hint)));
    }
    return faults;
}

static json_t *nodes_json(const struct diagnosis *diagnosis)
{
    json_t *nodes = json_array();

    for (size_t i = 0; i < diagnosis->facts->topology->node_count; i++) {
        const struct node_facts *node = &diagnosis->facts->nodes[i];
        const struct hello_reply *hello =
            REPLY_OF(diagnosis->facts->arena, hello, node->facts[FACT_GREETING].json);

        json_array_append_new(nodes,
                              json_pack("{s:s, s:o, s:s?, s:o}", "name", node->node->name, "roles",
                                        topology_role_names(node->node->roles), "agent_version",
                                        hello != NULL ? hello->version : NULL, "faults",
                                        faults_json(diagnosis, i)));
    }
    return nodes;
}

static json_t *finding_json(const struct audit_finding *finding)
{
    const struct audit_rule *rule = finding->rule;

    if (!finding->checked)
        return json_pack("{s:s, s:s?, s:s}", "id", rule->id, "node", finding->node, "reason",
                         finding->text);
    return json_pack("{s:s, s:s, s:b, s:s?, s:s, s:s, s:o, s:s*, s:s*}", "id", rule->id, "severity",
                     diagnosis_severity(rule), "refuses_run", rule->severity == AUDIT_REFUSAL,
                     "node", finding->node, "what", finding->text, "why", rule->why, "fix",
                     text_or_null(finding->fix), "lines", finding->lines,
                     finding->stops ? "stops" : "limits",
                     rule->need != NULL ? rule->need->scenarios : NULL);
}

static json_t *objections_json(const struct diagnosis *diagnosis)
{
    const struct facts *facts = diagnosis->facts;
    const struct objections objections =
        objections_of(facts->arena, &diagnosis->findings, facts_asynchronous(facts));
    json_t *list = json_array();

    EACH (objection, objections)
        json_array_append_new(list, json_lossy_string(objection->text));
    return list;
}

json_t *diagnosis_json(const struct diagnosis *diagnosis)
{
    const struct wal_times *times = wal_times_of(diagnosis->facts, (struct wal_measurements){0});
    int64_t rpo_ms = facts_archive_rpo_ms(diagnosis->facts);
    json_t *findings = json_array(), *notes = json_array(), *not_checked = json_array();

    EACH (finding, diagnosis->findings)
        json_array_append_new(!finding->checked                       ? not_checked
                              : finding->rule->severity == AUDIT_NOTE ? notes
                                                                      : findings,
                              finding_json(finding));
    return json_pack("{s:s, s:s, s:s, s:b, s:o, s:o, s:o, s:o, s:o?, s:o, s:o, s:o?}", "schema",
                     "ordeal/doctor-1", "version", ordeal_version, "topology",
                     diagnosis->facts->topology->name, "ok", diagnosis_count(diagnosis).errors == 0,
                     "findings", findings, "notes", notes, "not_checked", not_checked,
                     "archive_rpo_ms", rpo_ms > 0 ? json_integer(rpo_ms) : json_null(), "wal_times",
                     times != NULL ? JSON_FROM(wal_times, times) : NULL, "nodes",
                     nodes_json(diagnosis), "not_certifiable", objections_json(diagnosis), "change",
                     diagnosis->change != NULL ? change_json(diagnosis->change) : NULL);
}
