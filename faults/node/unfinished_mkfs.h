/* SPDX-License-Identifier: MIT */
/*
 * Up to release 1.4, node.erase made a new file system. An undo journal of such a release may have
 * a record of a volume that is shut down, is unmounted, or has no file system.
 */
#ifndef ORDEAL_FAULTS_NODE_UNFINISHED_MKFS_H
#define ORDEAL_FAULTS_NODE_UNFINISHED_MKFS_H

#include "faults/disk/disk_remount.h"

/* The old file system, and the owner of its top directory. Only those records have them. */
STRUCT(old_file_system, OPTIONAL(BITS(32), uid, UNDO_PART), OPTIONAL(BITS(32), gid, UNDO_PART),
       OPTIONAL(BITS(12), mode, UNDO_PART), OPTIONAL(VALUES, attributes, UNDO_PART),
       OPTIONAL(TEXT, uuid, UNDO_PART), OPTIONAL(TEXT, label, UNDO_PART));

/* Mounts the old file system if it still exists, and otherwise a new one. */
enum status unfinished_mkfs_undo(const struct fault_context *context,
                                 const struct disk_mount *mount, const struct old_file_system *old,
                                 struct error *err);
enum status unfinished_mkfs_observe(const struct disk_mount *mount,
                                    const struct old_file_system *old,
                                    struct observation *ret_observation, struct error *err);

#endif
