/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* A scenario's `loads`: read, planned, written again for a replay, and every mistake in them. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/scenario.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

#define SCRIPT "\\set id random(1, :n)\n\tSELECT 'caf\xc3\xa9', \"x\" # :id;\r\n"

static struct topology_node nodes[] = {
    {.name = "n1", .zone = "a", .roles = ROLE_DATABASE},
    {.name = "c1", .zone = "a", .roles = ROLE_CLIENT},
    {.name = "c2", .zone = "a", .roles = ROLE_CLIENT},
};
static struct topology topology = {.name = "test", .node_count = 3, .nodes = nodes};
static struct arena *arena;
static struct yaml_errors errors;
static char folder[64];

static const char *put(const char *name, const char *text)
{
    const char *path = arena_printf(arena, "%s/%s", folder, name);

    ck_assert_int_eq(json_write_text(path, text, NULL), STATUS_OK);
    return path;
}

static void setup(void)
{
    arena = arena_new();
    snprintf(folder, sizeof folder, "/tmp/scenario-loads-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    put("a.sql", SCRIPT);
}

static void teardown(void)
{
    must_shell("rm -rf %s", folder);
    arena_free(arena);
}

/* NULL if it is invalid. */
static struct scenario *load_text(const char *text)
{
    struct scenario_file file = {0};

    errors = (struct yaml_errors){.arena = arena};
    return scenario_load(arena, put("s.yaml", text), &topology, &file, &errors, NULL) == STATUS_OK
               ? file.scenario
               : NULL;
}

static struct scenario *load(const char *loads)
{
    return load_text(
        arena_printf(arena, "schema: ordeal/scenario-1\ntitle: T\nmethod: []\nloads: %s\n", loads));
}

static struct scenario *load_both_kinds(void)
{
    struct scenario *scenario =
        load("\n- name: shop\n  user: u\n  password-file: /p\n  pgbench:\n"
             "    scripts: [{file: a.sql, weight: 9}, {builtin: select-only}, {sql: SELECT 1}]\n"
             "    clients: 4\n    rate: 30/m\n    variables: {n: 10, text: a=b}\n"
             "- {name: app, node: c2, command: [/opt/app, --rate, 5, '']}");

    ck_assert_msg(scenario != NULL, "%s", errors.texts[0]);
    return scenario;
}

START_TEST(the_plan_names_them)
{
    OWNED_BUFFER struct buffer text = BUFFER(4096);

    scenario_loads_text(load_both_kinds(), &topology, &text);
    ck_assert_str_eq(buffer_text(&text),
                     "load shop on c1: pgbench, 4 clients at 0.5/s; a.sql (weight 9), select-only "
                     "(weight 1), inline (weight 1)\nload app on c2: /opt/app --rate 5 \n");
}
END_TEST

START_TEST(a_replay_needs_no_script_file)
{
    const struct scenario *scenario = load_both_kinds();
    OWNED_JSON json_t *recorded = scenario_json(scenario);
    OWNED_JSON json_t *file = scenario_file_json(recorded);
    const json_t *pgbench = json_object_get(json_array_get(scenario->loads, 0), "pgbench");

    ck_assert_str_eq(json_text(json_array_get(json_object_get(pgbench, "scripts"), 0), "sql", ""),
                     SCRIPT);
    must_shell("rm %s/a.sql", folder);
    json_object_set_new(file, "method", json_array());
    OWNED_MEMORY char *text = json_document(file);
    const struct scenario *again = load_text(text);
    ck_assert_msg(again != NULL, "%s", errors.texts[0]);
    ck_assert(json_equal(again->loads, scenario->loads));
}
END_TEST

START_TEST(without_loads_nothing_is_recorded)
{
    OWNED_JSON json_t *recorded = scenario_json(load("[]"));

    ck_assert_ptr_null(json_object_get(recorded, "loads"));
}
END_TEST

START_TEST(mistakes_are_named)
{
    static const char *const cases[][2] = {
        {"[{name: a, pgbench: {scripts: b.sql}}]", "s.yaml:4:38: could not open script /tmp/"},
        {"[{name: a, pgbench: {scripts: .}}]", "not a regular file"},
        {"[{name: a, pgbench: {scripts: latin1.sql}}]", "not UTF-8"},
        {"[{name: a, pgbench: {scripts: [big.sql, big.sql]}}]", "256 KiB in total"},
        {"[{name: a, pgbench: {scripts: [{sql: ' '}]}}]", "empty"},
        {"[{name: a, pgbench: {scripts: []}}]", "1 to 128 scripts"},
        {"[{name: a, pgbench: {scripts: [{file: a.sql, sql: x}]}}]", "exactly one of"},
        {"[{name: a, pgbench: {scripts: [{builtin: tpcc}]}}]", "tpcb-like"},
        {"[{name: a, pgbench: {scripts: a.sql, rate: fast}}]", "neither a rate"},
        {"[{name: a, pgbench: {scripts: a.sql, variables: {a b: 1}}}]", "variable's name"},
        {"[{name: a, pgbench: {scripts: a.sql, variables: [x]}}]", "must be a mapping"},
        {"[{name: a, pgbench: {clients: 2}}]", "missing key scripts"},
        {"[{name: a, pgbench: a.sql}]", "expected a mapping"},
        {"[{name: a}]", "either pgbench or command"},
        {"[{name: a, command: [/a], pgbench: {scripts: a.sql}}]", "either pgbench or command"},
        {"[{name: a, command: /a --fast}]", "no shell splits it"},
        {"[{name: a, command: []}]", "command is a list"},
        {"[{name: a, command: [app]}]", "absolute path"},
        {"[{name: a, command: [/a], password-file: p}]", "absolute path"},
        {"[{name: a, command: [/a], node: n1}]", "no client node n1"},
        {"[{name: a/b, command: [/a]}]", "letters, digits, _, . and -"},
        {"[{name: a, command: [/a]}, {name: a, command: [/b]}]", "already a load named a"},
        {"[{command: [/a]}]", "missing key name"},
        {"[a]", "expected a mapping"},
        {"{name: a}", "must be a list"},
    };

    put("latin1.sql", "SELECT 'caf\xe9'");
    put("big.sql", arena_printf(arena, "%200000s", "SELECT 1"));
    for (size_t i = 0; i < countof(cases); i++) {
        ck_assert_msg(load(cases[i][0]) == NULL, "valid: %s", cases[i][0]);
        ck_assert_msg(errors.count == 1 && strstr(errors.texts[0], cases[i][1]) != NULL,
                      "%s: %zu errors: %s", cases[i][0], errors.count, errors.texts[0]);
    }
}
END_TEST

TEST_MAIN("loads of a scenario", 20, setup, teardown, the_plan_names_them,
          a_replay_needs_no_script_file, without_loads_nothing_is_recorded, mistakes_are_named)
