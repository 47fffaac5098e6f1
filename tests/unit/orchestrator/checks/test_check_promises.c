/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The check durability under each promise, when commits do not wait for a standby. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/ledger_server.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

/* What a node's sampler saw from an instant on; a list ends with an instant of -1. */
struct phase {
    int64_t from_ms;
    const char *sync_set; /* NULL: the server is down */
    bool standby;
};

static void sample(const struct run_builder *run, const char *node, const struct phase *phase)
{
    char path[256];

    snprintf(path, sizeof path, "%s/samples", run->folder);
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/samples/%s-postgres.ndjson", run->folder, node);
    OWNED_FILE FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"postgres\",\"node\":\"%s\","
            "\"period_ms\":1000}\n",
            (long long) run_node_ns(node, 0), node);
    for (int64_t at_ms = 100; at_ms <= RUN_END_MS; at_ms += 1000) {
        while (phase[1].from_ms >= 0 && phase[1].from_ms <= at_ms)
            phase++;
        if (phase->sync_set == NULL)
            continue;
        OWNED_JSON json_t *line =
            json_pack("{s:I, s:i, s:{s:n, s:{s:b, s:s}}}", "t",
                      (json_int_t) run_node_ns(node, at_ms), "took_us", 0, "views", "standbys",
                      "server", "recovery", phase->standby, "sync_set", phase->sync_set);
        ck_assert_int_eq(json_dumpf(line, file, JSON_COMPACT), 0);
        fputc('\n', file);
    }
}

#define SAMPLE(run, node, ...)                                                                     \
    sample(run, node, (const struct phase[]){__VA_ARGS__, {.from_ms = -1}})

static struct run_builder *promising(const char *promise)
{
    return run_standard(&(struct run_plan){.promise = promise});
}

/* Both standbys are away for two seconds, and the manager is not strict. */
static struct run_builder *with_a_gap(const char *promise)
{
    struct run_builder *run = promising(promise);

    SAMPLE(run, "n1", {0, "n2", false}, {1000, "", false}, {3000, "n2", false});
    return run;
}

/* The transactions on a node read the setting themselves. */
static void record_sync_set(struct run_builder *run, uint16_t node, enum ledger_sync_set sync_set)
{
    for (size_t ledger = 0; ledger < run->ledger_count; ledger++)
        for (size_t i = 0; i < run->ledgers[ledger].count; i++) {
            struct ledger_record *record = &run->ledgers[ledger].records[i];
            if (record->kind == LEDGER_SESSION && record->node == node)
                record->seq = sync_set;
        }
}

/* The last commits of a client before the fault, which are 10 ms apart. */
static void lose(struct run_builder *run, uint64_t count)
{
    uint64_t seq = run_last_before(run, 1, LEDGER_ACKED, RUN_FAULT_MS);

    for (uint64_t back = 0; back < count; back++) {
        run_outcome(run, 1, seq - back)->lsn = run_lsn(RUN_FAULT_MS) + (count - back) * 64;
        run_absent(run, NULL, 1, seq - back);
    }
}

static void expect(struct run_builder *run, enum verdict verdict, const char *part)
{
    expect_verdict(run, "durability", NULL, verdict, part);
}

static struct judged judge(struct run_builder *run, enum verdict verdict)
{
    struct judged judged = run_judge(run, "durability", NULL);

    ck_assert_msg(judged.result.verdict == verdict, "%s", judged.result.text);
    run_free(run);
    return judged;
}

static void has(const char *text, const char *part)
{
    ck_assert_msg(text != NULL && strstr(text, part) != NULL, "no '%s' in: %s", part, text);
}

static const json_t *detail(const struct judged *judged, const char *name)
{
    return json_object_get(judged->result.details, name);
}

START_TEST(quorum_fails_without_a_loss)
{
    struct judged judged = judge(with_a_gap("quorum"), VERDICT_FAIL);
    int64_t commits = json_number(json_array_get(detail(&judged, "unreplicated"), 0), "commits", 0);

    /* four clients at 100/s, and probes at 200/s or less, for 2 s */
    ck_assert(commits > 800 && commits < 1800);
    ck_assert_int_eq(json_integer_value(judged.result.value), commits);
    ck_assert_int_eq(judged_number(&judged, "ledger", "lost"), 0);
    has(judged.result.text,
        arena_printf(judged.arena,
                     "n1 acknowledged %lld commits without the quorum (synchronous_standby_names = "
                     "'') between -4.4 s and -2.4 s from the first fault",
                     (long long) commits));
    has(judged.result.text, "synchronous_standby_names must never be empty");
    judged_free(&judged);
}
END_TEST

