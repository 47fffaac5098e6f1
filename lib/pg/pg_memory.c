/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_memory.h"

#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>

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

/* A budget of CPU time gives the same figures on a busy host as on an idle one. */
static int64_t own_cpu_ns(void)
{
    return (int64_t) clock() * (NS_PER_SECOND / CLOCKS_PER_SEC);
}

/* The status needs no walk over the pages, but counts in full those that were inherited. */
static void add_private(pid_t pid, int64_t exact_until_ns, struct pg_swap *swap)
{
    enum { SHORT_WALK_KIB = 1 << 20 };
    char status[TEXT_SIZE];

    if (proc_read(pid, "status", status, sizeof status) <= 0 || kib_of(status, "\nVmSwap:") < 0)
        return;
    struct pg_memory memory = {.own_kib = kib_of(status, "\nRssAnon:"),
                               .swapped_kib = kib_of(status, "\nVmSwap:")};
    if (kib_of(status, "\nVmRSS:") < SHORT_WALK_KIB && own_cpu_ns() < exact_until_ns)
        pg_memory_read(pid, &memory);
    swap->private_kib += memory.swapped_kib;
    swap->swappable_kib += memory.own_kib + memory.swapped_kib;
}

/* Shared memory in small pages is a file of tmpfs, which has blocks only where it was used. */
static int64_t used_shared_kib(pid_t postmaster)
{
    char directory[48], path[sizeof directory + NAME_MAX + 1];
    int64_t kib = 0;

    snprintf(directory, sizeof directory, "/proc/%d/map_files", (int) postmaster);
    OWNED_DIR DIR *mappings = opendir(directory);
    for (const struct dirent *entry; mappings != NULL && (entry = readdir(mappings)) != NULL;) {
        struct statfs system;
        struct stat link, file;

        snprintf(path, sizeof path, "%s/%s", directory, entry->d_name);
        if (lstat(path, &link) == 0 && (link.st_mode & S_IWUSR) != 0 &&
            statfs(path, &system) == 0 && system.f_type == TMPFS_MAGIC && stat(path, &file) == 0)
            kib += file.st_blocks / 2;
    }
    return kib;
}

/* The line Swap counts all of a shared mapping, whichever process has touched it. */
bool pg_swap_read(pid_t postmaster, struct pg_swap *ret_swap)
{
    enum { EXACT_MS = 200 };
    int64_t exact_until_ns = own_cpu_ns() + EXACT_MS * NS_PER_MS;
    char pages[TEXT_SIZE], status[TEXT_SIZE];
    OWNED_DIR DIR *proc = proc_open();
    struct proc_stat process;

    if (proc_read(postmaster, "smaps_rollup", pages, sizeof pages) <= 0 ||
        proc_read(postmaster, "status", status, sizeof status) <= 0)
        return false;
    int64_t shared_kib = kib_of(pages, "\nSwap:") - kib_of(status, "\nVmSwap:");
    int64_t used_kib = used_shared_kib(postmaster);
    *ret_swap = (struct pg_swap){.shared_kib = MAX(shared_kib, 0),
                                 .swappable_kib = MAX(used_kib, shared_kib),
                                 .huge_pages = kib_of(status, "\nHugetlbPages:") > 0};
    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (pid == postmaster || (proc_stat(pid, &process) && process.parent == postmaster))
            add_private(pid, exact_until_ns, ret_swap);
    return true;
}
