/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

static void expect(struct run_builder *run, enum verdict verdict, const char *part)
{
    expect_verdict(run, "replication", NULL, verdict, part);
}

static struct run_builder *standard(void)
{
    return run_standard(&(struct run_plan){0});
}

static json_t *standby(struct run_builder *run, const char *node)
{
    json_t *list = json_object_get(run_find(run, "replication"), "standbys");

    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i), "node", ""), node) == 0)
            return json_array_get(list, i);
    ck_abort_msg("no standby %s", node);
}

START_TEST(whole)
{
    struct run_builder *run = standard();
    struct judged judged = run_judge(run, "replication", NULL);

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    /* seen waiting at 6780 ms, before the first acknowledgement */
    ck_assert_double_eq_tol(
        json_number_value(json_object_get(judged.result.details, "degraded_ms")), 0, 0.001);
    judged_free(&judged);
    run_free(run);
}
END_TEST

START_TEST(no_standby_is_no_pass)
{
    struct run_builder *run = run_standard(&(struct run_plan){.promise = "local"});
    json_t *nodes =
        json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "nodes");

    for (size_t i = 0; i <= 2; i += 2)
        json_object_set_new(json_array_get(nodes, i), "roles", json_pack("[s]", "proxy"));
    struct judged judged = run_judge(run, "replication", NULL);
    ck_assert_msg(judged.result.verdict == VERDICT_SKIPPED, "%s", judged.result.text);
    judged_free(&judged);
    run_free(run);
}
END_TEST

START_TEST(degraded_until_the_quorum_is_back)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.route"), "ack_ns", json_integer(run_node_ns("n2", 9000)));
    struct judged judged = run_judge(run, "replication", NULL);
    ck_assert_double_eq_tol(
        json_number_value(json_object_get(judged.result.details, "degraded_ms")), 9000 - 6803, 3);
    judged_free(&judged);
    run_free(run);
}
END_TEST

/* A deposed primary that kept its slots fills its disk. */
START_TEST(slots_of_a_deposed_primary)
{
    struct run_builder *run = standard();

    json_object_set_new(
        standby(run, "n1"), "idle_slots",
        json_pack("[{s:s, s:b, s:s}]", "name", "n2", "active", 0, "restart_lsn", "0/3000148"));
    expect(run, VERDICT_FAIL, "unused slot n2 on n1 retains WAL from 0/3000148");

    run = standard();
    json_t *topology = json_object_get(run_find(run, "run.start"), "topology");
    json_object_set_new(topology, "ha", json_pack("{s:s}", "manager", "observe"));
    json_object_set_new(
        standby(run, "n1"), "idle_slots",
        json_pack("[{s:s, s:b, s:s}]", "name", "n2", "active", 0, "restart_lsn", "0/3000148"));
    expect(run, VERDICT_PASS, NULL);
}
END_TEST

/* Another manager opens the endpoint and tells nothing: the first commit that we watched is late.
 */
START_TEST(degraded_for_less_than_nobody_looked)
{
    struct run_builder *run = standard();

    run_drop(run, "ha.route");
    struct judged judged = run_judge(run, "replication", NULL);
    ck_assert_ptr_null(json_object_get(judged.result.details, "degraded_ms"));
    ck_assert_double_gt(
        json_number_value(json_object_get(judged.result.details, "degraded_at_most_ms")), 1000);
    judged_free(&judged);
    run_free(run);
}
END_TEST

START_TEST(a_receiver_that_does_not_stream)
{
    struct run_builder *run = standard();

    json_object_set_new(standby(run, "n3"), "streaming", json_false());
    expect(run, VERDICT_FAIL, "the WAL receiver of n3 is not streaming");
}
END_TEST

START_TEST(an_unknown_timeline_hides_no_failure)
{
    for (int streaming = 0; streaming < 2; streaming++) {
        struct run_builder *run = standard();

        run_drop(run, "timeline");
        json_object_set_new(standby(run, "n3"), "streaming", json_boolean(streaming));
        expect(run, streaming ? VERDICT_INCONCLUSIVE : VERDICT_FAIL,
               streaming ? "not recorded" : "n3 is not streaming");
    }
}
END_TEST

START_TEST(the_wrong_timeline)
{
    struct run_builder *run = standard();

    json_object_set_new(standby(run, "n1"), "timeline", json_integer(1));
    expect(run, VERDICT_FAIL, "n1 follows timeline 1");
}
END_TEST

