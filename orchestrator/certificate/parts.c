/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/parts.h"

#include <string.h>

#include "lib/base/owned.h"

static const struct certificate_part parts[] = {
    {"swap", "Memory pressure until swapping", CAUSES_SWAPPING, "made a server swap"},
    {"oom", "Out-of-memory kill", CAUSES_OOM_KILL, "caused an OOM kill"},
    {"multixact", "MultiXact contention", CAUSES_MULTIXACT_CONTENTION,
     "caused MultiXact contention"},
    {"connection-storm", "Connection storm", CAUSES_CONNECTION_STORM, "caused a connection storm"},
    {"node-kill", "Loss of the primary's node", TESTS_NODE_LOSS,
     "took the primary's node away and checked failover-time"},
    {"archive", "Archive and restore", TESTS_ARCHIVE | TESTS_RESTORE,
     "had the checks archive and restore"},
    {"worst-moment", "Failure at the worst moment under load", TESTS_WORST_MOMENT,
     "came near the largest backlog of WAL, both for an OOM kill and for the loss of the primary; "
     "the profile full tries that"},
    {0},
};

const struct certificate_part *certificate_parts(void)
{
    return parts;
}

/* ---- names ---- */

static enum status unknown_part(const char *name, size_t length, struct error *err)
{
    OWNED_BUFFER struct buffer names = BUFFER(256);

    for (const struct certificate_part *part = parts; part->name != NULL; part++)
        buffer_printf(&names, "%s%s", part == parts ? "" : ", ", part->name);
    error_set(err, STATUS_USAGE, "unknown part \"%.*s\"", (int) length, name);
    error_hint(err, "The parts are %s.", buffer_text(&names));
    return STATUS_USAGE;
}

static const struct certificate_part *find_part(const char *name, size_t length)
{
    for (const struct certificate_part *part = parts; part->name != NULL; part++)
        if (strlen(part->name) == length && strncmp(part->name, name, length) == 0)
            return part;
    return NULL;
}

enum status parts_parse(const char *list, unsigned *conditions, struct error *err)
{
    do {
        list += strspn(list, " ");
        size_t length = strcspn(list, ",");
        const struct certificate_part *part = find_part(list, length);

        if (part == NULL)
            return unknown_part(list, length, err);
        *conditions |= part->conditions;
        list += length;
    } while (*list++ == ',');
    return STATUS_OK;
}

/* ---- coverage ---- */

static unsigned conditions_of(const struct fault *fault, const json_t *params,
                              const json_t *numbers)
{
    bool node = fault_failure_kind(fault, params) == FAILURE_NODE;

    return (node ? TESTS_NODE_LOSS : 0) | fault_causes(fault, params, numbers);
}

static unsigned worst_moment_of(unsigned conditions)
{
    return (conditions & CAUSES_OOM_KILL) != 0 ? TESTS_WORST_RESTART : TESTS_WORST_LOSS;
}

unsigned parts_aimed_at(const struct scenario *scenario)
{
    const struct values checks = {scenario->checks};
    unsigned conditions = (values_has(checks, "archive") ? TESTS_ARCHIVE : 0) |
                          (values_has(checks, "restore") ? TESTS_RESTORE : 0);

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].kind == STEP_FAULT)
            conditions |= conditions_of(scenario->steps[i].fault, scenario->steps[i].params, NULL);
    if (scenario->needs_load && scenario_waits_for(scenario, BACKLOG_REDO | BACKLOG_REPLAY))
        conditions |= worst_moment_of(conditions);
    return conditions;
}

void parts_waive(struct step *step, unsigned conditions)
{
    if (step->without_swap != NULL &&
        (conditions_of(step->fault, step->without_swap, NULL) & conditions) != 0)
        step->without_swap = NULL;
}

static bool has_decided(const struct result *result, const char *name)
{
    const struct result_check *check = result_check(result, name);

    return (check->counts || check->check->guards_data) &&
           (check->result.verdict == VERDICT_PASS || check->result.verdict == VERDICT_FAIL);
}

static bool hit_primary(const struct result *result, const struct injected *fault)
{
    const char *primary = NULL;

    EACH (term, result->primaries)
        if (term->from_ns <= fault->f0_ns)
            primary = term->node;
    return fault->placed && primary != NULL && strcmp(primary, fault->node) == 0;
}

static unsigned tested_by_fault(const struct result *result, const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);
    OWNED_JSON json_t *numbers = values_json(injected->effect->numbers);

    if (fault == NULL || !injected->effective)
        return 0;
    unsigned conditions = conditions_of(fault, injected->params.json, numbers);
    if ((conditions & CAUSES_OOM_WITHOUT_SWAP) != 0) /* pressure can go no further there */
        conditions |= CAUSES_SWAPPING;
    return hit_primary(result, injected) && has_decided(result, "failover-time")
               ? conditions
               : conditions & ~(unsigned) TESTS_NODE_LOSS;
}

static bool met_backlog(const struct result *result)
{
    enum { NEAR_PERCENT = 80 }; /* if the guard or the time limit ended the wait */
    const struct record *record = result->analysis->record;

    RECORD_EACH (record, step_waited, wait) {
        const struct probe *probe = probe_find(wait->probe);

        if (wait->ok && (wait->met || wait->value.value >= NEAR_PERCENT) && probe != NULL &&
            probe->backlog != 0)
            return record->scenario->needs_load && has_decided(result, "failover-time");
    }
    return false;
}

unsigned parts_tested_by(const struct result *result)
{
    unsigned conditions = (has_decided(result, "archive") ? TESTS_ARCHIVE : 0) |
                          (has_decided(result, "restore") ? TESTS_RESTORE : 0);

    EACH (fault, result->faults) {
        conditions |= tested_by_fault(result, fault);
        if (fault->effective && hit_primary(result, fault) && met_backlog(result))
            conditions |= worst_moment_of(tested_by_fault(result, fault));
    }
    return conditions;
}
