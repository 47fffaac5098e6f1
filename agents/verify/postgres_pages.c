/* SPDX-License-Identifier: MIT */
/* postgres.pages: verifies the pages in the files of a running server. */
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/verify/page_scan.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_version.h"

static enum status prepare(struct arena *arena, const struct method_call *call,
                           struct page_scan *ret_scan, struct error *err)
{
    struct postgres_control control;

    TRY(pg_version_check_format(call->session->database.version, "data pages", err));
    TRY(postgres_control(arena, call->session, call->deadline_ns, &control, err));
    long bytes = control.block_bytes;
    if (bytes < DATA_PAGE_MIN_BYTES || bytes > DATA_PAGE_MAX_BYTES || (bytes & (bytes - 1)) != 0)
        return error_set(err, STATUS_PROTOCOL, "pg_controldata reports a block size of %ld", bytes);
    *ret_scan = (struct page_scan){.session = call->session,
                                   .rules = {.bytes = (size_t) bytes, .wal_end = control.lsn},
                                   .segment_blocks = (uint32_t) control.relation_segment_blocks,
                                   .deadline_ns = call->deadline_ns,
                                   .problems = json_own(arena, json_array()),
                                   .orphans = json_own(arena, json_array())};
    return STATUS_OK;
}

/* Recovery repairs a torn page in shared buffers, and only a checkpoint repairs it in the file. */
static enum status scan_running(struct arena *arena, const struct method_call *call,
                                struct page_scan *ret_scan, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    char checksums[32];

    TRY(prepare(arena, call, ret_scan, err));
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
