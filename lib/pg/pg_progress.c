/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_progress.h"

#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/kernel/proc.h"

/* The file of the thread leaves out what children such as restore_command have written. */
static int64_t written_bytes(pid_t pid)
{
    char name[64], text[512] = "";

    snprintf(name, sizeof name, "task/%d/io", (int) pid);
    proc_read(pid, name, text, sizeof text);
    const char *count = strstr(text, "wchar:");
    return count != NULL ? strtoll(count + strlen("wchar:"), NULL, 10) : 0;
}

struct pg_start_progress pg_start_progress(const struct pg_processes *processes)
{
    struct pg_start_progress progress = {0};
    int64_t cpu_ns = 0;
    bool starts = false, syncs = false;

    for (size_t i = 0; i < processes->count; i++) {
        const struct pg_process *process = &processes->items[i];
        const char *segment = strstr(process->title, "recovering ");
        const char *fetched = strstr(process->title, "waiting for "); /* by restore_command */

        if (process->class != PG_STARTUP && process->class != PG_CHECKPOINTER)
            continue;
        progress.written_bytes += written_bytes(process->id.pid);
        cpu_ns += proc_cpu_ns(process->id.pid);
        starts |= process->class == PG_STARTUP;
        syncs |= process->class == PG_STARTUP ? proc_reads_directory(process->id.pid)
                                              : proc_waits_for_fsync(process->id.pid);
        if (segment != NULL && strstr(segment, ".history") == NULL)
            sscanf(segment, "recovering %24[0-9A-F]", progress.recovering);
        else if (fetched != NULL)
            sscanf(fetched, "waiting for %24[0-9A-F]", progress.recovering);
    }
    progress.syncing_cpu_ns = starts && syncs ? cpu_ns : 0;
    return progress;
}

static const char *repair_of(const struct proc_stat *process, const char *data_directory)
{
    static const struct {
        const char *program, *argument; /* NULL: the data directory */
        const char *what;
    } repairs[] = {{"postgres", "--single", "crash recovery"},
                   {"pg_rewind", NULL, "pg_rewind"},
                   {"pg_basebackup", NULL, "pg_basebackup"},
                   {"wal-g", "backup-fetch", "restoring a backup"},
                   {"pgbackrest", "restore", "restoring a backup"}};
    char line[4096];

    for (size_t i = 0; i < countof(repairs); i++) {
        const char *argument = repairs[i].argument != NULL ? repairs[i].argument : data_directory;
        ssize_t length = strstr(process->name, repairs[i].program) != NULL
                             ? proc_read(process->pid, "cmdline", line, sizeof line)
                             : 0;

        if (length > 0 && memmem(line, (size_t) length, argument, strlen(argument)) != NULL)
            return repairs[i].what;
    }
    return NULL;
}

/* The oldest is the parent of the others. */
const char *pg_repair_progress(const char *data_directory, struct proc_work *ret_work)
{
    OWNED_DIR DIR *proc = proc_open();
    struct proc_stat oldest = {.start_ticks = UINT64_MAX}, one;
    const char *found = NULL;

    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        const char *what = proc_stat(pid, &one) ? repair_of(&one, data_directory) : NULL;

        if (what != NULL && one.start_ticks < oldest.start_ticks) {
            oldest = one;
            found = what;
        }
    }
    if (found != NULL)
        *ret_work = proc_work_of_tree(oldest.pid);
    return found;
}

int64_t pg_unarchived_count(const char *archive_status)
{
    int64_t count = 0;
    OWNED_DIR DIR *status = opendir(archive_status);

    for (const struct dirent *entry; status != NULL && (entry = readdir(status)) != NULL;)
        count += strstr(entry->d_name, ".ready") != NULL;
    return count;
}

/* --- the startup process ---------------------------------------------------------------------- */

/* From pg_control.h. The end-of-recovery checkpoint is a shutdown checkpoint. */
enum { STATE_OFFSET = 16, DB_SHUTDOWNING = 3, DB_IN_CRASH_RECOVERY, DB_IN_ARCHIVE_RECOVERY };
enum { CLOSED_FDS = 16 }; /* so many in a row end the search */

static int32_t control_state(pid_t pid)
{
    char start[32] = "";
    int32_t state;

    proc_read(pid, "cwd/global/pg_control", start, sizeof start);
    memcpy(&state, start + STATE_OFFSET, sizeof state);
    return state;
}

/* 0 for any other file. */
static int64_t segment_position(const char *name, uint64_t size)
{
    if (strspn(name, "0123456789ABCDEF") != 24 || name[24] != '\0')
        return 0;
    uint64_t number = strtoull(name + 8, NULL, 16), low = number & UINT32_MAX;
    return (int64_t) ((number - low + low * size) & INT64_MAX);
}

/*
 * After a crash, a segment is also open during the sync, and while all directories are searched for
 * unlogged relations. A standby is sampled all the time, so there the first segment ends the
 * search.
 */
static struct pg_startup by_open_files(pid_t pid, int32_t state)
{
    struct pg_startup found = {"other", 0};
    char link[64], target[PATH_MAX];
    struct stat file;

    for (int fd = 3, last = fd; fd < last + CLOSED_FDS; fd++) {
        snprintf(link, sizeof link, "/proc/%d/fd/%d", (int) pid, fd);
        if (stat(link, &file) != 0)
            continue;
        last = fd;
        snprintf(link, sizeof link, "fd/%d", fd);
        const char *name = proc_link(pid, link, target) ? strrchr(target, '/') : NULL;
        if (name == NULL || strcmp(name, "/pg_tblspc") == 0) /* a standby never closes that */
            continue;
        if (S_ISDIR(file.st_mode))
            return (struct pg_startup){"syncing", 0};
        int64_t position = segment_position(name + 1, (uint64_t) file.st_size);
        if (position != 0 && state == DB_IN_ARCHIVE_RECOVERY)
            return (struct pg_startup){"redo", position};
        if (position != 0 && state == DB_IN_CRASH_RECOVERY)
            found = (struct pg_startup){"redo", position};
    }
    return found;
}

struct pg_startup pg_startup_of(pid_t pid)
{
    int32_t state = control_state(pid);
    struct proc_stat process;
    char name[64], children[16];

    if (!proc_stat(pid, &process))
        return (struct pg_startup){"other", 0};
    if (state == DB_SHUTDOWNING)
        return (struct pg_startup){"checkpoint", 0};
    if (state != DB_IN_ARCHIVE_RECOVERY || process.state == 'R' || process.state == 'D')
        return by_open_files(pid, state);
    snprintf(name, sizeof name, "task/%d/children", (int) pid);
    return (struct pg_startup){
        proc_read(pid, name, children, sizeof children) > 0 ? "restoring" : "waiting", 0};
}
