/* SPDX-License-Identifier: MIT */
/*
 * The verdict on a run: not recovered, else aborted or refused, else the worst of its checks.
 * A fault without effect, or a defect in the evidence, rules out a pass (docs/verdicts.md).
 */
#include <string.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "orchestrator/analysis/causes.h"
#include "orchestrator/analysis/known_defects.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/record/owed_undo.h"
#include "orchestrator/result/result_parts.h"

static const struct {
    const char *name;
    int exit_code;
} verdicts[] = {
    [RUN_PASS] = {"pass", EXIT_PASS},
    [RUN_FAIL] = {"fail", EXIT_FAIL},
    [RUN_INCONCLUSIVE] = {"inconclusive", EXIT_INCONCLUSIVE},
    [RUN_ABORTED] = {"aborted", EXIT_ABORTED},
    [RUN_REFUSED] = {"refused", EXIT_REFUSED},
    [RUN_NOT_RECOVERED] = {"not-recovered", EXIT_NOT_RECOVERED},
};

const char *run_verdict_name(enum run_verdict verdict)
{
    return verdicts[verdict].name;
}

/* --- is the cluster as it was? ---------------------------------------------------------------- */

/* Not cut as by reasons_add(): it may end in a command, and the summary has it nowhere else. */
static void add_whole(struct reasons *reasons, const char *text)
{
    if (reasons->count < REASONS_KEPT)
        reasons->texts[reasons->count] = text;
    reasons->count++;
}

static void add_first(struct reasons *reasons, const char *text)
{
    memmove((void *) (reasons->texts + 1), (const void *) reasons->texts,
            (REASONS_KEPT - 1) * sizeof *reasons->texts);
    reasons->texts[0] = text;
    reasons->count++;
}

static void find_leftovers(const struct result *result, struct reasons *dirty)
{
    RECORD_EACH (result->analysis->record, slot_end, slot)
        if (!slot->removed)
            reasons_add(dirty, "%s", slot->text);
    RECORD_EACH (result->analysis->record, action_undone, undo)
        if (!undo->ok)
            reasons_add(dirty, "%s", undo->text);
    EACH (node, result->nodes) {
        if (!node->audited || node->clean)
            continue;
        if (node->count == 0)
            reasons_add(dirty, "%s is not clean", node->node->name);
        else
            add_whole(dirty,
                      arena_printf(result->arena, "%s is not clean: %s%s", node->node->name,
                                   node->items[0].text,
                                   node->count == 1 ? ""
                                                    : arena_printf(result->arena, " (and %zu more)",
                                                                   node->count - 1)));
    }
    EACH (fault, result->faults)
        if (fault->holds && fault->undo != NULL &&
            (effect_from_name(fault->undo->state) == EFFECT_ACTIVE ||
             effect_from_name(fault->undo->state) == EFFECT_PARTIAL))
            reasons_add(dirty, "%s on %s is still %s after its undo", fault->fault, fault->node,
                        fault->undo->state);
}

static bool has_outcome(const struct result *result, const char *uid)
{
    const struct record *record = result->analysis->record;

    EACH (fault, result->faults)
        if (strcmp(fault->uid, uid) == 0)
            return true;
    RECORD_EACH (record, fault_failed, failed)
        if (strcmp(failed->uid, uid) == 0)
            return true;
    RECORD_EACH (record, fault_undone, undone)
        if (strcmp(undone->uid, uid) == 0)
            return true;
    return false;
}

static void find_unconfirmed(const struct result *result, struct reasons *dirty)
{
    const struct record *record = result->analysis->record;

    RECORD_EACH (record, action_owed, owed)
        if (owed_undo_outcome(&owed->undo, record) == NULL &&
            owed_undo_is_open(&owed->undo, record))
            reasons_add(dirty, "%s is still owed", owed_undo_name(result->arena, &owed->undo));
    EACH (node, result->nodes)
        if (!node->audited)
            reasons_add(dirty, "%s was not confirmed clean", node->node->name);
    EACH (fault, result->faults)
        if (fault->holds && fault->undo == NULL)
            reasons_add(dirty, "the undo of %s on %s was not confirmed", fault->fault, fault->node);
    RECORD_EACH (record, fault_inject, sent)
        if (!has_outcome(result, sent->uid))
            reasons_add(dirty, "it is unknown whether %s was injected on %s", sent->fault,
                        sent->node);
}

