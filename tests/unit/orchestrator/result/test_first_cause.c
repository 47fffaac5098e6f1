/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The headline names the cause, and the summary says what the cluster did. */
#include <check.h>
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/logs/log_cause.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static void release(void *run)
{
    run_free(run);
}

/* The arena takes the run. */
static const struct result *evaluated(struct arena *arena, struct run_builder *run)
{
    arena_adopt(arena, run, release);
    return run_result(arena, run);
}

/* The former primary n1 keeps a transaction of the old timeline. */
static struct run_builder *diverged(const char *missing)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_present(run, "n1", RUN_OLD_PROBE, 1000000);
    run_drop(run, "recovered");
    run_event_in_time(run, 11000, "recovery.timeout",
                      json_pack("{s:i, s:[{s:s, s:s}], s:s, s:s}", "ms", 1000, "missing", "node",
                                missing, "text", "not streaming", "text", "", "whose", "Patroni"));
    run_event_in_time(run, 11900, "member.error",
                      json_pack("{s:s, s:s, s:s, s:s}", "node", missing, "file", "logs/x.log",
                                "text", "FATAL: refused", "repair", "rebuild it"));
    return run;
}

START_TEST(a_member_that_cannot_rejoin_leads)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct result *result = evaluated(arena, diverged("n1"));

    expect_words(result->reason, "recovery: not recovered in time: n1");
    expect_words(result->reason, "logs/x.log: FATAL: refused. To repair n1, rebuild it");
    expect_words(run_report(result, &report_summary), "response failed over from n1 to n2");
}
END_TEST

START_TEST(damage_elsewhere_is_not_its_consequence)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *lost = diverged("n1");

    run_absent(lost, "n2", 1, 100);
    expect_words(evaluated(arena, lost)->reason, "durability: ");
    expect_words(evaluated(arena, diverged("n3"))->reason, "durability: n1 has 1 transaction");
}
END_TEST

START_TEST(two_writers_lead_the_commits_that_they_lose)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = run_standard(&(struct run_plan){.old_writer_until = 7000});

    run_absent(run, "n2", 1, 100);
    expect_words(evaluated(arena, run)->reason, "single-writer: two writers");
}
END_TEST

static const char *response_to(struct arena *arena, const char *started)
{
    struct run_builder *run = run_standard(&(struct run_plan){.no_failover = true});

    run_drop(run, "member");
    for (int i = 0; i < 2; i++)
        run_event_in_time(run, 1000 + 9000 * i, "member",
                          json_pack("{s:s, s:s, s:s*}", "node", "n1", "role", "primary", "started",
                                    i == 0 ? "1" : started));
    return run_report(evaluated(arena, run), &report_summary);
}

START_TEST(a_restart_in_place_is_named)
{
    OWNED_ARENA struct arena *arena = arena_new();

    expect_words(response_to(arena, "2"), "response restarted n1 in place");
    expect_words(response_to(arena, "1"), "response kept n1 as primary");
    expect_words(response_to(arena, NULL), "response did not fail over");
}
END_TEST

START_TEST(the_refused_login_outranks_what_follows_it)
{
    struct log_cause cause = {0};

    log_cause_read(&cause, "a", "FATAL:  the database system is starting up\n");
    ck_assert_ptr_null(cause.file);
    log_cause_read(&cause, "b",
                   "psycopg2.OperationalError: failed: FATAL:  no pg_hba.conf entry\n");
    log_cause_read(&cause, "c",
                   "LOG:  new timeline 2 forked off current database system timeline 1\n");
    ck_assert_str_eq(cause.file, "b");
    ck_assert_str_eq(cause.text, "FATAL:  no pg_hba.conf entry");
    expect_words(log_cause_repair(&cause), "rewind user");
}
END_TEST

START_TEST(a_failed_replay_outranks_the_rewind_that_repeats_it)
{
    static const char *const errors[] = {
        "FATAL:  could not access status of transaction 4096",
        "FATAL:  could not open file \"pg_xact/0000\": No such file or directory",
        "FATAL:  could not open file \"pg_multixact/offsets/0000\": No such file or directory",
        "PANIC:  WAL contains references to invalid pages"};

    for (size_t i = 0; i < countof(errors); i++) {
        struct log_cause cause = {0};

        log_cause_read(&cause, "a", errors[i]);
        log_cause_read(&cause, "a", "FATAL:  could not connect to the primary server\n");
        log_cause_read(&cause, "b",
                       "pg_rewind: error: postgres single-user mode in target cluster failed\n");
        ck_assert_str_eq(cause.text, errors[i]);
        ck_assert(log_cause_is_of_data(&cause));
    }
}
END_TEST

static const struct result *without_primary(struct arena *arena, bool locked_out)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_drop(run, "recovered");
    run_event_in_time(run, 11000, "recovery.timeout",
                      json_pack("{s:i, s:[{s:s, s:s, s:b}], s:s, s:s}", "ms", 1000, "missing",
                                "node", "n2", "text", "no entry", "locked_out", locked_out, "text",
                                "", "whose", "Patroni"));
    return evaluated(arena, run);
}

START_TEST(a_lost_login_of_ordeal_is_not_the_clusters_failure)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct result *result = without_primary(arena, true);

    ck_assert_int_eq(without_primary(arena, false)->verdict, RUN_FAIL);
    ck_assert_int_eq(result->verdict, RUN_INCONCLUSIVE);
    expect_words(result->reason, "n2: no entry, so it is unknown whether the cluster works");
}
END_TEST

TEST_MAIN("first cause", 60, NULL, NULL, a_member_that_cannot_rejoin_leads,
          damage_elsewhere_is_not_its_consequence, two_writers_lead_the_commits_that_they_lose,
          a_restart_in_place_is_named, the_refused_login_outranks_what_follows_it,
          a_failed_replay_outranks_the_rewind_that_repeats_it,
          a_lost_login_of_ordeal_is_not_the_clusters_failure)
