/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What a run counts for in a certificate, and the verdict that follows from all runs. */
#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/verdict.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

/* ---- one run ---- */

static struct entry entry_of(struct run_builder *run)
{
    struct entry entry = {.name = "run"};

    entry_take(arena, &entry, run_result(arena, run));
    run_free(run);
    return entry;
}

static struct run_builder *with_fault(const char *name, struct run_plan plan)
{
    struct run_builder *run = run_standard(&plan);

    json_object_set_new(run_find(run, "fault.injected"), "fault", json_string(name));
    return run;
}

START_TEST(coverage_follows_from_the_effect)
{
    struct run_builder *run = with_fault("memory.oom", (struct run_plan){0});

    ck_assert_uint_eq(entry_of(run_standard(&(struct run_plan){0})).tested, 0);
    ck_assert_uint_eq(entry_of(with_fault("node.crash", (struct run_plan){0})).tested,
                      TESTS_NODE_LOSS);
    ck_assert_uint_eq(entry_of(with_fault("memory.oom", (struct run_plan){0})).tested,
                      CAUSES_OOM_KILL);
    json_object_set_new(json_object_get(run_find(run, "fault.injected"), "effect"), "state",
                        json_string("partial"));
    const struct entry partial = entry_of(run);
    ck_assert_int_eq(partial.state, ENTRY_INCONCLUSIVE);
    ck_assert_uint_eq(partial.tested, 0);
}
END_TEST

START_TEST(a_lost_standby_is_no_node_kill)
{
    struct run_builder *run = with_fault("node.crash", (struct run_plan){0});

    json_object_set_new(run_find(run, "fault.injected"), "node", json_string("n3"));
    ck_assert_uint_eq(parts_tested_by(run_result(arena, run)), 0);
    run_free(run);
}
END_TEST

START_TEST(a_damaged_backup_is_not_noted_as_restored)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_param(run, "restore", "max", 60000);
    run_event_in_time(run, 50, "backup",
                      json_pack("{s:s, s:i, s:s, s:s}", "node", "n1", "took_ms", 0, "first", "",
                                "cluster_backup", "b2"));
    run_event_in_time(run, RUN_END_MS, "restore",
                      json_pack("{s:s, s:{s:s, s:s}}", "node", "c1", "error", "code", "failed",
                                "message", "page checksum errors"));
    const struct entry entry = entry_of(run);
    ck_assert_int_eq(entry.state, ENTRY_FAILED);
    ck_assert_pstr_eq(entry.note, "the base backup b2 did not pass");
}
END_TEST

static struct run_builder *losing_the_last_commit(void)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.level = LEDGER_LOCAL, .promise = "local"});
    uint64_t seq = run_last_before(run, 1, LEDGER_ACKED, RUN_FAULT_MS);

    run_outcome(run, 1, seq)->lsn = run_lsn(RUN_FAULT_MS) + 64;
    run_absent(run, NULL, 1, seq);
    return run;
}

START_TEST(no_promise_allows_a_loss)
{
    struct run_builder *run = losing_the_last_commit();
    const struct entry plain = entry_of(losing_the_last_commit());

    ck_assert_msg(plain.state == ENTRY_PASSED, "%s", plain.reason);
    json_object_set_new(run_find(run, "run.start"), "certifying", json_true());
    const struct entry entry = entry_of(run);
    ck_assert_int_eq(entry.state, ENTRY_FAILED);
    ck_assert_int_eq(entry.lost, 1);
}
END_TEST

/* The events of the recovery and of the checks follow it. Takes `members`. */
static void add_in_method(struct run_builder *run, int64_t at_ms, const char *name, json_t *members)
{
    size_t place = 0;

    while (json_array_get(run->journal, place) != run_find(run, "load.end"))
        place++;
    run_event(run, at_ms, name, members);
    json_array_insert(run->journal, place, run_find(run, name));
    json_array_remove(run->journal, json_array_size(run->journal) - 1);
}

