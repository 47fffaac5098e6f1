/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

        if (process->class != PG_STARTUP && process->class != PG_CHECKPOINTER)
            continue;
        progress.written_bytes += written_bytes(process->id.pid);
        cpu_ns += proc_cpu_ns(process->id.pid);
        starts |= process->class == PG_STARTUP;
        syncs |= process->class == PG_STARTUP ? proc_reads_directory(process->id.pid)
                                              : proc_waits_for_fsync(process->id.pid);
        if (segment != NULL && strstr(segment, ".history") == NULL)
            sscanf(segment, "recovering %24[0-9A-F]", progress.recovering);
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

    for (size_t i = 0; i < sizeof repairs / sizeof repairs[0]; i++) {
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

int64_t pg_unarchived_count(const char *data_directory)
{
    char path[PATH_MAX];
    int64_t count = 0;

    snprintf(path, sizeof path, "%s/pg_wal/archive_status", data_directory);
    OWNED_DIR DIR *status = opendir(path);
    for (const struct dirent *entry; status != NULL && (entry = readdir(status)) != NULL;)
        count += strstr(entry->d_name, ".ready") != NULL;
    return count;
}
