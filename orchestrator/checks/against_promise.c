/* SPDX-License-Identifier: MIT */
#include "orchestrator/checks/against_promise.h"

#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/utf8.h"
#include "orchestrator/analysis/outage/service_return.h"
#include "orchestrator/analysis/outage/stress_outcome.h"

static void put_numbers(struct check_result *result, const char *unit, double value, double limit,
                        double resolution)
{
    if (result->bound != NULL)
        return;
    result->unit = unit;
    result->value = json_real(value);
    result->bound = json_real(limit);
    result->resolution = json_real(resolution);
}

/* Adds a finding about a promise, and keeps the worst one for the certificate. */
PRINTF_LIKE(4, 5)
static void find(struct promise_findings *findings, enum promise_kind kind,
                 enum promise_outcome outcome, const char *format, ...)
{
    struct promise_figure *figure = &findings->result->figures->promises[kind];
    char text[512];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    reasons_add(outcome == OUTCOME_BROKEN     ? findings->missed
                : outcome == OUTCOME_DOUBTFUL ? findings->doubtful
                                              : &findings->kept,
                "%s", text);
    figure->outcome = outcome > figure->outcome ? outcome : figure->outcome;
}

/* A run that injected none of its faults was not as planned. Under `watch`, the user injects them.
 */
static bool is_promised(const struct analysis *analysis)
{
    return analysis->record->topology->promise.service != NULL &&
           (analysis->faults.count > 0 ||
            !(scenario_plans_faults(analysis->record) ||
              strcmp(analysis->record->scenario->name, "watch") == 0));
}

/* One part of the promise. The two texts say how far it was met. */
struct promised {
    const char *what;
    struct poor_time before, after;
    const char *at_start, *at_end;
};

/* Until then, a window of normal service may still begin in time. */
static bool is_long_enough(struct period period, double within_ms)
{
    return in_ms(period.until_ns - period.from_ns) >= within_ms + SERVICE_WINDOW_MS;
}

/* No fault is to blame if the service was mostly poor before it. */
static bool was_poor_before(const struct service_return *found, struct poor_time before,
                            double within_ms, bool missed_after)
{
    if (before.state == SERVICE_NOT_BACK && !before.was_normal &&
        (missed_after || is_long_enough(found->before, within_ms)))
        return true;
    return missed_after && before.ns > before.normal_ns;
}

/* That the service is normal says nothing about its return, so it keeps no promise. */
static void judge_without_fault(struct analysis *analysis, struct promised part, double within_ms,
                                struct promise_findings *findings)
{
    const struct poor_time time = part.before;

    if (time.was_normal && in_ms(time.ns) <= within_ms)
        find(findings, PROMISED_SERVICE, OUTCOME_NONE, "%s was met without a fault", part.what);
    else if (time.ns > 0)
        find(findings, PROMISED_SERVICE, OUTCOME_DOUBTFUL, "%s was not seen without a fault%s",
             part.what, reasons_busy_host(analysis->arena, time.ns - time.least_ns));
    else
        check_unjudged(findings->result, "%s: the run was too short", part.what);
    if (time.was_normal && time.least_ns > 0)
        check_warning(findings->result, "%s was missed for %.1f s without any fault", part.what,
                      in_ms(time.ns) / 1000);
}

static void judge_return(struct analysis *analysis, struct promised part,
                         struct promise_findings *findings)
{
    const struct service_return *found = service_return_of(analysis);
    bool faultless = analysis->faults.count == 0;
    const struct poor_time time = faultless ? part.before : part.after;
    double within_ms = (double) analysis->record->topology->promise.service->within_ms;
    const char *busy = reasons_busy_host(analysis->arena, time.ns - time.least_ns);
    bool missed =
        in_ms(time.least_ns) > within_ms || (time.state == SERVICE_NOT_BACK && !time.was_normal &&
                                             is_long_enough(found->last, within_ms));
    bool waited = is_long_enough(found->before, within_ms);

    if (found->unknown == NULL && (!faultless || time.was_normal || time.ns > 0))
        put_numbers(findings->result, "ms", in_ms(time.ns), within_ms,
                    in_ms(time.error_ns + time.ns - time.least_ns));
    if (was_poor_before(found, part.before, within_ms, missed) || (faultless && missed))
        find(findings, PROMISED_SERVICE, OUTCOME_BROKEN, "%s was missed %s any fault: %s",
             part.what, faultless ? "without" : "before", part.at_start);
    else if (found->unknown != NULL)
        find(findings, PROMISED_SERVICE, OUTCOME_DOUBTFUL, "promise.service was not measured: %s",
             found->unknown);
    else if (faultless)
        judge_without_fault(analysis, part, within_ms, findings);
    else if (missed && time.state != SERVICE_BACK)
        find(findings, PROMISED_SERVICE, OUTCOME_BROKEN,
             "%s did not return within the promised %g s: %s", part.what, within_ms / 1000,
             part.at_end);
    else if (missed)
        find(findings, PROMISED_SERVICE, OUTCOME_BROKEN,
             "%s was missed for %.1f s in total, but %g s are promised", part.what,
             in_ms(time.ns) / 1000, within_ms / 1000);
    else if (waited && !part.before.was_normal && part.before.state == SERVICE_NOT_JUDGED &&
             part.before.ns > part.before.least_ns)
        find(findings, PROMISED_SERVICE, OUTCOME_DOUBTFUL, "%s was not seen before the fault%s",
             part.what, reasons_busy_host(analysis->arena, part.before.ns - part.before.least_ns));
    else if (time.state != SERVICE_BACK || in_ms(time.ns) > within_ms)
        find(findings, PROMISED_SERVICE, OUTCOME_DOUBTFUL,
             "%s was not seen to return within the promised %g s%s", part.what, within_ms / 1000,
             busy[0] != '\0' ? busy : ": the run ended too soon");
    else
        find(findings, PROMISED_SERVICE, OUTCOME_KEPT, "%s returned after %.1f s, limit %g s",
             part.what, in_ms(time.ns) / 1000, within_ms / 1000);
}

