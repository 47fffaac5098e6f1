/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * What a run decides by itself, without a cluster: whether a scenario could not be done here, which
 * failover it still waits for, which faults of a run that died may be active, that a step ends of
 * which one node is not permitted, that no fault comes to a cluster that is not whole, whom the
 * recovery switches on.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/facts.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/record/record.h"
#include "tests/support/pki.h"
#include "tests/support/suite.h"

enum { WAIT_MS = 5000, NOBODY_PORT = 1 };

/* ---- could it be done here? ---- */

START_TEST(refused_for_want_of_power)
{
    struct engine engine = {.outcome = OUTCOME_REFUSED, .refused_lack = true};

    ck_assert(engine_unsupported(&engine, EXIT_REFUSED));
    ck_assert(!engine_unsupported(&engine, EXIT_NOT_RECOVERED));
    engine.refused_lack = false;
    ck_assert(!engine_unsupported(&engine, EXIT_REFUSED));
}
END_TEST

START_TEST(only_inconclusive_is_skipped)
{
    static const int others[] = {EXIT_PASS, EXIT_FAIL, EXIT_REFUSED, EXIT_ABORTED,
                                 EXIT_NOT_RECOVERED};
    struct engine engine = {.outcome = OUTCOME_COMPLETED, .skipped = true};

    ck_assert(engine_unsupported(&engine, EXIT_INCONCLUSIVE));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        ck_assert_msg(!engine_unsupported(&engine, others[i]), "exit code %d", others[i]);
}
END_TEST

START_TEST(something_was_done_or_failed)
{
    struct injection second = {.state = INJECTION_SKIPPED},
                     first = {.state = INJECTION_SKIPPED, .next = &second};
    struct engine engine = {.outcome = OUTCOME_COMPLETED, .skipped = true, .injections = &first};

    ck_assert(engine_unsupported(&engine, EXIT_INCONCLUSIVE));
    second.state = INJECTION_NOT_SENT; /* the other one was skipped */
    ck_assert(!engine_unsupported(&engine, EXIT_INCONCLUSIVE));
    second.state = INJECTION_NOT_BEGUN;
    ck_assert(!engine_unsupported(&engine, EXIT_INCONCLUSIVE));
    second.state = INJECTION_SKIPPED;
    engine.outcome = OUTCOME_ABORTED;
    ck_assert(!engine_unsupported(&engine, EXIT_INCONCLUSIVE));
    engine.outcome = OUTCOME_COMPLETED;
    engine.skipped = false; /* inconclusive for another reason */
    ck_assert(!engine_unsupported(&engine, EXIT_INCONCLUSIVE));
}
END_TEST

/* ---- which failover is waited for? ---- */

static const struct topology_node trio[] = {{.name = "n1"}, {.name = "n2"}, {.name = "n3"}};
static const struct topology three = {.nodes = trio, .node_count = 3};

static struct load_node acked_by(const char *writer, uint32_t timeline)
{
    struct load_node load = {.timeline = timeline, .last_ack_ns = 1};

    snprintf(load.writer, sizeof load.writer, "%s", writer);
    return load;
}

START_TEST(the_last_failover_is_waited_for)
{
    struct load_node loads[2] = {acked_by("n1", 1), acked_by("n1", 1)};
    struct engine engine = {.topology = &three, .loads = loads, .load_count = 2};

    load_expect_move(&engine, &(struct writer){&trio[0], 1});
    ck_assert(!load_moved(&engine));
    loads[1] = acked_by("n1", 2);
    ck_assert_msg(!load_moved(&engine), "the same node has promoted itself again");
    loads[1] = acked_by("n2", 3);
    ck_assert_msg(load_moved(&engine), "the first failover");
    load_expect_move(&engine, &(struct writer){&trio[1], 3});
    ck_assert_msg(!load_moved(&engine), "a client that is still on the first primary");
    loads[0] = acked_by("n1", 4);
    ck_assert_msg(load_moved(&engine), "the second failover");
}
END_TEST

/* The load may tell it late, may not know the node, and there may be no primary to look at. */
START_TEST(the_newest_timeline_counts)
{
    struct ha_member second = {.node = &trio[1], .primary = true, .timeline = 2};
    const struct ha_state state = {.count = 1, .members = &second}, nobody = {0};
    struct load_node load = acked_by("n1", 1);
    OWNED_JSON json_t *surveyed = json_object();
    struct engine engine = {
        .topology = &three, .loads = &load, .load_count = 1, .members = surveyed};
    struct writer writer = load_writer(&engine, &state);

    ck_assert_ptr_eq(writer.node, &trio[1]);
    ck_assert_ptr_eq(load_writer(&engine, &nobody).node, &trio[0]);
    load = acked_by("", 3);
    ck_assert_msg(!load_left(&engine, &writer), "nobody knows who is primary on it");
    json_object_set_new(surveyed, "n2", json_pack("{s:s, s:i}", "role", "primary", "timeline", 3));
    ck_assert(!load_left(&engine, &writer));
    json_object_set_new(surveyed, "n3", json_pack("{s:s, s:i}", "role", "primary", "timeline", 4));
    load = acked_by("", 4);
    ck_assert(load_left(&engine, &writer));
}
END_TEST

