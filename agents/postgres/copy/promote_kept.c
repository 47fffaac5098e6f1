/* SPDX-License-Identifier: MIT */
/* postgres.promote-kept: the data that a run has kept begins a timeline that nothing has used. */
#include <fnmatch.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/copy/wal_fetch.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_kept.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_lock_files.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"

/* The failed restore may have added a timeline, which the archive or only a member has. */
static enum status find_newest(const struct method_call *call, uint32_t timeline,
                               uint32_t *ret_newest, struct error *err)
{
    const struct postgres_promote_kept_request *request = call->request;
    const struct fetch_command command = {request->restore_command, request->missing};

    *ret_newest = MAX(timeline, (uint32_t) request->used.value);
    if (wal_fetch_histories(call->session, command, call->deadline_ns, ret_newest, err) ==
        STATUS_OK)
        return STATUS_OK;
    error_hint(err, "Make the archive readable, or create an empty one if it is lost. Then repeat "
                    "the command. The kept data is unchanged.");
    return err->code;
}

/* An unreadable archive must not cost the member its data. pgBackRest needs a control file. */
static enum status bring_back(struct arena *arena, const struct method_call *call,
                              uint32_t *ret_timeline, struct error *err)
{
    struct postgres_control control;
    uint32_t newest = 0;

    if (!postgres_half_restored(call->session) &&
        postgres_control(arena, call->session, call->deadline_ns, &control, NULL) == STATUS_OK)
        TRY(find_newest(call, control.timeline, &newest, err));
    TRY(postgres_bring_back(call, ret_timeline, err));
    return postgres_kept_mark(call->session, *ret_timeline, err);
}

/*
 * The archive may be damaged, so this restore_command only says which later timelines exist.
 * Single-user mode takes the settings without a change to any file.
 */
static enum status replay(struct arena *arena, const struct method_call *call, uint32_t timeline,
                          uint32_t newest, struct error *err)
{
    const struct session *session = call->session;
    const char *const argv[] = {
        postgres_program(arena, session, "postgres"),
        "--single",
        "-D",
        session->database.data,
        postgres_stopped_config_option(arena, session),
        "--hot-standby=off",
        "--recovery-min-apply-delay=0",
        arena_printf(arena, "--recovery-target-timeline=%u", timeline),
        arena_printf(arena,
                     "--restore-command=f=%%f; t=0x${f%%%%.history};"
                     " [ ${#f} = 16 ] && [ $(($t > %u && $t <= %u)) = 1 ] && : >%%p",
                     timeline, newest),
        "template1",
        NULL};

    work_begin("replaying its WAL", 0, NULL);
    work_follow(getpid());
    return postgres_run(session, argv, NULL, call->deadline_ns, NULL, err);
}

/*
 * The restore may have archived a .partial file of the same name, with less WAL. An archiver that
 * refuses to overwrite it would stand still for good. The new timeline's first segment has that
 * WAL.
 */
static enum status skip_partial_segments(struct arena *arena, const struct session *session,
                                         struct error *err)
{
    const char *folder = tree_path(arena, session->database.data, "pg_wal/archive_status");
    OWNED_ACTING struct acting acting = {0};
    const char *const *name;

    TRY(acting_begin(session, &acting, err));
    TRY(tree_list(arena, folder, &name, err));
    for (; *name != NULL; name++)
        if (fnmatch("*.partial.ready", *name, 0) == 0)
            TRY(tree_move(tree_path(arena, folder, *name),
                          arena_printf(arena, "%s/%.*s.partial.done", folder,
                                       (int) strcspn(*name, "."), *name),
                          err));
    return STATUS_OK;
}

enum status postgres_promote_kept(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_promote_kept_request *request = call->request;
    const struct session *session = call->session;
    uint32_t timeline = (uint32_t) request->timeline, newest = 0;
    OWNED_FD int lock = -1;

    if (!request->from_copy && postgres_kept_timeline(session).value == 0)
        return error_set(err, STATUS_REFUSED, "no run has kept the data of %s", session->node);
    TRY(postgres_require_stopped(session, err));
    TRY(postgres_lock_files_clear(session, call->deadline_ns, err));
    TRY(postgres_files_lock(session, call->deadline_ns, &lock, err));
    if (request->from_copy)
        TRY(bring_back(arena, call, &timeline, err));
    TRY(find_newest(call, timeline, &newest, err));
    TRY(postgres_write_file(session, tree_path(arena, session->database.data, "recovery.signal"),
                            "", 0, err));
    unlink(tree_path(arena, session->database.data, "standby.signal"));
    TRY(replay(arena, call, timeline, newest, err));
    TRY(skip_partial_segments(arena, session, err));
    *ret_result = json_object();
    return STATUS_OK;
}
