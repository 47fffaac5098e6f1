/* SPDX-License-Identifier: MIT */
/* What must hold in every run, however it is disturbed. */
#include <fnmatch.h>

#include "tests/support/sim/sim_inside.h"
#include "tests/support/sim/sim_run.h"

enum { LONGEST_RUN_S = 900 };

/* --set, the consumer's slot and the stated load are no steps, and have no such event. */
static void check_journaled(const char *uid)
{
    const json_t *event = sim_event("fault.inject", arena_printf(sim.arena, "{'uid':'%s'}", uid));

    if (fnmatch("*-s[0-9]*", uid, 0) != 0)
        SIM_REQUIRE(same(sim.phase, "prepare"), "%s is injected in the phase %s", uid, sim.phase);
    else
        SIM_REQUIRE(json_number(event, "seq", INT64_MAX) <= (int64_t) sim_run.durable,
                    "%s is injected before its event is durable", uid);
}

void sim_check_copies(void)
{
    SIM_REQUIRE(model_has_usable_copy(), "no usable copy remains: no member has data");
}

void sim_check_message(const struct sim_message *message)
{
    bool injects = same(message->method, "fault.inject");

    SIM_REQUIRE(!deadline_passed(json_number(json_array_get(sim_run.events, 0), "t", 0) +
                                 LONGEST_RUN_S * NS_PER_SECOND),
                "the run does not end");
    sim_check_copies();
    if (!injects && !same(message->method, "action.start"))
        return;
    SIM_REQUIRE(!sim_run.aborted, "%s follows an abort", message->method);
    SIM_REQUIRE(sim_event("phase", "{'phase':'recovery'}") == NULL, "%s follows the method",
                message->method);
    if (injects)
        check_journaled(json_text(message->params, "uid", ""));
    else
        SIM_REQUIRE(sim_event("step.start", NULL) != NULL, "an action starts before its event");
}

static bool says_of(const char *text, const struct sim_agent *agent)
{
    return sim_says(arena_printf(sim.arena, "%s %s", text, agent->name));
}

static void check_nothing_left(int code)
{
    EACH (fault, sim.faults)
        SIM_REQUIRE(!fault->open, "exit code %d, but %s is active on %s", code, fault->name,
                    fault->target->name);
    SIM_REQUIRE(access("moved", F_OK) != 0, "exit code %d, but the action is not undone", code);
    SIM_REQUIRE(!sim.has_tables || (code != EXIT_PASS && sim_says("DROP SCHEMA")),
                "exit code %d, but the workload's tables are left", code);
    EACH_AGENT(agent)
    {
        SIM_REQUIRE(agent->services == 0 || says_of("could not close the session on", agent),
                    "exit code %d, but %s still runs the services %#x", code, agent->name,
                    agent->services);
        SIM_REQUIRE(!agent->has_fingerprint ||
                        says_of("could not discard the saved state of", agent),
                    "exit code %d, but %s keeps its saved state", code, agent->name);
    }
}

/* Exit code 5 excuses only the leftovers that the run names. */
static void check_leftovers_named(void)
{
    SIM_REQUIRE(!sim_says("without every node confirmed clean"), "exit code 5 names no cause");
    EACH (fault, sim.faults)
        SIM_REQUIRE(!fault->open ||
                        sim_event("residue", arena_printf(sim.arena, "{'node':'%s', 'clean':false}",
                                                          fault->agent->name)) != NULL,
                    "%s is active, but %s is not reported", fault->name, fault->agent->name);
    SIM_REQUIRE(access("moved", F_OK) != 0 || sim_says("undo of action"),
                "the action is not undone, and that is not reported");
    SIM_REQUIRE(!sim.has_tables || sim_says("could not drop") || sim_says("DROP SCHEMA"),
                "the workload's tables are left, and that is not reported");
}

void sim_check_end(void)
{
    int code = sim_run.result.exit_code;

    SIM_REQUIRE(sim_count(sim_run.events, "event", "run.end", NULL) == 1, "the run has no end");
    SIM_REQUIRE(sim_run.reason != NULL && code <= EXIT_NOT_RECOVERED,
                "the run cannot be evaluated:\n%s", sim_run.output);
    SIM_REQUIRE(sim_run.defect == NULL, "the journal is damaged: %s", sim_run.defect);
    SIM_REQUIRE(!sim_says("internal error") && !sim_says("called a blocking function"), "%s",
                sim_run.output);
    SIM_REQUIRE(code != EXIT_PASS || !sim_run.aborted, "an aborted run passes");
    SIM_REQUIRE(code != EXIT_REFUSED || sim.faults.count == 0, "a refused run injected a fault");
    SIM_REQUIRE(!sim.dropped_under_load || sim_says("could not stop the workload"),
                "the tables are dropped while the workload runs");
    if (code != EXIT_NOT_RECOVERED)
        check_nothing_left(code);
    else
        check_leftovers_named();
}

void sim_check_orderly(void)
{
    SIM_REQUIRE(sim.unstopped == 0, "the services %#x were never stopped", sim.unstopped);
    EACH (fault, sim.faults)
        SIM_REQUIRE(same(fault->undone_by, "agent"), "%s ended by %s", fault->name,
                    fault->undone_by);
    EACH_AGENT(agent)
    SIM_REQUIRE(!agent->has_fingerprint, "%s keeps its saved state", agent->name);
    SIM_REQUIRE(model_is_healthy(), "the cluster is not healthy after the run");
}