/* A failover of 1.8 s, which passes its limit of 0.5 s at 5.5 s. A death is noticed later. */
static struct run_builder *slow(const char *phase, bool died, int64_t at_ms)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_param(run, "failover-time", "max", 500);
    add_in_method(run, at_ms, "phase", json_pack("{s:s}", "phase", phase));
    add_in_method(run, died ? RUN_END_MS : at_ms, "run.interrupted",
                  json_pack("{s:b}", "died", died));
    run_end_with(run, "aborted", "interrupted");
    return run;
}

START_TEST(an_interruption_hides_no_failure_and_causes_none)
{
    struct run_builder *lossy = slow("method", true, 5400);

    for (int died = 0; died < 2; died++) {
        ck_assert_int_eq(entry_of(slow("method", died, 5400)).state, ENTRY_UNFINISHED);
        ck_assert_int_eq(entry_of(slow("method", died, 6000)).state, ENTRY_FAILED);
    }
    ck_assert_int_eq(entry_of(slow("recovery", true, 5400)).state, ENTRY_UNFINISHED);
    ck_assert_int_eq(entry_of(slow("recovery", false, 5400)).state, ENTRY_FAILED);
    ck_assert_int_eq(entry_of(slow("checks", true, 5400)).state, ENTRY_FAILED);
    run_absent(lossy, NULL, 1, 100);
    ck_assert_int_eq(entry_of(lossy).state, ENTRY_FAILED);
}
END_TEST

static enum entry_state slow_and_stopped_at(int64_t at_ms)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_param(run, "failover-time", "max", 500);
    add_in_method(run, at_ms, "stop-condition",
                  json_pack("{s:s, s:i, s:s}", "probe", "prometheus", "value", 0, "text", "stop"));
    run_end_with(run, "aborted", "stop");
    return entry_of(run).state;
}

/* The scenario's own limit is longer than the promise, and the fault's effect is in doubt. */
static enum entry_state doubtful_under(int promised_ms)
{
    struct run_builder *run = with_fault("node.crash", (struct run_plan){0});
    json_t *topology = json_object_get(run_find(run, "run.start"), "topology");

    json_object_set_new(json_object_get(topology, "promise"), "failover_ms",
                        json_integer(promised_ms));
    json_object_set_new(json_object_get(run_find(run, "fault.injected"), "effect"), "state",
                        json_string("partial"));
    run_param(run, "failover-time", "max", 60000);
    return entry_of(run).state;
}

START_TEST(retry_gets_no_run_that_has_measured_a_failure)
{
    ck_assert_int_eq(slow_and_stopped_at(5400), ENTRY_INCONCLUSIVE);
    ck_assert_int_eq(slow_and_stopped_at(6000), ENTRY_FAILED);
    ck_assert_int_eq(doubtful_under(5000), ENTRY_INCONCLUSIVE);
    ck_assert_int_eq(doubtful_under(1000), ENTRY_FAILED);
}
END_TEST

START_TEST(a_check_that_was_made_in_part_is_noted)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    ck_assert_pstr_eq(entry_of(run_standard(&(struct run_plan){0})).note, NULL);
    json_object_set_new(run_find_where(run, "integrity", "method", "pages"), "omitted",
                        json_pack("[s]", "all but their headers, since data_checksums is off"));
    const struct entry entry = entry_of(run);
    ck_assert_int_eq(entry.state, ENTRY_PASSED);
    ck_assert_pstr_eq(entry.note,
                      "integrity was checked only in part; not checked: checksums on n3");
}
END_TEST

/* ---- parts ---- */

/* The fault is on n1, the primary, whose zone has the first `in_zone` members. */
static struct run_builder *on_role(const char *role, const char *fault, size_t in_zone)
{
    struct run_builder *run = with_fault(fault, (struct run_plan){0});
    json_t *nodes =
        json_object_get(json_object_get(run_find(run, "run.start"), "topology"), "nodes");

