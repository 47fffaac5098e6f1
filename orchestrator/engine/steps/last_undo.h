/* SPDX-License-Identifier: MIT */
/*
 * The undo of an erase puts the files of its volume back. It comes after the recovery, so that the
 * member is rebuilt without them.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STEPS_LAST_UNDO_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STEPS_LAST_UNDO_H

#include "orchestrator/engine/steps/step.h"

/* Is its undo left to last_undo_all()? Then it is noted for that. */
bool last_undo_defers(struct engine *engine, struct injection *injection, const char *step);
/*
 * Blocks. After the recovery, whether or not that has succeeded. True if a member has its old data
 * again, because no other was promoted.
 */
bool last_undo_all(struct engine *engine);

#endif
