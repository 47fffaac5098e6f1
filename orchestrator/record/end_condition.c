/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/end_condition.h"

const struct end_condition end_conditions[END_KINDS] = {
    [END_AT_FAILOVER] = {"until-failover", "for", "failover-limit", .text = {"a failover", ""},
                         .is_open_ended = true, .ends_soon = true, .awaits_failover = true},
    [END_AT_ALERT] = {"until-alert", "for", "alert-limit", .text = {"an alert fires", ""},
                      .is_open_ended = true, .awaits_alert = true},
    [END_WITH_STEP] = {"until", .text = {"step ", " ends"}, .usual_ms = {0, true},
                       .is_open_ended = true, .ends_soon = true},
    [END_OF_RAMP] = {"ramp", .is_open_ended = true, .repeats = true,
                     .needs_agents =
                         "a ramp needs agents, since it aims at overloading the server"},
    [END_OF_FLAPS] = {"flap", .is_open_ended = true, .repeats = true,
                      .needs_agents = "a fault that flaps needs agents"},
    [END_WHEN_HEALTHY] = {"until-healthy", "pause", "recovery-limit",
                          .text = {"the cluster is healthy", ""}, .outcome = EVENT_step_healthy,
                          .usual_ms = {10000, true}, .is_open_ended = true, .ends_soon = true,
                          .awaits_health = true},
    [END_BY_PROBE] = {"wait-for", .text = {"", " is within its limits"},
                      .outcome = EVENT_step_waited, .usual_ms = {120000, true},
                      .is_open_ended = true},
};

/* The member is a flag, or else it points to the argument of its condition. */
static bool is_recorded(const struct end_condition *end, const struct run_step *step)
{
    const void *member = (const char *) step + schema_find(run_step_schema(), end->word)->offset;

    return end->value_of != NULL ? *(const bool *) member : *(const void *const *) member != NULL;
}

const struct end_condition *end_condition_of(const struct run_step *step)
{
    for (size_t i = END_AT_TIME + 1; step != NULL && i < END_KINDS; i++)
        if (is_recorded(&end_conditions[i], step))
            return &end_conditions[i];
    return &end_conditions[END_AT_TIME];
}

void end_condition_record(const struct end_condition *end, struct run_step *step)
{
    if (end->value_of != NULL)
        *(bool *) ((char *) step + schema_find(run_step_schema(), end->word)->offset) = true;
}
