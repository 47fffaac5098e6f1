/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Edits of Patroni's configuration by overlapping faults, and which keys and values are allowed. */
#include <stdcountof.h>
#include <string.h>

#include "faults/patroni/patroni_edit.h"
#include "faults/patroni/patroni_keys.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/faults/fault_drive.h"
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

static void release(void *json)
{
    json_decref(json);
}

static json_t *kept(json_t *json)
{
    ck_assert_ptr_nonnull(json);
    arena_adopt(arena, json, release);
    return json;
}

static json_t *parsed(const char *text)
{
    char *json = arena_strdup(arena, text);

    drive_quotes(text, json);
    return kept(json_loads(json, 0, NULL));
}

static void expect(const json_t *json, const char *text)
{
    ck_assert_msg(json_equal(json, parsed(text)), "%s", patroni_value_text(arena, json));
}

static json_t *changes_of(const char *settings)
{
    json_t *changes = NULL;
    struct error err = {0};

    ck_assert_msg(patroni_keys_parse(settings, &changes, &err) == STATUS_OK, "%s", err.message);
    return kept(changes);
}

static json_t *planned(const json_t *config, json_t *changes)
{
    ck_assert_int_eq(patroni_edit_plan(config, changes, NULL), STATUS_OK);
    return changes;
}

static json_t *applied(const json_t *config, const char *claim, const json_t *changes)
{
    return kept(patroni_edit_apply(config, claim, changes));
}

static json_t *reverted(const json_t *config, const char *claim, const json_t *changes)
{
    return kept(patroni_edit_revert(config, claim, changes));
}

START_TEST(an_undo_restores_values_and_removes_what_was_absent)
{
    const json_t *config = parsed("{'ttl': '30', 'postgresql': {}}");
    const json_t *changes =
        planned(config, changes_of("ttl=40, failsafe_mode=on; postgresql.parameters.a.b=1"));
    const json_t *during = applied(config, "ordeal_a", changes);
    const json_t *after = reverted(during, "ordeal_a", changes);

    expect(json_object_get(during, "postgresql"), "{'parameters': {'a.b': '1'}}");
    ck_assert(json_equal(after, config));
    expect(kept(patroni_edit_patch(during, after)),
           "{'ttl': '30', 'failsafe_mode': null, 'postgresql': {'parameters': null}, 'ordeal_a': "
           "null}");
}
END_TEST

START_TEST(what_others_have_set_is_left_alone)
{
    const json_t *config = parsed("{'ttl': 30}");
    const json_t *changes = planned(config, changes_of("ttl=40"));
    json_t *during = applied(config, "ordeal_a", changes);

    json_object_set_new(during, "ttl", json_integer(50));
    expect(reverted(during, "ordeal_a", changes), "{'ttl': 50}");
    expect(reverted(parsed("{'ttl': 40}"), "ordeal_a", changes), "{'ttl': 40}");
}
END_TEST

START_TEST(two_nodes_do_not_restore_each_others_value)
{
    const json_t *config = parsed("{'ttl': 30}");
    const json_t *first = planned(config, changes_of("ttl=40"));
    const json_t *one = applied(config, "ordeal_a", first);
    const json_t *second = planned(one, changes_of("ttl=40"));
    const json_t *both = applied(one, "ordeal_b", second);

    expect(reverted(reverted(both, "ordeal_a", first), "ordeal_b", second), "{'ttl': 30}");
    expect(reverted(reverted(both, "ordeal_b", second), "ordeal_a", first), "{'ttl': 30}");
    const json_t *late = applied(reverted(one, "ordeal_a", first), "ordeal_b", second);
    expect(reverted(late, "ordeal_b", second), "{'ttl': 30}");
    ck_assert_int_eq(patroni_edit_plan(one, changes_of("ttl=50"), NULL), STATUS_CONFLICT);
}
END_TEST

START_TEST(an_overwritten_list_of_slots_is_repaired)
{
    const json_t *config = parsed("{'ignore_slots': [{'type': 'logical'}]}");
    const json_t *first = planned(config, parsed("[{'slot': 'a'}]"));
    const json_t *second = planned(config, parsed("[{'slot': 'b'}]"));
    json_t *raced = applied(config, "ordeal_b", second);

    json_object_set_new(raced, "ordeal_a", json_deep_copy(first)); /* its entry was lost */
    ck_assert_uint_eq(
        json_array_size(patroni_value(applied(raced, "ordeal_b", second), "ignore_slots")), 3);
    const json_t *one = reverted(raced, "ordeal_b", second);
    expect(patroni_value(one, "ignore_slots"),
           "[{'type': 'logical'}, {'name': 'a', 'ordeal': 'ordeal_a'}]");
    ck_assert(json_equal(reverted(one, "ordeal_a", first), config));
}
END_TEST