static bool is_stated(const struct result *result, const char *text)
{
    const struct texts stated = result_reasons(result);

    EACH (reason, stated) { /* it may have been cut short, or have more detail */
        size_t length = strlen(*reason);

        while (length > 0 && (*reason)[length - 1] == '.')
            length--;
        if (strncmp(*reason, text, strnlen(text, length)) == 0)
            return true;
    }
    return false;
}

/* The engine's causes that no other event has shown. Releases up to 1.1 recorded none. */
static void add_unclean(struct result *result, const struct event_run_end *end)
{
    EACH (cause, end->unclean)
        if (!is_stated(result, cause->text))
            add_whole(&result->reasons, cause->text);
    if (result->reasons.count == 0)
        reasons_add(&result->reasons, "the run ended without every node confirmed clean");
}

static void add_timeout(struct result *result, const struct event_recovery_timeout *timeout)
{
    static const char implied[] = "the cluster is not healthy: ";
    size_t skip = strncmp(timeout->text, implied, strlen(implied)) == 0 ? strlen(implied) : 0;

    add_whole(&result->reasons,
              arena_printf(
                  result->arena, "the cluster did not recover: %s%s%s%s", timeout->text + skip,
                  timeout->whose[0] == '\0' ? "" : "; responsible for the repair: ", timeout->whose,
                  cause_of_missing(result->analysis->record, result->arena)));
}

/* That its server could not be checked then only follows from the failed recovery. */
static bool has_stopped_member(const struct result *result)
{
    EACH (node, result->nodes)
        if (!node->clean && node->count == 1 &&
            strcmp(node->items[0].difference->section, "postgres") == 0 &&
            cause_is_missing(result->analysis->record, node->node->name))
            return true;
    return false;
}

/* Likewise that the workload's tables remain, if it accepts no commit. */
static bool has_unsafe_primary(const struct result *result)
{
    const char *primary = result->analysis->history.node;

    RECORD_EACH (result->analysis->record, member_unfit, finding)
        if (finding->unsafe && primary != NULL && strcmp(finding->node, primary) == 0)
            return true;
    return false;
}

/* An aborted run has no check of the recovery, yet must leave a healthy cluster. */
static bool not_recovered(struct result *result, const struct event_run_end *end)
{
    const struct record *record = result->analysis->record;
    const struct event_recovery_timeout *timeout = RECORD_LAST(record, recovery_timeout);
    bool aborted = end != NULL && end->outcome == OUTCOME_ABORTED;
    bool unclean = end != NULL && !end->clean;
    bool timeout_leads =
        timeout != NULL && (has_stopped_member(result) || has_unsafe_primary(result));
    struct reasons *dirty = &result->reasons;

    for (size_t i = 0; unclean && i < end->unclean.count; i++)
        if (end->unclean.items[i].kept)
            add_whole(dirty, end->unclean.items[i].text);
    if (!record->complete)
        reasons_add(
            dirty, "the journal has no end: the orchestrator died, and no node is confirmed clean");
    if (timeout_leads)
        add_timeout(result, timeout);
    find_leftovers(result, dirty);
    /* In a damaged journal the confirmation may only be unreadable; the defects say so. */
    if (!record->events_lost || !record->complete)
        find_unconfirmed(result, dirty);
    if (timeout != NULL && !timeout_leads && (aborted || unclean || dirty->count > 0))
        add_timeout(result, timeout);
    if (unclean)
        add_unclean(result, end);
    return dirty->count > 0;
}

/* --- was it tested as planned? ---------------------------------------------------------------- */

static void check_effect(const struct injected *fault, struct reasons *reasons)
{
    const char *state = effect_state_words[fault->effect->state];

    if (fault->effective)
        return;
    if (fault->action)
        reasons_add(reasons, "%s failed: %s", fault->fault, fault->effect->text);
    else if (fault->switchover)
        reasons_add(reasons, "the switchover from %s %s: %s", fault->node,
                    fault->effect->state == STATE_ABSENT ? "was refused" : "was not confirmed",
                    fault->effect->text);
    else if (fault->first_effect->state == STATE_ACTIVE && fault->effect->state != STATE_ACTIVE &&
             !values_is_true(fault->effect->numbers, "unused"))
        reasons_add(reasons,
                    "fault %s on %s did not last: just before its undo its effect was %s (%s)",
                    fault->fault, fault->node, state, fault->effect->text);
    else if (fault->dissent != NULL)
        reasons_add(reasons, "fault %s on %s did not take effect, as observed from %s (%s)",
                    fault->fault, fault->node, fault->dissent->node, fault->dissent->text);
    else
        reasons_add(reasons, "fault %s on %s did not take effect: its effect is %s (%s)",
                    fault->fault, fault->node, state, fault->effect->text);
}

