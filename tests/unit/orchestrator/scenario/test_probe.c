/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Probes of a scenario: what is not known holds no bound, above or below. */
#include <math.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/scenario/probe.h"
#include "tests/support/suite.h"

enum { MIB = 1048576 };

static const struct topology_node n1 = {.name = "n1"}, n2 = {.name = "n2"}, n3 = {.name = "n3"};
static struct ha_member members[3];
static struct ha_state state;
static struct probe_view view;

static void setup(void)
{
    members[0] = (struct ha_member){.node = &n1,
                                    .reachable = true,
                                    .running = true,
                                    .primary = true,
                                    .timeline = 2,
                                    .lsn = 9 * MIB};
    members[1] = members[2] = (struct ha_member){.node = &n2,
                                                 .reachable = true,
                                                 .running = true,
                                                 .streaming = true,
                                                 .sync = true,
                                                 .timeline = 2,
                                                 .lsn = 9 * MIB};
    members[2].node = &n3;
    state = (struct ha_state){.primary = &n1, .primary_count = 1, .count = 3, .members = members};
    view = (struct probe_view){.state = &state, .silent_ms = 10, .rate = 300, .p99_us = 5000};
}

static bool at_most(const char *name, double most, double *ret_value)
{
    const struct probe_use use = {.probe = probe_find(name), .has_most = true, .most = most};

    ck_assert_ptr_nonnull(use.probe);
    return probe_holds(&use, &view, ret_value);
}

static void expect_unknown(const char *name)
{
    const struct probe_use use = {.probe = probe_find(name), .has_most = true, .most = 1e12};
    struct error err = {0};
    double value = 0;

    ck_assert_msg(!at_most(name, 1e12, &value), "%s holds with %g", name, value);
    ck_assert(isnan(value));
    ck_assert_int_eq(probe_complain(&use, value, &err), STATUS_FAILED);
    ck_assert_msg(strstr(err.message, ": unknown") != NULL, "%s", err.message);
}

START_TEST(lag_is_that_of_the_last)
{
    double value;

    ck_assert(at_most("replication.lag", 0, &value));
    members[2].lsn -= 2 * MIB;
    ck_assert(at_most("replication.lag", 2 * MIB, &value));
    ck_assert(!at_most("replication.lag", 2 * MIB - 1, &value));
    ck_assert_double_eq(value, 2 * MIB);
}
END_TEST

START_TEST(lag_without_a_primary)
{
    members[0].primary = false;
    state.primary = NULL;
    state.primary_count = 0;
    expect_unknown("replication.lag");
    expect_unknown("replication.sync-copies");
}
END_TEST

START_TEST(lag_of_who_does_not_say)
{
    members[1].lsn = 0;
    expect_unknown("replication.lag");
    setup();
    members[1].timeline = 1; /* a deposed primary may be ahead by its own count */
    members[1].lsn += MIB;
    expect_unknown("replication.lag");
    setup();
    state.count = 1;
    expect_unknown("replication.lag");
}
END_TEST

START_TEST(nobody_was_asked)
{
    state = (struct ha_state){0};
    expect_unknown("replication.lag");
    expect_unknown("replication.sync-copies");
    expect_unknown("replication.streaming");
    view.state = NULL;
    expect_unknown("replication.lag");
    expect_unknown("replication.sync-copies");
    expect_unknown("replication.streaming");
}
END_TEST

START_TEST(no_word_of_the_load)
{
    view.rate = -1;
    view.p99_us = -1;
    expect_unknown("writes.rate");
    expect_unknown("writes.p99");
}
END_TEST

START_TEST(words)
{
    const struct probe_use copies = {
        .probe = probe_find("replication.streaming"), .has_least = true, .least = 2};
    const struct probe_use writes = {
        .probe = probe_find("writes.available"), .has_least = true, .least = 1};
    struct error err = {0};

    ck_assert_int_eq(probe_complain(&copies, 1, &err), STATUS_FAILED);
    ck_assert_str_eq(err.message, "replication.streaming: 1 standbys, needed at least 2");
    ck_assert_int_eq(probe_complain(&writes, 0, &err), STATUS_FAILED);
    ck_assert_str_eq(err.message, "writes.available: no");
}
END_TEST

static bool as_promised(const char *durability, const char *sync_set)
{
    const struct probe_use use = {
        .probe = probe_find("replication.as-promised"), .has_least = true, .least = 1};
    double value;

    view.durability = durability;
    state.sync_set = sync_set;
    return probe_holds(&use, &view, &value);
}

START_TEST(replication_as_promised)
{
    ck_assert(as_promised("quorum", "ANY 2 (n2, n3)"));
    members[2].streaming = false;
    ck_assert(!as_promised("quorum", "ANY 2 (n2, n3)"));
    ck_assert(as_promised("no-loss", "n2"));
    members[1].sync = members[2].sync = false;
    ck_assert(!as_promised("no-loss", ""));
    ck_assert(as_promised("local", ""));
    members[1].streaming = false;
    ck_assert(!as_promised("none", ""));
}
END_TEST

TEST_MAIN("probe", 10, setup, NULL, lag_is_that_of_the_last, lag_without_a_primary,
          lag_of_who_does_not_say, nobody_was_asked, no_word_of_the_load, words,
          replication_as_promised)