/* ---- what of a run that died may be active? ---- */

START_TEST(only_an_undo_ends_a_fault)
{
    const struct event_fault_failed failed = {.head.kind = EVENT_fault_failed, .uid = "u-1"};
    const struct event_fault_undone undone = {.head.kind = EVENT_fault_undone, .uid = "u-2"};
    const struct record record = {
        .first = {[EVENT_fault_failed] = &failed.head, [EVENT_fault_undone] = &undone.head}};

    ck_assert_msg(engine_may_be_active(&record, "u-1"), "it failed, but may have begun");
    ck_assert(!engine_may_be_active(&record, "u-2"));
    ck_assert(engine_may_be_active(&record, "u-3"));
}
END_TEST

/* ---- a step of several nodes ---- */

static char folder[64];
static struct topology_node nodes[] = {
    {.name = "n1", .address = "127.0.0.1", .agent_port = NOBODY_PORT, .roles = ROLE_DATABASE},
    {.name = "n2", .address = "127.0.0.1", .agent_port = NOBODY_PORT, .roles = ROLE_DATABASE},
    {.name = "p1", .address = "127.0.0.1", .agent_port = NOBODY_PORT, .roles = ROLE_POWER}};
static const char *const command[] = {"true", NULL};
static struct topology topology = {
    .name = "t", .node_count = 3, .nodes = nodes, .power = {command, command, command}};
static const struct engine_options options;
static const struct scenario scenario;
static struct engine engine;
static size_t switched_on;

/* Nobody answers: what was tried is told. */
static void on_event(void *argument, const json_t *event)
{
    (void) argument;
    switched_on += strncmp(json_text(event, "text", ""), "could not power on ",
                           strlen("could not power on ")) == 0;
}

static void setup(void)
{
    const struct cluster_options own = {.run = "r-1"};
    struct error err = {0};

    signal(SIGPIPE, SIG_IGN);
    test_pki_new();
    topology.control.ca = test_pki_path("ca.crt");
    topology.control.certificate = test_pki_path("control.crt");
    topology.control.key = test_pki_path("control.key");
    strcpy(folder, "/tmp/ordeal-engine-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    engine = (struct engine){
        .options = &options,
        .topology = &topology,
        .ha.topology = &topology,
        .scenario = &scenario,
        .arena = arena_new(),
        .run = "r-1",
        .prefix = "e",
        .outcome = OUTCOME_COMPLETED,
        .progress = progress_new(stderr, &(struct progress_options){.scenario = "test"})};
    ck_assert_msg(journal_open(folder, on_event, NULL, &engine.journal, &err) == STATUS_OK, "%s",
                  err.message);
    ck_assert_msg(cluster_new(&topology, &own, &engine.cluster, &err) == STATUS_OK, "%s",
                  err.message);
}

static void teardown(void)
{
    char path[128];

    journal_leave_loop(engine.journal);
    cluster_free(engine.cluster);
    journal_close(engine.journal);
    progress_free(engine.progress);
    arena_free(engine.arena);
    snprintf(path, sizeof path, "%s/journal.ndjson", folder);
    unlink(path);
    snprintf(path, sizeof path, "%s/schedule.txt", folder);
    unlink(path);
    rmdir(folder);
    test_pki_remove();
}

static bool has_ended(void *argument)
{
    const struct step_run *run = argument;

    return run->state == STEP_ENDED;
}

/* ---- is a step's target still to come? ---- */

START_TEST(a_step_waits_for_a_primary_that_recovers_or_is_promoted)
{
    struct ha_member members[] = {{.reachable = true}, {.reachable = true, .server.running = true}};
    struct ha_state state = {.count = 2, .members = members, .primary = &nodes[0]};

    ck_assert(step_may_wait(&state, 0));
    ck_assert_msg(!step_may_wait(&state, 30000), "for ever");
    members[1].running = true;
    ck_assert_msg(!step_may_wait(&state, 0), "it accepts already");
    members[1] = (struct ha_member){.reachable = true, .server = {.running = true, .frozen = true}};
    ck_assert_msg(!step_may_wait(&state, 0), "it is frozen");
    state.primary = NULL;
    ck_assert_msg(step_may_wait(&state, 0), "somebody will be promoted");
    ck_assert_msg(!step_may_wait(&state, 30000), "for ever");
}
END_TEST

