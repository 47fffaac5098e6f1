/* SPDX-License-Identifier: MIT */
/*
 * postgres.restore: the data folder of this node, which is gone, comes back from the archive. It
 * leaves the server stopped; when it is started it reads all WAL that the archive has, and is a
 * primary then.
 *
 * Only a place without a server's files is filled, on a volume that is there: they may be the last
 * copy of something. For the same reason, WAL on another volume stays, and is replayed.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/postgres/copy/backup_fetch.h"
#include "agents/postgres/copy/backup_files.h"
#include "agents/postgres/copy/own_files.h"
#include "agents/postgres/copy/pending_wal.h"
#include "agents/postgres/copy/replace.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/copy/wal_fetch.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_kept.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_lock_files.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_stopped.h"
#include "faults/disk/disk.h"
#include "faults/settings/auto_conf.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"
#include "lib/protocol/kept_copy.h"

/* After a boot without its disks a node has an empty folder where its data were, and has lost
 * nothing. */
static enum status check_mounted(const struct session *session, struct error *err)
{
    json_t *volumes = (json_t *) (uintptr_t) session->volumes, *value;
    const char *name, *data = session->database.data;

    json_object_foreach(volumes, name, value)
    {
        const char *point = json_string_value(value);
        size_t length = point != NULL ? strlen(point) : 0;
        OWNED_FD int fd = -1;
        if (length == 0 || strncmp(data, point, length) != 0 || data[length] != '/')
            continue;
        enum status status = disk_open(point, &fd, err);
        if (status != STATUS_OK)
            return error_context(err, "volume %s, which holds the data directory", name);
    }
    return STATUS_OK;
}

static enum status check_empty(const struct data_layout *layout, struct error *err)
{
    const char *const *name;

    if (postgres_half_restored(layout->session) || file_is_absent(layout->data))
        return STATUS_OK;
    TRY(tree_list(layout->arena, layout->data, &name, err));
    for (; *name != NULL; name++)
        if (pg_is_data_entry(*name) &&
            !data_layout_leads_to_data(layout, tree_path(layout->arena, layout->data, *name)))
            return error_set(err, STATUS_REFUSED, "%s is not empty: it contains %s",
                             layout->session->database.data, *name);
    return STATUS_OK;
}

/*
 * Archive recovery does not start without a restore_command. If the server has none, the one of the
 * request is written to postgresql.auto.conf, where it stays after the restore.
 */
static enum status want_command(const struct method_call *call, struct arena *arena,
                                struct error *err)
{
    static const char name[] = "restore_command";
    const struct postgres_restore_request *request = call->request;
    const char *data = call->session->database.data, *own = "";
    OWNED_BUFFER struct buffer old = BUFFER(AUTO_CONF_MAX), text = BUFFER(AUTO_CONF_MAX);

    TRY(postgres_stopped_ask(arena, call->session, name, call->deadline_ns, &own, err));
    if (own[0] != '\0')
        return STATUS_OK;
    TRY(auto_conf_read(data, &old, err));
    auto_conf_replace(buffer_text(&old), name, request->restore_command, &text);
    return auto_conf_write(data, &text, err);
}

static enum status run_archiver(void *argument, struct error *err)
{
    const struct backup_files *files = argument;

    TRY(backup_fetch(files->session, files->argv, FETCH_ALL_RETRIES, files->deadline_ns, err));
    return backup_files_check_fetched(files, err);
}

static enum status fetch(const struct method_call *call, const struct data_layout *layout,
                         struct backup_files *files, struct error *err)
{
    const struct postgres_restore_request *request = call->request;
    const struct session *session = call->session;
    const char *data = session->database.data;
    struct arena *arena = layout->arena;
    const struct replacement replacement = {.layout = layout,
                                            .from_archive = true,
                                            .keep_wal = true,
                                            .copy = run_archiver,
                                            .argument = files};

    work_begin("restoring the latest backup", 0, NULL);
    work_follow(getpid());
    TRY(backup_files_check_stored(files, replace_fetch_argv(layout, request->argv), err));
    TRY(own_files_keep(layout, err));
    TRY(replace_data(&replacement, err));
    TRY(own_files_restore(layout, err));
    TRY(want_command(call, arena, err));
    /* The recovery would replay a surviving segment, and then remove it without archiving it. */
    TRY(pending_wal_save(arena, session, (struct wal_push){0}, call->deadline_ns,
                         &(struct pending_wal){0}, err));
    TRY(wal_fetch_histories_of_backup(
        session, (struct fetch_command){request->restore_command, request->missing},
        call->deadline_ns, err));
    TRY(postgres_write_file(session, arena_printf(arena, "%s/recovery.signal", data), "", 0, err));
    TRY(postgres_kept_mark(session, 0, err));
    return replace_finish(session, err);
}

/* An earlier erase of this member waits for a primary, but none is left. */
static enum status unblock(const struct session *session, struct error *err)
{
    OWNED_FD int fd = open(session->database.data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat info;

    if (fd >= 0 && fstat(fd, &info) == 0 && info.st_mode == (S_IFDIR | BLOCKED_MODE) &&
        fchmod(fd, 0700) != 0)
        return error_system(err, "could not change the mode of %s", session->database.data);
    return STATUS_OK;
}

static enum status restore(const struct method_call *call, struct backup_files *files,
                           struct error *err)
{
    struct arena *arena = files->arena;
    const struct session *session = call->session;
    struct data_layout layout;
    OWNED_FD int lock = -1;

    TRY(postgres_require_host(session, err));
    TRY(postgres_require_stopped(session, err));
    TRY(postgres_lock_files_clear(session, call->deadline_ns, err));
    TRY(check_mounted(session, err));
    TRY(unblock(session, err));
    TRY(postgres_files_parents(arena, session, err));
    TRY(postgres_files_lock(session, call->deadline_ns, &lock, err));
    TRY(data_layout_read(arena, session, &layout, err));
    TRY(check_empty(&layout, err));
    return fetch(call, &layout, files, err);
}

enum status postgres_restore(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct backup_files files = {
        .arena = arena, .session = call->session, .deadline_ns = call->deadline_ns};

    if (restore(call, &files, err) != STATUS_OK)
        return error_context(err, "could not restore %s", call->session->node);
    *ret_result = JSON_OF(postgres_restore_reply, .unchecked = files.unchecked);
    return STATUS_OK;
}
