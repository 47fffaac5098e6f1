/* SPDX-License-Identifier: MIT */
/*
 * The undo of an action is owed from before its command until it has succeeded or was accepted.
 * A CI job can lose either its run directory or its host, so both have a record:
 *
 *                        owed                   no longer owed
 *     run directory      event action.owed      file actions/UID.undone
 *     state directory    file UID.owed          no file; after `ordeal recover`, UID.settled
 *
 * UID.settled is needed because the directory of a finished run never changes. No record has the
 * command: it may contain secrets, and a file from somebody else must not run anything.
 */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_OWED_UNDO_H
#define ORDEAL_ORCHESTRATOR_RECORD_OWED_UNDO_H

#include "orchestrator/record/record.h"
#include "topologies/topology.h"

struct owed_undos {
    size_t count;
    struct owed_undo *items;
};

const char *owed_undo_cluster(const struct topology *topology);
/* "the undo of action NAME on NODE (step STEP of run RUN)" */
const char *owed_undo_name(struct arena *arena, const struct owed_undo *undo);
/* The variables of the action's commands, for struct process_spec. */
const char *const *owed_undo_environment(struct arena *arena, const struct owed_undo *undo);

/* In the keeper: makes both records durable. Returns a lock to hold until its end, or -1. */
int owed_undo_begin(const struct owed_undo *undo, const char *run_directory);
void owed_undo_end(const struct owed_undo *undo, const char *run_directory);
bool owed_undo_has_keeper(const struct owed_undo *undo);

/* These two read only the run directory. NULL: the journal does not say how the undo ended. */
const struct event_action_undone *owed_undo_outcome(const struct owed_undo *undo,
                                                    const struct record *record);
bool owed_undo_is_open(const struct owed_undo *undo, const struct record *record);

/* Those in the state directory, newest first. */
enum status owed_undos_list(struct arena *arena, const char *cluster, struct owed_undos *ret_undos,
                            struct error *err);
enum status owed_undo_settle(const struct owed_undo *undo, struct error *err);
/* Copies a run's open undos to the state directory. An unfinished run learns of settled ones. */
enum status owed_undos_reconcile(const struct record *record, struct error *err);

#endif
