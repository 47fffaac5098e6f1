/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Patroni's settings as they are in effect, the predicted failover times, and the promise. */
#include <stdcountof.h>
#include <stdlib.h>

#include "tests/support/suite.h"
#include "tests/unit/topologies/ha/patroni_answers.h"
#include "topologies/ha/patroni/patroni_config.h"

#define LAB "'loop_wait':5,'retry_timeout':5,'synchronous_mode':'quorum'"

static struct arena *arena;
static struct topology topology;

/* Behind HAProxy with `inter 1s fastinter 0.5s rise 3`. */
static void setup(void)
{
    arena = arena_new();
    topology = (struct topology){
        .promise = {.durability = "quorum"},
        .endpoint = {.check_interval_ms = 1000, .fast_interval_ms = 500, .rise = 3}};
}

static void teardown(void)
{
    arena_free(arena);
}

static struct patroni_config read_as(const char *version, const char *members)
{
    OWNED_JSON json_t *json = quoted_json(arena_printf(arena, "{%s}", members));

    return patroni_config_read(json, version);
}

static struct patroni_config config_of(const char *members)
{
    return read_as("4.1.5", members);
}

static struct ha_window window_of(const char *members, enum fault_failure failure)
{
    const struct patroni_config config = config_of(members);
    struct ha_window window = {0};

    ck_assert(patroni_predict(&config, &topology, failure, &window));
    return window;
}

static struct ha_settings settings_of(const char *members)
{
    const struct patroni_config config = config_of(members);

    return patroni_settings(arena, &config, &topology);
}

START_TEST(omitted_settings_have_patronis_defaults)
{
    const struct patroni_config config = config_of("'postgresql':{'use_slots':true}");

    ck_assert_int_eq(config.ttl, 30);
    ck_assert_int_eq(config.loop_wait, 10);
    ck_assert_int_eq(config.retry_timeout, 10);
    ck_assert_int_eq(config.primary_start_timeout, 300);
    ck_assert_int_eq(config.synchronous_mode, PATRONI_SYNC_OFF);
    ck_assert_int_eq(config.synchronous_node_count, 1);
    ck_assert(!config.synchronous_mode_strict && !config.failsafe_mode && !config.pause);
}
END_TEST

START_TEST(numbers_and_flags_may_be_quoted)
{
    static const char *const on[] = {"true", "'on'", "'ON'", "'true'", "'Yes'", "1", "'1'"};
    static const char *const off[] = {"false", "'off'", "'false'", "'no'", "0", "null", "'maybe'"};

    ck_assert_int_eq(config_of("'ttl':'45'").ttl, 45);
    ck_assert_int_eq(config_of("'ttl':45.9").ttl, 45);
    ck_assert_int_eq(config_of("'synchronous_node_count':'2'").synchronous_node_count, 2);
    for (size_t i = 0; i < 2 * countof(on); i++) {
        bool wanted = i % 2 == 0;
        const char *value = wanted ? on[i / 2] : off[i / 2];
        const struct patroni_config config = config_of(arena_printf(
            arena,
            "'synchronous_mode':%s,'synchronous_mode_strict':%s,'failsafe_mode':%s,'pause':%s",
            value, value, value, value));

        ck_assert_msg(config.synchronous_mode == (wanted ? PATRONI_SYNC_ON : PATRONI_SYNC_OFF) &&
                          config.synchronous_mode_strict == wanted &&
                          config.failsafe_mode == wanted && config.pause == wanted,
                      "%s", value);
    }
}
END_TEST

START_TEST(the_old_name_of_primary_start_timeout_counts_unless_the_new_one_is_there)
{
    ck_assert_int_eq(config_of("'master_start_timeout':25").primary_start_timeout, 25);
    ck_assert_int_eq(
        config_of("'master_start_timeout':25,'primary_start_timeout':0").primary_start_timeout, 0);
}
END_TEST

/* Patroni 3 reads the word as a boolean, and that is not true. */
START_TEST(quorum_mode_needs_patroni_4)
{
    static const char quorum[] = "'synchronous_mode':'Quorum'";

    ck_assert_int_eq(read_as("4.0.0", quorum).synchronous_mode, PATRONI_SYNC_QUORUM);
    ck_assert_int_eq(read_as("3.3.2", quorum).synchronous_mode, PATRONI_SYNC_OFF);
    ck_assert_int_eq(read_as("3.3.2", "'synchronous_mode':true").synchronous_mode, PATRONI_SYNC_ON);
}
END_TEST

