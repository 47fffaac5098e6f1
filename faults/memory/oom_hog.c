/* SPDX-License-Identifier: MIT */
#include "faults/memory/oom_hog.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "faults/memory/oom_scores.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/own_process.h"

enum {
    TEXT_SIZE = 1024,
    COMMIT_BYTES = 1024 * 1024,
    STEPS = 200,      /* of the whole: so often the score is set anew */
    BEHIND = 10,      /* thousandths of the whole that it stays behind the chosen process */
    TABLE_SHARE = 512 /* pages that one page of its tables is for */
};

/* Kept open: it is read after each page. */
static int open_count(const char *group)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *file = cgroup_version() == CGROUP_V1 ? "memory.oom_control" : "memory.events";
    const char *path = cgroup_file(arena, "memory", group, file);

    return path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
}

/* The line "oom_kill N"; -1 when it cannot be read. */
static int64_t read_count(int fd)
{
    static const char key[] = "\noom_kill ";
    char text[TEXT_SIZE];
    ssize_t length = pread(fd, text, sizeof text - 1, 0);

    if (length <= 0)
        return -1;
    text[length] = '\0';
    const char *line = strstr(text, key);
    return line == NULL ? -1 : strtoll(line + sizeof key - 1, NULL, 10);
}

/* The board lives as long as the process, which the undo kills. */
[[noreturn]] static void give_up(struct burden_board *board)
{
    atomic_store(&board->numbers[OOM_HOG_ERRNO], errno != 0 ? errno : EIO);
    for (;;)
        pause();
}

/* What this process has without the memory that it is to take. proc(5), statm. */
static int64_t resident_bytes(int64_t page)
{
    OWNED_FILE FILE *file = fopen("/proc/self/statm", "re");
    int64_t pages = 0;

    return file != NULL && fscanf(file, "%*d %" SCNd64, &pages) == 1 ? pages * page : 0;
}

/*
 * As the kernel ranks (oom_badness() of mm/oom_kill.c): pages, their tables, and for each point of
 * the score a thousandth of the total, rounded down to pages. In a small group the hog then needs a
 * negative score, which takes CAP_SYS_RESOURCE.
 */
static bool stay_behind(int64_t total_pages, int64_t pages)
{
    int64_t point = MAX(total_pages / OOM_SCORE_CHOSEN, 1);
    int64_t score = OOM_SCORE_CHOSEN - BEHIND - (pages + pages / TABLE_SHARE) / point;

    return own_oom_score_set((int) score) || (score < 0 && own_oom_score_set(0));
}

int oom_hog_run(void *argument, struct burden_board *board)
{
    const struct oom_hog *hog = argument;
    int64_t page = sysconf(_SC_PAGESIZE), total = hog->total_bytes, own = resident_bytes(page);
    int64_t step = total / STEPS / page * page + page;
    OWNED_FD int count = open_count(hog->group);
    int64_t before = count < 0 ? -1 : read_count(count);
    /* under strict overcommit, only what is writable counts */
    char *memory = mmap(NULL, (size_t) total + COMMIT_BYTES, PROT_NONE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (before < 0 || memory == MAP_FAILED)
        give_up(board);
    madvise(memory, (size_t) total + COMMIT_BYTES,
            MADV_NOHUGEPAGE); /* page by page; a kernel without has none */
    for (int64_t held = 0; held + page <= total && read_count(count) == before; held += page) {
        if ((held % step == 0 && !stay_behind(total / page, (own + held) / page)) ||
            (held % COMMIT_BYTES == 0 &&
             mprotect(memory + held, COMMIT_BYTES, PROT_READ | PROT_WRITE) != 0))
            give_up(board);
        memory[held] = 1;
        atomic_store(&board->numbers[OOM_HOG_HELD_BYTES], held + page);
    }
    /* While it gives back, its pages are counted for the group still, and for it no more: it has to
       stay the next by its score alone. All is back before it ends and is no candidate any more. */
    if (!own_oom_score_set(OOM_SCORE_CHOSEN - BEHIND) || munmap(memory, (size_t) total) != 0)
        give_up(board);
    return 0;
}
