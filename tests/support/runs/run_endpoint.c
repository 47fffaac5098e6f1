/* SPDX-License-Identifier: MIT */
#include "tests/support/runs/run_endpoint.h"

#include <check.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"

json_t *run_topology(struct run_builder *run)
{
    return json_object_get(run_find(run, "run.start"), "topology");
}

void run_use_address(struct run_builder *run)
{
    json_object_set_new(run_topology(run), "endpoint",
                        json_pack("{s:s, s:i}", "address", "proxy", "port", 5000));
}

static bool is_attempt(const struct ledger_record *record, uint32_t client, int64_t from_ms,
                       int64_t until_ms)
{
    return (record->kind == LEDGER_INTENT || record->kind == LEDGER_OUTCOME) &&
           (client == 0 || record->client == client) &&
           record->scheduled_ns >= run_client_ns(from_ms) &&
           record->scheduled_ns < run_client_ns(until_ms);
}

/* A record that says nothing about availability takes its place. */
static void blank(struct ledger_record *record)
{
    *record = (struct ledger_record){.kind = LEDGER_RESERVE, .client = record->client};
}

void run_fail(struct run_builder *run, const struct run_failure *failure)
{
    int64_t took_ns = (failure->took_ms == 0 ? 2 : failure->took_ms) * NS_PER_MS;

    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (!is_attempt(record, failure->only_new ? RUN_NEW_PROBE : 0, failure->from_ms,
                        failure->until_ms))
            continue;
        if (record->kind == LEDGER_INTENT) {
            blank(record);
            continue;
        }
        run_absent(run, NULL, record->client, record->seq);
        record->class = LEDGER_UNSENT;
        record->phase = LEDGER_CONNECTING;
        record->sent_ns = record->scheduled_ns;
        record->done_ns = record->scheduled_ns + took_ns;
        record->lsn = 0;
        record->timeline = 0;
        record->node = failure->node;
        if (failure->sqlstate != NULL)
            snprintf(record->sqlstate, sizeof record->sqlstate, "%s", failure->sqlstate);
    }
}

void run_skip(struct run_builder *run, uint32_t client, int64_t from_ms, int64_t until_ms)
{
    for (size_t i = 0; i < run->ledgers[0].count; i++)
        if (is_attempt(&run->ledgers[0].records[i], client, from_ms, until_ms))
            blank(&run->ledgers[0].records[i]);
}

void run_pace_new_probe(struct run_builder *run)
{
    for (int64_t at_ms = 0; at_ms < RUN_END_MS; at_ms += 50)
        run_skip(run, RUN_NEW_PROBE, at_ms + 5, at_ms + 50);
}

void run_restart_in_place(struct run_builder *run)
{
    for (size_t ledger = 0; ledger < run->ledger_count; ledger++)
        for (size_t i = 0; i < run->ledgers[ledger].count; i++)
            if (run->ledgers[ledger].records[i].timeline == 2)
                run->ledgers[ledger].records[i].node = 0;
    json_object_set_new(run_find(run, "timeline"), "node", json_string("n1"));
    json_object_set_new(run_find(run, "ha.promote"), "node", json_string("n1"));
}

void run_standbys_away(struct run_builder *run, int64_t from_ms, int64_t until_ms)
{
    char path[192];

    snprintf(path, sizeof path, "%s/samples", run->folder);
    mkdir(path, 0755);
    snprintf(path, sizeof path, "%s/samples/n1-postgres.ndjson", run->folder);
    OWNED_FILE FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"postgres\",\"node\":\"n1\","
            "\"period_ms\":1000}\n",
            (long long) run_node_ns("n1", 0));
    for (int64_t at_ms = 500; at_ms <= RUN_END_MS; at_ms += 1000)
        fprintf(file,
                "{\"t\":%lld,\"took_us\":3000,\"views\":{\"server\":{\"recovery\":false},"
                "\"standbys\":%s}}\n",
                (long long) run_node_ns("n1", at_ms),
                at_ms >= from_ms && at_ms < until_ms
                    ? "null"
                    : "[{\"state\":\"streaming\"},{\"state\":\"streaming\"}]");
    ck_assert_int_eq(ferror(file), 0);
}

void run_delay(struct run_builder *run, int64_t from_ms, int64_t until_ms)
{
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (record->done_ns >= run_client_ns(from_ms) && record->done_ns < run_client_ns(until_ms))
            record->done_ns = run_client_ns(until_ms);
    }
}

void run_stall(struct run_builder *run, int64_t from_ms, int64_t until_ms)
{
    run_skip(run, 0, from_ms, until_ms);
    run_delay(run, from_ms, until_ms);
}