    json_object_set_new(json_array_get(json_object_get(run_scenario(run), "method"), 0), "target",
                        json_pack("{s:s}", "role", role));
    for (size_t i = 0; i < json_array_size(nodes); i++)
        json_object_set_new(json_array_get(nodes, i), "zone", json_string(i < in_zone ? "a" : "b"));
    return run;
}

static uint64_t tested_by_kill_of(const char *process)
{
    struct run_builder *run = on_role("proxy", "process.kill", 1);

    json_object_set_new(run_find(run, "fault.injected"), "params",
                        json_pack("{s:s}", "process", process));
    return entry_of(run).tested;
}

static uint64_t tested_by_flaps(const char *fault, bool again)
{
    struct run_builder *run = on_role("primary", fault, 1);
    json_t *second = json_deep_copy(run_find(run, "fault.injected"));

    json_object_set_new(json_array_get(json_object_get(run_scenario(run), "method"), 0), "flap",
                        json_pack("{s:i, s:i, s:f}", "active", 100, "pause", 100, "vary", 0.0));
    if (again)
        add_in_method(run, RUN_FAULT_MS + 200, "fault.injected", second);
    else
        json_decref(second);
    return entry_of(run).tested;
}

START_TEST(a_part_needs_its_failure_and_not_only_its_role)
{
    struct run_builder *slowed = on_role("plain-member", "cpu.burn", 1);

    ck_assert_uint_eq(entry_of(on_role("plain-member", "node.isolate", 1)).tested, TESTS_ZONE);
    ck_assert_uint_eq(entry_of(on_role("plain-member", "cpu.burn", 1)).tested, 0);
    ck_assert_uint_eq(entry_of(on_role("plain-member", "node.isolate", 2)).tested, 0);
    run_param(slowed, "failover-time", "max", 500);
    ck_assert_int_eq(entry_of(slowed).state, ENTRY_FAILED);
    ck_assert_uint_eq(tested_by_kill_of("haproxy"), TESTS_PROXY);
    ck_assert_uint_eq(tested_by_kill_of("etcd"), 0);
    ck_assert_uint_eq(tested_by_flaps("node.isolate", true), TESTS_FLAPPING);
    ck_assert_uint_eq(tested_by_flaps("node.isolate", false), 0);
    ck_assert_uint_eq(tested_by_flaps("cpu.burn", true), 0);
}
END_TEST

START_TEST(a_part_has_the_verdict_of_its_own_checks)
{
    struct run_builder *lossy = with_fault("node.crash", (struct run_plan){0});
    struct run_builder *unrestorable = with_fault("node.crash", (struct run_plan){0});

    run_absent(lossy, NULL, 1, 100);
    const uint64_t passed = parts_passed_by(run_result(arena, lossy));
    ck_assert_uint_eq(passed & (TESTS_ARCHIVE | TESTS_NODE_LOSS), TESTS_ARCHIVE);
    run_free(lossy);
    run_param(unrestorable, "restore", "max", 60000);
    run_event_in_time(unrestorable, RUN_END_MS, "restore",
                      json_pack("{s:s, s:{s:s, s:s}}", "node", "c1", "error", "code", "failed",
                                "message", "page checksum errors"));
    const struct entry entry = entry_of(unrestorable);
    ck_assert_int_eq(entry.state, ENTRY_FAILED);
    ck_assert_uint_eq(entry.tested, TESTS_NODE_LOSS | TESTS_RESTORE);
    ck_assert_uint_eq(entry.passed, TESTS_NODE_LOSS);
}
END_TEST

static enum entry_state stopped_by(const char *probe)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_event_in_time(run, RUN_END_MS, "stop-condition",
                      json_pack("{s:s, s:i, s:s}", "probe", probe, "value", 0, "text", "stop"));
    run_end_with(run, "aborted", "stop");
    return entry_of(run).state;
}

