/* SPDX-License-Identifier: MIT */
/*
 * The member that a run has stopped instead of erasing it. A file in its data directory marks it,
 * so that `ordeal recover` finds it without the run's journal. The same file with timeline 0 marks
 * a restore that may be given up for it. A mark is void once a server has run on that data,
 * however it was started, and an erase or a rebuild takes it away with the data.
 */
#include "agents/postgres/postgres_kept.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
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
    const char *own = postgres_incarnation(arena, session);
    char line[128], *rest;

    if (own == NULL || !postgres_file_line(in_data(arena, session, mark), 1, line, sizeof line) ||
        modified_ns(session, "postmaster.opts") > modified_ns(session, mark))
        return (struct opt_int){0};
    uint32_t timeline = (uint32_t) strtoul(line, &rest, 10);
    /* A base backup copies the mark of a server that was started by hand. */
    if (strcmp(rest + strspn(rest, " "), own) != 0)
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
    const char *own = postgres_incarnation(arena, session);

    if (own == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s has no data to keep", session->node);
    const char *text =
        arena_printf(arena, "%u %s\nRun %s has %s this data. See `ordeal recover`.\n", timeline,
                     own, session->run, timeline > 0 ? "kept" : "restored");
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

const struct server_copy *postgres_kept_copy(struct arena *arena, const struct session *session)
{
    struct server_copy *copy = arena_alloc(arena, sizeof *copy);
    struct kept_description found = {0};

    copy->path = postgres_kept_path(arena, session);
    if (!kept_copy_is_at(copy->path))
        return NULL;
    if (postgres_kept_description(arena, copy->path, &found, NULL) == STATUS_OK) {
        copy->bytes = (struct opt_int) KNOWN(found.bytes);
        copy->age_s = (struct opt_int) KNOWN(MAX(time(NULL) - found.stopped_s, 0));
    }
    return copy;
}
