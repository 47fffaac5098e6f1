/* SPDX-License-Identifier: MIT */
/*
 * How long it takes to learn which of 10 million tokens a restored server holds, each row's digest
 * checked, against one sequential scan of the same table whose rows nobody looks at. In turn, the
 * median of each. To hold them against the ledger is bench_verify's part.
 *
 * usage: bench_tokens
 */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/ledger.h"
#include "lib/pg/pg.h"
#include "orchestrator/analysis/series.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

enum { TOKENS = 10000000, CLIENTS = 100, PAYLOAD = 64, ROUNDS = 3, SCAN_MS = 600000 };

/* Clients take turns, as in a run. */
static void fill(PGconn *session)
{
    char payload[PAYLOAD + 1] = "", line[200];
    bool sent = true;

    memset(payload, 'x', PAYLOAD);
    PQclear(PQexec(session, "BEGIN; DROP INDEX ordeal.journal_client_seq;"
                            "ALTER TABLE ordeal.journal SET UNLOGGED; TRUNCATE ordeal.journal;"
                            "COPY ordeal.journal FROM STDIN (FREEZE)"));
    for (uint64_t i = 0; i < TOKENS && sent; i++) {
        uint64_t client = i % CLIENTS + 1, seq = i / CLIENTS + 1;
        int length =
            snprintf(line, sizeof line, "%" PRIu64 "\t%" PRIu64 "\t1\t1\t%" PRId64 "\t%s\n", client,
                     seq, ledger_digest(client, seq, 1, payload, PAYLOAD), payload);
        sent = PQputCopyData(session, line, length) == 1;
    }
    ck_assert_msg(sent && PQputCopyEnd(session, NULL) == 1, "%s", PQerrorMessage(session));
    PQclear(PQexec(session, "COMMIT; CHECKPOINT"));
}

static enum status discard(void *, const char *, size_t, struct error *)
{
    return STATUS_OK;
}

static double median_s(struct series *series)
{
    series_sort(series);
    return (double) series_quantile(series, 50) / NS_PER_SECOND;
}

START_TEST(bench_tokens)
{
    struct postgres_fixture *fixture = postgres_fixture_new(1);
    struct series scans = {.arena = fixture->arena}, reads = {.arena = fixture->arena};
    OWNED_PG PGconn *session = postgres_fixture_connect(fixture, 0);

    json_decref(postgres_fixture_call(fixture, 0, "load.prepare", NULL));
    PQsetnonblocking(session, 0);
    fill(session);
    for (int i = 0; i < ROUNDS; i++) {
        int64_t begun_ns = clock_boot_ns();
        ck_assert_int_eq(pg_copy_out(session, "COPY ordeal.journal TO STDOUT (FORMAT binary)",
                                     deadline_in_ms(SCAN_MS), discard, NULL, NULL),
                         STATUS_OK);
        int64_t between_ns = clock_boot_ns();
        OWNED_JSON json_t *result = NULL;
        struct error err = {0};
        ck_assert_int_eq(postgres_read_tokens(postgres_fixture_session(fixture, 0), false,
                                              deadline_in_ms(SCAN_MS), &result, &err),
                         STATUS_OK);
        series_add(&reads, clock_boot_ns() - between_ns);
        series_add(&scans, between_ns - begun_ns);
        ck_assert_int_eq(json_number(result, "tokens", 0), TOKENS);
        ck_assert_int_eq(json_number(result, "odd", -1), 0);
    }
    printf(
        "%d million tokens: read and proved whole %.2f s, one sequential scan %.2f s: %.2f times\n",
        TOKENS / 1000000, median_s(&reads), median_s(&scans), median_s(&reads) / median_s(&scans));
    fflush(stdout);
    postgres_fixture_free(fixture);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {bench_tokens};
    const char *why = NULL;

    postgres_fixture_reap();
    return run_suite_unless(postgres_fixture_possible(&why) ? NULL : why, "tokens", 900, NULL, NULL,
                            tests, 1);
}
