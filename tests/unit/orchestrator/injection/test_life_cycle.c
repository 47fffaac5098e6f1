/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The table of an injection's transitions: all of its rows, and what follows from them. */
#include <fcntl.h>
#include <signal.h>
#include <stdcountof.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "orchestrator/injection/life_cycle.h"
#include "tests/support/suite.h"

#define IN(state) (1U << INJECTION_##state)
#define ON(event) (1U << ON_##event)

enum { STAYS = -1 };

/* By event, unlike the table itself: the states in which it may come, and where it leads. */
static const struct {
    enum injection_event event;
    unsigned from;
    int to;
} expected[] = {
    {ON_CONSENT, IN(ASKING), INJECTION_READY},
    {ON_REFUSAL, IN(ASKING), INJECTION_SKIPPED},
    {ON_QUESTION_ERROR, IN(ASKING), INJECTION_NOT_SENT},
    {ON_CANCEL, IN(READY), INJECTION_NOT_SENT},
    {ON_SEND, IN(READY), INJECTION_SENT},
    {ON_HOLDING, IN(SENT) | IN(NOT_BEGUN), INJECTION_ACTIVE},
    {ON_HOLDING, IN(UNDOING) | IN(UNDO_FAILED) | IN(UNDONE), STAYS},
    {ON_ONE_SHOT, IN(SENT) | IN(NOT_BEGUN), INJECTION_HAPPENED},
    {ON_ONE_SHOT, IN(UNDOING) | IN(UNDO_FAILED) | IN(UNDONE), STAYS},
    {ON_INJECT_ERROR, IN(SENT) | IN(REBOOTING), INJECTION_UNCERTAIN},
    {ON_INJECT_ERROR, IN(UNDOING) | IN(UNDO_FAILED) | IN(UNDONE) | IN(NOT_BEGUN), STAYS},
    {ON_NODE_LOST, IN(SENT), INJECTION_REBOOTING},
    {ON_BOOT_REPORT, IN(REBOOTING), INJECTION_HAPPENED},
    {ON_OBSERVE, IN(ACTIVE), INJECTION_OBSERVING},
    {ON_OBSERVATION, IN(OBSERVING), INJECTION_ACTIVE},
    {ON_UNDO,
     IN(SENT) | IN(REBOOTING) | IN(ACTIVE) | IN(OBSERVING) | IN(UNCERTAIN) | IN(HAPPENED) |
         IN(UNDO_FAILED),
     INJECTION_UNDOING},
    {ON_RETRY, IN(UNDO_FAILED), INJECTION_UNDOING},
    {ON_UNDONE,
     IN(SENT) | IN(ACTIVE) | IN(OBSERVING) | IN(UNCERTAIN) | IN(UNDOING) | IN(UNDO_FAILED),
     INJECTION_UNDONE},
    {ON_NO_RECORD, IN(UNDOING), INJECTION_NOT_BEGUN},
    {ON_UNDO_ERROR, IN(UNDOING), INJECTION_UNDO_FAILED},
};

/* INJECTION_STATES: there is no such transition. */
static int expected_next(int state, enum injection_event event)
{
    for (size_t i = 0; i < countof(expected); i++)
        if (expected[i].event == event && (expected[i].from & 1U << state) != 0)
            return expected[i].to == STAYS ? state : expected[i].to;
    return INJECTION_STATES;
}

static bool aborts(enum injection_state state, enum injection_event event)
{
    int status = 0;
    pid_t child = fork();

    if (child == 0) {
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
        _exit((int) life_cycle_next(state, event));
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    return WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT;
}

/* The states to which `from` leads without any of the events `without`; includes `from`. */
static unsigned reachable(unsigned from, unsigned without)
{
    for (int round = 0; round < INJECTION_STATES; round++)
        for (int state = 0; state < INJECTION_STATES; state++)
            for (int event = 0; event < INJECTION_EVENTS; event++)
                if ((from & 1U << state) != 0 && (without & 1U << event) == 0 &&
                    life_cycle_allows(state, event))
                    from |= 1U << life_cycle_next(state, event);
    return from;
}

static unsigned states_where(bool (*is)(enum injection_state state))
{
    unsigned states = 0;

    for (int state = 0; state < INJECTION_STATES; state++)
        states |= (unsigned) is(state) << state;
    return states;
}

START_TEST(each_transition_leads_to_its_state_and_every_other_pair_aborts)
{
    for (int state = 0; state < INJECTION_STATES; state++) {
        for (int event = 0; event < INJECTION_EVENTS; event++) {
            int next = expected_next(state, event);

            ck_assert_msg(life_cycle_allows(state, event) == (next != INJECTION_STATES),
                          "state %d, event %d", state, event);
            ck_assert_msg(next != INJECTION_STATES ? (int) life_cycle_next(state, event) == next
                                                   : aborts(state, event),
                          "state %d, event %d", state, event);
        }
    }
}
END_TEST

START_TEST(every_state_can_be_reached)
{
    ck_assert_uint_eq(reachable(IN(ASKING), 0), (1U << INJECTION_STATES) - 1);
}
END_TEST

START_TEST(nothing_is_sent_without_consent_and_nothing_becomes_unsent)
{
    unsigned sent = states_where(life_cycle_was_sent);

    ck_assert_uint_eq(reachable(IN(ASKING), ON(CONSENT)) & sent, 0);
    ck_assert_uint_eq(reachable(IN(ASKING), ON(SEND)),
                      (unsigned) ((1U << INJECTION_STATES) - 1) & ~sent);
    ck_assert_uint_eq(reachable(IN(SKIPPED) | IN(NOT_SENT), 0), IN(SKIPPED) | IN(NOT_SENT));
    ck_assert_uint_eq(reachable(sent, 0), sent);
}
END_TEST

/* The states in which it may be active are those that a command reports with exit code 5. */
START_TEST(a_fault_that_may_be_active_ends_only_by_an_undo_or_is_reported)
{
    const unsigned undos = ON(UNDONE) | ON(NO_RECORD), one_shots = ON(ONE_SHOT) | ON(BOOT_REPORT);
    unsigned active = states_where(life_cycle_may_be_active);

    ck_assert_uint_eq(reachable(IN(SENT), undos | one_shots), active);
    ck_assert_uint_eq(reachable(active, undos | one_shots), active);
    ck_assert_uint_eq(
        reachable(IN(ACTIVE) | IN(OBSERVING) | IN(UNCERTAIN) | IN(UNDO_FAILED), undos) & ~active,
        0);
    ck_assert_msg((reachable(active & ~IN(UNDOING), ON(UNDO) | ON(RETRY)) & IN(NOT_BEGUN)) == 0,
                  "only the reply to an undo can say that there is no record");
}
END_TEST

START_TEST(an_undo_is_possible_whenever_the_fault_may_be_active)
{
    for (int state = 0; state < INJECTION_STATES; state++)
        if (life_cycle_may_be_active(state) && state != INJECTION_UNDOING)
            ck_assert_int_eq(life_cycle_next(state, ON_UNDO), INJECTION_UNDOING);
    ck_assert_uint_eq(reachable(IN(UNDONE), 0), IN(UNDONE));
}
END_TEST

TEST_MAIN("life cycle", 60, NULL, NULL,
          each_transition_leads_to_its_state_and_every_other_pair_aborts,
          every_state_can_be_reached, nothing_is_sent_without_consent_and_nothing_becomes_unsent,
          a_fault_that_may_be_active_ends_only_by_an_undo_or_is_reported,
          an_undo_is_possible_whenever_the_fault_may_be_active)
