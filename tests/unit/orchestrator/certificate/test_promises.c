/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What a certificate says of each promise, and what its first page shows. */
#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/figure_text.h"
#include "orchestrator/certificate/first_page.h"
#include "orchestrator/certificate/promises.h"
#include "orchestrator/certificate/warnings.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { SCENARIOS = 6, ALL_PROMISES = (1 << PROMISE_KINDS) - 1 };

static struct arena *arena;
static struct entry items[SCENARIOS];
static struct entries entries;
static struct run_promise promise;

static void setup(void)
{
    arena = arena_new();
    promise = (struct run_promise){.durability = PROMISE_QUORUM, .failover_ms = 30000};
    items[0] = (struct entry){.name = "kill", .state = ENTRY_PASSED, .tested = ~0U};
    items[0].promises[PROMISED_DURABILITY] =
        (struct promise_figure){OUTCOME_KEPT, KNOWN(0), 0, false};
    items[0].promises[PROMISED_FAILOVER] =
        (struct promise_figure){OUTCOME_KEPT, KNOWN(28251), 323, false};
    entries =
        (struct entries){.count = 1, .items = items, .promise = &promise, .waivers.by = "dba@host"};
}

static void teardown(void)
{
    arena_free(arena);
}

static const struct certified_promise *row(const char *name)
{
    const struct promise_rows rows = promise_rows(arena, &entries);

    EACH (one, rows)
        if (strcmp(one->name, name) == 0)
            return one;
    ck_abort_msg("there is no row %s", name);
    return rows.items;
}

static const json_t *expect(const char *verdict, const char *reason)
{
    const json_t *json = json_own(arena, verdict_json(arena, &entries));

    ck_assert_str_eq(json_text(json, "verdict", ""), verdict);
    expect_words(json_text(json, "reason", ""), reason);
    return json;
}

START_TEST(an_untested_promise_needs_its_own_waiver)
{
    promise.logins_per_second = (struct opt_real){50, true};
    expect("PASS", "passed");
    ck_assert_int_eq(row("logins")->cause, GAP_OUTSIDE);
    ck_assert_str_eq(row("failover")->text, "28.3 s in kill");

    items[entries.count++] = (struct entry){.name = "storm",
                                            .state = ENTRY_LEFT_OUT,
                                            .reason = "left out",
                                            .promise_aims = 1 << PROMISED_LOGINS};
    expect("INCOMPLETE", "not tested: the promise logins");
    ck_assert_str_eq(row("logins")->text, "storm would test it (left out)");

    ck_assert_int_eq(waivers_parse(arena, "failover , logins= a=b, c", &entries.waivers, NULL),
                     STATUS_OK);
    const json_t *waivers = json_object_get(expect("PASS", "passed"), "waivers");
    ck_assert_uint_eq(json_array_size(waivers), 1);
    ck_assert_str_eq(json_text(json_array_get(waivers, 0), "by", ""), "dba@host");
    ck_assert_str_eq(json_text(json_array_get(waivers, 0), "reason", ""), "a=b, c");

    items[0].promises[PROMISED_LOGINS] =
        (struct promise_figure){OUTCOME_BROKEN, KNOWN(12), 0, false};
    expect("FAIL", "promise.logins is broken: 12/s in kill");
}
END_TEST

START_TEST(the_outage_of_the_archive_needs_a_stated_rate)
{
    const struct wal_time full = {.seconds = KNOWN(9000), .text = "2.5 h"};

    promise.archive_outage_ms = (struct opt_int){7200000, true};
    entries.wal_times = &(struct wal_times){.volume_full = &full};
    expect("INCOMPLETE", "the promise archive-outage");
    expect_words(row("archive-outage")->text, "load.wal-rate");
    entries.wal_rate_is_stated = true;
    expect("PASS", "passed");
    ck_assert_int_eq(row("archive-outage")->verdict, PROMISE_KEPT);
}
END_TEST

static struct entry random_entry(unsigned *seed)
{
    static const enum entry_state states[] = {ENTRY_UNSUPPORTED, ENTRY_INCONCLUSIVE, ENTRY_PASSED,
                                              ENTRY_FAILED, ENTRY_NOT_RUN};
    struct entry entry = {.name = "one", .reason = "why"};

