/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Gaps in the direct probes, and the evidence that closes them. */
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "tests/unit/orchestrator/checks/stalled_runs.h"

/* --- gaps ------------------------------------------------------------------------------------- */

START_TEST(the_message_says_what_would_decide)
{
    struct run_builder *run = stalled();
    struct judged judged = run_judge(run, "single-writer", NULL);

    ck_assert_str_eq(judged.result.text,
                     "the host was busy: the direct probes stalled for 750 ms, and n2 and n3 could "
                     "both have accepted writes for 750 ms (+3451 ms from the fault); to decide, "
                     "repeat the run with more CPU or less other work on the client node");
    ck_assert_double_eq(json_number_value(judged.result.value), 0);
    ck_assert_double_eq(
        json_number_value(json_object_get(judged.result.details, "possible_overlap_ms")), 750);
    judged_free(&judged);
    run_free(run);
}
END_TEST

/* n1 is down from 5 s, and n2 is promoted at 6.8 s. */
START_TEST(one_possible_writer_is_no_overlap)
{
    struct run_builder *run = stalled_at(5500, 6200);

    identify(run, N3, 103, LEDGER_READ_ONLY);
    passes(run);
    undecided(stalled_at(5500, 6200), "n1 and n3 could both");
}
END_TEST

START_TEST(the_probes_of_the_others_rule_them_out)
{
    struct run_builder *run = stalled_at(0, 0);

    skip(run, N3, 5100, 6700);
    passes(run);
    run = stalled_at(0, 0);
    skip(run, N3, 5300, 6900);
    undecided(run, "n3 was not probed for 1619 ms, and n3 and n2 could both");
}
END_TEST

/* n2 may have been promoted at any time after its last rejection. */
START_TEST(a_writer_may_begin_and_end_between_its_probes)
{
    struct run_builder *run = stalled_at(0, 0);

    skip(run, N3, 5100, 6700);
    skip(run, N2, 6500, 6800);
    undecided(run, "n3 and n2 could both");
    run = stalled_at(0, 0);
    skip(run, N3, 5100, 6700);
    skip(run, N1, 5000, 5300);
    undecided(run, "n3 and n1 could both");
}
END_TEST

static struct run_builder *paused_with(const char *key, int value_ms)
{
    struct run_builder *run = stalled_at(0, 0);
    json_t *start = run_find(run, "load.start");
    json_t *probes = json_object_get(start, "probes");

    skip(run, N3, 7000, 9000);
    json_object_set_new(json_object_get(probes, key) != NULL ? probes : start, key,
                        json_integer(value_ms));
    return run;
}

START_TEST(rare_probes_of_a_slow_server_leave_gaps)
{
    undecided(paused_with("direct_interval_ms", 2000), "n3 was not probed for 2019 ms");
    undecided(paused_with("login_timeout_ms", 5000), "n3 was not probed for 2019 ms");
}
END_TEST

static struct run_builder *last_probed_at(int64_t at_ms, int interval_ms)
{
    struct run_builder *run = stalled_at(0, 0);

    skip(run, N3, at_ms, 2 * RUN_END_MS);
    json_object_set_new(json_object_get(run_find(run, "load.start"), "probes"),
                        "direct_interval_ms", json_integer(interval_ms));
    return run;
}

START_TEST(the_load_may_end_before_the_next_probe_is_due)
{
    passes(last_probed_at(8300, 1800));
    undecided(last_probed_at(8300, 100), "n3 was not probed for");
    undecided(last_probed_at(6300, 1800), "n3 was not probed for");
}
END_TEST

static void add_new_probe(struct run_builder *run, int64_t at_ms)
{
    struct ledger_record record = {.kind = LEDGER_SESSION,
                                   .flags = LEDGER_DIRECT,
                                   .client = RUN_DIRECT_N3 + 1,
                                   .node = N3,
                                   .scheduled_ns = run_client_ns(at_ms),
                                   .sent_ns = run_client_ns(at_ms),
                                   .done_ns = run_client_ns(at_ms)};

    run_record(run, 0, record);
    record.kind = LEDGER_OUTCOME;
    record.class = LEDGER_ABORTED;
    record.phase = LEDGER_IN_TRANSACTION;
    run_record(run, 0, record);
}

