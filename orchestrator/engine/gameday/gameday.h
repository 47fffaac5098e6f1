/* SPDX-License-Identifier: MIT */
/* What makes a run a game day, in the order of the calls. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_GAMEDAY_GAMEDAY_H
#define ORDEAL_ORCHESTRATOR_ENGINE_GAMEDAY_GAMEDAY_H

#include "orchestrator/engine/engine_state.h"

enum status gameday_new(struct engine *engine, struct error *err);
void gameday_connected(struct gameday_run *gameday);
/* After the baseline: withholds every step, and asks about the first ones. */
void gameday_ask(struct gameday_run *gameday);
bool gameday_may_start(const struct engine *engine);
void gameday_start(struct gameday_run *gameday);
/* After the last event: takes the closing notes, and ends the live page. */
void gameday_close(struct gameday_run *gameday);
void gameday_free(struct gameday_run *gameday); /* NULL is allowed */

#endif
