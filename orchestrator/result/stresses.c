/* SPDX-License-Identifier: MIT */
/*
 * The result of each stress in one sentence: what its fault says about its own numbers, and then
 * the worst that the application saw of it.
 */
#include <string.h>
#include <sys/param.h>

#include "faults/postgres/stress.h"
#include "lib/base/clock.h"
#include "orchestrator/analysis/logs/crash_cause.h"
#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/analysis/outage/stress_outcome.h"
#include "orchestrator/analysis/outage/workload.h"
#include "orchestrator/base/words.h"
#include "orchestrator/result/result_parts.h"

/* For a fault without a sentence of its own: the metrics by which servers are compared, or NULL. */
static const char *metrics_text(struct arena *arena, const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);
    const char *list = NULL;

    if (fault == NULL || fault->metrics == NULL || fault->metrics->summarize != NULL)
        return NULL;
    for (const struct fault_metric *metric = fault->metrics->totals; metric->key != NULL;
         metric++) {
        struct opt_real value = result_metric(metric, injected->effect->numbers);
        bool rate = strcmp(metric->unit, "1/s") == 0;

        if (metric->compared_as != NULL && value.known)
            list = arena_printf(arena, "%s%s %s %.*f%s%s", list != NULL ? list : "Measured",
                                list != NULL ? "," : "", metric->label, metric->decimals,
                                value.value, rate || metric->unit[0] == '\0' ? "" : " ",
                                rate ? "/s" : metric->unit);
    }
    return list;
}

/* For a stress without such metrics, or that measured none: what was observed of it. */
static const char *observed_text(const struct result *result, const struct injected *injected)
{
    const struct run_step *step = step_named(result->analysis->record, injected->step);
    const struct fault *fault = fault_find(injected->fault);

    if (!(step != NULL && step->hold_outage_ms.known) &&
        !(fault != NULL && fault->undo == stress_undo))
        return NULL;
    return arena_printf(result->arena, "The effect of %s: %s", injected->fault,
                        injected->effect->text);
}

/* "; ..." for a crash that the stress has caused, which is also a warning; else "". */
static const char *crash_text(struct result *result, const struct injected *fault)
{
    const struct crashes crashes = crashes_find(result->analysis);

    EACH (crash, crashes) {
        if (crash_cause(result->analysis, crash) != fault)
            continue;
        if (crash->advice != NULL &&
            !result_node_is_database(result, fault->node)) /* else the limit is Ordeal's */
            texts_add(result->arena, &result->warnings, "%s; %s", crash->text, crash->advice);
        return arena_printf(result->arena, "; %s", crash->text);
    }
    return "";
}

/* "; ..." if the workload's commits stopped or fell behind; else "". */
static const char *commits_text(const struct result *result, const struct injected *fault)
{
    double asked = workload_rate(result->analysis->record);
    int64_t longest_ns = 0;

    if (!result->figures.availability.measured || !fault->placed ||
        fault->held_ns - fault->f1_ns < NS_PER_SECOND)
        return "";
    const struct outage *outage = outage_of(result->analysis);
    for (const struct gap *gap = outage->gaps; gap < outage->gaps + outage->gap_count; gap++)
        if (gap->begin_ns < fault->held_ns && gap->end_ns > fault->f0_ns &&
            gap->end_ns - gap->begin_ns -
                    periods_within_ns(&outage->stalls, gap->begin_ns, gap->end_ns) >=
                NS_PER_SECOND)
            longest_ns = MAX(longest_ns, gap->end_ns - gap->begin_ns);
    if (result->figures.availability.until_undo &&
        longest_ns == result->figures.availability.outage_ns)
        return arena_printf(result->arena, "; commits stopped for %s",
                            words_until_undo(result->arena, in_ms(longest_ns)));
    if (longest_ns > 0)
        return arena_printf(result->arena, "; commits stopped for %.1f s",
                            in_ms(longest_ns) / 1000);
    const struct service during = service_measure(outage, fault->f1_ns, fault->held_ns);
    if (100 * during.rate.value >= SERVICE_GOODPUT_PERCENT * asked)
        return "";
    return arena_printf(result->arena, "; the workload committed %.0f of its %.0f writes/s%s",
                        during.rate.value, asked,
                        during.stalled_ns > 0 &&
                                100 * during.rate.high >= SERVICE_GOODPUT_PERCENT * asked
                            ? " on a busy client host"
                            : "");
}

void result_find_stresses(struct result *result)
{
    struct arena *arena = result->arena;
    struct stress_figures *items = arena_array(arena, result->faults.count, sizeof *items);
    size_t count = 0;

    EACH (fault, result->faults) {
        if (result->analysis->record->plan_unknown || fault->flaps_since_ns != 0 ||
            step_is_ramp(result->analysis->record, fault->step))
            continue;
        const struct fault_outcome outcome = stress_outcome(result->analysis, fault);
        const char *text = outcome.text != NULL ? outcome.text : metrics_text(arena, fault);

        if (text == NULL)
            text = observed_text(result, fault);
        if (outcome.warning != NULL && !stress_was_joined(result->analysis, fault))
            texts_add(arena, &result->warnings, "%s", outcome.warning);
        if (text != NULL)
            items[count++] = (struct stress_figures){
                .step = fault->step,
                .fault = fault->fault,
                .text = arena_printf(arena, "%s%s%s.", text, crash_text(result, fault),
                                     commits_text(result, fault))};
    }
    for (size_t i = 0; count > 1 && i < count; i++)
        items[i].text = arena_printf(arena, "Step %s: %s", items[i].step, items[i].text);
    result->stresses.count = count;
    result->stresses.items = items;
}
