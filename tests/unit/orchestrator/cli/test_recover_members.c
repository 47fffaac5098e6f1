/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* `ordeal recover RUN` after a simulated run that has finished before its cluster had recovered. */
#include <stdcountof.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "orchestrator/cli/command.h"
#include "tests/support/sim/sim_run.h"

#define FAILOVER "method: [" KILL_PRIMARY "]\n"

enum { TEXT_BYTES = 1 << 20 };

static char printed[TEXT_BYTES];
static struct model_node *const n1 = &model[0], *const n2 = &model[1], *const n3 = &model[2];

static void lift_rules(void)
{
    memset(sim.rules, 0, sizeof sim.rules);
}

static int run_command(void)
{
    char *argv[] = {(char[]){"ordeal"}, (char[]){"recover"},       (char[]){"run"},
                    (char[]){"-t"},     (char[]){"topology.yaml"}, NULL};
    OWNED_FD int output = memfd_create("output", MFD_CLOEXEC);
    OWNED_FD int original = dup(STDOUT_FILENO);

    fflush(stdout);
    dup2(output, STDOUT_FILENO);
    int code = command_main(5, argv);
    fflush(stdout);
    dup2(original, STDOUT_FILENO);
    printed[MAX(pread(output, printed, sizeof printed - 1, 0), 0)] = '\0';
    return code;
}

/* Whatever it does, the run's verdict stands, and it makes no second primary. */
static void recover_gives(int code, const char *text)
{
    static char before[TEXT_BYTES], after[TEXT_BYTES];
    int primaries = 0;

    ck_assert_int_gt(file_read_text("run/journal.ndjson", before, sizeof before), 0);
    json_array_clear(sim_run.messages);
    int actual = run_command();
    ck_assert_msg(actual == code && strstr(printed, text) != NULL, "exit code %d:\n%.1500s", actual,
                  printed);
    file_read_text("run/journal.ndjson", after, sizeof after);
    ck_assert(strcmp(before, after) == 0);
    for (size_t i = 0; i < MODEL_NODES; i++) {
        primaries += model[i].running && !model[i].standby;
        ck_assert(!model[i].ruined);
    }
    ck_assert_int_le(primaries, 1);
}

static void assert_repairs(const struct model_node *primary)
{
    ck_assert(!model_is_healthy());
    recover_gives(EXIT_PASS, "all members are healthy again");
    ck_assert(model_is_healthy());
    ck_assert_ptr_eq(model_primary(), primary);
    ck_assert_int_ne(access("run/repair.json", F_OK), 0);
}

static void assert_changes_nothing(int code, const char *text)
{
    static const char *const methods[] = {
        "postgres.start",  "postgres.stop",    "postgres.fence", "postgres.promote",
        "postgres.rewind", "postgres.rebuild", "postgres.slots", "postgres.receiver"};

    recover_gives(code, text);
    for (size_t i = 0; i < countof(methods); i++)
        ASSERT_SENT(0, methods[i], NULL);
}

/* n1 is down, and n2 has replaced it. */
static void end_by_two_signals(void)
{
    sim_prepare("", FAILOVER);
    SIM_RULE(.method = "postgres.quorum-wait", .node = "n2", .times = 1,
             .then = sim_interrupt_twice, .after_ms = 10);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "to repair the members, run `ordeal recover run`");
    lift_rules();
    ck_assert(!n1->running && !n1->standby && model_primary() == n2);
}

START_TEST(after_two_signals_the_former_primary_is_rewound)
{
    end_by_two_signals();
    assert_repairs(n2);
    ASSERT_SENT(1, "postgres.rewind", "{'node':'n1'}");
    ASSERT_SENT(1, "postgres.start", "{'node':'n1'}");
    assert_changes_nothing(EXIT_PASS, "has finished");
}
END_TEST

START_TEST(two_signals_at_each_step_of_the_failover)
{
    static const char *const steps[] = {"fault.inject", "power", "postgres.receiver",
                                        "postgres.promote", "postgres.rewind"};

    for (size_t i = 0; i < countof(steps); i++) {
        sim_prepare("", FAILOVER);
        SIM_RULE(.method = steps[i], .times = 1, .then = sim_interrupt_twice,
                 .after_ms = SIM_BEFORE_REPLY_MS);
        ck_assert_msg(sim_execute() == EXIT_NOT_RECOVERED, "%s: %s", steps[i], sim_run.reason);
        lift_rules();
        recover_gives(EXIT_PASS, "all members are healthy again");
        ck_assert(model_is_healthy());
    }
}
END_TEST

static void time_out(void)
{
    sim_prepare("", FAILOVER);
    SIM_RULE(.method = "postgres.rewind", .status = STATUS_FAILED);
    SIM_RULE(.method = "postgres.rebuild", .status = STATUS_FAILED);
    ck_assert_int_ne(sim_execute(), EXIT_PASS);
    ASSERT_EVENTS(1, "recovery.timeout", NULL);
}

