/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <string.h>

#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "topologies/archive/requests.h"

static struct topology under_envdir(const char *tool)
{
    static const char *const prefix[] = {"envdir", "/e", NULL};

    return (struct topology){
        .database.data = "/d",
        .archive = {
            .tool = tool, .prefix = prefix, .program = "/p", .stanza = "s", .scratch = "/s"}};
}

static void expect_commands(const char *tool, const char *of_restore, const char *of_scan)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct topology topology = under_envdir(tool);
    const struct archive_use use = archiver_use_aside(arena, &topology, NULL);

    ck_assert_str_eq(archiver_restore(arena, &topology, &use).restore_command, of_restore);
    ck_assert_str_eq(archiver_scan_fetched(arena, &topology).fetch, of_scan);
}

START_TEST(wal_g_prefetches_into_the_scratch_directory)
{
    expect_commands(
        "wal-g",
        "envdir /e /p wal-fetch \"%f\" \"%p\" --walg-prefetch-dir=/s/ordeal-restored/pg_wal",
        "envdir /e /p wal-fetch \"%f\" \"%p\" --walg-prefetch-dir=/s/ordeal-archived/pg_wal "
        "--walg-download-concurrency=1");
}
END_TEST

START_TEST(pgbackrest_fetches_without_the_spool)
{
    expect_commands(
        "pgbackrest",
        "envdir /e /p  --stanza=s --pg1-path=/s/ordeal-restored archive-get \"%f\" \"%p\" "
        "--no-archive-async",
        "envdir /e /p  --stanza=s --pg1-path=/d archive-get \"%f\" \"%p\" --no-archive-async");
}
END_TEST

START_TEST(a_file_that_the_prefix_may_override_is_not_read)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct topology topology = under_envdir("pgbackrest");

    topology.archive.config = "/c";
    ck_assert_str_eq(archiver_scan_files(arena, &topology).store.items[1], "");
}
END_TEST

TEST_MAIN("requests", 10, NULL, NULL, wal_g_prefetches_into_the_scratch_directory,
          pgbackrest_fetches_without_the_spool, a_file_that_the_prefix_may_override_is_not_read)