START_TEST(writes_that_never_return_are_a_failure)
{
    ck_assert_int_eq(stopped_by("writes.available"), ENTRY_FAILED);
    ck_assert_int_eq(stopped_by("prometheus"), ENTRY_INCONCLUSIVE);
}
END_TEST

START_TEST(only_a_refusal_of_the_scenario_is_final)
{
    struct run_builder *unhealthy = run_standard(&(struct run_plan){0});
    struct run_builder *forbidden = run_standard(&(struct run_plan){0});

    run_end_with(unhealthy, "refused", "n2 is down");
    ck_assert_int_eq(entry_of(unhealthy).state, ENTRY_UNFINISHED);
    run_end_with(forbidden, "refused", "the policy forbids it");
    json_object_set_new(run_find(forbidden, "run.end"), "unsupported", json_true());
    ck_assert_int_eq(entry_of(forbidden).state, ENTRY_UNSUPPORTED);
}
END_TEST

/* ---- all runs ---- */

enum {
    SWAP,
    OOM,
    MULTIXACT,
    STORM,
    NODE,
    ARCHIVE,
    WORST,
    FAILURE,
    STALL,
    HUNG,
    FLUSHES,
    WAL,
    BACKUP,
    ZONE,
    LOST,
    FLAPPING,
    PROXY,
    EXTRA
};

/* A scenario for each part, and all have passed. */
static struct entries complete(void)
{
    struct entries entries = {.items = arena_array(arena, EXTRA + 1, sizeof *entries.items)};

    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        entries.items[entries.count++] = (struct entry){.name = part->name,
                                                        .optional = true,
                                                        .aims = part->conditions,
                                                        .tested = part->conditions,
                                                        .state = ENTRY_PASSED};
    return entries;
}

static void undecide(struct entry *entry, enum entry_state state)
{
    entry->state = state;
    entry->tested = 0;
    entry->reason = "the cause";
}

static const json_t *expect(const struct entries *entries, const char *verdict, const char *reason)
{
    const json_t *json = json_own(arena, verdict_json(arena, entries));

    ck_assert_msg(strcmp(json_text(json, "verdict", ""), verdict) == 0, "%s",
                  json_text(json, "reason", ""));
    expect_words(json_text(json, "reason", ""), reason);
    return json_array_get(json_object_get(json, "not_tested"), 0);
}

static enum status waive(struct entries *entries, const char *text)
{
    entries->waivers.by = "dba@host";
    return waivers_parse(arena, text, &entries->waivers, NULL);
}

static const char *cause_of_gap(const struct entries *entries, const char *name)
{
    const json_t *gap = expect(entries, "PASS", "passed");

    ck_assert_str_eq(json_text(gap, "name", ""), name);
    return json_text(gap, "cause", "");
}

START_TEST(an_untested_part_needs_without)
{
    struct entries entries = complete();

    ck_assert_ptr_null(expect(&entries, "PASS", "scenarios passed"));
    undecide(&entries.items[SWAP], ENTRY_UNSUPPORTED);
    expect(&entries, "INCOMPLETE", "not tested: swap");
    ck_assert_int_eq(waive(&entries, "oom"), STATUS_OK);
    expect(&entries, "INCOMPLETE", "not tested: swap");
    ck_assert_int_eq(waive(&entries, "archive,swap"), STATUS_OK);
    const json_t *gap = expect(&entries, "PASS", "passed");
    ck_assert_str_eq(json_text(gap, "cause", ""), "waived");
    ck_assert_str_eq(json_text(gap, "reason", ""), "swap: the cause");
    ck_assert_int_eq(waive(&entries, "swap,"), STATUS_USAGE);
}
END_TEST

START_TEST(the_worst_moment_is_required_only_by_a_profile_that_has_it)
{
    struct entries entries = complete();

    entries.items[WORST].tested = entries.items[WORST].aims = TESTS_WORST_LOSS;
    expect(&entries, "INCOMPLETE", "not tested: worst-moment");
    undecide(&entries.items[WORST], ENTRY_UNSUPPORTED);
    expect(&entries, "INCOMPLETE", "not tested: worst-moment");
    entries.count = WORST;
    ck_assert_str_eq(cause_of_gap(&entries, "worst-moment"), "outside-profile");
}
END_TEST

