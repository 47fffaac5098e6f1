/* SPDX-License-Identifier: MIT */
/*
 * The time of postgres.pages on a running server, with its login and checkpoint, against that of
 * pg_checksums on the same files: one large table or many small ones, cached or not.
 *
 * usage: bench_pages
 */
#include <check.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

enum { ROUNDS = 5 };

static void set_cache(const struct postgres_fixture *fixture, bool cached)
{
    if (cached)
        must_shell("find %s/base -type f -exec cat {} + >/dev/null", fixture->servers[0].data);
    else
        must_shell("sync; /usr/bin/python3 -c 'import glob, os, sys\nfor path in "
                   "glob.glob(sys.argv[1] + \"/base/*/*\"):\n"
                   "    with open(path) as file: os.posix_fadvise(file.fileno(), 0, 0, "
                   "os.POSIX_FADV_DONTNEED)' %s",
                   fixture->servers[0].data);
}

static double measure_ratio(struct postgres_fixture *fixture, bool cached)
{
    postgres_fixture_stop(fixture, 0, "fast");
    set_cache(fixture, cached);
    int64_t begun_ns = clock_boot_ns();
    must_shell("%s/pg_checksums %s", fixture->bin, fixture->servers[0].data);
    double theirs_s = (double) (clock_boot_ns() - begun_ns) / NS_PER_SECOND;

    postgres_fixture_start(fixture, 0);
    set_cache(fixture, cached);
    begun_ns = clock_boot_ns();
    OWNED_JSON json_t *reply = postgres_fixture_call(fixture, 0, "postgres.pages", NULL);
    double ours_s = (double) (clock_boot_ns() - begun_ns) / NS_PER_SECOND;

    ck_assert_int_eq(json_number(reply, "bad", -1), 0);
    printf("%d pages: %.2f s, pg_checksums %.2f s\n", (int) json_number(reply, "blocks", 0), ours_s,
           theirs_s);
    return ours_s / theirs_s;
}

static int ascending(const void *a, const void *b)
{
    double left = *(const double *) a, right = *(const double *) b;

    return (left > right) - (left < right);
}

static void compare(struct postgres_fixture *fixture, const char *title)
{
    for (int cached = 1; cached >= 0; cached--) {
        double ratios[ROUNDS];

        for (int i = 0; i < ROUNDS; i++)
            ratios[i] = measure_ratio(fixture, cached);
        qsort(ratios, ROUNDS, sizeof ratios[0], ascending);
        printf("%s, %s: median ratio %.2f\n", title, cached ? "cached" : "not cached",
               ratios[ROUNDS / 2]);
        ck_assert_double_le(ratios[ROUNDS / 2], 1.5);
    }
    postgres_fixture_free(fixture);
}

#define TABLE "(x text) WITH (fillfactor = 10)" /* a row a page */
#define ROWS "SELECT repeat(md5(n::text), 30) FROM generate_series"

START_TEST(one_large_table)
{
    struct postgres_fixture *fixture = postgres_fixture_new(1);

    postgres_fixture_query(fixture, 0, "CREATE UNLOGGED TABLE public.t " TABLE);
    for (int i = 0; i < 14; i++) /* into a second segment */
        postgres_fixture_query(fixture, 0, "INSERT INTO public.t " ROWS "(1, 10000) AS n");
    compare(fixture, "one large table");
}
END_TEST

START_TEST(many_small_tables)
{
    struct postgres_fixture *fixture = postgres_fixture_new(1);

    for (int i = 0; i < 50; i++)
        postgres_fixture_query(fixture, 0,
                               "DO $$ DECLARE name text; BEGIN FOR i IN 1..200 LOOP name := 't' || "
                               "md5(random()::text);"
                               " EXECUTE 'CREATE UNLOGGED TABLE public.' || name || ' " TABLE "';"
                               " EXECUTE 'INSERT INTO public.' || name || ' " ROWS
                               "(1, 10) AS n'; END LOOP; END $$");
    compare(fixture, "10,000 small tables");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {one_large_table, many_small_tables};

    postgres_fixture_reap();
    return run_suite("pages", 600, NULL, NULL, tests, 2);
}
