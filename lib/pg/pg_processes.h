/* SPDX-License-Identifier: MIT */
/*
 * The processes of one PostgreSQL server, from /proc and its data directory: the postmaster named
 * in postmaster.pid (checked: it runs in that directory), and its children by class.
 */
#ifndef ORDEAL_LIB_PG_PROCESSES_H
#define ORDEAL_LIB_PG_PROCESSES_H

#include <stddef.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "lib/os/process.h"

/*
 * For the environment of a postmaster: its children get the default score of the OOM killer, and
 * not one that was given to the postmaster later.
 */
#define PG_OWN_OOM_SCORES "PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj", "PG_OOM_ADJUST_VALUE=0"

enum pg_class {
    PG_POSTMASTER,
    PG_BACKEND, /* a client's session, no walsender */
    PG_CHECKPOINTER,
    PG_BGWRITER, /* "background writer" */
    PG_WALWRITER,
    PG_WALSENDER,
    PG_WALRECEIVER,
    PG_STARTUP,
    PG_ARCHIVER,
    PG_LOGGER,
    PG_AUTOVACUUM, /* launcher and workers */
    PG_OTHER,      /* parallel and logical workers, extensions */
    PG_CLASSES     /* how many there are */
};

struct pg_process {
    struct process_id id;
    enum pg_class class;
    const char *title; /* the command line as ps shows it, without "postgres: " */
};

struct pg_processes {
    size_t count;
    struct pg_process *items; /* the postmaster first when it is alive */
};

/*
 * STATUS_OK with count 0 when nothing of that server runs. Children whose postmaster is dead are
 * found too: by their working directory, which is the data directory. A file system that failed
 * does not hide its server.
 */
enum status pg_processes_list(struct arena *arena, const char *data_directory,
                              struct pg_processes *ret_processes, struct error *err);
/* The postmaster that postmaster.pid names, if it runs in that directory; 0: there is none. */
pid_t pg_postmaster(const char *data_directory);
/* Does postmaster.pid say that it accepts connections, or replays with hot_standby = off? */
bool pg_postmaster_is_up(const char *data_directory);
/* As pg_postmaster(), for `postgres --single`. */
pid_t pg_single_user(const char *data_directory);
/* The host's pid of a process that this server names, as in SQL; 0: there is none. */
pid_t pg_host_pid(const char *data_directory, pid_t pid);
/* What a process calls itself; false when it is gone or has no title of PostgreSQL's (yet). */
bool pg_process_class(pid_t pid, enum pg_class *ret_class);
/* Class of a process title ("checkpointer ", "walsender repl 10.0.0.2(5) streaming"). */
enum pg_class pg_class_of_title(const char *title);
const char *pg_class_name(enum pg_class class);
/* STATUS_INVALID with the known names when it is none. */
enum status pg_class_from_name(const char *name, enum pg_class *ret_class, struct error *err);

#endif
