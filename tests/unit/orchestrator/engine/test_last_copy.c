/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* One member keeps its data beyond the run. The simulation fails a run that leaves no copy. */
#include <fnmatch.h>
#include <stdcountof.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "tests/support/sim/sim_run.h"

#define ERASE(target) "{ fault: node.erase, target: " target " }"
#define ERASE_ALL ERASE("{ role: database, mode: all }")
#define METHOD_OF(steps) "method: [" steps "]\nchecks: { recovery: {}, archive: {} }\n"

#define DAMAGED "{'bad':1, 'problems':['base/5/16384 block 3 has a wrong checksum']}"
#define ASSERT_BEFORE(first, second) ck_assert_int_gt(sim_ms(first, second), 0)

START_TEST(the_kept_member_sets_its_data_aside_and_rejoins)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    ASSERT_PASSES();
    ASSERT_SENT(1, "archive.backup", "{'params':{'full':true}}");
    ASSERT_BEFORE(sim_sent("postgres.keep", "{'node':'n2'}"),
                  sim_sent("fault.inject", "{'node':'n1'}"));
    ASSERT_BEFORE(sim_sent("postgres.set-aside", "{'node':'n2'}"),
                  sim_sent("postgres.rebuild", "{'node':'n2'}"));
    ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
    ASSERT_SENT(2, "postgres.rebuild", NULL);
    ASSERT_BEFORE(sim_event("recovered", NULL), sim_sent("fault.undo", "{'node':'n1'}"));
    ASSERT_SENT(0, "recover", "{'phase':'recovery'}");
    ASSERT_EVENTS(1, "copy.released", "{'node':'n2', 'path':'/data.ordeal-kept'}");
    ASSERT_SAYS("/data.ordeal-kept (100 MiB, 30 s old, from ");
    ck_assert(model[1].has_copy && model_is_healthy());
}
END_TEST

START_TEST(without_a_place_for_the_copy_the_run_is_refused)
{
    for (size_t i = 0; i < 2 * MODEL_NODES; i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        if (i < MODEL_NODES)
            model[i].has_copy = true;
        else
            SIM_RULE(.method = "postgres.may-set-aside", .node = model[i - MODEL_NODES].name,
                     .status = STATUS_REFUSED, .error = "900 MiB are needed");
        ASSERT_RUN(EXIT_REFUSED, i < MODEL_NODES ? "could not keep a copy" : "900 MiB are needed");
        ASSERT_SENT(0, "archive.backup", NULL);
        ASSERT_SENT(0, "postgres.keep", NULL);
    }
}
END_TEST

START_TEST(a_second_erase_of_all_members_is_refused)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL ", { pause: until-healthy }, " ERASE_ALL));
    ASSERT_RUN(EXIT_REFUSED, "would be in the way of a new one");
    ASSERT_SENT(0, "archive.backup", NULL);
}
END_TEST

START_TEST(a_member_that_cannot_set_its_data_aside_keeps_it)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.set-aside", .status = STATUS_REFUSED, .error = "no room");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n2 is stopped with the data from before an erase");
    ck_assert(model_has_data(&model[1]) && !model[1].running && model[1].timeline == 1);
    ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
    ASSERT_SENT(0, "postgres.rebuild", "{'node':'n2'}");
}
END_TEST

START_TEST(a_failed_or_unanswered_request_leaves_the_copy)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.set-aside", .times = 1, .status = STATUS_FAILED);
    ASSERT_PASSES();
    ck_assert(model[1].has_copy);

    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.set-aside", .lose = true);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "/data.ordeal-kept");
    ASSERT_SAYS("--start-from n2 --risk-all-data");
    ck_assert(model[0].running);
}
END_TEST