static bool waits_for_condition(const struct record *record)
{
    EACH (step, record->scenario->method)
        if (end_condition_of(step)->awaits_alert)
            return true;
    return RECORD_FIRST(record, step_waited) != NULL;
}

static void judge_stated_load(const struct record *record, const struct service_return *found,
                              struct promise_findings *findings)
{
    const struct event_load_return *load = RECORD_LAST(record, load_return);
    int64_t within_ms = record->topology->promise.service->within_ms;
    bool client_stalled = in_ms(found->rate.ns) > (double) within_ms &&
                          in_ms(found->rate.least_ns) <= (double) within_ms;

    if (load == NULL)
        find(findings, PROMISED_SERVICE, OUTCOME_DOUBTFUL,
             "the return of the stated load was not recorded");
    else if (load->stopped != NULL &&
             (!waits_for_condition(record) || RECORD_FIRST(record, load_guard) == NULL))
        find(findings, PROMISED_SERVICE, OUTCOME_DOUBTFUL, "the stated load could not return: %s",
             load->stopped);
    else if (load->stopped != NULL) /* the guard is expected to act during such a wait */
        check_unjudged(findings->result, "the return of the stated load: %s", load->stopped);
    else if (load->shortfall != NULL)
        find(findings, PROMISED_SERVICE,
             load->ms > within_ms && !client_stalled ? OUTCOME_BROKEN : OUTCOME_DOUBTFUL,
             "the stated load reached only %s at the end", load->shortfall);
    else
        find(findings, PROMISED_SERVICE,
             load->ms <= within_ms ? OUTCOME_KEPT
             : client_stalled      ? OUTCOME_DOUBTFUL
                                   : OUTCOME_BROKEN,
             "the stated load took %.0f s to return, limit %g s", (double) load->ms / 1000,
             (double) within_ms / 1000);
}

static void judge_logins(struct analysis *analysis, const struct injected *fault, double promised,
                         struct promise_findings *findings)
{
    const struct fault_outcome outcome = stress_outcome(analysis, fault);
    const char *advice = outcome.logins.advice;

    if (fabs(outcome.logins.offered - promised) >= 1 || stress_was_joined(analysis, fault))
        return;
    double served = values_real(fault->effect->numbers, "connections_per_second").value;
    put_numbers(findings->result, "logins/s", served, promised, promised / 10);
    struct opt_real *least = &findings->result->figures->promises[PROMISED_LOGINS].value;
    *least = (struct opt_real){least->known ? fmin(least->value, served) : served, true};
    if (outcome.logins.by_client)
        find(findings, PROMISED_LOGINS, OUTCOME_DOUBTFUL,
             "Ordeal's client could not offer the promised %g logins/s", promised);
    else if (outcome.logins.missed)
        find(findings, PROMISED_LOGINS, OUTCOME_BROKEN,
             "the cluster served %.0f of the promised %g logins/s%s%s", served, promised,
             advice != NULL ? "; " : "", advice != NULL ? advice : "");
    else
        find(findings, PROMISED_LOGINS, OUTCOME_KEPT, "the cluster served the promised %g logins/s",
             promised);
}

void against_promised_rates(struct analysis *analysis, struct promise_findings *findings)
{
    const struct run_promise *promise = &analysis->record->topology->promise;

    EACH (fault, analysis->faults)
        if (promise->logins_per_second.known)
            judge_logins(analysis, fault, promise->logins_per_second.value, findings);
    if (!is_promised(analysis))
        return;
    const struct service_return *found = service_return_of(analysis);
    judge_return(analysis,
                 (struct promised){arena_printf(analysis->arena, "%g%% of the commit rate",
                                                promise->service->rate_percent),
                                   found->rate_before, found->rate, "the rate was not steady",
                                   found->rate_text},
                 findings);
    if (promise->load != NULL && found->unknown == NULL && analysis->faults.count > 0)
        judge_stated_load(analysis->record, found, findings);
}

static const char *p99_text(struct arena *arena, const struct service *service, const char *when)
{
    return service->count < SERVICE_LEAST
               ? "writes were late or dropped"
               : arena_printf(arena, "it was %.0f ms%s", service->p99_ns.value / NS_PER_MS, when);
}

void against_promised_p99(struct analysis *analysis, struct promise_findings *findings)
{
    const struct run_service_promise *promise = analysis->record->topology->promise.service;

    if (!is_promised(analysis) || !promise->p99_ms.known)
        return;
    const struct service_return *found = service_return_of(analysis);
    const struct poor_time rate = analysis->faults.count > 0 ? found->rate : found->rate_before;
    bool unsteady = found->end.p99_ns.value <= (double) found->limits.p99_ns;
    findings->result->follows =
        rate.state != SERVICE_BACK || in_ms(rate.ns) > (double) promise->within_ms;
    judge_return(
        analysis,
        (struct promised){
            arena_printf(analysis->arena, "a p99 of %g ms", (double) promise->p99_ms.value),
            found->p99_before, found->p99, p99_text(analysis->arena, &found->start, ""),
            p99_text(analysis->arena, &found->end,
                     unsteady ? " at the end" SERVICE_UNSTEADY : " at the end")},
        findings);
}
