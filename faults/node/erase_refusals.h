/* SPDX-License-Identifier: MIT */
/* What else needs a volume, and so keeps node.erase from emptying it. */
#ifndef ORDEAL_FAULTS_NODE_ERASE_REFUSALS_H
#define ORDEAL_FAULTS_NODE_ERASE_REFUSALS_H

#include "faults/disk/disk_remount.h"

/* STATUS_UNSUPPORTED if another running server, or an archive in use, is on the volume. */
enum status erase_check_others(const struct fault_context *context, const struct disk_mount *mount,
                               struct error *err);

#endif
