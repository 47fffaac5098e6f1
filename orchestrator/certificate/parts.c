/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/parts.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "orchestrator/analysis/expectations.h"
#include "orchestrator/analysis/outage/outage.h"
#include "orchestrator/audit/site.h"
#include "orchestrator/certificate/flushes.h"
#include "orchestrator/scenario/wal_plan.h"

enum { IO_TIMEOUT_MS = 30000 }; /* Linux's default timeout of an NVMe command */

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
    {"worst-moment", "Failure under load, with the most WAL to replay", TESTS_WORST_MOMENT,
     "came near the largest backlog of WAL, both for an OOM kill and for the loss of the primary; "
     "the profile full tries that"},
    {"drive-failure", "Failure of the primary's drive", CAUSES_DRIVE_FAILURE,
     "failed all I/O of the primary's drive"},
    {"drive-stall", "Stall of the primary's drive", TESTS_DRIVE_STALL,
     "stalled the primary's drive for 30 s"},
    {"hung-drive", "Hung drive on the primary", TESTS_HUNG_DRIVE,
     "kept the primary's drive hung until a failover"},
    {"flushes", "Power loss of all database nodes", TESTS_FLUSHES,
     "cut the power of all nodes under --risk-all-data"},
    {"wal-drive", "Failure of the primary's separate WAL drive", TESTS_WAL_DRIVE,
     "caused a failover by failing all I/O of the primary's WAL volume"},
    {"cluster-backup", "Restore of the cluster's own backup", TESTS_CLUSTER_BACKUP,
     "restored a base backup that the cluster took itself"},
    {"zone", "Loss of the primary's zone", TESTS_ZONE, "took the primary's whole zone away"},
    {"lost-drive", "Rebuild after the loss of the primary's drive", TESTS_LOST_DRIVE,
     "erased the primary's volume"},
    {"flapping", "Faults that come and go", TESTS_FLAPPING, "switched a fault on and off"},
    {"proxy", "Restart of the proxy", TESTS_PROXY, "killed the proxy"},
    {0},
};

const struct certificate_part *certificate_parts(void)
{
    return parts;
}

/* ---- coverage ---- */

static uint64_t conditions_of(const struct fault *fault, const json_t *params,
                              const json_t *numbers)
{
    bool node = fault_failure_kind(fault, params) == FAILURE_NODE;

    return (node ? TESTS_NODE_LOSS : 0) | fault_causes(fault, params, numbers);
}

static uint64_t worst_moment_of(uint64_t conditions)
{
    return (conditions & CAUSES_OOM_KILL) != 0 ? TESTS_WORST_RESTART : TESTS_WORST_LOSS;
}

static uint64_t stall_of(uint64_t conditions, const struct end_condition *end, int64_t hold_ms)
{
    if ((conditions & CAUSES_BLOCKED_WRITES) == 0)
        return 0;
    return end->awaits_failover       ? TESTS_HUNG_DRIVE
           : hold_ms >= IO_TIMEOUT_MS ? TESTS_DRIVE_STALL
                                      : 0;
}

/* The failure of a separate WAL volume says nothing about that of the data. */
static uint64_t by_volume(uint64_t conditions, struct values params)
{
    const char *volume = values_text(params, "volume");

    if ((conditions & CAUSES_DRIVE_FAILURE) == 0 || volume == NULL || strcmp(volume, "wal") != 0)
        return conditions;
    return (conditions & ~(uint64_t) CAUSES_DRIVE_FAILURE) | TESTS_WAL_DRIVE;
}

/* Such a step tests only its own part, whatever its fault would test in another step. */
static uint64_t own_part_of(const struct fault *fault, const char *role, bool flaps)
{
    if (flaps)
        return TESTS_FLAPPING;
    if (target_role_is_of_zone(role))
        return TESTS_ZONE;
    if (choice_is(role, "primary") && fault->destroys == DESTROYS_DATA)
        return TESTS_LOST_DRIVE;
    return choice_is(role, "proxy") && !fault->holds ? TESTS_PROXY : 0;
}

