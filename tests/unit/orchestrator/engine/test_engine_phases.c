/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The preflight, the baseline, the recovery and the evidence of simulated runs. */
#include <fcntl.h>
#include <stdcountof.h>
#include <sys/ioctl.h>

#include "lib/base/file.h"
#include "tests/support/sim/sim_run.h"

#define PAUSE "method: [{ pause: 1s }]\n"
#define NO_POWER OBSERVED "power:\n" SIM_NODES("")
#define LATE "{'accepting':false, 'error':'could not connect: timed out'}"
#define DOWN "{'accepting':false, 'running':false}"

/* ---- the preflight ---- */

static const struct refusal {
    const char *text;
    bool unsupported;
    const char *topology, *scenario, *method, *reply;
} refusals[] = {
    {"needs a power driver", true, NO_POWER,
     "method: [{ fault: node.crash, target: n2, for: 1s }]\n", NULL, NULL},
    {"the check archive needs an archive", true, "", PAUSE "checks: { archive: {} }\n", NULL, NULL},
    {"only S3 object storage can be throttled", true, WITH_ARCHIVE,
     PAUSE "checks: { restore: { rate: 1MB/s } }\n", NULL, NULL},
    {"newer than the recovery target", false, WITH_ARCHIVE,
     PAUSE "checks: { restore: { from: latest, at: time } }\n", NULL, NULL},
    {"no archive to restore from", true, "",
     "method: [{ fault: node.erase, target: { role: database, mode: all } }]\n", NULL, NULL},
    {"how logical slots survive a failover", true, "", PAUSE "checks: { change-stream: {} }\n",
     NULL, NULL},
    {"wal_level is replica", false, WITH_SLOTS, PAUSE "checks: { change-stream: {} }\n",
     "postgres.preflight", "{'settings':{'wal_level':'replica'}}"},
    {"needs the fault postgres.consumer-slot", false, WITH_SLOTS,
     PAUSE "checks: { change-stream: {} }\n", "fault.supported", "{'supported':false}"},
    {"needs the fault postgres.write-load", false, WITH_LOAD, PAUSE, "fault.supported",
     "{'supported':false}"},
    {"identifies itself as", false, "", PAUSE, "hello", "{'node':'other'}"},
    {"PostgreSQL is down", false, "", PAUSE, "postgres.state", DOWN},
    {"`loads` need agents", true, BY_URL, PAUSE USER_LOAD, NULL, NULL},
    {"the check reads needs agents", true, BY_URL, PAUSE "checks: { reads: {} }\n", NULL, NULL},
    {"of the 2 that are free", false, BY_URL, PAUSE, "postgres.preflight",
     "{'access':{'free_connections':2}}"},
};

START_TEST(a_refused_run_changes_nothing)
{
    for (size_t i = 0; i < countof(refusals); i++) {
        const struct refusal *refusal = &refusals[i];

        sim_prepare(refusal->topology, refusal->scenario);
        SIM_RULE(.method = refusal->method, .reply = refusal->reply);
        ASSERT_RUN(EXIT_REFUSED, refusal->text);
        ck_assert_msg(sim_run.result.unsupported == refusal->unsupported, "%s", refusal->text);
        ck_assert(sim_run.result.too_risky == sim_says("destroys the data"));
        ASSERT_EVENTS(1, "run.end", "{'changed':false}");
        ASSERT_SENT(0, "load.prepare", NULL);
    }
}
END_TEST

START_TEST(a_fault_that_a_possible_target_cannot_do_is_refused_in_the_preflight)
{
    static const char *const nodes[] = {"n2", "n3", "n1"};

    for (size_t i = 0; i < 3; i++) {
        sim_prepare("", "method: [{ fault: cpu.burn, target: { role: standby }, for: 2s }]\n");
        SIM_RULE(.method = "fault.supported", .node = nodes[i], .params = "{'in_advance':true}",
                 .reply = "{'supported':false, 'reason':'no cgroup', 'hint':'Mount one.'}");
        if (i == 2) { /* the primary */
            ASSERT_PASSES();
            continue;
        }
        ASSERT_RUN(EXIT_REFUSED, "cannot inject cpu.burn: no cgroup");
        ASSERT_SAYS("Mount one.");
        ck_assert(sim_run.result.unsupported);
        ASSERT_EVENTS(1, "run.end", "{'changed':false}");
    }
}
END_TEST

