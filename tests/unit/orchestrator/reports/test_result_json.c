/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* result.json: against its schema, and what a chart needs of it. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/runs/run_user_load.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
    run = run_standard(&(struct run_plan){0});
}

static void teardown(void)
{
    arena_free(arena);
    run_free(run);
}

static json_t *schema;

static bool has_type(const json_t *value, const char *type)
{
    static const struct {
        const char *name;
        bool object, array, string, integer, real, boolean, null;
    } types[] = {
        {.name = "object", .object = true},
        {.name = "array", .array = true},
        {.name = "string", .string = true},
        {.name = "integer", .integer = true},
        {.name = "number", .integer = true, .real = true},
        {.name = "boolean", .boolean = true},
        {.name = "null", .null = true},
    };

    for (size_t i = 0; i < countof(types); i++)
        if (strcmp(types[i].name, type) == 0)
            return (types[i].object && json_is_object(value)) ||
                   (types[i].array && json_is_array(value)) ||
                   (types[i].string && json_is_string(value)) ||
                   (types[i].integer && json_is_integer(value)) ||
                   (types[i].real && json_is_real(value)) ||
                   (types[i].boolean && json_is_boolean(value)) ||
                   (types[i].null && json_is_null(value));
    ck_abort_msg("the schema has an unknown type %s", type);
}

static bool type_matches(const json_t *value, const json_t *type)
{
    if (json_is_string(type))
        return has_type(value, json_string_value(type));
    for (size_t i = 0; i < json_array_size(type); i++)
        if (has_type(value, json_string_value(json_array_get(type, i))))
            return true;
    return type == NULL;
}

static bool in_enum(const json_t *value, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(value, json_array_get(list, i)))
            return true;
    return list == NULL;
}

static const json_t *resolve(const json_t *rule)
{
    const char *reference = json_text(rule, "$ref", NULL);

    if (reference == NULL)
        return rule;
    ck_assert_int_eq(strncmp(reference, "#/$defs/", 8), 0);
    const json_t *found = json_object_get(json_object_get(schema, "$defs"), reference + 8);
    ck_assert_msg(found != NULL, "no %s", reference);
    return found;
}

static bool valid(const json_t *value, const json_t *unresolved, const char *where);

static bool valid_object(const json_t *value, const json_t *rule, const char *where)
{
    const json_t *properties = json_object_get(rule, "properties");
    const json_t *required = json_object_get(rule, "required");
    const char *name;
    json_t *member;

    for (size_t i = 0; i < json_array_size(required); i++) {
        const char *needed = json_string_value(json_array_get(required, i));
        if (json_object_get(value, needed) == NULL) {
            printf("%s lacks %s\n", where, needed);
            return false;
        }
    }
    json_object_foreach((json_t *) (uintptr_t) value, name, member)
    {
        const json_t *own = json_object_get(properties, name);
        if (own == NULL && json_is_false(json_object_get(rule, "additionalProperties"))) {
            printf("%s has an unknown member %s\n", where, name);
            return false;
        }
        if (own != NULL && !valid(member, own, name))
            return false;
    }
    return true;
}

static bool valid(const json_t *value, const json_t *unresolved, const char *where)
{
    const json_t *rule = resolve(unresolved);

    if (!type_matches(value, json_object_get(rule, "type"))) {
        printf("%s has the wrong type\n", where);
        return false;
    }
    if (!in_enum(value, json_object_get(rule, "enum"))) {
        printf("%s is none of the allowed values\n", where);
        return false;
    }
    const json_t *items = json_object_get(rule, "items");
    for (size_t i = 0; items != NULL && i < json_array_size(value); i++)
        if (!valid(json_array_get(value, i), items, where))
            return false;
    return !json_is_object(value) || valid_object(value, rule, where);
}

static void load_schema(void)
{
    struct error err = {0};

    ck_assert_msg(json_read_file("docs/result.schema.json", &schema, &err) == STATUS_OK, "%s",
                  err.message);
}

static json_t *valid_result(void)
{
    json_t *result = json_own(arena, result_json(run_result(arena, run)));

    load_schema();
    json_own(arena, schema);
    ck_assert(valid(result, schema, "result.json"));
    return result;
}

static json_t *item_of(const json_t *result, const char *list, size_t index)
{
    return json_array_get(json_object_get(result, list), index);
}

