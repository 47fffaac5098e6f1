/* SPDX-License-Identifier: MIT */
#include "faults/node/erase_refusals.h"

#include <fts.h>
#include <glob.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/common/local_server.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/kernel/proc.h"
#include "lib/pg/pg_entries.h"

/* ---- another server ---- */

/* It need not have a file of a tablespace open. */
static bool has_directory_on(struct arena *arena, pid_t pid, dev_t device)
{
    const char *pattern = arena_printf(arena, "/proc/%d/cwd/{.,pg_wal,pg_tblspc/*}", (int) pid);
    struct stat info;
    bool found = false;
    glob_t paths;

    if (glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &paths) != 0)
        return false;
    for (size_t i = 0; i < paths.gl_pathc; i++)
        found |= stat(paths.gl_pathv[i], &info) == 0 && info.st_dev == device;
    globfree(&paths);
    return found;
}

static const char *other_server(const struct fault_context *context, dev_t device)
{
    struct arena *arena = context->arena;
    const char *data = context->data_directory;
    const char *own = data != NULL ? path_resolved(arena, data) : "";
    OWNED_DIR DIR *proc = proc_open();
    struct proc_stat process;
    char directory[PATH_MAX];

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (proc_stat(pid, &process) && NAME_MATCHES(process.name, "postgres", "postmaster") &&
            proc_link(pid, "cwd", directory) && strcmp(directory, own) != 0 &&
            has_directory_on(arena, pid, device))
            return arena_strdup(arena, directory);
    return NULL;
}

/* ---- an archive ---- */

/* As {wal, at_s} of the primary, which a standby finds through its WAL receiver; or NULL. */
static const json_t *last_archived(const struct fault_context *context)
{
    enum { CASCADE_MAX = 4 };
    static const char query[] =
        "SELECT json_build_object('wal', last_archived_wal,"
        " 'at_s', extract(epoch FROM last_archived_time)::bigint,"
        " 'upstream', (SELECT sender_host FROM pg_stat_wal_receiver)) FROM pg_stat_archiver";
    struct local_server server = local_server_of(context);
    json_t *answer = NULL;

    for (int i = 0; i < CASCADE_MAX && server.address != NULL; i++) {
        OWNED_PG PGconn *connection = NULL;
        struct error ignored = {0}; /* a server that is down archives nothing */

        if (local_server_connect(&server, context->deadline_ns, &connection, &ignored) !=
                STATUS_OK ||
            local_server_json_query(connection, query, 0, NULL, context->deadline_ns, &answer,
                                    &ignored) != STATUS_OK)
            return NULL;
        server.address = json_text(json_own(context->arena, answer), "upstream", NULL);
    }
    return json_text(answer, "wal", NULL) != NULL ? answer : NULL;
}

static bool has_entry(struct arena *arena, const char *directory, const char *name)
{
    return access(arena_printf(arena, "%s/%s", directory, name), F_OK) == 0;
}

/* The directories of relations, which may have millions of files, and those of a server's WAL. */
static bool holds_no_archive(struct arena *arena, const FTSENT *entry)
{
    return NAME_MATCHES(entry->fts_name, "PG_[0-9]*_*", "pg_wal") ||
           (strcmp(entry->fts_name, "base") == 0 &&
            has_entry(arena, entry->fts_path, "../PG_VERSION")) ||
           has_entry(arena, entry->fts_path, "archive_status");
}

/*
 * Any archiver may have put it there, also from another host, so no setting tells. But an archive
 * in use received the last archived WAL file at the time at which the primary archived it.
 */
static const char *file_of_archive(const struct fault_context *context, const char *top)
{
    enum { CLOCK_SKEW_S = 30 };
    const json_t *last = last_archived(context);
    char *const roots[] = {arena_strdup(context->arena, top), NULL};
    FTS *tree = last != NULL
                    ? fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOSTAT | FTS_NOCHDIR, NULL)
                    : NULL;
    const char *wal = json_text(last, "wal", ""), *found = NULL;
    struct stat info;

    for (FTSENT *entry; tree != NULL && found == NULL && (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info == FTS_D && holds_no_archive(context->arena, entry))
            fts_set(tree, entry, FTS_SKIP);
        else if (strncmp(entry->fts_name, wal, strlen(wal)) == 0 &&
                 lstat(entry->fts_path, &info) == 0 &&
                 llabs(info.st_ctime - json_number(last, "at_s", 0)) <= CLOCK_SKEW_S)
            found = arena_strdup(context->arena, entry->fts_path);
    if (tree != NULL)
        fts_close(tree);
    return found;
}

static const char *archive_in_use(const struct fault_context *context, const char *top)
{
    const char *stated = context->archive != NULL ? context->archive->files : NULL;

    if (stated != NULL && path_is_within(path_resolved(context->arena, stated), top))
        return stated;
    return file_of_archive(context, top);
}

/* ---- what the erase itself needs ---- */

static const char *login_file(const struct fault_context *context, const char *top)
{
    const struct local_server server = local_server_of(context);
    const char *const files[] = {server.password_file, server.ssl_root};

    for (size_t i = 0; i < countof(files); i++)
        if (files[i] != NULL && path_is_within(path_resolved(context->arena, files[i]), top))
            return files[i];
    return NULL;
}

/* Without that link, a rebuild would not meet the blocked directory. */
static const char *link_to_data(const struct fault_context *context, dev_t device)
{
    const char *data = context->data_directory;
    struct stat info;

    for (size_t end = 1; data != NULL && data[end - 1] != '\0'; end++) {
        const char *path = arena_strndup(context->arena, data, end);

        if ((data[end] == '/' || data[end] == '\0') && lstat(path, &info) == 0 &&
            S_ISLNK(info.st_mode) && info.st_dev == device)
            return path;
    }
    return NULL;
}

static enum status refuse(const struct disk_mount *mount, const char *what, const char *path,
                          const char *remedy, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "volume %s holds %s: %s", mount->volume, what, path);
    error_hint(err, "%s", remedy);
    return STATUS_UNSUPPORTED;
}

enum status erase_check_others(const struct fault_context *context, const struct disk_mount *mount,
                               struct error *err)
{
    struct stat top;

    if (stat(mount->path, &top) != 0)
        return error_system(err, "could not stat %s", mount->path);
    const char *server = other_server(context, top.st_dev);
    if (server != NULL)
        return refuse(mount, "files of another running server", server,
                      "Stop that server, or leave this scenario out.", err);
    const char *login = login_file(context, mount->path);
    if (login != NULL)
        return refuse(mount, "a file that the agent needs to log in", login,
                      "Move it to another volume, and change the topology.", err);
    const char *link = link_to_data(context, top.st_dev);
    if (link != NULL)
        return refuse(mount, "a symbolic link to the data directory", link,
                      "Use the directory's own path in the topology and the HA manager.", err);
    const char *archive = archive_in_use(context, mount->path);
    if (archive != NULL)
        return refuse(mount, "an archive that is in use", archive,
                      "Move the archive to a volume that the scenario does not erase.", err);
    return STATUS_OK;
}