START_TEST(no_member_is_stopped_without_the_proofs)
{
    static const struct sim_rule causes[] = {
        {.method = "postgres.pages", .node = "n1", .reply = DAMAGED},
        {.method = "postgres.pages", .node = "n2", .reply = DAMAGED},
        {.method = "postgres.pages", .node = "n2", .status = STATUS_FAILED},
        {.method = "archive.trial", .status = STATUS_FAILED},
    };

    for (size_t i = 0; i < countof(causes); i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        sim_rule(&causes[i]);
        ASSERT_RUN(EXIT_INCONCLUSIVE, i < 2 ? "has a damaged page: base/5/16384" : "inconclusive");
        ASSERT_SENT(0, "fault.inject", NULL);
        ASSERT_SENT(0, "postgres.keep", NULL);
    }
}
END_TEST

START_TEST(the_erase_of_one_member_spares_its_copy)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    model[2].has_copy = true;
    ASSERT_PASSES();
    ck_assert(model[2].has_copy);
}
END_TEST

START_TEST(files_that_the_rebuild_has_displaced_are_named)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    SIM_RULE(.method = "fault.undo",
             .reply = "{'text':'kept both', 'numbers':{'displaced_files':1}}");
    ASSERT_RUN(EXIT_PASS, "on n3, kept both");
}
END_TEST

START_TEST(an_erase_whose_files_do_not_return_is_not_clean)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    SIM_RULE(.method = "fault.undo", .status = STATUS_FAILED, .error = "it is not streaming");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "it is not streaming");
}
END_TEST

static void start_kept_member(void *)
{
    model_start(&model[1]);
}

START_TEST(a_kept_member_that_starts_during_the_restore_still_sets_its_data_aside)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.restore", .then = start_kept_member, .after_ms = 1);
    ASSERT_PASSES();
    ck_assert(model[1].has_copy);
}
END_TEST

START_TEST(nothing_is_erased_after_an_earlier_run_has_found_damage)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE("n3")));
    sim_run.options.damage = "the check integrity failed in first";
    ASSERT_RUN(EXIT_REFUSED, "would erase a volume, but the check integrity failed in first");
    ASSERT_SENT(0, "archive.backup", NULL);
}
END_TEST

START_TEST(no_member_is_overwritten_from_a_damaged_or_incomplete_primary)
{
    static const struct {
        const char *files, *damage, *reason;
    } cases[] = {{"{'problems':['orders lacks a file']}", NULL, "n2 is incomplete: orders lacks"},
                 {"{'checksum_failures':1}", NULL, "n2 has a damaged page"},
                 {"{}", "an earlier check failed", "n2 has a damaged page"}};

    for (size_t i = 0; i < countof(cases); i++) {
        sim_prepare("", "method: [" KILL_PRIMARY "]\n");
        sim_run.options.damage = cases[i].damage;
        SIM_RULE(.method = "postgres.relation-files", .reply = cases[i].files);
        SIM_RULE(.method = "postgres.pages", .reply = DAMAGED);
        ASSERT_RUN(EXIT_NOT_RECOVERED, "Ordeal does not rewind or rebuild n1, because");
        ASSERT_SAYS(cases[i].reason);
        ASSERT_SENT(0, "postgres.rewind", NULL);
        ASSERT_SENT(0, "postgres.rebuild", NULL);
        ck_assert_int_lt(ms_between("ha.promote", "recovery.timeout"), 10000);
    }
}
END_TEST

START_TEST(pages_are_read_before_a_rewind_only_on_a_sign_of_damage)
{
    sim_prepare("", "method: [" KILL_PRIMARY "]\n");
    ASSERT_PASSES();
    ASSERT_SENT(0, "postgres.pages", NULL);

    sim_prepare("", "method: [" KILL_PRIMARY "]\n");
    SIM_RULE(.method = "postgres.relation-files", .reply = "{'checksum_failures':1}");
    ASSERT_PASSES();
    ASSERT_BEFORE(sim_sent("postgres.pages", NULL), sim_sent("postgres.rewind", NULL));
}
END_TEST

