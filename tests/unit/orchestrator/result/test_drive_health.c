/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The warnings that the NVMe samples of n1 give. Its fault comes at 5 s. */
#include <check.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/result/result_parts.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

#define DRIVE(number, serial, warning, errors, heat)                                               \
    "{'name':'nvme" #number "n1','serial':'" #serial "','critical_warning':" #warning              \
    ",'media_errors':" #errors ",'throttled_s':" #heat ",'hot_minutes':" #heat "}"
#define DRIVES(list) "'kernel':{'text':'','us':0},'drives':[" list "]"
#define HEALTHY DRIVES(DRIVE(0, A, 0, 0, 0))
#define LOGGED(seconds) "'kernel':{'text':'timeout','us':" #seconds "000000},'drives':[]"
#define MD0(members) "'drives':[],'arrays':[{'name':'md0'," members "}]"
#define ARRAY(state, degraded) MD0("'sync_action':'','state':'" state "','degraded':" #degraded)
#define SYNC(action) MD0("'state':'active','degraded':0,'sync_action':'" action "'")
#define WORN(percent) DRIVES("{'name':'nvme0n1','throttled_s':0,'percentage_used':" #percent "}")

struct samples {
    const char *first, *second, *last; /* at 1, 6 and 10 s; NULL: none */
    bool removed;                      /* the fault is disk.remove, and lasts until 5.5 s */
};

static void put(struct arena *arena, struct run_builder *run, int64_t at_ms, const char *members)
{
    if (members == NULL)
        return;
    char *text = arena_strdup(arena, members);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    run_sample(run, "n1", "nvme", at_ms, text);
}

/* `expected` has what follows the node's name in each warning. */
static void expect(struct samples samples, const char *expected)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = run_standard(&(struct run_plan){0});
    const char *found = "";

    put(arena, run, 0, "'samples':1,'stream':'nvme','node':'n1','period_ms':1000");
    put(arena, run, 1000, samples.first);
    put(arena, run, 6000, samples.second);
    put(arena, run, 10000, samples.last);
    put(arena, run, 10100, "'end':1");
    struct result *result = run_result(arena, run);
    if (samples.removed) {
        result->analysis->faults.items[0].fault = "disk.remove";
        result->analysis->faults.items[0].undone_ns = run_client_ns(5500);
        result->warnings = (struct texts){0};
        result_find_warnings(result);
    }
    ck_assert_int_eq(result->verdict, RUN_PASS);
    EACH (warning, result->warnings) {
        ck_assert(is_drive_warning(*warning));
        found = arena_printf(arena, "%s%s", found, *warning + strlen("drive health of n1"));
    }
    ck_assert_str_eq(found, expected);
    run_free(run);
}

static void expect_change(const char *first, const char *last, const char *expected)
{
    expect((struct samples){.first = first, .last = last}, expected);
}

START_TEST(a_state_counts_in_any_sample)
{
    expect_change(DRIVES(DRIVE(0, A, 18, 0, 0)), HEALTHY,
                  ": nvme0n1 reports a critical warning: its temperature is out of range"
                  ": nvme0n1 reports a critical warning: its power-loss protection has failed");
    expect((struct samples){ARRAY("clean", 0), ARRAY("active", 1), ARRAY("broken", 0), false},
           ": the array md0 is degraded: it lacks 1 of its members: the array md0 is broken");
}
END_TEST

START_TEST(a_resync_is_reported)
{
    expect_change(SYNC("idle"), SYNC("idle"), "");
    expect_change(SYNC("resync"), SYNC("idle"),
                  ": the array md0 is not idle (resync), which can slow its I/O");
    expect_change(MD0("'state':'active','degraded':0"), HEALTHY,
                  " is unknown: a resync of an array shows only with an agent newer than 1.1");
}
END_TEST

START_TEST(a_worn_drive_is_reported)
{
    expect_change(WORN(99), WORN(99), "");
    expect_change(WORN(104), WORN(105), ": nvme0n1 has used 105% of its rated endurance");
}
END_TEST

START_TEST(counters_count_from_the_first_sample)
{
    expect((struct samples){DRIVES(DRIVE(0, A, 0, 2, 7)), DRIVES(DRIVE(0, A, 0, 3, 7)),
                            DRIVES(DRIVE(0, A, 0, 5, 8)), false},
           ": nvme0n1 had 3 media errors during the test"
           ": nvme0n1 had 1 second of thermal throttling during the test"
           ": nvme0n1 had 1 minute above its warning temperature during the test");
}
END_TEST

START_TEST(drives_are_told_apart)
{
    static const char twins[] = DRIVES(DRIVE(0, A, 0, 0, 0) "," DRIVE(1, A, 0, 9, 9));

    expect_change(twins, twins, "");
    expect_change(DRIVES(DRIVE(0, A, 0, 0, 0) "," DRIVE(1, B, 0, 9, 9)),
                  DRIVES(DRIVE(0, B, 0, 9, 9) "," DRIVE(1, A, 0, 1, 0)),
                  ": nvme1n1 had 1 media error during the test");
}
END_TEST

START_TEST(a_timeout_counts_if_it_is_new_and_no_fault_caused_it)
{
    static const char logged[] = ": the kernel logged an error or reset 7 s after boot: timeout";

    expect((struct samples){LOGGED(7), LOGGED(7), HEALTHY, false}, "");
    expect((struct samples){HEALTHY, LOGGED(7), LOGGED(7), false}, logged);
    expect((struct samples){HEALTHY, LOGGED(7), LOGGED(7), true}, "");
    expect((struct samples){HEALTHY, LOGGED(5), LOGGED(7), true}, logged);
}
END_TEST

START_TEST(what_was_not_read_is_not_healthy)
{
    expect_change(DRIVES("{'name':'nvme0n1','errno':13}"), "'drives':[" DRIVE(0, A, 0, 9, 9) "]",
                  " is unknown: could not read the health log of nvme0n1: Permission denied"
                  " is unknown: could not read the kernel's log, /dev/kmsg");
    expect_change("'drives':[{'name':'nvme0n1','media_errors':0}]",
                  "'drives':[{'name':'nvme0n1','media_errors':2}]",
                  ": nvme0n1 had 2 media errors during the test"
                  " is unknown: it needs an agent newer than 1.0; run `ordeal deploy`");
    expect_change(ARRAY("", 0) ",'unknown':'ZFS'", NULL,
                  " is unknown: could not read the state of md0 is unknown: ZFS"
                  " is unknown: its samples end before the load does");
    expect_change(NULL, NULL, " is unknown: its samples end before the load does");
}
END_TEST

TEST_MAIN("drive health", 60, NULL, NULL, a_state_counts_in_any_sample,
          counters_count_from_the_first_sample, drives_are_told_apart, a_resync_is_reported,
          a_worn_drive_is_reported, a_timeout_counts_if_it_is_new_and_no_fault_caused_it,
          what_was_not_read_is_not_healthy)
