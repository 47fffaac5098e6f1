/* SPDX-License-Identifier: MIT */
/* The key `flap` of a step. */
#include <stddef.h>

#include "lib/base/units.h"
#include "orchestrator/scenario/scenario_reading.h"

enum { PERIOD_LEAST_MS = 500, PERIOD_MOST_MS = 3600000, VARY_MOST_PERCENT = 90 };

struct flap_fields {
    const struct yaml_node *active, *pause;
    const char *vary;
};

const struct yaml_field scenario_flap_fields[] = {
    {.name = "active",
     .type = YAML_NODE,
     .offset = offsetof(struct flap_fields, active),
     .required = true,
     .help = "duration of each period of the fault"},
    {.name = "pause",
     .type = YAML_NODE,
     .offset = offsetof(struct flap_fields, pause),
     .required = true,
     .help = "time between two periods"},
    {.name = "vary",
     .type = YAML_TEXT,
     .offset = offsetof(struct flap_fields, vary),
     .help = "the seed changes each period by up to this share; default 0%"},
    {.type = YAML_END},
};

static int64_t read_period(struct scenario_reading *reading, const struct yaml_node *node,
                           const char *key, struct limit_use *ret_use)
{
    const struct limit_field field = {key, PERIOD_LEAST_MS, PERIOD_MOST_MS};

    return node == NULL ? 0 : limit_read(node, &field, reading->topology, reading->errors, ret_use);
}

void scenario_read_flap(struct scenario_reading *reading, const struct yaml_node *node,
                        struct step *step)
{
    struct step_flap *flap = &step->flap;
    struct flap_fields fields = {.vary = "0%"};

    if (step->kind != STEP_FAULT || step->hold_ms == 0 || step->outage_ms != 0 ||
        step->end != &end_conditions[END_AT_TIME])
        yaml_complain(reading->errors, node,
                      "flap needs a fault with a duration in `for`, and without ramp, until or "
                      "hold-outage");
    yaml_read(node, scenario_flap_fields, &fields, reading->errors);
    flap->active_ms = read_period(reading, fields.active, "active", &flap->active);
    flap->pause_ms = read_period(reading, fields.pause, "pause", &flap->pause);
    if (units_percentage(fields.vary, &flap->vary_percent, NULL) != STATUS_OK ||
        flap->vary_percent > VARY_MOST_PERCENT)
        yaml_complain(reading->errors, yaml_get(node, "vary"), "vary must be from 0%% to %d%%",
                      VARY_MOST_PERCENT);
    step->end = &end_conditions[END_OF_FLAPS];
}
