/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* One member keeps its data beyond the run. The simulation fails a run that leaves no copy. */
#include <fnmatch.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "tests/support/sim/sim_run.h"

#define ERASE(target) "{ fault: node.erase, target: " target " }"
#define ERASE_ALL ERASE("{ role: database, mode: all }")
#define METHOD_OF(steps) "method: [" steps "]\nchecks: { recovery: {}, archive: {} }\n"

#define DAMAGED "{'bad':1, 'problems':['base/5/16384 block 3 has a wrong checksum']}"
#define NO_ROOM .method = "postgres.set-aside", .status = STATUS_REFUSED, .error = "no room"
#define ASSERT_BEFORE(first, second) ck_assert_int_gt(sim_ms(first, second), 0)

static int copies(void)
{
    return model[0].has_copy + model[1].has_copy + model[2].has_copy;
}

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
    ASSERT_EVENTS(1, "copy.released", "{'node':'n2', 'path':'/data.ordeal-kept'}");
    ASSERT_SAYS("/data.ordeal-kept (100 MiB, 30 s old, from ");
    ck_assert(model[1].has_copy && model_is_healthy());
}
END_TEST

START_TEST(without_room_the_kept_member_goes_last)
{
    static const struct sim_rule causes[] = {
        {NO_ROOM}, {.method = "postgres.set-aside", .status = STATUS_UNSUPPORTED}};

    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        sim_rule(&causes[i]);
        ASSERT_PASSES();
        ASSERT_SENT(1, "postgres.pages", "{'node':'n1', 'phase':'recovery'}");
        ASSERT_BEFORE(sim_sent("postgres.pages", NULL),
                      sim_sent("postgres.rebuild", "{'node':'n3'}"));
        ASSERT_BEFORE(sim_sent("postgres.start", "{'node':'n3'}"),
                      sim_sent("fault.inject", "{'node':'n2'}"));
        ASSERT_SAYS("no copy of the data from before the erase remains");
        ASSERT_SAYS(i == 0 ? "no room" : "its agent is too old");
        ck_assert_int_eq(copies(), 0);
    }
}
END_TEST

START_TEST(a_member_that_goes_last_waits_for_sound_pages_and_for_the_others)
{
    static const struct {
        struct sim_rule rule;
        const char *advice;
    } doubts[] = {
        {{.method = "postgres.pages", .phase = "recovery", .reply = DAMAGED},
         "n2 holds the last copy"},
        {{.method = "postgres.pages", .phase = "recovery", .status = STATUS_FAILED},
         "n2 holds the last copy"},
        {{.method = "postgres.rebuild", .status = STATUS_FAILED}, "n1 may have newer data"},
        {{.method = "postgres.state",
          .node = "n3",
          .phase = "recovery",
          .reply = "{'receiver':null}"},
         "n1 may have newer data"}};

    for (size_t i = 0; i < sizeof doubts / sizeof doubts[0]; i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        SIM_RULE(NO_ROOM);
        sim_rule(&doubts[i].rule);
        ASSERT_RUN(EXIT_NOT_RECOVERED, doubts[i].advice);
        ck_assert(model_has_data(&model[1]) && !model[1].running && model[1].timeline == 1);
        ASSERT_SENT(0, "postgres.rebuild", "{'node':'n2'}");
        ASSERT_SENT(0, "postgres.rewind", "{'node':'n2'}");
    }
}
END_TEST

START_TEST(an_unanswered_request_is_not_taken_for_a_lack_of_room)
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

START_TEST(a_later_erase_replaces_the_copy)
{
    for (size_t holder = 0; holder < MODEL_NODES; holder++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        model[holder].has_copy = true;
        ASSERT_PASSES();
        ASSERT_BEFORE(sim_sent("postgres.pages", "{'node':'n2'}"),
                      sim_sent("postgres.discard-copy", NULL));
        ck_assert(copies() == 1 && model[1].has_copy);
    }
}
END_TEST

START_TEST(the_earlier_copy_stays_if_the_erase_does_not_take_place)
{
    static const struct sim_rule causes[] = {
        {.method = "postgres.pages", .node = "n1", .reply = DAMAGED},
        {.method = "postgres.pages", .node = "n2", .reply = DAMAGED},
        {.method = "postgres.pages", .reply = "{'checksums':false}"},
        {.method = "postgres.pages", .node = "n2", .status = STATUS_FAILED},
        {.method = "archive.trial", .status = STATUS_FAILED},
        {.method = "fault.supported", .node = "n1", .reply = "{'supported':false, 'reason':'no'}"},
        {.method = "postgres.discard-copy", .status = STATUS_FAILED}};

    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        model[2].has_copy = true;
        sim_rule(&causes[i]);
        ASSERT_RUN(EXIT_INCONCLUSIVE, i < 2 ? "has a damaged page: base/5/16384" : "inconclusive");
        ASSERT_SENT(0, "fault.inject", NULL);
        ASSERT_SENT(0, "postgres.keep", NULL);
        ck_assert(model[2].has_copy);
    }
}
END_TEST