START_TEST(behind_by_its_own_word)
{
    struct run_builder *run = standard();

    json_object_set_new(standby(run, "n3"), "own_receive_lsn", json_string("0/3FFFFF0"));
    json_object_set_new(standby(run, "n3"), "own_replay_lsn", json_string("0/3FFFFF0"));
    expect(run, VERDICT_FAIL, "n3 is 16 bytes behind");
}
END_TEST

/* A restarted standby forgets what it received, not what it replayed. */
START_TEST(received_goes_back_after_a_restart)
{
    struct run_builder *run = standard();

    json_object_set_new(standby(run, "n3"), "own_receive_lsn", json_string("0/3000000"));
    expect(run, VERDICT_PASS, NULL);
}
END_TEST

START_TEST(no_position_of_its_own)
{
    struct run_builder *run = standard();

    json_object_del(standby(run, "n3"), "own_receive_lsn");
    json_object_del(standby(run, "n3"), "own_replay_lsn");
    expect(run, VERDICT_INCONCLUSIVE, "did not report its WAL position");
}
END_TEST

START_TEST(a_standby_was_not_asked)
{
    struct run_builder *run = standard();

    json_object_set_new(standby(run, "n3"), "node", json_string("n9"));
    expect(run, VERDICT_INCONCLUSIVE, "state of n3 was not recorded");
}
END_TEST

START_TEST(empty_sync_set)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "replication"), "sync_set", json_string(""));
    expect(run, VERDICT_FAIL, "waits for no standby");
}
END_TEST

START_TEST(too_few_synchronous_standbys)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "replication"), "sync_set", json_string("ANY 2 (n1, n3)"));
    json_object_set_new(standby(run, "n3"), "sync_state", json_string("async"));
    expect(run, VERDICT_FAIL, "1 of 2 synchronous standbys");
}
END_TEST

START_TEST(a_commit_that_did_not_wait)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "quorum-wait"), "waited", json_false());
    expect(run, VERDICT_FAIL, "did not wait for the quorum");
}
END_TEST

START_TEST(no_commit_was_watched)
{
    struct run_builder *run = standard();

    run_drop(run, "quorum-wait");
    expect(run, VERDICT_INCONCLUSIVE, "no test commit");
}
END_TEST

START_TEST(an_inactive_slot)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "replication"), "slots",
                        json_pack("[{s:s, s:b}]", "name", "n3", "active", 0));
    expect(run, VERDICT_FAIL, "slot n3 is not active");
}
END_TEST

START_TEST(a_slot_of_somebody_else)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "replication"), "slots",
                        json_pack("[{s:s, s:b}, {s:s, s:b}]", "name", "n3", "active", 1, "name",
                                  "reporting", "active", 0));
    expect(run, VERDICT_PASS, NULL);
}
END_TEST

static json_t *barman(bool active)
{
    return json_pack("[{s:s, s:b, s:s}]", "name", "barman", "active", active, "restart_lsn",
                     "0/3000148");
}

static void expect_warning(struct run_builder *run, const char *part)
{
    struct judged judged = run_judge(run, "replication", NULL);
    const char *warning = json_string_value(json_array_get(judged.result.warnings, 0));

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    ck_assert_ptr_nonnull(warning);
    ck_assert_msg(strstr(warning, part) != NULL, "%s", warning);
    judged_free(&judged);
    run_free(run);
}

static struct run_builder *with_barman_on(const char *node)
{
    struct run_builder *run = standard();

    run_event_in_time(run, 100, "slots",
                      json_pack("{s:s, s:o}", "node", node, "slots", barman(false)));
    return run;
}

START_TEST(a_slot_that_was_there_before_is_a_warning)
{
    struct run_builder *run = with_barman_on("n3");

    json_object_set_new(standby(run, "n3"), "slots", json_pack("[s]", "barman"));
    json_object_set_new(standby(run, "n3"), "idle_slots", barman(false));
    expect_warning(run, "slot barman on n3 is not in use and retains WAL; it was already idle");
    expect_warning(with_barman_on("n1"), "slot barman, which n1 had before the run, no longer");
    run = with_barman_on("n1");
    json_object_set_new(standby(run, "n3"), "idle_slots", barman(false));
    expect(run, VERDICT_FAIL, "unused slot barman on n3");
}
END_TEST