static uint64_t aimed_at_by_fault(const struct step *step)
{
    uint64_t own = own_part_of(step->fault, step->target.role, step->flap.active_ms > 0);
    uint64_t conditions = conditions_of(step->fault, step->params, NULL);

    if (own != 0)
        return own;
    conditions |= stall_of(conditions, step->end, step->hold_ms);
    if (step->risks_all_data && (conditions & CAUSES_POWER_LOSS) != 0)
        conditions |= TESTS_FLUSHES;
    return target_has_role(&step->target, "primary")
               ? by_volume(conditions, (struct values){step->params})
               : conditions & ~TESTS_DRIVE;
}

/* With all nodes off, no standby can take over. */
static uint64_t without_overlap(uint64_t conditions)
{
    return (conditions & TESTS_FLUSHES) != 0 ? conditions & ~TESTS_NODE_LOSS : conditions;
}

uint64_t parts_aimed_at(const struct scenario *scenario)
{
    const struct values checks = {scenario->checks};
    uint64_t conditions = (values_has(checks, "archive") ? TESTS_ARCHIVE : 0) |
                          (scenario_measures_archiver(scenario) ? TESTS_ARCHIVE : 0) |
                          (values_has(checks, "restore") ? TESTS_RESTORE : 0) |
                          (scenario_only_restores(scenario) ? TESTS_CLUSTER_BACKUP : 0);

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].kind == STEP_FAULT)
            conditions |= aimed_at_by_fault(&scenario->steps[i]);
    if (scenario->needs_load && scenario_waits_for(scenario, BACKLOG_REDO | BACKLOG_REPLAY))
        conditions |= worst_moment_of(conditions);
    return without_overlap(conditions);
}

void parts_waive(struct step *step, uint64_t conditions)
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

/* Of the checks of the archive, or of the others. Those also need a run that went as planned. */
static enum verdict own_verdict(const struct result *result, bool of_archive)
{
    static const char *const archive_checks[] = {"archive", "archiver", "backup", "restore", NULL};
    bool doubtful = !of_archive && result->reasons.count > 0, any_failed = false;

    EACH (slot, result->checks) {
        bool failed = slot->counts && slot->result.verdict == VERDICT_FAIL && !slot->cut_short;

        any_failed |= failed;
        if (!slot->counts || text_is_one_of(slot->check->name, archive_checks) != of_archive)
            continue;
        if (failed)
            return VERDICT_FAIL;
        doubtful |= slot->cut_short || slot->result.verdict == VERDICT_INCONCLUSIVE;
    }
    if (!of_archive && !any_failed && result->ending.failure != NULL) /* by a stop condition */
        return VERDICT_FAIL;
    return doubtful ? VERDICT_INCONCLUSIVE : VERDICT_PASS;
}

static uint64_t conditions_with(const struct result *result, enum verdict verdict)
{
    return (own_verdict(result, true) == verdict ? TESTS_OF_ARCHIVE : 0) |
           (own_verdict(result, false) == verdict ? ~TESTS_OF_ARCHIVE : 0);
}

uint64_t parts_passed_by(const struct result *result)
{
    return conditions_with(result, VERDICT_PASS);
}

bool parts_hit_primary(const struct result *result, const struct injected *fault)
{
    const char *primary = NULL;

    EACH (term, result->primaries)
        if (term->from_ns <= fault->f0_ns)
            primary = term->node;
    return fault->placed && primary != NULL && strcmp(primary, fault->node) == 0;
}

/*
 * That ends the fault, although new connections may need a moment longer. A host that was reset can
 * come back as the primary of a new timeline, which is no failover.
 */
