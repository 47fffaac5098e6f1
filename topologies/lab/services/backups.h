/* SPDX-License-Identifier: MIT */
/*
 * Base backups on a schedule, as a cluster in production has them: on each database node of a lab
 * whose file asks for it there is a process that makes one whenever its server is the primary, and
 * then lets the archiver forget all but the newest.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_BACKUPS_H
#define ORDEAL_TOPOLOGIES_LAB_BACKUPS_H

#include "topologies/lab/lab.h"

bool lab_makes_backups(const struct lab_spec *spec, const struct lab_node *node);
/* How it is started on the node; NULL-terminated. */
const char *const *lab_backups_argv(struct arena *arena, const struct lab_spec *spec);

#endif