START_TEST(a_primary_on_another_data_directory_is_no_source)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    SIM_RULE(.method = "postgres.state", .node = "n1", .phase = "recovery",
             .reply = "{'incarnation':'initdb'}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n1 no longer has the data directory");
    ASSERT_SENT(0, "postgres.rebuild", NULL);
}
END_TEST

START_TEST(any_doubt_about_the_restore_leaves_the_member_alone)
{
    static const struct sim_rule doubts[] = {
        {.method = "postgres.restore", .status = STATUS_FAILED, .error = "the cause"},
        {.method = "postgres.restore", .reply = "{'unchecked':['the cause']}"},
        {.method = "postgres.start", .status = STATUS_FAILED, .error = "the cause"},
        {.method = "postgres.relation-files", .status = STATUS_FAILED, .error = "the cause"},
        {.method = "postgres.relation-files", .reply = "{'problems':['the cause']}"},
        {.method = "postgres.relation-files", .reply = "{'unchecked':['the cause']}"}};

    for (size_t i = 0; i < 2 * countof(doubts); i++) {
        sim_prepare(WITH_ARCHIVE, i % 2 == 0 ? METHOD_OF(ERASE_ALL)
                                             : METHOD_OF(ERASE_ALL ", { pause: until-healthy }"));
        sim_rule(&doubts[i / 2]);
        ASSERT_RUN(EXIT_NOT_RECOVERED, "the cause");
        ASSERT_SAYS("`ordeal recover run --start-from n2");
        ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
        ASSERT_SENT(0, "postgres.start", "{'node':'n2'}");
        ASSERT_SENT(0, "postgres.rewind", NULL);
        ASSERT_SENT(0, "postgres.rebuild", NULL);
        ASSERT_SENT(1, "postgres.fence", "{'node':'n1'}");
    }
}
END_TEST

START_TEST(a_restore_that_ends_at_a_wal_gap_is_not_complete)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.state", .node = "n1", .phase = "recovery",
             .reply = "{'history':[{'timeline':1, 'lsn':'0/10'}]}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "it ended at 0/10, although later WAL had been archived");
}
END_TEST

START_TEST(nothing_is_erased_unless_every_member_can_take_part)
{
    static const struct {
        struct sim_rule rule;
        const char *reason;
    } cases[] = {
        {{.method = "postgres.keep", .status = STATUS_FAILED, .error = "it hangs"}, "it hangs"},
        {{.method = "postgres.keep", .lose = true}, "postgres.keep"},
        {{.method = "fault.supported",
          .node = "n3",
          .phase = "method",
          .reply = "{'supported':false, 'reason':'holds an archive'}"},
         "holds an archive"},
        {{.method = "archive.trial", .reply = "{'unchecked':['no list of files']}"},
         "no list of files"}};

    for (size_t i = 0; i < countof(cases); i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        sim_rule(&cases[i].rule);
        ASSERT_RUN(EXIT_INCONCLUSIVE, cases[i].reason);
        ASSERT_SENT(0, "fault.inject", NULL);
    }
}
END_TEST

START_TEST(the_primary_is_kept_if_the_standbys_lag)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n1", .reply = "{'lsn':'1/0'}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n1 holds the last copy");
    ASSERT_SENT(1, "postgres.restore", "{'node':'n2'}");
}
END_TEST

START_TEST(the_member_returns_if_the_primary_was_not_erased)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "fault.inject", .node = "n1", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not injected");
    ASSERT_EVENTS(1, "recovered", NULL);
    ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
    ASSERT_SENT(0, "postgres.fence", NULL);
}
END_TEST

START_TEST(a_later_step_does_not_erase_the_member)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL ", " ERASE("n2")));
    ASSERT_RUN(EXIT_REFUSED, "may erase the last member again");
}
END_TEST

START_TEST(an_interrupted_run_restores_but_erases_no_more)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.restore", .then = sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "interrupted");
    ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
    ck_assert(model[1].has_copy && model_is_healthy());
}
END_TEST

