/* SPDX-License-Identifier: MIT */
#include "agents/archive/scratch.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/process.h"

#define VARIABLE "ORDEAL_SCRATCH"

/* By the inode of its parent: a container on this host may have another directory at that path. */
static const char *identity(struct arena *arena, const char *path)
{
    const char *name = path_base(path);
    struct stat parent;

    if (stat(arena_strndup(arena, path, (size_t) (name - path)), &parent) != 0)
        return path;
    return arena_printf(arena, "%ju:%ju/%s", (uintmax_t) parent.st_dev, (uintmax_t) parent.st_ino,
                        name);
}

/* Two searches in a row must find none: a process shows no environment during execve(). */
void scratch_kill_programs(const char *path, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *mark = arena_printf(arena, VARIABLE "=%s", identity(arena, path));
    enum { KILL_MS = 20000 }; /* this search would count as the progress of a job */
    int empty = 0;

    deadline_ns = postgres_deadline(deadline_ns, KILL_MS);
    do
        empty = process_kill_marked(mark) == 0 ? empty + 1 : 0;
    while (empty < 2 && postgres_wait_turn(deadline_ns));
}

const char *scratch_annex(struct arena *arena, const char *path)
{
    return arena_printf(arena, "%s-tablespaces", path);
}

enum status scratch_remove(const struct session *session, const char *path, int64_t deadline_ns,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    unsetenv(VARIABLE);
    scratch_kill_programs(path, deadline_ns);
    TRY(postgres_files_remove(session, scratch_annex(arena, path), deadline_ns, err));
    return postgres_files_remove(session, path, deadline_ns, err);
}

enum status scratch_create(const struct session *session, const char *path, int64_t deadline_ns,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (session->database.container_data != NULL)
        return error_set(err, STATUS_UNSUPPORTED, "backups and WAL are not fetched in a container");
    enum status status = scratch_remove(session, path, deadline_ns, err);
    if (status == STATUS_OK)
        status = postgres_files_create(session, path, err);
    if (status == STATUS_OK && setenv(VARIABLE, identity(arena, path), 1) != 0)
        return error_system(err, "could not set environment variable " VARIABLE);
    return status;
}
