/* SPDX-License-Identifier: MIT */
/* What one scenario can show about each promise, and what its run has shown. */
#include <math.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/certificate/promises.h"

enum { OF_A_FAILURE = 1 << PROMISED_DURABILITY | 1 << PROMISED_FAILOVER | 1 << PROMISED_RECOVERY };

static bool is_failure(const struct fault *fault, const json_t *params)
{
    return fault_failure_kind(fault, params) != FAILURE_OTHER ||
           (fault_causes(fault, params, NULL) & CAUSES_DRIVE_FAILURE) != 0;
}

static unsigned aimed_at_by_fault(const struct step *step)
{
    const struct values shares = {step->shares};
    unsigned aims = 1 << PROMISED_SERVICE;

    EACH_KEY (name, shares)
        if (strstr(values_text(shares, name), "promised_logins") != NULL)
            aims |= 1 << PROMISED_LOGINS;
    if (target_has_role(&step->target, "primary") && is_failure(step->fault, step->params))
        aims |= OF_A_FAILURE;
    return aims;
}

unsigned promises_aimed_at(const struct scenario *scenario)
{
    const struct values checks = {scenario->checks};
    unsigned aims = values_has(checks, "reads") ? 1 << PROMISED_STALENESS : 0;

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].kind == STEP_FAULT)
            aims |= aimed_at_by_fault(&scenario->steps[i]);
    if (values_has(checks, "change-stream"))
        aims |= 1 << PROMISED_STREAM_DELAY | ((aims & OF_A_FAILURE) != 0 ? 1 << PROMISED_SLOTS : 0);
    return aims;
}

/* A switchover, or a stress that the primary survives, says nothing about its failure. */
static bool primary_failed(const struct result *result)
{
    EACH (injected, result->faults) {
        const struct fault *fault = fault_find(injected->fault);

        if (fault != NULL && injected->effective && parts_hit_primary(result, injected) &&
            (is_failure(fault, injected->params.json) ||
             result->figures.availability.failover_ns.known))
            return result->figures.availability.interrupted;
    }
    return false;
}

static struct promise_figure against(struct opt_real value, double resolution, double limit)
{
    return (struct promise_figure){.outcome = !value.known                       ? OUTCOME_NONE
                                              : value.value <= limit             ? OUTCOME_KEPT
                                              : value.value - resolution > limit ? OUTCOME_BROKEN
                                                                                 : OUTCOME_DOUBTFUL,
                                   .value = value,
                                   .resolution = resolution};
}

/* A value within the limit keeps a promise only if the check agrees. */
static struct promise_figure of_check(const struct check_result *check, double limit)
{
    struct promise_figure figure =
        against(check_number(check->value), check_number(check->resolution).value, limit);

    if (figure.outcome == OUTCOME_KEPT && check->verdict != VERDICT_PASS)
        figure.outcome = OUTCOME_NONE;
    return figure;
}

static struct promise_figure of_durability(const struct result *result, const struct entry *entry)
{
    enum verdict verdict = result_check(result, "durability")->result.verdict;

    if (verdict == VERDICT_FAIL)
        return (struct promise_figure){.outcome = OUTCOME_BROKEN,
                                       .value = {(double) entry->lost, entry->lost > 0}};
    if (verdict != VERDICT_PASS || !result->figures.commits.verified)
        return (struct promise_figure){0};
    return (struct promise_figure){.outcome = entry->lost > 0 ? OUTCOME_DOUBTFUL : OUTCOME_KEPT,
                                   .value = KNOWN((double) entry->lost)};
}

/*
 * The check passes a longer outage if the scenario stalls writes itself, or has a longer limit.
 * Such a limit excuses nothing after a single fault. A failover counts from its fault, and so can
 * take longer than its outage.
 */
static struct promise_figure of_failover(const struct result *result, const struct entry *entry,
                                         double limit)
{
    const struct check_result *check = &result_check(result, "failover-time")->result;
    const struct promise_figure judged = result->figures.promises[PROMISED_FAILOVER];
    struct promise_figure figure = of_check(check, limit);
    struct opt_real bound = check_number(check->bound);

    if (!result->figures.availability.interrupted || parts_imposed_outage(result, entry->tested))
        return (struct promise_figure){0};
    bool exceeded = judged.value.known && judged.value.value - judged.resolution > limit;
    if (exceeded && judged.value.value > figure.value.value)
        figure = against(judged.value, judged.resolution, limit);
    if (figure.outcome == OUTCOME_BROKEN && check->verdict == VERDICT_PASS &&
        !(exceeded && result->faults.count == 1 && (!bound.known || bound.value > limit)))
        figure.outcome = OUTCOME_DOUBTFUL;
    figure.until_undo = result->figures.availability.until_undo;
    return figure;
}

