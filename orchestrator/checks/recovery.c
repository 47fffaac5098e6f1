/* SPDX-License-Identifier: MIT */
/*
 * Every member is back: streaming on the final timeline, slots active, and not short of memory any
 * more, within the bound.
 *
 * If the samples end before the memory of a node is back, the check fails when `max` has passed by
 * then, and is otherwise inconclusive. A node without samples of the second before the first fault,
 * or of 2 s of the recovery, is listed as not evaluated.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/units.h"
#include "orchestrator/analysis/causes.h"
#include "orchestrator/analysis/outage/recovery_split.h"
#include "orchestrator/analysis/samples/memory.h"
#include "orchestrator/analysis/samples/redundancy.h"
#include "orchestrator/checks/check.h"

/* "n2 (down), n3 (not streaming)" */
static const char *missing_text(const struct event_recovery_timeout *timeout, struct arena *arena)
{
    const char *text = "";

    EACH (missing, timeout->missing)
        text = arena_printf(arena, "%s%s%s%s", text, text[0] == '\0' ? "" : ", ", missing->node,
                            missing->text[0] == '\0' ? ""
                                                     : arena_printf(arena, " (%s)", missing->text));
    return text[0] == '\0' ? "the members were not recorded" : text;
}

/* --- memory ----------------------------------------------------------------------------------- */

struct judging {
    struct analysis *analysis;
    struct arena *arena;
    struct check_result *result;
    int64_t max_ms;
    int64_t ms;       /* until every member was back */
    bool late;        /* the members, or the memory of one, certainly took longer than max_ms */
    bool warns;       /* that is no failure */
    const char *slow; /* the node whose memory took longer than that, or NULL */
    const char *left; /* what is left in swap, "" when it is nothing */
    struct reasons wrong, doubtful;
};

/* Until its samples end a node that is short of memory may still come back in time. */
static void take_memory(struct judging *judging, const struct memory *memory)
{
    enum { TOLD_BYTES = 1024 * 1024 };
    int64_t back_ms = memory->back_ns / NS_PER_MS;
    int64_t earliest_ms = back_ms - memory->unseen_ns / NS_PER_MS;
    bool over = memory->watched_ns / NS_PER_MS > judging->max_ms;
    enum limit_outcome outcome =
        interval_at_most(interval_of_time(earliest_ms, back_ms), (double) judging->max_ms);

    if (memory->unknown != NULL) {
        check_unjudged(judging->result, "memory of %s: %s", memory->node, memory->unknown);
        if (memory->damaged)
            reasons_add(&judging->doubtful, "%s", memory->unknown);
        return;
    }
    if (!memory->back)
        reasons_add(over ? &judging->wrong : &judging->doubtful,
                    "%s was still short of memory %.1f s after recovery began: %s", memory->node,
                    in_ms(memory->watched_ns) / 1000, memory_text(memory, judging->arena));
    else if (outcome == LIMIT_UNDECIDED && !judging->warns)
        reasons_add(&judging->doubtful,
                    "memory of %s was normal %.1f s after recovery began, but the preceding "
                    "%.1f s have no samples",
                    memory->node, in_ms(memory->back_ns) / 1000, in_ms(memory->unseen_ns) / 1000);
    else if (earliest_ms > judging->ms) {
        judging->ms = back_ms;
        judging->slow = memory->node;
    }
    judging->late |= memory->back && outcome == LIMIT_EXCEEDED;
    if (memory->left_bytes >= TOLD_BYTES)
        judging->left =
            arena_printf(judging->arena, "%s; %s still has %.1f MiB in swap", judging->left,
                         memory->node, (double) memory->left_bytes / TOLD_BYTES);
}

static void judge_memory(struct judging *judging, const struct event_recovered *recovered)
{
    const struct record *record = judging->analysis->record;
    const struct injected *first = injections_first(&judging->analysis->faults);
    struct opt_int ended = record_time(record, &recovered->head);

    if (!ended.known) {
        check_unjudged(judging->result, "memory: the clock offset of the client node is unknown");
        return;
    }
    int64_t began_ns = ended.value - recovered->ms * NS_PER_MS;
    json_t *list = json_array();
    for (const char *const *node = database_nodes(record, judging->arena); *node != NULL; node++) {
        struct memory memory = memory_find(judging->analysis, *node,
                                           first == NULL ? began_ns : first->f0_ns, began_ns);
        take_memory(judging, &memory);
        json_array_append_new(list, memory_json(&memory));
    }
    check_detail(judging->result, "memory", list);
}