START_TEST(after_a_recovery_timeout_it_succeeds_once_the_cause_is_gone)
{
    time_out();
    const char *advice = json_text(sim_event("member.error", "{'node':'n1'}"), "repair", "");
    ck_assert_msg(strstr(advice, "make it a standby") != NULL && strstr(advice, "start") == NULL,
                  "%s", advice);
    recover_gives(EXIT_NOT_RECOVERED, "the members are NOT recovered");
    ASSERT_SENT(0, "postgres.start", NULL);
    lift_rules();
    assert_repairs(n2);
}
END_TEST

START_TEST(a_copy_that_an_earlier_repair_left_incomplete_is_not_started)
{
    end_by_two_signals();
    model_stop(n3);
    struct sim_rule *start =
        SIM_RULE(.method = "postgres.start", .node = "n3", .status = STATUS_FAILED);
    SIM_RULE(.method = "postgres.rewind", .node = "n3", .status = STATUS_FAILED);
    SIM_RULE(.method = "postgres.rebuild", .node = "n3", .status = STATUS_FAILED);
    recover_gives(EXIT_NOT_RECOVERED, "rewind failed");
    ck_assert_int_gt(start->matches, 0);
    n3->half = true;
    lift_rules();
    assert_repairs(n2);
}
END_TEST

START_TEST(a_run_that_recovered_is_refused)
{
    sim_prepare("", FAILOVER);
    ASSERT_PASSES();
    model_stop(n3);
    assert_changes_nothing(EXIT_REFUSED, "");
}
END_TEST

START_TEST(another_manager_is_only_awaited)
{
    sim_prepare(OBSERVED, FAILOVER);
    SIM_RULE(.method = "fault.inject", .then = sim_interrupt_twice, .after_ms = 100);
    ck_assert_int_eq(sim_execute(), EXIT_NOT_RECOVERED);
    assert_changes_nothing(EXIT_NOT_RECOVERED, "the members are NOT recovered");
    sim_after(5000, model_bring_back, n1);
    assert_changes_nothing(EXIT_PASS, "all members are healthy again");
}
END_TEST

/* ---- a cluster that has moved on ---- */

/* The cluster was repaired by hand, and has failed over again: n2 is down, and `next` leads. */
static void move_on_to(struct model_node *next)
{
    end_by_two_signals();
    assert_repairs(n2);
    model_stop(n2);
    const struct model_node stopped = *n2;
    model_lead(next);
    *n2 = stopped;
}

START_TEST(a_later_primary_stays_and_the_one_of_the_run_is_rewound)
{
    move_on_to(n1);
    assert_repairs(n1);
    ASSERT_SENT(1, "postgres.rewind", "{'node':'n2'}");
    ASSERT_SENT(0, "postgres.fence", "{'node':'n1'}");
}
END_TEST

START_TEST(a_later_primary_that_is_down_is_not_overwritten)
{
    move_on_to(n1);
    model_stop(n1);
    assert_changes_nothing(EXIT_NOT_RECOVERED, "n1 shows a promotion that came after the run");
}
END_TEST

/* Until its first checkpoint, its control file has the old timeline. */
START_TEST(a_promotion_without_a_visible_timeline_is_noticed)
{
    end_by_two_signals();
    model_stop(n2);
    model_stop(n3);
    n3->standby = false;
    assert_changes_nothing(EXIT_NOT_RECOVERED, "n3 shows a promotion");
    n3->standby = true;
    assert_repairs(n2);
}
END_TEST

START_TEST(a_primary_in_between_is_not_started)
{
    move_on_to(n3);
    model_stop(n3);
    const struct model_node stopped[] = {*n2, *n3};
    model_lead(n1);
    *n2 = stopped[0], *n3 = stopped[1];
    assert_repairs(n1);
    ASSERT_SENT(1, "postgres.rewind", "{'node':'n3'}");
    ASSERT_SENT(1, "postgres.start", "{'node':'n3'}");
}
END_TEST

START_TEST(a_replaced_primary_that_was_used_again_is_not_overwritten)
{
    time_out();
    lift_rules();
    model_stop(n2);
    n1->lsn += MODEL_SEGMENT_BYTES;
    assert_changes_nothing(EXIT_NOT_RECOVERED, "n1 has been a primary since the run");
    n1->lsn -= MODEL_SEGMENT_BYTES;
    assert_repairs(n2);
}
END_TEST

START_TEST(the_data_of_another_cluster_is_not_overwritten)
{
    time_out();
    lift_rules();
    SIM_RULE(.method = "postgres.state", .node = "n1", .reply = "{'system_identifier':'8'}");
    assert_changes_nothing(EXIT_NOT_RECOVERED, "have the data of different clusters");
}
END_TEST

TEST_MAIN("recover members", 120, NULL, sim_remove, after_two_signals_the_former_primary_is_rewound,
          two_signals_at_each_step_of_the_failover,
          after_a_recovery_timeout_it_succeeds_once_the_cause_is_gone,
          a_copy_that_an_earlier_repair_left_incomplete_is_not_started,
          a_run_that_recovered_is_refused, another_manager_is_only_awaited,
          a_later_primary_stays_and_the_one_of_the_run_is_rewound,
          a_later_primary_that_is_down_is_not_overwritten,
          a_promotion_without_a_visible_timeline_is_noticed, a_primary_in_between_is_not_started,
          a_replaced_primary_that_was_used_again_is_not_overwritten,
          the_data_of_another_cluster_is_not_overwritten)
