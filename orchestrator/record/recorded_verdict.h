/* SPDX-License-Identifier: MIT */
/* The verdict that a run got when it was recorded, which a later version may not share. */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_RECORDED_VERDICT_H
#define ORDEAL_ORCHESTRATOR_RECORD_RECORDED_VERDICT_H

#include "lib/base/arena.h"

/* From the run's result.json. NULL if it is the same as `today`, or cannot be read. */
const char *recorded_verdict_unless(struct arena *arena, const char *folder, const char *today);

#endif
