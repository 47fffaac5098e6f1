/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The mark on a kept member, and the copy that it sets aside. */
#include <sched.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/mount.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

static struct postgres_fixture *fixture;

#define TEXT(...) arena_printf(fixture->arena, __VA_ARGS__)
#define QUERY(sql) postgres_fixture_query(fixture, 0, sql)

/* In the directory that holds the data directory, `data`. */
static void shell(const char *script)
{
    must_shell("set -e; cd %s; %s", fixture->servers[0].home, script);
}

static const json_t *call(const char *method, json_t *params)
{
    return json_own(fixture->arena, postgres_fixture_call(fixture, 0, method, params));
}

static json_t *on_timeline(int timeline)
{
    return json_pack("{s:i}", "timeline", timeline);
}

static const json_t *state_of(const char *key)
{
    return json_object_get(call("postgres.state", NULL), key);
}

static void is_refused(const char *method, const char *words)
{
    OWNED_JSON json_t *result = NULL;
    struct error err = {0};
    json_t *params = strstr(method, "may") != NULL ? NULL : on_timeline(1);

    ck_assert_int_ne(postgres_fixture_try(fixture, 0, method, params, &result, &err), STATUS_OK);
    ck_assert_msg(strstr(err.message, words) != NULL, "%s", err.message);
}

static void setup(void)
{
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    fixture = postgres_fixture_new(1);
    QUERY("CREATE TABLE public.rows AS SELECT generate_series(1, 1000) AS n");
}

static void teardown(void)
{
    call("postgres.fence", NULL);
    must_shell("findmnt -rno TARGET | grep ^%s/ | sort -r | xargs -r umount", fixture->folder);
    postgres_fixture_free(fixture);
}

/* Moves a directory of the stopped server to a file system of its own, at the same path. */
static void move_to_volume(const char *name, const char *size)
{
    shell(TEXT("mv %s /tmp/moved.$$; mkdir %s; mount -t tmpfs -o size=%s none %s;"
               "cp -a /tmp/moved.$$/. %s; rm -r /tmp/moved.$$",
               name, name, size, name, name));
}

/* Whether the copy fits must not depend on the disk of this host. */
static void move_home_to_volume(const char *size)
{
    postgres_fixture_stop(fixture, 0, "fast");
    move_to_volume(fixture->servers[0].home, size);
    postgres_fixture_start(fixture, 0);
}

static void start_from_copy(void)
{
    call("postgres.promote-kept", json_pack("{s:i, s:b, s:s}", "timeline", 9, "from_copy", true,
                                            "restore_command", "false"));
    call("postgres.start", NULL);
    ck_assert_str_eq(QUERY("SELECT sum(n) FROM public.rows"), "500500");
}

START_TEST(a_mark_is_void_once_a_server_has_run)
{
    call("postgres.keep", on_timeline(1));
    ck_assert_int_eq(json_integer_value(state_of("kept_timeline")), 1);
    postgres_fixture_start(fixture, 0);
    postgres_fixture_stop(fixture, 0, "fast");
    ck_assert_int_eq(json_integer_value(state_of("kept_timeline")), 0);

    call("postgres.keep", on_timeline(0));
    ck_assert(json_is_true(state_of("unconfirmed")));
    postgres_fixture_start(fixture, 0);
    ck_assert_ptr_null(state_of("unconfirmed"));
}
END_TEST

START_TEST(the_copy_outlasts_each_start_from_it)
{
    static const char *const volumes[] = {NULL, "data/pg_wal", "extra", "data"};

    move_home_to_volume("400M");
    shell("install -d -o postgres -m 700 extra");
    QUERY(TEXT("CREATE TABLESPACE extra LOCATION '%s/extra'", fixture->servers[0].home));
    QUERY("ALTER TABLE public.rows SET TABLESPACE extra");
    for (size_t i = 0; i < countof(volumes); i++) {
        call("postgres.fence", NULL);
        if (volumes[i] != NULL && strcmp(volumes[i], "data") == 0)
            shell("cp -a data/pg_wal wal; umount data/pg_wal; cp -a wal/. data/pg_wal; rm -r wal");
        if (volumes[i] != NULL)
            move_to_volume(volumes[i], "200M");
        call("postgres.set-aside", on_timeline((int) json_integer_value(state_of("timeline"))));
        call("postgres.set-aside", on_timeline(9)); /* as after a lost reply */
        ck_assert(json_is_false(state_of("data_exists")));
        ck_assert_int_gt(json_number(state_of("kept_copy"), "bytes", 0), 20 << 20);
        shell("test -z \"$(find data.ordeal-kept -type l -o -type f -links +1)\";"
              "find data.ordeal-kept -type f | sort | xargs cat | cksum >before");
        start_from_copy();
        QUERY("DROP TABLE public.rows");
        call("postgres.fence", NULL);
        start_from_copy();
        shell("find data.ordeal-kept -type f | sort | xargs cat | cksum | cmp before");
        ck_assert_str_eq(QUERY("SELECT count(*) FROM pg_ls_dir('pg_tblspc')"), "1");
        shell("test -L data/pg_tblspc/*");
        ck_assert_ptr_nonnull(json_object_get(call("postgres.discard-copy", NULL), "path"));
        shell("test ! -e data.ordeal-kept");
    }
}
END_TEST

START_TEST(after_a_refusal_the_data_is_where_it_was)
{
    move_home_to_volume("200M");
    call("postgres.keep", on_timeline(1));
    shell("fallocate -l $(($(df -B1 --output=avail . | tail -n 1) - 50000000)) filler");
    is_refused("postgres.may-set-aside", "would leave less than 20% free");
    shell("rm filler; mkdir -m 700 data/base/77");
    is_refused("postgres.set-aside", "could not list");
    shell("rmdir data/base/77; test ! -e data.ordeal-kept; install -d -o postgres data.ordeal-kept;"
          "echo 15 >data.ordeal-kept/PG_VERSION");
    is_refused("postgres.may-set-aside", "a copy of the data from before an erase");
    is_refused("postgres.set-aside", "holds the copy of an earlier run");
    ck_assert_int_eq(json_integer_value(state_of("kept_timeline")), 1);
    call("postgres.start", NULL);
    ck_assert_str_eq(QUERY("SELECT sum(n) FROM public.rows"), "500500");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_mark_is_void_once_a_server_has_run,
                                  the_copy_outlasts_each_start_from_it,
                                  after_a_refusal_the_data_is_where_it_was};

    postgres_fixture_reap();
    return run_suite("postgres kept", 120, setup, teardown, tests, countof(tests));
}