static bool ended_as_planned(const struct record *record, const struct injected *fault)
{
    return step_ends(record, fault->step)->is_open_ended && fault->held_ns < fault->undone_ns;
}

/* An undo by an operator, or an expired lease: the cluster was tested for less than was asked. */
static void check_duration(const struct record *record, const struct injected *fault,
                           struct reasons *reasons)
{
    enum { TOLERANCE_MS = 500 };
    int64_t held_ms = (fault->undone_ns - fault->f0_ns) / NS_PER_MS;

    if (!fault->holds || fault->reset)
        return;
    if (!fault->placed && record->client != NULL)
        reasons_add(reasons,
                    "the duration of fault %s on %s is unknown: a clock was never measured",
                    fault->fault, fault->node);
    else if (fault->placed && fault->undone_ns != 0 && held_ms < fault->hold_ms - TOLERANCE_MS &&
             !ended_as_planned(record, fault))
        reasons_add(reasons, "fault %s on %s was undone after %.1f s of %.1f s", fault->fault,
                    fault->node, (double) held_ms / 1000, (double) fault->hold_ms / 1000);
}

static bool has_own_target(const struct run_step *action)
{
    const char *role = action != NULL ? values_text(action->target, "role") : NULL;

    return role == NULL || strcmp(role, "primary") != 0 || values_has(action->target, "as-of");
}

static void check_upgrade(const struct record *record, const struct injected *fault,
                          struct reasons *reasons)
{
    const char *first = NULL, *last = NULL;
    const struct run_step *step = step_named(record, fault->step);

    if (!fault->effective || strcmp(fault->fault, "action upgrade") != 0 || !has_own_target(step))
        return;
    RECORD_EACH (record, member, member)
        if (member->version != NULL && strcmp(member->node, fault->node) == 0) {
            first = first != NULL ? first : member->version;
            last = member->version;
        }
    if (first != NULL && strcmp(first, last) == 0)
        reasons_add(reasons, "action upgrade did not take effect: %s still runs PostgreSQL %s",
                    fault->node, last);
}

static void check_silence(const struct injected *fault, const char *who, int64_t slowest_ns,
                          struct reasons *reasons)
{
    if (slowest_ns > fault->heartbeats->bound_ns)
        reasons_add(reasons, "the %s did not answer for %.1f s during %s on %s, limit %.1f s", who,
                    in_ms(slowest_ns) / 1000, fault->fault, fault->node,
                    in_ms(fault->heartbeats->bound_ns) / 1000);
}

/* While they are silent the fault cannot be stopped, and what they report may be late. */
static void check_agent(const struct injected *fault, struct reasons *reasons)
{
    if (fault->reset || fault->heartbeats == NULL) /* the watchdog's doing; a defect */
        return;
    check_silence(fault, "agent", fault->heartbeats->slowest_ns, reasons);
    check_silence(fault, "guardian", fault->heartbeats->guardian_slowest_ns, reasons);
}

/* A level that could not be reached ends its ramp, and the check `limit` evaluates that. */
static void check_steps(const struct record *record, struct reasons *reasons)
{
    RECORD_EACH (record, fault_failed, failed)
        if (!step_is_ramp(record, failed->step))
            reasons_add(reasons, "fault %s on %s was not injected: %s", failed->fault, failed->node,
                        failed->error.message);
    RECORD_EACH (record, step_skipped, skipped)
        if (!skipped->optional && !step_is_ramp(record, skipped->step))
            reasons_add(reasons, "step %s was skipped: %s", skipped->step, skipped->reason);
}

/* Optional steps may be skipped one by one; a run in which all of them were has tested nothing. */
static void explain_no_fault(const struct record *record, struct reasons *reasons)
{
    const struct event_step_skipped *skipped = RECORD_FIRST(record, step_skipped);
    bool planned = scenario_plans_faults(record);

    if (planned && skipped != NULL)
        reasons_add(reasons, "no fault was injected: step %s was skipped, %s", skipped->step,
                    skipped->reason);
    else if (planned)
        reasons_add(reasons, "no fault was injected");
}

static void check_settings(const struct record *record, struct reasons *reasons)
{
    RECORD_EACH (record, settings_end, settings)
        if (!settings->held)
            reasons_add(reasons, "the settings of --set did not stay in effect on %s: %s",
                        settings->node, settings->text);
}