static struct promise_figure of_recovery(const struct result *result, double limit)
{
    const struct check_result *check = &result_check(result, "recovery")->result;
    const struct redundancy_figures *rebuild = result->figures.redundancy;
    struct promise_figure figure = of_check(check, limit);

    if (rebuild != NULL && (double) rebuild->ms > figure.value.value)
        figure = against((struct opt_real){(double) rebuild->ms, true},
                         (double) rebuild->resolution_ms, limit);
    if (RECORD_LAST(result->analysis->record, recovery_timeout) != NULL)
        return (struct promise_figure){.outcome = OUTCOME_BROKEN};
    if (figure.outcome == OUTCOME_KEPT && check->verdict != VERDICT_PASS)
        figure.outcome = OUTCOME_NONE;
    return figure;
}

static struct promise_figure of_service(const struct result *result,
                                        const struct run_service_promise *promise)
{
    const struct service_figures *service = result->service;
    struct promise_figure figure = result->figures.promises[PROMISED_SERVICE];

    if (service == NULL || promise == NULL)
        return figure;
    const struct opt_int p99 = promise->p99_ms.known ? service->p99_ms : service->rate_ms;
    figure.value = (struct opt_real){fmax((double) service->rate_ms.value, (double) p99.value),
                                     service->rate_ms.known && p99.known};
    figure.resolution = 100; /* as in the table of the scenarios */
    return figure;
}

static const char *limit_reason(struct arena *arena, const struct result *result)
{
    const struct result_check *check = result_check(result, "failover-time");
    const char *description = result->analysis->record->scenario->description;
    double promised = (double) result->analysis->record->topology->promise.failover_ms;
    struct opt_real bound = check_number(check->result.bound);

    if (!check->counts || !bound.known || promised <= 0 || fabs(bound.value - promised) < 1)
        return NULL;
    return arena_printf(arena,
                        "The scenario sets a limit of %g s instead of the promised %g s.%s%s",
                        bound.value / 1000, promised / 1000, description != NULL ? " " : "",
                        description != NULL ? description : "");
}

/*
 * A run without a verdict can still have broken a promise, with a time that its check has measured
 * and accepted under the scenario's longer limit. A dead orchestrator may have prolonged that time.
 */
static bool stays_broken(const struct result *result, unsigned kind, struct promise_figure figure)
{
    const char *check = kind == PROMISED_FAILOVER ? "failover-time" : "recovery";

    RECORD_EACH (result->analysis->record, run_interrupted, interruption)
        if (interruption->died)
            return false;
    return (kind == PROMISED_FAILOVER || kind == PROMISED_RECOVERY) &&
           figure.outcome == OUTCOME_BROKEN && result->ending.recorded &&
           result_check(result, check)->result.verdict == VERDICT_PASS;
}

void promises_take(struct arena *arena, struct entry *entry, const struct result *result)
{
    const struct run_promise *promise = &result->analysis->record->topology->promise;
    struct promise_figure *figures = entry->promises;
    unsigned untried = (primary_failed(result) ? 0 : OF_A_FAILURE) |
                       (result->figures.availability.failover_ns.known ? 0 : 1 << PROMISED_SLOTS);

    entry->limit_reason = limit_reason(arena, result);
    memcpy(figures, result->figures.promises, sizeof entry->promises);
    figures[PROMISED_DURABILITY] = of_durability(result, entry);
    figures[PROMISED_FAILOVER] = of_failover(result, entry, (double) promise->failover_ms);
    figures[PROMISED_SERVICE] = of_service(result, promise->service);
    figures[PROMISED_RECOVERY] = of_recovery(result, (double) promise->recovery_ms.value);
    figures[PROMISED_STALENESS] =
        of_check(&result_check(result, "reads")->result, (double) promise->staleness_ms.value);
    if (result->lockout != NULL)
        figures[PROMISED_FAILOVER] = figures[PROMISED_SERVICE] = figures[PROMISED_RECOVERY] =
            (struct promise_figure){0};
    for (unsigned kind = 0; kind < PROMISE_KINDS; kind++)
        if (!entry_has_decided(entry) && !stays_broken(result, kind, figures[kind]))
            figures[kind] = (struct promise_figure){0};
        else if (figures[kind].outcome == OUTCOME_KEPT && (untried & 1U << kind) != 0)
            figures[kind].outcome = OUTCOME_NONE;
    entry->broken = promises_broken_by(arena, promise, entry);
}
