/* SPDX-License-Identifier: MIT */
/* How far a server is that cannot be asked, by what the kernel shows of its processes. */
#ifndef ORDEAL_LIB_PG_PROGRESS_H
#define ORDEAL_LIB_PG_PROGRESS_H

#include "lib/kernel/proc_work.h"
#include "lib/pg/pg_processes.h"

struct pg_start_progress {
    int64_t syncing_cpu_ns; /* of startup process and checkpointer while one syncs files */
    char recovering[25];    /* the WAL segment in the title of the former, or "" */
    int64_t written_bytes;  /* by both, as at the end of crash recovery */
};

struct pg_start_progress pg_start_progress(const struct pg_processes *processes);

/* Names the program that recovers, rewinds or copies a stopped server's data; NULL without one. */
const char *pg_repair_progress(const char *data_directory, struct proc_work *ret_work);
/* WAL files that are marked .ready. Patroni archives them before it rewinds. */
int64_t pg_unarchived_count(const char *data_directory);

#endif
