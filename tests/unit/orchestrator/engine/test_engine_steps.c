/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * The method and the recovery of a run against scripted agents on loopback and a scripted HA
 * manager, which fail over, reboot and refuse at the instants that a test chooses.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/rpc/rpc.h"
#include "lib/rpc/tls.h"
#include "orchestrator/analysis/analysis.h"
#include "orchestrator/engine/engine_logs.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/replay/replay.h"
#include "tests/support/runs/run_parts.h"
#include "tests/support/suite.h"
#include "tests/unit/orchestrator/engine/scripted_agents.h"

/* ---- fixture ---- */

static void setup(void)
{
    struct error err;

    signal(SIGPIPE, SIG_IGN);
    arena = arena_new();
    ck_assert_ptr_nonnull(mkdtemp(folder));
    ck_assert_int_eq(pki_init(folder, 1, &err), STATUS_OK);
    ck_assert_int_eq(pki_issue(folder, "orchestrator", TLS_ORCHESTRATOR, 1, &err), STATUS_OK);
    topology.control.ca = in_folder("ca.crt");
    topology.control.certificate = in_folder("orchestrator.crt");
    topology.control.key = in_folder("orchestrator.key");
    for (size_t i = 0; i < NODES; i++) {
        const char *name = nodes[i].application_name = nodes[i].name;
        const struct tls_files files = {topology.control.ca,
                                        in_folder(arena_printf(arena, "%s.crt", name)),
                                        in_folder(arena_printf(arena, "%s.key", name))};
        struct sockaddr_in address = {0};
        socklen_t size = sizeof address;

        ck_assert_int_eq(pki_issue(folder, name, TLS_AGENT, 1, &err), STATUS_OK);
        ck_assert_int_eq(tls_context(TLS_AGENT, &files, &agents[i].tls, &err), STATUS_OK);
        ck_assert_int_eq(rpc_listen("127.0.0.1", 0, &agents[i].listener, &err), STATUS_OK);
        ck_assert_int_eq(getsockname(agents[i].listener, (struct sockaddr *) &address, &size), 0);
        nodes[i].address = "127.0.0.1";
        nodes[i].zone = "a";
        nodes[i].agent_port = ntohs(address.sin_port);
    }
}

static void end_engine(void)
{
    for (size_t i = 0; i < NODES; i++) {
        rpc_free(agents[i].rpc);
        agents[i].rpc = NULL;
    }
    journal_leave_loop(engine->journal);
    cluster_free(engine->cluster);
    engine_free(engine);
}

static void teardown(void)
{
    const char *argv[] = {"rm", "-rf", folder, NULL};
    struct error err;

    end_engine();
    record_close(record);
    for (size_t i = 0; i < NODES; i++) {
        close(agents[i].listener);
        SSL_CTX_free(agents[i].tls);
    }
    arena_free(arena);
    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = WAIT_MS}, NULL, &err),
        STATUS_OK);
}

static void on_connection(void *argument, const struct topology_node *node, bool connected,
                          const struct error *reason)
{
    (void) argument;
    (void) reason;
    if (connected)
        injections_connected(engine, node);
}

static void on_notification(void *argument, const struct topology_node *node, const char *method,
                            const json_t *params)
{
    (void) argument;
    ck_assert_str_eq(method, "fault.undone");
    injections_notified(engine, node, REPLY_OF(engine->arena, fault_undone, params));
}

static bool is_acknowledged(void *argument)
{
    return load_last_ack_ns(argument) != 0;
}