/* --- the verdict ------------------------------------------------------------------------------ */

static const char *time_text(const struct judging *judging, int64_t members_ms)
{
    const char *memory = "";

    if (judging->slow != NULL)
        memory = arena_printf(judging->arena, ", memory of %s in %.3f s", judging->slow,
                              (double) judging->ms / 1000.0);
    return arena_printf(judging->arena, "all members recovered in %.3f s%s",
                        (double) members_ms / 1000.0, memory);
}

/* A limit that the user has not stated only warns. */
static void conclude(struct judging *judging, const struct event_recovered *recovered)
{
    struct check_result *result = judging->result;
    const char *text = time_text(judging, recovered->ms);
    char bound[32];

    units_duration_text(judging->max_ms, bound, sizeof bound);
    const char *split = judging->late ? recovery_split_text(judging->analysis, recovered) : NULL;
    if (judging->wrong.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s; %s", reasons_text(&judging->wrong), text);
    else if (judging->late && !judging->warns)
        check_conclude(result, VERDICT_FAIL, "%s, over the limit of %s%s%s", text, bound,
                       split != NULL ? "; " : "", split != NULL ? split : "");
    else if (judging->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s; %s", reasons_text(&judging->doubtful),
                       text);
    else if (judging->late)
        check_conclude(result, VERDICT_PASS, "%s; no promise.recovery is stated", text);
    else
        check_conclude(result, VERDICT_PASS, "%s, limit %s%s", text, bound, judging->left);
    if (judging->late && judging->warns) {
        check_warning(result, "%s; state promise.recovery to make that a failure",
                      split != NULL ? split : text);
        json_decref(result->bound);
        result->bound = NULL;
    }
}

/* They recovered at some time since the poll before the last. */
static void judge_members(struct judging *judging, const struct event_recovered *recovered)
{
    struct interval ns = interval_of_time((recovered->ms - recovered->resolution_ms) * NS_PER_MS,
                                          recovered->ms * NS_PER_MS);
    enum limit_outcome outcome = interval_at_most(ns, (double) (judging->max_ms * NS_PER_MS));

    judging->late |= outcome == LIMIT_EXCEEDED;
    if (outcome == LIMIT_EXCEEDED && !judging->warns)
        check_failed_by(judging->result,
                        record_time(judging->analysis->record, &recovered->head).value -
                            ((int64_t) ns.low - judging->max_ms * NS_PER_MS));
    if (outcome == LIMIT_UNDECIDED && !judging->warns)
        reasons_add(&judging->doubtful, "too close to the limit of %.3f s to decide: %s",
                    (double) judging->max_ms / 1000, reasons_between(judging->arena, ns));
}

static void judge_time(struct analysis *analysis, const struct event_recovered *recovered,
                       int64_t max_ms, struct check_result *result)
{
    struct arena *arena = analysis->arena;
    const struct event_limits *limits = RECORD_LAST(analysis->record, limits);
    int64_t members_ms = recovered->ms;
    struct judging judging = {.analysis = analysis,
                              .arena = arena,
                              .result = result,
                              .max_ms = max_ms,
                              .ms = members_ms,
                              .warns = limits != NULL && limits->recovery_warns,
                              .left = "",
                              .wrong.arena = arena,
                              .doubtful.arena = arena};

    if (members_ms < 0) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "the recorded recovery time is negative");
        return;
    }
    judge_memory(&judging, recovered);
    bool short_of_memory = judging.wrong.count + judging.doubtful.count > 0;
    if (short_of_memory || judging.slow != NULL)
        result->evidence = "samples/";
    if (!short_of_memory)
        result->value = json_integer(judging.ms);
    result->resolution =
        json_integer(judging.slow != NULL ? MEMORY_WINDOW_MS : recovered->resolution_ms);
    judge_members(&judging, recovered);
    conclude(&judging, recovered);
}

