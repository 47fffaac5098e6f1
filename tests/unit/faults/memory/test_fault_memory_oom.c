/* SPDX-License-Identifier: MIT */
/* tier: full */
/* alone: on a busy host the OOM killer takes more than one victim */
/*
 * memory.oom on a real server in a real control group: the kernel kills whom we chose, and whoever
 * else it kills is named.
 */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "faults/memory/oom_log.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum { CACHE_MIB = 8, READY_MS = 20000, MIB = 1024 * 1024 };

static struct throwaway server;
static struct fault_context context;
static const struct fault *fault;
static const char *group;
static PGconn *session; /* a backend */

static void setup(void)
{
    throwaway_start(&server);
    group = throwaway_own_group(&server, CACHE_MIB);
    session = throwaway_connect(&server);
    fault = fault_find("memory.oom");
    context = (struct fault_context){.node = "n1",
                                     .uid = "test-oom",
                                     .deadline_ns = deadline_in_ms(30000),
                                     .data_directory = server.data};
}

static void teardown(void)
{
    drive_done();
    PQfinish(session);
    throwaway_stop(&server);
}

/* A process of the server's group; true: it holds its name until somebody kills it. */
static int hold(void *argument)
{
    size_t size = *(const size_t *) argument;
    char *held = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (held == MAP_FAILED || cgroup_join(group, getpid(), NULL) != STATUS_OK)
        return 1;
    OWNED_FD int name = open("/proc/self/comm", O_WRONLY | O_CLOEXEC);
    if (write(name, "ha-agent", 8) != 8)
        return 1;
    memset(held, 1, size);
    for (;;)
        pause();
}

static void expect_as_before(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes all = {0};
    struct cgroup_memory now = {0};

    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    ck_assert_int_eq(now.limit_bytes, INT64_MAX);
    ck_assert_int_eq(pg_processes_list(arena, server.data, &all, NULL), STATUS_OK);
    for (size_t i = 0; i < all.count; i++) {
        char path[48], text[16] = "";
        snprintf(path, sizeof path, "/proc/%d/oom_score_adj", (int) all.items[i].id.pid);
        OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd >= 0 && read(fd, text, sizeof text - 1) > 0)
            ck_assert_msg(strcmp(text, "0\n") == 0, "process %d of class %d has the score %s",
                          (int) all.items[i].id.pid, (int) all.items[i].class, text);
    }
}

static const char *const children[] = {"walwriter", "checkpointer", "backend", "archiver"};

START_TEST(a_chosen_child_dies_and_the_server_recovers)
{
    char params[64];

    snprintf(params, sizeof params, "{'process': '%s'}", children[_i]);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_msg(strstr(drive_text(), children[_i]) != NULL, "%s", drive_text());
    ck_assert_int_eq(drive_number("postmaster_gone"), 0);
    ck_assert_int_eq(drive_number("sessions_ended"), 1);
    ck_assert(throwaway_wait_ready(&server, READY_MS));
    expect_as_before();
}
END_TEST

static int connect_forever(void *)
{
    for (; !deadline_passed(context.deadline_ns); usleep(2000))
        PQfinish(PQsetdbLogin(PQhost(session), PQport(session), NULL, NULL, PQdb(session),
                              PQuser(session), NULL));
    return 0;
}

/* The server has no PG_OOM_ADJUST_FILE, as under Patroni, so new backends inherit its score. */
START_TEST(the_postmaster_dies_and_none_of_its_children_for_it)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'process': 'postmaster'}");
    struct process client = {.pidfd = -1};

    ck_assert_int_eq(process_fork(connect_forever, NULL, &client, NULL), STATUS_OK);
    drive_inject(fault, &context, record);
    process_kill(&client);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("postmaster_gone"), 1);
    ck_assert(!throwaway_wait_ready(&server, 0));
}
END_TEST

/* The kernel drops it; the helper process does not have to replace it page by page. */
static int advances;

static enum status count_advance(const void *, struct error *)
{
    advances++;
    return STATUS_OK;
}

START_TEST(a_full_page_cache_does_not_hold_the_kill_up)
{
    int cache_mib =
        getenv("CACHE_MIB") != NULL ? (int) strtol(getenv("CACHE_MIB"), NULL, 10) : 1024;
    struct cgroup_memory now = {0};

    group = throwaway_own_group(&server, cache_mib);
    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    ck_assert_int_ge(now.usage_bytes, (int64_t) cache_mib * MIB / 2);
    context.deadline_ns = deadline_in_ms(10000);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'process': 'walwriter'}");
    context.advanced = count_advance;
    drive_inject(fault, &context, record);
    ck_assert_int_gt(advances, 0);
    printf("table: an OOM kill with %d MiB of page cache took %d ms\n",
           (int) (now.usage_bytes / MIB), 10000 - deadline_left_ms(context.deadline_ns));
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert(throwaway_wait_ready(&server, READY_MS));
    expect_as_before();
}
END_TEST

