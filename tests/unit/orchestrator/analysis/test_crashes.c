/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Writes on n1 stop from 5.0 to 6.8 s. Each case adds one kind of evidence of why they did. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/ledger_server.h"
#include "orchestrator/analysis/logs/crashes.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

#define AT_5 "2026-12-26 10:00:05.000 UTC [1] "
#define RESTART AT_5 "LOG:  terminating any other active server processes\n"
#define KILLED(who, signal) AT_5 "LOG:  " who " (PID 7) was terminated by signal " #signal ": x\n"

static struct arena *arena;
static struct run_builder *run;

static void teardown(void)
{
    if (run != NULL)
        run_free(run);
    arena_free(arena);
    run = NULL;
    arena = NULL;
}

static void setup(void)
{
    teardown();
    arena = arena_new();
    run = run_standard(&(struct run_plan){.no_failover = true});
    json_object_set_new(run_find(run, "run.start"), "wall",
                        json_string("2026-12-26T10:00:00.000Z"));
    for (const char *const *name = (const char *[]){"logs", "nodes", "samples", NULL};
         *name != NULL; name++)
        ck_assert_int_eq(mkdir(arena_printf(arena, "%s/%s", run->folder, *name), 0755), 0);
}

static void write_file(const char *name, const char *text)
{
    OWNED_FILE FILE *file = fopen(arena_printf(arena, "%s/%s", run->folder, name), "we");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
}

static struct crashes find(void)
{
    struct record *record = NULL;

    run_write(run);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    struct crashes crashes = crashes_find(analysis_new(record, arena));
    record_close(record);
    return crashes;
}

/* NULL: no crash. */
static const struct crash *expect_crash(const char *text)
{
    struct crashes crashes = find();

    ck_assert_pstr_eq(crashes.count > 0 ? crashes.items[0].text : NULL, text);
    ck_assert_uint_le(crashes.count, 1);
    EACH (crash, crashes)
        ck_assert_int_le(llabs(crash->at_ns - run_client_ns(5000)), 100 * NS_PER_MS);
    return crashes.items;
}

static void end_session(int64_t at_ms, uint32_t timeline, enum ledger_crash crash)
{
    run_record(run, 0,
               (struct ledger_record){.kind = LEDGER_SESSION_END,
                                      .client = 1,
                                      .timeline = timeline,
                                      .done_ns = run_client_ns(at_ms),
                                      .lsn = crash});
}

static void begin_stream(const char *name)
{
    run_sample(run, "n1", name, 0,
               arena_printf(arena,
                            "\"samples\":1,\"stream\":\"%s\",\"node\":\"n1\",\"period_ms\":500",
                            name));
}

START_TEST(sessions_of_the_primary_prove_each_crash_once)
{
    end_session(3000, 1, LEDGER_NO_CRASH);
    end_session(4000, 0, LEDGER_CHILD_DIED); /* on a standby */
    end_session(5000, 1, LEDGER_CHILD_DIED);
    end_session(6500, 1, LEDGER_CHILD_DIED);
    end_session(9500, 1, LEDGER_POSTMASTER_DIED);
    struct crashes crashes = find();

    ck_assert_uint_eq(crashes.count, 2);
    ck_assert_str_eq(crashes.items[0].text, "PostgreSQL crashed on n1");
    ck_assert_str_eq(crashes.items[1].text, "the postmaster on n1 exited unexpectedly");
}
END_TEST

START_TEST(the_log_of_the_primary_names_the_victim)
{
    static const char *const cases[][3] = {
        {"n1", KILLED("checkpointer process", 9) RESTART,
         "the checkpointer on n1 was terminated by signal 9"},
        {"n1", KILLED("client backend", 11) RESTART, "a backend on n1 was terminated by signal 11"},
        {"n1", AT_5 "FATAL:  terminating connection due to unexpected postmaster exit\n",
         "the postmaster on n1 exited unexpectedly"},
        {"n2", KILLED("server process", 9) RESTART, NULL},
        {"n1", KILLED("system logger process", 9), NULL},
        {"n1", AT_5 "FATAL:  terminating connection due to administrator command\n", NULL}};

    for (size_t i = 0; i < countof(cases); i++) {
        setup();
        write_file(arena_printf(arena, "logs/%s-postgresql.log", cases[i][0]), cases[i][1]);
        expect_crash(cases[i][2]);
    }
}
END_TEST

