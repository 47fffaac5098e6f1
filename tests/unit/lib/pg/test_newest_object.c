/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "lib/pg/newest_object.h"

#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "tests/support/suite.h"

static const struct {
    const char *name;
    int64_t bytes;
} wal_g[] =
    {
        {"basebackups_005/base_000000010000000000000002/tar_partitions/part_001.tar.lz4", 900},
        {"basebackups_005/base_000000010000000000000009/metadata.json", 100},
        {"basebackups_005/base_000000010000000000000009/tar_partitions/part_001.tar.lz4", 500},
        {"basebackups_005/base_000000010000000000000009_backup_stop_sentinel.json", 9999},
        {"wal_005/00000002.history.lz4", 60},
        {"wal_005/0000000A.history.lz4", 60},
        {"wal_005/000000010000000000000010.lz4", 5},
        {"wal_005/00000002000000000000000F.lz4", 5},
        {"wal_005/000000010000000000000002.00000028.backup.lz4", 5},
        {"wal_005/000000010000000000000011.lz4.ordeal-old", 5},
},
  pgbackrest[] = {
      {"backup/main/20261222-043610F/pg_data/base/1/1255.lz4", 800},
      {"backup/main/20261223-043610F/backup.manifest", 70},
      {"backup/main/20261223-043610F/pg_data/base/1/1255.lz4", 700},
      {"backup/main/backup.history/2026/20261223-043610F.manifest.gz", 9000},
      {"backup/main/backup.info", 900},
      {"archive/main/15-1/0000000100000000/000000010000000000000003-0a1b.lz4", 5},
};

#define EXPECT(names, of, folder, expected)                                                        \
    do {                                                                                           \
        struct newest_object newest = {.kind = (of), .below = strlen(folder) + 1};                 \
        for (size_t i = 0; i < countof(names); i++)                                                \
            if (strncmp((names)[i].name, folder, strlen(folder)) == 0)                             \
                newest_object_consider(&newest, (names)[i].name, (names)[i].bytes);                \
        ck_assert_str_eq(newest.name, expected);                                                   \
    } while (0)

START_TEST(of_wal_g)
{
    EXPECT(wal_g, "segment", "wal_005", "wal_005/000000010000000000000010.lz4");
    EXPECT(wal_g, "history", "wal_005", "wal_005/0000000A.history.lz4");
    EXPECT(wal_g, "backup", "basebackups_005",
           "basebackups_005/base_000000010000000000000009/tar_partitions/part_001.tar.lz4");
}
END_TEST

START_TEST(of_pgbackrest)
{
    EXPECT(pgbackrest, "segment", "archive/main",
           "archive/main/15-1/0000000100000000/000000010000000000000003-0a1b.lz4");
    EXPECT(pgbackrest, "history", "archive/main", "");
    EXPECT(pgbackrest, "backup", "backup/main",
           "backup/main/20261223-043610F/pg_data/base/1/1255.lz4");
}
END_TEST

TEST_MAIN("newest object", 5, NULL, NULL, of_wal_g, of_pgbackrest)
