/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * memory.pressure on a real server whose control group has a small limit. What needs swap is in
 * test_fault_memory_swap.c, and tests/bench/bench_pressure.c measures what needs load.
 */
#include <check.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "faults/common/burden.h"
#include "faults/fault.h"
#include "faults/memory/pressure_gauge.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"

#define MIB ((int64_t) 1 << 20)

extern const struct fault fault_memory_pressure;

enum { LIMIT_MIB = 96, WAIT_MS = 10000 };

static const struct fault *const fault = &fault_memory_pressure;
static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static struct throwaway server;
static const char *group;
static struct fault_context context = {.node = "n1",
                                       .uid = "test-pressure",
                                       .database_port = THROWAWAY_PORT,
                                       .peer_count = 1,
                                       .peers = peers};

static void setup(void)
{
    throwaway_start(&server);
    group = throwaway_own_group(&server, 0);
    throwaway_limit(group, LIMIT_MIB * MIB);
    context.data_directory = server.data;
    context.deadline_ns = deadline_in_ms(30000);
}

/* The group above that of the server, in which others are as well. */
static const char *group_above(struct arena *arena)
{
    return arena_strndup(arena, group, (size_t) (strrchr(group, '/') - group));
}

static void teardown(void)
{
    OWNED_ARENA struct arena *arena = arena_new();

    drive_done();
    ck_assert_int_eq(cgroup_limit(group_above(arena), &(struct cgroup_limits){0}, NULL), STATUS_OK);
    throwaway_stop(&server);
}

/* What the kernel says, asked without the fault's code. */
static int64_t usage_mib(void)
{
    struct cgroup_memory memory = {0};

    ck_assert_int_eq(cgroup_memory(group, &memory, NULL), STATUS_OK);
    return memory.usage_bytes / MIB;
}

static enum effect look(const json_t *record)
{
    struct observation seen = {0};
    struct error err = {0};

    ck_assert_msg(fault_call_observe(fault, &context, record, &seen, &err) == STATUS_OK, "%s",
                  err.message);
    json_decref(seen.numbers);
    return seen.effect;
}

static void await_absent(const json_t *record)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    while (look(record) != EFFECT_ABSENT && !deadline_passed(deadline_ns))
        poll(NULL, 0, 10);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}

/* --- usage ----------------------------------------------------------------------------------- */

/*
 * In the server's group, as a session that grows would be: 250 MiB/s, which the fault can follow.
 * Who takes the last memory between two looks of the fault has the OOM killer come for it.
 */
static int take_memory(void *argument)
{
    size_t size = (size_t) *(const int64_t *) argument;

    if (cgroup_join_in("memory", group, getpid(), NULL) != STATUS_OK)
        return 1;
    char *start = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    for (size_t taken = 0; start != MAP_FAILED && taken < size; taken += MIB) {
        memset(start + taken, 1, MIB);
        poll(NULL, 0, 4);
    }
    return start == MAP_FAILED ? 1 : pause();
}

START_TEST(usage_is_held_whatever_the_server_takes)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'usage': '80MiB', 'ramp': 200}");
    struct process session = {.pidfd = -1};
    int64_t more = 24 * MIB, deadline_ns = deadline_in_ms(WAIT_MS);

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    while (usage_mib() < 79 && !deadline_passed(deadline_ns))
        poll(NULL, 0, 10);
    ck_assert_int_ge(usage_mib(), 79);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    int64_t held = drive_number("held_bytes");
    ck_assert_int_eq(process_fork(take_memory, &more, &session, NULL), STATUS_OK);
    while (held - drive_number("held_bytes") < 16 * MIB && !deadline_passed(deadline_ns))
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_ge(held - drive_number("held_bytes"), 16 * MIB);
    process_kill(&session);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_lt(usage_mib(), 60);
    PQfinish(throwaway_connect(&server));
}
END_TEST

START_TEST(a_ramp_is_partial_until_it_is_over)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'usage': '90%', 'ramp': 60000}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "set point 86.4 MiB") != NULL, "%s", drive_text());
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(a_process_that_died_is_no_effect)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'usage': '80MiB', 'ramp': 0}");
    pid_t *pids = NULL;
    size_t count = 0;

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    const struct burden *burden =
        drive_read(arena, burden_schema(), json_object_get(record, "burden"));
    ck_assert_int_eq(burden_members(arena, burden, &pids, &count, NULL), STATUS_OK);
    ck_assert_uint_eq(count, 1);
    ck_assert_int_eq(kill(pids[0], SIGKILL), 0);
    await_absent(record);
    drive_undo(fault, &context, record);
}
END_TEST

