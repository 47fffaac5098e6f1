/* SPDX-License-Identifier: MIT */
/*
 * Swap for the nodes of a lab: one real file, since the kernel has swap for the whole host. How
 * much of it a node may use is a limit of its control group.
 *
 * A swap area outlives every process. So it is found again by its path, below the lab's folder, and
 * whoever clears a lab away switches off what is there, whether or not `lab up` came to its end.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_SWAP_H
#define ORDEAL_TOPOLOGIES_LAB_SWAP_H

#include <stdint.h>

#include "lib/base/error.h"

/* Make the file and swap to it. Nothing is left when it fails: not every file system can do it. */
enum status swap_start(const char *path, int64_t bytes, struct error *err);
/* Switch off all swap files below the folder; fine when there are none. */
enum status swap_end(const char *folder, struct error *err);

#endif
