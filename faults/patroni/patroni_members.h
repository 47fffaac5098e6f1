/* SPDX-License-Identifier: MIT */
/*
 * The members of this node's Patroni cluster as a fault's record keeps them, so that an undo can
 * ask another member when the local Patroni is dead.
 */
#ifndef ORDEAL_FAULTS_PATRONI_MEMBERS_H
#define ORDEAL_FAULTS_PATRONI_MEMBERS_H

#include "faults/manager.h"
#include "faults/patroni/patroni_api.h"

extern const struct node_manager node_manager_patroni;

struct patroni_members {
    size_t count;
    const struct patroni_target *targets; /* this node first */
};

/* This node's Patroni; STATUS_UNSUPPORTED where the topology has none. */
enum status patroni_local(const struct fault_context *context, struct patroni_target *ret_target,
                          struct error *err);
/* A struct fault_api, and `nodes`: [name, address, member name] of each, this node first. */
STRUCT(recorded_members, REQUIRED(BITS(16), port, UNDO_NEEDS), REQUIRED(FLAG, tls, UNDO_NEEDS),
       OPTIONAL(TEXT, ca, UNDO_NEEDS), OPTIONAL(TEXT, certificate, UNDO_NEEDS),
       OPTIONAL(TEXT, key, UNDO_NEEDS), OPTIONAL(TEXT, user, UNDO_NEEDS),
       OPTIONAL(TEXT, password_file, UNDO_NEEDS),
       REQUIRED(VALUE_LIST, nodes, .filled = true, UNDO_NEEDS));

/* This node, and the nodes that `cluster` (of GET /cluster) lists. */
struct recorded_members patroni_members_record(const struct fault_context *context,
                                               const json_t *cluster);
/* The texts stay those of `recorded`. */
enum status patroni_members_read(struct arena *arena, const struct recorded_members *recorded,
                                 struct patroni_members *ret_members, struct error *err);
/*
 * Returns once every running member has had a whole HA loop to apply the configuration (0: at
 * once). STATUS_FAILED names a member that answers but has not read the DCS meanwhile.
 */
enum status patroni_members_await_loop(const struct patroni_members *members, int64_t loop_wait_s,
                                       int64_t deadline_ns, struct error *err);
/* POST /restart, until PostgreSQL accepts connections again. */
enum status patroni_restart(const struct patroni_target *target, const json_t *conditions,
                            int64_t deadline_ns, struct error *err);
/*
 * Restarts the other members in one role whose pending restart is for one of the settings `names`
 * (up to NULL). A member that does not answer reads the configuration at its next start.
 */
enum status patroni_members_restart_pending(const struct patroni_members *members, bool primary,
                                            const char *const *names, int64_t deadline_ns,
                                            struct error *err);

#endif
