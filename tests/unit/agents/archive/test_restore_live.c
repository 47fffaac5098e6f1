/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Restores through the stand-in for WAL-G, and the files of a running server's relations. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/archive_site.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

static const char *add_orders(void)
{
    site_sql("CREATE DATABASE shop");
    return site_shell("printf %s $(psql -XAtq shop -c 'CREATE TABLE orders AS SELECT 1' -c "
                      "CHECKPOINT -c \"SELECT pg_relation_filepath('orders')\")");
}

START_TEST(a_backup_passes_only_with_all_its_files)
{
    const char *file = add_orders();
    json_t *result = NULL;

    site_back_up();
    site_archive_and_stop();
    SUCCEEDS(site_restore(false, &result));
    ck_assert(json_equal(json_object_get(result, "unchecked"), json_own(site.arena, json_array())));
    site_shell("chmod 0 archive/base*/*/files_metadata.json");
    ck_assert_int_eq(site_restore(false, NULL), STATUS_UNREACHABLE);
    site_shell("chmod 644 archive/base*/*/files_metadata.json");
    site_shell(TEXT("part=$(echo archive/base*/*/tar*/part_001*); mkdir all; lz4 -dc $part | tar "
                    "-xC all; rm all/%s; chmod 700 all; tar -cC all . | lz4 >$part",
                    file));
    site_expect_failure(site_restore(false, NULL), TEXT("the fetched copy lacks file %s", file));
    site_shell("truncate -s 999 archive/base*/*/files_metadata.json");
    site_expect_failure(site_restore(false, NULL), "relation \"shop.public.orders\" lacks");
}
END_TEST

static void expect_found(const char *part)
{
    json_t *result = NULL;

    SUCCEEDS(site_call("postgres.relation-files", json_object(), &result));
    OWNED_MEMORY char *text = json_dumps(result, 0);
    ck_assert_msg(strstr(text, part) != NULL, "%s", text);
}

#define NO_PROBLEM "\"problems\": []"

START_TEST(a_relation_needs_each_segment)
{
    site_sql(
        "CREATE UNLOGGED TABLE t (); UPDATE pg_class SET relpages = 140000 WHERE relname = 't'");
    const char *name = site_sql("SELECT pg_relation_filepath('t')");
    const char *const steps[][2] = {
        {"true", NO_PROBLEM},
        {"truncate -s 1G $f", TEXT("lacks file %s.1", name)},
        {"touch $f.1", NO_PROBLEM},
        {"truncate -s 8K $f $f.1", TEXT("lacks the end of file %s", name)},
        {"mv ${f}_init kept", TEXT("lacks file %s_init", name)},
        {"mv kept ${f}_init; rm $f.1", NO_PROBLEM}};

    for (size_t i = 0; i < countof(steps); i++) {
        site_shell(TEXT("f=%s/%s; %s", site.server.data, name, steps[i][0]));
        expect_found(steps[i][1]);
    }
}
END_TEST

static void fail_to_index(const char *name)
{
    site_shell(TEXT("! psql -X -c 'CREATE UNIQUE INDEX CONCURRENTLY %s ON t (i)'", name));
    ck_assert_str_eq(
        site_sql(TEXT("SELECT indisready FROM pg_index WHERE indexrelid = '%s'::regclass", name)),
        "f");
}

/* Restored, `early` lacks its init fork, and `late` has no file at all. */
START_TEST(an_unlogged_index_that_was_never_built_needs_no_files)
{
    site_sql("CREATE UNLOGGED TABLE t AS VALUES (1), (1); ALTER TABLE t RENAME column1 TO i;"
             "CREATE INDEX built ON t (i)");
    fail_to_index("early");
    site_back_up();
    fail_to_index("late");
    expect_found(NO_PROBLEM);
    const char *init = site_sql("SELECT pg_relation_filepath('built') || '_init'");
    site_shell(TEXT("rm %s/%s", site.server.data, init));
    expect_found(TEXT("lacks file %s", init));
    site_archive_and_stop();
    SUCCEEDS(site_restore(false, NULL));
}
END_TEST

START_TEST(a_database_that_cannot_be_read_is_named)
{
    const char *file = add_orders();

    site_sql("ALTER DATABASE shop SET session_preload_libraries = absent");
    expect_found(NO_PROBLEM ", \"unchecked\": [\"the relations of database");
    site_sql("ALTER DATABASE shop RESET ALL; ALTER DATABASE shop ALLOW_CONNECTIONS false");
    expect_found("it allows no connections");
    site_sql("ALTER DATABASE shop ALLOW_CONNECTIONS true");
    static const char *const lost[] = {"1259", "PG_VERSION", ""};
    for (size_t i = 0; i < countof(lost); i++) {
        site_shell(TEXT("cd %s; rm -r ./$(dirname %s)/%s", site.server.data, file, lost[i]));
        expect_found("cannot be read");
    }
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    OWNED_MEMORY char *stand_in = realpath("tests/doubles/wal-g", NULL);
    const TTest *const tests[] = {a_backup_passes_only_with_all_its_files,
                                  a_relation_needs_each_segment,
                                  an_unlogged_index_that_was_never_built_needs_no_files,
                                  a_database_that_cannot_be_read_is_named};

    if (why != NULL)
        return run_suite_unless(why, "restore", 1, NULL, NULL, NULL, 0);
    return site_run("stand-in", stand_in, 200, tests, countof(tests));
}