/* After the preflight, no node supports the fault, unless the `other` rule says so. */
static bool is_unsupported(int exit_code, struct sim_rule other)
{
    sim_prepare("",
                "method: [{ fault: cpu.burn, target: { role: standby, mode: all }, for: 2s }]\n");
    SIM_RULE(.method = "fault.supported", .phase = "method",
             .reply = "{'supported':false, 'reason':'no cgroup'}");
    sim_rule(&other);
    ASSERT_RUN(exit_code, "no cgroup");
    return sim_run.result.unsupported;
}

START_TEST(a_run_is_unsupported_only_if_all_was_skipped_and_nothing_failed)
{
    ck_assert(is_unsupported(EXIT_INCONCLUSIVE, (struct sim_rule){0}));
    ck_assert(
        !is_unsupported(EXIT_INCONCLUSIVE, (struct sim_rule){"fault.supported", .node = "n2"}));
    ck_assert(!is_unsupported(EXIT_INCONCLUSIVE, (struct sim_rule){"fault.supported", .node = "n2",
                                                                   .status = STATUS_FAILED}));
    ck_assert(!is_unsupported(EXIT_FAIL,
                              (struct sim_rule){"postgres.tokens", .reply = "{'agree':false}"}));
    ck_assert(!is_unsupported(EXIT_ABORTED,
                              (struct sim_rule){"recover", .times = 1, .then = sim_interrupt}));
    ck_assert(!is_unsupported(
        EXIT_NOT_RECOVERED, (struct sim_rule){"load.prepare", .skip = 1, .status = STATUS_FAILED}));
}
END_TEST

START_TEST(optional_steps_are_skipped_for_what_the_topology_lacks)
{
    sim_prepare(NO_POWER, "method:\n"
                          "  - { fault: node.crash, target: n2, for: 1s, optional: yes }\n"
                          "  - { power: 'on', target: n2, optional: yes }\n"
                          "  - { switchover: yes, optional: yes, expect: { failover: any } }\n"
                          "  - " FREEZE_STANDBY("for: 1s") "\n");
    ASSERT_PASSES();
    ASSERT_EVENTS(3, "step.skipped", "{'optional':true}");
}
END_TEST

static struct lagging {
    struct ha_driver driver;
    int polls_left;
    enum status inspection;
    int reaction_ms;
} lagging;

static enum status inspect_lagging(struct ha *ha, struct arena *, struct error *err)
{
    ha->settings.cycle_ms = 400;
    ha->settings.reaction_ms = lagging.reaction_ms;
    return lagging.inspection == STATUS_OK ? STATUS_OK
                                           : error_set(err, lagging.inspection, "it is paused");
}

static enum status ask_lagging(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                               struct error *err)
{
    TRY(ha_ask(ha, arena, ret_state, err));
    if (--lagging.polls_left > 0)
        ret_state->manager_problem = "1 of 2 standbys is synchronous";
    return STATUS_OK;
}

static void prepare_lagging(int polls, enum status inspection)
{
    sim_prepare(OBSERVED, SHORT_FAULT);
    lagging = (struct lagging){*ha_find("observe"), polls, inspection, 2000};
    lagging.driver.inspect = inspect_lagging;
    lagging.driver.state = ask_lagging;
    sim_run.driver = &lagging.driver;
}

START_TEST(the_preflight_waits_a_few_cycles_for_the_manager)
{
    prepare_lagging(2, STATUS_OK);
    ASSERT_PASSES();
    prepare_lagging(100, STATUS_OK);
    ASSERT_RUN(EXIT_REFUSED, "not healthy: 1 of 2 standbys is synchronous");
    prepare_lagging(2, STATUS_REFUSED);
    ASSERT_RUN(EXIT_REFUSED, "it is paused");
    ck_assert_int_eq(lagging.polls_left, 1);
}
END_TEST

