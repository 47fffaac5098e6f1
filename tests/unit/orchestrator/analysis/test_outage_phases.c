/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Writes stop at 5.0 s. n1 is fenced at 7.1 s, n2 is elected at 8.4 s, and writes return at 8.6 s.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/analysis/user_loads.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

/* What n2 does in each 100 ms: waits, redoes a segment, fetches one, or has no such evidence. */
static const struct {
    const char *samples;
    double manager_ms, redo_ms, promotion_ms, unattributed_ms;
    const char *reason;
} cases[] = {
    {"wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww", 3400, 0, 200, 0, "manager 3.4 s with ttl = 4;"},
    {"rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrww", 0, 3500, 100, 0, "largest phase: redo 3.5 s (5"},
    {"rrfffffrfffffffffrffffffffffffffffrww", 0, 3500, 100, 0, "largest phase: redo 3.5 s"},
    {"rrrrrrrrrwwwwwwwwwwwwwwwwwwwwwwwwwwww", 3400, 0, 200, 0, "manager 3.4 s"},
    {"rrfffffffffffffffffffffffffffffffffff", 3400, 0, 200, 0, "manager 3.4 s"},
    {"-------------------------------------", 2100, 0, 0, 1500, "manager 2.1 s"}};

static void add_samples(struct run_builder *run, const char *samples)
{
    run_memory(run, &(struct run_memory){.node = "n2", .end_ms = 4900});
    for (long i = 0; samples[i] != '\0'; i++) {
        char text[100] = "\"took_us\":1";

        if (samples[i] == 'r')
            snprintf(text, sizeof text, "\"startup\":\"redo\",\"redo_position\":%ld",
                     (i + 1) << 24);
        else if (samples[i] != '-')
            snprintf(text, sizeof text, "\"startup\":\"%s\"",
                     samples[i] == 'w' ? "waiting" : "restoring");
        run_sample(run, "n2", "kernel", 5000 + 100 * i, text);
    }
}

START_TEST(time_is_attributed_to_what_delayed_the_failover)
{
    for (size_t i = 0; i < countof(cases); i++) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 3600});

        add_samples(run, cases[i].samples);
        run_event_in_time(run, 100, "ha.settings",
                          json_pack("{s:{s:i, s:i, s:i}}", "values", "ttl", 4, "loop_wait", 1,
                                    "primary_start_timeout", 300));
        struct judged judged = run_judge(run, "failover-time", json_pack("{s:i}", "max", 1000));
        const int64_t *ns = judged.result.figures->availability.outages.items[0].phases->ns;
        ck_assert_msg(strstr(judged.result.text, cases[i].reason) != NULL, "%zu: %s", i,
                      judged.result.text);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_MANAGER]), cases[i].manager_ms, 20);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_REDO]), cases[i].redo_ms, 20);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_PROMOTION]), cases[i].promotion_ms, 20);
        ck_assert_double_eq_tol(in_ms(ns[OUTAGE_UNATTRIBUTED]), cases[i].unattributed_ms, 20);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

#define IDLE "wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww"
#define BUSY "rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrr"
#define DELAY "max_standby_streaming_delay = 30s"

/* Here n2 is elected at 5.2 s. */
static const struct {
    const char *samples, *type, *event;
    int backlog_mib;
    const char *text, *settings;
} waits[] = {
    {IDLE, "IPC", "RestoreCommand", 0, "promotion 3.4 s (n2 waited for restore_command)",
     "restore_command"},
    {"fffffffffffffffffffffffffffffffffffff", "Activity", "", 0, "for restore_command)",
     "restore_command"},
    {"wwwfffffwwwwwwwwwwwwwwwwwwwwwwwwwwwww", "Activity", "", 0, "promotion 3.4 s, ", NULL},
    {IDLE, "IPC", "RecoveryConflictSnapshot", 0, "for a recovery conflict)",
     DELAY ", hot_standby_feedback"},
    {IDLE, "Timeout", "PgSleep", 0, "promotion 3.4 s, ", NULL},
    {BUSY, "IO", "DataFileRead", 500, "MiB/s, n2 waited for IO:DataFileRead)", NULL},
    {BUSY, "Lock", "relation", 500, "for a recovery conflict)", DELAY},
    {IDLE, "BufferPin", "BufferPin", 0, "for a recovery conflict)", DELAY ", hot_standby_feedback"},
    {IDLE, "Buffer", "BufferCleanup", 0, "for a recovery conflict)",
     DELAY ", hot_standby_feedback"},
    {IDLE, "Buffer", "BufferExclusive", 0, "waited for Buffer:BufferExclusive", NULL},
    {BUSY, "Activity", "", 0, "MiB/s)", NULL}};

