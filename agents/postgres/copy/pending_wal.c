/* SPDX-License-Identifier: MIT */
/*
 * No other server archives the WAL that a former primary had completed, and a rewind, a
 * rebuild or an erase removes the only copy. So the server's own archive_command gets these files
 * first, in order. If it fails or hangs, the rest is copied beside the data directory, where it
 * stays for the administrator.
 */
#include "agents/postgres/copy/pending_wal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/os/entries.h"
#include "lib/os/work.h"
#include "lib/pg/pg_entries.h"
#include "lib/pg/wal_segment.h"
#include "lib/protocol/kept_copy.h"

enum { UPLOAD_MIN_MS = 15000, UPLOAD_MAX_MS = 60000, TRIES = 3, BETWEEN_MS = 1000 };

static const char ready[] = ".ready";

/* ---- one file ---- */

/* An archive_library runs only inside a server, and overrides whatever archive_command is. */
static const char *command_for(struct arena *arena, const struct session *session,
                               int64_t deadline_ns)
{
    if (postgres_stopped_setting(arena, session, "archive_library", deadline_ns)[0] != '\0')
        return json_text(session->archive, "push", "");
    return postgres_stopped_setting(arena, session, "archive_command", deadline_ns);
}

/*
 * pgBackRest never overwrites a segment, and WAL-G does unless it is told not to. In the
 * background, both would push all files that are marked .ready, and no other.
 */
static enum status run_command(const struct session *session, struct wal_push push,
                               const char *command, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const char *const argv[] = {
        "sh", "-c", "cd \"$1\" && eval \"$2\"", "sh", postgres_inner_data(session), command, NULL};
    struct texts env = {0};

    if (push.never_overwrites) {
        LIST_ADD(arena, env, "WALG_PREVENT_WAL_OVERWRITE=true");
        LIST_ADD(arena, env, "WALG_UPLOAD_CONCURRENCY=1");
        LIST_ADD(arena, env, "PGBACKREST_ARCHIVE_ASYNC=n");
    }
    for (const char *const *variable = push.env; variable != NULL && *variable != NULL; variable++)
        LIST_ADD(arena, env, *variable);
    LIST_ADD(arena, env, NULL);
    return postgres_run_spec(session, (struct process_spec){.argv = argv, .env = env.items}, NULL,
                             deadline_ns, &result, err);
}

/*
 * An unknown archive_command may overwrite, so the server's restore_command is asked for the file.
 * STATUS_OK: the archive has it. STATUS_CONFLICT: it has another file of that name.
 */
static enum status find_archived(const struct session *session, struct wal_push push,
                                 const char *name, int64_t deadline_ns, struct error *err)
{
    static const char fetched[] =
        "pg_wal/xlogtemp.ordeal"; /* PostgreSQL removes it after a crash */
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_ACTING struct acting acting = {0};
    const char *restore = postgres_stopped_setting(arena, session, "restore_command", deadline_ns);
    bool exists = restore[0] != '\0' &&
                  run_command(session, push, postgres_command(arena, restore, fetched, name),
                              deadline_ns, NULL) == STATUS_OK;
    const char *copy =
        tree_path(arena, postgres_path(arena, session, "pg_wal"), path_base(fetched));
    const char *own = postgres_path(arena, session, tree_path(arena, "pg_wal", name));

    TRY(acting_begin(session, &acting, err));
    bool same = entry_is_same(AT_FDCWD, copy, AT_FDCWD, own);
    TRY(tree_remove(copy, err));
    if (!exists)
        return STATUS_NOT_FOUND;
    return same ? STATUS_OK : error_set(err, STATUS_CONFLICT, "the archive has another such file");
}