/* The data from before is in place or set aside. */
[[noreturn]] static void run_disturbed(struct sim_rule rule)
{
    sim.forked = rule.method;
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    sim_rule(&rule);
    sim_run.dead_ms = 35000;
    int code = sim_execute();
    bool in_place = model_has_data(&model[1]) && model[1].timeline == 1;

    SIM_REQUIRE(in_place || model[1].has_copy || sim_event("ha.restore", NULL) == NULL,
                "exit code %d without the kept data: %s", code, sim_run.reason);
    SIM_REQUIRE(code == EXIT_NOT_RECOVERED || model_is_healthy(), "exit code %d", code);
    sim_remove();
    _exit(0);
}

static void disturb(const json_t *message, int earlier, void (*how)(void *agent))
{
    const struct sim_rule rule = {.method = json_text(message, "method", ""),
                                  .node = json_text(message, "node", ""),
                                  .phase = json_text(message, "phase", ""),
                                  .skip = earlier,
                                  .times = 1,
                                  .then = how,
                                  .after_ms = SIM_BEFORE_REPLY_MS};
    int status = 0;

    fflush(NULL);
    pid_t child = fork();
    if (child == 0)
        run_disturbed(rule);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_msg(status == 0, "%s on %s, number %d", rule.method, rule.node, earlier + 1);
}

START_TEST(the_data_outlasts_a_death_at_every_request)
{
    static void (*const ways[])(void *agent) = {sim_die, sim_disconnect, sim_reboot};
    OWNED_JSON json_t *seen = json_array(), *messages = NULL;

    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    ASSERT_PASSES();
    messages = json_deep_copy(sim_run.messages);
    sim_remove();
    for (size_t i = 0; i < json_array_size(messages); i++) {
        json_t *message = json_array_get(messages, i);
        const char *phase = json_text(message, "phase", "");
        int earlier = 0;

        if (!(same(phase, "method") || same(phase, "recovery")) ||
            fnmatch("@(postgres.!(state)|fault.inject|fault.undo)",
                    json_text(message, "method", ""), FNM_EXTMATCH) != 0)
            continue;
        json_object_del(message, "t");
        json_object_del(message, "params");
        for (size_t j = 0; j < json_array_size(seen); j++)
            earlier += json_equal(json_array_get(seen, j), message);
        json_array_append(seen, message);
        for (size_t way = 0; way < countof(ways); way++)
            disturb(message, earlier, ways[way]);
    }
    ck_assert_uint_ge(json_array_size(seen), 12);
}
END_TEST

TEST_MAIN("last copy", 120, NULL, sim_remove, the_primary_is_kept_if_the_standbys_lag,
          the_kept_member_sets_its_data_aside_and_rejoins,
          without_a_place_for_the_copy_the_run_is_refused,
          a_member_that_cannot_set_its_data_aside_keeps_it,
          a_failed_or_unanswered_request_leaves_the_copy, a_second_erase_of_all_members_is_refused,
          the_erase_of_one_member_spares_its_copy,
          a_kept_member_that_starts_during_the_restore_still_sets_its_data_aside,
          the_data_outlasts_a_death_at_every_request, no_member_is_stopped_without_the_proofs,
          nothing_is_erased_after_an_earlier_run_has_found_damage,
          no_member_is_overwritten_from_a_damaged_or_incomplete_primary,
          pages_are_read_before_a_rewind_only_on_a_sign_of_damage,
          a_primary_on_another_data_directory_is_no_source,
          any_doubt_about_the_restore_leaves_the_member_alone,
          a_restore_that_ends_at_a_wal_gap_is_not_complete,
          nothing_is_erased_unless_every_member_can_take_part,
          files_that_the_rebuild_has_displaced_are_named,
          an_erase_whose_files_do_not_return_is_not_clean,
          the_member_returns_if_the_primary_was_not_erased, a_later_step_does_not_erase_the_member,
          an_interrupted_run_restores_but_erases_no_more)
