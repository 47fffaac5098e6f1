/* SPDX-License-Identifier: MIT */
/*
 * logs.mark and logs.collect: a node's log lines for the time of a run (docs/agent.md).
 *
 * Each source is a job of its own, so that a hung volume costs only the log that is on it. The mark
 * is a file in the spool and survives a reboot; the result is one, too, and is fetched by
 * file.read.
 */
#include <string.h>

#include "agents/core/agent.h"
#include "agents/core/spool.h"
#include "agents/logs/files.h"
#include "agents/logs/journald.h"
#include "agents/logs/kernel.h"
#include "agents/logs/sources.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"

enum { MARK_MS = 3000, COLLECT_MS = 10000, WRITE_MS = 2000 };

static const struct log_kind {
    const char *name;
    void (*find)(const struct session *session, json_t *source); /* NULL: the kernel */
    bool of_manager;
} kinds[] = {
    {"postgresql", log_source_of_postgresql, false},
    {"patroni", log_source_of_patroni, true},
    {"kernel", NULL, false},
};

/* A job has no agent; it inherits this through the fork. */
static struct tls_files agent_tls;

static void remember_tls(const struct method_call *call)
{
    agent_tls = call->agent->options->files;
}

static const struct log_kind *kind_of(const struct method_call *call, struct error *err)
{
    const char *name = json_text(call->params, "source", "");

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(kinds[i].name, name) == 0)
            return &kinds[i];
    error_set(err, STATUS_INVALID, "source \"%.64s\" is not postgresql, patroni or kernel", name);
    return NULL;
}

static const char *mark_path(struct arena *arena, const struct session *session,
                             const struct log_kind *kind)
{
    return arena_printf(arena, "%s/%s.mark", session->spool, kind->name);
}

/* --- logs.mark ------------------------------------------------------------------------------- */

static enum status mark_daemon(struct arena *arena, const struct method_call *call,
                               const struct log_kind *kind, json_t *mark, struct error *err)
{
    struct log_access access;
    enum status status =
        log_access_init(arena, call->session, call->state_folder, &agent_tls, &access, err);

    if (status != STATUS_OK)
        return status;
    kind->find(call->session, mark);
    json_object_set_new(mark, "positions", log_files_mark(&access, json_object_get(mark, "files")));
    return STATUS_OK;
}

static enum status logs_mark(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *mark = json_pack("{s:I}", "wall_ns", (json_int_t) clock_wall_ns());
    const struct log_kind *kind = kind_of(call, err);
    enum status status = STATUS_OK;

    (void) ret_result;
    if (kind == NULL)
        return STATUS_INVALID;
    if (kind->find == NULL)
        json_object_set_new(mark, "record", kernel_log_mark());
    else if (call->session->is_database)
        status = mark_daemon(arena, call, kind, mark, err);
    return status == STATUS_OK ? json_write_file(mark_path(arena, call->session, kind), mark, err)
                               : status;
}

/* --- logs.collect ---------------------------------------------------------------------------- */

static enum status read_daemon(struct arena *arena, const struct method_call *call,
                               const struct log_kind *kind, json_t *mark, struct excerpt *excerpt,
                               struct error *err)
{
    int64_t since_ns = json_number(mark, "wall_ns", 0);
    const char *unit = json_text(mark, "unit", NULL);
    json_t *files = json_object_get(mark, "files");
    struct log_access access;

    if (!log_source_is_known(mark))
        return error_set(err, STATUS_NOT_FOUND,
                         "no log file or systemd unit was found; set logs.%s in the topology",
                         kind->name);
    enum status status =
        log_access_init(arena, call->session, call->state_folder, &agent_tls, &access, err);
    if (status != STATUS_OK)
        return status;
    if (files != NULL)
        return log_files_read(&access, files, json_object_get(mark, "positions"), since_ns, excerpt,
                              err);
    status = log_access_unit(unit, json_text(mark, "own_unit", NULL), err);
    if (status != STATUS_OK)
        return status;
    return journald_read(arena_printf(arena, "--unit=%s", unit), since_ns,
                         call->deadline_ns - WRITE_MS * NS_PER_MS, excerpt, err);
}

static enum status write_log(struct arena *arena, const struct session *session,
                             const struct log_kind *kind, struct excerpt *excerpt,
                             json_t **ret_result, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(EXCERPT_MAX_BYTES);
    const char *name = arena_printf(arena, "%s-%s.log", session->node, kind->name);
    const char *path = arena_printf(arena, "%s/%s", session->spool, name);
    enum status status = spool_check_name(name, err);

    if (status != STATUS_OK)
        return status;
    OWNED_FILE FILE *file = fopen(path, "we");
    if (file == NULL)
        return error_system(err, "could not create %s", path);
    excerpt_finish(excerpt, &text);
    redact_write(buffer_text(&text), text.length, session_secrets(arena, session), file);
    if (fflush(file) != 0 || ferror(file))
        return error_system(err, "could not write %s", path);
    *ret_result =
        json_pack("{s:s, s:I}", "file", name, "cut_bytes", (json_int_t) excerpt->cut_bytes);
    return STATUS_OK;
}

/* The result has no "file" when the node has no such daemon. */
static enum status logs_collect(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_EXCERPT struct excerpt excerpt = EXCERPT;
    OWNED_JSON json_t *mark = NULL;
    const struct session *session = call->session;
    const struct log_kind *kind = kind_of(call, err);

    if (kind == NULL)
        return STATUS_INVALID;
    if (kind->find != NULL && !session->is_database)
        return STATUS_OK;
    enum status status = json_read_file(mark_path(arena, session, kind), &mark, err);
    if (status != STATUS_OK)
        return error_context(err, "the log position at the start of the run is not known");
    if (kind->find != NULL)
        kind->find(session, mark); /* it may write elsewhere since a restart */
    if (kind->of_manager && session->ha.process == NULL && !log_source_is_known(mark))
        return STATUS_OK;
    status = kind->find != NULL
                 ? read_daemon(arena, call, kind, mark, &excerpt, err)
                 : kernel_log_read(json_object_get(mark, "record"), json_number(mark, "wall_ns", 0),
                                   call->deadline_ns - WRITE_MS * NS_PER_MS, &excerpt, err);
    return status == STATUS_OK ? write_log(arena, session, kind, &excerpt, ret_result, err)
                               : status;
}

static const struct method_param params[] = {{"run", 's', true}, {"source", 's', true}, {0}};

const struct method log_methods[] = {
    {.name = "logs.mark",
     .job = true,
     .timeout_ms = MARK_MS,
     .params = params,
     .call = logs_mark,
     .before = remember_tls},
    {.name = "logs.collect",
     .job = true,
     .timeout_ms = COLLECT_MS,
     .params = params,
     .call = logs_collect,
     .before = remember_tls},
    {0},
};
