/* SPDX-License-Identifier: MIT */
/*
 * The time of postgres.pages on a running server, with its login and checkpoint, against that of
 * pg_checksums on the same files. They are cached, so that the drive does not hide a difference.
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

static double measure_ratio(struct postgres_fixture *fixture)
{
    postgres_fixture_stop(fixture, 0, "fast");
    int64_t begun_ns = clock_boot_ns();
    must_shell("%s/pg_checksums %s", fixture->bin, fixture->servers[0].data);
    double theirs_s = (double) (clock_boot_ns() - begun_ns) / NS_PER_SECOND;

    postgres_fixture_start(fixture, 0);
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

START_TEST(bench_pages)
{
    struct postgres_fixture *fixture = postgres_fixture_new(1);
    double ratios[ROUNDS];

    postgres_fixture_query(fixture, 0,
                           "CREATE UNLOGGED TABLE public.t (x text) WITH (fillfactor = 10)");
    for (int i = 0; i < 14; i++) /* a row a page, into a second segment */
        postgres_fixture_query(fixture, 0,
                               "INSERT INTO public.t SELECT repeat(md5(n::text), 30) FROM "
                               "generate_series(1, 10000) AS n");
    for (int i = 0; i < ROUNDS; i++)
        ratios[i] = measure_ratio(fixture);
    postgres_fixture_free(fixture);
    qsort(ratios, ROUNDS, sizeof ratios[0], ascending);
    printf("median ratio: %.2f\n", ratios[ROUNDS / 2]);
    ck_assert_double_le(ratios[ROUNDS / 2], 1.5);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {bench_pages};

    postgres_fixture_reap();
    return run_suite("pages", 600, NULL, NULL, tests, 1);
}