static void add_views(struct run_builder *run, size_t i)
{
    char text[400];

    run_sample(run, "n2", "postgres", 0,
               "\"samples\":1,\"stream\":\"postgres\",\"node\":\"n2\",\"period_ms\":1000");
    snprintf(text, sizeof text,
             "\"took_us\":1,\"views\":{\"standbys\":null,\"outage_settings\":[\"" DELAY "\"],"
             "\"server\":{\"recovery\":true,\"lsn\":\"1/0\",\"receive_lsn\":\"1/%X\"},"
             "\"activity\":[[\"startup\",null,\"%s\",1,\"%s\"]]}",
             (unsigned) waits[i].backlog_mib << 20, waits[i].type, waits[i].event);
    for (int ms = 500; ms < RUN_END_MS; ms += 1000)
        run_sample(run, "n2", "postgres", ms, text);
}

START_TEST(a_phase_names_its_wait_and_no_setting_that_is_ruled_out)
{
    for (size_t i = 0; i < countof(waits); i++) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 3600});
        json_t *elect = json_deep_copy(run_find(run, "ha.elect"));

        json_object_del(elect, "t");
        json_object_del(elect, "seq");
        run_drop(run, "ha.elect");
        run_event_in_time(run, 5200, "ha.elect", elect);
        add_samples(run, waits[i].samples);
        add_views(run, i);
        struct judged judged = run_judge(run, "failover-time", NULL);
        const struct outage_phases *phases =
            judged.result.figures->availability.outages.items[0].phases;
        ck_assert_msg(strstr(phases->text, waits[i].text) != NULL, "%zu: %s", i, phases->text);
        ck_assert_pstr_eq(phases->settings, waits[i].settings);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

#define OPEN_ALONE "\"pg\":{\"walwriter\":[1]}"
#define STOPPING "\"startup\":\"other\",\"pg\":{\"archiver\":[1]"
#define REDO "\"startup\":\"redo\""

/* What n1 does throughout an outage without a failover. */
static const struct {
    const char *sample;
    long ms, redo_mib;
    const char *text, *settings;
} in_place[] = {
    {OPEN_ALONE, 3000, 0, "waiting for a synchronous standby", NULL},
    {STOPPING "}", 3000, 0, "(n1 waited for the archiver before it shut down)", "archive_command"},
    {STOPPING ",\"checkpointer\":[1]}", 3000, 0, "stopping and starting", NULL},
    {"\"startup\":\"down\"", 3000, 0, "waiting for the manager", NULL},
    {"\"startup\":\"syncing\"", 3000, 0, "syncing", "recovery_init_sync_method = fsync"},
    {REDO, 3000, 600, "redo", "max_wal_size = 1GB"},
    {REDO, 3000, 120, "redo", "checkpoint_timeout"},
    {REDO, 3000, 30, "redo", NULL},
    {REDO, 700, 600, "redo", NULL}};

static void add_in_place(struct run_builder *run, size_t i)
{
    char text[200];

    run_memory(run, &(struct run_memory){.node = "n1", .end_ms = 4900});
    for (long ms = 0; ms <= in_place[i].ms + 100; ms += 100) {
        snprintf(text, sizeof text, "%s,\"redo_position\":%ld", in_place[i].sample,
                 (in_place[i].redo_mib << 20) * ms / in_place[i].ms);
        run_sample(run, "n1", "kernel", 5000 + ms, text);
    }
    run_sample(run, "n1", "postgres", 0,
               "\"samples\":1,\"stream\":\"postgres\",\"node\":\"n1\",\"period_ms\":1000");
    run_sample(run, "n1", "postgres", 9500,
               "\"took_us\":1,\"views\":{\"standbys\":null,\"server\":{\"recovery\":false,"
               "\"sync_set\":\"n2\"},\"outage_settings\":[\"max_wal_size = 1GB\","
               "\"shared_buffers = 1GB\",\"synchronous_standby_names = n2\","
               "\"restart_after_crash = on\",\"recovery_init_sync_method = fsync\"]}");
}

