/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/stress_outcome.h"

#include <sys/param.h>

#include "faults/fault.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/samples/cpu.h"

struct fault_outcome stress_outcome(struct analysis *analysis, const struct injected *injected)
{
    const struct fault *fault = fault_find(injected->fault);
    const struct event_load_start *load = RECORD_LAST(analysis->record, load_start);
    struct fault_outcome outcome = {.arena = analysis->arena,
                                    .params = injected->params.json,
                                    .numbers = injected->effect->numbers.json,
                                    .active = injected->effect->state == STATE_ACTIVE,
                                    .version = (int) analysis->record->topology->database.version,
                                    .login_ms = load != NULL ? load->login_ms.value : 0};

    if (fault == NULL || fault->metrics == NULL || fault->metrics->summarize == NULL ||
        values_count(injected->effect->numbers) == 0 ||
        step_is_ramp(analysis->record, injected->step))
        return outcome;
    const struct primaries primaries = primaries_find(analysis);
    const char *primary =
        primaries_owner(&primaries, outage_timeline_at(primaries.outage, injected->held_ns));
    outcome.cpu_saturated =
        injected->placed && cpu_saturated(analysis, primary, injected->f1_ns, injected->held_ns);
    fault->metrics->summarize(&outcome);
    return outcome;
}

bool stress_was_joined(const struct analysis *analysis, const struct injected *injected)
{
    EACH (other, analysis->faults)
        if (other != injected && other->f0_ns < injected->held_ns &&
            MAX(other->f1_ns, other->held_ns) > injected->f0_ns)
            return true;
    return false;
}