START_TEST(only_a_certification_accepts_asynchronous_replication)
{
    for (int certifying = 0; certifying < 2; certifying++) {
        sim_prepare("", PAUSE);
        model[0].sync_set = "";
        sim_run.options.certifying = certifying;
        ck_assert_int_eq(sim_execute() != EXIT_REFUSED, certifying);
        ASSERT_EVENTS(certifying, "preflight", "{'finding':'asynchronous'}");
    }
}
END_TEST

/* ---- the baseline ---- */

static void run_without_writes(const char *topology, const char *status, const char *text)
{
    sim_prepare(topology, SHORT_FAULT);
    sim.stalled = true;
    SIM_RULE(.method = "load.status", .reply = status);
    ASSERT_RUN(EXIT_ABORTED, text);
    ASSERT_SENT(0, "fault.inject", NULL);
}

START_TEST(a_baseline_without_writes_says_whether_transactions_ended)
{
    run_without_writes("", NULL, "no write through the endpoint was acknowledged within 20 s\n");
    ck_assert(!sim_says("client_min_messages"));
    run_without_writes(
        "", "{'errors':4000}",
        "no write through the endpoint was acknowledged within 20 s; 4000 transactions failed\n");
    ASSERT_SAYS("can connect from the client node");
    ck_assert(!sim_says("client_min_messages"));
    run_without_writes("", "{'messages':[{'message':'denied'}]}", "within 20 s: denied");
    run_without_writes(BEHIND_PROXY, NULL,
                       "10.0.0.8:5000 accepts no writes although n1 is primary");
}
END_TEST

START_TEST(a_baseline_without_writes_tells_weak_commits_from_failures)
{
    run_without_writes("", "{'errors':4000, 'weak':3990}",
                       "3990 commits returned, but without proof");
    ASSERT_SAYS("wait for synchronous standbys was canceled");
    ASSERT_SAYS("client_min_messages");
    ck_assert(!sim_says("can connect"));
}
END_TEST

START_TEST(a_late_answer_is_waited_for_before_the_method)
{
    sim_prepare("", PAUSE);
    SIM_RULE(.method = "postgres.state", .phase = "baseline", .node = "n1", .times = 3,
             .reply = LATE);
    ASSERT_RUN(EXIT_PASS, "waiting up to 30 s for a late answer from n1");
}
END_TEST

START_TEST(no_method_without_a_healthy_cluster)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "postgres.state", .phase = "baseline", .node = "n2", .reply = DOWN);
    ASSERT_RUN(EXIT_ABORTED,
               "no fault was injected: the cluster is not healthy: n2: PostgreSQL is down");
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

START_TEST(the_probes_of_the_steady_state_must_hold)
{
    sim_prepare("", PAUSE "steady-state: [{ probe: replication.streaming, at-least: 3 }]\n");
    ASSERT_RUN(EXIT_ABORTED, "replication.streaming: 2 standbys, needed at least 3");
    sim_prepare("", PAUSE "steady-state: [{ probe: replication.streaming, at-least: 2 }]\n");
    ASSERT_PASSES();
    ASSERT_EVENTS(2, "steady-state", "{'ok':true}");
}
END_TEST

static void stall(void *)
{
    sim.stalled = !sim.stalled;
}

START_TEST(the_status_line_gets_the_state_of_writes_and_the_planned_time)
{
    static const char *const states[] = {"no write acknowledged yet", "10 commits/s",
                                         "writes unavailable for 3 s", "write rate unknown"};
    OWNED_FD int master = posix_openpt(O_RDWR | O_NOCTTY);
    OWNED_BUFFER struct buffer shown = BUFFER(1 << 20);
    char part[4096];

    ck_assert(master >= 0 && unlockpt(master) == 0 && setenv("TERM", "xterm", 1) == 0);
    sim_prepare(OBSERVED, "method: [{ pause: 1100ms }, { pause: 3s }]\n");
    ck_assert_int_eq(engine_expected_ms(sim_run.options.scenario), 1000 + 4100 + 3000 + 10000);
    sim_run.terminal = fdopen(ioctl(master, TIOCGPTPEER, O_WRONLY | O_NOCTTY | O_NONBLOCK), "w");
    sim.stalled = true;
    sim_after(600, stall, NULL);
    sim_after(2000, stall, NULL);
    sim_after(5500, stall, NULL);
    SIM_RULE(.method = "load.status", .phase = "recovery", .lose = true);
    sim_execute();
    fclose(sim_run.terminal);
    for (ssize_t length; (length = read(master, part, sizeof part)) > 0;)
        buffer_append(&shown, part, (size_t) length);
    const char *rest = buffer_text(&shown);
    for (size_t i = 0; i < countof(states); i++)
        ck_assert_msg((rest = strstr(rest, states[i])) != NULL, "not shown: %s", states[i]);
}
END_TEST