static bool failed_over_during(const struct result *result, const struct injected *fault)
{
    const struct outage *outage = outage_of(result->analysis);
    const struct ack *first = outage_first(outage, outage_timeline_at(outage, fault->f0_ns) + 1, 0);

    EACH (term, result->primaries)
        if (first != NULL && term->timeline == first->timeline)
            return strcmp(term->node, fault->node) != 0 &&
                   (fault->reset || first->done_ns <= fault->held_ns);
    return false;
}

/* A drive that has failed or hangs does not come back, as it does with an undo or a reset. */
static bool drive_was_lost(const struct result *result, const struct injected *fault)
{
    return failed_over_during(result, fault) || own_verdict(result, false) == VERDICT_FAIL;
}

static bool passed_by_undo(const struct result *result, const struct injected *fault)
{
    EACH (outage, result->figures.availability.outages)
        if (!fault->reset && outage->begin_ns < fault->held_ns && fault->held_ns <= outage->end_ns)
            return result->verdict == RUN_PASS && !failed_over_during(result, fault);
    return false;
}

static uint64_t tested_stall(const struct result *result, const struct injected *fault,
                             uint64_t conditions)
{
    const struct run_step *step = step_named(result->analysis->record, fault->step);
    const struct end_condition *end = end_condition_of(step);

    if (step == NULL || (end->awaits_failover && !drive_was_lost(result, fault)))
        return 0;
    return stall_of(conditions, end,
                    end->is_open_ended ? (fault->held_ns - fault->f0_ns) / NS_PER_MS
                                       : fault->hold_ms);
}

static bool takes_node(const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);

    return fault != NULL && injected->effective && injected->placed &&
           fault_failure_kind(fault, injected->params.json) == FAILURE_NODE;
}

/* Nodes that a one-shot fault takes are away for at least a moment. */
static int64_t away_until_ns(const struct injected *fault)
{
    if (!fault->holds)
        return fault->f1_ns + NS_PER_SECOND;
    return fault->undone_ns != 0 ? fault->undone_ns : INT64_MAX;
}

static bool was_away_with(const struct result *result, const char *node,
                          const struct injected *fault)
{
    EACH (other, result->faults)
        if (strcmp(other->node, node) == 0 && takes_node(other) &&
            other->f0_ns <= away_until_ns(fault) && fault->f0_ns <= away_until_ns(other))
            return true;
    return false;
}

/* Client and power nodes are spared, since the test needs them. */
static bool took_zone(const struct result *result, const struct injected *fault)
{
    const struct run_topology *topology = result->analysis->record->topology;
    const char *zone = NULL;

    EACH (node, topology->nodes)
        zone = strcmp(node->name, fault->node) == 0 ? node->zone : zone;
    EACH (node, topology->nodes)
        if (choice_is(zone, node->zone) &&
            (node->roles & (1U << NODE_CLIENT | 1U << NODE_POWER)) == 0 &&
            !was_away_with(result, node->name, fault))
            return false;
    return zone != NULL && takes_node(fault);
}

static bool came_again(const struct result *result, const struct injected *fault)
{
    EACH (other, result->faults)
        if (other != fault && other->effective && strcmp(other->step, fault->step) == 0 &&
            strcmp(other->node, fault->node) == 0)
            return true;
    return false;
}

/* A step's role says only what it aims at. A fault without an impact merely slows its node down. */
static bool has_happened(const struct result *result, const struct injected *fault, uint64_t own)
{
    unsigned impact = fault_impact(fault_find(fault->fault), fault->params.json);

    if (own == TESTS_FLAPPING)
        return impact != 0 && (came_again(result, fault) || result->ending.failure != NULL);
    if (own == TESTS_PROXY)
        return (impact & IMPACT_PROXY) != 0;
    return parts_hit_primary(result, fault) && (own != TESTS_ZONE || took_zone(result, fault));
}