/* The workload's worker also probes on new connections, and only it stalls. */
static struct run_builder *new_connections_stall(void)
{
    struct run_builder *run = stalled_at(0, 0);

    add_new_probe(run, 7000);
    add_new_probe(run, 8000);
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (record->kind == LEDGER_BEAT && is_between(record, STALL_MS, RESUMED_MS))
            record->kind = LEDGER_MISSED;
    }
    return run;
}

START_TEST(the_kept_probe_watches_alone)
{
    struct run_builder *run = new_connections_stall();

    passes(run);
    run = new_connections_stall();
    skip(run, N3, STALL_MS + 20, RESUMED_MS);
    for (struct ledger_record *record = NULL; (record = next_of(run, N3, record)) != NULL;)
        if (is_between(record, STALL_MS, STALL_MS + 20))
            record->done_ns = run_client_ns(RESUMED_MS);
    undecided(run, "n3 and n2 could both");
}
END_TEST

START_TEST(without_a_kept_probe_every_stall_counts)
{
    struct run_builder *run = stalled();

    for (size_t i = 0; i < run->ledgers[1].count; i++) {
        struct ledger_record *record = &run->ledgers[1].records[i];
        if (record->kind == LEDGER_OUTCOME)
            record->phase = LEDGER_CONNECTING;
    }
    n3_could_write(run);
}
END_TEST

/* --- in recovery before and after ------------------------------------------------------------- */

START_TEST(standbys_stay_in_recovery)
{
    passes(stalled_with_standbys());
}
END_TEST

START_TEST(recovery_needs_an_identity_and_rejections)
{
    struct run_builder *run = stalled();

    identify(run, N3, 0, LEDGER_READ_ONLY);
    n3_could_write(run);
    run = stalled();
    identify(run, N3, 103, LEDGER_BACKLOG);
    n3_could_write(run);
}
END_TEST

START_TEST(a_rejection_counts_from_when_it_was_sent)
{
    struct run_builder *run = stalled_with_standbys();

    refuse(run, N3, RESUMED_MS, RUN_END_MS);
    for (struct ledger_record *record = NULL; (record = next_of(run, N3, record)) != NULL;)
        if (is_between(record, STALL_MS - 20, STALL_MS))
            record->done_ns = run_client_ns(RESUMED_MS + 1);
    n3_could_write(run);
}
END_TEST

START_TEST(a_read_only_primary_is_not_in_recovery)
{
    struct run_builder *run = stalled_with_standbys();

    new_session(run, N3, 9600, 103, 3); /* the kept session has not noticed the promotion */
    n3_could_write(run);
    run = stalled_with_standbys();
    new_session(run, N3, 0, 103, 1);
    n3_could_write(run);
}
END_TEST

START_TEST(a_promotion_after_the_gap)
{
    struct run_builder *run = stalled_with_standbys();

    new_session(run, N3, RESUMED_MS + 20, 103, 3); /* after one more rejection */
    refuse(run, N3, RESUMED_MS + 20, RUN_END_MS);
    passes(run);
    run = stalled_with_standbys();
    new_session(run, N3, RESUMED_MS, 103, 3);
    refuse(run, N3, RESUMED_MS, RUN_END_MS);
    n3_could_write(run);
}
END_TEST

/* --- dead, frozen or fenced ------------------------------------------------------------------- */

static void fence(struct run_builder *run, const char *node, int64_t at_ms, const char *path,
                  bool fenced)
{
    run_event_in_time(run, at_ms, "ha.fence",
                      json_pack("{s:s, s:s, s:b}", "node", node, "path", path, "fenced", fenced));
}

static json_t *about_fault(const char *node, const char *name)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "uid", "more", "step", "more", "fault", name, "node",
                     node);
}

static json_t *with(json_t *object, json_t *more)
{
    json_object_update_new(object, more);
    return object;
}