START_TEST(some_parts_are_required_only_where_possible)
{
    struct entries entries = complete();

    undecide(&entries.items[WAL], ENTRY_UNSUPPORTED);
    undecide(&entries.items[BACKUP], ENTRY_UNSUPPORTED);
    ck_assert_str_eq(cause_of_gap(&entries, "wal-drive"), "optional");
    undecide(&entries.items[WAL], ENTRY_INCONCLUSIVE);
    expect(&entries, "INCOMPLETE", "not tested: wal-drive");
    ck_assert_int_eq(waive(&entries, "drive-failure"), STATUS_OK);
    ck_assert_str_eq(cause_of_gap(&entries, "wal-drive"), "waived");
    entries.count = WAL;
    expect(&entries, "PASS", "scenarios passed");
}
END_TEST

START_TEST(an_archive_without_a_restore_is_untested)
{
    struct entries entries = complete();

    entries.items[ARCHIVE].tested = TESTS_ARCHIVE;
    expect(&entries, "INCOMPLETE", "not tested: archive");
}
END_TEST

START_TEST(another_scenario_replaces_only_an_unsupported_one)
{
    struct entries entries = complete();
    struct entry *second = &entries.items[entries.count++];

    *second = entries.items[NODE];
    undecide(second, ENTRY_UNSUPPORTED);
    ck_assert_str_eq(json_text(expect(&entries, "PASS", "17 scenarios passed"), "kind", ""),
                     "scenario");
    second->state = ENTRY_INCONCLUSIVE;
    expect(&entries, "INCOMPLETE", "not tested: node-kill");
    second->aims = 0;
    second->name = "extra";
    expect(&entries, "INCOMPLETE", "not tested: extra");
}
END_TEST

START_TEST(a_failure_outranks_all)
{
    struct entries entries = complete();

    undecide(&entries.items[SWAP], ENTRY_UNSUPPORTED);
    entries.asynchronous = "the setting";
    expect(&entries, "FAIL", "asynchronous");
    entries.asynchronous = NULL;
    entries.items[OOM].state = ENTRY_FAILED;
    entries.items[OOM].reason = "too slow";
    entries.waivers.conditions = ~0U;
    expect(&entries, "FAIL", "oom: too slow");
}
END_TEST

START_TEST(the_reason_is_the_worst_failure)
{
    struct run_builder *stuck = run_standard(&(struct run_plan){0});
    struct entries entries = complete();

    run_event_in_time(
        stuck, RUN_END_MS, "recovery.timeout",
        json_pack("{s:i, s:[], s:s, s:s}", "ms", 9, "missing", "text", "", "whose", ""));
    entries.items[SWAP] = (struct entry){.name = "first", .state = ENTRY_FAILED, .reason = "p99"};
    entries.items[OOM] = entry_of(slow("checks", false, 6000));
    expect(&entries, "FAIL", "run: failover-time");
    entries.items[entries.count - 1] = entry_of(stuck);
    expect(&entries, "FAIL", "run: recovery");
}
END_TEST

static const char *part_verdict(const struct entries *entries, size_t part)
{
    const json_t *parts = json_object_get(json_own(arena, verdict_json(arena, entries)), "parts");

    return json_text(json_array_get(parts, part), "verdict", "");
}

START_TEST(a_failed_run_can_pass_a_part)
{
    struct entries entries = complete();

    entries.items[ARCHIVE].state = ENTRY_FAILED;
    entries.items[ARCHIVE].reason = "lost commits";
    ck_assert_str_eq(part_verdict(&entries, ARCHIVE), "fail");
    entries.items[ARCHIVE].passed = entries.items[ARCHIVE].tested;
    ck_assert_str_eq(part_verdict(&entries, ARCHIVE), "pass");
    expect(&entries, "FAIL", "archive: lost commits");
}
END_TEST

