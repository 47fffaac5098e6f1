/* SPDX-License-Identifier: MIT */
/* Changes to the healthy cluster that raise a rule about its archive if `bad`, and else do not. */
#ifndef ORDEAL_TESTS_UNIT_ORCHESTRATOR_AUDIT_ARCHIVE_EXAMPLES_H
#define ORDEAL_TESTS_UNIT_ORCHESTRATOR_AUDIT_ARCHIVE_EXAMPLES_H

#include "tests/unit/orchestrator/audit/healthy_cluster.h"

static inline void with_archive(void)
{
    topology.archive.tool = "wal-g";
    for (size_t i = 0; i < NODES; i++)
        answer(i, FACT_GREETING, "{'policy': {'allow': null}}");
    facts->facts[FACT_SCRATCH].number = INT64_MAX;
    facts->facts[FACT_BACKUPS].json = parse("[{'name': 'new', 'ended_s': 100, 'first': ''}, "
                                            "{'name': 'old', 'ended_s': 1, 'first': ''}]");
}

static inline void list_only(bool bad)
{
    topology.archive.list_only = bad;
}

static inline void foreign_archive(bool bad)
{
    with_archive();
    facts->archive.origin =
        (struct origin) {.kind = bad ? ORIGIN_FOREIGN : ORIGIN_UNCHECKED, .text = "a file"};
    if (bad)
        LIST_ADD(arena, facts->archive.omissions, "WAL: no listing");
}

/* 1000 bytes are free. */
static inline void short_archive_outage(bool bad)
{
    for (size_t i = 0; i < NODES; i++)
        if (fact_applies(FACT_SERVER, facts->nodes[i].node))
            answer(i, FACT_SERVER,
                   "{'settings': {'archive_mode': 'on', 'archive_command': 'push'},"
                   " 'volumes':"
                   " [{'path': '/data', 'free_bytes': 1000, 'total_bytes': 1000}]}");
    topology.load.wal_rate = 10;
    topology.service.archive_outage_ms = 100000 + bad;
}

static inline void no_backup(bool bad)
{
    with_archive();
    if (bad)
        facts->facts[FACT_BACKUPS].json = parse("[]");
}

static inline void old_backup(bool bad)
{
    with_archive();
    facts->facts[FACT_BACKUPS].number = 100 + 24 * 3600 + bad;
}

/* Only the backup `old` is older than the limit. */
static inline void damaged_backup(bool bad)
{
    with_archive();
    topology.archive.tool = "pgbackrest";
    topology.archive.stanza = "main";
    facts->facts[FACT_BACKUPS].number = 100 + 24 * 3600;
    json_object_set_new(json_array_get(facts->facts[FACT_BACKUPS].json, 0), "damaged",
                        json_boolean(bad));
}

static inline void only_damaged_backup(bool bad)
{
    damaged_backup(bad);
    if (bad)
        facts->facts[FACT_BACKUPS].json =
            parse("[{'name': 'new', 'ended_s': 100, 'first': '', 'damaged': true}]");
}

static inline void no_scratch(bool bad)
{
    with_archive();
    answer(STANDBY, FACT_SERVER, "{'data_bytes': 1048576000}");
    facts->facts[FACT_SCRATCH].number = INT64_C(1100) * 1048576 - bad;
}

static inline void archiver_fails(bool bad)
{
    with_archive();
    answer(STANDBY, FACT_SERVER,
           "{'in_recovery': true, 'archiver': {'waiting': 1, 'failing': 'A1'}}");
    set(STANDBY, "archive_mode", bad ? "always" : "on");
}

static inline void archiver_lags(bool bad)
{
    with_archive();
    answer(PRIMARY, FACT_SERVER,
           arena_printf(arena, "{'archiver': {'waiting': 2, 'waiting_s': %d}}", 60 + bad));
}

static inline void archiving_is_off(bool bad)
{
    if (bad)
        with_archive();
    answer(PRIMARY, FACT_SERVER,
           "{'settings': {'archive_mode': 'off'}, 'archiver': {'timeout_s': 0}}");
}

#endif