/* systemd ends whoever is in the groups of a service when its main process has ended. */
START_TEST(one_that_ended_with_the_server_held_until_then)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'usage': '80MiB', 'ramp': 0}");
    pid_t *pids = NULL;
    size_t count = 0;

    drive_inject(fault, &context, record);
    const struct burden *burden =
        drive_read(arena, burden_schema(), json_object_get(record, "burden"));
    ck_assert_int_eq(burden_members(arena, burden, &pids, &count, NULL), STATUS_OK);
    ck_assert_uint_eq(count, 1);
    throwaway_stop(&server);
    ck_assert_int_eq(kill(pids[0], SIGKILL), 0);
    await_absent(record);
    ck_assert_int_eq(drive_number("over"), 1);
    drive_undo(fault, &context, record);
}
END_TEST

/* --- whose waiting counts -------------------------------------------------------------------- */

enum { READ_MIB = 4 * LIMIT_MIB };

/* For each page that is read another one must go, and the reader waits for that. */
static int read_too_much(void *argument)
{
    static char chunk[1024 * 1024];
    OWNED_FD int file = open("/var/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    /* version 2 has one hierarchy: the second is what counts */
    if (cgroup_join_in("memory", group, getpid(), NULL) != STATUS_OK ||
        cgroup_join_in("unified", argument, getpid(), NULL) != STATUS_OK || file < 0 ||
        ftruncate(file, READ_MIB * MIB) != 0)
        return 1;
    for (int i = 0; i < READ_MIB; i++)
        if (read(file, chunk, sizeof chunk) != (ssize_t) sizeof chunk)
            return 1;
    return 0;
}

static double waited(const char *own)
{
    struct pressure_group where = {.memory = group, .pressure = group, .fault = own};
    double seconds = 0;
    struct error err = {0};

    ck_assert_msg(pressure_gauge_once(MEASURE_PSI_SOME, &where, &seconds, &err) == STATUS_OK, "%s",
                  err.message);
    return seconds;
}

START_TEST(what_the_fault_waits_for_is_not_the_servers)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *own = arena_printf(arena, "%s/fault", group);
    struct process reader = {.pidfd = -1};
    int wait_status = -1;

    if (cgroup_create_in("unified", own, NULL) != STATUS_OK)
        return; /* this host does not tell the pressure of a group */
    double all = waited(NULL), servers = waited(own);
    ck_assert_int_eq(process_fork(read_too_much, own, &reader, NULL), STATUS_OK);
    ck_assert_int_eq(process_reap(&reader, deadline_in_ms(WAIT_MS), &wait_status, NULL), STATUS_OK);
    ck_assert_int_eq(wait_status, 0);
    all = waited(NULL) - all;
    servers = waited(own) - servers;
    ck_assert_msg(all > 0, "nobody waited");
    ck_assert_msg(servers < all / 2, "%f of %f s are called the server's", servers, all);
    ck_assert_int_eq(cgroup_remove_in("unified", own, deadline_in_ms(WAIT_MS), NULL), STATUS_OK);
}
END_TEST

/* --- until the OOM killer strikes ------------------------------------------------------------ */

START_TEST(the_killer_takes_the_server_and_not_the_fault)
{
    struct process earlier = {.pidfd = -1}; /* whoever died before is not named */
    int64_t too_much = 4 * LIMIT_MIB * MIB;

    ck_assert_int_eq(process_fork(take_memory, &too_much, &earlier, NULL), STATUS_OK);
    ck_assert_int_eq(process_reap(&earlier, deadline_in_ms(WAIT_MS), NULL, NULL), STATUS_OK);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'until': 'oom', 'ramp': 500}");
    PGconn *large = throwaway_connect(&server);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    /* the kernel takes who has most */
    OWNED_PG_RESULT PGresult *result =
        PQexec(large, "SELECT length(set_config('ordeal.large', repeat('x', 12000000), false))");
    ck_assert_msg(PQresultStatus(result) == PGRES_TUPLES_OK, "%s", PQerrorMessage(large));
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("kills"), 1);
    while (drive_number("held_bytes") > 0 && !deadline_passed(deadline_ns))
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("held_bytes"), 0);
    ck_assert_msg(strncmp(drive_text(), "the OOM killer killed postgres (host pid ", 34) == 0, "%s",
                  drive_text());
    PQclear(PQexec(large, "SELECT 1"));
    ck_assert_int_eq(PQstatus(large), CONNECTION_BAD);
    PQfinish(large);
    ck_assert(throwaway_wait_ready(&server, WAIT_MS));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