START_TEST(commas_inside_a_value_separate_nothing)
{
    expect(changes_of("postgresql.parameters.log_line_prefix='u=%u,d=%d', "
                      "postgresql.parameters.DateStyle=ISO, DMY, synchronous_mode=quorum"),
           "[{'key': 'postgresql.parameters.log_line_prefix', 'value': 'u=%u,d=%d'},"
           " {'key': 'postgresql.parameters.datestyle', 'value': 'ISO, DMY'},"
           " {'key': 'synchronous_mode', 'value': 'quorum'}]");
}
END_TEST

START_TEST(bad_keys_and_values_are_refused_with_the_reason)
{
    static const char *const wrong[][2] = {
        {"pause=true", "paused"},
        {"postgresql.pg_hba=x", "reach"},
        {"postgresql.use_slots=false", "slot"},
        {"postgresql.parameters.archive_command=x", "code"},
        {"postgresql.parameters.max_connections=50", "restart"},
        {"tll=40", "not a key"},
        {"ttl=19", "below 20"},
        {"ttl=3601", "at most 3600"},
        {"ttl=99999999999999", "at most 3600"},
        {"ttl=99999999999999999999999", "at most 3600"},
        {"loop_wait=60;ttl=180", "at most 30"},
        {"retry_timeout=99999999999999", "too large"},
        {"primary_start_timeout=99999999999999", "too large"},
        {"synchronous_node_count=99999999999999", "too large"},
        {"ttl=40s", "not an integer"},
        {"ttl=40, ttl=50", "twice"},
        {"failsafe_mode=quorum", "true or false"},
    };

    for (size_t i = 0; i < countof(wrong); i++)
        drive_expect_invalid(fault_find("patroni.config"),
                             arena_printf(arena, "{'settings': '%s'}", wrong[i][0]), wrong[i][1]);
    ck_assert_int_eq(patroni_keys_check(parsed("{}"), changes_of("ttl=29"), NULL),
                     STATUS_UNSUPPORTED);
    ck_assert_int_eq(patroni_keys_check(parsed("{}"), changes_of("ttl=29, loop_wait=9"), NULL),
                     STATUS_OK);
}
END_TEST

START_TEST(a_long_loop_wait_of_the_cluster_is_refused_before_the_run)
{
    const json_t *changes = changes_of("failsafe_mode=true");

    ck_assert_int_eq(patroni_keys_check(parsed("{'ttl': 180, 'loop_wait': 31}"), changes, NULL),
                     STATUS_UNSUPPORTED);
    ck_assert_int_eq(patroni_keys_check(parsed("{'ttl': 180, 'loop_wait': 30}"), changes, NULL),
                     STATUS_OK);
}
END_TEST

START_TEST(quorum_needs_patroni_4)
{
    const json_t *quorum = changes_of("ttl=40, synchronous_mode=Quorum");

    ck_assert_int_eq(patroni_keys_check_version(quorum, "n1", "3.3.8", NULL), STATUS_UNSUPPORTED);
    ck_assert_int_eq(patroni_keys_check_version(quorum, "n1", "4.0.0", NULL), STATUS_OK);
    ck_assert_int_eq(
        patroni_keys_check_version(changes_of("synchronous_mode=on"), "n1", "3.0.2", NULL),
        STATUS_OK);
}
END_TEST

START_TEST(ignore_slots_goes_with_its_last_entry)
{
    OWNED_JSON json_t *empty = json_object(), *slot = json_pack("[{s:s}]", "slot", "ordeal_a");

    ck_assert(!patroni_edit_is_planned(slot));
    ck_assert_int_eq(patroni_edit_plan(empty, slot, NULL), STATUS_OK);
    ck_assert(patroni_edit_is_planned(slot));
    OWNED_JSON json_t *with = patroni_edit_apply(empty, "ordeal_a", slot);
    OWNED_JSON json_t *without = patroni_edit_revert(with, "ordeal_a", slot);
    ck_assert(json_equal(without, empty));
}
END_TEST

START_TEST(sites_and_the_backoff_need_patroni_5)
{
    const json_t *changes =
        changes_of("synchronous_cross_site=remote_only, primary_race_backoff=30");
    json_t *none = NULL;

    ck_assert_int_eq(patroni_keys_check_version(changes, "n1", "4.1.6", NULL), STATUS_UNSUPPORTED);
    ck_assert_int_eq(patroni_keys_check_version(changes, "n1", "5.0.0", NULL), STATUS_OK);
    ck_assert_int_eq(patroni_keys_parse("synchronous_cross_site=remote", &none, NULL),
                     STATUS_INVALID);
}
END_TEST

TEST_MAIN("edits of Patroni's configuration", 10, setup, teardown,
          ignore_slots_goes_with_its_last_entry,
          an_undo_restores_values_and_removes_what_was_absent, what_others_have_set_is_left_alone,
          two_nodes_do_not_restore_each_others_value, an_overwritten_list_of_slots_is_repaired,
          commas_inside_a_value_separate_nothing, bad_keys_and_values_are_refused_with_the_reason,
          a_long_loop_wait_of_the_cluster_is_refused_before_the_run, quorum_needs_patroni_4,
          sites_and_the_backoff_need_patroni_5)