START_TEST(a_delayed_standby_must_stream_once_it_has_replayed_its_wal)
{
    struct run_builder *run = standard();

    json_object_update_new(standby(run, "n1"), json_pack("{s:b, s:b, s:b}", "streaming", 0,
                                                         "delayed", 1, "holding", 1));
    expect_warning(run, "delayed standby n1 does not stream");
    run = standard();
    json_object_update_new(standby(run, "n1"),
                           json_pack("{s:b, s:b}", "streaming", 0, "delayed", 1));
    expect(run, VERDICT_FAIL, "the WAL receiver of n1 is not streaming");
}
END_TEST

START_TEST(no_promise_of_a_quorum)
{
    struct run_builder *run = run_standard(&(struct run_plan){.promise = "none"});

    json_object_set_new(run_find(run, "replication"), "sync_set", json_string(""));
    run_drop(run, "quorum-wait");
    expect(run, VERDICT_PASS, NULL);
}
END_TEST

START_TEST(not_recorded)
{
    struct run_builder *run = standard();

    run_drop(run, "replication");
    expect(run, VERDICT_INCONCLUSIVE, "not recorded");
}
END_TEST

START_TEST(another_node_was_watched)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "quorum-wait"), "node", json_string("n3"));
    expect(run, VERDICT_INCONCLUSIVE, "ran on n3, but the primary is n2");
}
END_TEST

/* 4 GiB of log are one unit of the upper half. */
START_TEST(positions_beyond_four_gibibytes)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "replication"), "lsn", json_string("1/0"));
    for (size_t i = 0; i < 2; i++) {
        const char *node = i == 0 ? "n1" : "n3";
        const char *lsn = i == 0 ? "1/0" : "0/FFFFFFFF";
        json_object_set_new(standby(run, node), "own_receive_lsn", json_string(lsn));
        json_object_set_new(standby(run, node), "own_replay_lsn", json_string(lsn));
    }
    expect(run, VERDICT_FAIL, "n3 is 1 byte behind");
}
END_TEST

/* Members "DB-1.example", "DB-2.example" (the primary) and "DB-3.example". */
static struct run_builder *under_patroni(void)
{
    struct run_builder *run = standard();
    json_t *topology = json_object_get(run_find(run, "run.start"), "topology");

    json_object_set_new(topology, "ha",
                        json_pack("{s:b, s:b}", "ordeal_repoints", 0, "uses_dcs", 1));
    for (size_t i = 0; i < 3; i++)
        json_object_set_new(json_array_get(json_object_get(topology, "nodes"), i),
                            "application_name", json_sprintf("DB-%zu.example", i + 1));
    json_object_set_new(run_find(run, "replication"), "slots", json_array());
    return run;
}

static json_t *two_slots(const char *first, const char *second, bool active)
{
    return json_pack("[{s:s, s:b, s:s}, {s:s, s:b, s:s}]", "name", first, "active", active,
                     "restart_lsn", "0/3000148", "name", second, "active", active, "restart_lsn",
                     "0/3000148");
}

static void expect_pass_with_unchecked(struct run_builder *run, size_t count)
{
    struct judged judged = run_judge(run, "replication", NULL);

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    ck_assert_uint_eq(json_array_size(judged.result.unjudged), count);
    judged_free(&judged);
    run_free(run);
}

START_TEST(patroni_keeps_member_slots_on_standbys)
{
    struct run_builder *run = under_patroni();

    json_object_set_new(run_find(run, "replication"), "slots",
                        two_slots("db_1_example", "db_3_example", true));
    json_object_set_new(standby(run, "n1"), "idle_slots",
                        two_slots("db_2_example", "db_3_example", false));
    expect_pass_with_unchecked(run, 0);
    run = under_patroni();
    json_object_set_new(standby(run, "n1"), "idle_slots",
                        two_slots("db_2_example", "forgotten", false));
    expect_pass_with_unchecked(run, 1);
    run = under_patroni();
    json_object_set_new(run_find(run, "replication"), "slots",
                        two_slots("db_1_example", "db_3_example", false));
    expect(run, VERDICT_FAIL, "slot db_1_example is not active");
}
END_TEST

START_TEST(patroni_without_slots)
{
    expect_pass_with_unchecked(under_patroni(), 0);
}
END_TEST

