/* SPDX-License-Identifier: MIT */
/*
 * What several faults need of a node, each with the remedy when it is missing. The supported()
 * functions of the faults are made of these; none has a side effect.
 */
#ifndef ORDEAL_FAULTS_NEEDS_H
#define ORDEAL_FAULTS_NEEDS_H

#include "faults/fault.h"
#include "lib/base/arena.h"

/* Part of the error of needs_database(), by which `ordeal doctor` knows that it is no defect. */
#define NOT_A_DATABASE_NODE "is not a database node"

/* The node serves a PostgreSQL and its data directory is known. */
enum status needs_database(const struct fault_context *context, struct error *err);
/* The topology has a PostgreSQL, and this node knows where the application reaches it. */
enum status needs_endpoint(const struct fault_context *context, struct error *err);
enum status needs_root(struct error *err);
/* An effective capability of this process: CAP_KILL, "CAP_KILL". */
enum status needs_capability(int capability, const char *name, struct error *err);
/* Processes can be signalled through pidfds (kernel 5.3). */
enum status needs_pidfd(struct error *err);
/* A program on PATH, or by its path. `package` is where Debian has it; NULL: the user names it. */
enum status needs_program(const char *name, const char *package, struct error *err);

/*
 * PostgreSQL runs, and in a control group of its own that has that controller ("memory", "cpu",
 * "blkio"): one whose limits are not the whole host's, and not this agent's.
 */
enum status needs_own_group(struct arena *arena, const struct fault_context *context,
                            const char *controller, const char **ret_group, struct error *err);

/* The same of any process; `what` names it in errors: "patroni". */
enum status needs_group_of(struct arena *arena, pid_t pid, const char *what, const char *controller,
                           const char **ret_group, struct error *err);

/* fault.failure of one that takes its whole node away, whatever its parameters. */
enum fault_failure failure_of_node(const struct fault_params *params);

/* fault.undo of one that leaves nothing to take back: the run's recovery restores service. */
enum status undo_nothing(const struct fault_context *context, const struct undo_record *record,
                         struct error *err);

/* The address of a node of the topology; NULL when it has no such node. */
const char *context_address(const struct fault_context *context, const char *node);
/* The port of a node's SSH server if its control connection goes through SSH, else 0. */
int context_ssh_port(const struct fault_context *context, const char *node);

#endif
