/* SPDX-License-Identifier: MIT */
/* A ramp has found a limit of the server, or a lower bound, and commits have recovered from it. */
#include "orchestrator/checks/limit.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/checks/check.h"

/* The injection of a step's level, or NULL. */
static const struct injected *fault_of(const struct injections *faults, const char *step,
                                       size_t level)
{
    EACH (fault, *faults)
        if (strcmp(fault->step, step) == 0 && level-- == 0)
            return fault->placed ? fault : NULL;
    return NULL;
}

/*
 * The last outage that began in a level, or between it and the next fault; NULL: none. As in the
 * engine, it must last a second: one slow flush says nothing about the level.
 */
static const struct outage_span *outage_in(const struct injections *faults,
                                           const struct injected *level,
                                           const struct availability *writes)
{
    const struct outage_span *last = NULL;
    int64_t until_ns = INT64_MAX;

    EACH (next, *faults)
        if (next->placed && next->f0_ns > MAX(level->f0_ns, level->undone_ns))
            until_ns = MIN(until_ns, next->f0_ns);
    EACH (span, writes->outages) {
        /* a span begins with the last write that succeeded, which may precede the level */
        int64_t began_ns = MIN(span->begin_ns + span->resolution_ns, span->end_ns);

        if (began_ns < until_ns && span->end_ns > level->f0_ns &&
            (span->open || span->end_ns - span->begin_ns >= 1000 * NS_PER_MS))
            last = span;
    }
    return last;
}

/* The engine sees only the totals of the commits; the ledgers also show new connections. */
static void apply_outages(struct arena *arena, const struct injections *faults,
                          const struct availability *writes, size_t index,
                          struct event_step_level *level)
{
    const struct injected *fault = fault_of(faults, level->step, index);
    const struct outage_span *span = fault != NULL ? outage_in(faults, fault, writes) : NULL;

    if (span == NULL)
        return;
    if (level->outcome == LEVEL_HELD) {
        level->outcome = LEVEL_GAVE_WAY;
        level->cause =
            arena_printf(arena, "an outage of %.1f s", in_ms(span->end_ns - span->begin_ns) / 1000);
    }
    if (span->open)
        level->recovery_ms.known = false;
    else if (fault->undone_ns != 0)
        level->recovery_ms.value =
            MAX(level->recovery_ms.value, (span->end_ns - fault->undone_ns) / NS_PER_MS);
}

static void add_level(struct arena *arena, struct server_limit *limit,
                      const struct event_step_level *level)
{
    bool bounded = level->outcome == LEVEL_HELD || level->outcome == LEVEL_NOT_REACHED;

    if (limit->gave_way.known) { /* the server must recover from the higher levels, too */
        limit->recovery_ms.known &= level->recovery_ms.known;
        return;
    }
    if (level->outcome == LEVEL_HELD || level->outcome == LEVEL_GAVE_WAY) {
        *(bounded ? &limit->held : &limit->gave_way) = (struct opt_real) KNOWN(level->level);
        LIST_ADD(arena, *limit, level->level, level->p99_us, level->fault_p99_us);
    }
    if (level->cause == NULL)
        return;
    limit->cause = arena_printf(arena, "%s%s", bounded ? "limited by " : "", level->cause);
    limit->recovery_ms = level->recovery_ms;
}

const struct server_limit *limit_of(struct arena *arena, const struct analysis *analysis,
                                    const struct availability *writes)
{
    const struct record *record = analysis->record;
    size_t index = 0;
    const struct run_ramp *ramp = NULL;

    EACH (step, record->scenario->method)
        if (step->ramp != NULL)
            ramp = step->ramp;
    if (ramp == NULL)
        return NULL;
    struct server_limit *limit = arena_alloc(arena, sizeof *limit);
    *limit = (struct server_limit){
        .label = arena_strdup(arena, ramp->label),
        .unit = arena_strdup(arena, ramp->unit),
        .latency = ramp->latency != NULL ? arena_strdup(arena, ramp->latency) : NULL,
        .cause = "the ramp did not end"};
    RECORD_EACH (record, step_level, event) {
        struct event_step_level level = *event;

        apply_outages(arena, &analysis->faults, writes, index++, &level);
        add_level(arena, limit, &level);
        limit->measured = event->cause != NULL && event->outcome != LEVEL_UNKNOWN;
    }
    return limit;
}

const char *limit_level_text(struct arena *arena, double level, const char *unit)
{
    return arena_printf(arena, "%.0f%s%s", level, isalpha((unsigned char) unit[0]) ? " " : "",
                        unit);
}

const char *limit_held_text(struct arena *arena, const struct server_limit *limit)
{
    if (!limit->held.known)
        return "none";
    return arena_printf(arena, "%s%s", limit->gave_way.known ? "" : "at least ",
                        limit_level_text(arena, limit->held.value, limit->unit));
}

json_t *limit_json(const struct server_limit *limit)
{
    return json_pack("{s:s, s:s, s:o?, s:o?, s:s, s:o?}", "stress", limit->label, "unit",
                     limit->unit, "held", limit->held.known ? json_real(limit->held.value) : NULL,
                     "gave_way", limit->gave_way.known ? json_real(limit->gave_way.value) : NULL,
                     "cause", limit->cause, "recovery_ms",
                     limit->recovery_ms.known ? json_integer(limit->recovery_ms.value) : NULL);
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *)
{
    struct arena *arena = analysis->arena;
    const struct server_limit *limit = limit_of(arena, analysis, &result->figures->availability);

    result->evidence = "journal.ndjson";
    if (limit == NULL) {
        check_conclude(result, VERDICT_SKIPPED, "not evaluated: the scenario has no ramp");
        return STATUS_OK;
    }
    result->figures->limit = limit;
    result->always_counts = true;
    result->unit = limit->unit[0] != '\0' ? limit->unit : NULL;
    result->value = limit->held.known ? json_real(limit->held.value) : NULL;
    check_detail(result, "ramp", limit_json(limit));
    const char *text = arena_printf(
        arena, "%s: %s held; %s%s%s", limit->label, limit_held_text(arena, limit), limit->cause,
        limit->gave_way.known ? " at " : "",
        limit->gave_way.known ? limit_level_text(arena, limit->gave_way.value, limit->unit) : "");
    /* The built-in failover rejoins members only after the ramp, and the quorum may need them. */
    bool rejoined_later = analysis->record->topology->ha.ordeal_repoints &&
                          RECORD_LAST(analysis->record, ha_rejoin) != NULL;
    if (limit->measured && !limit->recovery_ms.known)
        check_conclude(result, rejoined_later ? VERDICT_INCONCLUSIVE : VERDICT_FAIL,
                       "commits did not recover; %s", text);
    else if (!limit->measured || limit->count == 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", text);
    else
        check_conclude(result, VERDICT_PASS, "%s; recovered in %.1f s", text,
                       (double) limit->recovery_ms.value / 1000);
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_limit = {
    .name = "limit",
    .summary = "a ramp finds where the server gives way, and commits recover afterwards",
    .method = "The workload's commits are measured during each level and after it. The value is "
              "the last level that held.",
    .counts = "when the scenario names it or has a ramp",
    .details = "The check is inconclusive if the first level was not reached, or a level was not "
               "observed.",
    .negative_control =
        "tests/unit/orchestrator/engine/test_engine_ramp.c: no_recovery_is_a_failure",
    .params = params,
    .by_name = true,
    .needs_agents = true,
    .limitation = "A level lasts seconds, so what builds up over minutes is not seen.",
    .evaluate = evaluate,
};
