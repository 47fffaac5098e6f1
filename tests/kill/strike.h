/* SPDX-License-Identifier: MIT */
/* Who dies, and how. */
#ifndef ORDEAL_TESTS_KILL_STRIKE_H
#define ORDEAL_TESTS_KILL_STRIKE_H

#include "lib/os/process.h"
#include "tests/kill/cell.h"

/* `orchestrator` is reaped when it is the victim. */
enum status strike(struct rig *rig, enum victim victim, struct process *orchestrator,
                   struct error *err);
/* What the strike took from others than the product: the network comes back. */
enum status strike_heal(const struct rig *rig, enum victim victim, struct error *err);

#endif
