/* SPDX-License-Identifier: MIT */
/*
 * How processes of PostgreSQL are brought to a stand and go on again: SIGSTOP and SIGCONT, or a
 * freezer group of their own. The set of processes changes with time, since a running server keeps
 * forking children.
 */
#ifndef ORDEAL_FAULTS_FREEZE_H
#define ORDEAL_FAULTS_FREEZE_H

#include "faults/common/process_set.h"

struct freeze {
    const char *process, *data_directory;
    const char *group, *home; /* of the method cgroup, else NULL */
    bool tree;                /* children or everything: those who are born later count, too */
    bool has_postmaster;
    struct process_id postmaster;
    struct pg_processes recorded;
};

/* Those of the record that live, and for a tree those that were born since. */
enum status freeze_targets(struct arena *arena, const struct freeze *freeze,
                           struct pg_processes *ret_targets, struct error *err);
/*
 * Must that target stand still for the fault to be whole? Children of a running postmaster may be
 * born at any time: those do not count.
 */
bool freeze_counts(const struct freeze *freeze, struct process_id id);
bool freeze_is_stopped(struct process_id id);
/* Is that process in the freezer group of the fault? */
enum status freeze_is_inside(struct arena *arena, const struct freeze *freeze, struct process_id id,
                             bool *ret_inside, struct error *err);
/* Freeze until nobody who counts runs; and the reverse, idempotent. */
enum status freeze_apply(const struct freeze *freeze, int64_t deadline_ns, struct error *err);
enum status freeze_release(const struct freeze *freeze, int64_t deadline_ns, struct error *err);

#endif