/* --- a member that was erased ----------------------------------------------------------------- */

static void judge_examined(const struct record *record, struct reasons *failures,
                           struct reasons *doubts)
{
    RECORD_EACH (record, member_examined, examined) {
        EACH (error, examined->errors)
            reasons_add(failures,
                        "%s was rebuilt without the other files of its volume, and %s (if your "
                        "provisioning restores them, state it as the action rebuild)",
                        examined->node, *error);
        if (examined->unknown != NULL)
            reasons_add(doubts, "%s could not be examined after its rebuild: %s", examined->node,
                        examined->unknown);
    }
}

static void judge_redundancy(struct analysis *analysis, struct reasons *failures,
                             struct reasons *doubts, struct check_result *result)
{
    const struct opt_int promised = analysis->record->topology->promise.recovery_ms;
    const struct redundancy found = redundancy_find(analysis);
    char limit[32];

    if (found.node == NULL)
        return;
    struct redundancy_figures *figures = arena_alloc(analysis->arena, sizeof *figures);
    *figures = (struct redundancy_figures){
        .node = found.node,
        .ms = (int64_t) ((found.ns.high + found.ns.low) / 2) / NS_PER_MS,
        .resolution_ms = (int64_t) ((found.ns.high - found.ns.low) / 2) / NS_PER_MS + 1,
        .copied_bytes = {found.copied_bytes, found.copy_ns > 0},
        .copy_ms = {found.copy_ns / NS_PER_MS, found.copy_ns > 0},
        .had_spare = {found.has_spare, found.has_spare || found.lacks_spare},
        .text = redundancy_details(analysis->arena, &found)};
    result->figures->redundancy = figures;
    enum limit_outcome outcome = interval_at_most(found.ns, (double) (promised.value * NS_PER_MS));
    if (promised.known && outcome != LIMIT_MET)
        reasons_add(outcome == LIMIT_EXCEEDED ? failures : doubts,
                    "redundancy was back after %s, and promise.recovery is %s; %s",
                    reasons_between(analysis->arena, found.ns),
                    units_duration_text(promised.value, limit, sizeof limit), figures->text);
}

/* --- all of it -------------------------------------------------------------------------------- */

static void refuse_rebuilds(const struct record *record, struct reasons *failures,
                            struct check_result *result)
{
    if (!record->topology->ha.ordeal_repoints)
        check_unjudged(result, "rebuilds: the HA manager does not report them");
    RECORD_EACH (record, ha_rejoin, rejoin) {
        const char *cause = "";

        if (rejoin->node == NULL || strcmp(rejoin->how, "rebuild") != 0)
            continue;
        RECORD_EACH (record, member_rebuilt, why)
            if (strcmp(why->node, rejoin->node) == 0)
                cause =
                    arena_printf(failures->arena, "; %s", cause_of_rebuild(failures->arena, why));
        reasons_add(failures, "%s had to be rebuilt%s", rejoin->node, cause);
    }
}

/* A load whose supervisor was lost says nothing about the cluster. */
static bool is_of_lost_load(const struct record *record, const char *text)
{
    RECORD_EACH (record, user_load_end, end) {
        const char *start = arena_printf(record->arena, "load %s ", end->load);

        if (end->problem != NULL && strncmp(text, start, strlen(start)) == 0)
            return true;
    }
    return false;
}

static void judge_user_loads(const struct record *record, struct reasons *failures,
                             struct reasons *doubts, struct check_result *result)
{
    RECORD_EACH (record, user_loads_back, back) {
        const char *text = back->failure != NULL ? back->failure : back->doubt;

        if (text == NULL || is_of_lost_load(record, text))
            continue;
        result->always_counts = true;
        if (back->failure != NULL)
            reasons_add(failures, "with %s as the primary, %s",
                        back->node != NULL ? back->node : "no member", text);
        else
            reasons_add(doubts, "%s", text);
    }
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct event_recovered *recovered = RECORD_LAST(analysis->record, recovered);
    const struct event_recovery_timeout *timeout = RECORD_LAST(analysis->record, recovery_timeout);
    const struct opt_int promised = analysis->record->topology->promise.recovery_ms;
    int64_t max_ms = promised.known && !values_has(analysis->record->scenario->checks, "recovery")
                         ? promised.value
                         : values_int(params, "max").value;
    struct reasons failures = {.arena = analysis->arena}, doubts = failures;

