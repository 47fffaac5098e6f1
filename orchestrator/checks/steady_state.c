/* SPDX-License-Identifier: MIT */
/* What the scenario calls healthy was so before the steps, and is so again after it. */
#include "orchestrator/checks/check.h"

struct sides {
    size_t before, after;
    struct reasons before_bad, after_bad;
};

static void take(const struct event_steady_state *event, struct sides *sides)
{
    if (event->when == STEADY_IS_BEFORE) {
        sides->before++;
        if (!event->ok)
            reasons_add(&sides->before_bad, "%s", event->probe);
    } else {
        sides->after++;
        if (!event->ok)
            reasons_add(&sides->after_bad, "%s", event->probe);
    }
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *)
{
    struct sides sides = {.before_bad.arena = analysis->arena, .after_bad.arena = analysis->arena};
    size_t declared = analysis->record->scenario->steady_state.count;

    RECORD_EACH (analysis->record, steady_state, event) {
        take(event, &sides);
        if (!event->ok)
            check_failed_by(result, record_time(analysis->record, &event->head).value);
    }
    result->value = json_integer((json_int_t) sides.after_bad.count);
    result->bound = json_integer(0);
    result->unit = "probes";
    result->evidence = "journal.ndjson";
    if (sides.before == 0 && sides.after == 0 && declared == 0)
        check_conclude(result, VERDICT_SKIPPED, "the scenario declares no steady state");
    else if (sides.before_bad.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "not healthy before the steps: %s",
                       reasons_text(&sides.before_bad));
    else if (sides.after_bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "not healthy after the steps: %s",
                       reasons_text(&sides.after_bad));
    else if (sides.before == 0 || sides.before < declared || sides.after < sides.before)
        check_conclude(
            result, VERDICT_INCONCLUSIVE,
            "results of conditions are missing: %zu recorded before the steps, %zu after it",
            sides.before, sides.after);
    else
        check_conclude(result, VERDICT_PASS, "%zu condition%s met before and after the steps",
                       sides.after, sides.after == 1 ? "" : "s");
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_steady_state = {
    .name = "steady-state",
    .summary =
        "the scenario's steady-state conditions are within their limits before and after the steps",
    .method = "The conditions are tested before the steps and after the recovery, each time for up "
              "to 10 s.",
    .details =
        "If a condition does not hold before the first step, the run is aborted without a fault.",
    .advice = "Find out why the cluster is weaker than before the faults, or correct the "
              "condition's limit.",
    .negative_control = "tests/calibration/test_calibration_state.c: unhealthy after the method",
    .params = params,
    .judges_steady_state = true,
    .limitation = "Only what the scenario has a condition for is seen.",
    .evaluate = evaluate,
};
