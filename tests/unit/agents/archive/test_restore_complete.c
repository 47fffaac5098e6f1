/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 90 s */
/* With real archivers, a backup that lacks data does not pass, and a sound one does. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/archive_site.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

#define WAL_G "./archiver --config wal-g.yaml "
#define DELTAS                                                                                     \
    "WALG_DELTA_MAX_STEPS: 3\nWALG_TAR_SIZE_THRESHOLD: 8000000\nWALG_DOWNLOAD_CONCURRENCY: 1\n"
#define DUMP "pg_dump shop >dump; grep -v 'restrict ' dump | sha256sum"

static void in_shop(const char *statement)
{
    site_shell(TEXT("psql -Xq shop -c \"%s\"", statement));
}

static void add_shop(void)
{
    static const char *const tables[] = {"idle", "changed", "orders", "late"};

    site_sql("CREATE DATABASE shop");
    for (size_t i = 0; i < countof(tables); i++)
        in_shop(TEXT("CREATE TABLE %s WITH (autovacuum_enabled = off) AS SELECT i, repeat('x', "
                     "900) FROM generate_series(1, 9000) AS i",
                     tables[i]));
}

static void passes_with_all_checked(void)
{
    json_t *result = NULL;

    SUCCEEDS(site_restore(false, &result));
    ck_assert_msg(
        json_equal(json_object_get(result, "unchecked"), json_own(site.arena, json_array())), "%s",
        json_dumps(result, 0));
}

/* Without Ordeal. */
static const char *dump_of_restored_copy(void)
{
    site_shell(TEXT("mkdir -m 700 copy; " WAL_G "backup-fetch copy %s; touch copy/recovery.signal",
                    site.use.backup));
    return site_shell("echo \"restore_command = '$PWD/archiver --config $PWD/wal-g.yaml wal-fetch "
                      "%f %p'\" >>copy/postgresql.conf;"
                      "pg_ctl -s -D copy -l log -o '-c archive_mode=off -c hot_standby=off' start;"
                      "until pg_isready -q; do sleep 0.1; done;" DUMP
                      "; pg_ctl -s -D copy stop; rm -r copy");
}

START_TEST(each_object_of_a_backup_and_its_delta_is_removed)
{
    size_t parts = 0;

    site_configure(DELTAS);
    add_shop();
    site_back_up();
    in_shop("UPDATE changed SET i = -i; DELETE FROM orders WHERE i = 7");
    site_back_up();
    ck_assert_ptr_nonnull(strstr(site.use.backup, "_D_"));
    in_shop("INSERT INTO late VALUES (0)");
    const char *dump = site_shell(DUMP);
    site_archive_and_stop();
    passes_with_all_checked();
    ck_assert_str_eq(dump_of_restored_copy(), dump);
    char *rest = arena_strdup(site.arena, site_shell("find archive/base* -type f | sort"));
    for (const char *object; (object = strsep(&rest, "\n"))[0] != '\0';) {
        site_shell(TEXT("mv %s removed", object));
        enum status status = site_restore(false, NULL);
        printf("%s: %s\n", object, status == STATUS_OK ? "passed" : site.problem.message);
        if (strstr(object, "/part_") != NULL) {
            site_expect_failure(status, strrchr(object, '/') + 1);
            parts++;
        }
        if (status == STATUS_OK)
            ck_assert_str_eq(dump_of_restored_copy(), dump);
        site_shell(TEXT("mv removed %s", object));
    }
    ck_assert_uint_ge(parts, 6);
}
END_TEST

/* Removes the object that has the table. */
static void remove_orders(void)
{
    site_shell(TEXT("f=$(psql -XAt shop -c \"SELECT pg_relation_filepath('orders')\"); rm $(%s)",
                    site_is("pgbackrest") ? "ls archive/backup/main/2*/pg_data/$f.*"
                                          : "for p in archive/base*/*/tar*/part*; do lz4 -dc $p | "
                                            "tar -t | grep -qx /$f && echo $p; done"));
}

START_TEST(no_kind_of_restore_accepts_a_lost_table)
{
    const char *what = site_is("wal-g") ? "relation \"shop.public.orders\"" : "/base/";

    site_configure(site_is("wal-g") ? DELTAS : "job-retry=0\n");
    add_shop();
    site_back_up();
    remove_orders();
    in_shop("INSERT INTO orders VALUES (0)");
    site_expect_failure(site_restore_member("archive.trial", NULL), what);
    site_archive_and_stop();
    site_expect_failure(site_restore(false, NULL), what);
    must_shell("rm -r %s", site.server.data);
    site_expect_failure(site_restore_member("postgres.restore", NULL), what);
}
END_TEST

