/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Ramps on a simulated server, on which something happens from a certain level on. */
#include <stdcountof.h>

#include "lib/base/file.h"
#include "orchestrator/compare/baseline.h"
#include "orchestrator/replay/replay.h"
#include "tests/support/sim/sim_run.h"

#define RAMP(fault, with, ramp)                                                                    \
    "recovery: { timeout: 10s }\nchecks: { durability: {} }\nmethod: [{ fault: " fault             \
    ", for: 4s, with: { " with " }, ramp: { by: 100%, " ramp " } }]\n"
#define LOGINS RAMP("postgres.connect-storm, target: c1", "rate: 100/s", "of: rate, to: 500/s")
#define IDLE                                                                                       \
    RAMP("postgres.connect-storm, target: c1", "kind: hold, rate: 50/s, clients: 100",             \
         "of: clients, to: 500")
#define LOCKS                                                                                      \
    RAMP("postgres.multixact, target: c1", "reach: multixacts, clients: 100",                      \
         "of: clients, to: 500")
#define MEMORY                                                                                     \
    RAMP("memory.limit, target: primary", "memory: 50% of memory", "of: memory, to: 64MiB")
#define BEHIND "{'numbers':{'connections_per_second':150.0}}"

static void prepare(const char *scenario)
{
    sim_prepare("", scenario);
    SIM_RULE(.method = "postgres.preflight", .reply = "{'memory_bytes':1073741824}");
    SIM_RULE(.method = "fault.observe", .reply = "{'numbers':{'connections_per_second':500.0, "
                                                 "'updates_per_second':0.8, 'open':600}}");
}

