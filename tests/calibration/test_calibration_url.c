/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Runs through a connection string: no WAL positions, no timeline history, and numbered servers. */
#include <stdcountof.h>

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

enum {
    STANDBY = 1,
    DISK = 2,
    PUBLISHES = 4,
    SUBSCRIBES = 8,
    CARRIES = 16,
    NO_SCHEMA = 32,
    OTHER = 64,
    OLD = 128,
    PROMOTED = 256
};

static void add_server(struct run_builder *run, const char *started, int facts)
{
    json_t *reached =
        json_pack("{s:s, s:i, s:i, s:b, s:b, s:b, s:b, s:b}", "system_identifier",
                  (facts & OTHER) != 0 ? "8" : "7", "uptime_ms", (facts & OLD) != 0 ? 60000 : 4000,
                  "standbys", facts & STANDBY, "moves_disk", facts & DISK, "has_schema",
                  (facts & NO_SCHEMA) == 0, "publishes", facts & PUBLISHES, "subscribes",
                  facts & SUBSCRIBES, "subscribes_schema", facts & CARRIES);

    run_event_in_time(run, RUN_END_MS, "member",
                      json_pack("{s:s, s:s, s:i, s:s, s:o}", "node", "n2", "role", "primary",
                                "timeline", (facts & PROMOTED) != 0 ? 2 : 1, "started", started,
                                "reached", reached));
}

/* Defines a plant: another one, and then the facts of the first and the final server. */
#define SERVERS(name, base, first, final)                                                          \
    static void name(struct run_builder *run)                                                      \
    {                                                                                              \
        base(run);                                                                                 \
        add_server(run, "100", first);                                                             \
        add_server(run, "200", final);                                                             \
    }

static void declared(struct run_builder *run)
{
    by_url(run);
    json_object_set_new(json_object_get(topology_of(run), "connection"), "moves_disk", json_true());
}

SERVERS(promoted, by_url, STANDBY, PROMOTED)
SERVERS(new_address, by_url, STANDBY, 0)
SERVERS(new_address_alone, by_url, 0, 0)
SERVERS(known_disk, by_url, STANDBY | DISK, DISK)
SERVERS(declared_disk, declared, STANDBY, 0)
SERVERS(restart_with_loss, last_commit_lost, STANDBY, 0)
SERVERS(subscriber, last_commit_lost, PUBLISHES, OTHER | SUBSCRIBES | NO_SCHEMA)
SERVERS(former_subscriber, last_commit_lost, PUBLISHES, OTHER | OLD | NO_SCHEMA)
SERVERS(empty_tables, last_commit_lost, PUBLISHES, OTHER | SUBSCRIBES)
SERVERS(subscriber_loses, own_commit_lost, PUBLISHES, OTHER | SUBSCRIBES)
SERVERS(carried, by_url, STANDBY | PUBLISHES, OTHER | SUBSCRIBES | CARRIES)
SERVERS(lagging, last_commit_lost, PUBLISHES, OTHER | SUBSCRIBES | CARRIES)
SERVERS(initialized, last_commit_lost, PUBLISHES, OTHER | NO_SCHEMA)
SERVERS(unrelated, last_commit_lost, 0, OTHER | OLD | NO_SCHEMA)
SERVERS(stale_standby, last_commit_lost, PUBLISHES | SUBSCRIBES, SUBSCRIBES | OLD | NO_SCHEMA)
SERVERS(stale_subscription, last_commit_lost, 0, SUBSCRIBES | NO_SCHEMA)

static void restarted_twice(struct run_builder *run)
{
    by_url(run);
    run_drop(run, "member");
    json_array_append_new(json_object_get(run_find(run, "load.end"), "servers"),
                          json_pack("{s:s, s:s}", "started", "300", "address", "c:1"));
    add_server(run, "100", STANDBY);
    add_server(run, "300", 0);
}

static void not_injected(struct run_builder *run)
{
    json_t *method = json_deep_copy(json_object_get(run_scenario(run), "method"));
    json_t *uid = json_incref(json_object_get(run_find(run, "fault.injected"), "uid"));

    run_drop_fault(run, json_string_value(uid));
    json_object_set_new(run_scenario(run), "method", method);
    json_decref(uid);
    run_event_in_time(run, RUN_END_MS, "step.skipped",
                      json_pack("{s:O, s:s, s:s, s:b}", "step",
                                json_object_get(json_array_get(method, 0), "name"), "node", "n1",
                                "reason", "unsupported", "optional", true));
    by_url(run);
}

static const struct calibration rows[] = {
    {.planted = "url: a promotion", .plant = promoted, PASSES("failover-time", "server 1 to 2")},
    {.planted = "url: a restart at a new address",
     .plant = new_address,
     PROVES_NOTHING("failover-time", "no standby was promoted")},
    {.planted = "url: two restarts",
     .plant = restarted_twice,
     PROVES_NOTHING("failover-time", "no standby was promoted")},
    {.planted = "url: a restart without standbys",
     .plant = new_address_alone,
     PASSES("failover-time", "write outage")},
    {.planted = "url: a service known to move its disk",
     .plant = known_disk,
     PASSES("failover-time", "server 1 to 2")},
    {.planted = "url: one declared to do so",
     .plant = declared_disk,
     PASSES("failover-time", "server 1 to 2")},
    {.planted = "url: a restart that loses a commit",
     .plant = restart_with_loss,
     FAILS("durability", "lost 1 of")},
    {.planted = "url: a switch to a subscriber",
     .plant = subscriber,
     PROVES_NOTHING("durability", "logical replication")},
    {.planted = "url: its subscription was dropped",
     .plant = former_subscriber,
     PROVES_NOTHING("durability", "logical replication")},
    {.planted = "url: it has the tables, unsubscribed",
     .plant = empty_tables,
     PROVES_NOTHING("durability", "logical replication")},
    {.planted = "url: it loses its own commit",
     .plant = subscriber_loses,
     FAILS("durability", "itself acknowledged")},
    {.planted = "url: it subscribes to the tables",
     .plant = carried,
     PASSES("durability", "lost 0 of")},
    {.planted = "url: it does, but lags", .plant = lagging, FAILS("durability", "lost 1 of")},
    {.planted = "url: a cluster initialized anew",
     .plant = initialized,
     FAILS("durability", "another cluster")},
    {.planted = "url: an unrelated cluster",
     .plant = unrelated,
     FAILS("durability", "another cluster")},
    {.planted = "url: a stale standby of a subscriber",
     .plant = stale_standby,
     FAILS("durability", "lost 1 of")},
    {.planted = "url: an old disk with a subscription",
     .plant = stale_subscription,
     FAILS("durability", "lost 1 of")},
    {.planted = "url: no fault was injected",
     .plant = not_injected,
     .verdict = RUN_INCONCLUSIVE,
     .check = "failover-time",
     .finding = VERDICT_SKIPPED,
     .words = "no fault was injected"},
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
    return calibrate("calibration: connection string", rows, countof(rows));
}