START_TEST(the_erase_of_one_member_spares_its_copy)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    model[2].has_copy = true;
    ASSERT_RUN(EXIT_INCONCLUSIVE, "on n3, a copy of the data from before an erase");
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

static void start_kept_member(void *unused)
{
    (void) unused;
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

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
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

    for (size_t i = 0; i < 2 * (sizeof doubts / sizeof doubts[0]); i++) {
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
          .reply = "{'supported':false, 'reason':'holds an archive'}"},
         "holds an archive"},
        {{.method = "archive.trial", .reply = "{'unchecked':['no list of files']}"},
         "no list of files"},
        {{.method = "hello", .node = "n3", .reply = "{'version':'1.2.0'}"}, "ordeal deploy"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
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

START_TEST(an_old_agent_still_erases_one_member)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    SIM_RULE(.method = "hello", .reply = "{'version':'1.2.0'}");
    ASSERT_RUN(EXIT_PASS, "does not look for an archive");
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
    SIM_RULE(.method = "postgres.restore", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n2 holds the last copy");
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

/* The data from before is in place or set aside, unless the run has said that none remains. */
static _Noreturn void run_disturbed(struct sim_rule rule, bool room)
{
    sim.forked = rule.method;
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    model[2].has_copy = true;
    sim_rule(&rule);
    if (!room)
        SIM_RULE(NO_ROOM);
    sim_run.dead_ms = 35000;
    int code = sim_execute();
    bool in_place = model_has_data(&model[1]) && model[1].timeline == 1;
    bool verified = !room && sim_event("copy.released", NULL) != NULL && model_has_data(&model[2]);

    SIM_REQUIRE(in_place || model[1].has_copy || verified || sim_event("ha.restore", NULL) == NULL,
                "exit code %d without the kept data: %s", code, sim_run.reason);
    SIM_REQUIRE(code == EXIT_NOT_RECOVERED || model_is_healthy(), "exit code %d", code);
    sim_remove();
    _exit(0);
}

static void disturb(const json_t *message, int earlier, void (*how)(void *agent), bool room)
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
        run_disturbed(rule, room);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_msg(status == 0, "%s on %s, number %d", rule.method, rule.node, earlier + 1);
}

START_TEST(the_data_outlasts_a_death_at_every_request)
{
    static void (*const ways[])(void *agent) = {sim_die, sim_disconnect, sim_reboot};

    for (int room = 0; room <= 1; room++) {
        OWNED_JSON json_t *seen = json_array(), *messages = NULL;

        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        model[2].has_copy = true;
        if (!room)
            SIM_RULE(NO_ROOM);
        ASSERT_PASSES();
        messages = json_deep_copy(sim_run.messages);
        sim_remove();
        for (size_t i = 0; i < json_array_size(messages); i++) {
            json_t *message = json_array_get(messages, i);
            const char *phase = json_text(message, "phase", "");
            int earlier = 0;

            if (!(same(phase, "method") || same(phase, "recovery")) ||
                fnmatch("@(postgres.!(state)|fault.inject)", json_text(message, "method", ""),
                        FNM_EXTMATCH) != 0)
                continue;
            json_object_del(message, "t");
            json_object_del(message, "params");
            for (size_t j = 0; j < json_array_size(seen); j++)
                earlier += json_equal(json_array_get(seen, j), message);
            json_array_append(seen, message);
            for (size_t way = 0; way < sizeof ways / sizeof ways[0]; way++)
                disturb(message, earlier, ways[way], room);
        }
        ck_assert_uint_ge(json_array_size(seen), 12);
    }
}
END_TEST

TEST_MAIN("last copy", 120, NULL, sim_remove, the_primary_is_kept_if_the_standbys_lag,
          the_kept_member_sets_its_data_aside_and_rejoins, without_room_the_kept_member_goes_last,
          a_member_that_goes_last_waits_for_sound_pages_and_for_the_others,
          an_unanswered_request_is_not_taken_for_a_lack_of_room, a_later_erase_replaces_the_copy,
          the_erase_of_one_member_spares_its_copy,
          a_kept_member_that_starts_during_the_restore_still_sets_its_data_aside,
          the_data_outlasts_a_death_at_every_request,
          the_earlier_copy_stays_if_the_erase_does_not_take_place,
          nothing_is_erased_after_an_earlier_run_has_found_damage,
          no_member_is_overwritten_from_a_damaged_or_incomplete_primary,
          pages_are_read_before_a_rewind_only_on_a_sign_of_damage,
          a_primary_on_another_data_directory_is_no_source,
          any_doubt_about_the_restore_leaves_the_member_alone,
          a_restore_that_ends_at_a_wal_gap_is_not_complete,
          nothing_is_erased_unless_every_member_can_take_part, an_old_agent_still_erases_one_member,
          the_member_returns_if_the_primary_was_not_erased, a_later_step_does_not_erase_the_member,
          an_interrupted_run_restores_but_erases_no_more)
