/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* A scenario on one cluster: named durations, `only-if`, and what is known of a step beforehand. */
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/plan.h"
#include "orchestrator/scenario/step_outlook.h"
#include "tests/support/suite.h"

static struct topology_node nodes[] = {
    {.name = "n1", .application_name = "n1", .zone = "a", .roles = ROLE_DATABASE},
    {.name = "n2", .application_name = "two", .zone = "b", .roles = ROLE_DATABASE},
    {.name = "n3", .application_name = "n3", .zone = "c", .roles = ROLE_DATABASE},
    {.name = "c1", .zone = "a", .roles = ROLE_CLIENT},
    {.name = "e1", .zone = "a", .roles = ROLE_DCS},
};
static struct topology topology = {.name = "t",
                                   .node_count = 5,
                                   .nodes = nodes,
                                   .promise = {"quorum", 20000},
                                   .ha = {.manager = "manual", .dcs_port = 2379}};
static struct ha_member members[] = {{.node = &nodes[0], .running = true, .primary = true},
                                     {.node = &nodes[1], .running = true, .streaming = true},
                                     {.node = &nodes[2], .running = true, .streaming = true}};
static struct ha_state state = {.primary = &nodes[0], .count = 3, .members = members};
static uint64_t seed;
static const struct target_scope scope = {.topology = &topology, .state = &state, .random = &seed};
static const char *const hosts[] = {"192.0.2.1", NULL};
static struct arena *arena;
static struct yaml_errors errors;
static char folder[] = "/tmp/ordeal-resolve-XXXXXX";

static void setup(void)
{
    arena = arena_new();
    ck_assert_ptr_nonnull(mkdtemp(folder));
}

static void teardown(void)
{
    unlink(arena_printf(arena, "%s/s.yaml", folder));
    unlink(arena_printf(arena, "%s/p.yaml", folder));
    rmdir(folder);
    arena_free(arena);
}

static struct scenario_file read_file(const char *name, const char *kind, const char *text)
{
    const char *path = arena_printf(arena, "%s/%s.yaml", folder, name);
    struct scenario_file read = {0};
    struct error err = {0};
    FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    fprintf(file, "schema: ordeal/%s-1\ntitle: T\n%s\n", kind, text);
    fclose(file);
    errors = (struct yaml_errors){.arena = arena};
    enum status status = scenario_load(arena, path, &topology, &read, &errors, &err);
    ck_assert((status == STATUS_OK) == (errors.count == 0));
    return read;
}

static struct scenario *load(const char *text)
{
    struct scenario *scenario = read_file("s", "scenario", text).scenario;

    ck_assert_msg(scenario != NULL, "%s", errors.texts[0]);
    return scenario;
}

static const struct step *step_of(const char *text)
{
    return load(arena_printf(arena, "method: [{ %s }]", text))->steps;
}

static int64_t max_of(const struct scenario *scenario, const char *check)
{
    return json_number(json_object_get(scenario->checks, check), "max", 0);
}

#define FREEZE "fault: process.freeze, target: { role: primary, process: everything }"

START_TEST(limits_follow_the_promise_and_the_settings)
{
    const struct ha_settings unknown = {0}, fast = {.failover_ms = 5000};
    const struct ha_settings slow = {.failover_ms = 45000, .rejoin_ms = 7000};

    ck_assert_int_eq(limits_of(&topology, &unknown).failover_ms, 50000);
    ck_assert_int_eq(limits_of(&topology, &fast).failover_ms, 30000);
    ck_assert_int_eq(limits_of(&topology, &slow).failover_ms, 55000);
    ck_assert_int_eq(limits_of(NULL, NULL).promise_ms, 30000);
    const struct scenario *written = load(
        "method:\n"
        "  - { " FREEZE ", for: until-failover }\n"
        "  - { " FREEZE ", for: promise+1s }\n"
        "  - { pause: failover-limit + 2s }\n"
        "stop-conditions: [{ probe: writes.available, false-for: failover-limit + 30s }]\n"
        "checks: { recovery: { max: recovery-limit }, failover-time: { max: promise + 30s } }");
    const struct scenario *scenario = scenario_resolve(arena, written, &topology, &slow);
    ck_assert(scenario->steps[0].end->awaits_failover);
    ck_assert_int_eq(scenario->steps[0].hold_ms, 55000);
    ck_assert_int_eq(scenario->steps[1].hold_ms, 21000);
    ck_assert_int_eq(scenario->steps[2].pause_ms, 57000);
    ck_assert_int_eq(scenario->stops[0].false_for_ms, 85000);
    ck_assert_int_eq(scenario->recovery_ms, 67000);
    ck_assert_int_eq(max_of(scenario, "recovery"), 67000);
    ck_assert_int_eq(max_of(scenario, "failover-time"), 50000);
    ck_assert_int_eq(max_of(written, "recovery"), 60000);
}
END_TEST