    entry.state = states[rand_r(seed) % 5];
    entry.promise_aims = (unsigned) rand_r(seed) & ALL_PROMISES;
    for (size_t kind = 0; entry_has_decided(&entry) && kind < PROMISE_KINDS; kind++)
        entry.promises[kind].outcome = (enum promise_outcome)(
            rand_r(seed) % (entry.state == ENTRY_FAILED ? OUTCOME_BROKEN + 1 : OUTCOME_BROKEN));
    return entry;
}

/* A failed run cannot be left out: it stays in its directory whatever --without says. */
START_TEST(leaving_out_a_scenario_never_keeps_a_promise)
{
    const char *given = getenv("SEED");
    unsigned seed = given != NULL ? (unsigned) strtoul(given, NULL, 10) : 1;
    size_t lost = 0;

    promise.logins_per_second = (struct opt_real){50, true};
    promise.recovery_ms = promise.staleness_ms = (struct opt_int){1000, true};
    entries.count = SCENARIOS;
    for (int round = 0; round < 5000; round++) {
        struct entry *left = &items[rand_r(&seed) % SCENARIOS];

        for (size_t i = 0; i < SCENARIOS; i++)
            items[i] = random_entry(&seed);
        const struct promise_rows before = promise_rows(arena, &entries);
        if (left->state == ENTRY_FAILED)
            continue;
        *left = (struct entry){.name = "left",
                               .state = ENTRY_LEFT_OUT,
                               .reason = "why",
                               .promise_aims = round % 2 == 0 ? left->promise_aims : 0};
        const struct promise_rows after = promise_rows(arena, &entries);
        for (size_t i = 0; i < after.count; i++) {
            ck_assert_msg(after.items[i].verdict == before.items[i].verdict ||
                              (before.items[i].verdict == PROMISE_KEPT &&
                               after.items[i].verdict == PROMISE_NOT_TESTED),
                          "round %d: %s", round, after.items[i].name);
            lost += after.items[i].verdict != before.items[i].verdict;
        }
    }
    ck_assert_uint_gt(lost, 100);
}
END_TEST

/* The built run fails over in 1.8 s. */
static enum promise_outcome outage_of_plan(const struct run_plan *plan, const char *node,
                                           int promised_ms, int limit_ms)
{
    struct run_builder *run = run_standard(plan);
    json_t *topology = json_object_get(run_find(run, "run.start"), "topology");
    struct entry entry = {.name = "run"};

    json_object_set_new(json_object_get(topology, "promise"), "failover_ms",
                        json_integer(promised_ms));
    json_object_set_new(run_find(run, "fault.injected"), "fault", json_string("node.crash"));
    json_object_set_new(run_find(run, "fault.injected"), "node", json_string(node));
    run_param(run, "failover-time", "max", limit_ms);
    entry_take(arena, &entry, run_result(arena, run));
    run_free(run);
    ck_assert((entry.limit_reason != NULL) == (promised_ms != limit_ms));
    return entry.promises[PROMISED_FAILOVER].outcome;
}

static enum promise_outcome failover_of(const char *node, int promised_ms, int limit_ms)
{
    return outage_of_plan(&(struct run_plan){0}, node, promised_ms, limit_ms);
}

START_TEST(a_run_is_held_against_the_promise_and_not_its_own_limit)
{
    ck_assert_int_eq(failover_of("n1", 2000, 2000), OUTCOME_KEPT);
    ck_assert_int_eq(failover_of("n1", 1000, 1000), OUTCOME_BROKEN);
    ck_assert_int_eq(failover_of("n1", 1000, 60000), OUTCOME_BROKEN);
    ck_assert_int_eq(failover_of("n3", 2000, 2000), OUTCOME_NONE);

    const struct run_plan restart = {.no_failover = true,
                                     .expect = json_pack("{s:s}", "writes", "return")};
    ck_assert_int_eq(outage_of_plan(&restart, "n1", 1000, 60000), OUTCOME_BROKEN);
}
END_TEST