START_TEST(the_fault_says_what_ended_the_ramp)
{
    static const struct {
        const char *scenario, *third, *text;
    } cases[] = {
        {LOGINS, BEHIND, "logins: 200/s held; logins fell behind at 400/s; recovered in 0.0 s"},
        {LOGINS, "{'state':'partial', 'numbers':{'connections_per_second':250.0}}",
         "at least 200/s held; limited by the client's CPU"},
        {IDLE, "{'numbers':{'open':300, 'failed':9, 'errors':{'53300':9}}}",
         "at least 200 held; limited by a connection limit"},
        {IDLE, "{'numbers':{'open':400, 'lost':390}}", ": 200 held; sessions were lost at 400"},
        {LOCKS, "{'numbers':{'open':450}}", "at least 200 held; limited by the time"},
        {LOCKS, "{'numbers':{'open':500, 'p99_us':2000000}}", "row lock p99 over 1 s at 400"},
        {LOCKS, "{'numbers':{'open':500, 'updates_per_second':0.2}}",
         "updates took over 1 s at 400"},
        {LOCKS, "{'numbers':{'open':500, 'updates_per_second':0.0}}",
         "updates took over 1 s at 400"},
        {MEMORY, "{'numbers':{'oom_kills':1}}", ": 768 MiB held; OOM kill at 896 MiB"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        prepare(cases[i].scenario);
        SIM_RULE(.method = "fault.observe", .skip = 2, .reply = cases[i].third);
        ASSERT_RUN(EXIT_PASS, cases[i].text);
        ASSERT_SENT(3, "fault.inject", NULL);
    }
}
END_TEST

static void slow_down(void *status)
{
    SIM_RULE(.method = "load.status", .reply = status, .times = 35);
}

static void be_slow(void *)
{
    static char status[] = "{'p99_us':900000}";

    slow_down(status);
}

static void stall_client(void *)
{
    static char status[] = "{'p99_us':900000, 'blind_ms':3000}";

    slow_down(status);
}

static void be_slow_once(void *)
{
    SIM_RULE(.method = "load.status", .reply = "{'p99_us':900000}", .times = 6);
}

static void stay_slow(void *)
{
    SIM_RULE(.method = "load.status", .reply = "{'p99_us':900000}");
}

static void in_second_level(void (*then)(void *))
{
    prepare(LOGINS);
    SIM_RULE(.method = "fault.inject", .skip = 1, .times = 1, .then = then, .after_ms = 1500);
}

START_TEST(slow_commits_end_it_but_one_slow_second_does_not)
{
    in_second_level(be_slow);
    ASSERT_RUN(EXIT_PASS, ": 100/s held; commit p99 of");
    ASSERT_SAYS("at 200/s; recovered in 2.");
    in_second_level(stall_client);
    ASSERT_RUN(EXIT_PASS, "at least 100/s held; limited by stalls of the client");
    in_second_level(be_slow_once);
    ASSERT_RUN(EXIT_PASS, "at least 500/s held; limited by `to: 500/s`");
}
END_TEST

START_TEST(no_recovery_is_a_failure)
{
    in_second_level(stay_slow);
    ASSERT_RUN(EXIT_FAIL, "commits did not recover");
}
END_TEST

START_TEST(what_was_not_measured_is_no_pass)
{
    prepare(LOGINS);
    SIM_RULE(.method = "fault.observe", .skip = 1, .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not observed");
    prepare(LOGINS);
    SIM_RULE(.method = "fault.inject", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "none held");
    prepare(LOGINS);
    SIM_RULE(.method = "fault.inject", .skip = 1, .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "100/s held");
    in_second_level(sim_expire_leases);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not observed");
    in_second_level(sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "");
    ASSERT_SENT(2, "fault.inject", NULL);
    sim_prepare(BY_URL,
                RAMP("postgres.connect-storm, target: client", "rate: 1/s", "of: rate, to: 9/s"));
    ASSERT_RUN(EXIT_REFUSED, "a ramp needs agents");
}
END_TEST

START_TEST(a_replay_has_the_same_levels)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record *record = NULL;
    struct error err = {0};
    char scenario[8192];

    prepare(MEMORY);
    SIM_RULE(.method = "fault.inject", .skip = 1, .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_PASS, "at least 512 MiB held; limited by n1: fault.inject");
    ck_assert_int_eq(record_load_journal(arena, "run", &record, &err), STATUS_OK);
    const struct replay replay = {.record = record, .topology = sim_run.topology};
    ck_assert_int_eq(replay_write(&replay, "replay.yaml", &err), STATUS_OK);
    ck_assert_int_gt(file_read_text("replay.yaml", scenario, sizeof scenario), 0);
    prepare(scenario);
    ASSERT_RUN(EXIT_PASS, "at least 960 MiB held");
    ASSERT_SENT(4, "fault.inject", NULL);
}
END_TEST

static struct sequence run_until(struct arena *arena, int held, const char *reply)
{
    struct sequence runs = {0};
    struct error err = {0};

    prepare(LOGINS);
    SIM_RULE(.method = "fault.observe", .skip = held, .reply = reply);
    ASSERT_PASSES();
    ck_assert_int_eq(baseline_load(arena, "run", &runs, &err), STATUS_OK);
    return runs;
}

START_TEST(a_baseline_shows_a_limit_that_has_fallen)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct sequence high = run_until(arena, 2, BEHIND), low = run_until(arena, 1, BEHIND);
    const struct sequence bounded = run_until(arena, 1, "{'numbers':{'client_starved':1}}");

    ck_assert_uint_eq(baseline_compare(&high, &low)->fallen, 1);
    ck_assert_uint_eq(baseline_compare(&high, &high)->fallen, 0);
    ck_assert_uint_eq(baseline_compare(&low, &high)->fallen, 0);
    ck_assert_uint_eq(baseline_compare(&high, &bounded)->fallen, 0);
}
END_TEST

TEST_MAIN("ramp", 60, NULL, sim_remove, the_fault_says_what_ended_the_ramp,
          slow_commits_end_it_but_one_slow_second_does_not, no_recovery_is_a_failure,
          what_was_not_measured_is_no_pass, a_replay_has_the_same_levels,
          a_baseline_shows_a_limit_that_has_fallen)
