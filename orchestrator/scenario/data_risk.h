/* SPDX-License-Identifier: MIT */
/*
 * What a step can cost, from its fault's descriptor and its targets. Before a run, these functions
 * say whether it needs --risk-all-data and which proofs it must make; at each injection, whether a
 * proof is needed now. See docs/safety.md.
 */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_DATA_RISK_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_DATA_RISK_H

#include "orchestrator/scenario/scenario.h"

/* Begins the names of the steps that try the power driver. */
#define POWER_TRIAL "power-trial."

/* Does the step replace a volume with an empty one? */
bool risk_erases(const struct step *step);
/* Can it cost the data on its targets, whatever they hold? */
bool risk_takes_copy(const struct step *step);
/* Must this node consent to the step, even if it is no target? */
bool risk_affects(const struct step *step, const struct topology *topology,
                  const struct topology_node *node);
enum fault_cost risk_cost_on(const struct step *step, const struct topology_node *node);

/* For scenario_resolve(): sets each step's `cost`, and adds the trials of the power driver. */
void risk_resolve(struct arena *arena, const struct topology *topology, struct scenario *scenario);
/* The rule for every command: all data is risked only with --risk-all-data, or on a lab. */
bool risk_needs_option(enum fault_cost cost, const struct topology *topology);
/* Why the step needs that option, which a lasting gap in the archive does too; or NULL. */
const char *risk_step_refusal(struct arena *arena, const struct step *step,
                              const struct topology *topology);
/* Why that rule forbids a resolved scenario, or NULL. */
const char *risk_refusal(struct arena *arena, const struct scenario *scenario,
                         const struct topology *topology, bool risk_all_data);
#define RISK_OPTION_HINT "Give --risk-all-data only if you can rebuild the whole cluster."
/* Of a resolved step: may it need a restore from the archive? */
bool risk_needs_restore(const struct step *step);
/* Why Ordeal could not restore this cluster, or NULL. */
const char *risk_restore_lack(struct arena *arena, const struct topology *topology,
                              const struct ha_driver *driver);
/* Why the cluster certainly could not recover from the scenario, or NULL. */
const char *risk_unrecoverable(struct arena *arena, const struct scenario *scenario,
                               const struct topology *topology, const struct ha_driver *driver);
/* For the plan: what must hold before a resolved step, or NULL. */
const char *risk_condition(struct arena *arena, const struct step *step,
                           const struct topology *topology, const struct ha_driver *driver);

/* What the faults of a run that can cost a copy have done to a member, in rising order. */
enum copy_history { COPY_UNTOUCHED, COPY_WAS_HIT, COPY_UNDER_FAULT };

/* Would no member be left to rely on? `history` is in the order of the state; NULL: untouched. */
bool risk_takes_last_copy(const struct step *step, const struct target_nodes *targets,
                          const struct ha_state *state, const enum copy_history *history);

#endif
