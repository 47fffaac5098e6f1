/* SPDX-License-Identifier: MIT */
/*
 * The member that a run has stopped instead of erasing it. A file in its data directory marks it,
 * so that `ordeal recover` finds it without the run's journal, and an erase or a rebuild takes the
 * mark away with the data.
 */
#include "agents/postgres/postgres_kept.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_lock_files.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"

static const char mark[] = "ordeal-last-copy";

static const char *in_data(struct arena *arena, const struct session *session, const char *name)
{
    return arena_printf(arena, "%s/%s", session->database.data, name);
}

uint32_t postgres_kept_timeline(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *own = postgres_incarnation(session);
    char line[128], *rest;

    if (own == NULL || !postgres_file_line(in_data(arena, session, mark), 1, line, sizeof line))
        return 0;
    uint32_t timeline = (uint32_t) strtoul(line, &rest, 10);
    /* A base backup copies the mark of a server that was started by hand. */
    return strcmp(rest + strspn(rest, " "), json_string_value(own)) == 0 ? timeline : 0;
}

void postgres_kept_unmark(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();

    unlink(in_data(arena, session, mark));
}

enum status postgres_keep(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_keep_request *request = call->request;
    OWNED_JSON json_t *fenced = NULL, *own = postgres_incarnation(call->session);

    if (own == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s has no data to keep", call->session->node);
    const char *text =
        arena_printf(arena, "%u %s\nRun %s has kept this copy. See `ordeal recover`.\n",
                     (unsigned) request->timeline, json_string_value(own), request->run);
    int64_t f0_ns = clock_boot_ns();
    TRY(postgres_fence(call, &fenced, err));
    int64_t f1_ns = clock_boot_ns();
    TRY(postgres_write_file(call->session, in_data(arena, call->session, mark), text, strlen(text),
                            err));
    *ret_result = JSON_OF(postgres_keep_reply, .f0_ns = f0_ns, .f1_ns = f1_ns);
    return STATUS_OK;
}

/*
 * The archive may be damaged, so it is asked only which timelines exist: the failed restore may
 * have added one. Single-user mode takes the settings without a change to any file.
 */
static enum status replay(struct arena *arena, const struct method_call *call, struct error *err)
{
    const struct postgres_promote_kept_request *request = call->request;
    const struct session *session = call->session;
    const char *own =
        postgres_stopped_setting(arena, session, "restore_command", call->deadline_ns);
    const char *const argv[] = {
        postgres_program(arena, session, "postgres"),
        "--single",
        "-D",
        session->database.data,
        postgres_stopped_config_option(arena, session),
        "--hot-standby=off",
        "--recovery-min-apply-delay=0",
        arena_printf(arena, "--recovery-target-timeline=%u", (unsigned) request->timeline),
        arena_printf(arena, "--restore-command=f=%%f; [ ${f#*.} = history ] && (%s\n) || exit 1",
                     own[0] != '\0' ? own : request->restore_command),
        "template1",
        NULL};

    work_begin("replaying its WAL", 0, NULL);
    work_follow(getpid());
    return postgres_run(session, argv, NULL, call->deadline_ns, NULL, err);
}

enum status postgres_promote_kept(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct session *session = call->session;
    OWNED_FD int lock = -1;

    if (postgres_kept_timeline(session) == 0)
        return error_set(err, STATUS_REFUSED, "no run has kept the data of %s", session->node);
    TRY(postgres_require_stopped(session, err));
    TRY(postgres_lock_files_clear(session, call->deadline_ns, err));
    TRY(postgres_files_lock(session, call->deadline_ns, &lock, err));
    TRY(postgres_write_file(session, in_data(arena, session, "recovery.signal"), "", 0, err));
    unlink(in_data(arena, session, "standby.signal"));
    TRY(replay(arena, call, err));
    *ret_result = json_object();
    return STATUS_OK;
}
