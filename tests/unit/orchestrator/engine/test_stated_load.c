/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Simulated runs under a stated load: when it is judged, and the size of its table. */
#include "orchestrator/engine/parts/load_table.h"
#include "tests/support/sim/sim_run.h"

#define FIRST "method: [" FREEZE_STANDBY("name: first, for: 1s") ", "
#define SECOND FREEZE_STANDBY("name: second, for: 1s") "]\n"
#define RARE "{ name: job, pgbench: { scripts: { sql: SELECT 1 }, rate: 1/min } }"
#define WITH_PROGRAM(rate)                                                                         \
    "load: { wal-rate: 1kB/s, programs: [{ name: app, pgbench: { scripts: { sql: SELECT 1 }, "     \
    "rate: " rate " } }] }\n"

static void stop_wal_in_method(void)
{
    SIM_RULE(.method = "postgres.backlog", .phase = "method", .node = "n1", .skip = 2,
             .reply = "{'server':{'lsn':'0/4000000'}}");
}

START_TEST(a_load_that_ends_at_the_first_fault_is_missed_at_the_second)
{
    sim_prepare(WITH_LOAD, FIRST "{ pause: 1s }, " SECOND);
    stop_wal_in_method();
    ASSERT_RUN(EXIT_INCONCLUSIVE, "before step second, the WAL rate is more than 15% too low");
    sim_prepare(WITH_LOAD, FIRST FREEZE_STANDBY("name: second, at: 7s, for: 1s") "]\n");
    stop_wal_in_method();
    ASSERT_RUN(EXIT_INCONCLUSIVE, "too low; put a pause before that step");
}
END_TEST

START_TEST(a_late_member_does_not_hide_a_missed_load)
{
    sim_prepare(WITH_LOAD, FIRST "{ pause: 1s }, " SECOND);
    stop_wal_in_method();
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n3", .skip = 40, .times = 10,
             .delay_ms = 2000);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "before step second, the WAL rate");
}
END_TEST

START_TEST(a_pause_lasts_until_the_load_is_judged)
{
    sim_prepare(WITH_LOAD, FIRST "{ pause: 1s }, " SECOND);
    ASSERT_PASSES();
    ASSERT_EVENTS(3, "load.rate", "{'load_source':'generated'}");
}
END_TEST

START_TEST(a_step_without_a_pause_keeps_its_time)
{
    sim_prepare(WITH_LOAD, FIRST SECOND);
    ASSERT_RUN(EXIT_PASS, "could not be judged before step second");
}
END_TEST

START_TEST(a_rare_program_is_not_judged)
{
    sim_prepare("load: { wal-rate: 1kB/s, programs: [" RARE "] }\n", SHORT_FAULT);
    SIM_RULE(.method = "user-load.status", .reply = "{'transactions':0}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "no commit of it was seen; raise its rate");
    sim_prepare("load: { wal-rate: 1kB/s, programs: [" RARE "] }\n", SHORT_FAULT);
    SIM_RULE(.method = "user-load.status", .reply = "{'transactions':0}");
    SIM_RULE(.method = "postgres.commits", .reply = "{'seen':true}");
    ASSERT_RUN(EXIT_PASS, "load job is too rare to judge in one run");
    sim_prepare("load: { programs: [" RARE "] }\n", SHORT_FAULT);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "state load.wal-rate, or a rate of at least 2/s");
}
END_TEST

/* The model's program has 10 transactions a second. */
START_TEST(only_a_program_at_its_full_rate_shortens_the_baseline)
{
    sim_prepare(WITH_PROGRAM("10/s"), SHORT_FAULT);
    ASSERT_PASSES();
    ck_assert_int_lt(ms_between("load.start", "fault.inject"), 5000);
    sim_prepare(WITH_PROGRAM("13/s"), SHORT_FAULT);
    ASSERT_PASSES();
    ck_assert_int_ge(ms_between("load.start", "fault.inject"), 8000);
}
END_TEST

static int64_t table_mib(int64_t stated, double buffers, double room)
{
    const struct topology topology = {.load.table_bytes = stated << 20};
    const struct capacity capacity = {.of = {[SHARE_SHARED_BUFFERS] = KNOWN(buffers * 0x1p20),
                                             [SHARE_FREE_SPACE] = KNOWN(room * 0x1p20)}};

    return load_table_of(&topology, &capacity).bytes >> 20;
}

START_TEST(the_table_fits_the_server)
{
    ck_assert_int_eq(table_mib(0, 16, 1e6), 128);
    ck_assert_int_eq(table_mib(0, 4096, 1e6), 8192);
    ck_assert_int_eq(table_mib(0, 65536, 1e6), 16384);
    ck_assert_int_eq(table_mib(0, 4096, 900), 90);
    ck_assert_int_eq(table_mib(50000, 4096, 900), 50000);
}
END_TEST

TEST_MAIN("stated load", 60, NULL, sim_remove,
          a_load_that_ends_at_the_first_fault_is_missed_at_the_second,
          a_late_member_does_not_hide_a_missed_load, a_pause_lasts_until_the_load_is_judged,
          a_step_without_a_pause_keeps_its_time, a_rare_program_is_not_judged,
          only_a_program_at_its_full_rate_shortens_the_baseline, the_table_fits_the_server)
