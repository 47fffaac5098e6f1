/* SPDX-License-Identifier: MIT */
/*
 * No other server archives the WAL that a former primary had completed, and a rewind or rebuild
 * removes the only copy. So the server's own archive_command gets these files first, in order. If
 * it fails or hangs, the rest is copied beside the data directory, where it stays for the
 * administrator.
 */
#include "agents/postgres/copy/pending_wal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"

enum { UPLOAD_MIN_MS = 15000, UPLOAD_MAX_MS = 60000, TRIES = 3, BETWEEN_MS = 1000 };

static const char ready[] = ".ready";

static bool archive_one(const struct session *session, const char *command, const char *name,
                        int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const char *data = session->database.data;
    const char *path = arena_printf(arena, "pg_wal/%s", name);
    const char *const argv[] = {"sh", "-c", "cd \"$1\" && eval \"$2\"",
                                "sh", data, postgres_command(arena, command, path, name),
                                NULL};
    struct error failure = {0};

    if (postgres_run(session, argv, NULL, deadline_ns, &result, &failure) != STATUS_OK) {
        log_line(LOG_WARNING, "could not archive %s: %s", name, failure.message);
        return false;
    }
    return rename(arena_printf(arena, "%s/pg_wal/archive_status/%s.ready", data, name),
                  arena_printf(arena, "%s/pg_wal/archive_status/%s.done", data, name)) == 0;
}

/* As often as PostgreSQL's own archiver tries before it rests. */
static bool archive_it(const struct session *session, const char *command, const char *name,
                       int64_t deadline_ns)
{
    for (int tries = 0; tries < TRIES && !deadline_passed(deadline_ns); tries++) {
        if (archive_one(session, command, name, deadline_ns))
            return true;
        sleep_ms(BETWEEN_MS);
    }
    return false;
}

static int is_ready(const struct dirent *entry)
{
    size_t length = strlen(entry->d_name), end = strlen(ready);

    return length > end && strcmp(entry->d_name + length - end, ready) == 0;
}

/* An archive_library runs only inside a server, and overrides whatever archive_command is. */
static const char *command_for(struct arena *arena, const struct session *session,
                               int64_t deadline_ns)
{
    if (postgres_stopped_setting(arena, session, "archive_library", deadline_ns)[0] != '\0')
        return json_text(session->archive, "push", "");
    return postgres_stopped_setting(arena, session, "archive_command", deadline_ns);
}

/* In order, up to NULL; NULL on an error. A crash can leave a status file without its segment. */
static const char *const *pending_names(struct arena *arena, const char *wal, int *ret_count)
{
    struct dirent **entries = NULL;
    int found = scandir(tree_path(arena, wal, "archive_status"), &entries, is_ready, alphasort);

    if (found < 0 && errno != ENOENT)
        return NULL;
    const char **names = arena_array(arena, (size_t) MAX(found, 0) + 1, sizeof *names);

    *ret_count = 0;
    for (int i = 0; i < found; i++) {
        const char *entry = entries[i]->d_name;
        const char *name = arena_strndup(arena, entry, strlen(entry) - strlen(ready));

        if (!file_is_absent(tree_path(arena, wal, name)))
            names[(*ret_count)++] = name;
        free(entries[i]);
    }
    free(entries);
    return names;
}

static enum status require_room(struct arena *arena, const char *wal, const char *const *names,
                                const char *directory, struct error *err)
{
    const char *parent = tree_parent(arena, directory);
    struct statvfs volume;
    int64_t bytes = 0;

    for (; *names != NULL; names++)
        if (tree_type(tree_path(arena, directory, *names)) == 0)
            bytes += tree_bytes(tree_path(arena, wal, *names));
    if (statvfs(parent, &volume) != 0)
        return error_system(err, "could not get the free space of %s", parent);
    if ((int64_t) (volume.f_bavail * volume.f_frsize) < bytes)
        return error_set(err, STATUS_REFUSED, "%s has no room for them", parent);
    return STATUS_OK;
}

/*
 * pg_rewind needs the originals and overwrites them in place. So they are neither moved nor linked,
 * and a copy from before a failed rewind is not replaced.
 */
static enum status keep_files(struct arena *arena, const struct session *session, const char *wal,
                              const char *const *names, const char *directory, struct error *err)
{
    const char *incomplete = tree_path(arena, directory, ".incomplete");
    OWNED_ACTING struct acting acting = {0};

    work_begin("copying unarchived WAL", 0, NULL);
    work_follow(getpid());
    TRY(require_room(arena, wal, names, directory, err));
    TRY(postgres_files_create(session, directory, err));
    TRY(acting_begin(session, &acting, err));
    for (; *names != NULL; names++) {
        const char *copy = tree_path(arena, directory, *names);

        if (tree_type(copy) != 0)
            continue;
        TRY(tree_copy(tree_path(arena, wal, *names), incomplete, err));
        TRY(tree_move(incomplete, copy, err));
    }
    return tree_sync(directory, err);
}

enum status pending_wal_save(struct arena *arena, const struct session *session, int64_t stall_ms,
                             int64_t deadline_ns, struct pending_wal *ret_wal, struct error *err)
{
    const char *wal = tree_path(arena, session->database.data, "pg_wal");
    const char *directory =
        arena_printf(arena, "%s/unarchived-wal-%s-%s", postgres_parent(arena, session),
                     session->node, session->run);
    int64_t upload_ms = MIN(MAX(stall_ms, UPLOAD_MIN_MS), UPLOAD_MAX_MS);
    struct pending_wal result = {0};
    struct error failure = {0};
    const char *const *names = pending_names(arena, wal, &result.left);

    if (names == NULL)
        return error_system(err, "could not read %s/archive_status", wal);
    const char *command = result.left > 0 ? command_for(arena, session, deadline_ns) : "";

    if (result.left > 0)
        work_begin("archiving WAL", result.left, "files");
    while (*names != NULL && command[0] != '\0' &&
           archive_it(session, command, *names, postgres_deadline(deadline_ns, upload_ms))) {
        names++;
        result.archived++;
        result.left--;
        work_reached(result.archived);
    }
    if (result.left > 0 && deadline_passed(deadline_ns))
        return error_set(err, STATUS_EXISTS, "timed out with %d unarchived WAL files in %s",
                         result.left, wal);
    if (result.left > 0 && keep_files(arena, session, wal, names, directory, &failure) != STATUS_OK)
        return error_set(err, STATUS_EXISTS,
                         "could neither archive nor copy %d WAL files in %s: %s", result.left, wal,
                         failure.message);
    result.kept_in = tree_type(directory) != 0 ? directory : NULL;
    *ret_wal = result;
    return STATUS_OK;
}