/* ---- the recovery ---- */

START_TEST(a_cluster_that_takes_no_writes_has_not_recovered)
{
    sim_prepare(OBSERVED, "method: [{ pause: 3s }]\n");
    sim_after(2000, stall, NULL);
    ASSERT_RUN(EXIT_FAIL, "no write through the endpoint is acknowledged");
    ASSERT_EVENTS(0, "recovered", NULL);
}
END_TEST

START_TEST(a_member_that_streams_on_an_old_timeline_is_named)
{
    sim_prepare(OBSERVED, SHORT_FAULT);
    model[0].log = "FATAL:  the database system is starting up\n"
                   "LOG:  new timeline 2 forked off current database system timeline 1\n"
                   "FATAL:  password authentication failed\n";
    SIM_RULE(.method = "fault.undo", .then = model_fail_over);
    SIM_RULE(.method = "postgres.state", .node = "n1", .reply = "{'timeline':1}");
    ck_assert_int_eq(sim_execute(), EXIT_FAIL);
    ASSERT_EVENTS(1, "recovery.timeout", "{'missing':[{'node':'n1'}]}");
    ASSERT_EVENTS(1, "member.error",
                  "{'node':'n1', 'repair':'rewind it, or keep a copy of its data and rebuild it "
                  "from a base backup of n2'}");
}
END_TEST

START_TEST(an_aborted_run_must_leave_a_healthy_cluster)
{
    sim_prepare(OBSERVED, SHORT_FAULT);
    SIM_RULE(.method = "fault.inject", .then = sim_interrupt);
    SIM_RULE(.method = "postgres.state", .phase = "recovery", .node = "n2", .reply = DOWN);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "the cluster did not recover");
    ASSERT_EVENTS(1, "run.end", "{'clean':false}");
}
END_TEST

static void demote_primary(void *ms)
{
    SIM_RULE(.method = "postgres.state", .node = "n1", .reply = DOWN,
             .until_ns = deadline_in_ms(*(int *) ms));
}

static int demoted_ms;

static void demote_later(void *)
{
    sim_after(lagging.reaction_ms - 500, demote_primary, &demoted_ms);
}

static void prepare_late_demotion(int ms)
{
    demoted_ms = ms;
    prepare_lagging(0, STATUS_OK);
    SIM_RULE(.method = "fault.inject", .then = sim_interrupt);
    SIM_RULE(.method = "fault.undo", .then = demote_later);
}

START_TEST(an_aborted_run_awaits_a_demotion_that_follows_the_undo)
{
    prepare_late_demotion(3600 * 1000);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "the cluster did not recover");
    prepare_late_demotion(1500);
    ASSERT_RUN(EXIT_ABORTED, "may still react to the fault");
    ASSERT_EVENTS(1, "ha.restart", "{'node':'n1'}");
    ASSERT_EVENTS(1, "recovered", NULL);
    ck_assert_int_gt(ms_between("load.end", "ha.restart"), 2000);
}
END_TEST

START_TEST(a_completed_run_keeps_its_load_until_the_manager_has_reacted)
{
    for (int returns = 0; returns < 2; returns++) {
        demoted_ms = returns ? 4000 : 3600 * 1000;
        prepare_lagging(0, STATUS_OK);
        lagging.reaction_ms = 30000;
        SIM_RULE(.method = "fault.undo", .then = demote_later);
        ASSERT_RUN(returns ? EXIT_PASS : EXIT_FAIL, "may still react to the fault");
    }
    ASSERT_EVENTS(1, "recovered", NULL);
    ck_assert_int_ge(ms_between("ha.restart", "load.end"), 3000);
}
END_TEST