    result->bound = json_integer(max_ms);
    result->unit = "ms";
    result->evidence = "journal.ndjson";
    RECORD_EACH (analysis->record, unit_started, event) {
        reasons_add(&failures, "%s", event->text);
        check_failed_by(result, record_time(analysis->record, &event->head).value);
    }
    RECORD_EACH (analysis->record, step_healthy, wait)
        if (!wait->ok) {
            reasons_add(&failures, "step %s: %s", wait->step, wait->text);
            check_failed_by(result, record_time(analysis->record, &wait->head).value);
            result->leads = true;
        }
    judge_user_loads(analysis->record, &failures, &doubts, result);
    judge_examined(analysis->record, &failures, &doubts);
    judge_redundancy(analysis, &failures, &doubts, result);
    if (values_has(params, "allow-rebuild") && !values_is_true(params, "allow-rebuild"))
        refuse_rebuilds(analysis->record, &failures, result);
    RECORD_EACH (analysis->record, recovery_timeout, event)
        check_failed_by(result, record_time(analysis->record, &event->head).value);
    if (failures.count > 0 && recovered != NULL)
        check_failed_by(result, record_time(analysis->record, &recovered->head).value);
    if (failures.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s%s%s%s", reasons_text(&failures),
                       timeout != NULL ? "; still not recovered: " : "",
                       timeout != NULL ? missing_text(timeout, analysis->arena) : "",
                       result->leads ? cause_of_missing(analysis->record, analysis->arena) : "");
    else if (timeout != NULL)
        check_conclude(result, VERDICT_FAIL, "not recovered in time: %s%s%s%s",
                       missing_text(timeout, analysis->arena),
                       timeout->whose[0] == '\0' ? "" : "; responsible for the repair: ",
                       timeout->whose, cause_of_missing(analysis->record, analysis->arena));
    else if (recovered == NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       "the outcome of the recovery was not recorded");
    else
        judge_time(analysis, recovered, max_ms, result);
    if (result->verdict == VERDICT_PASS && doubts.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&doubts));
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "max",
     .type = PARAM_DURATION,
     .fallback = "120s",
     .minimum = 1,
     .maximum = INT64_C(86400000),
     .help = "limit for the time from the start of the recovery until all members have recovered"},
    {.name = "allow-rebuild",
     .type = PARAM_BOOLEAN,
     .help = "with no, a member that returns only from a new base backup fails the check"},
    {.name = NULL},
};

const struct check check_recovery = {
    .name = "recovery",
    .summary = "all members recover in time, and their memory pressure returns to the baseline",
    .method = "The HA manager is polled until all members have recovered.",
    .details =
        "The time starts when the steps are over, and any booting node is up. Every standby must "
        "stream on the primary's timeline, with at most 16 MiB to replay. The check also fails if "
        "`pause: until-healthy` times out, Ordeal had to start a systemd unit, one of your loads "
        "no longer works, a rebuilt member has a new error as a future primary, or redundancy "
        "returns later than promise.recovery. Redundancy is back when an erased member streams and "
        "has caught up, counted from the erase. With `max: recovery-limit`, a member that is late "
        "but makes progress fails only if the topology states promise.recovery or ha.rebuild-time. "
        "A member that makes no progress until recovery.timeout always fails. A rebuilt member is "
        "examined before the other files of its volume return. The size and rate of its copy come "
        "from the volume's growth, and the report says whether one more failure would have stopped "
        "writes.",
    .advice = "The reason names the member, the likely cause from its logs and the repair. Repair "
              "it, and run `ordeal recover`.",
    .negative_control = "tests/calibration/test_calibration_state.c: a member does not come back",
    .params = params,
    .of_faults = true,
    .judges_faults = true,
    .limitation =
        "Only what the HA manager reports is seen. If the kernel counts swapping only for the "
        "whole host, another program that swaps there can keep this check from passing.",
    .example = "max=60s",
    .needs_agents = true,
    .evaluate = evaluate,
};