/* With a worker fewer, the cluster was not under the load that was asked for. */
static void check_workers(const struct record *record, struct reasons *reasons)
{
    const struct event_load_end *end = RECORD_LAST(record, load_end);
    size_t before = reasons->count;

    if (end == NULL)
        return;
    EACH (worker, end->ledgers)
        if (!worker->complete)
            reasons_add(reasons, "the load worker of %s did not exit cleanly: %s", worker->file,
                        worker->error == NULL ? "no reason was recorded" : worker->error);
    if (reasons->count == before && !end->complete)
        reasons_add(reasons, "the load did not end cleanly");
}

/* The same holds for a load of the user's that did not run, or did nothing. */
static void check_user_load(const struct user_load *load, struct reasons *reasons)
{
    if (load->problem != NULL)
        reasons_add(reasons, "load %s did not run to the end: %s", load->name, load->problem);
    else if (load->idle)
        reasons_add(reasons, "load %s completed no transaction%s%s", load->name,
                    load->last_error == NULL ? "" : ": ",
                    load->last_error == NULL ? "" : load->last_error);
}

const char *result_load_stop(const struct result *result)
{
    RECORD_EACH (result->analysis->record, load_reduced, reduced)
        if (reduced->stopped)
            return reduced->text;
    return NULL;
}

/* A checkpoint that ends after the last poll shows only in what crash recovery then replays. */
static void check_worst_moment(struct result *result, const struct event_step_waited *wait)
{
    enum { MIB = 1024 * 1024, UNSEEN_BYTES = 32 * MIB }; /* the first and the last segment */
    int64_t awaited = 0, replayed = 0;

    EACH (fault, result->conditions.faults)
        if (fault->main)
            awaited = fault->wal_since_redo_bytes.value;
    EACH (span, result->figures.availability.outages) {
        const struct outage_phases *phases = span->phases;

        if (phases != NULL && phases->ns[OUTAGE_FILE_SYNC] + phases->ns[OUTAGE_CHECKPOINT] > 0 &&
            phases->ns[OUTAGE_REDO] >= NS_PER_SECOND)
            replayed = MAX(replayed, phases->redo_bytes);
    }
    if (replayed > 0 && replayed < awaited / 4 * 3 - UNSEEN_BYTES)
        reasons_add(
            &result->reasons,
            "step %s missed its condition: a checkpoint ended just before the fault, so only "
            "%lld of %lld MiB of WAL were replayed",
            wait->step, (long long) (replayed / MIB), (long long) (awaited / MIB));
}

static void check_conduct(struct result *result)
{
    const struct record *record = result->analysis->record;
    struct reasons *reasons = &result->reasons;

    RECORD_EACH (record, load_rate, rate)
        if (rate->problem != NULL)
            reasons_add(reasons, "the load was not reached: %s; %s", rate->text, rate->problem);
    RECORD_EACH (record, step_waited, wait)
        if (!wait->ok)
            reasons_add(reasons, "step %s missed its condition: %s", wait->step, wait->text);
        else if (strcmp(wait->probe, "backlog.redo") == 0)
            check_worst_moment(result, wait);
    if (result_load_stop(result) != NULL)
        reasons_add(reasons, "%s", result_load_stop(result));
    EACH (fault, result->faults) {
        if (!step_is_ramp(record, fault->step))
            check_effect(fault, reasons);
        check_duration(record, fault, reasons);
        check_upgrade(record, fault, reasons);
        check_agent(fault, reasons);
    }
    check_steps(record, reasons);
    if (result->faults.count == 0 && reasons->count == 0)
        explain_no_fault(record, reasons);
    check_settings(record, reasons);
    check_workers(record, reasons);
    EACH (load, result->loads)
        check_user_load(load, reasons);
}

/* --- the verdict ------------------------------------------------------------------------------ */

static const struct result_check *first_with(const struct result *result, enum verdict verdict)
{
    EACH (slot, result->checks)
        if (slot->counts && slot->result.verdict == verdict)
            return slot;
    return NULL;
}

static void add_defects(struct result *result)
{
    EACH (defect, result->defects)
        reasons_add(&result->reasons, "damaged evidence: %s", *defect);
}

/* Only beside a failure, so that these reasons decide nothing. */
static void add_known_defects(struct result *result)
{
    EACH (slot, result->checks) {
        const char *defect =
            slot->counts && slot->result.verdict == VERDICT_FAIL
                ? known_defect_of(result->analysis->record, slot->check->name, slot->result.text)
                : NULL;

        if (defect != NULL)
            reasons_add(&result->reasons, "the symptoms match %s", defect);
    }
}