static uint64_t tested_by_fault(const struct result *result, const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);
    OWNED_JSON json_t *numbers = values_json(injected->effect->numbers);

    if (fault == NULL || !injected->effective)
        return 0;
    const struct run_step *step = step_named(result->analysis->record, injected->step);
    uint64_t own = step == NULL
                       ? 0
                       : own_part_of(fault, values_text(step->target, "role"), step->flap != NULL);
    if (own != 0)
        return has_decided(result, "failover-time") && has_happened(result, injected, own) ? own
                                                                                           : 0;
    uint64_t conditions = conditions_of(fault, injected->params.json, numbers);
    if ((conditions & CAUSES_OOM_WITHOUT_SWAP) != 0) /* pressure can go no further there */
        conditions |= CAUSES_SWAPPING;
    if (!result->figures.availability.interrupted) /* commits do not need that volume */
        conditions &= ~(uint64_t) (CAUSES_DRIVE_FAILURE | CAUSES_BLOCKED_WRITES);
    if (!drive_was_lost(result, injected))
        conditions &= ~(uint64_t) CAUSES_DRIVE_FAILURE;
    return parts_hit_primary(result, injected) && has_decided(result, "failover-time")
               ? by_volume(conditions, injected->params) |
                     tested_stall(result, injected, conditions)
               : conditions & ~(TESTS_NODE_LOSS | TESTS_DRIVE);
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

static const char *restored_cluster_backup(const struct result *result)
{
    const struct event_backup *backup = RECORD_LAST(result->analysis->record, backup);

    return backup != NULL && has_decided(result, "restore") ? backup->cluster_backup : NULL;
}

static bool restore_failed(const struct result *result)
{
    const struct event_restore *restore = RECORD_LAST(result->analysis->record, restore);

    return restore != NULL && restore->error != NULL;
}

uint64_t parts_tested_by(const struct result *result)
{
    uint64_t conditions = (has_decided(result, "archive") ? TESTS_ARCHIVE : 0) |
                          (has_decided(result, "restore") ? TESTS_RESTORE : 0) |
                          (restored_cluster_backup(result) != NULL ? TESTS_CLUSTER_BACKUP : 0);
    bool struck = false;

    EACH (fault, result->faults) {
        conditions |= tested_by_fault(result, fault);
        struck = struck || (fault->effective && parts_hit_primary(result, fault));
    }
    if (struck && met_backlog(result))
        conditions |= worst_moment_of(conditions);
    conditions = without_overlap(conditions | (flushes_step(result) != NULL ? TESTS_FLUSHES : 0));
    return conditions & ~conditions_with(result, VERDICT_INCONCLUSIVE);
}

const char *parts_note(struct arena *arena, const struct result *result, uint64_t tested)
{
    bool reset = false;

    if ((tested & TESTS_FLUSHES) != 0)
        return flushes_note(arena, result);
    RECORD_EACH (result->analysis->record, preflight, finding)
        if ((tested & TESTS_ZONE) != 0 && strcmp(finding->finding, FINDING_ZONE_SPARED) == 0)
            return arena_strdup(arena, finding->text);
    if ((tested & (TESTS_DRIVE_STALL | TESTS_HUNG_DRIVE)) == 0)
        return (tested & TESTS_CLUSTER_BACKUP) != 0
                   ? arena_printf(arena, "the base backup %s %s", restored_cluster_backup(result),
                                  restore_failed(result) ? "did not pass" : "was restored")
                   : NULL;
    EACH (fault, result->faults)
        reset = reset || fault->reset;
    return arena_printf(arena, "%s%s",
                        (tested & CAUSES_BLOCKED_READS) != 0 ? "reads and writes stalled"
                                                             : "writes stalled, but reads did not",
                        reset ? "; the watchdog reset the node" : "");
}

bool parts_imposed_outage(const struct result *result, uint64_t tested)
{
    if ((tested & TESTS_FLAPPING) != 0)
        return result->verdict == RUN_PASS;
    EACH (fault, result->faults)
        if (passed_by_undo(result, fault))
            return (tested & (TESTS_DRIVE_STALL | TESTS_FLUSHES)) != 0;
    return false;
}