START_TEST(the_time_to_react_counts_from_the_end_of_the_fault)
{
    prepare_lagging(0, STATUS_OK);
    lagging.reaction_ms = 30000;
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("fault.undone", "calm.end"), 33000);
    sim_prepare(OBSERVED, SHORT_FAULT "recovery: { settle: 31s }\n");
    sim_run.driver = &lagging.driver;
    ASSERT_PASSES();
    ck_assert(!sim_says("may still react"));
}
END_TEST

static void interrupt_later(void *unused)
{
    sim_after(500, sim_interrupt, unused);
}

START_TEST(a_second_signal_ends_the_wait_for_a_demotion)
{
    prepare_late_demotion(3600 * 1000);
    SIM_RULE(.method = "load.stop", .then = interrupt_later);
    ASSERT_RUN(EXIT_ABORTED, "may still react to the fault");
    ck_assert_int_lt(ms_between("load.end", "run.end"), 1000);
}
END_TEST

static void answer_soon(void *)
{
    sim.rules[0].until_ns = deadline_in_ms(500);
}

/* The driver is content with one answer, and the engine's own polls follow. */
START_TEST(the_load_stops_when_late_answers_hold_up_the_driver_or_the_recovery)
{
    for (int answers = 0; answers < 2; answers++) {
        sim_prepare(OBSERVED, PAUSE);
        SIM_RULE(.method = "postgres.state", .phase = "recovery", .node = "n1", .skip = answers,
                 .reply = LATE);
        SIM_RULE(.method = "load.stop", .then = answer_soon);
        ASSERT_RUN(EXIT_INCONCLUSIVE, "Ordeal stopped its load early: n1 did not answer in time");
        ASSERT_EVENTS(1, "load.reduced", "{'stopped':true}");
        ASSERT_ABOUT(ms_between("load.end", "recovered"), 0);
    }
}
END_TEST

/* ---- the evidence ---- */

START_TEST(logs_are_redacted_whatever_the_agent_sends)
{
    char text[64];

    sim_prepare("", PAUSE);
    model[0].log = "LOG:  SET a.b = 'sesame'\n";
    SIM_RULE(.method = "logs.collect", .times = 1, .reply = "{'cut_bytes':2097152}");
    ASSERT_RUN(EXIT_PASS, "logs/n1-postgresql.log exceeds its size limit: 2.0 MiB were omitted");
    ck_assert_int_gt(file_read_text("run/logs/n1-postgresql.log", text, sizeof text), 0);
    ck_assert_str_eq(text, "LOG:  SET a.b [redacted]\n");
}
END_TEST

START_TEST(a_policy_that_does_not_filter_is_named)
{
    sim_prepare("", PAUSE);
    model[0].log = "STATEMENT:  SELECT 1";
    SIM_RULE(.method = "logs.collect", .times = 1, .reply = "{'policy':'everything'}");
    ASSERT_RUN(EXIT_PASS, "the logs of n1 may hold applications' statements and values");
}
END_TEST

START_TEST(missing_evidence_is_no_pass)
{
    static const char *const methods[] = {"file.list",       "file.read",        "load.stop",
                                          "postgres.tokens", "postgres.amcheck", "postgres.pages"};

    for (size_t i = 0; i < countof(methods); i++) {
        sim_prepare("", PAUSE "checks: { durability: {}, integrity: {} }\n");
        SIM_RULE(.method = methods[i], .status = STATUS_TIMEOUT);
        ck_assert_msg(sim_execute() == EXIT_INCONCLUSIVE, "%s: %s", methods[i], sim_run.reason);
        ck_assert(!sim_run.result.unsupported);
    }
}
END_TEST

START_TEST(a_damaged_page_on_a_standby_fails_the_run)
{
    sim_prepare("", PAUSE "checks: { integrity: { scope: all } }\n");
    SIM_RULE(.method = "postgres.pages", .node = "n3",
             .reply = "{'bad':100, 'problems':['block 7']}");
    ASSERT_RUN(EXIT_FAIL, "100 problems; the first: block 7");
    ASSERT_SENT(1, "postgres.amcheck", "{'params':{'all_databases':true}}");
}
END_TEST

