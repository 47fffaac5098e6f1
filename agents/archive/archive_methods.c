/* SPDX-License-Identifier: MIT */
#include "agents/archive/archive_methods.h"

#include <poll.h>
#include <string.h>

#include "agents/archive/backup_service.h"
#include "agents/archive/scratch.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { MINUTE = 60000, HOUR = 60 * MINUTE, BUSY_MS = 1000, BACKLOG_POLL_MS = 200 };
enum { TIMELINE_DIGITS = 8 };

/* One short text, as that member of the result. */
static enum status ask_server(const struct method_call *call, const char *member, const char *sql,
                              json_t **ret_result, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    char answer[64] = "";
    enum status status =
        postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = pg_query_text(connection, sql, call->deadline_ns, answer, sizeof answer, err);
    if (status == STATUS_OK)
        *ret_result = json_pack("{s:s}", member, answer);
    return status;
}

enum status archive_switch(const struct method_call *call, json_t **ret_result, struct error *err)
{
    return ask_server(call, "lsn", "SELECT pg_switch_wal()", ret_result, err);
}

/* The oldest segment that waits to be archived; "" when none does. */
static enum status oldest_waiting(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    return ask_server(call, "oldest",
                      "SELECT coalesce((SELECT left(name, 24) FROM pg_ls_archive_statusdir()"
                      " WHERE name ~ '^[0-9A-F]{24}[.]ready$'"
                      " ORDER BY substr(name, 9) COLLATE \"C\" LIMIT 1), '')",
                      ret_result, err);
}

static bool waits_up_to(const json_t *result, const char *last)
{
    const char *oldest = json_text(result, "oldest", "");

    return strlen(oldest) > TIMELINE_DIGITS && strlen(last) > TIMELINE_DIGITS &&
           strcmp(oldest + TIMELINE_DIGITS, last + TIMELINE_DIGITS) <= 0;
}

/* Gives the server `wait_ms` to archive all segments up to `last`. */
static enum status backlog(const struct method_call *call, json_t **ret_result, struct error *err)
{
    int64_t until_ns = deadline_in_ms(json_number(call->params, "wait_ms", 0));

    for (;;) {
        enum status status = oldest_waiting(call, ret_result, err);
        if (status != STATUS_OK || deadline_passed(until_ns) ||
            !waits_up_to(*ret_result, json_text(call->params, "last", "")))
            return status;
        json_decref(*ret_result);
        *ret_result = NULL;
        poll(NULL, 0, BACKLOG_POLL_MS);
    }
}

/* Somebody else's may be on its way: there is one at a time. */
static enum status make_backup(const struct method_call *call, const char *const *argv,
                               struct process_result *result, struct error *err)
{
    int64_t busy = json_number(call->params, "busy", 0);

    for (;;) {
        enum status status =
            postgres_run(call->session, argv, NULL, call->deadline_ns, result, err);
        if (status == STATUS_PROTOCOL && result->output.overflow)
            return STATUS_OK; /* an archiver may log a line for each file */
        if (status != STATUS_FAILED || busy == 0 || result->exit_code != busy ||
            deadline_passed(call->deadline_ns))
            return status;
        process_result_done(result);
        poll(NULL, 0, BUSY_MS); /* the pace of asking */
    }
}

enum status archive_backup(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    int64_t begun_ns = clock_boot_ns();
    enum status status = backup_service_begin(call->session, err);

    if (status == STATUS_OK)
        status = make_backup(call, json_argv(arena, json_object_get(call->params, "argv")), &result,
                             err);
    backup_service_end(call->session);
    if (status != STATUS_OK)
        return error_context(err, "could not take a base backup of %s", call->session->node);
    *ret_result =
        json_pack("{s:I}", "took_ms", (json_int_t) ((clock_boot_ns() - begun_ns) / NS_PER_MS));
    return STATUS_OK;
}