/* A run of this file as it is after its baseline. */
static void begin_file(const char *path, const char *run)
{
    const struct cluster_options own = {
        .run = "r-1",
        .heartbeat_ms = 20,
        .events = {.connection = on_connection, .notification = on_notification}};
    struct yaml_errors errors = {.arena = arena};
    struct scenario_file file = {0};
    struct error err = {0};

    ck_assert_msg(scenario_load(arena, path, &topology, &file, &errors, &err) == STATUS_OK, "%s",
                  errors.texts[0]);
    options = (struct engine_options){
        .topology = &topology, .scenario = file.scenario, .folder = in_folder(run)};
    ck_assert_msg(mkdir(options.folder, 0700) == 0, "%s: %s", options.folder, strerror(errno));
    engine = engine_new(&options);
    ck_assert_int_eq(journal_open(options.folder, NULL, NULL, &engine->journal, &err), STATUS_OK);
    json_t *start = json_pack("{s:s, s:i, s:o}", "event", "run.start", "version", 1, "scenario",
                              scenario_json(engine->scenario));
    run_complete(start);
    json_object_del(start, "event");
    journal_event(engine->journal, EVENT_run_start, start);
    ck_assert_int_eq(cluster_new(&topology, &own, &engine->cluster, &err), STATUS_OK);
    engine->ha.cluster = engine->cluster;
    engine->ha.driver = &manager;
    for (size_t i = 0; i < NODES; i++)
        loop_watch(cluster_loop(engine->cluster), agents[i].listener, POLLIN, on_accept,
                   &agents[i]);
    loop_every(cluster_loop(engine->cluster), 20, tell_load, NULL);
    ck_assert_int_eq(cluster_wait_connected(engine->cluster, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_eq(
        cluster_wait(engine->cluster, is_acknowledged, engine, deadline_in_ms(WAIT_MS), &err),
        STATUS_OK);
    load_expect_move(engine, &engine->writer);
}

static void begin(const char *method)
{
    FILE *file = fopen(in_folder("s.yaml"), "w");

    ck_assert_ptr_nonnull(file);
    fprintf(
        file,
        "schema: ordeal/scenario-1\ntitle: T\nrecovery: { timeout: 1s, settle: 0 }\nmethod:\n%s",
        method);
    fclose(file);
    begin_file(in_folder("s.yaml"), "run");
}

/* ---- for: until-failover ---- */

#define HANG                                                                                       \
    "  - { name: hang, fault: process.freeze, target: { role: primary, process: everything }, "
#define UNTIL_FAILOVER HANG "for: until-failover, expect: { failover: yes } }\n"

/* The shortest limit that a topology can give is 10 s. */
static void shorten_limit(int64_t ms)
{
    engine->limits.failover_ms = engine->scenario->steps[0].hold_ms = ms;
}

START_TEST(a_fault_is_held_until_another_node_takes_writes)
{
    scene.then = promote;
    scene.after_ms = 300;
    begin(UNTIL_FAILOVER);
    ck_assert_int_lt(run_method(), WAIT_MS);
    ck_assert_int_ge(ms_between("fault.inject", "fault.observed"), 300);
    ck_assert_int_ge(ms_between("fault.observed", "fault.undo"), 0);
    ck_assert_int_eq(json_number(last_event("fault.inject"), "hold_ms", 0), 12000);
    ck_assert_str_eq(json_text(last_event("ha.prediction"), "failure", ""), "hang");
}
END_TEST

START_TEST(the_method_goes_on_until_writes_return)
{
    scene.then = promote;
    scene.after_ms = 1500;
    begin(HANG "for: 200ms, expect: { writes: return } }\n");
    ck_assert_int_ge(run_method(), 1000);
}
END_TEST

START_TEST(a_fault_is_held_until_it_has_taken_effect)
{
    scene.then = promote;
    begin(UNTIL_FAILOVER);
    engine->scenario->steps[0].settle_ms = 400;
    run_method();
    ck_assert_int_ge(ms_between("fault.inject", "fault.observed"), 400);
}
END_TEST

START_TEST(a_new_timeline_is_no_failover_and_the_limit_is_waited_once)
{
    scene.then = promote;
    scene.successor = 0;
    begin(UNTIL_FAILOVER);
    shorten_limit(1200);
    run_method();
    ck_assert_int_ge(ms_between("fault.inject", "fault.undo"), 1100);
    ck_assert_ptr_nonnull(strstr(json_text(last_event("note"), "text", ""), "not seen"));
    ck_assert_int_lt(ms_between("fault.undone", "note"), 1000);
}
END_TEST

START_TEST(a_replay_waits_for_its_own_failover)
{
    OWNED_BUFFER struct buffer difference = BUFFER(4096);
    struct error err = {0};
    bool same = false;

    scene.then = promote;
    begin(UNTIL_FAILOVER "  - { name: rest, pause: 50ms }\n"
                         "  - { name: more, pause: 50ms, after: rest + 20ms }\n");
    run_method();
    struct record *first = record;
    struct replay replay = {.record = first, .topology = &topology};
    record = NULL;
    ck_assert_msg(replay_check(&replay, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(replay_write(&replay, in_folder("replay.yaml"), &err), STATUS_OK);
    end_engine();
    scene.primary = 0;
    scene.then = promote;
    scene.after_ms = 400;
    begin_file(in_folder("replay.yaml"), "again");
    ck_assert_int_lt(run_method(), WAIT_MS);
    ck_assert_int_ge(ms_between("fault.undone", "step.start"), 70);
    ck_assert_int_eq(replay_compare(&replay, options.folder, &same, &difference, &err), STATUS_OK);
    ck_assert_msg(same, "%s", buffer_text(&difference));
    replay_done(&replay);
    record_close(first);
}
END_TEST

/* ---- a node that goes away under its fault ---- */

static bool is_effective_after(void (*what)(void *argument))
{
    scene.then = what;
    scene.after_ms = 50;
    begin(HANG "for: 2s }\n");
    run_method();
    ck_assert(engine->injections->reconnected && engine->injections->state == INJECTION_UNDONE);
    return injections_find(record, arena).items[0].effective;
}

START_TEST(a_reset_ends_a_fault_that_was_effective)
{
    ck_assert(is_effective_after(reboot));
}
END_TEST

START_TEST(a_fault_that_ends_without_a_reset_was_not_effective)
{
    ck_assert(!is_effective_after(drop_connection));
    ck_assert_str_eq(
        json_text(json_object_get(last_event("fault.observed"), "effect"), "state", ""), "absent");
}
END_TEST

/* ---- a fault is undone or reported ---- */

static void clean_up(void)
{
    engine->stage = STAGE_CLEANUP;
    cluster_shield(engine->cluster);
    injections_undo_all(engine);
    settings_end(engine);
    injections_end(engine);
    read_record();
}

static void make_fail(const char *method, enum status code)
{
    scene.failing = method;
    scene.failure = code;
}

static size_t count_events(enum event_kind kind)
{
    size_t count = 0;

    for (const struct event *event = record->first[kind]; event != NULL;
         event = event->next_of_kind)
        count++;
    return count;
}

START_TEST(a_failed_injection_is_undone)
{
    make_fail("fault.inject", STATUS_TIMEOUT);
    begin(HANG "for: 2s }\n");
    run_method();
    ck_assert_int_ge(ms_between("fault.failed", "fault.undone"), 0);
    clean_up();
    ck_assert_int_eq(scene.undos, 1);
    ck_assert(engine->clean);
    ck_assert_ptr_null(last_event("fault.injected"));
}
END_TEST

START_TEST(a_failed_undo_is_repeated_at_the_end)
{
    make_fail("fault.undo", STATUS_FAILED);
    begin(HANG "for: 200ms }\n");
    run_method();
    ck_assert_ptr_null(last_event("fault.undone"));
    scene.failing = NULL;
    clean_up();
    ck_assert_int_eq(scene.undos, 2);
    ck_assert_uint_eq(count_events(EVENT_fault_undone), 1);
    ck_assert(engine->clean);
}
END_TEST

START_TEST(an_injected_fault_without_a_record_is_not_clean)
{
    make_fail("fault.undo", STATUS_NOT_FOUND);
    begin(HANG "for: 200ms }\n");
    run_method();
    clean_up();
    ck_assert_ptr_null(last_event("fault.undone"));
    ck_assert(!engine->clean);
}
END_TEST

START_TEST(an_undo_by_the_guardian_may_overtake_the_reply)
{
    scene.overtaken = true;
    begin(HANG "for: 10s }\n  - { pause: 300ms }\n");
    ck_assert_int_lt(run_method(), WAIT_MS);
    clean_up();
    ck_assert_uint_eq(count_events(EVENT_fault_undone), 1);
    ck_assert_uint_eq(count_events(EVENT_fault_injected), 1);
    ck_assert_str_eq(json_text(last_event("fault.undone"), "by", ""), "lease");
    ck_assert_int_eq(scene.undos, 0);
    ck_assert(engine->clean);
}
END_TEST

static void abort_run(void *argument)
{
    (void) argument;
    engine_abort(engine, &(struct error){.code = STATUS_ABORTED, .message = "interrupted"});
}

START_TEST(an_abort_during_the_injection_undoes_the_fault)
{
    struct error err = {0};

    scene.then = abort_run;
    begin(HANG "for: 10s }\n");
    ck_assert_int_eq(method_run(engine, &err), STATUS_ABORTED);
    clean_up();
    ck_assert_int_ge(ms_between("fault.injected", "fault.undone"), 0);
    ck_assert(engine->clean);
}
END_TEST

START_TEST(a_failed_last_observation_is_no_effect)
{
    make_fail("fault.observe", STATUS_PROTOCOL);
    begin(HANG "for: 200ms }\n");
    run_method();
    ck_assert_int_eq(engine->injections->state, INJECTION_UNDONE);
    ck_assert(!injections_find(record, arena).items[0].effective);
}
END_TEST

static bool is_back(void *argument)
{
    return ((struct injection *) argument)->state != INJECTION_REBOOTING;
}

static void run_reboot(void)
{
    begin("  - { fault: node.reboot, target: n1 }\n");
    run_method();
    ck_assert_int_eq(
        cluster_wait(engine->cluster, is_back, engine->injections, deadline_in_ms(WAIT_MS), NULL),
        STATUS_OK);
    clean_up();
}

START_TEST(the_next_boot_reports_a_reboot)
{
    run_reboot();
    ck_assert_int_eq(engine->injections->state, INJECTION_HAPPENED);
    ck_assert(json_is_integer(json_object_get(last_event("fault.injected"), "f1_ns")));
    ck_assert_int_eq(scene.undos, 0);
    ck_assert(engine->clean);
}
END_TEST

START_TEST(a_reboot_without_a_report_has_failed_and_is_undone)
{
    make_fail("fault.observe", STATUS_FAILED);
    run_reboot();
    ck_assert_int_ge(ms_between("fault.failed", "fault.undone"), 0);
    ck_assert_ptr_null(last_event("fault.injected"));
}
END_TEST

/* ---- --set ---- */

static enum status set_work_mem(struct error *err)
{
    begin("  - { pause: 1s }\n");
    options.settings = "work_mem=64kB";
    TRY(settings_check(engine, err));
    return settings_begin(engine, err);
}

START_TEST(settings_are_observed_and_undone_on_each_database_node)
{
    struct error err = {0};

    ck_assert_msg(set_work_mem(&err) == STATUS_OK, "%s", err.message);
    scene.fault_ended = true;
    clean_up();
    ck_assert_uint_eq(count_events(EVENT_settings), 2);
    ck_assert_uint_eq(count_events(EVENT_settings_end), 2);
    ck_assert(!RECORD_LAST(record, settings_end)->held);
    ck_assert_int_eq(scene.undos, 2);
}
END_TEST

START_TEST(settings_without_effect_end_the_run_and_are_undone)
{
    struct error err = {0};

    scene.first_effect = "absent";
    ck_assert_int_eq(set_work_mem(&err), STATUS_FAILED);
    ck_assert_str_eq(err.message, "--set, n1: absent, ");
    clean_up();
    ck_assert_int_eq(scene.undos, 2);
}
END_TEST

START_TEST(forbidden_settings_are_not_sent)
{
    struct error err = {0};

    scene.forbidden = "postgres.settings";
    ck_assert_int_eq(set_work_mem(&err), STATUS_REFUSED);
    ck_assert_str_eq(err.message, "--set, n1: not here");
    clean_up();
    ck_assert_int_eq(scene.undos, 0);
}
END_TEST

/* ---- switchover ---- */

static const json_t *run_switchover(enum status answer, const char *state)
{
    scene.switchover = answer;
    begin("  - { switchover: { to: standby }, expect: { writes: auto } }\n");
    ck_assert_int_lt(run_method(), WAIT_MS);
    const json_t *event = last_event("switchover");
    ck_assert_str_eq(json_text(json_object_get(event, "effect"), "state", ""), state);
    return event;
}

START_TEST(a_switchover_is_journaled_like_a_fault)
{
    const json_t *event = run_switchover(STATUS_OK, "active");

    ck_assert_int_eq(engine->scenario->steps[0].expect.failover, FAILOVER_YES);
    ck_assert_str_eq(json_text(event, "node", ""), "n1");
    ck_assert_str_eq(json_text(event, "to", ""), "n2");
    ck_assert_str_eq(json_text(event, "clock", ""), "c1");
    ck_assert_int_ge(json_number(event, "f1_ns", 0) - json_number(event, "f0_ns", 0),
                     100 * NS_PER_MS);
    ck_assert_str_eq(json_text(last_event("exposure"), "uid", ""), json_text(event, "uid", "?"));
    ck_assert_str_eq(json_text(last_event("ha.prediction"), "failure", ""), "switchover");
    ck_assert_str_eq(json_text(json_object_get(last_event("step.start"), "expect"), "writes", ""),
                     "any");
}
END_TEST

START_TEST(a_refused_switchover_is_not_waited_for)
{
    const json_t *event = run_switchover(STATUS_REFUSED, "absent");

    ck_assert(json_is_null(json_object_get(event, "to")));
}
END_TEST

/* ---- does it fit? ---- */

START_TEST(a_driver_without_a_switchover_is_a_lack)
{
    struct error err = {0};

    begin("  - { switchover: yes }\n");
    ck_assert_int_eq(fit_topology(engine, &err), STATUS_OK);
    engine->ha.driver = &(struct ha_driver){.name = "plain"};
    ck_assert_int_eq(fit_topology(engine, &err), STATUS_REFUSED);
    ck_assert(engine->refused_lack && !engine->unrecoverable);
}
END_TEST

START_TEST(the_record_and_the_policies_see_resolved_limits)
{
    struct error err = {0};

    begin(UNTIL_FAILOVER);
    engine->ha.settings.failover_ms = 45000;
    scene.longest_ms = 50000;
    ck_assert_int_eq(fit_settings(engine, &err), STATUS_REFUSED);
    ck_assert_str_eq(err.message, "n1: step hang may target this node: not here");
    read_record();
    const json_t *method =
        json_object_get(json_object_get(record->start->head.source.json, "scenario"), "method");
    ck_assert_int_eq(json_number(json_array_get(method, 0), "for", 0), 55000);
    ck_assert_int_eq(json_number(last_event("limits"), "failover_ms", 0), 55000);
    ck_assert(json_is_array(json_object_get(last_event("limits"), "given")));
    ck_assert_ptr_nonnull(last_event("preflight"));
}
END_TEST

START_TEST(a_watchdog_needs_the_permission_to_reboot)
{
    struct error err = {0};

    begin(UNTIL_FAILOVER);
    scene.forbidden = "node.reboot";
    ck_assert_int_eq(fit_settings(engine, &err), STATUS_OK);
    engine->ha.settings.watchdog_ms = 15000;
    ck_assert_int_eq(fit_settings(engine, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "the watchdog reset this host within 15s"));
    scene.forbidden = NULL;
    engine->refusals = 0; /* as in a new run */
    ck_assert_int_eq(fit_settings(engine, &err), STATUS_OK);
}
END_TEST

/* ---- recovery ---- */

static void end_load(void *argument)
{
    (void) argument;
    engine->loads[0].ended = true;
}

START_TEST(a_cluster_that_takes_no_writes_has_not_recovered)
{
    struct error err = {0};

    begin("  - { pause: 1100ms }\n");
    engine->loads[0].running = true;
    scene.stalled = true;
    run_method();
    later(1800, end_load, NULL);
    engine->stage = STAGE_CLEANUP;
    ck_assert_int_eq(recovery_run(engine, &err), STATUS_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(err.message, "no write through the endpoint is acknowledged"));
    read_record();
    ck_assert_ptr_null(last_event("recovered"));
}
END_TEST

START_TEST(a_member_that_streams_on_an_old_timeline_is_named)
{
    begin("  - { pause: 1s }\n");
    scene.diverged = true;
    promote(NULL);
    engine->stage = STAGE_CLEANUP;
    ck_assert_int_eq(recovery_run(engine, &(struct error){0}), STATUS_TIMEOUT);
    read_record();
    const struct event_recovery_timeout *timeout = RECORD_LAST(record, recovery_timeout);
    ck_assert_uint_eq(timeout->missing.count, 1);
    ck_assert_str_eq(timeout->missing.items[0].node, "n1");
    ck_assert_ptr_nonnull(json_object_get(engine->recovery.rebuilds, "n1"));
}
END_TEST

START_TEST(a_fault_that_needs_a_newer_agent_is_refused_in_the_preflight)
{
    struct error err = {0};

    begin("  - { fault: node.torn-write, target: n2 }\n");
    preflight_check_revisions(engine);
    ck_assert_int_eq(preflight_outcome(engine, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(
        strstr(err.message, "needs a newer agent; the agent has version 1, and the orchestrator "));
    ck_assert_ptr_nonnull(strstr(err.hint, "ordeal deploy"));
}
END_TEST

START_TEST(a_late_answer_is_waited_for_before_the_method)
{
    struct error err = {0};

    begin("  - { pause: 1s }\n");
    scene.late_polls = 3;
    ck_assert_msg(steady_state(engine, STEADY_BEFORE, clock_boot_ns(), &err) == STATUS_OK, "%s",
                  err.message);
    read_record();
    ck_assert_str_eq(json_text(last_event("note"), "text", ""),
                     "waiting up to 30 s for a late answer from n1");
}
END_TEST

/* Both in the driver's wait and in the poll that follows it. */
static void expect_load_stop(bool in_driver)
{
    struct error err = {0};

    begin("  - { pause: 1s }\n");
    engine->loads[0].running = true;
    if (in_driver) {
        engine->ha.driver = ha_find("observe");
        engine->ha_begun = engine->ha.driver->begin(&engine->ha, &err) == STATUS_OK;
        ck_assert(engine->ha_begun);
    }
    scene.late_polls = 1000;
    engine->stage = STAGE_CLEANUP;
    ck_assert_msg(recovery_run(engine, &err) == STATUS_OK, "%s", err.message);
    if (in_driver)
        engine->ha.driver->end(&engine->ha);
    read_record();
    ck_assert(json_flag(last_event("load.reduced"), "stopped", false));
    ck_assert_int_ge(ms_between("load.end", "recovered"), 0);
}

START_TEST(the_load_stops_when_late_answers_hold_up_the_recovery)
{
    expect_load_stop(false);
}
END_TEST

START_TEST(the_load_stops_when_late_answers_hold_up_the_driver)
{
    expect_load_stop(true);
}
END_TEST

static void tell_status(int64_t last_ack_ns, int errors)
{
    OWNED_JSON json_t *status =
        json_pack("{s:I, s:f, s:i}", "last_ack_ns", (json_int_t) last_ack_ns, "rate", 250.0,
                  "errors", errors);

    notify_status(status);
}

START_TEST(the_status_line_gets_the_state_of_writes_and_the_planned_time)
{
    begin("  - { pause: 1100ms }\n  - { pause: 2s }\n");
    ck_assert_int_eq(method_planned_ms(engine->scenario), 3100 + engine->scenario->settle_ms);
    ck_assert_int_eq(load_writes(engine).state, WRITES_NO_WORKLOAD);
    engine->loads[0].running = true;
    tell_status(0, 0);
    ck_assert_int_eq(load_writes(engine).state, WRITES_AWAITED);
    tell_status(clock_boot_ns(), 0);
    ck_assert_int_eq(load_writes(engine).state, WRITES_AVAILABLE);
    ck_assert_double_eq(load_writes(engine).rate, 250);
    tell_status(clock_boot_ns() - 3500 * NS_PER_MS, 0);
    ck_assert_int_eq(load_writes(engine).state, WRITES_UNAVAILABLE);
    ck_assert_int_ge(load_writes(engine).unavailable_ms, 3000);
    engine->loads[0].told_ns -= 3 * NS_PER_SECOND;
    ck_assert_int_eq(load_writes(engine).state, WRITES_UNKNOWN);
    engine->stopping = true;
    ck_assert_int_eq(load_writes(engine).state, WRITES_NO_WORKLOAD);
}
END_TEST

START_TEST(a_baseline_without_writes_says_whether_transactions_ended)
{
    struct error err = {0};

    begin("  - { pause: 1s }\n");
    tell_status(0, 0);
    load_explain_timeout(engine, &err);
    ck_assert_str_eq(err.message, "no write through the endpoint was acknowledged within 20 s");
    ck_assert_ptr_null(strstr(err.hint, "client_min_messages"));
    tell_status(0, 4000);
    load_explain_timeout(engine, &err);
    ck_assert_ptr_nonnull(strstr(err.message, "within 20 s; 4000 transactions failed"));
    ck_assert_ptr_nonnull(strstr(err.hint, "can connect from the client node"));
}
END_TEST

static struct error explain_counts(int errors, int weak)
{
    OWNED_JSON json_t *status = json_pack("{s:i, s:i}", "errors", errors, "weak", weak);
    struct error err = {0};

    notify_status(status);
    load_explain_timeout(engine, &err);
    return err;
}

START_TEST(a_baseline_without_writes_tells_weak_commits_from_failures)
{
    begin("  - { pause: 1s }\n");
    struct error err = explain_counts(4000, 3990);
    ck_assert_ptr_nonnull(strstr(err.message, "3990 commits returned, but without proof"));
    ck_assert_ptr_nonnull(strstr(err.hint, "wait for synchronous standbys was canceled"));
    ck_assert_ptr_nonnull(strstr(err.hint, "client_min_messages"));
    ck_assert_ptr_null(strstr(err.hint, "can connect"));
    err = explain_counts(4000, 0);
    ck_assert_str_eq(err.message, "no write through the endpoint was acknowledged within 20 s; "
                                  "4000 transactions failed");
    ck_assert_ptr_nonnull(strstr(err.hint, "can connect"));
    ck_assert_ptr_null(strstr(err.hint, "client_min_messages"));
}
END_TEST

START_TEST(logs_are_redacted_whatever_the_agent_sends)
{
    char text[64];

    begin(UNTIL_FAILOVER);
    logs_fetch(engine);
    ck_assert_int_gt(file_read_text(in_folder("run/logs/n1-postgresql.log"), text, sizeof text), 0);
    ck_assert_str_eq(text, "SET a.b [redacted]");
}
END_TEST

TEST_MAIN("engine-steps", 30, setup, teardown, a_failed_injection_is_undone,
          a_failed_undo_is_repeated_at_the_end, an_injected_fault_without_a_record_is_not_clean,
          an_undo_by_the_guardian_may_overtake_the_reply,
          an_abort_during_the_injection_undoes_the_fault, a_failed_last_observation_is_no_effect,
          the_next_boot_reports_a_reboot, a_reboot_without_a_report_has_failed_and_is_undone,
          settings_are_observed_and_undone_on_each_database_node,
          settings_without_effect_end_the_run_and_are_undone, forbidden_settings_are_not_sent,
          logs_are_redacted_whatever_the_agent_sends,
          a_baseline_without_writes_tells_weak_commits_from_failures,
          a_fault_is_held_until_another_node_takes_writes,
          a_fault_is_held_until_it_has_taken_effect, the_method_goes_on_until_writes_return,
          a_new_timeline_is_no_failover_and_the_limit_is_waited_once,
          a_replay_waits_for_its_own_failover, a_reset_ends_a_fault_that_was_effective,
          a_fault_that_ends_without_a_reset_was_not_effective,
          a_switchover_is_journaled_like_a_fault, a_refused_switchover_is_not_waited_for,
          a_driver_without_a_switchover_is_a_lack, the_record_and_the_policies_see_resolved_limits,
          a_watchdog_needs_the_permission_to_reboot,
          a_cluster_that_takes_no_writes_has_not_recovered,
          a_member_that_streams_on_an_old_timeline_is_named,
          a_fault_that_needs_a_newer_agent_is_refused_in_the_preflight,
          a_late_answer_is_waited_for_before_the_method,
          the_load_stops_when_late_answers_hold_up_the_recovery,
          the_load_stops_when_late_answers_hold_up_the_driver,
          the_status_line_gets_the_state_of_writes_and_the_planned_time,
          a_baseline_without_writes_says_whether_transactions_ended)