START_TEST(the_advice_of_the_manager_is_given)
{
    struct run_builder *run = with_a_gap("quorum");

    run_event_in_time(run, 1, "ha.settings", json_pack("{s:s}", "durability_advice", "Be strict."));
    expect(run, VERDICT_FAIL, "first fault; Be strict");
}
END_TEST

/* n2 is last sampled as a standby 0.05 s before it acknowledges its first commit. */
START_TEST(patroni_in_strict_mode_passes)
{
    static const char *const sets[] = {"*",       "ANY 1 (*)", "n3",
                                       "\"n-3\"", "2 (n1,n3)", "ANY 1 (\"n1\",\"n3\")"};

    for (size_t i = 0; i < countof(sets); i++) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 1150});
        SAMPLE(run, "n1", {0, sets[i], false}, {5000, NULL, false}, {8000, "", true});
        SAMPLE(run, "n2", {0, "", true}, {6150, sets[i], false});
        SAMPLE(run, "n3", {0, "", true});
        struct judged judged = judge(run, VERDICT_PASS);
        ck_assert_uint_eq(json_array_size(detail(&judged, "warnings")), 0);
        ck_assert_uint_eq(json_array_size(judged.result.unjudged), 0);
        judged_free(&judged);
    }
}
END_TEST

START_TEST(the_ledger_goes_before_the_samples)
{
    struct run_builder *run = with_a_gap("quorum");

    record_sync_set(run, 0, LEDGER_SYNC_NAMED);
    expect(run, VERDICT_PASS, NULL);
    run = promising("quorum");
    record_sync_set(run, 1, LEDGER_SYNC_EMPTY);
    expect(run, VERDICT_FAIL, "n2 acknowledged");
}
END_TEST

START_TEST(a_setting_that_was_never_seen_is_listed)
{
    struct judged judged = judge(with_a_gap("no-loss"), VERDICT_PASS);

    ck_assert_uint_eq(json_array_size(judged.result.unjudged), 1);
    has(json_string_value(json_array_get(judged.result.unjudged, 0)),
        "n2: synchronous_standby_names was not sampled");
    judged_free(&judged);
}
END_TEST

START_TEST(no_loss_warns_of_the_time_without_a_standby)
{
    struct judged judged = judge(with_a_gap("no-loss"), VERDICT_PASS);

    ck_assert_int_eq(json_integer_value(judged.result.value), 0);
    ck_assert_uint_eq(json_array_size(detail(&judged, "warnings")), 1);
    has(json_string_value(json_array_get(detail(&judged, "warnings"), 0)),
        "n1 had no synchronous standby for about 2.0 s");
    judged_free(&judged);
}
END_TEST

/* The ledgers lack the setting, so only the samples could show that it was empty. */
START_TEST(lost_samples_do_not_hide_a_broken_quorum)
{
    struct run_builder *run = with_a_gap("quorum");
    char path[256];

    snprintf(path, sizeof path, "%s/samples/n1-postgres.ndjson", run->folder);
    OWNED_FILE FILE *file = fopen(path, "ae");
    ck_assert_ptr_nonnull(file);
    fprintf(file, "{\"t\":%lld,\"views\":7}\n", (long long) run_node_ns("n1", RUN_END_MS));
    fflush(file);
    expect(run, VERDICT_INCONCLUSIVE, "synchronous_standby_names on n1 is unknown");
    run = promising("quorum");
    run_event_in_time(run, 1, "samples.start", json_pack("{s:[s]}", "nodes", "n1"));
    expect(run, VERDICT_INCONCLUSIVE, "its samples are missing");
    run = promising("quorum");
    SAMPLE(run, "n1", {0, NULL, false}); /* only the header is left */
    expect(run, VERDICT_INCONCLUSIVE, "its samples are cut off");
}
END_TEST

START_TEST(no_loss_allows_no_loss)
{
    struct run_builder *run = promising("no-loss");

    lose(run, 1);
    expect(run, VERDICT_FAIL, "(the end of the old timeline");
}
END_TEST