/* What it prints, as it is. */
static enum status ask_archiver(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    enum status status =
        postgres_run(call->session, json_argv(arena, json_object_get(call->params, "argv")), NULL,
                     call->deadline_ns, &result, err);

    if (status != STATUS_OK)
        return error_context(err, "could not query the archiver");
    *ret_result = json_pack("{s:s}", "text", buffer_text(&result.output));
    return *ret_result != NULL
               ? STATUS_OK
               : error_set(err, STATUS_PROTOCOL, "the archiver's output is not valid text");
}

/*
 * What a job of ours has left that was killed at its deadline, or had no time to tidy up.
 */
static enum status clean(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const char *folder = json_text(call->params, "folder", ""), *name = strrchr(folder, '/');
    struct error failed = {0};

    if (name == NULL || strncmp(name, "/ordeal-", 8) != 0)
        return error_set(err, STATUS_INVALID,
                         "archive.clean: directory %s was not created by Ordeal", folder);
    while (scratch_remove(call->session, folder, call->deadline_ns, &failed) != STATUS_OK)
        if (!postgres_wait_turn(call->deadline_ns)) {
            *err = failed;
            return failed.code;
        }
    *ret_result = json_object();
    return STATUS_OK;
}

static const struct method_param clean_params[] = {
    {"run", 's', true}, {"folder", 's', true}, {"timeout_ms", 'i', false}, {0}};
static const struct method_param backup_params[] = {
    {"run", 's', true}, {"argv", 'a', true}, {"busy", 'i', false}, {"timeout_ms", 'i', false}, {0}};
static const struct method_param switch_params[] = {
    {"run", 's', true}, {"timeout_ms", 'i', false}, {0}};
static const struct method_param backlog_params[] = {{"run", 's', true},
                                                     {"last", 's', false},
                                                     {"wait_ms", 'i', false},
                                                     {"timeout_ms", 'i', false},
                                                     {0}};
static const struct method_param wal_params[] = {
    {"run", 's', true},  {"segment_bytes", 'i', true}, {"first", 's', true},
    {"last", 's', true}, {"timeout_ms", 'i', false},   {0}};
static const struct method_param scan_params[] = {{"run", 's', true},
                                                  {"folder", 's', true},
                                                  {"store", 'a', false},
                                                  {"fetch", 's', false},
                                                  {"names", 'a', true},
                                                  {"missing", 'i', false},
                                                  {"stranger", 's', false},
                                                  {"segment_bytes", 'i', true},
                                                  {"first", 's', true},
                                                  {"wait_ms", 'i', true},
                                                  {"sums", 'o', false},
                                                  {"timeout_ms", 'i', false},
                                                  {0}};
static const struct method_param restore_params[] = {
    {"run", 's', true},         {"argv", 'a', true},
    {"data", 's', true},        {"restore_command", 's', true},
    {"places", 'a', false},     {"libraries", 'a', false},
    {"target", 'o', false},     {"examine", 'b', false},
    {"rate", 'i', false},       {"within_ms", 'i', true},
    {"timeout_ms", 'i', false}, {0}};

const struct method archive_methods[] = {
    {.name = "archive.backup",
     .job = true,
     .timeout_ms = HOUR,
     .params = backup_params,
     .call = archive_backup},
    {.name = "archive.ask",
     .job = true,
     .timeout_ms = HOUR,
     .params = backup_params,
     .call = ask_archiver},
    {.name = "archive.switch",
     .job = true,
     .timeout_ms = MINUTE,
     .params = switch_params,
     .call = archive_switch},
    {.name = "archive.backlog",
     .job = true,
     .timeout_ms = MINUTE,
     .params = backlog_params,
     .call = backlog},
    {.name = "archive.wal",
     .job = true,
     .timeout_ms = HOUR,
     .params = wal_params,
     .call = archive_wal},
    {.name = "archive.scan",
     .job = true,
     .timeout_ms = HOUR,
     .params = scan_params,
     .call = archive_scan},
    {.name = "archive.restore",
     .job = true,
     .timeout_ms = HOUR,
     .params = restore_params,
     .call = archive_restore},
    {.name = "archive.clean",
     .job = true,
     .timeout_ms = MINUTE,
     .params = clean_params,
     .call = clean},
    {0},
};
