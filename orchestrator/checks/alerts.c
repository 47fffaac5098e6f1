/* SPDX-License-Identifier: MIT */
/* The alerts that steps expect fire in time, and all have ended soon after the recovery. */
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/units.h"
#include "orchestrator/analysis/alerts.h"
#include "orchestrator/analysis/expectations.h"
#include "orchestrator/checks/check.h"

enum { POLL_MS = 1000 }; /* by which a change is seen late */

struct judging {
    struct analysis *analysis;
    struct arena *arena;
    struct alerts_seen seen;
    struct reasons wrong, doubtful, met;
    struct check_result *result;
};

static const char *limit_text(struct arena *arena, int64_t ms)
{
    char text[32];

    return arena_strdup(arena, units_duration_text(ms, text, sizeof text));
}

static bool was_watched_until(const struct judging *j, int64_t ns)
{
    return j->seen.until_ns >= ns - POLL_MS * NS_PER_MS;
}

/* Of those that had begun before the run's faults, any may be one that always fires. */
static const struct alert *active_before(const struct judging *j, const struct injected *fault,
                                         const char *name)
{
    EACH (alert, j->seen.list)
        if ((strcmp(name, ANY_ALERT) == 0 ? !alert->before : strcmp(alert->name, name) == 0) &&
            alert->begun_ns < fault->f0_ns &&
            (alert->ended_ns == 0 || alert->ended_ns > fault->f0_ns))
            return alert;
    return NULL;
}

static bool ended_early(const struct judging *j, const char *step, int64_t deadline_ns)
{
    EACH (fault, j->analysis->faults)
        if (step_ends(j->analysis->record, step)->awaits_alert && strcmp(fault->step, step) == 0 &&
            (fault->reset || fault->held_ns < deadline_ns - INT64_C(2) * POLL_MS * NS_PER_MS))
            return true;
    return false;
}

/* Why a missing alert proves nothing, or NULL. */
static const char *excuse_of(const struct judging *j, const struct injected *fault,
                             const char *name, int64_t deadline_ns)
{
    const struct alert *active = active_before(j, fault, name);

    if (active != NULL)
        return arena_printf(j->arena, "%s was already active before it", active->name);
    if (j->seen.watch->no_rules && j->seen.list.count == 0)
        return "Prometheus lists no alerting rule, and showed no alert at all";
    if (!fault->effective)
        return "its fault did not take effect";
    if (alerts_next_fault_ns(&j->analysis->faults, fault) < deadline_ns)
        return "the next fault began too soon";
    if (ended_early(j, fault->step, deadline_ns))
        return "its fault ended too soon";
    return was_watched_until(j, deadline_ns) ? NULL : "the run ended too soon";
}

static bool was_before(const struct alert *alert)
{
    return alert->before;
}

static void judge_step(struct judging *j, const struct injected *fault, struct run_expect expect)
{
    int64_t within_ms =
        expect.alert_within_ms.known ? expect.alert_within_ms.value : j->seen.watch->within_ms;
    int64_t deadline_ns = fault->f0_ns + within_ms * NS_PER_MS;
    const struct alert_response response =
        alerts_response(&j->seen, fault, expect.alert,
                        MIN(deadline_ns, alerts_next_fault_ns(&j->analysis->faults, fault)));
    const char *limit = limit_text(j->arena, within_ms), *old = alerts_names(&j->seen, was_before);
    const char *excuse =
        response.unexplained != NULL
            ? arena_printf(j->arena, "%s, which fired, was already active before it",
                           response.unexplained->name)
            : excuse_of(j, fault, expect.alert, deadline_ns);
    bool any = strcmp(expect.alert, ANY_ALERT) == 0, fired = response.outcome == ALERT_FIRED;

    if (fired && j->result->value == NULL) {
        j->result->value = json_integer(response.ns / NS_PER_MS);
        j->result->bound = json_integer(within_ms);
    }
    if (response.outcome == ALERT_UNKNOWN)
        return;
    if (fired)
        reasons_add(response.ns <= within_ms * NS_PER_MS ? &j->met : &j->wrong,
                    "step %s: %s, limit %s", fault->step, response.text, limit);
    else if (excuse != NULL)
        reasons_add(&j->doubtful, "step %s got no alert, but %s", fault->step, excuse);
    else
        reasons_add(&j->wrong, "%s within %s of %s on %s (step %s)%s",
                    any ? "no alert fired"
                        : arena_printf(j->arena, "%s did not fire", expect.alert),
                    limit, fault->fault, fault->node, fault->step,
                    response.alert != NULL ? arena_printf(j->arena, "; %s", response.text)
                    : any && old != NULL   ? arena_printf(j->arena, "; active before it: %s", old)
                                           : "");
}