START_TEST(a_profile_overrides_a_named_limit_and_names_one)
{
    const struct ha_settings settings = {.failover_ms = 45000, .rejoin_ms = 7000};

    load("method: []\nchecks: { recovery: { max: recovery-limit }, failover-time: { max: 3s } }");
    const struct profile *profile =
        read_file("p", "profile",
                  "scenarios: [s]\n"
                  "checks: { recovery: { max: 5s }, failover-time: { max: failover-limit } }")
            .profile;
    ck_assert_ptr_nonnull(profile);
    const struct scenario *scenario =
        scenario_resolve(arena, profile->scenarios[0], &topology, &settings);
    ck_assert_int_eq(max_of(scenario, "recovery"), 5000);
    ck_assert_int_eq(max_of(scenario, "failover-time"), 55000);
}
END_TEST

START_TEST(mistakes_are_named_once)
{
    static const char *const cases[][2] = {
        {"method: [{ pause: promises }]", "pause: promises is neither a duration"},
        {"method: [{ pause: until-failover }]", "until-failover is neither"},
        {"method: [{ pause: promise - 1s }]", "only `+ DURATION` can follow promise"},
        {"method: [{ pause: promise + soon }]", "pause: "},
        {"method: [{ pause: promise + 24h }]", "is longer than"},
        {"method: [{ " FREEZE ", for: forever }]", "for: forever is neither"},
        {"method: [{ fault: node.reboot, target: n1, for: until-failover }]",
         "`for` is not allowed"},
        {"method: []\nchecks: { recovery: { max: soon } }", "max: soon is neither"},
        {"method: [{ switchover: no }]", "switchover must be either yes or"},
        {"method: [{ switchover: { to: [n2, n3] } }]", "needs exactly one standby"},
        {"method: [{ switchover: { to: primary } }]", "needs exactly one standby"},
        {"method: [{ switchover: yes, target: n1 }]", "target is not allowed"},
        {"method: [{ pause: 1s, only-if: sunny }]", "only-if"},
        {"method: [{ fault: postgres.wal, target: c1, with: { skip: 1% of memory }, for: 1s }]",
         "needs"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        read_file("s", "scenario", cases[i][0]);
        ck_assert_msg(errors.count == 1, "%zu errors for %s", errors.count, cases[i][0]);
        ck_assert_msg(strstr(errors.texts[0], cases[i][1]) != NULL, "%s", errors.texts[0]);
    }
}
END_TEST

START_TEST(steps_count_from_when_one_that_is_left_out_would_have_begun)
{
    const struct scenario *written =
        load("method:\n"
             "  - { name: x, pause: 9s, only-if: manager }\n"
             "  - { name: a, pause: 2s, at: x + 1s }\n"
             "  - { name: y, pause: 9s, only-if: manager }\n"
             "  - { name: b, pause: 1s }\n"
             "  - { name: z, pause: 9s, only-if: manager, at: y + 5s }\n"
             "  - { name: c, pause: 1s, at: z + 100ms }\n"
             "  - { name: d, pause: 1s, with-step: z }\n"
             "  - { name: e, pause: 1s, after: c }\n");
    static const int64_t starts[] = {1000, 3000, 8100, 8000, 9100};
    const struct scenario *scenario = scenario_resolve(arena, written, &topology, NULL);
    struct plan_span *spans;
    struct error err = {0};

    ck_assert_uint_eq(scenario->step_count, 5);
    ck_assert_int_eq(plan_spans(arena, scenario, &spans, &err), STATUS_OK);
    for (size_t i = 0; i < 5; i++)
        ck_assert_int_eq(spans[i].start_ms, starts[i]);
    for (const char *const *name = ha_names(); *name != NULL; name++) {
        topology.ha.manager = *name;
        ck_assert_uint_eq(scenario_resolve(arena, written, &topology, NULL)->step_count,
                          ha_find(*name)->process != NULL ? 8 : 5);
    }
}
END_TEST

static struct target_nodes targets_of(const struct step *step)
{
    struct target_nodes found;
    struct error err = {0};

    ck_assert_int_eq(target_resolve(arena, &step->target, &scope, &found, &err), STATUS_OK);
    return found;
}

/* "FAILURE PEERS" of a network fault on the primary. */
static const char *classify(const char *fault, const char *with)
{
    const struct step *step = step_of(
        arena_printf(arena, "fault: %s, for: 1s, target: primary, with: { %s }", fault, with));
    const struct target_nodes found = targets_of(step);
    OWNED_JSON json_t *params = NULL;
    struct error err = {0};

    if (outlook_lack(step, &topology, ha_find("manual")) != NULL)
        return "lack";
    ck_assert_int_eq(outlook_params(arena, step, &scope, &found, &params, &err), STATUS_OK);
    ck_assert_int_eq(fault_validate(step->fault, params, &err), STATUS_OK);
    return arena_printf(arena, "%s %zu",
                        outlook_failure_name(outlook_failure(step, params, &topology, &nodes[0])),
                        json_array_size(json_object_get(params, "peers")));
}

static const char *cut(const char *with)
{
    return classify("network.partition", with);
}

START_TEST(a_partition_is_classified_by_its_peers)
{
    ck_assert_str_eq(classify("network.delay", "peers: others, delay: 1ms"), "other 4");
    ck_assert_str_eq(classify("network.loss", "peers: dcs, only: dcs, loss: 5%"), "other 1");
    ck_assert_str_eq(classify("network.loss", "peers: dcs, only: dcs, loss: 100%"), "dcs-link 1");
    ck_assert_str_eq(cut("peers: others"), "node 4");
    ck_assert_str_eq(cut("peers: others, only: dcs"), "dcs-link 4");
    ck_assert_str_eq(cut("peers: others, port: 5432"), "other 4");
    ck_assert_str_eq(cut("peers: dcs"), "dcs-link 1");
    ck_assert_str_eq(cut("peers: standby"), "other 2");
    ck_assert_str_eq(cut("peers: proxy"), "lack");
    ck_assert_str_eq(cut("peers: client-or-proxy"), "other 1");
    topology.endpoint.address = "db.example";
    ck_assert_str_eq(cut("peers: client-or-proxy"), "lack");
    topology.node_count = 4;
    ck_assert_str_eq(cut("peers: dcs"), "lack");
    topology.ha.dcs = hosts;
    ck_assert_str_eq(cut("peers: dcs"), "dcs-link 0");
    ck_assert_str_eq(cut("peers: [n2, n3, c1]"), "other 3");
    topology.ha.dcs = NULL;
    nodes[0].roles |= ROLE_DCS;
    ck_assert_str_eq(cut("peers: dcs, only: dcs"), "dcs-link 0");
}
END_TEST

static const char *writes(const struct ha_driver *driver, const char *sync_set, const char *target)
{
    const struct step *step =
        step_of(arena_printf(arena, "fault: node.isolate, for: 1s, target: %s", target));
    const struct target_nodes taken = targets_of(step);

    state.sync_set = sync_set;
    return expect_writes_words[outlook_writes(
        step, &(struct ha){.driver = driver, .topology = &topology}, &state, &taken)];
}

START_TEST(expected_writes_follow_the_sync_set)
{
    static const char *const owned[] = {"synchronous_standby_names", NULL};
    const struct ha_driver plain = {0}, manager = {.uses_dcs = true, .owned_settings = owned};

    ck_assert_str_eq(writes(&plain, "ANY 1 (two, n3)", "n3"), "continue");
    ck_assert_str_eq(writes(&plain, "n3", "n3"), "any");
    ck_assert_str_eq(writes(&plain, "ANY 1 (two, n3)", "[n2, n3]"), "stall");
    ck_assert_str_eq(writes(&plain, "ANY 2 (two, n3)", "n3"), "stall");
    ck_assert_str_eq(writes(&manager, "ANY 2 (two, n3)", "n3"), "any");
    ck_assert_str_eq(writes(&plain, "", "primary"), "any");
    ck_assert_str_eq(writes(&plain, "", "client"), "any");
    state.members[2].sync = true;
    ck_assert_str_eq(writes(&plain, "FIRST 1 (n3, two)", "n3"), "any");
    const struct step *harmless = step_of("fault: cpu.burn, for: 5s, target: [n2, n3]");
    const struct target_nodes both = targets_of(harmless);
    ck_assert_int_eq(outlook_writes(harmless, &(struct ha){.driver = &plain, .topology = &topology},
                                    &state, &both),
                     WRITES_ANY);
    topology.promise.durability = "no-loss";
    ck_assert_str_eq(writes(&plain, "ANY 1 (two, n3)", "[n2, n3]"), "any");
    ck_assert_str_eq(writes(&manager, "", "[n2, n3]"), "continue");
    nodes[1].roles = nodes[2].roles = ROLE_DATABASE | ROLE_DCS;
    ck_assert_str_eq(writes(&manager, "", "[n2, n3]"), "any");
}
END_TEST

static bool is_lost(unsigned may, const char *method)
{
    const struct ha_driver driver = {.name = "x", .ordeal_may = may};

    return risk_unrecoverable(arena, load(arena_printf(arena, "method: [%s]", method)), &topology,
                              &driver) != NULL;
}

#define ERASE "{ fault: node.erase, target: "

START_TEST(erasing_every_node_needs_a_restore)
{
    static const char all[] = ERASE "{ role: database, mode: all } }";

    ck_assert(is_lost(HA_RESTORE, all));
    topology.archive.tool = "wal-g";
    ck_assert(!is_lost(HA_RESTORE, all));
    ck_assert(is_lost(0, all));
    ck_assert(is_lost(0, ERASE "primary }, " ERASE "{ role: standby, mode: all } }"));
    ck_assert(!is_lost(0, ERASE "[n1, n2] }"));
    ck_assert(!is_lost(0, ERASE "n1 }, { pause: 60s }, " ERASE "[n2, n3] }"));
}
END_TEST

static bool predict(const struct ha *, enum fault_failure failure, struct ha_window *ret_window)
{
    *ret_window = (struct ha_window){.min_ms = 16000, .max_ms = 29000};
    return failure == FAILURE_NODE;
}

START_TEST(a_plan_shows_the_window_and_the_watchdog)
{
    const struct ha_driver driver = {.predict = predict};
    const struct ha ha = {.driver = &driver, .topology = &topology, .settings.watchdog_ms = 15000};
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    plan_outlook(arena,
                 load("method:\n"
                      "  - { name: a, fault: process.freeze, for: 9s, target: { role: primary, "
                      "process: manager } }\n"
                      "  - { name: b, fault: process.kill, at: a + 1s, target: { role: primary, "
                      "process: everything } }\n"
                      "  - { name: c, fault: process.freeze, for: 9s, target: { role: standby, "
                      "process: manager } }\n"),
                 &ha, &state, 1, &text);
    ck_assert_str_eq(buffer_text(&text),
                     "watchdog   step a: the primary's host will be reset within 15s; its policy "
                     "must allow node.reboot\n"
                     "predicted  step b (node): writes return after 16.0 to 29.0 s\n");
    buffer_reset(&text);
    plan_outlook(
        arena,
        load("method: [{ name: d, fault: disk.freeze, for: 9s, target: { role: primary } }]"), &ha,
        &state, 1, &text);
    ck_assert_ptr_nonnull(
        strstr(buffer_text(&text), "step d: no failover by the HA manager alone"));
}
END_TEST

START_TEST(a_rolling_step_waits_after_each_standby)
{
    static const char *const names[] = {"a.1", "a.1.healthy", "a.2", "a", "b", "c"};
    const struct limits limits = limits_of(&topology, NULL);
    const struct scenario *scenario = scenario_resolve(
        arena,
        load("method:\n"
             "  - { name: a, fault: postgres.restart, target: { role: standby }, rolling: yes }\n"
             "  - { name: b, pause: 1s, after: a }\n"
             "  - { name: c, pause: 1s, at: a + 1s }\n"),
        &topology, NULL);
    const struct step *steps = scenario->steps;

    ck_assert_uint_eq(scenario->step_count, 6);
    for (size_t i = 0; i < 6; i++)
        ck_assert_str_eq(steps[i].name, names[i]);
    ck_assert(steps[0].target.nth == 1 && steps[2].target.nth == 2 && steps[2].target.as_of_start);
    ck_assert(steps[1].end->awaits_health && steps[3].pause_ms == limits.recovery_ms);
    ck_assert(steps[4].reference == 3 && steps[5].reference == 0);
}
END_TEST

START_TEST(rolling_and_until_refuse_what_they_cannot_do)
{
    static const char *const wrong[][2] = {
        {"fault: postgres.restart, target: n2, rolling: yes", "rolling needs the target"},
        {"action: a, target: { role: standby, mode: all }", "must be one node"},
        {FREEZE ", for: 1s, until: b }, { name: b, pause: 1s", "which waits for its end"},
        {"name: a, action: a, target: { role: standby }, rolling: yes }, { name: a.1, pause: 1s",
         "a.1 is reserved"},
        {"pause: 1s, until: end", "until needs a fault"},
        {FREEZE ", for: 1s, until: never", "never"}};

    for (size_t i = 0; i < countof(wrong); i++) {
        read_file(
            "s", "scenario",
            arena_printf(arena, "method: [{ %s }, { name: end, pause: 1s, at: 0s }]", wrong[i][0]));
        ck_assert_msg(errors.count > 0 && strstr(errors.texts[0], wrong[i][1]) != NULL, "%s",
                      wrong[i][0]);
    }
}
END_TEST

TEST_MAIN("scenario-resolve", 10, setup, teardown, limits_follow_the_promise_and_the_settings,
          a_profile_overrides_a_named_limit_and_names_one, mistakes_are_named_once,
          steps_count_from_when_one_that_is_left_out_would_have_begun,
          a_partition_is_classified_by_its_peers, expected_writes_follow_the_sync_set,
          erasing_every_node_needs_a_restore, a_plan_shows_the_window_and_the_watchdog,
          a_rolling_step_waits_after_each_standby, rolling_and_until_refuse_what_they_cannot_do)
