/* SPDX-License-Identifier: MIT */
/*
 * What a server's memory is, asked from another node: its superuser reads the files of the kernel
 * there, through pg_read_file().
 *
 * Three ways to count, since each sees something else: MemAvailable is the whole host's, and others
 * are in it; the anonymous memory of the server's control group is the server's alone; the
 * sessions' own anonymous memory is what ends with them. Page tables are in none but the first.
 */
#ifndef ORDEAL_FAULTS_SERVER_MEMORY_H
#define ORDEAL_FAULTS_SERVER_MEMORY_H

#include "faults/connections/server_watch.h"

/* Bytes; -1: not known. */
struct server_memory {
    int64_t sessions; /* under the application's name */
    int64_t available;
    int64_t swap_used;   /* by its control group, or by the host where that is not counted */
    int64_t swapped_in;  /* read back from swap on its host, since that booted */
    int64_t group;       /* anonymous, with what of it is in swap */
    int64_t own;         /* anonymous, of those sessions, with what of it is in swap */
    int64_t page_tables; /* of those sessions */
    int64_t contexts;    /* memory contexts of a fresh session; PostgreSQL 14 and later */
    int64_t limit;       /* that the server may have: its control group's, or all of the host */
    /* Not bytes: who it is, and since when its postmaster and its checkpointer run, in us. */
    int64_t host, postmaster_us, checkpointer_us;
};

/* False without a login, and if the session ends before the server is identified. */
bool server_memory_read(struct server_watch *watch, int64_t deadline_ns,
                        struct server_memory *ret_memory);
/*
 * Has this server crashed since then? Its postmaster still runs and has started a checkpointer
 * anew, which it does after the abnormal end of a process and for no other reason.
 */
bool server_memory_shows_crash(const struct server_memory *before, const struct server_memory *now);
/*
 * "Name:  123 kB" or "name 123" in a text of the kernel's, at the start of a line; -1 without one.
 * The value as it stands.
 */
int64_t server_memory_number(const char *text, const char *name);

#endif