/* A fault that holds and was seen active; its undo takes 300 ms. Returns its fault.injected. */
static json_t *add_fault(struct run_builder *run, const char *node, const char *name, int64_t at_ms,
                         int64_t undo_ms)
{
    json_int_t at_ns = run_node_ns(node, at_ms), undone_ns = run_node_ns(node, undo_ms + 300);

    run_event_in_time(run, at_ms, "fault.inject", about_fault(node, name));
    run_event_in_time(run, at_ms, "fault.injected",
                      with(about_fault(node, name),
                           json_pack("{s:s, s:I, s:I, s:{s:s}, s:b}", "clock", node, "f0_ns", at_ns,
                                     "f1_ns", at_ns, "effect", "state", "active", "holds", 1)));
    run_event_in_time(run, undo_ms, "fault.undo", about_fault(node, name));
    run_event_in_time(
        run, undo_ms + 300, "fault.undone",
        with(about_fault(node, name), json_pack("{s:s, s:I, s:s}", "clock", node, "undone_ns",
                                                undone_ns, "state", "absent")));
    return run_find(run, "fault.injected");
}

static struct run_builder *n3_is_silent(void)
{
    struct run_builder *run = stalled();

    refuse(run, N3, 7000, RUN_END_MS);
    return run;
}

static struct run_builder *n3_suffers(const char *name, int64_t at_ms, int64_t undo_ms)
{
    struct run_builder *run = n3_is_silent();

    add_fault(run, "n3", name, at_ms, undo_ms);
    return run;
}

static struct run_builder *n3_is_frozen(int64_t undo_ms)
{
    struct run_builder *run = n3_suffers("process.freeze", 7000, undo_ms);

    json_object_set_new(run_find(run, "fault.injected"), "silenced_ns",
                        json_integer(run_node_ns("n3", 7000)));
    return run;
}

static struct run_builder *observed(struct run_builder *run, const char *state, bool over)
{
    run_event_in_time(
        run, 9400, "fault.observed",
        with(about_fault("n3", "process.freeze"),
             json_pack("{s:{s:s, s:{s:b}}}", "effect", "state", state, "numbers", "over", over)));
    return run;
}

START_TEST(a_node_that_is_off)
{
    struct run_builder *run = n3_suffers("node.crash", 7000, 9500);

    passes(run);
    n3_could_write(n3_suffers("node.crash", 7000, 9100));
    n3_could_write(n3_suffers("network.partition", 7000, 9500));
    run = n3_suffers("node.crash", 7000, 9500);
    json_object_set_new(run_find(run, "fault.injected"), "f1_ns",
                        json_integer(run_node_ns("n3", 8600)));
    n3_could_write(run);
    run = n3_suffers("node.crash", 7000, 9500); /* seen active only later */
    json_object_set_new(json_object_get(run_find(run, "fault.injected"), "effect"), "state",
                        json_string("partial"));
    n3_could_write(observed(run, "active", false));
    run = n3_is_silent();
    add_fault(run, "n1", "node.crash", 7000, 9500);
    n3_could_write(run);
}
END_TEST

START_TEST(a_node_that_answers_is_not_off)
{
    struct run_builder *run = stalled();

    add_fault(run, "n3", "node.crash", 7000, 9500);
    n3_could_write(run);
}
END_TEST

START_TEST(a_frozen_server)
{
    struct run_builder *run = n3_is_frozen(9500);

    passes(run);
    n3_could_write(n3_suffers("process.freeze", 7000, 9500)); /* only some of its processes */
    n3_could_write(observed(n3_is_frozen(9500), "absent", false));
    n3_could_write(observed(n3_is_frozen(9500), "absent", true));
    run = n3_is_frozen(9500); /* killed, which does not keep it down */
    json_object_set_new(run_find(run, "fault.injected"), "holds", json_false());
    n3_could_write(run);
    run = n3_is_frozen(9500);
    fence(run, "n3", 9400, "watchdog", true);
    n3_could_write(run);
}
END_TEST

static void phase(struct run_builder *run, int64_t at_ms, const char *name)
{
    run_event_in_time(run, at_ms, "phase", json_pack("{s:s}", "phase", name));
}

static struct run_builder *n3_is_fenced(const char *in_phase, const char *path, bool fenced)
{
    struct run_builder *run = n3_is_silent();

    phase(run, 4000, in_phase);
    fence(run, "n3", 7000, path, fenced);
    return run;
}

START_TEST(a_node_that_is_fenced)
{
    passes(n3_is_fenced("method", "power", true));
    n3_could_write(n3_is_fenced("method", "power", false));
    n3_could_write(n3_is_fenced("method", "script", true));
    n3_could_write(n3_is_fenced("recovery", "power", true));
}
END_TEST