START_TEST(the_trial_verifies_the_pages_of_the_backup)
{
    json_t *result = NULL;

    add_shop();
    site_back_up();
    SUCCEEDS(site_restore_member("archive.trial", &result));
    ck_assert_int_gt(json_number(result, "blocks", 0), 4000);
    site_shell(TEXT("yes | head -c 1024 | dd bs=1024 seek=24 conv=notrunc status=none of=%s/$(psql "
                    "-XAt shop -c \"SELECT pg_relation_filepath('orders')\")",
                    site.server.data));
    site_back_up();
    site_expect_failure(site_restore_member("archive.trial", NULL),
                        " block 3 has an invalid header");
}
END_TEST

START_TEST(without_a_list_only_the_relations_are_checked)
{
    json_t *result = NULL;

    site_configure("WALG_WITHOUT_FILES_METADATA: true\nWALG_TAR_SIZE_THRESHOLD: 8000000\n");
    add_shop();
    site_back_up();
    SUCCEEDS(site_restore_member("archive.trial", &result));
    OWNED_MEMORY char *text = json_dumps(result, 0);
    ck_assert_msg(strstr(text, "were not checked: it has no list of files") != NULL, "%s", text);
    remove_orders();
    site_expect_failure(site_restore_member("archive.trial", NULL), "\"shop.public.orders\" lacks");
}
END_TEST

START_TEST(a_sound_backup_passes_despite_concurrent_ddl)
{
    json_t *result = NULL;

    site_configure(site_is("wal-g") ? DELTAS : "");
    site_add_tablespace("extra", EXTRA);
    site_sql("CREATE UNLOGGED TABLE u (i serial PRIMARY KEY, t text); INSERT INTO u VALUES (1); "
             "CREATE TABLE p (i int PRIMARY KEY) PARTITION BY LIST (i)");
    site_shell("(i=0; until [ -e stop ]; do i=$((i + 1)); echo \"CREATE TABLE t$i (t text UNIQUE); "
               "INSERT INTO t$i VALUES (1); TRUNCATE u, extra; DROP TABLE IF EXISTS t$((i - 5)); "
               "CREATE TEMP TABLE x (); DISCARD TEMP; CHECKPOINT;\"; sleep 0.01; done | psql -X; "
               "touch stopped) >ddl 2>&1 &");
    site_back_up();
    site_back_up();
    for (int i = 0; i < 50; i++) {
        SUCCEEDS(site_call("postgres.relation-files", json_object(), &result));
        ck_assert_uint_eq(json_array_size(json_object_get(result, "problems")), 0);
        ck_assert_uint_eq(json_array_size(json_object_get(result, "unchecked")), 0);
    }
    site_shell("touch stop; timeout 60 sh -c 'until [ -e stopped ]; do sleep 0.1; done'; [ $(grep "
               "-c TRUNCATE ddl) -gt 10 ]");
    site_archive_and_stop();
    passes_with_all_checked();
    SUCCEEDS(site_restore_member("archive.trial", NULL));
}
END_TEST

START_TEST(other_ways_to_take_a_backup_pass)
{
    static const char *const ways[] = {"", "--copy-composer", "--rating-composer",
                                       "--database-composer"};

    site.use.backup = "LATEST";
    for (size_t i = 0; i < countof(ways); i++) {
        site_shell(TEXT(WAL_G "backup-push %s %s", site.server.data, ways[i]));
        passes_with_all_checked();
    }
}
END_TEST

START_TEST(an_encrypted_backup_with_a_large_list_in_a_second_storage)
{
    site_shell("export GNUPGHOME=$PWD; gpg --batch --passphrase '' --quick-gen-key test rsa2048 "
               "encr; gpg -a --export-secret-keys >key; gpgconf --kill gpg-agent; mkdir second");
    site_configure("WALG_PGP_KEY_PATH: " HOME
                   "/key\nWALG_FAILOVER_STORAGES: { second: { WALG_FILE_PREFIX: " HOME
                   "/second } }\n");
    site_back_up();
    site_archive_and_stop();
    site_shell("f=$(echo archive/base*/*/files*); printf %20000000s | cat - $f >padded; mv padded "
               "$f; cp -a archive/base* second; rm -r archive/base*");
    passes_with_all_checked();
    site_shell("truncate -s 0 second/*/*/tar*/part_001*");
    site_expect_failure(site_restore(false, NULL), "lacks part_001");
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    enum { FOR_BOTH = 2 };
    const TTest *const tests[] = {no_kind_of_restore_accepts_a_lost_table,
                                  a_sound_backup_passes_despite_concurrent_ddl,
                                  each_object_of_a_backup_and_its_delta_is_removed,
                                  the_trial_verifies_the_pages_of_the_backup,
                                  without_a_list_only_the_relations_are_checked,
                                  other_ways_to_take_a_backup_pass,
                                  an_encrypted_backup_with_a_large_list_in_a_second_storage};

    if (why != NULL)
        return run_suite_unless(why, "complete", 1, NULL, NULL, NULL, 0);
    return site_run("wal-g", "wal-g", 300, tests, countof(tests)) |
           site_run("pgbackrest", "pgbackrest", 300, tests, FOR_BOTH);
}
