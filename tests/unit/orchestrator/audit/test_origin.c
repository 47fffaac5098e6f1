/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Whose files an archive holds. The primary is in segment 0x20 of timeline 3, which left 1 in 0x10.
 */
#include <stdcountof.h>

#include "lib/base/timestamp.h"
#include "lib/data/json.h"
#include "orchestrator/audit/origin.h"
#include "tests/support/suite.h"

enum { INITDB = 1000, PROMOTED = 5000, REJOINED = 6000, NOW = 9000 };

#define WAL(timeline, segment) "0000000" #timeline "00000000000000" #segment
#define IDENTIFIER ((uint64_t) INITDB << 32 | 7)

static struct arena *arena;
static struct ha_member members[2];
static struct origin_evidence evidence;

static void add(const char *wal, int64_t written_s)
{
    LIST_ADD(arena, evidence.files, .wal = wal, .written_s = written_s);
}

static void reset(void)
{
    static const struct topology_node nodes[2];

    members[0] = (struct ha_member){.node = &nodes[0],
                                    .primary = true,
                                    .timeline = 3,
                                    .lsn = 0x20000000,
                                    .server.started = "2000.5",
                                    .answer = {.system_identifier = arena_printf(
                                                   arena, "%llu", (unsigned long long) IDENTIFIER),
                                               .time = timestamp_text(arena, NOW),
                                               .segment_bytes = 1 << 24}};
    LIST_ADD(arena, members[0].server.history, .timeline = 1, .lsn = 0x10000100);
    members[1] = (struct ha_member){.node = &nodes[1],
                                    .server.started = arena_printf(arena, "%d.5", REJOINED)};
    evidence = (struct origin_evidence){.state = {.primary = nodes, .count = 2, .members = members},
                                        .version = 15};
    add("00000003.history", PROMOTED);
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

#define ASSERT_ORIGIN(expected) ck_assert_int_eq(origin_decide(arena, &evidence).kind, expected)

START_TEST(one_file_decides_and_only_a_doubt_can_be_accepted)
{
    static const struct {
        const char *title;
        struct archived_file file;
        enum origin_kind kind;
    } cases[] = {
        {"the last complete segment", {WAL(3, 1F), NOW, NULL}, ORIGIN_OWN},
        {"the current segment", {WAL(3, 20), NOW, NULL}, ORIGIN_FOREIGN},
        {"a copy that was ahead", {WAL(3, 39), PROMOTED, NULL}, ORIGIN_FOREIGN},
        {"a backup in the current segment", {WAL(3, 20), NOW, "b"}, ORIGIN_OWN},
        {"a backup after it", {WAL(3, 21), NOW, "b"}, ORIGIN_FOREIGN},
        {"a backup without a position", {"", NOW, "b"}, ORIGIN_OWN},
        {"a gap that is filled late", {WAL(1, 0F), NOW, NULL}, ORIGIN_OWN},
        {"WAL after a recovery target", {WAL(1, 90), PROMOTED - 1, NULL}, ORIGIN_OWN},
        {"a former primary's last upload", {WAL(1, 30), REJOINED + 2, NULL}, ORIGIN_OWN},
        {"an abandoned promotion", {WAL(2, 30), PROMOTED, NULL}, ORIGIN_OWN},
        {"an upload after the rejoin", {WAL(1, 30), REJOINED + 3, NULL}, ORIGIN_UNDECIDED},
        {"an original that has stopped", {WAL(1, 30), NOW - 601, NULL}, ORIGIN_UNDECIDED},
        {"an original that goes on", {WAL(1, 10), NOW - 600, NULL}, ORIGIN_FOREIGN},
        {"its backup", {WAL(1, 11), NOW, "b"}, ORIGIN_FOREIGN},
        {"a sibling that goes on", {WAL(2, 05), NOW, NULL}, ORIGIN_FOREIGN},
        {"a later timeline", {"00000004.history", PROMOTED, NULL}, ORIGIN_UNDECIDED},
        {"one that goes on", {WAL(4, 15), NOW, NULL}, ORIGIN_FOREIGN},
        {"a timeline before pg_upgrade", {WAL(9, 90), INITDB - 1, NULL}, ORIGIN_OWN},
        {"a position before pg_upgrade", {WAL(3, 90), INITDB - 1, NULL}, ORIGIN_OWN},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        const struct archived_file *file = &cases[i].file;

        reset();
        LIST_ADD(arena, evidence.files, file->wal, file->written_s, file->backup);
        ck_assert_msg(origin_decide(arena, &evidence).kind == cases[i].kind, "%s", cases[i].title);
        evidence.accepted_s = NOW;
        ASSERT_ORIGIN(cases[i].kind == ORIGIN_FOREIGN ? ORIGIN_FOREIGN : ORIGIN_OWN);
    }
}
END_TEST

START_TEST(the_suggested_time_accepts_all_doubts_but_no_later_file)
{
    add(WAL(1, 30), REJOINED + 9);
    add("00000004.history", PROMOTED);
    evidence.accepted_s = origin_decide(arena, &evidence).written_s;
    ASSERT_ORIGIN(ORIGIN_OWN);
    add(WAL(1, 31), REJOINED + 10);
    ASSERT_ORIGIN(ORIGIN_UNDECIDED);
}
END_TEST

START_TEST(the_old_cluster_may_archive_between_initdb_and_pg_upgrade)
{
    add("00000009.history", INITDB - 1);
    add(WAL(9, 05), INITDB + 500);
    ASSERT_ORIGIN(ORIGIN_OWN);
    add(WAL(9, 90), INITDB + 500);
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
}
END_TEST

START_TEST(a_primary_that_was_removed_archived_until_the_promotion)
{
    evidence.state.count = 1;
    add(WAL(3, 1F), NOW);
    add(WAL(1, 30), PROMOTED);
    ASSERT_ORIGIN(ORIGIN_OWN);
    add(WAL(1, 31), PROMOTED + 1);
    ASSERT_ORIGIN(ORIGIN_UNDECIDED);
}
END_TEST

START_TEST(a_later_primary_may_archive_the_segment_of_a_fork)
{
    LIST_ADD(arena, members[0].server.history, .timeline = 2, .lsn = 0x18000100);
    add(WAL(1, 10), NOW);
    ASSERT_ORIGIN(ORIGIN_OWN);
    add(WAL(1, 11), NOW);
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
}
END_TEST

START_TEST(a_fork_at_the_start_of_a_segment_leaves_that_file)
{
    members[0].server.history.count = 0;
    LIST_ADD(arena, members[0].server.history, .timeline = 1, .lsn = 0x10000000);
    add(WAL(1, 10), NOW);
    ASSERT_ORIGIN(ORIGIN_OWN);
    add(WAL(1, 11), NOW);
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
}
END_TEST

START_TEST(a_silent_member_may_be_on_the_old_timeline)
{
    members[1].server.started = NULL;
    add(WAL(1, 30), NOW);
    ASSERT_ORIGIN(ORIGIN_UNCHECKED);
    add(WAL(3, 30), NOW);
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
}
END_TEST

START_TEST(only_a_timeline_that_was_just_abandoned_is_watched)
{
    members[0].answer.time = timestamp_text(arena, REJOINED + 5);
    ck_assert_int_eq(origin_decide(arena, &evidence).watch_s, 0);
    add(WAL(1, 30), PROMOTED + 10);
    ck_assert_int_eq(origin_decide(arena, &evidence).watch_s, 7);
    add(WAL(1, 31), REJOINED);
    ck_assert_int_eq(origin_decide(arena, &evidence).watch_s, 67);
    members[0].answer.time = timestamp_text(arena, NOW);
    ck_assert_int_eq(origin_decide(arena, &evidence).watch_s, 0);
}
END_TEST

START_TEST(another_system_identifier_needs_an_upgrade)
{
    evidence.system.name = "base backup b";
    evidence.system.identifier = IDENTIFIER;
    evidence.system.version = 15;
    evidence.system.written_s = INITDB;
    ASSERT_ORIGIN(ORIGIN_OWN);
    evidence.system.identifier++;
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
    evidence.system.written_s--;
    LIST_ADD(arena, evidence.files, WAL(1, 05), INITDB - 1, "b");
    ASSERT_ORIGIN(ORIGIN_OWN);
    members[0].lsn = 0x2000000;
    ASSERT_ORIGIN(ORIGIN_UNDECIDED);
    evidence.system.version--;
    ASSERT_ORIGIN(ORIGIN_OWN);
}
END_TEST

START_TEST(a_standby_that_always_archives_may_send_the_segment_of_the_fork)
{
    add(WAL(1, 10), NOW);
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
    members[1].server.settings.json = json_own(arena, json_pack("{s:s}", "archive_mode", "always"));
    ASSERT_ORIGIN(ORIGIN_OWN);
    add(WAL(1, 11), NOW);
    ASSERT_ORIGIN(ORIGIN_FOREIGN);
}
END_TEST

static bool counts(const char *first, const char *system)
{
    json_t *backup = json_pack("{s:s, s:s, s:s*}", "name", "b", "first", first, "system", system);

    return origin_backup_problem(members, (struct values){json_own(arena, backup)}) == NULL;
}

START_TEST(a_backup_counts_by_its_identifier_and_timeline)
{
    ck_assert(counts(WAL(3, 15), members[0].answer.system_identifier));
    ck_assert(counts(WAL(1, 10), NULL));
    ck_assert(counts("", NULL));
    ck_assert(!counts(WAL(3, 15), "8"));
    ck_assert(!counts(WAL(1, 11), NULL));
    ck_assert(!counts(WAL(3, F0), NULL));
    json_t *spanning =
        json_pack("{s:s, s:s, s:i}", "name", "b", "first", WAL(1, 10), "end_lsn", 0x12000000);
    ck_assert_ptr_nonnull(origin_backup_problem(members, (struct values){spanning}));
    json_decref(spanning);
    ck_assert(!counts(WAL(2, 05), NULL));
    members[0].server.history.count = 0;
    ck_assert(counts(WAL(2, 05), NULL));
    ck_assert(!counts(WAL(4, 15), NULL));
}
END_TEST

TEST_MAIN("origin", 10, setup, teardown,
          a_standby_that_always_archives_may_send_the_segment_of_the_fork,
          a_backup_counts_by_its_identifier_and_timeline,
          one_file_decides_and_only_a_doubt_can_be_accepted,
          the_suggested_time_accepts_all_doubts_but_no_later_file,
          the_old_cluster_may_archive_between_initdb_and_pg_upgrade,
          a_primary_that_was_removed_archived_until_the_promotion,
          a_later_primary_may_archive_the_segment_of_a_fork,
          a_fork_at_the_start_of_a_segment_leaves_that_file,
          a_silent_member_may_be_on_the_old_timeline,
          only_a_timeline_that_was_just_abandoned_is_watched,
          another_system_identifier_needs_an_upgrade)
