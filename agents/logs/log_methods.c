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
#include "agents/core/policy.h"
#include "agents/core/spool.h"
#include "agents/logs/files.h"
#include "agents/logs/follower.h"
#include "agents/logs/journald.h"
#include "agents/logs/kernel.h"
#include "agents/logs/sources.h"
#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/work.h"

enum { MARK_MS = 3000, COLLECT_MS = 10000, WRITE_MS = 2000 };

struct log {
    const char *name, *mark_path, *policy;
    bool of_kernel, of_manager, of_dcs; /* else of PostgreSQL */
};

/* A job has no agent; it inherits this through the fork. */
static struct tls_files agent_tls;

static void remember_tls(const struct method_call *call)
{
    agent_tls = call->agent->options->files;
}

static enum status find_log(struct arena *arena, const struct session *session, const char *name,
                            struct log *log, struct error *err)
{
    *log = (struct log){.name = name,
                        .mark_path = arena_printf(arena, "%s/%s.mark", session->spool, name),
                        .of_kernel = strcmp(name, "kernel") == 0,
                        .of_dcs = strcmp(name, "etcd") == 0,
                        .of_manager = node_manager_find(name)->name != NULL};
    if (log->of_kernel || log->of_manager || log->of_dcs || strcmp(name, "postgresql") == 0)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "source \"%.64s\" is not postgresql, %s, etcd or kernel",
                     name, manager_list(arena, false));
}

static void locate(const struct session *session, const struct log *log, json_t *mark)
{
    if (log->of_dcs)
        log_source_of_etcd(mark);
    else if (log->of_manager)
        log_source_of_manager(session, log->name, mark);
    else
        log_source_of_postgresql(session, mark);
}

/* --- logs.mark ------------------------------------------------------------------------------- */

static void before_mark(const struct method_call *call)
{
    const struct logs_mark_request *request = call->request;

    remember_tls(call);
    if (strcmp(request->source, "postgresql") == 0)
        log_follower_start(call->agent);
}

static enum status logs_mark(const struct method_call *call, json_t **, struct error *err)
{
    const struct logs_mark_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *mark = json_pack("{s:I}", "wall_ns", (json_int_t) clock_wall_ns());
    struct log_access access;
    struct log log;

    TRY(find_log(arena, call->session, request->source, &log, err));
    if (log.of_kernel) {
        json_object_set_new(mark, "record", kernel_log_mark());
    } else if (call->session->is_database || log.of_dcs) {
        TRY(log_access_init(arena, call->session, call->state_folder, &agent_tls, &access, err));
        locate(call->session, &log, mark);
        const char *data =
            log.of_manager || log.of_dcs ? NULL : log_follower_data(arena, call->session, mark);
        log_files_mark(&(struct log_reader){.access = &access, .data = data}, mark);
    }
    return json_write_file(log.mark_path, mark, err);
}

/* --- logs.collect ---------------------------------------------------------------------------- */

static enum status read_files(const struct log_access *access, const struct session *session,
                              const struct log *log, json_t *mark, struct excerpt *excerpt,
                              struct error *err)
{
    const struct log_reader reader = {.access = access,
                                      .data = log->of_manager || log->of_dcs
                                                  ? NULL
                                                  : log_follower_data(access->arena, session, mark),
                                      .take = log_part_to_excerpt,
                                      .argument = excerpt};
    struct error problem = {0};

    log_follower_read(session, mark, excerpt);
    if (log_files_read(&reader, mark, &problem) == STATUS_OK)
        return STATUS_OK;
    if (excerpt->read_bytes == 0)
        return error_set(err, problem.code, "%s", problem.message);
    excerpt_note(excerpt, "%s; later lines may be missing", problem.message);
    return STATUS_OK;
}

static enum status read_daemon(struct arena *arena, const struct method_call *call,
                               const struct log *log, json_t *mark, struct excerpt *excerpt,
                               struct error *err)
{
    int64_t since_ns = json_number(mark, "wall_ns", 0);
    const char *unit = json_text(mark, "unit", NULL);
    json_t *files = json_object_get(mark, "files");
    struct log_access access;