START_TEST(a_setting_needs_evidence)
{
    for (size_t i = 0; i < countof(in_place); i++) {
        struct run_builder *run =
            run_standard(&(struct run_plan){.outage_ms = in_place[i].ms, .no_failover = true});

        add_in_place(run, i);
        struct judged judged = run_judge(run, "failover-time", NULL);
        const struct outage_phases *phases =
            judged.result.figures->availability.outages.items[0].phases;
        ck_assert_msg(strstr(phases->largest_text, in_place[i].text) != NULL, "%zu: %s", i,
                      phases->text);
        ck_assert_pstr_eq(phases->settings, in_place[i].settings);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

/* n2 is promoted at 8.5 s, and has no WAL sender until the endpoint routes to it. */
START_TEST(the_wait_for_a_standby_is_not_called_route)
{
    struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 3600});

    add_samples(run, "wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww");
    run_sample(run, "n2", "kernel", 8500, OPEN_ALONE);
    run_sample(run, "n2", "kernel", 8700, OPEN_ALONE);
    run_empty_sync_set(run, "n2", 0, 0);
    struct judged judged = run_judge(run, "failover-time", NULL);
    const struct availability *writes = &judged.result.figures->availability;
    double waited_ms = in_ms(writes->outages.items[0].phases->ns[OUTAGE_STANDBY]), sync_ms = 0;
    EACH (phase, writes->phases) {
        ck_assert_int_ge(phase->ns, 0);
        sync_ms += strcmp(phase->name, "sync") == 0 ? in_ms(phase->ns) : 0;
    }
    ck_assert_double_gt(waited_ms, 20);
    ck_assert_double_eq_tol(sync_ms, waited_ms, 2);
    judged_free(&judged);
    run_free(run);
}
END_TEST

static double named_ms(const struct availability *writes, const char *name)
{
    EACH (phase, writes->phases)
        if (strcmp(phase->name, name) == 0)
            return in_ms(phase->ns);
    return 0;
}

/* The event of the promotion is lost, and the samples still show its time. */
START_TEST(a_failover_has_the_times_of_its_outage)
{
    for (size_t i = 0; i + 1 < countof(cases); i++) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 3600});
        double sum_ms = 0;

        add_samples(run, cases[i].samples);
        run_drop(run, "ha.promote");
        struct judged judged = run_judge(run, "failover-time", NULL);
        const struct availability *writes = &judged.result.figures->availability;
        const int64_t *ns = writes->time_spent->ns;
        ck_assert_double_eq_tol(named_ms(writes, "promote"),
                                in_ms(ns[OUTAGE_PROMOTION] + ns[OUTAGE_REDO]), 10);
        ck_assert_double_eq_tol(named_ms(writes, "detect") + named_ms(writes, "fence") +
                                    named_ms(writes, "elect"),
                                in_ms(ns[OUTAGE_MANAGER]), 10);
        EACH (phase, writes->phases)
            sum_ms += in_ms(phase->ns);
        ck_assert_double_eq_tol(sum_ms, in_ms(writes->failover_ns.value), 0.01);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

/* 100 transactions a second, but none from 5 to 15 s. */
START_TEST(brownout_of_a_user_load)
{
    struct event_user_load_status statuses[30] = {0};
    struct user_load_point points[30];
    struct user_load load = {.count = 30, .points = points, .phases = {{.rate = {100, true}}}};

    for (int64_t i = 0, sum = 0; i < 30; sum += i >= 5 && i < 15 ? 0 : 100, i++) {
        statuses[i].transactions = (struct opt_int){sum, true};
        points[i] = (struct user_load_point){i * NS_PER_SECOND, &statuses[i]};
    }
    ck_assert_double_eq_tol(in_ms(user_load_brownout_ns(&load, 8 * NS_PER_SECOND).value), 7000,
                            1001);
    load.count = 20;
    ck_assert(!user_load_brownout_ns(&load, 8 * NS_PER_SECOND).known);
}
END_TEST

TEST_MAIN("outage phases", 60, NULL, NULL, time_is_attributed_to_what_delayed_the_failover,
          a_phase_names_its_wait_and_no_setting_that_is_ruled_out, a_setting_needs_evidence,
          the_wait_for_a_standby_is_not_called_route, a_failover_has_the_times_of_its_outage,
          brownout_of_a_user_load)