/* The kernel rounds the limit down to 1000 pages when it weighs a score, so the sizes span that. */
START_TEST(a_named_process_dies_and_the_server_runs_on)
{
    struct process agent = {.pidfd = -1};
    size_t size = (size_t) _i * MIB / 2 + 1;
    struct error err = {0};

    OWNED_JSON json_t *unnamed = json_pack("{s:s}", "process", "named");
    ck_assert_int_eq(fault_validate(fault, unnamed, &err), STATUS_INVALID);
    ck_assert_int_eq(process_fork(hold, &size, &agent, NULL), STATUS_OK);
    for (int64_t deadline_ns = deadline_in_ms(READY_MS);;) { /* until it has its name */
        OWNED_JSON json_t *values = drive_params(fault, "{'process': 'named', 'name': 'ha-agent'}");
        if (fault_call_supported(fault, &context, values, &err) == STATUS_OK)
            break;
        ck_assert_msg(!deadline_passed(deadline_ns), "%s", err.message);
    }
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'process': 'named', 'name': 'ha-agent'}");
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("sessions_ended"), 0);
    PGresult *result = PQexec(session, "SELECT 1");
    ck_assert_int_eq(PQresultStatus(result), PGRES_TUPLES_OK);
    PQclear(result);
    process_kill(&agent);
}
END_TEST

/* The group has no memory left before the fault begins, and the kernel takes the largest. */
START_TEST(who_was_killed_instead_is_named)
{
    struct cgroup_limits limits = {.memory_bytes = 100 * MIB, .memory_swap_bytes = 100 * MIB};
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'process': 'walwriter'}");
    struct process largest = {.pidfd = -1};
    size_t size = 200 * (size_t) MIB;

    ck_assert_int_eq(cgroup_limit(group, &limits, NULL), STATUS_OK);
    ck_assert_int_eq(process_fork(hold, &size, &largest, NULL), STATUS_OK);
    ck_assert_int_eq(process_reap(&largest, deadline_in_ms(READY_MS), NULL, NULL), STATUS_OK);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "ha-agent") != NULL, "%s", drive_text());
}
END_TEST

/* An optional step is skipped then, and no failure. */
START_TEST(a_node_without_the_victim_cannot_do_it)
{
    drive_expect_unsupported(fault, &context, "{'process': 'walreceiver'}", "walreceiver");
    drive_expect_unsupported(fault, &context, "{'process': 'named', 'name': 'nobody'}", "nobody");
}
END_TEST

START_TEST(a_child_need_not_run_before_the_run)
{
    static const char *const absent[] = {"{'process': 'backend'}", "{'process': 'startup'}",
                                         "{'process': 'archive-command'}",
                                         "{'process': 'walreceiver'}"};
    struct fault_context before = context;
    struct process_id backend;
    struct error err = {0};

    before.in_advance = true;
    ck_assert_int_eq(process_identify(PQbackendPID(session), &backend, &err), STATUS_OK);
    PQfinish(session);
    session = NULL;
    ck_assert_int_eq(process_wait_gone(backend, deadline_in_ms(READY_MS), &err), STATUS_OK);
    for (size_t i = 0; i < countof(absent); i++) {
        OWNED_JSON json_t *values = drive_params(fault, absent[i]);

        ck_assert_int_eq(fault_call_supported(fault, &context, values, &err), STATUS_UNSUPPORTED);
        ck_assert_msg(fault_call_supported(fault, &before, values, &err) == STATUS_OK, "%s",
                      err.message);
    }
    drive_expect_unsupported(fault, &before, "{'process': 'named', 'name': 'nobody'}", "nobody");
}
END_TEST

START_TEST(an_injection_that_was_cut_short_is_undone)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'process': 'walwriter'}");
    struct fault_context late = context;
    struct error err = {0};

    late.deadline_ns = 0; /* the scores are set */
    ck_assert_int_ne(fault_call_inject(fault, &late, record, &err), STATUS_OK);
    drive_undo(fault, &context, record);
    expect_as_before();
}
END_TEST

int main(void)
{
    const char *skip_reason = throwaway_isolate_small();
    TCase *real = tcase_create("real");
    Suite *suite = suite_create("memory.oom");

    suite_add_tcase(suite, real);
    tcase_add_checked_fixture(real, setup, teardown);
    tcase_set_timeout(real, 60);
    if (skip_reason == NULL) {
        tcase_add_loop_test(real, a_chosen_child_dies_and_the_server_recovers, 0,
                            countof(children));
        tcase_add_test(real, the_postmaster_dies_and_none_of_its_children_for_it);
        tcase_add_test(real, a_full_page_cache_does_not_hold_the_kill_up);
        /* Only with CAP_SYS_RESOURCE does the helper stay behind a process below 1 MiB. */
        bool may_lower = own_oom_score_set(-1) && own_oom_score_set(0);
        tcase_add_loop_test(real, a_named_process_dies_and_the_server_runs_on, may_lower ? 0 : 2,
                            8);
        tcase_add_test(real, who_was_killed_instead_is_named);
        tcase_add_test(real, a_node_without_the_victim_cannot_do_it);
        tcase_add_test(real, a_child_need_not_run_before_the_run);
        tcase_add_test(real, an_injection_that_was_cut_short_is_undone);
    } else
        printf("not run with a real server: %s\n", skip_reason);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