START_TEST(every_error_about_the_cluster_fails_it)
{
    struct entries entries = complete();

    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++) {
            struct audit_finding finding = {.rule = rule, .checked = true, .text = "the finding"};
            bool fails = audit_is_cluster_error(&finding);

            entries.findings = (struct audit_findings){1, &finding};
            expect(&entries, fails ? "FAIL" : "PASS", fails ? "the finding" : "passed");
            finding.checked = false;
            expect(&entries, "PASS", "passed");
        }
}
END_TEST

START_TEST(nothing_run_is_no_pass)
{
    struct entries entries = complete();

    EACH (entry, entries)
        undecide(entry, ENTRY_LEFT_OUT);
    entries.waivers.conditions = ~0U;
    expect(&entries, "INCOMPLETE", "no scenario was run");
}
END_TEST

/* ---- the cluster ---- */

START_TEST(changes_are_told_from_what_is_unknown)
{
    const json_t *before = json_own(
        arena, json_loads("{\"nodes\": {\"n1\": {\"host\": {\"kernel\": \"6.1\"}}, \"n10\": "
                          "{\"host\": {\"kernel\": \"6.1\"}}, \"n2\": {\"a\": 1}}}",
                          0, NULL));
    const json_t *now = json_own(
        arena,
        json_loads(
            "{\"nodes\": {\"n1\": {\"host\": null}, \"n10\": {\"host\": {\"kernel\": \"6.2\"}}}}",
            0, NULL));
    const struct description_changes changes =
        description_compare(arena, (struct values){before}, (struct values){now});

    ck_assert_str_eq(description_list(arena, changes.changed),
                     "node n2 was removed; nodes.n10.host.kernel: 6.1 -> 6.2");
    ck_assert_str_eq(description_list(arena, changes.unknown), "nodes.n1.host");
    ck_assert_uint_eq(
        description_compare(arena, (struct values){before}, (struct values){before}).changed.count,
        0);
}
END_TEST

START_TEST(the_summary_has_no_control_characters)
{
    OWNED_BUFFER struct buffer text = BUFFER(4096);
    const struct certified_scenario scenario = {
        .name = "b\x1b[2J", .verdict = TEST_FAIL, .reason = "c\x1b[2J"};
    const struct certificate certificate = {.verdict = CERTIFIED_FAIL,
                                            .reason = "a\x1b[2J",
                                            .started = "",
                                            .ordeal = "",
                                            .expires = "",
                                            .cluster.name = "",
                                            .profile.name = "",
                                            .scenarios = {1, &scenario}};

    certificate_text(&certificate, &text);
    ck_assert_ptr_null(strchr(buffer_text(&text), '\x1b'));
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), "c [2J"));
}
END_TEST

TEST_MAIN("certificate verdict", 120, setup, teardown, coverage_follows_from_the_effect,
          a_lost_standby_is_no_node_kill, a_damaged_backup_is_not_noted_as_restored,
          no_promise_allows_a_loss, an_interruption_hides_no_failure_and_causes_none,
          writes_that_never_return_are_a_failure, only_a_refusal_of_the_scenario_is_final,
          an_untested_part_needs_without,
          the_worst_moment_is_required_only_by_a_profile_that_has_it,
          some_parts_are_required_only_where_possible, an_archive_without_a_restore_is_untested,
          another_scenario_replaces_only_an_unsupported_one, a_failure_outranks_all,
          the_reason_is_the_worst_failure, retry_gets_no_run_that_has_measured_a_failure,
          a_check_that_was_made_in_part_is_noted, a_part_needs_its_failure_and_not_only_its_role,
          a_part_has_the_verdict_of_its_own_checks, a_failed_run_can_pass_a_part,
          every_error_about_the_cluster_fails_it, nothing_run_is_no_pass,
          changes_are_told_from_what_is_unknown, the_summary_has_no_control_characters)