static enum status archive_once(const struct session *session, struct wal_push push,
                                const char *command, const char *name, int64_t deadline_ns,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = push.never_overwrites && session->archive == NULL
                             ? find_archived(session, push, name, deadline_ns, err)
                             : STATUS_NOT_FOUND;

    if (status != STATUS_NOT_FOUND)
        return status;
    return run_command(session, push,
                       postgres_command(arena, command, tree_path(arena, "pg_wal", name), name),
                       deadline_ns, err);
}

/* As often as PostgreSQL's own archiver tries before it rests. */
static bool archive_it(const struct session *session, struct wal_push push, const char *command,
                       const char *name, int64_t deadline_ns)
{
    int64_t until_ns =
        postgres_deadline(deadline_ns, MIN(MAX(push.stall_ms, UPLOAD_MIN_MS), UPLOAD_MAX_MS));

    for (int tries = 0; command[0] != '\0' && tries < TRIES && !deadline_passed(until_ns);
         tries++) {
        struct error failure = {0};

        if (archive_once(session, push, command, name, until_ns, &failure) == STATUS_OK)
            return true;
        log_line(LOG_WARNING, "could not archive %s: %s", name, failure.message);
        sleep_ms(BETWEEN_MS);
    }
    return false;
}

bool pending_wal_push(const struct session *session, struct wal_push push, const char *name,
                      int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return archive_it(session, push, command_for(arena, session, deadline_ns), name, deadline_ns);
}

/* ---- all that are pending ---- */

static bool mark_done(struct arena *arena, const char *wal, const char *name)
{
    return rename(arena_printf(arena, "%s/archive_status/%s.ready", wal, name),
                  arena_printf(arena, "%s/archive_status/%s.done", wal, name)) == 0;
}

static int is_ready(const struct dirent *entry)
{
    size_t length = strlen(entry->d_name), end = strlen(ready);

    return length > end && strcmp(entry->d_name + length - end, ready) == 0;
}

/* A crash can leave a status file without its segment. */
static bool is_wanted(const char *path, uint64_t fork_lsn)
{
    struct stat info;
    uint32_t timeline;
    uint64_t lsn;

    if (stat(path, &info) != 0)
        return errno != ENOENT;
    if (fork_lsn == 0)
        return true;
    if (info.st_size >= WAL_SEGMENT_LEAST &&
        wal_name_parse(path_base(path), (uint64_t) info.st_size, &timeline, &lsn))
        return lsn + (uint64_t) info.st_size <= fork_lsn;
    return !NAME_MATCHES(path_base(path), "*.partial");
}

/* In order, up to NULL; NULL on an error. */
static const char *const *pending_names(struct arena *arena, const char *wal, uint64_t fork_lsn,
                                        int *ret_count)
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

        if (is_wanted(tree_path(arena, wal, name), fork_lsn))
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

enum status pending_wal_save(struct arena *arena, const struct session *session,
                             struct wal_push push, int64_t deadline_ns, struct pending_wal *ret_wal,
                             struct error *err)
{
    const char *wal = tree_path(arena, session->database.data, "pg_wal");
    const char *directory =
        arena_printf(arena, "%s/" UNARCHIVED_WAL_PREFIX "%s-%s", postgres_parent(arena, session),
                     session->node, session->run);
    struct pending_wal result = {0};
    struct error failure = {0};
    const char *const *names = pending_names(arena, wal, push.fork_lsn, &result.left);

    if (names == NULL)
        return error_system(err, "could not read %s/archive_status", wal);
    const char *command = result.left > 0 ? command_for(arena, session, deadline_ns) : "";

    if (result.left > 0)
        work_begin("archiving WAL", result.left, "files");
    while (*names != NULL && archive_it(session, push, command, *names, deadline_ns) &&
           mark_done(arena, wal, *names)) {
        names++;
        result.archived++;
        result.left--;
        work_reached(result.archived);
        /* An upload that is cut short may leave a part of the file, which would stay. */
        if (push.never_overwrites && deadline_left_ms(deadline_ns) < push.stall_ms)
            deadline_ns = 0;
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
