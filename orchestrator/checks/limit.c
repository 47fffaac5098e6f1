/* SPDX-License-Identifier: MIT */
/* A ramp has found a limit of the server, or a lower bound, and commits have recovered from it. */
#include "orchestrator/checks/limit.h"

#include <ctype.h>

#include "orchestrator/checks/check.h"

const struct server_limit *limit_of(struct arena *arena, const struct record *record)
{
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
        bool bounded = event->outcome == LEVEL_HELD || event->outcome == LEVEL_NOT_REACHED;

        if (event->outcome == LEVEL_HELD || event->outcome == LEVEL_GAVE_WAY) {
            *(bounded ? &limit->held : &limit->gave_way) = (struct opt_real) KNOWN(event->level);
            LIST_ADD(arena, *limit, event->level, event->p99_us, event->fault_p99_us);
        }
        if (event->cause == NULL)
            continue;
        limit->cause = arena_printf(arena, "%s%s", bounded ? "limited by " : "", event->cause);
        limit->measured = event->outcome != LEVEL_UNKNOWN;
        limit->recovery_ms = event->recovery_ms;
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

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *err)
{
    struct arena *arena = analysis->arena;
    const struct server_limit *limit = limit_of(arena, analysis->record);

    (void) params;
    (void) err;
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
    .negative_control =
        "tests/unit/orchestrator/engine/test_engine_ramp.c: no_recovery_is_a_failure",
    .params = params,
    .by_name = true,
    .needs_agents = true,
    .limitation = "A level lasts seconds, so what builds up over minutes is not seen.",
    .evaluate = evaluate,
};
