/* SPDX-License-Identifier: MIT */
/*
 * archive.trial: can this member come back from the archive? It is the restore of archive.restore,
 * but with all that postgres.restore would use: its command, the server's own restore_command and
 * environment, and only the files that an erase leaves (trial_view.c).
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/statvfs.h>

#include "agents/archive/archive_methods.h"
#include "agents/archive/scratch.h"
#include "agents/archive/trial_view.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/pg/pg_processes.h"

enum { MIB = 1024 * 1024 };

const char *archive_trial_beside_data(struct arena *arena, const struct session *session)
{
    return tree_path(arena, tree_parent(arena, tree_resolved(arena, session->database.data)),
                     "ordeal-trial");
}

/* With a reserve, since a running server may need that volume. */
static enum status choose_place(const struct archive_trial_request *request,
                                struct trial_view *view, struct error *err)
{
    struct arena *arena = view->layout.arena;
    const char *places[] = {tree_resolved(arena, request->folder),
                            archive_trial_beside_data(arena, view->layout.session)};
    int64_t needed = request->bytes / 4 * 5;
    struct statvfs volume;

    for (size_t i = 0; i < countof(places); i++) {
        view->copy = places[i];
        if (!path_is_within(view->copy, view->layout.data) &&
            statvfs(tree_parent(arena, view->copy), &volume) == 0 &&
            (int64_t) volume.f_bavail * (int64_t) volume.f_frsize >= needed) {
            view->reserve_bytes = needed - request->bytes;
            return STATUS_OK;
        }
    }
    error_set(err, STATUS_REFUSED, "neither %s nor %s has %" PRId64 " MiB free",
              tree_parent(arena, places[0]), tree_parent(arena, places[1]), needed / MIB);
    error_hint(err, "Set \"archive: scratch\" to a volume with room for all data.");
    return STATUS_REFUSED;
}

/* pgBackRest insists on the data directory as its working directory. */
static const char *restore_command(struct arena *arena, const struct method_call *call,
                                   const char *own)
{
    const struct archive_trial_request *request = call->request;

    return arena_printf(arena, "cd %s || exit; %s",
                        quote_command_word(arena, call->session->database.data),
                        own[0] != '\0' ? own : request->restore_command);
}

static struct texts preloaded(struct arena *arena, const char *setting)
{
    char *rest = arena_strdup(arena, setting);
    struct texts names = {0};

    for (const char *name; (name = strsep(&rest, ", \"")) != NULL;)
        if (name[0] != '\0')
            LIST_ADD(arena, names, name);
    return names;
}

/*
 * The archivers' working directories must not be the server's: a restore empties the spool. WAL-G
 * renames what it has prefetched into pg_wal. This process is the job's.
 */
static enum status set_environment(struct trial_view *view, struct error *err)
{
    struct arena *arena = view->layout.arena;
    const char *annex = scratch_annex(arena, view->copy);
    const char *const own[][2] = {
        {"PGBACKREST_SPOOL_PATH", annex},
        {"PGBACKREST_LOCK_PATH", annex},
        {"WALG_PREFETCH_DIR", tree_path(arena, view->layout.data, "pg_wal")},
        {"NOTIFY_SOCKET", ""}}; /* systemd must not hear from the copy */
    const char **all = process_environment(arena, pg_postmaster(view->layout.data));

    for (size_t i = 0; i < countof(own); i++) {
        const char *setting = arena_printf(arena, "%s=%s", own[i][0], own[i][1]);

        if (setenv(own[i][0], own[i][1], 1) != 0)
            return error_system(err, "could not set environment variable %s", own[i][0]);
        for (const char **entry = all; *entry != NULL; entry++)
            if (strncmp(*entry, setting, strlen(own[i][0]) + 1) == 0)
                *entry = setting;
    }
    view->environment = all;
    return STATUS_OK;
}

enum status archive_trial(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_trial_request *request = call->request;
    struct trial_view view = {.erased = request->erased,
                              .fetch = {request->restore_command, request->missing}};
    struct method_call inner = *call;
    OWNED_JSON json_t *restored = NULL;
    const char *own = "", *libraries = "";

    if (!call->session->is_database)
        return error_set(err, STATUS_UNSUPPORTED, "%s is not a database node", call->session->node);
    TRY(data_layout_read(arena, call->session, &view.layout, err));
    TRY(postgres_stopped_ask(arena, call->session, "restore_command", call->deadline_ns, &own,
                             err));
    TRY(postgres_stopped_ask(arena, call->session, "shared_preload_libraries", call->deadline_ns,
                             &libraries, err));
    TRY(choose_place(request, &view, err));
    TRY(set_environment(&view, err));
    inner.request = &(struct archive_restore_request){
        .argv = request->argv,
        .data = view.copy,
        .restore_command = restore_command(arena, call, own),
        .libraries = request->preload ? preloaded(arena, libraries) : (struct texts){0},
        .last_segment = request->last_segment,
        .stall_ms = request->stall_ms,
        .within_ms = deadline_left_ms(call->deadline_ns)};
    TRY(archive_restore_in(&inner, &view, &restored, err));
    const struct archive_restore_reply *reply = REPLY_OF(arena, archive_restore, restored);
    *ret_result =
        JSON_OF(archive_trial_reply, .history = {reply->history.count, reply->history.items},
                .unchecked = reply->unchecked, .archiver_error = reply->archiver_error,
                .blocks = values_int(reply->source, "blocks").value);
    return STATUS_OK;
}