static bool is_left(const struct alert *alert)
{
    return alert->must_end && alert->fired_ns != 0 && alert->ended_ns == 0;
}

static void judge_end(struct judging *j, const struct record *record, struct opt_int within)
{
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    const char *left = alerts_names(&j->seen, is_left);
    const struct alert *last = NULL;

    if (!within.known && left != NULL)
        check_warning(j->result, "still firing at the end of the run: %s", left);
    if (!within.known ||
        (recovered != NULL &&
         periods_within_ns(&j->seen.silences, record_time(record, &recovered->head).value,
                           INT64_MAX / 2) > 0))
        return;
    if (recovered == NULL) {
        reasons_add(&j->doubtful, "the cluster did not recover, so the alerts could not end");
        return;
    }
    EACH (alert, j->seen.list)
        if (alert->must_end && alert->fired_ns != 0 &&
            (last == NULL || alert->ended_ns > last->ended_ns))
            last = alert;
    int64_t ms = last != NULL
                     ? (last->ended_ns - record_time(record, &recovered->head).value) / NS_PER_MS
                     : 0;
    const char *limit = limit_text(j->arena, within.value);
    if (left != NULL)
        reasons_add(was_watched_until(j, record_time(record, &recovered->head).value +
                                             within.value * NS_PER_MS)
                        ? &j->wrong
                        : &j->doubtful,
                    "%s had not ended %s after the recovery", left, limit);
    else if (last != NULL)
        reasons_add(ms - POLL_MS <= within.value ? &j->met : &j->wrong,
                    "%s ended %.0f s after the recovery, limit %s", last->name,
                    ms > 0 ? (double) ms / 1000 : 0, limit);
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct record *record = analysis->record;
    struct arena *arena = analysis->arena;
    struct judging j = {.analysis = analysis,
                        .arena = arena,
                        .seen = alerts_find(record, &analysis->faults, false),
                        .wrong.arena = arena,
                        .doubtful.arena = arena,
                        .met.arena = arena,
                        .result = result};

    result->unit = "ms";
    result->evidence = "journal.ndjson";
    EACH (step, record->scenario->method)
        result->always_counts |= step->expect.alert != NULL;
    if (!result->always_counts && !values_has(record->scenario->checks, "alerts")) {
        check_conclude(result, VERDICT_SKIPPED, "not evaluated: the scenario expects no alert");
        return STATUS_OK;
    }
    if (j.seen.watch == NULL) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "the alerts were not recorded");
        return STATUS_OK;
    }
    if (j.seen.watch->no_rules)
        check_unjudged(result, "whether the expected rules exist: Prometheus lists none");
    EACH (response, j.seen.responses)
        if (step_expects(record, response->fault->step).alert != NULL)
            judge_step(&j, response->fault, step_expects(record, response->fault->step));
    judge_end(&j, record, values_int(params, "ended-within"));
    RECORD_EACH (record, alerts_silence, silence)
        if (!silence->over)
            reasons_add(&j.doubtful, "%s", silence->text);
    if (j.wrong.count + j.doubtful.count > 0)
        check_conclude(result, j.wrong.count > 0 ? VERDICT_FAIL : VERDICT_INCONCLUSIVE, "%s",
                       reasons_text(j.wrong.count > 0 ? &j.wrong : &j.doubtful));
    else if (j.met.count > 0)
        check_conclude(result, VERDICT_PASS, "%s", reasons_text(&j.met));
    else
        check_conclude(result, VERDICT_SKIPPED,
                       "not evaluated: no alert was awaited, and none had to end");
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "ended-within",
     .type = PARAM_DURATION,
     .minimum = 1000,
     .maximum = 3600000,
     .help = "time after the recovery by which the alerts that the faults caused must have ended"},
    {.name = NULL},
};

const struct check check_alerts = {
    .name = "alerts",
    .summary = "the expected alerts fire in time, and end after the recovery",
    .method = "The topology's Prometheus is asked for its series ALERTS every 0.7 s. Only an "
              "alert that became pending after the fault counts.",
    .counts = "when the scenario names it, or a step expects an alert",
    .details = "The check is inconclusive if Prometheus gave no answer for 5 s, the expected alert "
               "was already active, or the next fault or the end came before the alert's time was "
               "over. For `any`, a rule that was active before the fault does not count, and the "
               "check is inconclusive if only such rules fire. Such rules are also exempt from "
               "ended-within, unless a step expects them by name.",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_alerts.c: a_fault_that_nobody_notices_fails",
    .params = params,
    .by_name = true,
    .limitation = "An alert that fires does not prove that anybody was paged.",
    .example = "ended-within=5m",
    .evaluate = evaluate,
};
