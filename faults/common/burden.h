/* SPDX-License-Identifier: MIT */
/*
 * A process that a fault puts on a node for as long as it holds: one that eats memory or processor
 * time.
 *
 * Its handle is a control group of its own, ordeal-UID, chosen in prepare() and so in the record
 * before anything runs. Whoever is in that group is the burden's: undo kills them all and removes
 * it, from the record alone, any number of times.
 *
 *     supported: burden_supported(context, BURDEN_SERVER, err)
 *     prepare:   burden_record(context, BURDEN_SERVER, &burden, err)   -> a member of the record
 *     inject:    burden_start(burden, "cpu.burn", burn, &plan, context->deadline_ns, err)
 *     observe:   burden_members(...), burden_read_board(...)
 *     undo:      burden_end(burden, context->deadline_ns, err)
 *
 * It outlives the job that starts it, but not by accident: until it is in its group it dies with
 * that job, and from then on by undo. It keeps nothing of the agent: no descriptor, no lowered
 * score of the OOM killer, no locked memory.
 *
 * The agent of a connection string may not create cgroups. There the handle is the name of the
 * board, which has the UID and which its process keeps open. That process also ends with the agent,
 * and must start its children with process_fork().
 */
#ifndef ORDEAL_FAULTS_BURDEN_H
#define ORDEAL_FAULTS_BURDEN_H

#include <stdatomic.h>

#include "faults/common/process_set.h"
#include "faults/fault.h"
#include "lib/base/arena.h"

/* What it weighs on. */
enum burden_scope {
    BURDEN_SERVER, /* the limits of PostgreSQL's own group count it, too */
    BURDEN_NODE    /* a sibling of that group: the node alone */
};

/*
 * Numbers that the burden writes and observe() reads, in memory that lives as long as one of its
 * processes. The fault says what each of them means. Each is read whole; two of them need not be of
 * one instant.
 */
enum { BURDEN_NUMBERS = 1024 };
struct burden_board {
    _Atomic int64_t numbers[BURDEN_NUMBERS];
};

/* A text on the board takes this many numbers. A longer one is cut. */
enum { BURDEN_TEXT_NUMBERS = 64 };
void burden_put_text(_Atomic int64_t numbers[BURDEN_TEXT_NUMBERS], const char *text);
/* "" if none was put there. */
const char *burden_text(struct arena *arena, const int64_t numbers[BURDEN_TEXT_NUMBERS]);

/* A cgroup by controller. The freezer's finds and kills the processes; version 2 has no other. */
STRUCT(burden_groups, OPTIONAL(TEXT, freezer, .filled = true, UNDO_NEEDS),
       OPTIONAL(TEXT, memory, UNDO_PART), OPTIONAL(TEXT, cpu, UNDO_PART),
       OPTIONAL(TEXT, blkio, UNDO_PART));

/*
 * It has either its own `groups` and the server's that it has `joined`, or the name of a `board`.
 * `landmark` is the process whose cgroups chose them.
 */
STRUCT(burden, REQUIRED(TEXT, scope), OPTIONAL(A(burden_groups), groups, UNDO_NEEDS),
       OPTIONAL(A(burden_groups), joined), OPTIONAL(TEXT, board, UNDO_NEEDS),
       REQUIRED(A(recorded_id), landmark));

/* "server" or "node", as the parameter `scope` has it. */
enum burden_scope burden_scope_from_name(const char *name);
/*
 * Chooses its cgroups, and changes nothing. STATUS_UNSUPPORTED when they cannot be created, or
 * PostgreSQL has no cgroup of its own to count against.
 */
enum status burden_record(const struct fault_context *context, enum burden_scope scope,
                          struct burden *ret_burden, struct error *err);
/* For fault.supported: would burden_record() succeed? */
enum status burden_supported(const struct fault_context *context, enum burden_scope scope,
                             struct error *err);
/* burden_record() among the processes of another service: in the groups of that process. */
enum status burden_record_among(const struct fault_context *context, pid_t pid,
                                struct burden *ret_burden, struct error *err);
/*
 * Make the group, and run `run(argument, board)` in it in a process of its own, named "ordeal
 * TITLE" in the list of processes. Returns when that process is in its group. It may fork; what it
 * does not free dies with it. It has no standard streams and nobody to report to but the board.
 */
enum status burden_start(const struct burden *burden, const char *title,
                         int (*run)(void *argument, struct burden_board *board), void *argument,
                         int64_t deadline_ns, struct error *err);
/* Its processes; none when it never began or is over. */
enum status burden_members(struct arena *arena, const struct burden *burden, pid_t **ret_pids,
                           size_t *ret_count, struct error *err);
/*
 * None of its processes lives: did the server end that it weighed on? A service manager ends
 * whoever is in the groups of a service with it, and the burden has then done its work until the
 * end.
 */
bool burden_ended_with_server(const struct burden *burden);
/*
 * The group of its processes where the kernel counts their waiting as the server's, too: on version
 * 2, below the server's own. NULL: they wait on their own account.
 */
const char *burden_group_in_server(const struct burden *burden);
/* The numbers as they are now; STATUS_NOT_FOUND when none of its processes lives. */
enum status burden_read_board(const struct burden *burden, int64_t ret_numbers[BURDEN_NUMBERS],
                              struct error *err);
/* Kills its processes and removes its cgroups, if there are any. Refuses a damaged one. */
enum status burden_end(const struct burden *burden, int64_t deadline_ns, struct error *err);

#endif
