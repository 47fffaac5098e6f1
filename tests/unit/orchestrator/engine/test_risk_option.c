/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What the plan marks "all data" needs --risk-all-data. cli/risk_all_data.sh tries the commands. */
#include <stdcountof.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "orchestrator/explore/trial.h"
#include "orchestrator/scenario/plan.h"
#include "tests/support/sim/sim_run.h"

#define ALL "target: { role: database, mode: all }"
#define ONE_MEMBER                                                                                 \
    "promise: { durability: local }\nha: { manager: observe }\nendpoint: { hosts: [n1] }\n"        \
    "nodes:\n"                                                                                     \
    "  - { name: n1, address: 10.0.0.1, zone: a, roles: [database] }\n"                            \
    "  - { name: c1, address: 10.0.0.9, zone: a, roles: [client] }\n"                              \
    "  - { name: p1, address: 10.0.0.8, zone: a, roles: [power] }\n"
#define REFUSAL "puts all data at risk, and needs --risk-all-data"

static void prepare(const char *topology, const char *scenario)
{
    sim_prepare(topology, scenario);
    sim_run.options.risk_all_data = false;
}

static bool plan_says(const char *words)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    const struct scenario *scenario =
        scenario_resolve(arena, sim_run.options.scenario, sim_run.topology, NULL);

    for (size_t i = 0; i < scenario->step_count; i++)
        plan_step_text(arena, scenario, i, sim_run.topology, &(struct target_nodes){0}, &text);
    return strstr(buffer_text(&text), words) != NULL;
}

static void assert_refused(void)
{
    ASSERT_RUN(EXIT_REFUSED, REFUSAL);
    ck_assert(sim_run.result.unsupported && sim_run.result.too_risky);
    ASSERT_EVENTS(1, "run.end", "{'changed':false}");
}

START_TEST(a_run_is_refused_exactly_if_its_plan_says_all_data)
{
    static const struct {
        bool all_data;
        const char *topology, *scenario;
    } cases[] = {
        {true, WITH_ARCHIVE, "method: [{ fault: node.erase, " ALL " }]\n"},
        {true, "", "method: [{ fault: node.power-loss, for: 1s, " ALL " }]\n"},
        {true, "", "method: [{ fault: disk.shutdown, for: 1s, optional: yes, " ALL " }]\n"},
        {true, WITH_ARCHIVE,
         "method: [{ fault: node.erase, target: [n2, n3] }, { fault: node.erase, target: n1 }]\n"},
        {true, ONE_MEMBER, "method: [{ fault: node.crash, for: 1s, target: primary }]\n"},
        {true, "kind: lab\n", "method: [{ fault: node.crash, for: 1s, " ALL " }]\n"},
        {false, "", "method: [{ fault: node.crash, for: 1s, target: [n2, n3] }]\n"},
        {false, "", "method: [{ fault: node.crash, for: 1s, target: n3, only-if: data-kept }]\n"},
        {false, BY_URL,
         "method: [{ pause: 1s }, { fault: node.crash, for: 1s, target: primary }]\n"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        prepare(cases[i].topology, cases[i].scenario);
        ck_assert_msg(plan_says("puts all data at risk") == cases[i].all_data, "case %zu", i);
        ck_assert_msg(plan_says("--risk-all-data") == cases[i].all_data, "case %zu", i);
        if (cases[i].all_data) {
            assert_refused();
            prepare(cases[i].topology, cases[i].scenario);
            sim_run.options.risk_all_data = true;
        }
        sim_execute();
        ck_assert_msg(!sim_says("--risk-all-data") && !sim_run.result.too_risky, "case %zu", i);
    }
}
END_TEST

START_TEST(a_lasting_gap_in_the_archive_needs_the_option)
{
    static const struct {
        bool gap;
        const char *fault, *with;
    } cases[] = {
        {true, "archive.command", "kind: lie"},
        {true, "archive.command", "kind: empty"},
        {true, "archive.command", "kind: cut"},
        {false, "archive.command", "kind: fail"},
        {true, "archive.store", "kind: damage"},
        {false, "archive.store", "kind: cut"},
        {false, "archive.object", "object: segment, kind: missing"},
        {true, "postgres.settings", "settings: 'work_mem=1MB; Archive_Mode=0', restart: yes"},
        {false, "postgres.settings", "settings: 'work_mem=1MB; Archive_Mode=always', restart: yes"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        char scenario[256];

        snprintf(scenario, sizeof scenario,
                 "method: [{ name: it, fault: %s, target: primary, for: 9s, with: { %s } }]\n",
                 cases[i].fault, cases[i].with);
        prepare(WITH_ARCHIVE, scenario);
        ck_assert_msg(plan_says("--risk-all-data") == cases[i].gap, "case %zu", i);
        if (cases[i].gap) {
            ASSERT_RUN(EXIT_REFUSED, "step it can leave a lasting gap in the archive");
            ck_assert(sim_run.result.too_risky);
            ASSERT_EVENTS(1, "run.end", "{'changed':false}");
            prepare(WITH_ARCHIVE, scenario);
            sim_run.options.risk_all_data = true;
        }
        sim_execute();
        ASSERT_EVENTS(1, "fault.inject", "{'step':'it'}");
    }
}
END_TEST

START_TEST(a_step_that_the_preflight_adds_counts_too)
{
    prepare("", "method:\n  - { pause: 1s }\n"
                "  - { fault: node.crash, for: 1s, only-if: recycled-wal, " ALL " }\n");
    ck_assert(!plan_says("all data"));
    SIM_RULE(.method = "postgres.preflight", .reply = "{'recycled_wal_bytes':1073741824}");
    assert_refused();
}
END_TEST

START_TEST(an_exploration_goes_on_without_such_a_schedule_but_not_for_ever)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct choice crash = {.fault = fault_find("node.crash"), .with = ""};
    const struct schedule schedule = {
        1, {{.choice = &crash, .target.role = "primary", .other = -1, .hold_ms = 1000}}};
    struct part run = {0};

    prepare(ONE_MEMBER, "method: [{ pause: 1s }]\n");
    const struct exploration_options options = {.run = sim_run.options, .directory = "run"};
    struct exploration exploration = {.arena = arena,
                                      .options = &options,
                                      .catalog = &(struct catalog){0},
                                      .checks = (const char *const[]){"durability", NULL}};
    ck_assert_int_eq(mkdir("run/scenarios", 0700), 0);
    ck_assert_ptr_nonnull(freopen("/dev/null", "w", stderr));
    while (exploration.runs < 100 && trial_run(&exploration, &schedule, "schedule", &run))
        ck_assert(run.exit_code == EXIT_REFUSED && run.checks.count == 0);
    ck_assert_uint_eq(exploration.runs, 20);
    ck_assert_int_eq(exploration_exit_code(&exploration), EXIT_REFUSED);
    ck_assert_ptr_nonnull(strstr(exploration.ending.message, REFUSAL));
}
END_TEST

TEST_MAIN("risk option", 60, NULL, sim_remove, a_run_is_refused_exactly_if_its_plan_says_all_data,
          a_lasting_gap_in_the_archive_needs_the_option, a_step_that_the_preflight_adds_counts_too,
          an_exploration_goes_on_without_such_a_schedule_but_not_for_ever)
