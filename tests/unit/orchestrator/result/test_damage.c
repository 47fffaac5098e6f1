/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 40 s */
/*
 * Damages the journals of recorded runs in every small way: each key is deleted, renamed and given
 * another type, and lines are cut out, repeated and truncated. No such run may pass, and a run that
 * passed must not fail either. It takes three runs, and the last event of each kind;
 * with EXTENT=full, all runs and every event.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/result/result.h"
#include "tests/support/commands.h"
#include "tests/support/runs/run_user_load.h"
#include "tests/support/suite.h"

static struct arena *arena;
static char folder[64];
static struct {
    size_t count;
    const char *items[1000];
} lines;
static enum run_verdict original;
static size_t tried;
static bool in_full;

static void setup(void)
{
    arena = arena_new();
    snprintf(folder, sizeof folder, "/tmp/ordeal-damage-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
}

static void teardown(void)
{
    must_shell("rm -rf %s", folder);
    arena_free(arena);
}

/* The verdict with lines [from, to) replaced by a text; a run that cannot be loaded is refused. */
static enum run_verdict verdict_with(size_t from, size_t to, const char *text,
                                     const char **ret_reason)
{
    OWNED_ARENA struct arena *own = arena_new();
    FILE *file = fopen(arena_printf(own, "%s/journal.ndjson", folder), "we");
    struct result *result = NULL;

    ck_assert_ptr_nonnull(file);
    for (size_t i = 0; i < lines.count; i++)
        fputs(i == from ? text : i > from && i < to ? "" : lines.items[i], file);
    ck_assert_int_eq(fclose(file), 0);
    *ret_reason = "";
    if (result_evaluate(own, folder, &result, NULL) != STATUS_OK)
        return RUN_REFUSED;
    *ret_reason = arena_printf(arena, "%s; %s", result->reason,
                               result->defects.count > 0 ? result->defects.items[0] : "");
    return result->verdict;
}

/* `named`: what the reason or the first defect must mention. */
static void expect_noticed(size_t from, size_t to, const char *text, const char *named,
                           const char *what)
{
    const char *reason;
    enum run_verdict verdict = verdict_with(from, to, text, &reason);

    tried++;
    ck_assert_msg(verdict != RUN_PASS && (verdict != RUN_FAIL || original == RUN_FAIL),
                  "line %zu, %s: %s: %s\n%.300s", from + 1, what, run_verdict_name(verdict), reason,
                  lines.items[from]);
    ck_assert_msg(verdict == RUN_REFUSED || strstr(reason, named) != NULL,
                  "line %zu, %s: \"%s\" is not named in: %s", from + 1, what, named, reason);
}

/* --- keys ------------------------------------------------------------------------------------- */

struct target {
    size_t line;
    json_t *event;
};

/* The member is moved to `new_key` (NULL: deleted) with `value` (NULL: its own), and put back. */
static void try_member(const struct target *target, json_t *object, const char *key,
                       const char *new_key, json_t *value, const char *how)
{
    json_t *own = json_incref(json_object_get(object, key));

    json_object_del(object, key);
    if (new_key != NULL)
        json_object_set_new(object, new_key, value != NULL ? value : json_incref(own));
    OWNED_MEMORY char *text = json_dumps(target->event, JSON_COMPACT);
    if (new_key != NULL)
        json_object_del(object, new_key);
    json_object_set_new(object, key, own);
    expect_noticed(target->line, target->line + 1, arena_printf(arena, "%s\n", text), key,
                   arena_printf(arena, "%s %s", key, how));
}

static void damage_object(const struct target *target, json_t *object, const struct schema *schema)
{
    OWNED_JSON json_t *members = json_copy(object);

    for (const char *key = NULL; (key = values_next_key((struct values){members}, key)) != NULL;) {
        const struct schema_field *field = schema_find(schema, key); /* none: seq, t, event */
        json_t *value = json_object_get(members, key);

        if (field == NULL || field->presence != SCHEMA_OPTIONAL)
            try_member(target, object, key, NULL, NULL, "deleted");
        try_member(target, object, key, arena_printf(arena, "%ses", key), NULL, "renamed");
        try_member(target, object, key, key,
                   json_is_boolean(value) ? json_string("true") : json_true(), "retyped");
        if (field != NULL && field->type == SCHEMA_ONE_OF)
            try_member(target, object, key, key, json_string("other"), "with an unknown value");
        if (field != NULL && field->type == SCHEMA_A)
            damage_object(target, value, field->of());
        if (field != NULL && field->type == SCHEMA_LIST && json_array_size(value) > 0)
            damage_object(target, json_array_get(value, 0), field->of());
    }
}

