/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The archiver of a member in a container runs inside, with the container's user and paths. */
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/owner.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/container.h"
#include "tests/support/suite.h"

#define IS_INSIDE "[ $INSIDE:$(id -un) = yes:postgres ]; "

static struct arena *arena;
static struct test_container box;
static struct session session;

static void setup(void)
{
    arena = arena_new();
    test_container_create(&box);
    must_shell("mkdir -m 755 %s/pg_stat_tmp", box.data);
    test_container_start(&box, "until [ -e /volume/stop ]; do sleep 0.1; done; : /patroni");
    session = (struct session){
        .run = "r",
        .node = "n1",
        .spool = box.directory,
        .is_database = true,
        .has_database = true,
        .archive = json_own(arena, json_pack("{s:b, s:[s, s, s]}", "ignores_pgoptions", true,
                                             "back_up", "envdir", "/volume/env", "wal-g")),
        .database = {.version = 15,
                     .bin = "/none",
                     .data = box.data,
                     .container_data = "/volume/data",
                     .owner = owner_in_container(arena, box.data)}};
}

static void teardown(void)
{
    test_container_remove(&box);
    arena_free(arena);
}

/* The error, or "". Takes `params`. */
static const char *call_with(const char *method, json_t *params)
{
    const struct method_call call = {.session = &session,
                                     .params = json_own(arena, params),
                                     .deadline_ns = deadline_in_ms(20000)};
    OWNED_JSON json_t *result = NULL;
    struct error error = {0};

    return direct_call(method_find(method), call, &result, &error) == STATUS_OK
               ? ""
               : arena_strdup(arena, error.message);
}

static json_t *archiver(const char *script)
{
    return json_pack("{s:s, s:[s, s, s]}", "run", "r", "argv", "sh", "-ec", script);
}

START_TEST(a_backup_gets_its_mark_and_its_service_inside)
{
    json_t *params = archiver(IS_INSIDE "grep -q $PGSERVICE $PGSERVICEFILE;"
                                        "echo $WALG_SENTINEL_USER_DATA | grep -q taken-by-ordeal");

    ck_assert_str_eq(call_with("archive.backup", params), "");
    must_shell("rmdir %s/pg_stat_tmp", box.data);
}
END_TEST

START_TEST(queries_run_inside_or_not_at_all)
{
    json_t *listing = archiver(IS_INSIDE);

    json_object_set_new(listing, "since_s", json_integer(0));
    ck_assert_str_eq(call_with("archive.list", listing), "");
    ck_assert_str_eq(call_with("archive.ask", archiver(IS_INSIDE)), "");
    test_container_stop(&box);
    ck_assert_ptr_nonnull(strstr(call_with("archive.backup", archiver("true")), "is not running"));
}
END_TEST

START_TEST(a_backup_ends_with_its_container)
{
    int64_t deadline_ns = deadline_in_ms(10000);

    ck_assert_ptr_nonnull(
        strstr(call_with("archive.backup", archiver(IS_INSIDE "touch /volume/stop; sleep 600")),
               "signal"));
    ck_assert(!deadline_passed(deadline_ns));
}
END_TEST

static int back_up_slowly(void *)
{
    return call_with("archive.backup", archiver("cat $PGSERVICEFILE; exec 3>/volume/lock; flock 3; "
                                                "touch /volume/begun; exec sleep 600"))[0];
}

START_TEST(a_job_that_is_killed_leaves_neither_backup_nor_service)
{
    struct process job;

    ck_assert_int_eq(process_fork(back_up_slowly, NULL, &job, NULL), STATUS_OK);
    must_shell("until [ -e %s/begun ]; do sleep 0.05; done", box.volume);
    process_kill(&job);
    must_shell("cd %s; flock lock true; until rmdir data/pg_stat_tmp; do sleep 0.05; done",
               box.volume);
}
END_TEST

START_TEST(nothing_is_restored_on_its_host)
{
    const char *copy = arena_printf(arena, "%s/ordeal-restored", box.directory);
    json_t *params = archiver("true");

    json_object_update_new(params, json_pack("{s:s, s:s, s:i}", "data", copy, "restore_command",
                                             "true", "within_ms", 10000));
    ck_assert_ptr_nonnull(strstr(call_with("archive.restore", params), "in a container"));
}
END_TEST

START_TEST(the_secrets_of_its_envdir_are_hidden)
{
    must_shell(
        "cd %s; mkdir env; echo tulip-4711-rose >key; ln -s /volume/key env/AWS_SECRET_ACCESS_KEY",
        box.volume);
    session_secrets(arena, &session);
    const char *message =
        call_with("archive.ask", archiver("echo said $(cat /volume/key) >&2; false"));

    ck_assert_msg(strstr(message, "said") != NULL && strstr(message, "tulip") == NULL, "%s",
                  message);
}
END_TEST

/* The file has an address and a secret. The archiver prints the secret and the variable PGHOST. */
START_TEST(a_variable_names_the_file_of_the_archiver)
{
    static const char script[] =
        "echo said tulip-4712-rose at ${PGHOST:-its own address} >&2; false";
    json_t *argv =
        json_pack("[s, s, s, s, s]", "env", "WALG_CONFIG_PATH=/volume/w.yaml", "sh", "-c", script);

    must_shell("cd %s; printf 'PGHOST: a\\nAWS_SECRET_ACCESS_KEY: tulip-4712-rose\\n' >w.yaml;"
               "printf '1\\n\\n\\n5432\\n/socket\\n' >data/postmaster.pid",
               box.volume);
    session.archive = json_own(arena, json_pack("{s:O}", "back_up", argv));
    const char *message =
        call_with("archive.backup", json_pack("{s:s, s:o}", "run", "r", "argv", argv));

    ck_assert_msg(strstr(message, "at its own address") != NULL && strstr(message, "tulip") == NULL,
                  "%s", message);
}
END_TEST

TEST_MAIN("archive_container", 60, setup, teardown, a_backup_gets_its_mark_and_its_service_inside,
          queries_run_inside_or_not_at_all, a_backup_ends_with_its_container,
          a_job_that_is_killed_leaves_neither_backup_nor_service, nothing_is_restored_on_its_host,
          the_secrets_of_its_envdir_are_hidden, a_variable_names_the_file_of_the_archiver)
