/* SPDX-License-Identifier: MIT */
/* The steps that run a command of the topology, and the waits that follow them. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STEPS_ACTION_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STEPS_ACTION_H

#include "orchestrator/engine/steps/step.h"

/* ---- action.c ---- */

enum { ACTION_MINUTES = 15 };
/* The target `node` and the candidate `to` may be NULL. The step ends with the command. */
enum status action_start(struct step_run *run, const char *node, const char *to,
                         const struct ha_state *state, struct error *err);
/* Blocks: ends the commands that still run, and runs the undo commands, newest first. */
void actions_undo(struct engine *engine);
/* In the preflight: names the undos that other runs on this cluster still owe. */
void actions_warn_of_owed(struct engine *engine);

/* ---- action_wait.c ---- */

void action_note_write(struct engine *engine, uint32_t timeline); /* with each status of the load */
/* `usual_ns` applies unless an action is to bring the failover. */
int64_t action_failover_deadline_ns(const struct engine *engine, int64_t usual_ns);
/* False if it was failover-limit that ended the wait. */
bool action_explain_no_failover(struct engine *engine);
/* Blocks while the recovered cluster is watched. True at a further outage: recover, and repeat. */
bool action_watch(struct engine *engine);
void action_watch_end(struct engine *engine); /* before the load ends */

#endif
