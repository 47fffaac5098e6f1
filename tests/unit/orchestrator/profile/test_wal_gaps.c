/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which files a listing lacks, and whose gap that is. Positions are numbers of segments. */
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/profile/wal_gaps.h"
#include "tests/support/suite.h"

#define AT(segment) ((uint64_t) ((segment) * (double) BYTES))

enum { BYTES = 16 << 20 };

static struct arena *arena;
static struct ha_member primary;
static struct listed_ranges listed;
static struct run_traces runs;
static json_t *backups;

static const char *name_of(uint32_t timeline, int segment)
{
    char *name = arena_alloc(arena, WAL_NAME_SIZE);

    wal_name(timeline, AT(segment), BYTES, name);
    return name;
}

static void has(uint32_t timeline, int first, int last)
{
    LIST_ADD(arena, listed, name_of(timeline, first), name_of(timeline, last));
}

static void has_history(const char *name)
{
    LIST_ADD(arena, listed, name, name);
}

static void backup(uint32_t timeline, int first, double end)
{
    json_array_append_new(backups,
                          json_pack("{s:s, s:s, s:I}", "name", "b", "first",
                                    name_of(timeline, first), "end_lsn", (json_int_t) AT(end)));
}

static void fork_at(double segment, uint32_t next)
{
    LIST_ADD(arena, primary.server.history, primary.timeline, AT(segment));
    primary.timeline = next;
}

static void run(const char *name, struct wal_position begin, struct wal_position end, bool damaging)
{
    LIST_ADD(arena, runs, name, begin, end, damaging, false);
}

static void reset(void)
{
    primary = (struct ha_member){.timeline = 1,
                                 .answer = {.segment_bytes = BYTES, .system_identifier = "7"}};
    listed = (struct listed_ranges){0};
    runs = (struct run_traces){0};
    backups = json_own(arena, json_array());
}

static void setup(void)
{
    arena = arena_new();
    reset();
}

static void teardown(void)
{
    arena_free(arena);
}

static const char *brief(const char *name)
{
    return strchr(name, '.') != NULL
               ? name
               : arena_printf(arena, "%c:%lu", name[7],
                              strtoul(name + 16, NULL, 16) +
                                  256 * strtoul(arena_strndup(arena, name + 8, 8), NULL, 16));
}

/* "STATE TIMELINE:FIRST+FILES in RUN; " for each gap before that segment. */
static const char *gaps_before(int end)
{
    const struct missing_wal missing =
        missing_wal_find(arena, &primary, AT(end), (struct values){backups}, listed);
    const char *text = "";

    if (missing.first_lsn == UINT64_MAX)
        return "no backup";
    for (size_t i = 0; i < missing.count;) {
        const struct wal_gap gap = missing_wal_judge(&missing, &primary, runs, i);

        text = arena_printf(arena, "%s%s %s+%d %s %s; ", text, gap_state_words[gap.state],
                            brief(gap.first), (int) gap.files, gap.after ? "after" : "in",
                            gap.run != NULL ? gap.run : "none");
        i += (size_t) gap.files;
    }
    return text;
}

START_TEST(only_the_history_of_the_last_timeline_counts)
{
    backup(1, 2, 2.5);
    fork_at(10.5, 3);
    has(1, 2, 9);   /* its segment 10 is partial */
    has(2, 10, 12); /* abandoned */
    has(3, 11, 19);
    ck_assert_str_eq(gaps_before(20), "lost 3:10+1 in none; lost 00000003.history+1 in none; ");
    has(1, 10, 10);
    has_history("00000003.history");
    ck_assert_str_eq(gaps_before(20), "lost 3:10+1 in none; ");
    has(3, 10, 10);
    ck_assert_str_eq(gaps_before(20), "");
}
END_TEST

START_TEST(a_fork_between_two_segments_needs_the_old_timelines_last)
{
    backup(1, 2, 2.5);
    fork_at(10, 2);
    has(1, 2, 8);
    ck_assert_str_eq(gaps_before(10), "lost 1:9+1 in none; ");
    has(1, 9, 9);
    ck_assert_str_eq(gaps_before(10), ""); /* the history file may still wait */
}
END_TEST

START_TEST(only_what_a_backup_of_this_cluster_needs_counts)
{
    fork_at(5.5, 2);
    has(2, 10, 19);
    ck_assert_str_eq(gaps_before(20), "no backup");
    backup(1, 7, 7.5); /* on the abandoned part of its timeline */
    backup(2, 20, 20.5);
    ck_assert_str_eq(gaps_before(20), "no backup");
    backup(2, 10, 10.5);
    ck_assert_str_eq(gaps_before(20), "");
    ck_assert_str_eq(gaps_before(21), "lost 2:20+1 in none; ");
}
END_TEST

