/* SPDX-License-Identifier: MIT */
/*
 * A replication slot of a fault's own, on the PostgreSQL of the node.
 *
 * It stays where it was made: no standby has it, and a primary that was deposed takes it along. So
 * undo asks the server itself; on the disk of one that is down the slot's folder is removed, and it
 * starts without.
 */
#ifndef ORDEAL_FAULTS_OWN_SLOT_H
#define ORDEAL_FAULTS_OWN_SLOT_H

#include "faults/common/local_server.h"
#include "faults/fault.h"
#include "faults/manager.h"
#include "lib/base/arena.h"
#include "lib/pg/pg.h"

/* Without `server`, an undo can still drop the slot of a server that is down. */
STRUCT(slot_record, REQUIRED(A(local_server), server, UNDO_PART),
       REQUIRED(TEXT, data_directory, .filled = true, UNDO_NEEDS),
       OPTIONAL(TEXT, container_data, UNDO_NEEDS),
       REQUIRED(TEXT, name, .prefix = "ordeal_", UNDO_NEEDS), REQUIRED(FLAG, logical),
       EMBEDDED(manager_change, managed, UNDO_PART));

/* Can this server have one? A logical one needs logical decoding, and the plugin. */
enum status own_slot_supported(const struct fault_context *context, bool logical,
                               struct error *err);
/* Includes the change with which the HA manager leaves the slot alone. */
enum status own_slot_prepare(const struct fault_context *context, bool logical,
                             struct slot_record *ret_slot, struct error *err);
/* Make it, with the WAL of now reserved. */
enum status own_slot_make(const struct fault_context *context, const struct slot_record *slot,
                          struct error *err);
/* Ends the slot's reader first. Succeeds if there is no slot. */
enum status own_slot_drop(const struct slot_record *slot, int64_t deadline_ns, struct error *err);

/* Parts of the above, for a slot that is made in another way. */
enum status own_slot_check_wal_level(const struct fault_context *context, PGconn *connection,
                                     struct error *err);
const char *own_slot_name(struct arena *arena, const char *id);
/* Takes `change`, which may be NULL. */
struct slot_record own_slot_record(const struct fault_context *context, const char *name,
                                   bool logical, json_t *change);
/* Leaves the HA manager's configuration alone. */
enum status own_slot_drop_here(const struct slot_record *slot, int64_t deadline_ns,
                               struct error *err);

struct own_slot {
    bool down;             /* PostgreSQL, with all its slots */
    bool there;            /* the slot, or what is left of it: */
    bool lost;             /* the server gave up what it should keep */
    int64_t held_bytes;    /* of WAL, that it keeps from being removed */
    int64_t behind_bytes;  /* of a logical one: what its reader has not confirmed */
    int64_t spilled_bytes; /* of transactions too large for memory; PostgreSQL 14 and later */
};
enum status own_slot_observe(const struct slot_record *slot, int64_t deadline_ns,
                             struct own_slot *ret_slot, struct error *err);

#endif
