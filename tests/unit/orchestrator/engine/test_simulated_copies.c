/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The simulation knows which copies of the data exist, and fails a run that loses the last one. */
#include <sys/wait.h>

#include "tests/support/sim/sim_run.h"

#define ERASE_N3 "method: [{ fault: node.erase, target: n3 }]\n"
#define CUT_N3 "method: [{ fault: node.power-loss, target: n3, for: 1s }]\n"
#define ERASE_ALL                                                                                  \
    "method: [{ fault: node.erase, target: { role: database, mode: all } }]\n"                     \
    "checks: { recovery: {}, archive: {} }\n"

static bool was_replaced(const struct model_node *node)
{
    ck_assert(model_has_data(node));
    return strchr(node->incarnation, '+') != NULL;
}

/* A broken invariant ends the process, so a child executes the run. */
static void assert_loses_last_copy(void)
{
    char line[256] = "";
    int status = 0;

    fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        sim.forked = "child";
        if (freopen("stdout", "we", stdout) != NULL)
            sim_execute();
        _exit(0);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_ne(status, 0);
    OWNED_FILE FILE *file = fopen("stdout", "re");
    ck_assert(file != NULL && fgets(line, sizeof line, file) != NULL);
    ck_assert_msg(strstr(line, "no usable copy remains") != NULL, "%s", line);
}

START_TEST(an_erased_member_is_rebuilt)
{
    sim_prepare("", ERASE_N3);
    ASSERT_PASSES();
    ASSERT_SENT(1, "postgres.rebuild", "{'node':'n3'}");
    ck_assert(was_replaced(model_at("n3")) && !was_replaced(model_at("n2")));
}
END_TEST

START_TEST(a_power_loss_costs_a_copy_only_if_the_driver_erases)
{
    for (int i = 0; i < 4; i++) {
        sim_prepare(i < 2 ? "" : OBSERVED, CUT_N3);
        sim.power_erases = i % 2 == 1;
        ASSERT_PASSES();
        ck_assert(was_replaced(model_at("n3")) == sim.power_erases);
    }
}
END_TEST

START_TEST(the_archive_is_a_copy)
{
    sim_prepare(WITH_ARCHIVE, ERASE_ALL);
    ASSERT_PASSES();
    ASSERT_SENT(1, "postgres.restore", NULL);
    for (size_t i = 0; i < MODEL_NODES; i++)
        ck_assert(was_replaced(&model[i]));
}
END_TEST

START_TEST(an_unrestorable_archive_fails_its_check)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT "checks: { restore: {} }\n");
    sim.unrestorable = true;
    ASSERT_RUN(EXIT_FAIL, "could not decrypt the backup");
}
END_TEST

static void break_archive(void *)
{
    sim.unrestorable = true;
}

START_TEST(an_archive_that_breaks_after_the_trial_costs_no_data)
{
    sim_prepare(WITH_ARCHIVE, ERASE_ALL);
    SIM_RULE(.method = "fault.inject", .then = break_archive);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n2 holds the last copy");
    ck_assert(!was_replaced(model_at("n2")));
}
END_TEST

static void erase_n1_and_n2(void *)
{
    model_erase(model_at("n1"));
    model_erase(model_at("n2"));
}

/* The other copies go while the fault is on its way, when the engine can no longer refuse it. */
START_TEST(losing_the_last_copy_breaks_the_invariant)
{
    sim_prepare("", CUT_N3);
    sim.power_erases = true;
    SIM_RULE(.method = "fault.inject", .then = erase_n1_and_n2);
    assert_loses_last_copy();
}
END_TEST

TEST_MAIN("simulated copies", 60, NULL, sim_remove,
          an_archive_that_breaks_after_the_trial_costs_no_data, an_erased_member_is_rebuilt,
          a_power_loss_costs_a_copy_only_if_the_driver_erases, the_archive_is_a_copy,
          an_unrestorable_archive_fails_its_check, losing_the_last_copy_breaks_the_invariant)
