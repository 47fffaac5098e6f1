/* SPDX-License-Identifier: MIT */
/*
 * The member that a run has stopped instead of erasing it. A file in its data directory marks it,
 * so that `ordeal recover` finds it without the run's journal. The same file with timeline 0 marks
 * a restore that may be given up for it. A mark is void once a server has run on that data,
 * however it was started, and an erase or a rebuild takes it away with the data.
 */
#include "agents/postgres/postgres_kept.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_lock_files.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/os/work.h"
#include "lib/protocol/kept_copy.h"

static const char mark[] = "ordeal-last-copy";

static const char *in_data(struct arena *arena, const struct session *session, const char *name)
{
    return arena_printf(arena, "%s/%s", session->database.data, name);
}

/* ---- the mark ---- */

/* 0 if there is no such file. */
static int64_t modified_ns(const struct session *session, const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct stat info;

    if (lstat(in_data(arena, session, name), &info) != 0)
        return 0;
    return info.st_mtim.tv_sec * NS_PER_SECOND + info.st_mtim.tv_nsec;
}

/* Each postmaster writes postmaster.opts as it starts; single-user mode does not. */
struct opt_int postgres_kept_timeline(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *own = postgres_incarnation(session);
    char line[128], *rest;

    if (own == NULL || !postgres_file_line(in_data(arena, session, mark), 1, line, sizeof line) ||
        modified_ns(session, "postmaster.opts") > modified_ns(session, mark))
        return (struct opt_int){0};
    uint32_t timeline = (uint32_t) strtoul(line, &rest, 10);
    /* A base backup copies the mark of a server that was started by hand. */
    if (strcmp(rest + strspn(rest, " "), json_string_value(own)) != 0)
        return (struct opt_int){0};
    return (struct opt_int) KNOWN(timeline);
}

int64_t postgres_kept_since(const struct session *session)
{
    return postgres_kept_timeline(session).known ? modified_ns(session, mark) / NS_PER_SECOND
                                                 : time(NULL);
}

enum status postgres_kept_mark(const struct session *session, uint32_t timeline, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *own = postgres_incarnation(session);

    if (own == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s has no data to keep", session->node);
    const char *text =
        arena_printf(arena, "%u %s\nRun %s has %s this data. See `ordeal recover`.\n", timeline,
                     json_string_value(own), session->run, timeline > 0 ? "kept" : "restored");
    return postgres_write_file(session, in_data(arena, session, mark), text, strlen(text), err);
}

void postgres_kept_unmark(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();

    unlink(in_data(arena, session, mark));
}

enum status postgres_keep(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct postgres_keep_request *request = call->request;
    OWNED_JSON json_t *fenced = NULL;
    int64_t f0_ns = clock_boot_ns();

    TRY(postgres_fence(call, &fenced, err));
    int64_t f1_ns = clock_boot_ns();
    KILL_POINT("before-mark");
    TRY(postgres_kept_mark(call->session, (uint32_t) request->timeline, err));
    *ret_result = JSON_OF(postgres_keep_reply, .f0_ns = f0_ns, .f1_ns = f1_ns);
    return STATUS_OK;
}

/* ---- the copy; see copy/set_aside.c ---- */

const char *postgres_kept_path(struct arena *arena, const struct session *session)
{
    const char *data = path_resolved(arena, session->database.data);

    return arena_printf(arena, "%s" KEPT_COPY_SUFFIX, data);
}

enum status postgres_kept_description(struct arena *arena, const char *path,
                                      struct kept_description *ret_description, struct error *err)
{
    enum { DESCRIPTION_MAX = 65536 };
    const char *file = arena_printf(arena, "%s/" KEPT_COPY_DESCRIPTION, path);
    char *line = arena_alloc(arena, DESCRIPTION_MAX);
    json_t *json =
        postgres_file_line(file, 1, line, DESCRIPTION_MAX) ? json_loads(line, 0, NULL) : NULL;

    if (json == NULL)
        return error_set(err, STATUS_FAILED, "%s is missing or unreadable", file);
    return schema_load(arena, kept_description_schema(), json_own(arena, json), file, false,
                       ret_description, err);
}

json_t *postgres_kept_copy(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = postgres_kept_path(arena, session);
    struct kept_description found = {0};

    if (!kept_copy_is_at(path))
        return NULL;
    if (postgres_kept_description(arena, path, &found, NULL) != STATUS_OK)
        return JSON_OF(server_copy, .path = path);
    return JSON_OF(server_copy, .path = path, .bytes = KNOWN(found.bytes),
                   .age_s = KNOWN(MAX(time(NULL) - found.stopped_s, 0)));
}

/* ---- the start from it ---- */

/*
 * The archive may be damaged, so it is asked only which timelines exist: the failed restore may
 * have added one. Single-user mode takes the settings without a change to any file.
 */
static enum status replay(struct arena *arena, const struct method_call *call, uint32_t timeline,
                          struct error *err)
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
        arena_printf(arena, "--recovery-target-timeline=%u", timeline),
        arena_printf(arena, "--restore-command=f=%%f; [ ${f#*.} = history ] && (%s\n) || exit 1",
                     own[0] != '\0' ? own : request->restore_command),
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
    const char *folder = in_data(arena, session, "pg_wal/archive_status");
    OWNED_DIR DIR *directory = opendir(folder);

    for (const struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;) {
        const char *done = arena_printf(arena, "%.*s.partial.done",
                                        (int) strcspn(entry->d_name, "."), entry->d_name);

        if (fnmatch("*.partial.ready", entry->d_name, 0) == 0 &&
            renameat(dirfd(directory), entry->d_name, dirfd(directory), done) != 0)
            return error_system(err, "could not rename %s/%s", folder, entry->d_name);
    }
    return STATUS_OK;
}

enum status postgres_promote_kept(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_promote_kept_request *request = call->request;
    const struct session *session = call->session;
    uint32_t timeline = (uint32_t) request->timeline;
    OWNED_FD int lock = -1;

    if (!request->from_copy && postgres_kept_timeline(session).value == 0)
        return error_set(err, STATUS_REFUSED, "no run has kept the data of %s", session->node);
    TRY(postgres_require_stopped(session, err));
    TRY(postgres_lock_files_clear(session, call->deadline_ns, err));
    TRY(postgres_files_lock(session, call->deadline_ns, &lock, err));
    if (request->from_copy) {
        TRY(postgres_bring_back(call, &timeline, err));
        TRY(postgres_kept_mark(session, timeline, err));
    }
    TRY(postgres_write_file(session, in_data(arena, session, "recovery.signal"), "", 0, err));
    unlink(in_data(arena, session, "standby.signal"));
    TRY(replay(arena, call, timeline, err));
    TRY(skip_partial_segments(arena, session, err));
    *ret_result = json_object();
    return STATUS_OK;
}