START_TEST(what_can_break_a_promise_comes_first)
{
    struct audit_finding findings[] = {
        {.rule = audit_rule_find("restart-timeout"), .checked = true, .text = "slow"},
        {.rule = audit_rule_find("known-defect"), .checked = true, .text = "defect"},
        {.rule = audit_rule_find("inactive-defect"), .checked = true, .text = "inactive"}};
    const char *saved[] = {"inactive", "other", "defect", "slow"};

    entries.findings = (struct audit_findings){3, findings};
    OWNED_MEMORY char *text = json_dumps(
        json_own(arena, warnings_json(arena, &entries, (struct texts){4, saved})), JSON_COMPACT);
    ck_assert_str_eq(text, "{\"warnings\":[\"slow\",\"defect\",\"other\"],\"urgent_warnings\":2,"
                           "\"notes\":[\"inactive\"]}");
}
END_TEST

START_TEST(the_worst_failover_is_that_of_a_failure)
{
    items[entries.count++] =
        (struct entry){.name = "storm",
                       .state = ENTRY_PASSED,
                       .promises[PROMISED_FAILOVER] = {.value = KNOWN(29000), .resolution = 100}};
    ck_assert_str_eq(row("failover")->scenario, "kill");
    ck_assert_str_eq(row("failover")->text,
                     "28.3 s in kill; 29.0 s in storm, where the primary did not fail");
}
END_TEST

static const char *figures_of(size_t count, const struct certified_scenario *scenarios)
{
    const struct certificate certificate = {.started = "",
                                            .expires = "",
                                            .ordeal = "",
                                            .cluster.name = "",
                                            .profile.name = "",
                                            .verdict = CERTIFIED_FAIL,
                                            .scenarios = {count, scenarios}};
    const struct first_page page = first_page_of(arena, &certificate);
    const char *all = "";

    EACH (line, page.figures)
        all = arena_printf(arena, "%s %s", all, line->text);
    return all;
}

START_TEST(of_several_poor_services_the_worst_is_named)
{
    const struct certified_rto rto = {.ms = 1000, .outage = true};
    const struct service_figures slow = {.rate = "no: 70%",
                                         .p99 = "no: 900 ms",
                                         .last_rate_percent = KNOWN(70),
                                         .last_p99_ms = KNOWN(900)};
    const struct service_figures few = {.rate = "no: 20%",
                                        .p99 = "no: 60 ms",
                                        .last_rate_percent = KNOWN(20),
                                        .last_p99_ms = KNOWN(60)};
    const struct certified_scenario scenarios[] = {
        {.name = "a", .reason = "", .rto = &rto, .service = &slow},
        {.name = "b", .reason = "", .service = &few}};

    expect_words(figures_of(2, scenarios),
                 "commit rate not back in 2 scenarios, at worst in b (20%); p99 not back in 2 "
                 "scenarios, at worst in a (900 ms)");
}
END_TEST

START_TEST(a_headline_is_the_worst_of_its_table)
{
    const struct certified_rto slow = {
        .ms = 28251, .resolution_ms = 323, .outage = true, .resumed = true};
    const struct service_figures soon = {
        .rate_ms = KNOWN(100), .p99_ms = KNOWN(12900), .rate = "0.1 s", .p99 = "12.9 s"};
    const struct service_figures late = {
        .rate_ms = KNOWN(31700), .p99_ms = KNOWN(9200), .rate = "31.7 s", .p99 = "9.2 s"};
    const struct certified_scenario scenarios[] = {
        {.name = "a", .reason = "", .rto = &slow, .service = &soon},
        {.name = "b", .reason = "", .service = &late}};
    const char *all = figures_of(2, scenarios);

    expect_words(all, "commit rate back after 31.7 s in b; p99 back after 12.9 s in a");
    expect_words(all, "28.3 s in a");
    ck_assert_str_eq(resolution_text(arena, 323), "0.4 s");
}
END_TEST

TEST_MAIN("promises", 120, setup, teardown, an_untested_promise_needs_its_own_waiver,
          the_outage_of_the_archive_needs_a_stated_rate,
          leaving_out_a_scenario_never_keeps_a_promise,
          a_run_is_held_against_the_promise_and_not_its_own_limit,
          what_can_break_a_promise_comes_first, the_worst_failover_is_that_of_a_failure,
          of_several_poor_services_the_worst_is_named, a_headline_is_the_worst_of_its_table)