START_TEST(it_has_what_a_timeline_needs)
{
    const json_t *result = valid_result();
    const json_t *outage = item_of(result, "outages", 0),
                 *series = json_object_get(result, "time_series");
    bool promoted = false;

    ck_assert_str_eq(json_text(item_of(result, "primaries", 0), "node", ""), "n1");
    ck_assert_str_eq(json_text(item_of(result, "primaries", 1), "node", ""), "n2");
    ck_assert_double_eq_tol(json_number_value(json_object_get(outage, "from")), RUN_FAULT_MS, 10);
    ck_assert_double_eq_tol(json_number_value(json_object_get(outage, "to")), RUN_FAULT_MS + 1800,
                            10);
    for (size_t i = 0; item_of(result, "events", i) != NULL; i++)
        promoted |=
            strcmp(json_text(item_of(result, "events", i), "event", ""), "ha.promote") == 0 &&
            json_number_value(json_object_get(item_of(result, "events", i), "at")) == 6700;
    ck_assert(promoted);
    ck_assert_double_eq(json_number_value(json_object_get(series, "step_ms")), 250);
    ck_assert_uint_ge(json_array_size(json_object_get(item_of(series, "series", 0), "values")), 39);
    ck_assert_str_eq(json_text(item_of(result, "nodes", 3), "name", ""), "c1");
    ck_assert_str_eq(json_string_value(item_of(item_of(result, "nodes", 3), "roles", 0)), "client");
    ck_assert_str_eq(json_text(json_object_get(result, "versions"), "manager", ""), "manual");
}
END_TEST

START_TEST(without_evidence)
{
    run->ledgers[0].missing = true;
    run->ledgers[1].missing = true;
    run_drop(run, "present");
    run_drop(run, "timeline");
    run_drop(run, "clock");
    run_drop(run, "recovered");
    ck_assert_str_eq(json_text(valid_result(), "verdict", ""), "inconclusive");
}
END_TEST

START_TEST(a_leftover_has_its_remedy)
{
    run_leave_table(run);
    const json_t *result = valid_result();
    const json_t *node = item_of(result, "residue", 2),
                 *difference = item_of(node, "differences", 0);

    ck_assert_uint_eq(json_array_size(json_object_get(result, "residue")), RUN_NODES);
    ck_assert_str_eq(json_text(node, "node", ""), "n3");
    ck_assert_str_eq(json_text(difference, "remedy", ""), "nft delete table inet ordeal_1");
    ck_assert_str_eq(json_text(difference, "text", ""), "nft table inet ordeal_1: left by Ordeal");
}
END_TEST

START_TEST(of_a_refused_run)
{
    run_end_with(run, "refused", "fsync = off");
    ck_assert_str_eq(json_text(valid_result(), "reason", ""), "fsync = off");
}
END_TEST

START_TEST(the_validator_refuses)
{
    json_t *result = valid_result();

    json_object_set_new(result, "verdict", json_string("fine"));
    ck_assert(!valid(result, schema, "result.json"));
    json_object_set_new(result, "verdict", json_string("pass"));
    ck_assert(valid(result, schema, "result.json"));
    json_object_del(json_object_get(result, "ledger"), "torn");
    ck_assert(!valid(result, schema, "result.json"));
    json_object_set_new(json_object_get(result, "ledger"), "torn", json_string("0"));
    ck_assert(!valid(result, schema, "result.json"));
}
END_TEST

START_TEST(it_has_the_user_loads)
{
    run_add_user_load(run,
                      (struct run_user_traffic){.rate = 90, .from_ms = 5000, .until_ms = 7000});
    const json_t *load = item_of(valid_result(), "loads", 0);

    ck_assert_int_eq(json_number(load, "transactions", 0), 630);
    ck_assert_int_eq(json_number(load, "aborts", 0), 4);
    ck_assert_double_eq(json_number_value(json_object_get(load, "rate")), 70);
}
END_TEST

START_TEST(what_a_load_did_not_report_is_null)
{
    run_add_user_load(run, (struct run_user_traffic){.rate = -1, .from_ms = 5000});
    const json_t *load = item_of(valid_result(), "loads", 0);

    ck_assert(json_is_null(json_object_get(load, "transactions")));
    ck_assert(json_is_null(json_object_get(load, "rate")));
    ck_assert(json_is_null(json_object_get(load, "errors")));
    ck_assert_int_eq(json_number(load, "restarts", 0), 1);
}
END_TEST

TEST_MAIN("result.json", 60, setup, teardown, it_has_the_user_loads,
          what_a_load_did_not_report_is_null, it_has_what_a_timeline_needs, without_evidence,
          a_leftover_has_its_remedy, of_a_refused_run, the_validator_refuses)