START_TEST(lost_statistics_prove_a_crash_under_the_same_postmaster)
{
    static const struct {
        int identity, session, commits;
        const char *text;
    } cases[] = {{1, 1, 500, NULL}, /* a stall */
                 {1, 2, 900, NULL}, /* terminated sessions */
                 {1, 1, 3, NULL},   /* pg_stat_reset() */
                 {2, 2, 3, NULL},   /* an immediate shutdown */
                 {1, 2, 3, "PostgreSQL crashed on n1"}};

    for (size_t i = 0; i < countof(cases); i++) {
        setup();
        begin_stream("postgres");
        for (int ms = 500; ms <= RUN_END_MS; ms += ms == 4500 ? 2500 : 500) {
            size_t now = ms < 5000 ? 0 : i;

            run_sample(run, "n1", "postgres", ms,
                       arena_printf(arena,
                                    "\"took_us\":1,\"views\":{\"standbys\":null,\"server\":{"
                                    "\"recovery\":false,\"identity\":%d,\"session\":%d},"
                                    "\"databases\":{\"ordeal\":{\"xact_commit\":%d}}}",
                                    cases[now].identity, cases[now].session, cases[now].commits));
        }
        expect_crash(cases[i].text);
    }
}
END_TEST

/* The host counts an OOM kill at 5 s in any case. */
static void add_kernel(bool in_group, int available_percent, bool goes_down)
{
    begin_stream("kernel");
    for (int ms = 500; ms <= RUN_END_MS; ms += 500)
        run_sample(run, "n1", "kernel", ms,
                   arena_printf(arena,
                                "\"mem\":{\"total\":100,\"available\":%d},\"vm\":{\"oom_kill\":%d},"
                                "\"cgroup\":{\"current\":1073741824,\"oom_kill\":%d},"
                                "\"pg\":{\"postmaster\":[%d],\"walwriter\":[%d]}",
                                available_percent, ms >= 5000, in_group && ms >= 5000,
                                !goes_down || ms < 5000, ms < 5000));
}

START_TEST(only_a_kill_in_the_cgroup_of_the_server_is_its_oom_kill)
{
    static const struct {
        bool in_group, goes_down;
        const char *log, *text;
    } cases[] = {
        {true, false, KILLED("server process", 9) RESTART, "the OOM killer ended a backend on n1"},
        {false, false, KILLED("server process", 9) RESTART,
         "a backend on n1 was terminated by signal 9"},
        {true, false, KILLED("server process", 6) RESTART,
         "a backend on n1 was terminated by signal 6"},
        {true, true, "", "the OOM killer ended the postmaster on n1"},
        {true, false, "", NULL},
        {false, true, "", NULL}};

    for (size_t i = 0; i < countof(cases); i++) {
        setup();
        add_kernel(cases[i].in_group, 50, cases[i].goes_down);
        write_file("logs/n1-postgresql.log", cases[i].log);
        expect_crash(cases[i].text);
    }
}
END_TEST

START_TEST(the_advice_names_what_ran_out_and_no_setting_that_is_in_force)
{
    static const struct {
        json_int_t limit_gib;
        int available_percent;
        const char *overcommit, *advice;
    } cases[] = {{1, 50, "\"0\"", "memory limit of 1024 MiB"},
                 {8, 2, "\"0\"", "vm.overcommit_memory = 0"},
                 {8, 2, "\"2\"", NULL},
                 {8, 2, "null", NULL},
                 {8, 50, "\"0\"", NULL}};

    for (size_t i = 0; i < countof(cases); i++) {
        setup();
        add_kernel(true, cases[i].available_percent, false);
        end_session(5000, 1, LEDGER_CHILD_DIED);
        run_event_in_time(
            run, 100, "server.size",
            json_pack("{s:s, s:I}", "node", "n1", "memory_limit_bytes", cases[i].limit_gib << 30));
        write_file("nodes/n1-before.json",
                   arena_printf(arena, "{\"sysctls\":{\"vm/overcommit_memory\":%s}}",
                                cases[i].overcommit));
        const struct crash *crash = expect_crash("the OOM killer ended a PostgreSQL process on n1");
        ck_assert(crash->by_oom);
        if (cases[i].advice == NULL)
            ck_assert_pstr_eq(crash->advice, NULL);
        else
            ck_assert(crash->advice != NULL && strstr(crash->advice, cases[i].advice) != NULL);
    }
}
END_TEST

TEST_MAIN("crashes", 60, setup, teardown, sessions_of_the_primary_prove_each_crash_once,
          the_log_of_the_primary_names_the_victim,
          lost_statistics_prove_a_crash_under_the_same_postmaster,
          only_a_kill_in_the_cgroup_of_the_server_is_its_oom_kill,
          the_advice_names_what_ran_out_and_no_setting_that_is_in_force)
