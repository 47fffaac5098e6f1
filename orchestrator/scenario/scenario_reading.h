/* SPDX-License-Identifier: MIT */
/* What the files that read a scenario share. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_READING_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_READING_H

#include "orchestrator/scenario/scenario.h"

/* Of steps and loads. */
#define SCENARIO_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

struct scenario_reading {
    struct arena *arena;
    struct yaml_errors *errors;
    const struct topology *topology;
    struct scenario *scenario;
};
/* The end condition that the step names in place of the duration `key`, or END_AT_TIME. */
const struct end_condition *scenario_named_end(const struct step *step, const char *key);
void scenario_read_expect(struct scenario_reading *reading, struct step *step);
void scenario_read_steps(struct scenario_reading *reading, const struct yaml_node *method);
void scenario_read_ramp(struct scenario_reading *reading, const struct yaml_node *node,
                        struct step *step);
extern const struct yaml_field scenario_ramp_fields[];
void scenario_read_flap(struct scenario_reading *reading, const struct yaml_node *node,
                        struct step *step);
extern const struct yaml_field scenario_flap_fields[];
void scenario_read_checks(struct scenario_reading *reading, const struct yaml_node *checks);
void scenario_read_loads(struct scenario_reading *reading, const struct yaml_node *loads);
/* Reports the errors in `load.programs` that any scenario on this topology would get. Returns the
 * loads, or NULL. */
const json_t *scenario_check_programs(const struct topology *topology, struct yaml_errors *errors);
void scenario_read_use(struct scenario_reading *reading, const struct yaml_node *node, bool stop,
                       struct probe_use *use);
/* "500/s", or "max", which is 0. New reference; NULL after a complaint. */
json_t *scenario_read_rate(struct scenario_reading *reading, const struct yaml_node *at,
                           const char *text);

/* The fault's own validation. Sets the step's settle_ms and hold_ms. */
enum status scenario_validate_fault(struct step *step, const struct limits *limits,
                                    struct error *err);
enum status scenario_resolve_ramp(struct step *step, const struct capacity *capacity,
                                  struct error *err);
/* Gives the step's relative sizes their values, and validates it. */
enum status scenario_resolve_sizes(struct arena *arena, const struct limits *limits,
                                   const struct capacity *capacity, struct step *step,
                                   struct error *err);
/* A copy of the loads, or NULL for NULL, without the secrets in their commands. */
json_t *scenario_loads_redacted(const json_t *loads);

#endif
