/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Records that release 1.0 wrote, whole and damaged. Their pids and paths are those of another
 * host, so the callbacks that would act on them are replaced here; test_contract runs the real
 * ones.
 *
 * Beside each record, the fixture lists the keys that the undo uses, and those that may be absent.
 */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/suite.h"

static const struct fault_context before = {.node = "n1"}, after = {.node = "n1", .undone = true};
static struct arena *arena;
static json_t *fixtures;
static int calls;
static enum status answer;

static void setup(void)
{
    arena = arena_new();
    answer = STATUS_OK;
    ck_assert_int_eq(json_read_file("tests/fixtures/undo-records.json", &fixtures, NULL),
                     STATUS_OK);
    json_own(arena, fixtures);
}

static void teardown(void)
{
    arena_free(arena);
}

static enum status count_call(const struct fault_context *, const struct undo_record *,
                              struct error *)
{
    calls++;
    return answer;
}

static enum status observe_absent(const struct fault_context *context,
                                  const struct undo_record *record,
                                  struct observation *ret_observation, struct error *err)
{
    observation_set(ret_observation, EFFECT_ABSENT, NULL, "absent");
    return count_call(context, record, err);
}

static struct fault harmless(const char *name)
{
    struct fault fault = *fault_find(name);

    fault.inject = fault.undo = count_call;
    fault.observe = observe_absent;
    return fault;
}

static json_t *record_of(const char *name)
{
    return json_own(arena,
                    json_deep_copy(json_object_get(json_object_get(fixtures, name), "record")));
}

START_TEST(every_record_is_written_back_unchanged)
{
    ck_assert_uint_ge(json_object_size(fixtures), 47);
    EACH_KEY (name, (struct values){fixtures}) {
        const struct fault fault = harmless(name);
        json_t *record = record_of(name);
        OWNED_JSON json_t *written =
            schema_write(fault.record(), drive_read(arena, fault.record(), record));

        ck_assert_int_eq(fault_call_inject(&fault, &before, record, NULL), STATUS_OK);
        if (fault.params_key != NULL) {
            json_object_del(record, fault.params_key);
            ck_assert_int_eq(fault_call_inject(&fault, &before, record, NULL), STATUS_INVALID);
        }
        ck_assert_msg(json_equal(record, written), "%s", name);
    }
}
END_TEST

static enum schema_damage expect_handled(const struct fault *fault, const char *path, bool removed)
{
    const json_t *record = drive_damage(record_of(fault->name), path, removed);
    enum schema_damage damage = drive_damage_of(fault, record);
    struct observation seen = {0};

    if (damage == SCHEMA_INTACT)
        return damage;
    calls = 0;
    bool refused = fault_call_inject(fault, &before, record, NULL) == STATUS_INVALID &&
                   fault_call_observe(fault, &before, record, &seen, NULL) == STATUS_INVALID;
    bool closes = fault_call_observe(fault, &after, record, &seen, NULL) == STATUS_OK &&
                  seen.unobservable && seen.effect == EFFECT_UNKNOWN;
    bool undone = fault_call_undo(fault, &before, record, NULL) == STATUS_OK;
    ck_assert_msg(refused && closes && undone == (damage == SCHEMA_USABLE) &&
                      calls == (damage != SCHEMA_UNUSABLE),
                  "%s: %s", fault->name, path);
    return damage;
}

static const char *with_key(const char *list, const char *path)
{
    const char *slash = strrchr(path, '/');

    return arena_printf(arena, "%s%s%s", list, list[0] != '\0' ? " " : "",
                        slash != NULL ? slash + 1 : path);
}

START_TEST(each_member_is_removed_and_mistyped)
{
    EACH_KEY (name, (struct values){fixtures}) {
        const struct fault fault = harmless(name);
        const struct texts members = drive_members(arena, record_of(name));
        const char *used = "", *optional = "";

        EACH (path, members) {
            enum schema_damage mistyped = expect_handled(&fault, *path, false);

            if (mistyped > SCHEMA_USABLE)
                used = with_key(used, *path);
            if (expect_handled(&fault, *path, true) != mistyped)
                optional = with_key(optional, *path);
        }
        ck_assert_str_eq(used, json_text(json_object_get(fixtures, name), "undo", ""));
        ck_assert_str_eq(optional, json_text(json_object_get(fixtures, name), "optional", ""));
    }
}
END_TEST

START_TEST(an_impossible_handle_never_reaches_the_undo)
{
    static const char *const cases[][3] = {{"disk.freeze", "path", "data"},
                                           {"node.crash", "node", ""},
                                           {"postgres.slot", "name", "standby"}};

    calls = 0;
    for (size_t i = 0; i < countof(cases); i++) {
        const struct fault fault = harmless(cases[i][0]);
        json_t *record = record_of(fault.name);
        struct error err = {0};

        json_object_set_new(record, cases[i][1], json_string(cases[i][2]));
        ck_assert_int_eq(fault_call_undo(&fault, &before, record, &err), STATUS_INVALID);
        ck_assert_ptr_nonnull(strstr(err.message, cases[i][1]));
    }
    ck_assert_int_eq(calls, 0);
}
END_TEST

START_TEST(other_failures_keep_the_record_open)
{
    const struct fault fault = harmless("cpu.limit");
    struct observation seen = {0};

    answer = STATUS_INVALID; /* as for output of nft that does not parse */
    ck_assert_int_eq(fault_call_undo(&fault, &before, record_of(fault.name), NULL), answer);
    ck_assert_int_eq(fault_call_observe(&fault, &after, record_of(fault.name), &seen, NULL),
                     answer);
}
END_TEST

/* A witness gets the public record, and needs a complete one. */
START_TEST(no_witness_depends_on_a_secret)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        ck_assert((*fault)->secret == NULL || (*fault)->witness == NULL);
}
END_TEST

START_TEST(pure_callbacks_take_incomplete_parameters)
{
    OWNED_JSON json_t *kill = json_pack("{s:s, s:i}", "process", "postmaster", "retired", 1);

    ck_assert_int_eq(fault_failure_kind(fault_find("process.kill"), kill), FAILURE_POSTGRES);
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        OWNED_JSON json_t *wrong = json_object();

        for (const struct param *param = (*fault)->params; param->type != PARAM_END; param++)
            json_object_set_new(wrong, param->name, json_object());
        ck_assert_int_eq(fault_failure_kind(*fault, wrong), fault_failure_kind(*fault, NULL));
        ck_assert_uint_eq(fault_impact(*fault, wrong), fault_impact(*fault, NULL));
        ck_assert_uint_eq(fault_causes(*fault, wrong, NULL), fault_causes(*fault, NULL, NULL));
        ck_assert_int_eq(fault_settle_ms(*fault, wrong), fault_settle_ms(*fault, NULL));
    }
}
END_TEST

TEST_MAIN("fault records", 20, setup, teardown, every_record_is_written_back_unchanged,
          each_member_is_removed_and_mistyped, an_impossible_handle_never_reaches_the_undo,
          other_failures_keep_the_record_open, no_witness_depends_on_a_secret,
          pure_callbacks_take_incomplete_parameters)
