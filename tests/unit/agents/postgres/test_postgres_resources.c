/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* What postgres.preflight reads of a real server's memory and MultiXact member space. */
#include <inttypes.h>
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/pg/pg_processes.h"
#include "lib/protocol/protocol.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

enum { MEMBERS_PER_FILE = 52352 };

static struct postgres_fixture *fixture;
static const char *data;

static void up(void)
{
    fixture = postgres_fixture_new(1);
    data = fixture->servers[0].data;
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static const struct postgres_preflight_reply *preflight(void)
{
    json_t *reply = postgres_fixture_call(fixture, 0, "postgres.preflight", NULL);

    return REPLY_OF(fixture->arena, postgres_preflight, json_own(fixture->arena, reply));
}

static const char *query(const char *sql)
{
    return postgres_fixture_query(fixture, 0, sql);
}

static void restart(const char *environment, const char *setting)
{
    postgres_fixture_stop(fixture, 0, "fast");
    must_shell("%s setpriv --reuid=postgres --regid=postgres --clear-groups setsid %s/pg_ctl start "
               "-D %s -o '-c %s' >>%s/log 2>&1",
               environment, fixture->bin, data, setting, fixture->servers[0].home);
}

static void expect_scores(int postmaster, int backend, bool adjust_file)
{
    must_shell("echo %d >/proc/%d/oom_score_adj", postmaster, (int) pg_postmaster(data));
    const struct preflight_oom *oom = preflight()->oom;

    ck_assert_int_eq(oom->postmaster, postmaster);
    ck_assert_int_eq(oom->backend, backend);
    ck_assert_int_eq(oom->adjust_file, adjust_file);
}

/* The host decides whether there are huge pages, and whether a score may be negative. */
START_TEST(memory_is_read_as_the_kernel_has_it)
{
    const struct postgres_preflight_reply *reply = preflight();
    int score = own_oom_score_set(-1) && own_oom_score_set(0) ? -900 : 100;

    must_shell("grep -x %" PRId64 " /proc/sys/vm/overcommit_memory", reply->overcommit->mode);
    ck_assert_int_gt(reply->overcommit->limit_bytes, reply->memory_bytes.value / 100);
    must_shell("%s grep anon_hugepage /proc/%d/maps", reply->pages->huge ? "" : "!",
               (int) pg_postmaster(data));
    expect_scores(score, score, false);

    restart("PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj PG_OOM_ADJUST_VALUE=300",
            "huge_pages=off");
    expect_scores(score, 300, true);
    const struct preflight_pages *pages = preflight()->pages;
    ck_assert(!pages->huge && pages->missing.known);
    if (fixture->version >= 15)
        must_shell("awk -v n=%s '/HugePages_Free/ { n -= $2 } /HugePages_Rsvd/ { n += $2 }"
                   " END { exit (n > 0 ? n : 0) != %" PRId64 " }' /proc/meminfo",
                   query("SHOW shared_memory_size_in_huge_pages"), pages->missing.value);
}
END_TEST

/* Each of the 12,000 later locks of the row makes a MultiXact with 21 members. */
static void create_members(void)
{
    restart("", "max_prepared_transactions=20");
    query("CREATE TABLE public.held AS SELECT 1 AS id");
    for (int i = 0; i < 20; i++)
        query(arena_printf(fixture->arena,
                           "BEGIN; SELECT FROM public.held FOR SHARE; PREPARE TRANSACTION '%d'",
                           i));
    query("DO $$ BEGIN FOR i IN 1..12000 LOOP PERFORM FROM public.held FOR SHARE; ROLLBACK; END "
          "LOOP; END "
          "$$");
    for (int i = 0; i < 20; i++)
        query(arena_printf(fixture->arena, "ROLLBACK PREPARED '%d'", i));
    query("CHECKPOINT");
}

START_TEST(members_are_counted_and_the_advised_setting_frees_them)
{
    ck_assert_int_le(preflight()->multixact->members, MEMBERS_PER_FILE);
    create_members();
    int64_t exact =
        strtoll(query("SELECT next_multi_offset FROM pg_control_checkpoint()"), NULL, 10);
    const struct preflight_multixact *used = preflight()->multixact;

    ck_assert_int_gt(exact, 250000);
    ck_assert_int_eq(used->members, (exact / MEMBERS_PER_FILE + 1) * MEMBERS_PER_FILE);
    ck_assert_int_ge(used->age, 12000);
    ck_assert_int_eq(used->freeze_max_age, 400000000);

    restart("",
            "autovacuum_multixact_freeze_max_age=10000 -c autovacuum=on -c autovacuum_naptime=1");
    postgres_fixture_wait(fixture, 0, "SELECT count(*) < 5 FROM pg_ls_dir('pg_multixact/members')",
                          "t");
    ck_assert_int_lt(preflight()->multixact->members, used->members);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {memory_is_read_as_the_kernel_has_it,
                                  members_are_counted_and_the_advised_setting_frees_them};
    const char *why = NULL;

    postgres_fixture_reap();
    return run_suite_unless(postgres_fixture_possible(&why) ? NULL : why, "postgres resources", 120,
                            up, down, tests, countof(tests));
}
