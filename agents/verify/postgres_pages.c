/* SPDX-License-Identifier: MIT */
/* postgres.pages, and the two methods by which earlier orchestrators ask for the same check. */
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/verify/page_scan.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_version.h"

static enum status prepare(struct arena *arena, const struct method_call *call,
                           struct page_scan *ret_scan, struct postgres_control *ret_control,
                           struct error *err)
{
    TRY(pg_version_check_format(call->session->database.version, "data pages", err));
    TRY(postgres_control(arena, call->session, call->deadline_ns, ret_control, err));
    long bytes = ret_control->block_bytes;
    if (bytes < DATA_PAGE_MIN_BYTES || bytes > DATA_PAGE_MAX_BYTES || (bytes & (bytes - 1)) != 0)
        return error_set(err, STATUS_PROTOCOL, "pg_controldata reports a block size of %ld", bytes);
    *ret_scan =
        (struct page_scan){.session = call->session,
                           .rules = {(size_t) bytes, ret_control->checksums, ret_control->lsn},
                           .segment_blocks = (uint32_t) ret_control->relation_segment_blocks,
                           .deadline_ns = call->deadline_ns,
                           .problems = json_own(arena, json_array()),
                           .orphans = json_own(arena, json_array())};
    return STATUS_OK;
}

/* ---- a running server ---- */

/* Recovery repairs a torn page in shared buffers, and only a checkpoint repairs it in the file. */
static enum status scan_running(struct arena *arena, const struct method_call *call,
                                struct page_scan *ret_scan, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    struct postgres_control control;
    char checksums[32];

    TRY(prepare(arena, call, ret_scan, &control, err));
    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(pg_query_text(connection, "SHOW data_checksums", call->deadline_ns, checksums,
                      sizeof checksums, err));
    TRY(postgres_run_checkpoint(call, connection, err));
    ret_scan->rules.checksums = strcmp(checksums, "on") == 0; /* not while they are being enabled */
    ret_scan->connection = connection;
    enum status status = page_scan_run(ret_scan, err);
    ret_scan->connection = NULL;
    return status;
}

/* Damage stands even if a later file cannot be read. */
enum status postgres_pages(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct page_scan scan = {0};

    if (scan_running(arena, call, &scan, err) != STATUS_OK) {
        if (scan.bad == 0)
            return error_context(err, "could not verify the pages of %s", call->session->node);
        json_array_append_new(scan.problems, json_lossy_string(err->message));
        error_clear(err);
    }
    *ret_result =
        json_pack("{s:I, s:I, s:b, s:O, s:O}", "blocks", scan.blocks, "bad", scan.bad, "checksums",
                  scan.rules.checksums, "problems", scan.problems, "orphans", scan.orphans);
    return STATUS_OK;
}

enum status postgres_verify(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct page_scan scan = {0};

    TRY(scan_running(arena, call, &scan, err));
    *ret_result = json_pack("{s:I, s:b, s:O?, s:O}", "files", scan.blocks, "ok", scan.bad == 0,
                            "text", json_array_get(scan.problems, 0), "problems", scan.problems);
    return STATUS_OK;
}

/* ---- a stopped server ---- */

/* The preflight has noted it, since a stopped server cannot be asked. */
static enum status find_oid(struct arena *arena, const struct session *session,
                            const char *database, const char **ret_oid, struct error *err)
{
    OWNED_JSON json_t *databases = NULL;

    TRY(json_read_file(arena_printf(arena, "%s/databases.json", session->spool), &databases, err));
    int64_t oid = json_number(databases, database, 0);
    if (oid == 0)
        return error_set(err, STATUS_NOT_FOUND,
                         "database \"%s\" did not exist when the run started", database);
    *ret_oid = arena_printf(arena, "%lld", (long long) oid);
    return STATUS_OK;
}

enum status postgres_checksums(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_checksums_request *request = call->request;
    const char *scope = request->scope != NULL ? request->scope : "all";
    struct postgres_control control;
    struct page_scan scan = {0};

    TRY(postgres_require_stopped(call->session, err));
    TRY(prepare(arena, call, &scan, &control, err));
    if (!control.checksums)
        return error_set(err, STATUS_UNSUPPORTED, "the cluster has no data checksums");
    if (strncmp(control.state, "shut down", 9) != 0)
        return error_set(err, STATUS_REFUSED, "the cluster was not shut down cleanly: \"%s\"",
                         control.state);
    if (strcmp(scope, "all") != 0)
        TRY(find_oid(arena, call->session, scope, &scan.database, err));
    TRY(page_scan_run(&scan, err));
    *ret_result = json_pack("{s:I, s:I, s:s, s:O}", "blocks", scan.blocks, "bad", scan.bad, "scope",
                            scope, "problems", scan.problems);
    return STATUS_OK;
}