    if (!log_source_is_known(mark))
        return error_set(err, STATUS_NOT_FOUND,
                         "no log file or systemd unit was found; add logs.%s to the topology",
                         log->name);
    TRY(log_access_init(arena, call->session, call->state_folder, &agent_tls, &access, err));
    if (files != NULL)
        TRY(read_files(&access, call->session, log, mark, excerpt, err));
    if (unit == NULL)
        return STATUS_OK;
    enum status status = log_access_unit(unit, json_text(mark, "own_unit", NULL), err);
    if (status == STATUS_OK)
        status = journald_read(arena_printf(arena, "--unit=%s", unit), since_ns,
                               call->deadline_ns - WRITE_MS * NS_PER_MS, excerpt, err);
    if (status == STATUS_OK || files == NULL)
        return status;
    excerpt_note(excerpt, "the journal of %s is missing: %s", unit, err->message);
    return STATUS_OK;
}

static enum status write_log(struct arena *arena, const struct session *session,
                             const struct log *log, struct excerpt *excerpt, json_t **ret_result,
                             struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(EXCERPT_MAX_BYTES);
    const char *name = arena_printf(arena, "%s-%s.log", session->node, log->name);
    const char *path = arena_printf(arena, "%s/%s", session->spool, name);

    TRY(spool_check_name(name, err));
    OWNED_FILE FILE *file = fopen(path, "we");
    if (file == NULL)
        return error_system(err, "could not create %s", path);
    excerpt_finish(excerpt, &text);
    redact_write(buffer_text(&text), text.length, session_secrets(arena, session), file);
    if (fflush(file) != 0 || ferror(file))
        return error_system(err, "could not write %s", path);
    *ret_result = JSON_OF(logs_collect_reply, .file = name, .policy = log->policy,
                          .cut_bytes = KNOWN((int64_t) excerpt->cut_bytes));
    return STATUS_OK;
}

/* The result has no "file" when the node has no such daemon, or it logs to a container engine. */
static enum status logs_collect(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_EXCERPT struct excerpt excerpt = EXCERPT;
    OWNED_JSON json_t *mark = NULL;
    const struct session *session = call->session;
    const struct logs_collect_request *request = call->request;
    struct log log;
    struct policy policy;

    TRY(find_log(arena, session, request->source, &log, err));
    if (!log.of_kernel && !log.of_dcs && !session->is_database)
        return STATUS_OK;
    TRY(policy_load(arena, call->state_folder, &policy, err));
    log.policy = policy.logs;
    if (strcmp(log.policy, POLICY_LOGS_NOTHING) == 0) {
        *ret_result = JSON_OF(logs_collect_reply, .policy = log.policy);
        return STATUS_OK;
    }
    if (!log.of_kernel && strcmp(log.policy, POLICY_LOGS_EVERYTHING) != 0) {
        excerpt.filter = arena_alloc(arena, sizeof *excerpt.filter);
        excerpt.filter->of_manager = log.of_manager;
        excerpt.filter->of_dcs = log.of_dcs;
    }
    if (json_read_file(log.mark_path, &mark, err) != STATUS_OK)
        return error_context(err, "the log position at the start of the run is not known");
    work_begin(arena_printf(arena, "reading the %s log", log.name), 0, NULL);
    if (log.of_kernel) {
        TRY(kernel_log_read(json_object_get(mark, "record"), json_number(mark, "wall_ns", 0),
                            call->deadline_ns - WRITE_MS * NS_PER_MS, &excerpt, err));
    } else {
        locate(session, &log, mark); /* it may write elsewhere since a restart */
        if (log.of_dcs && !log_source_is_known(mark))
            return error_set(err, STATUS_NOT_FOUND,
                             "no etcd runs there that logs to a file or to the journal");
        if (log.of_manager &&
            (node_manager_find(log.name) != node_manager_find(session->ha.process) ||
             session->database.container_data != NULL) &&
            !log_source_is_known(mark))
            return STATUS_OK;
        TRY(read_daemon(arena, call, &log, mark, &excerpt, err));
    }
    return write_log(arena, session, &log, &excerpt, ret_result, err);
}

const struct method log_methods[] = {
    {.name = "logs.mark", .timeout_ms = MARK_MS, .call = logs_mark, .before = before_mark},
    {.name = "logs.collect",
     .timeout_ms = COLLECT_MS,
     .call = logs_collect,
     .before = remember_tls},
    {0},
};