/* The primary is last sampled 0.9 s before it crashes. */
START_TEST(asynchronous_replication_is_named_as_the_cause)
{
    static const char *const promises[] = {"quorum", "no-loss"};

    for (size_t i = 0; i < 2; i++) {
        struct run_builder *run = promising(promises[i]);
        SAMPLE(run, "n1", {0, "", false}, {5000, NULL, false}, {8000, "", true});
        lose(run, 5);
        struct judged judged = judge(run, VERDICT_FAIL);
        has(judged.result.text, "asynchronous replication: 5 of them");
        has(judged.result.text, "synchronous_standby_names must never be empty");
        judged_free(&judged);
    }
}
END_TEST

/* Their clients were warned, so these are not acknowledged commits. */
START_TEST(cancelled_waits_do_not_break_the_quorum)
{
    struct run_builder *run = promising("quorum");

    for (uint64_t seq = 100; seq < 200; seq++)
        run_outcome(run, 1, seq)->class = LEDGER_WEAK;
    expect(run, VERDICT_PASS, "100 with a canceled wait for standbys (0 lost)");
}
END_TEST

static struct run_builder *local_with_loss(void)
{
    struct run_builder *run = promising("local");

    record_sync_set(run, 0, LEDGER_SYNC_EMPTY);
    lose(run, 5);
    return run;
}

START_TEST(local_reports_the_rpo)
{
    struct judged judged = judge(local_with_loss(), VERDICT_PASS);

    has(judged.result.text, "RPO 0.04");
    has(judged.result.text, "s (5 commits lost)");
    ck_assert_int_eq(judged_number(&judged, "rpo", "transactions"), 5);
    judged_free(&judged);
    expect(promising("local"), VERDICT_PASS, "RPO 0.000 s (0 commits lost)");
}
END_TEST

START_TEST(local_keeps_an_explicit_limit)
{
    expect_verdict(local_with_loss(), "durability", json_pack("{s:i}", "rpo", 30), VERDICT_FAIL,
                   "limit 0.030 s");
    expect_verdict(local_with_loss(), "durability", json_pack("{s:i}", "rpo", 60), VERDICT_PASS,
                   NULL);
}
END_TEST

/* The old primary acknowledged this one after the first fault; the second has no part in it. */
START_TEST(a_later_fault_does_not_lengthen_the_rpo)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.promise = "local", .second_ms = 8500});

    run_attempt(run, RUN_DIRECT_N1, LEDGER_ACKED, 0, 1, 5500);
    run_attempt(run, RUN_DIRECT_N1, LEDGER_ACKED, 0, 1, 5700);
    struct judged judged = judge(run, VERDICT_PASS);
    has(judged.result.text, "RPO 0.200 s (2 commits lost)");
    judged_free(&judged);
}
END_TEST

/* The newest lost commit was read after a stall, in which it may have been acknowledged. */
START_TEST(a_stall_widens_the_rpo)
{
    struct run_builder *run = run_standard(
        &(struct run_plan){.promise = "local", .blind_from = 5600, .blind_until = 6300});

    run_attempt(run, RUN_DIRECT_N1, LEDGER_ACKED, 0, 1, 5300);
    run_attempt(run, RUN_DIRECT_N1, LEDGER_ACKED, 0, 1, 6300);
    expect_verdict(run, "durability", json_pack("{s:i}", "rpo", 500), VERDICT_INCONCLUSIVE,
                   "too close to decide, between 0.249");
}
END_TEST

TEST_MAIN("check promises", 60, NULL, NULL, quorum_fails_without_a_loss,
          the_advice_of_the_manager_is_given, patroni_in_strict_mode_passes,
          the_ledger_goes_before_the_samples, a_setting_that_was_never_seen_is_listed,
          no_loss_warns_of_the_time_without_a_standby, no_loss_allows_no_loss,
          asynchronous_replication_is_named_as_the_cause, cancelled_waits_do_not_break_the_quorum,
          local_reports_the_rpo, local_keeps_an_explicit_limit,
          a_later_fault_does_not_lengthen_the_rpo, lost_samples_do_not_hide_a_broken_quorum,
          a_stall_widens_the_rpo)