static const char *neighbour_group;
enum { NEIGHBOUR_MIB = 64 };

static int be_large_neighbour(void *argument)
{
    size_t size = (size_t) *(const int64_t *) argument;

    if (cgroup_join_in("memory", neighbour_group, getpid(), NULL) != STATUS_OK)
        return 1;
    char *start = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (start == MAP_FAILED)
        return 1;
    memset(start, 1, size);
    return pause();
}

/* In a service of its own, and larger than PostgreSQL. */
static struct process start_neighbour(struct arena *arena)
{
    struct process neighbour = {.pidfd = -1};
    int64_t size = NEIGHBOUR_MIB * MIB, deadline_ns = deadline_in_ms(WAIT_MS);
    struct cgroup_memory memory = {0};

    neighbour_group = arena_printf(arena, "%s/neighbour", group_above(arena));
    ck_assert_int_eq(cgroup_create(neighbour_group, NULL), STATUS_OK);
    ck_assert_int_eq(process_fork(be_large_neighbour, &size, &neighbour, NULL), STATUS_OK);
    while (memory.usage_bytes < size && !deadline_passed(deadline_ns))
        ck_assert_int_eq(cgroup_memory(neighbour_group, &memory, NULL), STATUS_OK);
    return neighbour;
}

/* The limit above comes when the fault is prepared already: else it would be refused. */
START_TEST(a_neighbour_that_dies_for_it_is_the_last_and_named)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process neighbour = start_neighbour(arena);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    struct cgroup_memory memory = {0};

    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'until': 'oom', 'ramp': 500}");
    ck_assert_int_eq(cgroup_memory(group_above(arena), &memory, NULL), STATUS_OK);
    throwaway_limit(group_above(arena), memory.usage_bytes + 16 * MIB);
    drive_inject(fault, &context, record);
    ck_assert_int_eq(process_reap(&neighbour, deadline_ns, NULL, NULL), STATUS_OK);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (drive_number("held_bytes") > 0 && !deadline_passed(deadline_ns));
    ck_assert_int_eq(drive_number("held_bytes"), 0);
    ck_assert_msg(strstr(drive_text(), "in other services: ") != NULL, "%s", drive_text());
    PQfinish(throwaway_connect(&server));
    drive_undo(fault, &context, record);
}
END_TEST

/* --- what is refused ------------------------------------------------------------------------- */

static void expect_refused(const char *params, enum status wanted, const char *words)
{
    OWNED_JSON json_t *values = drive_params(fault, params);
    struct error err = {0};
    json_t *record = NULL;
    enum status status = fault_call_supported(fault, &context, values, &err);

    if (status == STATUS_OK)
        status = fault_call_prepare(fault, &context, values, &record, &err);
    ck_assert_msg(status == wanted, "%s: %s", status_name(status), err.message);
    ck_assert_msg(strstr(err.message, words) != NULL, "%s", err.message);
    ck_assert_int_ne(err.hint[0], '\0');
}

START_TEST(what_cannot_be_held_is_refused_with_the_reason)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'usage': '80MiB', 'ramp': 0}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    expect_refused("{'usage': '60MiB'}", STATUS_REFUSED, "without the fault");
    drive_undo(fault, &context, record);
    ck_assert_int_eq(cgroup_limit(group,
                                  &(struct cgroup_limits){.memory_bytes = LIMIT_MIB * MIB,
                                                          .memory_swap_bytes = LIMIT_MIB * MIB},
                                  NULL),
                     STATUS_OK);
    expect_refused("{'swap-in': 1048576}", STATUS_UNSUPPORTED, "no free swap");
    OWNED_JSON json_t *values = drive_params(fault, "{'swap-in': 1048576}");
    struct forecast forecast = {0};
    fault_call_forecast(fault, &context, values, &forecast);
    ck_assert(forecast.lacks_swap);
}
END_TEST

static int64_t limit_bytes(void)
{
    struct cgroup_memory memory = {0};

    ck_assert_int_eq(cgroup_memory(group, &memory, NULL), STATUS_OK);
    return memory.limit_bytes;
}

static const char *const ramps[] = {"{'until': 'oom', 'ramp': 500}",
                                    "{'usage': '80MiB', 'ramp': 0}"};

