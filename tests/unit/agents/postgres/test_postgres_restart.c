/* SPDX-License-Identifier: MIT */
/* tier: full */
/* A restart that a fault asks for, alone, cut short, and against a fence. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agents/fault/fault_record.h"
#include "agents/postgres/postgres_restart.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_fixture.h"

enum { PATIENCE_MS = 60000 };

static struct postgres_fixture *fixture;
static const struct session *session;
static char owed[256];

static void up(void)
{
    fixture = postgres_fixture_new(1);
    session = postgres_fixture_session(fixture, 0);
    snprintf(owed, sizeof owed, "%s/.restarting-n1", fixture->folder);
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static pid_t postmaster(void)
{
    return pg_postmaster(session->database.data);
}

/* As the HA manager starts a fenced server: pg_ctl alone fails on what a killed start may leave. */
static pid_t running(void)
{
    json_decref(postgres_fixture_call(fixture, 0, "postgres.start", NULL));
    return postmaster();
}

static void restart(void)
{
    struct error err = {0};

    if (postgres_restart(session, deadline_in_ms(PATIENCE_MS), &err) != STATUS_OK)
        ck_abort_msg("%s (%s)", err.message, err.detail);
}

static void owe_start(const char *boot_id)
{
    OWNED_FILE FILE *file = fopen(owed, "we");

    ck_assert_ptr_nonnull(file);
    fputs(boot_id, file);
}

START_TEST(a_server_that_runs_is_another_one_afterwards)
{
    pid_t before = running();

    restart();
    ck_assert_int_ne(postmaster(), 0);
    ck_assert_int_ne(postmaster(), before);
    ck_assert_int_ne(access(owed, F_OK), 0);
    ck_assert_str_eq(postgres_fixture_query(fixture, 0, "SELECT 1"), "1");
}
END_TEST

/* Whoever ended it has the say; only a restart that was cut short, in this boot, goes on. */
START_TEST(a_server_that_is_down_is_started_only_when_that_is_owed)
{
    char boot_id[BOOT_ID_SIZE];

    running();
    postgres_fixture_stop(fixture, 0, "fast");
    restart();
    ck_assert_int_eq(postmaster(), 0);
    owe_start("00000000-0000-0000-0000-000000000000");
    restart();
    ck_assert_int_eq(postmaster(), 0);
    ck_assert_int_ne(access(owed, F_OK), 0);
    ck_assert_int_eq(clock_boot_id(boot_id, NULL), STATUS_OK);
    owe_start(boot_id);
    restart();
    ck_assert_int_ne(postmaster(), 0);
    ck_assert_int_ne(access(owed, F_OK), 0);
}
END_TEST

START_TEST(a_fence_forgives_the_start)
{
    char boot_id[BOOT_ID_SIZE];

    ck_assert_int_eq(clock_boot_id(boot_id, NULL), STATUS_OK);
    owe_start(boot_id);
    json_decref(postgres_fixture_call(fixture, 0, "postgres.fence", NULL));
    restart();
    ck_assert_int_eq(postmaster(), 0);
}
END_TEST

static int restart_again_and_again(void *)
{
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);

    while (postmaster() != 0 && !deadline_passed(deadline_ns))
        if (postgres_restart(session, deadline_ns, NULL) != STATUS_OK)
            continue; /* the fence was there */
    return 0;
}

/* Wherever the restart is when the fence comes: nothing runs once the fence has returned. */
START_TEST(a_fence_has_the_last_word)
{
    struct process child = {.pidfd = -1};
    int wait_status = -1;
    pid_t before = running();

    ck_assert_int_eq(process_fork(restart_again_and_again, NULL, &child, NULL), STATUS_OK);
    while (postmaster() == before) /* until the first one has begun */
        ck_assert(process_reap(&child, 0, &wait_status, NULL) == STATUS_TIMEOUT);
    json_decref(postgres_fixture_call(fixture, 0, "postgres.fence", NULL));
    ck_assert_int_eq(postmaster(), 0);
    ck_assert_int_eq(process_reap(&child, deadline_in_ms(PATIENCE_MS), &wait_status, NULL),
                     STATUS_OK);
    ck_assert_int_eq(postmaster(), 0);
}
END_TEST

START_TEST(two_restarts_exclude_each_other)
{
    OWNED_FD int other = open(fixture->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct error err = {0};
    pid_t before = running();

    ck_assert_int_eq(flock(other, LOCK_EX | LOCK_NB), 0);
    ck_assert_int_eq(postgres_restart(session, deadline_in_ms(1000), &err), STATUS_CONFLICT);
    ck_assert_int_eq(postmaster(), before);
}
END_TEST

/* From a record, as the guardian's helper does it; the second value lets no server start. */
START_TEST(a_fault_restarts_it_and_mends_a_start_that_failed)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault *fault = fault_find("postgres.settings");
    struct session managed = *session;
    struct fault_context context;
    struct power power;
    struct error err = {0};

    running();
    managed.ha.may_restart = true;
    managed.control_address = "127.0.0.1";
    OWNED_JSON json_t *json = fault_context_json(&managed);
    ck_assert_int_eq(fault_context_read(arena, json, "test", deadline_in_ms(PATIENCE_MS), &power,
                                        &context, &err),
                     STATUS_OK);
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'settings': 'shared_buffers=9MB', 'restart': true}");
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    OWNED_JSON json_t *fatal =
        drive_prepare(fault, &context, "{'settings': 'shared_buffers=900GB', 'restart': true}");
    ck_assert_int_ne(fault_call_inject(fault, &context, fatal, &err), STATUS_OK);
    ck_assert_int_eq(postmaster(), 0);
    drive_undo(fault, &context, fatal);
    ck_assert_int_ne(postmaster(), 0);
    drive_expect(fault, &context, fatal, EFFECT_ABSENT);
    drive_done();
}
END_TEST

int main(void)
{
    postgres_fixture_reap();
    Suite *suite = suite_create("restart of PostgreSQL");
    TCase *servers = tcase_create("servers");

    tcase_add_unchecked_fixture(servers, up, down);
    tcase_set_timeout(servers, 60);
    tcase_add_test(servers, a_server_that_runs_is_another_one_afterwards);
    tcase_add_test(servers, a_server_that_is_down_is_started_only_when_that_is_owed);
    tcase_add_test(servers, a_fence_forgives_the_start);
    tcase_add_test(servers, a_fence_has_the_last_word);
    tcase_add_test(servers, two_restarts_exclude_each_other);
    tcase_add_test(servers, a_fault_restarts_it_and_mends_a_start_that_failed);
    suite_add_tcase(suite, servers);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
