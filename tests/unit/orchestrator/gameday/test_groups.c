/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Where a game day waits, and what it shows there. */
#include <glob.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/gameday/briefing.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct topology_node nodes[] = {{.name = "n1", .zone = "a", .roles = ROLE_DATABASE},
                                       {.name = "n2", .zone = "b", .roles = ROLE_DATABASE}};
static struct topology topology = {
    .name = "test", .node_count = 2, .nodes = nodes, .promise.durability = "quorum"};
static struct ha_member members[] = {
    {.node = &nodes[0], .running = true, .primary = true},
    {.node = &nodes[1], .running = true, .streaming = true, .sync = true}};
static struct ha_state state = {
    .primary = &nodes[0], .count = 2, .members = members, .sync_set = "ANY 1 (n2)"};
static struct arena *arena;
static struct plan_span *spans;

static void setup(void)
{
    arena = arena_new();
    nodes[1].application_name = "n2";
}

static void teardown(void)
{
    arena_free(arena);
}

/* NULL for a profile. */
static const struct scenario *load(const char *path, const char *manager)
{
    struct yaml_errors errors = {.arena = arena};
    struct scenario_file file = {0};

    ck_assert_msg(scenario_load(arena, path, NULL, &file, &errors, NULL) == STATUS_OK, "%s: %s",
                  path, errors.count > 0 ? errors.texts[0] : "");
    if (file.scenario == NULL)
        return NULL;
    topology.ha.manager = manager;
    const struct scenario *scenario = scenario_resolve(arena, file.scenario, &topology, NULL);
    ck_assert_int_eq(plan_spans(arena, scenario, &spans, NULL), STATUS_OK);
    return scenario;
}

/* "a b | 5000ms c": the groups, and the gaps between them. */
static const char *groups_of(const struct scenario *scenario)
{
    const char *text = "";

    for (struct step_group group = group_from(scenario, spans, 0); group.end > group.first;
         group = group_from(scenario, spans, group.end)) {
        text = arena_printf(arena, "%s%s", text, group.first > 0 ? " |" : "");
        if (group.gap_ms != 0)
            text = arena_printf(arena, "%s %dms", text, (int) group.gap_ms);
        for (size_t i = group.first; i < group.end; i++)
            text = arena_printf(arena, "%s %s", text, scenario->steps[i].name);
    }
    return text + 1;
}

static void expect_groups(const char *method, const char *groups)
{
    char path[] = "/tmp/ordeal-groups-XXXXXX";
    OWNED_FD int fd = mkstemp(path);

    dprintf(fd, "schema: ordeal/scenario-1\ntitle: T\nmethod: [%s]\n", method);
    const struct scenario *scenario = load(path, "manual");
    unlink(path);
    ck_assert_str_eq(groups_of(scenario), groups);
}

#define KILL(name, more)                                                                           \
    "{name: " name ", fault: process.kill, target: {role: primary, process: backend}" more "},"
#define LOAD(name, more)                                                                           \
    "{name: " name ", fault: postgres.wal, target: {role: client}, for: 10s" more "},"

START_TEST(steps_in_turn_wait)
{
    expect_groups(LOAD("a", "") KILL("b", "") KILL("c", ", after: b + 5s"), "a | b | 5000ms c");
    expect_groups(LOAD("a", ", at: 3s") KILL("b", ", at: 20s"), "a | 7000ms b");
}
END_TEST

START_TEST(steps_that_are_timed_together_do_not)
{
    expect_groups(LOAD("a", "") KILL("b", ", at: 9s") KILL("c", ", after: a"), "a b | c");
    expect_groups(KILL("a", "") KILL("b", ", at: a + 2s"), "a b");
    expect_groups(KILL("a", ", after: b") KILL("b", ", at: 1s"), "a b");
    expect_groups(KILL("a", "") "{name: p, pause: 1s}," KILL("b", ""), "a p | b");
    expect_groups(KILL("a", "") KILL("b", "") "{name: back, power: on, target: n1}", "a b back");
}
END_TEST

static const char *briefing_of(const struct scenario *scenario, const struct step_group *group,
                               size_t index, struct topology_node *target)
{
    const struct ha ha = {.driver = ha_of(&topology, false), .topology = &topology};
    const struct target_nodes targets = {1, (const struct topology_node *[]){target}};

    return briefing_text(
        &(struct briefing){arena, scenario, spans, group, index, &ha, &state, &targets, 1});
}

static void check_shipped(const struct scenario *scenario)
{
    for (struct step_group group = group_from(scenario, spans, 0); group.end > group.first;
         group = group_from(scenario, spans, group.end)) {
        bool anchored = false;

        for (size_t i = 0; i < group.first; i++)
            ck_assert_msg(spans[i].end_ms <= group.start_ms, "%s waits in a fault", scenario->name);
        for (size_t i = group.first; i < group.end; i++) {
            anchored = anchored ||
                       (group_anchors(scenario, &group, i) && spans[i].start_ms == group.start_ms);
            expect_words(briefing_of(scenario, &group, i, &nodes[0]), "expect");
        }
        ck_assert_msg(anchored && group_asks(scenario, group.first), "%s", scenario->name);
    }
}

START_TEST(no_shipped_scenario_waits_during_a_fault)
{
    glob_t found;

    ck_assert_int_eq(glob("scenarios/*.yaml", 0, NULL, &found), 0);
    for (size_t i = 0; i < 2 * found.gl_pathc; i++) {
        const struct scenario *scenario = load(found.gl_pathv[i / 2], i % 2 ? "manual" : "patroni");

        if (scenario != NULL)
            check_shipped(scenario);
    }
    globfree(&found);
}
END_TEST

START_TEST(the_briefing_resolves_target_and_effect)
{
    const struct scenario *scenario = load("scenarios/standby-loss.yaml", "manual");
    const struct step_group group = group_from(scenario, spans, 0);
    const char *text = briefing_of(scenario, &group, 0, &nodes[1]);

    expect_words(text, "Step 1 of 2: kill");
    expect_words(text, "now: n2");
    expect_words(text, "no failover; writes stall until the fault ends");
    expect_words(text, "a pause of 3s");
}
END_TEST

TEST_MAIN("groups", 60, setup, teardown, steps_in_turn_wait, steps_that_are_timed_together_do_not,
          no_shipped_scenario_waits_during_a_fault, the_briefing_resolves_target_and_effect)
