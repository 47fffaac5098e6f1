/* SPDX-License-Identifier: MIT */
/*
 * What the processes of a PostgreSQL server hold in memory, as the kernel accounts for it. A page
 * that several processes share counts for each of them in part (PSS), so that sums are right: what
 * a backend still shares with its postmaster is not counted once per connection.
 *
 * It is dear: for each process the kernel looks at all its pages, some 0.2 us each. That is 1 ms
 * for a backend that has touched 20 MiB of shared buffers, and near a second for one that has
 * touched 16 GiB of them in small pages. It also waits while the process changes its own mappings.
 * So this is nothing to do in between for who keeps time.
 */
#ifndef ORDEAL_LIB_PG_MEMORY_H
#define ORDEAL_LIB_PG_MEMORY_H

#include <stdint.h>

#include "lib/pg/pg_processes.h"

struct pg_memory {
    int64_t own_kib;     /* anonymous memory: contexts, catalog caches, what libraries keep */
    int64_t swapped_kib; /* of it, what is in swap now */
    int64_t shared_kib;  /* its part of the shared memory; none when that is in huge pages */
    int64_t file_kib;    /* its part of programs and libraries */
    int64_t page_tables_kib;
};

/* Of all processes of one class. */
struct pg_memory_sum {
    int64_t processes;
    int64_t read; /* whose memory is in `memory`: the others ended, or the kernel did not tell */
    struct pg_memory memory;
};

/* False when the process has ended, or the kernel does not tell (before 5.4). */
bool pg_memory_read(pid_t pid, struct pg_memory *ret_memory);
void pg_memory_add(struct pg_memory *memory, const struct pg_memory *other);
/* What ending the process would give back: own memory, in swap or not, and its page tables. */
int64_t pg_memory_held_kib(const struct pg_memory *memory);
/* Every process of the server, now. A server that is down has none, which is no error. */
enum status pg_memory_survey(const char *data_directory, struct pg_memory_sum ret_sums[PG_CLASSES],
                             struct error *err);

/* What a server has in swap, without the other processes of its cgroup. */
struct pg_swap {
    int64_t private_kib, shared_kib;
    int64_t swappable_kib; /* the private and shared memory that it has used, in swap or not */
    bool huge_pages;       /* they hold its shared memory, and cannot be swapped */
};

/* Cheap on a large server too. False if the postmaster has ended. */
bool pg_swap_read(pid_t postmaster, struct pg_swap *ret_swap);

#endif
