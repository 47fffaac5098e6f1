/* SPDX-License-Identifier: MIT */
/*
 * postgres.restore: the data folder of this node, which is gone, comes back from the archive. It
 * leaves the server stopped; when it is started it reads all WAL that the archive has, and is a
 * primary then.
 *
 * Only an empty place is filled, on a volume that is there: whatever lies in it may be the last
 * copy of something. A marker beside the folder says that what is in it is half a restore.
 */
#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_stopped.h"
#include "faults/disk/disk.h"
#include "faults/settings/auto_conf.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static const char *marker_of(struct arena *arena, const struct session *session)
{
    return arena_printf(arena, "%s.ordeal-restoring", session->database.data);
}

bool postgres_half_restored(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return access(marker_of(arena, session), F_OK) == 0;
}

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

static enum status check_empty(const struct session *session, struct error *err)
{
    const char *data = session->database.data;
    OWNED_DIR DIR *folder = opendir(data);

    if (folder == NULL)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not open %s", data);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return postgres_half_restored(session)
                       ? STATUS_OK
                       : error_set(err, STATUS_REFUSED, "%s is not empty: it contains %s", data,
                                   entry->d_name);
    return STATUS_OK;
}

/* Without one it does not even start to recover; who has none gets it for good. */
static enum status want_command(const struct method_call *call, struct arena *arena,
                                struct error *err)
{
    static const char name[] = "restore_command";
    const char *data = call->session->database.data;
    OWNED_BUFFER struct buffer old = BUFFER(AUTO_CONF_MAX), text = BUFFER(AUTO_CONF_MAX);

    if (postgres_stopped_setting(arena, call->session, name, call->deadline_ns)[0] != '\0')
        return STATUS_OK;
    enum status status = auto_conf_read(data, &old, err);
    auto_conf_replace(buffer_text(&old), name, json_text(call->params, name, ""), &text);
    return status == STATUS_OK ? auto_conf_write(data, &text, err) : status;
}

static enum status fetch(const struct method_call *call, struct arena *arena, struct error *err)
{
    const struct session *session = call->session;
    const char *data = session->database.data, *marker = marker_of(arena, session);
    const char *const *argv = json_argv(arena, json_object_get(call->params, "argv"));
    OWNED_RESULT struct process_result result = {0};
    enum status status = postgres_write_file(session, marker, "", 0, err);

    if (status == STATUS_OK) /* of an attempt that was cut short */
        status = postgres_files_empty(session, data, call->deadline_ns, err);
    if (status == STATUS_OK)
        status = postgres_files_create(session, data, err);
    if (status == STATUS_OK)
        status = postgres_run(session, argv, NULL, call->deadline_ns, &result, err);
    if (status == STATUS_OK)
        status = want_command(call, arena, err);
    if (status == STATUS_OK)
        status = postgres_write_file(session, arena_printf(arena, "%s/recovery.signal", data), "",
                                     0, err);
    if (status == STATUS_OK && unlink(marker) != 0)
        status = error_system(err, "could not remove %s", marker);
    return status;
}

enum status postgres_restore(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct session *session = call->session;
    OWNED_FD int lock = -1;
    enum status status = postgres_require_stopped(session, err);

    if (status == STATUS_OK)
        status = postgres_wait_reaped(session, call->deadline_ns, err);
    if (status == STATUS_OK)
        status = check_mounted(session, err);
    if (status == STATUS_OK)
        status = postgres_files_parents(arena, session, err);
    if (status == STATUS_OK)
        status = postgres_files_lock(session, call->deadline_ns, &lock, err);
    if (status == STATUS_OK)
        status = check_empty(session, err);
    if (status == STATUS_OK)
        status = fetch(call, arena, err);
    if (status != STATUS_OK)
        return error_context(err, "could not restore %s", session->node);
    *ret_result = json_object();
    return STATUS_OK;
}
