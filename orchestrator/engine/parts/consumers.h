/* SPDX-License-Identifier: MIT */
/* What consumers.c and consumer_slot.c share. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_PARTS_CONSUMERS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_PARTS_CONSUMERS_H

#include "orchestrator/engine/parts/parts.h"

struct consumers {
    struct injection *slots;       /* one for each database node; NULL without a consumer */
    const struct ha_state *before; /* the members before the load */
    bool started;
    size_t readers;
};

struct consumers *consumers_of(const struct engine *engine);
void consumer_slot_check(struct engine *engine);
/* Returns when the primary has it. */
enum status consumer_slot_create(struct engine *engine, struct error *err);
void consumer_slot_remove(struct engine *engine);

#endif