static void damage_keys(void)
{
    bool done[EVENT_KINDS] = {0};

    for (size_t line = lines.count; line-- > 0;) {
        OWNED_JSON json_t *event = json_loads(lines.items[line], 0, NULL);
        enum event_kind kind = event_kind_of(json_text(event, "event", ""));

        if (in_full || !done[kind])
            damage_object(&(struct target){line, event}, event, event_types[kind].schema());
        done[kind] = true;
    }
}

/* --- lines ------------------------------------------------------------------------------------ */

static void damage_lines(void)
{
    for (size_t line = 0; line < lines.count; line++) {
        const char *text = lines.items[line];

        expect_noticed(line, line + 1, "", "journal", "cut out");
        if (line % 8 != 0)
            continue;
        expect_noticed(line, line + 16, "", "journal", "cut out with the next 15");
        expect_noticed(line, lines.count, arena_strndup(arena, text, 30), "journal", "truncated");
        expect_noticed(line, line + 1, arena_printf(arena, "%s%s", text, text), "journal",
                       "repeated");
    }
}

/* --- the runs --------------------------------------------------------------------------------- */

static void damage_folder(const char *name, enum run_verdict verdict)
{
    OWNED_MEMORY char *line = NULL;
    const char *reason;
    size_t size = 0;

    OWNED_FILE FILE *file = fopen(arena_printf(arena, "%s/journal.ndjson", folder), "re");
    for (lines.count = 0; getline(&line, &size, file) > 0;)
        lines.items[lines.count++] = arena_strdup(arena, line);
    original = verdict_with(0, 1, lines.items[0], &reason);
    ck_assert_msg(original == verdict, "%s: %s", run_verdict_name(original), reason);
    tried = 0;
    damage_keys();
    damage_lines();
    ck_assert_uint_gt(tried, 500);
    printf("table: %-14s %5zu damaged journals, none passes\n", name, tried);
}

/* Without the largest samples, on which these verdicts do not depend. */
static void damage(const char *name, enum run_verdict verdict)
{
    OWNED_MEMORY char *fixtures = realpath("tests/fixtures/runs", NULL);

    must_shell("tar -xJf %s/%s.tar.xz -C %s --strip-components=1 --exclude='*-kernel.*' "
               "--exclude='*-memory.*'",
               fixtures, name, folder);
    damage_folder(name, verdict);
}

/* The first release had no user loads, so this run is built. */
START_TEST(a_pass_with_a_user_load)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_add_user_load(run,
                      (struct run_user_traffic){.rate = 90, .from_ms = 5000, .until_ms = 7000});
    run_write(run);
    must_shell("cp -r %s/. %s", run->folder, folder);
    run_free(run);
    damage_folder("user load", RUN_PASS);
}
END_TEST

START_TEST(a_pass)
{
    damage("pass", RUN_PASS);
}
END_TEST

START_TEST(a_pass_with_a_fault_that_is_undone)
{
    damage("partition", RUN_PASS);
}
END_TEST

START_TEST(a_pass_with_an_archive)
{
    damage("archive", RUN_PASS);
}
END_TEST

START_TEST(a_failure)
{
    damage("fail", RUN_FAIL);
}
END_TEST

START_TEST(an_inconclusive_run)
{
    damage("inconclusive", RUN_INCONCLUSIVE);
}
END_TEST

START_TEST(an_aborted_run)
{
    damage("aborted", RUN_ABORTED);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_pass_with_an_archive,
                                  a_failure,
                                  an_aborted_run,
                                  a_pass,
                                  a_pass_with_a_fault_that_is_undone,
                                  an_inconclusive_run,
                                  a_pass_with_a_user_load};
    const char *extent = getenv("EXTENT");

    in_full = extent != NULL && strcmp(extent, "full") == 0;
    return run_suite("damaged journals", 600, setup, teardown, tests, in_full ? countof(tests) : 3);
}
