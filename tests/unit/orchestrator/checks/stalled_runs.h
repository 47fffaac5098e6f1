/* SPDX-License-Identifier: MIT */
/*
 * Runs with gaps in the direct probes. In most of them the workers stall from 8.5 to 9.2 s. n2 is
 * the primary and n1 is known to be in recovery, so all depends on n3.
 */
#ifndef ORDEAL_TESTS_UNIT_ORCHESTRATOR_CHECKS_STALLED_RUNS_H
#define ORDEAL_TESTS_UNIT_ORCHESTRATOR_CHECKS_STALLED_RUNS_H

#include <stdio.h>

#include "lib/data/ledger_server.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

enum { STALL_MS = 8500, RESUMED_MS = 9200, N1 = 0, N2, N3 };

/* The next record of a node's direct probe; the first one for NULL. NULL after the last. */
static inline struct ledger_record *next_of(struct run_builder *run, unsigned node,
                                            struct ledger_record *record)
{
    struct run_ledger *file = &run->ledgers[1];

    for (record = record == NULL ? file->records : record + 1; record < file->records + file->count;
         record++)
        if (record->client == RUN_DIRECT_N1 + node)
            return record;
    return NULL;
}

static inline void passes(struct run_builder *run)
{
    expect_verdict(run, "single-writer", NULL, VERDICT_PASS, NULL);
}

static inline void undecided(struct run_builder *run, const char *part)
{
    expect_verdict(run, "single-writer", NULL, VERDICT_INCONCLUSIVE, part);
}

static inline void n3_could_write(struct run_builder *run)
{
    undecided(run, "n2 and n3 could both have accepted writes");
}

static inline bool is_between(const struct ledger_record *record, int64_t from_ms, int64_t until_ms)
{
    return record->done_ns >= run_client_ns(from_ms) && record->done_ns < run_client_ns(until_ms);
}

/* The sessions on a node name their server, and it rejects writes with that SQLSTATE. */
static inline void identify(struct run_builder *run, unsigned node, uint64_t identity,
                            const char *sqlstate)
{
    for (struct ledger_record *record = NULL; (record = next_of(run, node, record)) != NULL;) {
        if (record->kind == LEDGER_SESSION)
            record->lsn = identity;
        if (record->kind == LEDGER_OUTCOME && record->class == LEDGER_ABORTED)
            snprintf(record->sqlstate, sizeof record->sqlstate, "%s", sqlstate);
    }
}

/* The first record of a node's probe from an instant on becomes that of a new session. */
static inline struct ledger_record *new_session(struct run_builder *run, unsigned node,
                                                int64_t at_ms, uint64_t identity, uint32_t timeline)
{
    for (struct ledger_record *record = NULL; (record = next_of(run, node, record)) != NULL;)
        if (record->done_ns >= run_client_ns(at_ms)) {
            record->kind = LEDGER_SESSION;
            record->flags = LEDGER_DIRECT;
            record->class = LEDGER_ON;
            record->lsn = identity;
            record->timeline = timeline;
            return record;
        }
    ck_abort_msg("no record");
}

static inline void refuse(struct run_builder *run, unsigned node, int64_t from_ms, int64_t until_ms)
{
    for (struct ledger_record *record = NULL; (record = next_of(run, node, record)) != NULL;)
        if (record->kind == LEDGER_OUTCOME && is_between(record, from_ms, until_ms)) {
            record->class = LEDGER_UNSENT;
            record->phase = LEDGER_CONNECTING;
            record->sqlstate[0] = '\0';
        }
}

static inline void skip(struct run_builder *run, unsigned node, int64_t from_ms, int64_t until_ms)
{
    for (struct ledger_record *record = NULL; (record = next_of(run, node, record)) != NULL;)
        if (record->kind == LEDGER_OUTCOME && is_between(record, from_ms, until_ms))
            record->kind = LEDGER_MISSED;
}

static inline struct run_builder *stalled_at(int64_t from_ms, int64_t until_ms)
{
    struct run_builder *run =
        run_standard(&(struct run_plan) {.blind_from = from_ms, .blind_until = until_ms});

    identify(run, N1, 101, LEDGER_READ_ONLY);
    new_session(run, N1, 0, 100, 1); /* the server that is killed */
    identify(run, N2, 102, LEDGER_READ_ONLY);
    identify(run, N3, 0, "");
    return run;
}

static inline struct run_builder *stalled(void)
{
    return stalled_at(STALL_MS, RESUMED_MS);
}

static inline struct run_builder *stalled_with_standbys(void)
{
    struct run_builder *run = stalled();

    identify(run, N3, 103, LEDGER_READ_ONLY);
    return run;
}

/* --- processes -------------------------------------------------------------------------------- */

#define UP "\"postmaster\":[1],\"bgwriter\":[1]"
#define STANDBY "\"pg\":{" UP ",\"backend\":[2],\"startup\":[1]}"
#define PRIMARY "\"pg\":{" UP ",\"backend\":[2],\"walwriter\":[1]}"
#define NOT_SEARCHED "\"pg\":{\"postmaster\":[0],\"backend\":[0]}"
#define NO_SERVER NOT_SEARCHED ",\"searched_us\":300000"

struct shown {
    int64_t until_ms;    /* 0 ends the list */
    const char *members; /* NULL: no samples */
};

static inline void sample(struct run_builder *run, const char *node, const char *stream,
                          int64_t period_ms, const struct shown *shown)
{
    char text[192];

    snprintf(text, sizeof text, "\"samples\":1,\"stream\":\"%s\",\"node\":\"%s\",\"period_ms\":%d",
             stream, node, (int) period_ms);
    run_sample(run, node, stream, 0, text);
    for (int64_t at_ms = 0; shown->until_ms != 0; shown++)
        for (; at_ms < shown->until_ms; at_ms += period_ms)
            if (shown->members != NULL)
                run_sample(run, node, stream, at_ms, shown->members);
}

#define PROCESSES(run, node, ...)                                                                  \
    sample(run, node, "kernel", 100, (const struct shown[]) {__VA_ARGS__, {0}})

#endif
