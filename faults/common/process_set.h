/* SPDX-License-Identifier: MIT */
/*
 * Which processes (of PostgreSQL, or of a daemon beside it) a process fault means, and how a record
 * names them: by pid and start time, so that a reused pid is never hit.
 */
#ifndef ORDEAL_FAULTS_PROCESS_SET_H
#define ORDEAL_FAULTS_PROCESS_SET_H

#include "faults/fault.h"
#include "lib/pg/pg_processes.h"

/* Values of the parameter `process` besides the classes of lib/pg/pg_processes.h. */
#define PROCESS_CHILDREN "children"         /* all but the postmaster */
#define PROCESS_EVERYTHING "everything"     /* the postmaster and its children */
#define PROCESS_ARCHIVING "archive-command" /* what the archiver has called, while that runs */
#define PROCESS_MANAGER "manager"           /* the HA manager's daemon, whichever that is */
#define PROCESS_DAEMONS "patroni|etcd|consul|haproxy|pgbouncer|" PROCESS_MANAGER

struct process_choice {
    const char *process; /* a class or one of these words */
    int64_t count;       /* of a class that has many members: how many; 0: all of them */
    bool drawn;          /* by the seed; false: the oldest */
    int64_t seed;
    pid_t spared; /* not among some of many, while there are others; 0: none */
};

/* Backends and walsenders: a server has many of them. */
bool process_word_is_many(const char *word);
/* All children of the postmaster, with or without it. */
bool process_word_is_tree(const char *word);
/* The postmaster itself or everything: what takes the listening socket away from clients. */
bool process_word_has_postmaster(const char *word);
/*
 * The processes of that choice, which run now; the postmaster first, then the oldest first. Of
 * the other classes all members are meant. STATUS_NOT_FOUND when there is none.
 */
enum status process_choose(struct arena *arena, const char *data_directory,
                           const struct process_choice *choice, struct pg_processes *ret_chosen,
                           struct error *err);
/* One of PROCESS_DAEMONS: no process of PostgreSQL. */
bool process_word_is_daemon(const char *word);
bool process_word_is_manager(const char *word);
/* What a node lacks when these processes are killed, or else frozen: enum fault_impact. */
unsigned process_word_impact(const char *word, bool killed);
/* STATUS_UNSUPPORTED when this node cannot have such a process. */
enum status process_word_needs(const struct fault_context *context, const char *word,
                               struct error *err);
/* For fault.supported of one that signals these processes. */
enum status process_can_signal(const struct fault_context *context, const char *word,
                               struct error *err);
/* process_choose(), or every process of the daemon that the choice names. */
enum status process_choose_on_node(struct arena *arena, const struct fault_context *context,
                                   const struct process_choice *choice,
                                   struct pg_processes *ret_chosen, struct error *err);
bool process_set_has(const struct pg_processes *set, struct process_id id);

STRUCT(recorded_id, REQUIRED(BITS(31), pid, UNDO_NEEDS),
       REQUIRED(BITS(63), start_ticks, UNDO_NEEDS));

struct recorded_id recorded_id_of(struct process_id id);
struct process_id process_id_of(const struct recorded_id *recorded);

/* What the records of process faults have in common. It has `daemon` or `data_directory`. */
STRUCT(process_record, REQUIRED(TEXT, process, UNDO_PART), OPTIONAL(TEXT, daemon),
       OPTIONAL(TEXT, data_directory, UNDO_PART), REQUIRED(TEXT, node), NULLABLE(TEXT, address),
       REQUIRED(BITS(16), port), REQUIRED(VALUE_LIST, processes, UNDO_PART));

struct process_record process_record(const struct fault_context *context, const char *process,
                                     const struct pg_processes *set);
/* The recorded processes, without their titles. STATUS_INVALID if any is damaged. */
enum status process_set_read(struct arena *arena, const struct process_record *record,
                             struct pg_processes *ret_set, struct error *err);
/* For an undo: those that can be identified. SCHEMA_UNUSABLE if any other is left out. */
enum schema_damage process_set_salvage(struct arena *arena, const struct process_record *record,
                                       struct pg_processes *ret_set);
/*
 * `witness` of a fault with such a record: another node sees the death of a postmaster, since its
 * port refuses. Of anybody else, called `victim` in the text, it cannot tell.
 */
enum status process_witness_death(const struct fault_context *context,
                                  const struct process_record *record, const char *victim,
                                  struct observation *ret_observation, struct error *err);

#endif