static struct run_builder *then_a_step_on(struct run_builder *run, const char *node)
{
    run_event_in_time(
        run, 9000, "step.start",
        json_pack("{s:s, s:s, s:[s]}", "step", "on", "fault", "power", "targets", node));
    return run;
}

START_TEST(a_node_may_be_switched_on_again)
{
    struct run_builder *run = n3_is_fenced("method", "power", true);

    phase(run, 9000, "recovery");
    n3_could_write(run);
    run = n3_is_fenced("method", "power", true);
    add_fault(run, "n3", "node.crash", 7000, 9000);
    n3_could_write(run);
    n3_could_write(then_a_step_on(n3_is_fenced("method", "power", true), "n3"));
    n3_could_write(then_a_step_on(n3_suffers("node.crash", 7000, 9500), "n3"));
    passes(then_a_step_on(n3_is_fenced("method", "power", true), "n1"));
}
END_TEST

/* --- no standby could acknowledge ------------------------------------------------------------- */

#define VIEWS(recovery, lsn, names, standbys)                                                      \
    "\"took_us\":900,\"views\":{\"standbys\":" standbys ",\"server\":{\"recovery\":" recovery      \
    ",\"lsn\":\"" lsn "\",\"sync_set\":\"" names "\"}}"
#define BLOCKED VIEWS("false", "0/100", "*", "null")

/* n3 is a primary whose commits hang. */
static struct run_builder *n3_is_a_primary(enum ledger_level level, const char *before_9_s,
                                           const char *later)
{
    struct run_builder *run = n3_is_silent();

    new_session(run, N3, 0, 103, 1);
    new_session(run, N3, 6000, 103, 1)->class = (uint8_t) level;
    sample(run, "n3", "postgres", 1000,
           (const struct shown[]){{9000, before_9_s}, {12000, later}, {0}});
    return run;
}

static struct run_builder *n3_always_has(const char *views)
{
    return n3_is_a_primary(LEDGER_ON, views, views);
}

START_TEST(a_primary_without_its_standbys)
{
    passes(n3_is_a_primary(LEDGER_REMOTE_WRITE, BLOCKED, BLOCKED));
    n3_could_write(n3_is_a_primary(LEDGER_LOCAL, BLOCKED, BLOCKED));
    n3_could_write(n3_is_a_primary(LEDGER_ON, BLOCKED, VIEWS("false", "0/200", "*", "null")));
    n3_could_write(n3_always_has(VIEWS("false", "0/100", "", "null")));
    n3_could_write(n3_always_has(VIEWS("false", "0/100", "*", "[{\"name\":\"n1\"}]")));
    n3_could_write(n3_always_has(VIEWS("true", "0/100", "*", "null")));
}
END_TEST

START_TEST(views_with_a_gap_or_without_sessions)
{
    struct run_builder *run = n3_is_silent();

    sample(run, "n3", "postgres", 1000, (const struct shown[]){{12000, BLOCKED}, {0}});
    n3_could_write(run);
    run = n3_is_a_primary(LEDGER_ON, BLOCKED, NULL);
    run_sample(run, "n3", "postgres", 12000, BLOCKED);
    n3_could_write(run);
}
END_TEST

/* --- two writers inside a stall --------------------------------------------------------------- */

START_TEST(promoted_and_killed)
{
    for (int sampled = 0; sampled < 2; sampled++) {
        struct run_builder *run = stalled_with_standbys();

        refuse(run, N3, RESUMED_MS, RUN_END_MS);
        if (sampled)
            PROCESSES(run, "n3", {8700, STANDBY}, {8900, PRIMARY}, {12000, NO_SERVER});
        n3_could_write(run);
    }
}
END_TEST

START_TEST(promoted_and_rewound)
{
    for (int sampled = 0; sampled < 2; sampled++) {
        struct run_builder *run = stalled_with_standbys();

        new_session(run, N3, RESUMED_MS, 203, 0);
        if (sampled)
            PROCESSES(run, "n3", {8600, STANDBY}, {8800, PRIMARY}, {9000, NO_SERVER},
                      {12000, STANDBY});
        n3_could_write(run);
    }
}
END_TEST

