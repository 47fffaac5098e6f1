/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include "lib/pg/backup_environment.h"
#include "tests/support/suite.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

START_TEST(an_option_overrides_the_prefix_and_that_the_environment)
{
    const char *const *both = WORDS("WALG_CONFIG_PATH=/w", "PGBACKREST_CONFIG=/p");

    ck_assert_str_eq(archiver_config_file(NULL, NULL, NULL), "");
    ck_assert_str_eq(archiver_config_file("", WORDS("wal-g"), both), "/w");
    ck_assert_str_eq(archiver_config_file("", WORDS("pgbackrest", "--stanza=s"), both), "/p");
    ck_assert_str_eq(archiver_config_file("", WORDS("env", "WALG_CONFIG_PATH=/e", "wal-g"), both),
                     "/e");
    ck_assert_str_eq(archiver_config_file(
                         "", WORDS("env", "WALG_CONFIG_PATH=/e", "wal-g", "--config", "/o"), both),
                     "/o");
    ck_assert_str_eq(
        archiver_config_file("", WORDS("pgbackrest", "--config=/o", "--stanza=s"), both), "/o");
    ck_assert_str_eq(archiver_config_file("/given", WORDS("wal-g"), both), "/given");
}
END_TEST

TEST_MAIN("backup_environment", 10, NULL, NULL,
          an_option_overrides_the_prefix_and_that_the_environment)