static bool is_heard(const char *uid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record *record = NULL;

    ck_assert_int_eq(record_load(arena, folder, &record, NULL), STATUS_OK);
    const struct event_fault_heartbeats *event = RECORD_FIRST(record, fault_heartbeats);
    bool heard = event != NULL && strcmp(event->uid, uid) == 0;
    if (heard) {
        ck_assert_int_eq(event->answered, 2);
        ck_assert_int_eq(event->slowest_ns, 10 * NS_PER_SECOND);
        ck_assert_int_eq(event->guardian_slowest_ns, 7 * NS_PER_SECOND);
        ck_assert_int_eq(event->bound_ns, CLUSTER_SILENCE_MS * NS_PER_MS);
    }
    record_close(record);
    return heard;
}

/* An instant has no undo: the first answer after it closes the account, its own time included. */
START_TEST(an_agent_that_hangs_while_it_injects_is_told)
{
    const struct step step = {.name = "oom", .fault = fault_find("memory.oom")};
    struct step_run run = {.engine = &engine, .step = &step, .state = STEP_RUNNING, .open = 1};
    struct injection oom = {.run = &run,
                            .uid = "e-s1-1",
                            .node = &nodes[0],
                            .agent = &nodes[0],
                            .fault = step.fault,
                            .state = INJECTION_SENT};

    engine.injections = &oom;
    journal_event(engine.journal, EVENT_run_start, json_pack("{s:i}", "version", 1));
    injections_heartbeat(&engine, &nodes[0], 10 * NS_PER_SECOND, 7 * NS_PER_SECOND);
    injections_heartbeat(&engine, &nodes[1], 20 * NS_PER_SECOND, 20 * NS_PER_SECOND);
    ck_assert(!is_heard("e-s1-1"));
    oom.result = &(struct fault_inject_reply){0};
    oom.state = INJECTION_HAPPENED;
    injections_heartbeat(&engine, &nodes[0], NS_PER_MS, -1);
    ck_assert(is_heard("e-s1-1"));
    injections_heartbeat(&engine, &nodes[0], 30 * NS_PER_SECOND, 30 * NS_PER_SECOND);
    ck_assert(is_heard("e-s1-1"));
    engine.injections = NULL;
}
END_TEST

/* n1 has said yes; nobody answers for n2, which is the last answer that the step waits for. */
START_TEST(one_node_is_not_permitted)
{
    const struct step step = {
        .name = "crash", .fault = fault_find("node.crash"), .expect.failover = FAILOVER_YES};
    struct step_run run = {.engine = &engine,
                           .step = &step,
                           .state = STEP_RUNNING,
                           .open = 2,
                           .asking = 1,
                           .writer.timeline = 7};
    const struct ha_state state = {0};
    struct error err = {0};

    ck_assert_ptr_nonnull(step.fault);
    struct injection *able =
        injection_new(engine_injector(&engine), step.fault, "e-s1-1", &nodes[0], json_object(), 0);
    able->run = &run;
    able->standbys = json_own(engine.arena, json_array());
    able->state = INJECTION_READY;
    engine.injections = able;
    injection_start(&run, &nodes[1], json_object(), &state);
    able->changed = engine.injections->changed;
    ck_assert_msg(cluster_wait(engine.cluster, has_ended, &run, deadline_in_ms(WAIT_MS), &err) ==
                      STATUS_OK,
                  "%zu open, %zu asking: %s", run.open, run.asking, err.message);
    ck_assert_uint_eq(run.asking, 0);
    ck_assert_msg(life_cycle_was_sent(able->state), "the node that can do it was left out");
    ck_assert_uint_eq(engine.left.timeline, 7);
    ck_assert_int_eq(engine.injections->state, INJECTION_NOT_SENT);
}
END_TEST

/* ---- the cluster around the method ---- */

static struct ha_member members[] = {{.node = &nodes[0],
                                      .reachable = true,
                                      .running = true,
                                      .primary = true,
                                      .timeline = 1,
                                      .lsn = 100},
                                     {.node = &nodes[1], .problem = "PostgreSQL is down"}};

static enum status one_standby_is_down(struct ha *ha, struct arena *arena,
                                       struct ha_state *ret_state, struct error *err)
{
    (void) ha;
    (void) err;
    *ret_state = (struct ha_state){.primary = &nodes[0],
                                   .primary_count = 1,
                                   .sync_set = "",
                                   .count = 2,
                                   .members = members,
                                   .arena = arena};
    return STATUS_OK;
}