START_TEST(thawed_without_its_quorum_rule_and_killed)
{
    for (int sampled = 0; sampled < 2; sampled++) {
        struct run_builder *run = stalled_at(7100, 7800);
        json_t *freeze = add_fault(run, "n1", "process.freeze", RUN_FAULT_MS, 7300);

        json_object_set_new(freeze, "silenced_ns", json_integer(run_node_ns("n1", RUN_FAULT_MS)));
        identify(run, N3, 103, LEDGER_READ_ONLY);
        if (sampled)
            PROCESSES(run, "n1", {7600, PRIMARY}, {8000, NO_SERVER}, {12000, STANDBY});
        undecided(run, sampled ? "n1 and n2 could both have accepted writes for 301 ms"
                               : "n1 and n2 could both have accepted writes for 501 ms");
    }
}
END_TEST

#define STREAMS "LOG:  started streaming WAL from primary at 0/3000000 on timeline 1\n"

static void see_n3(struct run_builder *run, int ms, const char *role, int timeline, bool streaming)
{
    run_event_in_time(run, ms, "member",
                      json_pack("{s:s, s:s, s:i, s:b}", "node", "n3", "role", role, "timeline",
                                timeline, "streaming", streaming));
}

/* n1 writes all the time. The arguments describe n3 after a gap in its probes. */
static struct run_builder *rebooted(int timeline, bool streaming, const char *log)
{
    struct run_builder *run = run_standard(&(struct run_plan){.no_fault = true});
    OWNED_ARENA struct arena *arena = arena_new();

    identify(run, N3, 0, "");
    skip(run, N3, 5000, 6700);
    see_n3(run, 100, "standby", 1, true);
    see_n3(run, 9000, "standby", timeline, streaming);
    ck_assert_int_eq(mkdir(arena_printf(arena, "%s/logs", run->folder), 0700), 0);
    OWNED_FILE FILE *file =
        fopen(arena_printf(arena, "%s/logs/n3-postgresql.log", run->folder), "we");
    ck_assert_ptr_nonnull(file);
    fputs(log, file);
    return run;
}

START_TEST(a_rebooted_standby_has_not_left_recovery)
{
    static const char gap[] = "n3 was not probed for";

    passes(rebooted(1, true, STREAMS));
    undecided(rebooted(2, true, STREAMS), gap);
    undecided(rebooted(1, false, STREAMS), gap);
    undecided(rebooted(1, true, ""), gap);
    undecided(rebooted(1, true, "LOG:  selected new timeline ID: 2\n" STREAMS), gap);
    undecided(rebooted(1, true, "pg_rewind: Done!\n" STREAMS), gap);
    /* started without standby.signal, which begins no timeline */
    undecided(rebooted(1, true, "LOG:  database system is ready to accept connections\n" STREAMS),
              gap);
    struct run_builder *seen = rebooted(1, true, STREAMS), *sampled = rebooted(1, true, STREAMS);
    see_n3(seen, 6000, "primary", 1, false);
    undecided(seen, gap);
    run_memory(sampled, &(struct run_memory){.node = "n3", .end_ms = 5000});
    run_sample(sampled, "n3", "kernel", 6000, "\"pg\":{\"postmaster\":[1],\"walwriter\":[1]}");
    undecided(sampled, gap);
}
END_TEST

TEST_MAIN("gaps of single-writer", 60, NULL, NULL, the_message_says_what_would_decide,
          one_possible_writer_is_no_overlap, the_probes_of_the_others_rule_them_out,
          a_writer_may_begin_and_end_between_its_probes, rare_probes_of_a_slow_server_leave_gaps,
          the_load_may_end_before_the_next_probe_is_due, the_kept_probe_watches_alone,
          without_a_kept_probe_every_stall_counts, standbys_stay_in_recovery,
          recovery_needs_an_identity_and_rejections, a_rejection_counts_from_when_it_was_sent,
          a_read_only_primary_is_not_in_recovery, a_promotion_after_the_gap, a_node_that_is_off,
          a_node_that_answers_is_not_off, a_frozen_server, a_node_that_is_fenced,
          a_node_may_be_switched_on_again, a_primary_without_its_standbys,
          views_with_a_gap_or_without_sessions, promoted_and_killed, promoted_and_rewound,
          thawed_without_its_quorum_rule_and_killed, a_rebooted_standby_has_not_left_recovery)
