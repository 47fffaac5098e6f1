/* SPDX-License-Identifier: MIT */
/*
 * The files of a volume that node.erase has set aside. They are only renamed, so at any instant
 * each has its content, owner and mode under exactly one name:
 *
 *     TOP/ordeal-aside.UID/files/        all that was in TOP
 *     TOP/ordeal-aside.UID/environment   of the server, for its archive_command
 *     TOP/ordeal-aside.UID/wal-saved     exists once the unarchived WAL is archived or kept
 *     TOP/ordeal-aside.UID/final         exists once the member's data may no longer return
 *
 * Only root can enter that directory. Every function can be interrupted and repeated.
 */
#ifndef ORDEAL_FAULTS_NODE_ERASED_VOLUME_H
#define ORDEAL_FAULTS_NODE_ERASED_VOLUME_H

#include "faults/fault.h"
#include "lib/protocol/kept_copy.h"

/* The directories with the member's data that are on the volume, without symbolic links. */
STRUCT(member_directories, OPTIONAL(TEXT, data, UNDO_NEEDS), OPTIONAL(TEXT, wal, UNDO_NEEDS),
       OPTIONAL(TEXTS, tablespaces, UNDO_NEEDS), OPTIONAL(BITS(32), owner, UNDO_NEEDS));

struct erased_volume {
    const struct fault_context *context;
    const char *top;
    const struct member_directories *member;
};

/* What stays aside while the other files return. */
enum erased_hold {
    HOLD_NOTHING,
    HOLD_DATA,       /* the member's relations and WAL */
    HOLD_DIRECTORIES /* also all else in their directories, which an HA manager may be filling */
};

/* Fills in what is on the file system of `top`. */
enum status erased_volume_survey(const struct fault_context *context, const char *top,
                                 struct member_directories *ret_member, struct error *err);
/* Where a path of the volume is while it is set aside. */
const char *erased_volume_path(const struct erased_volume *volume, const char *path);

/* The data directory, or on a volume without it that of the WAL; NULL: it has neither. */
const char *erased_volume_main(const struct erased_volume *volume);

enum status erased_volume_create(const struct erased_volume *volume, struct error *err);
/* Until `ret_fd` is closed; -1 if there is no such directory. */
enum status erased_volume_lock(const struct erased_volume *volume, int *ret_fd, struct error *err);
enum status erased_volume_set_aside(const struct erased_volume *volume, struct error *err);
/*
 * Creates the member's directories again, empty, as the provisioning of a new drive would. The main
 * one is blocked (kept_copy.h), so that no rebuild can begin.
 */
enum status erased_volume_block(const struct erased_volume *volume, struct error *err);
/* From then on the member's data may not return. */
enum status erased_volume_unblock(const struct erased_volume *volume, struct error *err);
enum status erased_volume_sync(const struct erased_volume *volume, struct error *err);

bool erased_volume_has_member(const struct erased_volume *volume);
bool erased_volume_is_final(const struct erased_volume *volume);
/* Does the rest of the member's new copy fit beside its old data? Also before that is set aside. */
bool erased_volume_has_room(const struct erased_volume *volume);
/* Does nothing after it has succeeded once. `fork_lsn` is as in struct fault_old_wal. */
enum status erased_volume_save_wal(const struct erased_volume *volume, uint64_t fork_lsn,
                                   struct error *err);
enum status erased_volume_delete_data(const struct erased_volume *volume, struct error *err);
/* With HOLD_NOTHING, it also removes the directory. Fine if there is none. */
enum status erased_volume_put_back(const struct erased_volume *volume, enum erased_hold hold,
                                   struct error *err);

#endif
