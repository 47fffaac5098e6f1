/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Scenarios and profiles as people type them, and files beyond the limits. */
#include <glob.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "faults/common/setting_list.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/profile/part.h"
#include "orchestrator/scenario/scenario.h"
#include "tests/support/suite.h"

#define SCENARIO "schema: ordeal/scenario-1\ntitle: T\n"
#define PROFILE "schema: ordeal/profile-1\ntitle: P\n"

static struct arena *arena;
static struct yaml_errors errors;
static char folder[64];

static void setup(void)
{
    arena = arena_new();
    errors = (struct yaml_errors){.arena = arena};
    strcpy(folder, "/tmp/ordeal-input-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
}

static void teardown(void)
{
    glob_t found = {0};

    if (glob(arena_printf(arena, "%s/*", folder), 0, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            unlink(found.gl_pathv[i]);
    globfree(&found);
    rmdir(folder);
    arena_free(arena);
}

static const char *put(const char *name, const char *text)
{
    const char *path = arena_printf(arena, "%s/%s", folder, name);
    OWNED_FILE FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    return path;
}

static struct scenario_file accept_file(const char *path)
{
    struct scenario_file file = {0};
    struct error err = {0};
    enum status status = scenario_load(arena, path, NULL, &file, &errors, &err);

    ck_assert_msg(status == STATUS_OK, "%s", errors.count > 0 ? errors.texts[0] : err.message);
    return file;
}

static void refuse_file(const char *path, const char *words)
{
    struct scenario_file file = {0};
    struct error err = {0};

    ck_assert_int_eq(scenario_load(arena, path, NULL, &file, &errors, &err), STATUS_INVALID);
    const char *first = errors.count > 0 ? errors.texts[0] : err.message;
    ck_assert_msg(strstr(first, words) != NULL, "expected: %s, got: %s", words, first);
}

/* ---- scenarios ---- */

static const char reference[] =
    SCENARIO "workload:\n"
             "  rate: 300/s\n"
             "steady-state: [{ probe: replication.lag, at-most: 64MiB }]\n"
             "method:\n"
             "  - name: tune\n"
             "    fault: postgres.settings\n"
             "    target: { role: primary }\n"
             "    with:\n"
             "      settings: work_mem=64kB; jit=off\n"
             "    for: 5m\n"
             "    optional: yes\n"
             "  - name: kill\n"
             "    fault: process.kill\n"
             "    target: primary\n"
             "    with: { process: everything }\n"
             "    at: 500ms\n"
             "    expect: { failover: yes }\n"
             "  - { switchover: yes }\n"
             "  - { power: on, target: n1 }\n"
             "recovery: { timeout: 90m }\n"
             "checks:\n"
             "  durability: {}\n"
             "  failover-time: { max: 30s }\n";

static const char *edited(const char *old, const char *new)
{
    const char *at = strstr(reference, old);

    ck_assert_ptr_nonnull(at);
    return put("s.yaml", arena_printf(arena, "%.*s%s%s", (int) (at - reference), reference, new,
                                      at + strlen(old)));
}

/* As the journal has it, with the settings as the fault reads them. */
static const char *meaning(const char *path)
{
    struct scenario *scenario = accept_file(path).scenario;
    json_t *params = scenario->steps[0].params, *list = NULL;

    ck_assert_int_eq(setting_list_parse(json_text(params, "settings", ""), &list, NULL), STATUS_OK);
    json_object_set_new(params, "settings", list);
    OWNED_JSON json_t *json = scenario_json(scenario);
    OWNED_MEMORY char *text = json_dumps(json, JSON_SORT_KEYS);
    return arena_printf(arena, "%s %s", scenario->rate_text, text);
}

#define SETTINGS "work_mem=64kB; jit=off"

static const char *const same[][2] = {
    {"title: T", "title: >\n  T"},
    {"title: T", "title: T\ndescription: ~\nloads:\nseed: null"},
    {"  rate: 300/s", "  # rate: 1000/s"},
    {"300/s", "300"},
    {"64MiB", "64 MB"},
    {"5m", "5min"},
    {"90m", "1h30m"},
    {"30s", "30 s"},
    {"500ms", ".5s"},
    {"optional: yes", "optional: True"},
    {"failover: yes", "failover: true"},
    {"switchover: yes", "switchover: On"},
    {"power: on", "power: true"},
    {"everything", "Everything"},
    {"{ role: primary }", "{ <<: { role: standby, zone: a }, role: primary, zone: ~, mode: One }"},
    {"durability: {}", "durability: null"},
    {"durability: {}", "durability:"},
    {"30s }\n", "30s }\n---\n"},
    {SETTINGS, "|\n        work_mem = 64kB  # small\n        jit = off"},
    {SETTINGS, "{ work_mem: '64kB', jit: off }"},
    {SETTINGS, "[work_mem=64kB, jit: off]"},
};

START_TEST(means_the_same)
{
    const char *expected = meaning(put("s.yaml", reference));

    ck_assert_str_eq(meaning(edited(same[_i][0], same[_i][1])), expected);
}
END_TEST

START_TEST(a_mapping_of_settings_keeps_its_values_whole)
{
    const char *text = meaning(edited(SETTINGS, "{ a: { b: \"x; y, z='1' #\" }, c: '' }"));

    ck_assert_ptr_nonnull(strstr(text, "[{\"name\": \"a.b\", \"value\": \"x; y, z='1' #\"}, "
                                       "{\"name\": \"c\", \"value\": \"\"}]"));
}
END_TEST

START_TEST(names_are_kept_as_written)
{
    struct scenario *scenario =
        accept_file(put("s.yaml", SCENARIO "loads: [{ name: App_v1.2, command: [/bin/true] }]\n"
                                           "method: [{ name: Wait_1.a, pause: 1s },"
                                           " { pause: 1s, at: Wait_1.a + 1 min }]\n"))
            .scenario;

    ck_assert_str_eq(scenario->steps[0].name, "Wait_1.a");
    ck_assert_int_eq(scenario->steps[1].offset_ms, 60000);
    ck_assert_str_eq(json_text(json_array_get(scenario->loads, 0), "name", ""), "App_v1.2");
}
END_TEST

START_TEST(a_script_loses_its_byte_order_mark)
{
    put("a.sql", "\xef\xbb\xbfSELECT 1");
    const json_t *loads =
        accept_file(
            put("s.yaml", SCENARIO "method: []\nloads: [{ name: a, pgbench: { scripts: a.sql } }]"))
            .scenario->loads;
    OWNED_MEMORY char *text = json_dumps(loads, 0);

    ck_assert_ptr_nonnull(strstr(text, "\"SELECT 1\""));
}
END_TEST

static const char *const wrong[][3] = {
    {"300/s", "0/s", "rate must be above 0"},
    {"300/s", "0", "rate must be above 0"},
    {"method:", "loads: [{ name: a, pgbench: { scripts: { sql: x }, rate: 0/s } }]\nmethod:",
     "rate must be above 0"},
    {"{ switchover: yes }",
     "{ fault: postgres.connect-storm, target: client, for: 9s, with: { rate: 0/s } }",
     "rate must be above 0"},
    {"; jit", ", jit", "semicolon"},
    {SETTINGS, "{ work_mem: [1, 2] }", "work_mem must be a single value"},
    {"target: primary", "target: null", "step kill has no target"},
    {"target: primary", "target: [n1, ~]", "expected the name of a node"},
    {"target: primary", "target: { node: [] }", "the target is empty"},
    {"target: primary", "target: n1, n2", "write a list"},
    {"role: primary", "role: leader", "unknown role leader. The roles are: primary, "},
    {"replication.lag", "xyz", "expected one of: writes."},
    {"at-most: 64MiB", "at-most: 5m", "not a size"},
    {"at-most: 64MiB", "at-most: 1MB, at-least: 2MB", "can never hold"},
    {"switchover: yes", "switchover: off", "switchover must be"},
    {"500ms", "9223372036854775807ms", "longer than 365 days"},
    {"durability: {}", "durabilty:", "did you mean durability?"},
    {"max: 30s", "mx: ~", "did you mean max?"},
};

START_TEST(is_refused)
{
    refuse_file(edited(wrong[_i][0], wrong[_i][1]), wrong[_i][2]);
}
END_TEST

/* ---- profiles ---- */

static const char *const wrong_profiles[][2] = {
    {"scenarios: []", "p.yaml:3:12: scenarios is empty"},
    {"scenarios:\n  # - s", "missing key scenarios"},
    {"scenarios: [s, p]", "p.yaml:3:16: a profile cannot contain another profile"},
    {"scenarios: [other]", "other.yaml is not a scenario"},
    {"scenarios: [s, /dev/zero]", "/dev/zero is larger than"},
    {"scenarios: [s]\nchecks: { latency: { after: 150% } }", "latency would have no effect"},
    {"scenarios: [s]\nchecks: { latency: }", "latency would have no effect"},
    {"scenarios: [s]\nchecks: { failover-time: [1] }", "expected a mapping"},
    {"scenarios: [v1.2]\noptional: [v1.3]", "v1.3 is not among the scenarios"},
};

START_TEST(a_profile_is_refused)
{
    put("s.yaml", reference);
    put("v1.2.yaml", reference);
    put("other.yaml", "schema: ordeal/topology-1\n");
    refuse_file(put("p.yaml", arena_printf(arena, PROFILE "%s\n", wrong_profiles[_i][0])),
                wrong_profiles[_i][1]);
}
END_TEST

START_TEST(a_profile_finds_its_scenarios)
{
    const char *yml = put("v1.2.yml", reference), *own = put("baseline.yaml", reference);
    const struct profile *profile =
        accept_file(put("p.yaml", PROFILE "scenarios: [v1.2.yml, v1.2, baseline]\n"
                                          "optional: v1.2\n"))
            .profile;

    ck_assert_uint_eq(profile->count, 3);
    ck_assert_str_eq(profile->scenarios[0]->file, yml);
    ck_assert(profile->scenarios[0]->optional);
    ck_assert_str_eq(profile->scenarios[1]->file, yml);
    ck_assert_str_eq(profile->scenarios[2]->file, own);
    ck_assert_str_eq(scenario_find(arena, arena_printf(arena, "%s/v1.2", folder)), yml);
}
END_TEST

static const char *runs_of(const struct profile *profile, int64_t times)
{
    size_t count = 0;
    const struct planned_part *parts = part_plan(arena, profile, times, &count);
    const char *text = "";

    for (size_t i = 0; i < count; i++)
        text =
            arena_printf(arena, "%s%s+%d ", text, parts[i].scenario->name, (int) parts[i].delay_ms);
    return text;
}

START_TEST(a_profile_repeats_its_scenarios)
{
    put("a.yaml", SCENARIO "method: []\nrepeat: { times: 3, spread: 6s }\n");
    put("b.yaml", SCENARIO "method: []\n");
    const struct profile *profile = accept_file(put("p.yaml", PROFILE "scenarios: [a, b]")).profile;

    ck_assert_str_eq(runs_of(profile, 0), "a+0 a+2000 a+4000 b+0 ");
    ck_assert_str_eq(runs_of(profile, 2), "a+0 a+3000 b+0 b+1000 ");
    ck_assert_str_eq(runs_of(profile, 1), "a+0 b+0 ");
}
END_TEST

/* ---- limits ---- */

/* `head`, then `piece` so many times with # as its number and ^ as the one before, then `tail`. */
static const struct excess {
    const char *head, *piece;
    int times;
    const char *tail, *words;
} excesses[] = {
    {"", "a: 1234567\n", 100000, "", "larger than 1048576 bytes"},
    {"", "[", 1000000, "", "nested too deeply: the limit is 32"},
    {"", "- ", 500000, "", "nested too deeply"},
    {"a0: &a0 x\n", "a#: &a# [*a^]\n", 40, "", "nested too deeply"},
    {"a0: &a0 x\n", "a#: &a# [*a^, *a^, *a^, *a^]\n", 25, "", "the limit is 100000, with aliases"},
    {"a0: &a0 {k: v}\n", "a#: &a# {<<: [*a^, *a^, *a^]}\n", 14, "", "too many keys and values"},
    {"a: &a big\nb: [", "*a,", 9000, "]", "too much text: the limit is 4 MiB"},
    {"", "k#: 1\n", 90000, "", "a list or mapping may have 10000"},
    {"", "x-#: &a# 1\n", 50001, "", "too many keys and values"},
    {"", "k: 1\n", 49000, "", "duplicate key k"},
    {"", "%TAG !t#! x\n", 60000, "---\n", "more than 100 %TAG directives"},
    {SCENARIO, "an-unknown-key-that-is-about-as-long-as-any-#: 1\n", 9000, "", "unknown key"},
    {SCENARIO "method:\n", "- pause: 1s\n", 201, "", "at most 200 steps"},
    {PROFILE "optional: [o]\nscenarios:\n", "- s\n", 101, "", "at most 100 scenarios"},
    {PROFILE "scenarios:\n", "- wide\n", 100, "", "500000 keys and values in total"},
};

static const char *repeated(const struct excess *excess)
{
    OWNED_BUFFER struct buffer text = BUFFER(2 << 20);
    const char *big = strstr(excess->head, "big");

    if (big != NULL)
        buffer_printf(&text, "%.*s%0100000d%s", (int) (big - excess->head), excess->head, 0,
                      big + 3);
    else
        buffer_puts(&text, excess->head);
    for (int i = 1; i <= excess->times; i++) {
        for (const char *at = excess->piece; *at != '\0'; at++) {
            if (*at == '#' || *at == '^')
                buffer_printf(&text, "%d", i - (*at == '^'));
            else
                buffer_append(&text, at, 1);
        }
    }
    return arena_printf(arena, "%s%s", buffer_text(&text), excess->tail);
}

/* The work of a load. The linker routes the product's calls of strcmp() and calloc() here. */
static size_t comparisons, zeroed_bytes;

int __real_strcmp(const char *a, const char *b);
int __wrap_strcmp(const char *a, const char *b);
void *__real_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size);

int __wrap_strcmp(const char *a, const char *b)
{
    comparisons++;
    return __real_strcmp(a, b);
}

void *__wrap_calloc(size_t count, size_t size)
{
    zeroed_bytes += count * size;
    return __real_calloc(count, size);
}

static void expect_bounded_work(void)
{
    ck_assert_uint_gt(zeroed_bytes, 0);
    ck_assert_uint_lt(comparisons, 10000000);
    ck_assert_uint_lt(zeroed_bytes, 128 << 20);
}

/* Check runs each test in a process of its own. A sanitizer needs terabytes of addresses. */
static void cap_memory(void)
{
#ifndef __SANITIZE_ADDRESS__
    ck_assert_int_eq(setrlimit(RLIMIT_DATA, &(struct rlimit){64 << 20, 64 << 20}), 0);
#endif
}

START_TEST(beyond_a_limit)
{
    static const struct excess wide = {SCENARIO "method: []\nx-: [", "1,", 9000, "]", NULL};
    const char *path = put("p.yaml", repeated(&excesses[_i]));

    put("wide.yaml", repeated(&wide));
    cap_memory();
    refuse_file(path, excesses[_i].words);
    expect_bounded_work();
}
END_TEST

START_TEST(at_the_limits)
{
    static const struct excess steps = {SCENARIO
                                        "x-: &s { fault: process.freeze, target: primary, for: 9s, "
                                        "with: { process: postmaster } }\nmethod:\n",
                                        "- { <<: *s, name: s# }\n", 200, "", NULL};
    static const struct excess parts = {PROFILE "scenarios:\n", "- s\n", 100, "", NULL};

    put("s.yaml", repeated(&steps));
    cap_memory();
    const struct profile *profile = accept_file(put("p.yaml", repeated(&parts))).profile;
    ck_assert_uint_eq(profile->count, 100);
    ck_assert_str_eq(profile->scenarios[99]->steps[199].name, "s200");
    expect_bounded_work();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("scenario input");
    TCase *cases = tcase_create("scenario input");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, means_the_same, 0, (int) countof(same));
    tcase_add_test(cases, a_mapping_of_settings_keeps_its_values_whole);
    tcase_add_test(cases, names_are_kept_as_written);
    tcase_add_test(cases, a_script_loses_its_byte_order_mark);
    tcase_add_loop_test(cases, is_refused, 0, (int) countof(wrong));
    tcase_add_loop_test(cases, a_profile_is_refused, 0, (int) countof(wrong_profiles));
    tcase_add_test(cases, a_profile_finds_its_scenarios);
    tcase_add_test(cases, a_profile_repeats_its_scenarios);
    tcase_add_loop_test(cases, beyond_a_limit, 0, (int) countof(excesses));
    tcase_add_test(cases, at_the_limits);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