START_TEST(a_cgroup_without_a_limit_gets_one_for_the_fault)
{
    OWNED_JSON json_t *values = drive_params(fault, ramps[_i]);
    struct forecast forecast = {0};

    ck_assert_int_eq(cgroup_limit(group, &(struct cgroup_limits){0}, NULL), STATUS_OK);
    fault_call_forecast(fault, &context, values, &forecast);
    ck_assert_msg(strstr(forecast.text, "limits the cgroup to") != NULL &&
                      strstr(forecast.text, "which needs about") != NULL,
                  "%s", forecast.text);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, ramps[_i]);
    ck_assert_int_eq(limit_bytes(), INT64_MAX);
    drive_inject(fault, &context, record);
    ck_assert_int_lt(limit_bytes(), INT64_MAX);
    for (int64_t end_ns = deadline_in_ms(WAIT_MS);
         look(record) != EFFECT_ACTIVE && !deadline_passed(end_ns);)
        poll(NULL, 0, 10);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_msg(strstr(drive_text(), "has limited the cgroup") != NULL, "%s", drive_text());
    drive_undo(fault, &context, record);
    ck_assert_int_eq(limit_bytes(), INT64_MAX);
}
END_TEST

START_TEST(nobody_else_may_die_for_it)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process neighbour = start_neighbour(arena);

    throwaway_limit(group_above(arena), (LIMIT_MIB + 4) * MIB);
    expect_refused("{'until': 'oom'}", STATUS_REFUSED, "a parent cgroup has only");
    throwaway_limit(group, (LIMIT_MIB + 8) * MIB);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'until': 'oom', 'ramp': 0}");
    drive_inject(fault, &context, record);
    ck_assert_int_lt(limit_bytes(),
                     (LIMIT_MIB - NEIGHBOUR_MIB) * MIB); /* below the parent's room */
    drive_undo(fault, &context, record);
    process_kill(&neighbour);
}
END_TEST

START_TEST(there_is_exactly_one_set_point)
{
    static const char *const wrong[] = {"{}", "{\"psi-full\": 10.0, \"psi-some\": 20.0}",
                                        "{\"usage\": \"80\"}", "{\"usage\": \"101%\"}",
                                        "{\"usage\": \"0%\"}"};

    for (size_t i = 0; i < countof(wrong); i++) {
        OWNED_JSON json_t *values = json_loads(wrong[i], 0, NULL);
        struct error err = {0};
        ck_assert_int_eq(fault_validate(fault, values, &err), STATUS_INVALID);
    }
}
END_TEST

START_TEST(it_is_held_until_it_was_seen)
{
    OWNED_JSON json_t *values = drive_params(fault, "{'psi-full': 10.0, 'ramp': 20000}");
    struct error err = {0};

    ck_assert_int_eq(fault_check_settled(fault, values, 30000, &err), STATUS_INVALID);
    ck_assert_msg(strstr(err.message, "30s") != NULL && strstr(err.message, "30.5s") != NULL, "%s",
                  err.message);
    ck_assert_int_eq(fault_check_settled(fault, values, 30500, &err), STATUS_OK);
}
END_TEST

static Suite *suite(const char *skip_reason)
{
    Suite *result = suite_create("memory.pressure");
    TCase *pure = tcase_create("parameters");
    TCase *real = tcase_create("on a server");

    tcase_add_test(pure, there_is_exactly_one_set_point);
    tcase_add_test(pure, it_is_held_until_it_was_seen);
    suite_add_tcase(result, pure);
    suite_add_tcase(result, real);
    tcase_add_checked_fixture(real, setup, teardown);
    tcase_set_timeout(real, 60);
    if (skip_reason != NULL) {
        printf("not run on a server: %s\n", skip_reason);
        return result;
    }
    tcase_add_test(real, usage_is_held_whatever_the_server_takes);
    tcase_add_test(real, a_ramp_is_partial_until_it_is_over);
    tcase_add_test(real, a_process_that_died_is_no_effect);
    tcase_add_test(real, one_that_ended_with_the_server_held_until_then);
    tcase_add_test(real, what_the_fault_waits_for_is_not_the_servers);
    tcase_add_test(real, the_killer_takes_the_server_and_not_the_fault);
    tcase_add_test(real, a_neighbour_that_dies_for_it_is_the_last_and_named);
    tcase_add_loop_test(real, a_cgroup_without_a_limit_gets_one_for_the_fault, 0, 2);
    tcase_add_test(real, nobody_else_may_die_for_it);
    tcase_add_test(real, what_cannot_be_held_is_refused_with_the_reason);
    return result;
}

int main(void)
{
    SRunner *runner = srunner_create(suite(throwaway_isolate_small()));

    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