/* Also when the scenario names no probe: the preflight found more than that. */
START_TEST(no_method_without_a_whole_cluster)
{
    const struct ha_driver driver = {.name = "fake", .state = one_standby_is_down};
    struct error err = {0};

    engine.ha.driver = &driver;
    ck_assert_int_eq(steady_state(&engine, STEADY_BEFORE, clock_boot_ns(), &err), STATUS_FAILED);
    ck_assert_msg(strstr(err.message, "n2: PostgreSQL is down") != NULL, "%s", err.message);
}
END_TEST

START_TEST(a_probe_that_does_not_hold)
{
    struct probe_use use = {
        .probe = probe_find("replication.streaming"), .has_least = true, .least = 1};
    const struct scenario asks = {.steady = &use, .steady_count = 1};
    const struct ha_driver driver = {.name = "fake", .state = one_standby_is_down};
    struct error err = {0};

    engine.ha.driver = &driver;
    engine.scenario = &asks;
    ck_assert_int_eq(steady_state(&engine, STEADY_AFTER, clock_boot_ns(), &err), STATUS_FAILED);
    ck_assert_str_eq(err.message, "replication.streaming: 0 standbys, needed at least 1");
    use.least = 0;
    ck_assert_int_eq(steady_state(&engine, STEADY_AFTER, clock_boot_ns(), &err), STATUS_OK);
}
END_TEST

static int polls, polls_until_agreed;

static enum status manager_lags(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                                struct error *err)
{
    enum status status = one_standby_is_down(ha, arena, ret_state, err);

    ret_state->count = 1;
    if (++polls < polls_until_agreed)
        ret_state->manager_problem = "Patroni has made 1 of 2 standbys synchronous";
    return status;
}

static bool preflight_finds_healthy(int needed_polls, enum fact_state manager)
{
    const struct ha_driver driver = {.name = "fake", .state = manager_lags};
    struct facts *facts = facts_new(engine.arena, &engine.ha);

    engine.ha.driver = &driver;
    engine.ha.cluster = engine.cluster;
    engine.ha.settings.cycle_ms = 400;
    polls = 0;
    polls_until_agreed = needed_polls;
    facts->facts[FACT_MANAGER].state = manager;
    ck_assert_int_eq(facts_ask_members(facts, NULL), STATUS_OK);
    return ha_healthy(&facts->state, NULL);
}

START_TEST(the_preflight_waits_a_few_cycles_for_the_manager)
{
    ck_assert(preflight_finds_healthy(2, FACT_KNOWN));
    ck_assert(!preflight_finds_healthy(100, FACT_KNOWN));
    ck_assert(!preflight_finds_healthy(2, FACT_FAILED)); /* such as a paused manager */
}
END_TEST

/* After a second signal nothing is waited for; nobody is connected, and a fence is no accident. */
static size_t switched_on_by(bool acts)
{
    const struct ha_driver driver = {.name = "fake",
                                     .whose = "nobody",
                                     .ordeal_may = acts ? HA_POWER_ON : 0,
                                     .state = one_standby_is_down};
    const struct error reason = {.message = "interrupted"};
    struct error err = {0};

    engine.ha.driver = &driver;
    engine.outcome = OUTCOME_ABORTED;
    engine.signals = 2;
    engine.stage = STAGE_CLEANUP;
    switched_on = 0;
    cluster_abort(engine.cluster, &reason);
    cluster_shield(engine.cluster);
    ck_assert_int_ne(recovery_run(&engine, &err), STATUS_OK);
    return switched_on;
}

START_TEST(who_only_looks_switches_nobody_on)
{
    ck_assert_uint_eq(switched_on_by(false), 0);
    ck_assert_uint_eq(switched_on_by(true), 2);
}
END_TEST

/* ---- all ---- */

int main(void)
{
    const TTest *const plain[] = {refused_for_want_of_power,
                                  only_inconclusive_is_skipped,
                                  something_was_done_or_failed,
                                  the_last_failover_is_waited_for,
                                  the_newest_timeline_counts,
                                  only_an_undo_ends_a_fault,
                                  a_step_waits_for_a_primary_that_recovers_or_is_promoted};
    Suite *suite = suite_create("engine");
    TCase *decisions = tcase_create("decisions"), *steps = tcase_create("steps");

    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        tcase_add_test(decisions, plain[i]);
    tcase_add_checked_fixture(steps, setup, teardown);
    tcase_set_timeout(steps, 30);
    tcase_add_test(steps, one_node_is_not_permitted);
    tcase_add_test(steps, an_agent_that_hangs_while_it_injects_is_told);
    tcase_add_test(steps, no_method_without_a_whole_cluster);
    tcase_add_test(steps, the_preflight_waits_a_few_cycles_for_the_manager);
    tcase_add_test(steps, a_probe_that_does_not_hold);
    tcase_add_test(steps, who_only_looks_switches_nobody_on);
    suite_add_tcase(suite, decisions);
    suite_add_tcase(suite, steps);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