START_TEST(a_damaged_file_of_no_relation_is_a_warning)
{
    sim_prepare("", PAUSE "checks: { integrity: {} }\n");
    SIM_RULE(.method = "postgres.pages", .node = "n3", .reply = "{'orphans':['base/5/99999']}");
    ASSERT_RUN(EXIT_PASS, "n3 has the damaged file base/5/99999");
    ASSERT_SAYS("so remove it");
}
END_TEST

START_TEST(pages_that_were_not_verified_are_named)
{
    sim_prepare("", PAUSE "checks: { integrity: {} }\n");
    SIM_RULE(.method = "postgres.pages", .node = "n1", .status = STATUS_UNSUPPORTED);
    SIM_RULE(.method = "postgres.pages", .node = "n3", .reply = "{'checksums':false}");
    ASSERT_RUN(EXIT_PASS, "not checked: pages on n1; checksums on n3");
    ck_assert_ptr_null(strstr(sim_run.output, "no corruption"));
}
END_TEST

static void expect_repair(const char *log, const char *state, const char *event)
{
    sim_prepare(OBSERVED, SHORT_FAULT);
    model[2].log = log;
    SIM_RULE(.method = "postgres.state", .node = "n3", .phase = "recovery", .reply = state);
    ck_assert_int_eq(sim_execute(), EXIT_FAIL);
    ASSERT_EVENTS(1, "member.error", event);
}

START_TEST(a_member_with_sound_data_is_not_to_be_rebuilt)
{
    expect_repair("", "{'receiver':null, 'awaits_wal':true}",
                  "{'repair':'start or restart its services'}");
    expect_repair("FATAL:  could not connect to the primary server\n", "{'receiver':null}",
                  "{'repair':'correct that'}");
    expect_repair("", "{'receiver':null, 'awaits_wal':false}",
                  "{'repair':'let it catch up from the archive, or speed up its restore_command'}");
    expect_repair("FATAL:  could not connect to the primary server\n",
                  "{'receiver':null, 'awaits_wal':false}", "{'repair':'correct that'}");
    expect_repair("", "{'replay_paused':true}", "{'repair':'resume its replay'}");
    expect_repair("PANIC:  earlier\n",
                  "{'accepting':false, 'error':'FATAL:  the database system is shutting down'}",
                  "{'repair':'end it with `pg_ctl stop -m immediate`, and start it unless its HA "
                  "manager does'}");
}
END_TEST

TEST_MAIN("phases", 60, NULL, sim_remove, a_refused_run_changes_nothing,
          a_fault_that_a_possible_target_cannot_do_is_refused_in_the_preflight,
          a_run_is_unsupported_only_if_all_was_skipped_and_nothing_failed,
          optional_steps_are_skipped_for_what_the_topology_lacks,
          the_preflight_waits_a_few_cycles_for_the_manager,
          only_a_certification_accepts_asynchronous_replication,
          a_baseline_without_writes_says_whether_transactions_ended,
          a_baseline_without_writes_tells_weak_commits_from_failures,
          a_late_answer_is_waited_for_before_the_method, no_method_without_a_healthy_cluster,
          the_probes_of_the_steady_state_must_hold,
          the_status_line_gets_the_state_of_writes_and_the_planned_time,
          a_cluster_that_takes_no_writes_has_not_recovered,
          a_member_that_streams_on_an_old_timeline_is_named,
          an_aborted_run_must_leave_a_healthy_cluster,
          an_aborted_run_awaits_a_demotion_that_follows_the_undo,
          a_completed_run_keeps_its_load_until_the_manager_has_reacted,
          the_time_to_react_counts_from_the_end_of_the_fault,
          a_second_signal_ends_the_wait_for_a_demotion,
          the_load_stops_when_late_answers_hold_up_the_driver_or_the_recovery,
          logs_are_redacted_whatever_the_agent_sends, a_policy_that_does_not_filter_is_named,
          missing_evidence_is_no_pass, a_damaged_page_on_a_standby_fails_the_run,
          a_damaged_file_of_no_relation_is_a_warning, pages_that_were_not_verified_are_named,
          a_member_with_sound_data_is_not_to_be_rebuilt)
