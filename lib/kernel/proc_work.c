/* SPDX-License-Identifier: MIT */
#include "lib/kernel/proc_work.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"

static int64_t number_after(const char *text, const char *label, int base)
{
    const char *at = strstr(text, label);

    return at != NULL ? strtoll(at + strlen(label), NULL, base) : 0;
}

/* A standby's startup process reads pg_tblspc once, and never closes it. */
static bool is_leaked(pid_t pid, const char *fd)
{
    char link[NAME_MAX + 16], target[PATH_MAX];

    snprintf(link, sizeof link, "fd/%s", fd);
    return proc_link(pid, link, target) && strcmp(basename(target), "pg_tblspc") == 0;
}

/* Unlike stat(), fdinfo does not ask the file system, which may hang. */
bool proc_reads_directory(pid_t pid)
{
    char path[NAME_MAX + 16], text[256];

    snprintf(path, sizeof path, "/proc/%d/fdinfo", (int) pid);
    OWNED_DIR DIR *descriptors = opendir(path);
    for (const struct dirent *fd; descriptors != NULL && (fd = readdir(descriptors)) != NULL;) {
        snprintf(path, sizeof path, "fdinfo/%s", fd->d_name);
        if (proc_read(pid, path, text, sizeof text) > 0 && number_after(text, "pos:", 10) != 0 &&
            (number_after(text, "flags:", 8) & O_DIRECTORY) != 0 && !is_leaked(pid, fd->d_name))
            return true;
    }
    return false;
}

bool proc_waits_for_fsync(pid_t pid)
{
    char text[32];

    return proc_read(pid, "syscall", text, sizeof text) > 0 && strtol(text, NULL, 10) == SYS_fsync;
}

int64_t proc_cpu_ns(pid_t pid)
{
    struct timespec used;
    clockid_t clock;

    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
        return 0;
    return used.tv_sec * NS_PER_SECOND + used.tv_nsec;
}

/* pg_basebackup forks to stream WAL. That goes on while its copy hangs. */
static bool streams_wal(const struct proc_stat *parent, const struct proc_stat *child)
{
    return strcmp(parent->name, "pg_basebackup") == 0 && strcmp(child->name, parent->name) == 0;
}

/* The kernel adds the counters of a child that has exited to those of its parent. */
struct proc_work proc_work_of_tree(pid_t root)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_DIR DIR *proc = proc_open();
    LIST_OF(struct proc_stat) others = {0}, tree = {0};
    struct proc_stat one;
    struct proc_work work = {0};

    for (pid_t pid, self = getpid(); (pid = proc_next(proc)) != 0;) {
        if (pid == self || !proc_stat(pid, &one))
            continue;
        if (pid == root)
            *LIST_ADD(arena, tree) = one;
        else
            *LIST_ADD(arena, others) = one;
    }
    for (size_t i = 0; i < tree.count; i++) {
        char text[512] = "";

        proc_read(tree.items[i].pid, "io", text, sizeof text);
        work.bytes += number_after(text, "rchar:", 10) + number_after(text, "wchar:", 10);
        if (proc_reads_directory(tree.items[i].pid) ||
            (strcmp(tree.items[i].name, "postgres") == 0 &&
             proc_waits_for_fsync(tree.items[i].pid)))
            work.sync_cpu_ns += proc_cpu_ns(tree.items[i].pid);
        for (size_t k = 0; k < others.count; k++)
            if (others.items[k].parent == tree.items[i].pid &&
                !streams_wal(&tree.items[i], &others.items[k]))
                *LIST_ADD(arena, tree) = others.items[k];
    }
    return work;
}
