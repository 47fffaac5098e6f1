/* SPDX-License-Identifier: MIT */
/*
 * What the checks for missing files add to a restore of 20,000 tables with WAL-G. Each table has an
 * index and one row, and all files are in memory, so that the restore itself is as short as can be.
 *
 * usage: bench_restore
 */
#include "agents/postgres/copy/backup_files.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/archive_site.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

static double seconds_since(int64_t begun_ns)
{
    return (double) (clock_boot_ns() - begun_ns) / NS_PER_SECOND;
}

/* The idle server has the files of its backup. */
static double time_checks(void)
{
    struct backup_files files = {
        .arena = site.arena, .session = &site.session, .deadline_ns = deadline_in_ms(60000)};
    OWNED_JSON json_t *argv = archiver_argv(site.use.archiver->fetch, &site.use);
    int64_t begun_ns = clock_boot_ns();

    SUCCEEDS(backup_files_check_stored(&files, json_argv(site.arena, argv), &site.problem));
    SUCCEEDS(backup_files_check_fetched(&files, &site.problem));
    ck_assert_uint_eq(files.unchecked.count, 0);
    printf("the files of the backup: %.2f s\n", seconds_since(begun_ns));
    SUCCEEDS(site_call("postgres.relation-files", json_object(), NULL));
    return seconds_since(begun_ns);
}

START_TEST(bench_restore)
{
    json_t *result = NULL;

    site_sql("DO $$BEGIN FOR i IN 1..20000 LOOP EXECUTE format('CREATE TABLE t%s (i int PRIMARY "
             "KEY); INSERT INTO t%1$s VALUES (1)', i); COMMIT; END LOOP; END$$");
    site_back_up();
    double checks_s = time_checks();
    site_archive_and_stop();
    int64_t begun_ns = clock_boot_ns();
    SUCCEEDS(site_restore(true, &result));
    double rest_s = seconds_since(begun_ns) - checks_s;
    printf("both checks: %.2f s; the restore without them: %.2f s, with %d ms of fetch and %d ms "
           "of recovery\n",
           checks_s, rest_s, (int) json_number(result, "fetch_ms", 0),
           (int) json_number(result, "recovery_ms", 0));
    ck_assert_double_le(checks_s, rest_s / 10);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {bench_restore};

    if (why != NULL)
        return run_suite_unless(why, "restore", 1, NULL, NULL, NULL, 0);
    return site_run("wal-g", "wal-g", 900, tests, 1);
}
