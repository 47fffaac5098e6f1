/* SPDX-License-Identifier: MIT */
/* A step that would erase the last copy stops that member instead. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STEPS_LAST_COPY_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STEPS_LAST_COPY_H

#include "orchestrator/engine/steps/step.h"

struct record;

/* Refuses a scenario that may need a copy for which there is no place. */
void last_copy_check(struct engine *engine, const struct ha_state *state);
/* The member whose erase waits already, or NULL. */
const struct topology_node *last_copy_holder(const struct engine *engine);
/* Before the step's injections start. */
void last_copy_choose(struct step_run *run, const struct ha_member *member,
                      const struct ha_state *state);
bool last_copy_is_on(const struct step_run *run, const struct topology_node *node);
/* When all targets have answered. True: it has asked for more, and step_asked() follows again. */
bool last_copy_stop(struct step_run *run);
void last_copy_resume(struct engine *engine, const struct record *record);
/* After the recovery. If the member is still kept, the run is not clean, for the reason `why`. */
void last_copy_end(struct engine *engine, const struct error *why);
/* How to start from that member, which has the mark. `directory` is the run's, or NULL. */
const char *last_copy_advice(struct arena *arena, const struct topology *topology,
                             const struct ha_state *state, const struct ha_member *kept,
                             const char *directory);

#endif
