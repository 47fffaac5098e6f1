/* SPDX-License-Identifier: MIT */
/*
 * The files of a volume that node.erase has set aside. They are only renamed, so at any instant
 * each has its content, owner and mode under exactly one name:
 *
 *     TOP/ordeal-aside.UID/files/   all that was in TOP
 *     TOP/ordeal-aside.UID/final    exists once the member's data may no longer return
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
MUST_CHECK enum status erased_volume_survey(const struct fault_context *context, const char *top,
                                            struct member_directories *ret_member,
                                            struct error *err);
/* Where a path of the volume is while it is set aside. */
const char *erased_volume_path(const struct erased_volume *volume, const char *path);

MUST_CHECK enum status erased_volume_create(const struct erased_volume *volume, struct error *err);
MUST_CHECK enum status erased_volume_set_aside(const struct erased_volume *volume,
                                               struct error *err);
MUST_CHECK enum status erased_volume_sync(const struct erased_volume *volume, struct error *err);

bool erased_volume_has_member(const struct erased_volume *volume);
/* Does some directory of the member exist in its old place? */
bool erased_volume_is_refilled(const struct erased_volume *volume);
bool erased_volume_is_final(const struct erased_volume *volume);
MUST_CHECK enum status erased_volume_make_final(const struct erased_volume *volume,
                                                struct error *err);
/* Deletes the member's data, unless the rest of its new copy fits on the volume. */
MUST_CHECK enum status erased_volume_make_room(const struct erased_volume *volume,
                                               struct error *err);
MUST_CHECK enum status erased_volume_delete_data(const struct erased_volume *volume,
                                                 struct error *err);
/* With HOLD_NOTHING, it also removes the directory. Fine if there is none. */
MUST_CHECK enum status erased_volume_put_back(const struct erased_volume *volume,
                                              enum erased_hold hold, struct error *err);

#endif
