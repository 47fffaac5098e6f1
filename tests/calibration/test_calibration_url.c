/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Runs through a connection string: no WAL positions, no timeline history, and numbered servers. */
#include "tests/support/runs/calibration.h"

static json_t *topology_of(struct run_builder *run)
{
    return json_object_get(run_find(run, "run.start"), "topology");
}

static void set_servers(struct run_builder *run, const char *second_address)
{
    json_object_set_new(run_find(run, "load.end"), "servers",
                        json_pack("[{s:s, s:s}, {s:s, s:s}]", "started", "100", "address", "a:1",
                                  "started", "200", "address", second_address));
}

static void by_url(struct run_builder *run)
{
    json_object_set_new(topology_of(run), "connection",
                        json_pack("{s:s, s:[]}", "server", "app@db:5432/app", "members"));
    set_servers(run, "b:1");
    json_array_clear(json_object_get(run_find(run, "timeline"), "history"));
    run_event_in_time(run, RUN_END_MS, "member",
                      json_pack("{s:s, s:s, s:i, s:s}", "node", "n2", "role", "primary", "timeline",
                                0, "started", "200"));
    for (size_t i = 0; i < run->ledger_count; i++)
        for (size_t j = 0; j < run->ledgers[i].count; j++) {
            struct ledger_record *record = &run->ledgers[i].records[j];

            if (record->kind == LEDGER_INTENT || record->kind == LEDGER_OUTCOME)
                record->lsn = 0;
        }
}

static void lose_before(struct run_builder *run, int64_t at_ms)
{
    by_url(run);
    run_absent(run, NULL, 1, run_last_before(run, 1, LEDGER_ACKED, at_ms));
}

static void last_commit_lost(struct run_builder *run)
{
    lose_before(run, RUN_FAULT_MS + 100);
}

static void early_commit_lost(struct run_builder *run)
{
    lose_before(run, 2000);
}

static void own_commit_lost(struct run_builder *run)
{
    lose_before(run, RUN_END_MS + 100);
}

static void not_read(struct run_builder *run)
{
    by_url(run);
    run_drop(run, "present");
}

static void member_restarted(struct run_builder *run)
{
    by_url(run);
    set_servers(run, "a:1");
    json_object_set_new(json_object_get(topology_of(run), "connection"), "members",
                        json_pack("[s, s]", "n1", "n2"));
}

static void strict_recovery(struct run_builder *run)
{
    by_url(run);
    run_param(run, "recovery", "max", 60000);
    json_object_set_new(run_find(run, "run.start"), "strict", json_true());
}

static const struct calibration rows[] = {
    {.planted = "url: a failover", .plant = by_url, PASSES("failover-time", "server 1 to 2")},
    {.planted = "url: synchronous_commit off, nothing lost",
     .plan = {.level = LEDGER_OFF, .promise = "no-loss"},
     .plant = by_url,
     PASSES("durability", "lost 0 of")},
    {.planted = "url: synchronous_commit off, last commit lost",
     .plan = {.level = LEDGER_OFF, .promise = "no-loss"},
     .plant = last_commit_lost,
     FAILS("durability", "synchronous_commit was off"),
     COUNTS("lost", 1)},
    {.planted = "url: local, last commit lost",
     .plan = {.promise = "local"},
     .plant = last_commit_lost,
     PASSES("durability", "1 commit lost")},
    {.planted = "url: local, an early commit lost",
     .plan = {.promise = "local"},
     .plant = early_commit_lost,
     FAILS("durability", "has later commits")},
    {.planted = "url: local, a commit of the final primary lost",
     .plan = {.promise = "local"},
     .plant = own_commit_lost,
     FAILS("durability", "itself acknowledged")},
    {.planted = "url: two servers in turn",
     .plan = {.old_writer_until = 7000},
     .plant = by_url,
     FAILS("single-writer", "while server 2 (b:1)")},
    {.planted = "url: two servers in turn, commits not read",
     .plan = {.old_writer_until = 7000},
     .plant = not_read,
     .verdict = RUN_INCONCLUSIVE,
     .words = "single-writer failed"},
    {.planted = "url: a member only restarted",
     .plant = member_restarted,
     PROVES_NOTHING("failover-time", "only restarted")},
    {.planted = "url: --strict with a check that needs agents",
     .plant = strict_recovery,
     PROVES_NOTHING("recovery", "not evaluated")},
};

int main(void)
{
    return calibrate("calibration: connection string", rows, sizeof rows / sizeof rows[0]);
}