START_TEST(patroni_forms_of_the_sync_set)
{
    static const char *const sets[] = {
        "*", "ANY 1 (*)", "pg3", "\"db-3 (2)\"", "2 (n1,n3)", "ANY 1 (\"n1\",\"n3\")"};

    for (size_t i = 0; i < countof(sets); i++) {
        struct run_builder *run = under_patroni();
        json_object_set_new(run_find(run, "replication"), "sync_set", json_string(sets[i]));
        expect(run, VERDICT_PASS, NULL);
    }
}
END_TEST

START_TEST(no_loss_needs_a_synchronous_standby_in_the_end)
{
    struct run_builder *run = run_standard(&(struct run_plan){.promise = "no-loss"});

    json_object_set_new(run_find(run, "replication"), "sync_set", json_string(""));
    expect(run, VERDICT_FAIL, "waits for no standby");
}
END_TEST

START_TEST(the_position_of_the_primary_is_unknown)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "replication"), "lsn", json_string("0/0"));
    expect(run, VERDICT_INCONCLUSIVE, "position of n2 is unknown");
}
END_TEST

/* On the primary and on n1, before and after the run. */
static struct run_builder *with_idle_slot(const char *name, const char *permanent)
{
    struct run_builder *run = under_patroni();
    json_t *slots = json_pack("[{s:s, s:b}]", "name", name, "active", 0);

    run_event_in_time(run, 90, "ha.settings",
                      json_pack("{s:s, s:{s:[s]}, s:i, s:i, s:i}", "manager", "patroni", "values",
                                "permanent_slots", permanent, "failover_ms", 1, "rejoin_ms", 1,
                                "watchdog_ms", 0));
    run_event_in_time(run, 100, "slots", json_pack("{s:s, s:O}", "node", "n1", "slots", slots));
    run_event_in_time(run, 100, "slots", json_pack("{s:s, s:O}", "node", "n2", "slots", slots));
    json_object_set(standby(run, "n1"), "idle_slots", slots);
    json_object_set_new(run_find(run, "replication"), "slots", slots);
    return run;
}

static void expect_no_warning(struct run_builder *run)
{
    struct judged judged = run_judge(run, "replication", NULL);

    ck_assert_uint_eq(json_array_size(judged.result.warnings), 0);
    judged_free(&judged);
    expect_pass_with_unchecked(run, 0);
}

START_TEST(permanent_slots_and_their_copies_may_be_idle)
{
    expect_no_warning(with_idle_slot("barman", "barman"));
    expect_warning(with_idle_slot("barman", "cdc"), "slot barman on n2 is not in use");
    struct run_builder *run = with_idle_slot("db_3_example", "db_3_example");
    json_object_set_new(standby(run, "n3"), "slot", json_string("db_3_example"));
    expect(run, VERDICT_FAIL, "slot db_3_example is not active");
}
END_TEST

START_TEST(the_primarys_slot_for_a_cascading_member_is_idle)
{
    struct run_builder *run = with_idle_slot("db_3_example", "cdc");

    json_object_update_new(standby(run, "n3"),
                           json_pack("{s:s, s:s}", "upstream", "n1", "slot", "db_3_example"));
    expect_no_warning(run);
}
END_TEST

TEST_MAIN("check replication", 30, NULL, NULL, no_standby_is_no_pass, whole,
          degraded_until_the_quorum_is_back, degraded_for_less_than_nobody_looked,
          slots_of_a_deposed_primary, a_receiver_that_does_not_stream, the_wrong_timeline,
          behind_by_its_own_word, received_goes_back_after_a_restart, no_position_of_its_own,
          a_standby_was_not_asked, empty_sync_set, too_few_synchronous_standbys,
          a_commit_that_did_not_wait, no_commit_was_watched, an_inactive_slot,
          a_slot_of_somebody_else, a_slot_that_was_there_before_is_a_warning,
          a_delayed_standby_must_stream_once_it_has_replayed_its_wal, no_promise_of_a_quorum,
          an_unknown_timeline_hides_no_failure, not_recorded, another_node_was_watched,
          positions_beyond_four_gibibytes, patroni_keeps_member_slots_on_standbys,
          patroni_without_slots, patroni_forms_of_the_sync_set,
          no_loss_needs_a_synchronous_standby_in_the_end, the_position_of_the_primary_is_unknown,
          permanent_slots_and_their_copies_may_be_idle,
          the_primarys_slot_for_a_cascading_member_is_idle)
