/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_memory.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/kernel/proc.h"

enum { TEXT_SIZE = 4096 };

/* Of a line "NAME:   123 kB", given as "\nNAME:"; -1 when there is none. */
static int64_t kib_of(const char *text, const char *mark)
{
    const char *at = strstr(text, mark);

    return at == NULL ? -1 : strtoll(at + strlen(mark), NULL, 10);
}

bool pg_memory_read(pid_t pid, struct pg_memory *ret_memory)
{
    char pages[TEXT_SIZE], status[TEXT_SIZE];

    if (proc_read(pid, "smaps_rollup", pages, sizeof pages) <= 0 ||
        proc_read(pid, "status", status, sizeof status) <= 0)
        return false;
    const struct pg_memory memory = {.own_kib = kib_of(pages, "\nPss_Anon:"),
                                     .swapped_kib = kib_of(pages, "\nSwapPss:"),
                                     .shared_kib = kib_of(pages, "\nPss_Shmem:"),
                                     .file_kib = kib_of(pages, "\nPss_File:"),
                                     .page_tables_kib = kib_of(status, "\nVmPTE:")};
    if (memory.own_kib < 0 || memory.swapped_kib < 0 || memory.shared_kib < 0 ||
        memory.file_kib < 0 || memory.page_tables_kib < 0)
        return false;
    *ret_memory = memory;
    return true;
}

void pg_memory_add(struct pg_memory *memory, const struct pg_memory *other)
{
    memory->own_kib += other->own_kib;
    memory->swapped_kib += other->swapped_kib;
    memory->shared_kib += other->shared_kib;
    memory->file_kib += other->file_kib;
    memory->page_tables_kib += other->page_tables_kib;
}

int64_t pg_memory_held_kib(const struct pg_memory *memory)
{
    return memory->own_kib + memory->swapped_kib + memory->page_tables_kib;
}

enum status pg_memory_survey(const char *data_directory, struct pg_memory_sum ret_sums[PG_CLASSES],
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes all = {0};
    enum status status = pg_processes_list(arena, data_directory, &all, err);

    memset(ret_sums, 0, PG_CLASSES * sizeof *ret_sums);
    if (status != STATUS_OK)
        return status;
    for (size_t i = 0; i < all.count; i++) {
        struct pg_memory_sum *sum = &ret_sums[all.items[i].class];
        struct pg_memory memory;

        sum->processes++;
        if (!pg_memory_read(all.items[i].id.pid, &memory))
            continue;
        sum->read++;
        pg_memory_add(&sum->memory, &memory);
    }
    return STATUS_OK;
}

/* VmSwap needs no walk over the pages, but counts in full those that the process has inherited. */
static int64_t private_swap_kib(pid_t pid, int64_t exact_until_ns)
{
    enum { SHORT_WALK_KIB = 1 << 20 };
    char status[TEXT_SIZE];
    struct pg_memory memory;

    if (proc_read(pid, "status", status, sizeof status) <= 0 || kib_of(status, "\nVmSwap:") <= 0)
        return 0;
    if (kib_of(status, "\nVmRSS:") < SHORT_WALK_KIB && !deadline_passed(exact_until_ns) &&
        pg_memory_read(pid, &memory))
        return memory.swapped_kib;
    return kib_of(status, "\nVmSwap:");
}

/* The line Swap counts all of a shared mapping, whichever process has touched it. */
bool pg_swap_read(pid_t postmaster, struct pg_swap *ret_swap)
{
    enum { EXACT_MS = 200 };
    int64_t exact_until_ns = deadline_in_ms(EXACT_MS);
    char pages[TEXT_SIZE], status[TEXT_SIZE];
    OWNED_DIR DIR *proc = proc_open();
    struct proc_stat process;

    if (proc_read(postmaster, "smaps_rollup", pages, sizeof pages) <= 0 ||
        proc_read(postmaster, "status", status, sizeof status) <= 0)
        return false;
    int64_t shared_kib = kib_of(pages, "\nSwap:") - kib_of(status, "\nVmSwap:");
    *ret_swap = (struct pg_swap){.shared_kib = MAX(shared_kib, 0),
                                 .huge_pages = kib_of(status, "\nHugetlbPages:") > 0};
    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (pid == postmaster || (proc_stat(pid, &process) && process.parent == postmaster))
            ret_swap->private_kib += private_swap_kib(pid, exact_until_ns);
    return true;
}