/* The server's own answers then show that Ordeal has not merely lost its access. */
static bool endpoint_stays_read_only(const struct figures *figures)
{
    const struct first_attempts *found = figures->attempts;

    if (found == NULL || found->periods.count == 0 || !figures->availability.open)
        return false;
    const char *sqlstate = found->periods.items[found->periods.count - 1].sqlstate;
    return sqlstate != NULL && strcmp(sqlstate, LEDGER_READ_ONLY) == 0;
}

static enum run_verdict of_checks(struct result *result)
{
    add_known_defects(result);
    add_defects(result);
    check_conduct(result);
    if (result->analysis->history.by_server && !result->figures.commits.verified) {
        const struct result_check *failed = first_with(result, VERDICT_FAIL);

        if (failed != NULL && endpoint_stays_read_only(&result->figures))
            return RUN_FAIL;
        if (failed != NULL)
            reasons_add(&result->reasons, "the commits were not verified, and %s failed",
                        failed->check->name);
        return RUN_INCONCLUSIVE;
    }
    if (first_with(result, VERDICT_FAIL) != NULL)
        return RUN_FAIL;
    if (first_with(result, VERDICT_INCONCLUSIVE) != NULL)
        return RUN_INCONCLUSIVE;
    if (first_with(result, VERDICT_PASS) == NULL)
        reasons_add(&result->reasons, "no check evaluated anything");
    return result->reasons.count > 0 ? RUN_INCONCLUSIVE : RUN_PASS;
}

static enum run_verdict ended_early(struct result *result, const struct event_run_end *end)
{
    const char *reason = end->reason == NULL ? "no reason was recorded" : end->reason;
    bool refused = end->outcome == OUTCOME_REFUSED;

    if (!end->clean)
        add_unclean(result, end);
    reasons_add(&result->reasons, "%s%s", reason,
                refused || end->changed ? "" : ", before anything was changed");
    add_defects(result);
    if (!end->clean)
        return RUN_NOT_RECOVERED;
    return refused ? RUN_REFUSED : RUN_ABORTED;
}

static enum run_verdict decide(struct result *result)
{
    const struct event_run_end *end = RECORD_LAST(result->analysis->record, run_end);
    bool early = end != NULL && end->outcome != OUTCOME_COMPLETED;
    bool untouched = early && (end->outcome == OUTCOME_REFUSED || !end->changed);
    bool dirty = !untouched && not_recovered(result, end);

    if (result->lockout != NULL)
        add_first(&result->reasons, result->lockout);
    if (dirty) {
        add_known_defects(result);
        add_defects(result);
        return RUN_NOT_RECOVERED;
    }
    return early ? ended_early(result, end) : of_checks(result);
}

static const struct result_check *deciding_check(const struct result *result)
{
    EACH (slot, result->checks)
        if (result->verdict == RUN_FAIL && slot->counts && slot->result.leads)
            return slot;
    EACH (slot, result->checks)
        if (result->verdict == RUN_FAIL && slot->counts && slot->result.verdict == VERDICT_FAIL &&
            !slot->result.follows)
            return slot;
    if (result->verdict == RUN_FAIL)
        return first_with(result, VERDICT_FAIL);
    return result->reasons.count == 0 ? first_with(result, VERDICT_INCONCLUSIVE) : NULL;
}

static const char *main_reason(const struct result *result)
{
    const struct result_check *check = result->deciding;
    size_t passed = 0, skipped = 0;

    if (check != NULL)
        return arena_printf(result->arena, "%s: %s", check->check->name, check->result.text);
    if (result->reasons.count > 0)
        return result->reasons.texts[0];
    EACH (slot, result->checks) {
        passed += slot->counts && slot->result.verdict == VERDICT_PASS;
        skipped += slot->counts && slot->result.verdict == VERDICT_SKIPPED;
    }
    if (skipped > 0)
        return arena_printf(result->arena, "%zu check%s passed, %zu not evaluated", passed,
                            passed == 1 ? "" : "s", skipped);
    return passed == 1 ? "its check passed"
                       : arena_printf(result->arena, "all %zu checks passed", passed);
}

void result_decide(struct result *result)
{
    result->verdict = decide(result);
    result->exit_code = verdicts[result->verdict].exit_code;
    result->deciding = deciding_check(result);
    result->reason = main_reason(result);
}

void result_overrule(struct result *result, enum run_verdict verdict, const char *reason)
{
    reasons_add(&result->reasons, "%s", reason);
    result->verdict = verdict;
    result->exit_code = verdicts[verdict].exit_code;
    result->reason = reason;
    result->deciding = NULL;
}