START_TEST(settings_survive_the_journal)
{
    static const char *const modes[] = {"false", "true", "'quorum'"};

    for (int mode = PATRONI_SYNC_OFF; mode <= PATRONI_SYNC_QUORUM; mode++) {
        const struct patroni_config config = config_of(
            arena_printf(arena,
                         "'ttl':41,'loop_wait':7,'retry_timeout':9,'master_start_timeout':0,"
                         "'synchronous_node_count':2,'synchronous_mode_strict':true,"
                         "'failsafe_mode':true,'synchronous_mode':%s",
                         modes[mode]));
        OWNED_JSON json_t *json = patroni_config_json(&config);
        const struct patroni_config back = patroni_config_read(json, "4.1.5");

        ck_assert(back.ttl == 41 && back.loop_wait == 7 && back.retry_timeout == 9);
        ck_assert(back.primary_start_timeout == 0 && back.synchronous_node_count == 2);
        ck_assert(back.synchronous_mode_strict && back.failsafe_mode);
        ck_assert_int_eq(back.synchronous_mode, mode);
    }
}
END_TEST

/* The names of the phases, after checking that they add up: sync and route overlap. */
static const char *phases_of(const char *members, enum fault_failure failure)
{
    const struct ha_window window = window_of(members, failure);
    const char *names = "";
    int64_t min_ms = 0, max_ms = 0, overlapping_ms = 0;

    for (size_t i = 0; i < window.count; i++) {
        names = arena_printf(arena, "%s%s%s", names, i > 0 ? " " : "", window.phases[i].name);
        ck_assert_int_le(window.phases[i].min_ms, window.phases[i].max_ms);
        min_ms += window.phases[i].min_ms;
        if (strcmp(window.phases[i].name, "sync") != 0 &&
            strcmp(window.phases[i].name, "route") != 0)
            max_ms += window.phases[i].max_ms;
        else if (window.phases[i].max_ms > overlapping_ms)
            overlapping_ms = window.phases[i].max_ms;
    }
    ck_assert(min_ms == window.min_ms && max_ms + overlapping_ms == window.max_ms);
    return names;
}

START_TEST(each_failure_has_its_phases)
{
    static const enum fault_failure expiring[] = {FAILURE_NODE, FAILURE_HANG, FAILURE_MANAGER,
                                                  FAILURE_DCS_LINK};

    for (size_t i = 0; i < countof(expiring); i++)
        ck_assert_str_eq(phases_of(LAB, expiring[i]), "expire elect promote sync route reconnect");
    ck_assert_str_eq(phases_of(LAB, FAILURE_SWITCHOVER),
                     "expire elect promote sync route reconnect");
    ck_assert_str_eq(phases_of(LAB, FAILURE_POSTGRES), "detect restart sync route reconnect");
    ck_assert_str_eq(phases_of(LAB ",'primary_start_timeout':0", FAILURE_POSTGRES),
                     "detect elect promote sync route reconnect");
    ck_assert_str_eq(phases_of("", FAILURE_NODE), "expire elect promote route reconnect");
    topology.endpoint.check_interval_ms = 0;
    ck_assert_str_eq(phases_of("", FAILURE_NODE), "expire elect promote reconnect");
}
END_TEST

START_TEST(nothing_is_predicted_where_no_failover_follows)
{
    const struct patroni_config failsafe = config_of("'failsafe_mode':true");
    struct ha_window window = {0};

    ck_assert(!patroni_predict(&failsafe, &topology, FAILURE_OTHER, &window));
    ck_assert(!patroni_predict(&failsafe, &topology, FAILURE_DCS_LINK, &window));
    ck_assert(patroni_predict(&failsafe, &topology, FAILURE_NODE, &window));
}
END_TEST

/* Pigsty's documentation (concept/ha/failure) gives 16 to 29 s for these settings. */
START_TEST(a_lost_node_has_the_window_of_pigstys_model)
{
    const struct ha_window window = window_of("'ttl':20," LAB, FAILURE_NODE);

    ck_assert_int_le(llabs(window.min_ms - 16000), 1000);
    ck_assert_int_le(llabs(window.max_ms - 29000), 1000);
    ck_assert_int_le(window.max_ms - window.min_ms, 15000);
    ck_assert_int_eq(settings_of("'ttl':20," LAB).failover_ms, window.max_ms);
    ck_assert_int_eq(settings_of("'retry_timeout':7").reaction_ms, 7000);
}
END_TEST

