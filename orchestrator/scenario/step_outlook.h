/* SPDX-License-Identifier: MIT */
/*
 * What a step will do to the cluster, known before it acts: what the topology lacks for it, which
 * kind of failure it is to the HA manager, and whether writes should go on. Pure functions.
 */
#ifndef ORDEAL_ORCHESTRATOR_STEP_OUTLOOK_H
#define ORDEAL_ORCHESTRATOR_STEP_OUTLOOK_H

#include "orchestrator/scenario/scenario.h"

/* The name of its fault, or "power", "pause" or "switchover". */
const char *outlook_action(const struct step *step);
/* Why this topology and driver cannot do the step, or NULL. A power driver is not looked at. */
const char *outlook_lack(const struct step *step, const struct topology *topology,
                         const struct ha_driver *driver);
/* Why an optional step is skipped in this state, or NULL. `state` may be NULL. */
const char *outlook_state_lack(const struct step *step, const struct ha_state *state);
/* What the step takes away from its nodes: enum fault_impact, or-ed. */
unsigned outlook_impact(const struct step *step);
/*
 * Asks the hosts what each step of a resolved scenario would do there. If its target lacks the swap
 * that a step needs, the step gets its parameters `without-swap`, and expects nothing.
 */
void outlook_ask_hosts(struct arena *arena, struct ha *ha, struct scenario *scenario);
/* That answer; an empty one if there is none. */
const struct forecast *outlook_on(const struct step *step, const struct topology *topology,
                                  const struct topology_node *node);
/* A warning if a step may end an HA manager that systemd would not restart; else NULL. */
const char *outlook_stays_down(struct arena *arena, const struct scenario *scenario,
                               const struct topology *topology);
/* outlook_impact(), and what that host adds to it. */
unsigned outlook_impact_on(const struct step *step, const struct topology *topology,
                           const struct topology_node *node);
/* May the step make the watchdog reset the primary's host? */
bool outlook_resets(const struct step *step, const struct ha_settings *settings);

/* The step's parameters with its lists of nodes resolved to names; the caller owns them. */
enum status outlook_params(struct arena *arena, const struct step *step,
                           const struct target_scope *scope, const struct target_nodes *nodes,
                           json_t **ret_params, struct error *err);
/* What the step is to the HA manager when it hits this node as the primary. */
enum fault_failure outlook_failure(const struct step *step, const json_t *params,
                                   const struct topology *topology,
                                   const struct topology_node *primary);
const char *outlook_failure_name(enum fault_failure failure);
/*
 * `writes: auto`: "continue", "stall" or "any". `taken` are the nodes that the step acts on and
 * those on which another fault is active.
 */
enum expect_writes outlook_writes(const struct step *step, const struct ha *ha,
                                  const struct ha_state *state, const struct target_nodes *taken);
/* Does a standby stop confirming commits under this step's fault? */
bool outlook_stops_replication(const struct step *step);
/* False: the action is for whichever node is primary, and also runs if none is. */
bool outlook_has_own_target(const struct step *action);
/* Is it the turn of a standby that a rolling step cannot use? `state` may be NULL. */
bool outlook_lacks_standby(const struct step *step, const struct ha_state *state);

#endif