START_TEST(retention_may_keep_only_the_wal_of_an_old_backup_itself)
{
    run("a", (struct wal_position){1, AT(1)}, (struct wal_position){1, AT(20)}, false);
    backup(1, 2, 3.5);
    backup(1, 10, 10.5);
    has(1, 2, 3);
    has(1, 10, 19);
    ck_assert_str_eq(gaps_before(20), "");
    has(1, 4, 4);
    ck_assert_str_eq(gaps_before(20), "lost 1:5+5 in a; ");
}
END_TEST

START_TEST(an_earlier_gap_fails_only_without_a_later_backup)
{
    run("a", (struct wal_position){1, AT(10.5)}, (struct wal_position){1, AT(20)}, false);
    backup(1, 2, 2.5);
    has(1, 2, 4);
    has(1, 6, 19);
    ck_assert_str_eq(gaps_before(20), "lost 1:5+1 in none; ");
    backup(1, 8, 8.5);
    ck_assert_str_eq(gaps_before(20), "bypassed 1:5+1 in none; ");
}
END_TEST

static const char *gaps_without(uint32_t timeline, int first, int last, bool damaging)
{
    reset();
    run("a", (struct wal_position){1, AT(4.5)}, (struct wal_position){1, AT(8.2)}, false);
    run("b", (struct wal_position){1, AT(8.5)}, (struct wal_position){1, AT(12.2)}, damaging);
    run("c", (struct wal_position){1, AT(12.5)}, (struct wal_position){2, AT(16.5)}, false);
    backup(1, 2, 2.5);
    backup(2, 19, 19.5);
    fork_at(14.5, 2);
    has_history("00000002.history");
    for (int i = 2; i < 20; i++)
        if ((i < 14 ? 1U : 2U) != timeline || i < first || i > last)
            has(i < 14 ? 1 : 2, i, i);
    return gaps_before(20);
}

START_TEST(a_gap_belongs_to_the_run_that_completed_or_lost_its_segments)
{
    ck_assert_str_eq(gaps_without(1, 3, 3, false), "bypassed 1:3+1 in none; ");
    ck_assert_str_eq(gaps_without(1, 4, 4, false), "lost 1:4+1 in a; ");
    ck_assert_str_eq(gaps_without(1, 7, 9, false), "lost 1:7+3 in a; ");
    ck_assert_str_eq(gaps_without(1, 8, 8, false), "lost 1:8+1 in b; ");
    ck_assert_str_eq(gaps_without(1, 3, 13, false), "lost 1:3+11 in c; "); /* a backlog */
    ck_assert_str_eq(gaps_without(2, 17, 17, false), "lost 2:17+1 after c; ");
}
END_TEST

START_TEST(deliberate_damage_exempts_only_its_own_gap)
{
    ck_assert_str_eq(gaps_without(1, 8, 9, true), "deliberate 1:8+2 in b; ");
    ck_assert_str_eq(gaps_without(1, 7, 9, true), "deliberate 1:7+3 in b; ");
    ck_assert_str_eq(gaps_without(1, 6, 6, true), "lost 1:6+1 in a; ");
    ck_assert_str_eq(gaps_without(1, 11, 13, true), "lost 1:11+3 in c; ");
}
END_TEST

START_TEST(a_million_segments_are_judged)
{
    backup(1, 1, 1.5);
    for (int i = 1; i <= 100; i++) {
        has((uint32_t) i, (i - 1) * 10000, i * 10000 - 1 - (i == 70));
        has_history(arena_printf(arena, "%08X.history", i + 1));
        fork_at(i * 10000, (uint32_t) i + 1);
    }
    ck_assert_str_eq(gaps_before(1000000), "lost 6:699999+1 in none; ");
}
END_TEST

TEST_MAIN("WAL gaps", 60, setup, teardown, only_the_history_of_the_last_timeline_counts,
          a_fork_between_two_segments_needs_the_old_timelines_last,
          only_what_a_backup_of_this_cluster_needs_counts,
          retention_may_keep_only_the_wal_of_an_old_backup_itself,
          an_earlier_gap_fails_only_without_a_later_backup,
          a_gap_belongs_to_the_run_that_completed_or_lost_its_segments,
          deliberate_damage_exempts_only_its_own_gap, a_million_segments_are_judged)