START_TEST(ttl_moves_only_the_windows_that_wait_for_the_lock)
{
    for (enum fault_failure failure = FAILURE_NODE; failure <= FAILURE_SWITCHOVER; failure++) {
        /* The first depends on the service manager, and Patroni does not notice the second. */
        if (failure == FAILURE_MANAGER_EXIT || failure == FAILURE_PARTIAL_HANG) {
            const struct patroni_config config = config_of(LAB);
            ck_assert(!patroni_predict(&config, &topology, failure, &(struct ha_window){0}));
            continue;
        }
        const struct ha_window at_20 = window_of("'ttl':20," LAB, failure);
        const struct ha_window at_40 = window_of("'ttl':40," LAB, failure);
        int64_t moved_ms = failure == FAILURE_POSTGRES || failure == FAILURE_SWITCHOVER ? 0 : 20000;

        ck_assert_int_eq(at_40.min_ms - at_20.min_ms, moved_ms);
        ck_assert_int_eq(at_40.max_ms - at_20.max_ms, moved_ms);
    }
}
END_TEST

START_TEST(a_slow_proxy_takes_longer)
{
    const struct ha_window node = window_of("", FAILURE_NODE);

    topology.endpoint.check_interval_ms += 2000;
    topology.endpoint.rise += 2;
    ck_assert_int_eq(window_of("", FAILURE_NODE).min_ms - node.min_ms, 1000);
    ck_assert_int_eq(window_of("", FAILURE_NODE).max_ms - node.max_ms, 3000);
    /* the proxy may never notice a restart in place */
    ck_assert_int_eq(window_of(LAB, FAILURE_POSTGRES).min_ms, 0);
}
END_TEST

START_TEST(timeouts_are_blamed_only_beyond_the_promise)
{
    static const char slow[] = "'synchronous_mode':true,'ttl':90,'loop_wait':20,'retry_timeout':30";

    ck_assert_ptr_null(settings_of(slow).failover_advice); /* without a promise */
    topology.promise.failover_ms = window_of(slow, FAILURE_NODE).max_ms;
    ck_assert_ptr_null(settings_of(slow).failover_advice);
    topology.promise.failover_ms--;
    assert_contains(settings_of(slow).failover_advice, "with ttl 90 and loop_wait 20");
}
END_TEST

START_TEST(the_durability_advice_names_the_setting)
{
    static const char strict[] = "'synchronous_mode':true,'synchronous_mode_strict':true";

    ck_assert_ptr_null(settings_of(strict).durability_advice);
    assert_contains(settings_of(LAB).durability_advice, "synchronous_mode_strict is off");
    assert_contains(settings_of("'synchronous_mode_strict':true").durability_advice,
                    "synchronous_mode is off");
    topology.promise.durability = "no-loss";
    ck_assert_ptr_null(settings_of(LAB).durability_advice);
    assert_contains(settings_of("").durability_advice, "synchronous_mode is off");
    topology.promise.durability = "local";
    ck_assert_ptr_null(settings_of("").durability_advice);
}
END_TEST

START_TEST(timeouts_are_corrected_only_from_patroni_3_2)
{
    ck_assert_int_eq(read_as("3.2.0", "'ttl':10").ttl, 20);
    ck_assert_int_eq(read_as("3.1.2", "'ttl':10").ttl, 10);
}
END_TEST

TEST_MAIN("patroni_config", 60, setup, teardown, omitted_settings_have_patronis_defaults,
          numbers_and_flags_may_be_quoted,
          the_old_name_of_primary_start_timeout_counts_unless_the_new_one_is_there,
          quorum_mode_needs_patroni_4, settings_survive_the_journal, each_failure_has_its_phases,
          nothing_is_predicted_where_no_failover_follows,
          a_lost_node_has_the_window_of_pigstys_model,
          ttl_moves_only_the_windows_that_wait_for_the_lock, a_slow_proxy_takes_longer,
          timeouts_are_blamed_only_beyond_the_promise, the_durability_advice_names_the_setting,
          timeouts_are_corrected_only_from_patroni_3_2)
