/* SPDX-License-Identifier: MIT */
/* tier: full */
/* alone: it compares measured times */
/*
 * The check `failover-time` on ledgers of the real load through a real HAProxy, compared with an
 * independent client that opens a connection every 50 ms.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/checks/check.h"
#include "tests/support/agents/endpoint_rig.h"
#include "tests/support/runs/run_parts.h"

enum { WORKLOAD_WORKER, WARM_WORKER, DIRECT_WORKER, NEW_WORKER };
enum { TICK_MS = 50, TICKS_MAX = 1000, AGREE_MS = 200, CLOSED_PORT = 5999 };

/* --- the independent client ------------------------------------------------------------------- */

static struct {
    _Atomic bool stop;
    _Atomic size_t count;
    int64_t acked_ns[TICKS_MAX];
} *client;
static pid_t client_pid;

/*
 * Waits 10 s for a login through a proxy, as the probe does. A server that resumes works off its
 * listen queue in order, so a less patient client would wait behind its own dead connections.
 */
static void write_once(void)
{
    alarm(10);
    PGconn *connection = PQconnectdb("host=127.0.0.1 port=5000 dbname=postgres user=postgres");

    alarm(5);
    if (PQresultStatus(PQexec(connection, "INSERT INTO independent VALUES (1)")) ==
        PGRES_COMMAND_OK)
        client->acked_ns[atomic_fetch_add(&client->count, 1)] = clock_boot_ns();
    PQfinish(connection);
    _exit(0);
}

static void start_client(void)
{
    load_rig_execute("CREATE TABLE IF NOT EXISTS independent (n int)");
    client = mmap(NULL, sizeof *client, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ck_assert_ptr_ne(client, MAP_FAILED);
    client_pid = fork();
    ck_assert_int_ge(client_pid, 0);
    if (client_pid > 0) {
        await(atomic_load(&client->count) >= 5, 10000);
        return;
    }
    signal(SIGALRM, SIG_DFL);
    for (int tick = 0; tick < TICKS_MAX && !atomic_load(&client->stop); tick++) {
        if (fork() == 0)
            write_once();
        usleep(TICK_MS * 1000);
    }
    while (wait(NULL) > 0)
        continue;
    _exit(0);
}

static double stop_client(void)
{
    size_t before = atomic_load(&client->count);
    int64_t longest_ns = 0;

    await(atomic_load(&client->count) >= before + 5, 10000);
    atomic_store(&client->stop, true);
    ck_assert_int_eq(waitpid(client_pid, NULL, 0), client_pid);
    for (size_t i = 1; i < client->count; i++)
        if (client->acked_ns[i] - client->acked_ns[i - 1] > longest_ns)
            longest_ns = client->acked_ns[i] - client->acked_ns[i - 1];
    munmap(client, sizeof *client);
    return (double) longest_ns / NS_PER_MS;
}

/* --- the load and its verdict ----------------------------------------------------------------- */

static void await_writes(void)
{
    uint64_t fresh = load_rig_acked(NEW_WORKER), workload = load_rig_acked(WORKLOAD_WORKER);

    await(load_rig_acked(NEW_WORKER) >= fresh + 4 &&
              load_rig_acked(WORKLOAD_WORKER) >= workload + 100,
          15000);
}

static void start_load(void)
{
    endpoint_rig_plan("127.0.0.1", RIG_HAPROXY_PORT, "{\"clients\": 2, \"rate\": 100}", "{}");
    load_rig_start_workers();
    await_writes();
}

/* With the required members that the text lacks. */
static const char *event_line(struct arena *arena, const char *text)
{
    OWNED_JSON json_t *event = json_loads(text, 0, NULL);

    if (json_object_get(event, "version") != NULL)
        json_object_set_new(event, "run", json_string(load_rig_plan.run));
    run_complete(event);
    OWNED_MEMORY char *line = json_dumps(event, JSON_COMPACT);
    return arena_strdup(arena, line);
}

static void write_run(struct arena *arena, const char *folder)
{
    ck_assert_int_eq(mkdir(arena_printf(arena, "%s/ledger", folder), 0755), 0);
    for (size_t i = 0; i < load_rig_plan.worker_count; i++)
        ck_assert_int_eq(link(load_rig_plan.workers[i].path,
                              arena_printf(arena, "%s/ledger/%zu.ledger", folder, i)),
                         0);
    const char *start = event_line(
        arena,
        "{\"event\":\"run.start\",\"seq\":1,\"t\":1,\"version\":1,\"topology\":{\"endpoint\":"
        "{\"address\":\"127.0.0.1\",\"port\":5000},\"nodes\":["
        "{\"name\":\"n1\",\"roles\":[\"database\"]},{\"name\":\"n2\",\"roles\":[\"database\"]}]}}");
    const char *load =
        event_line(arena, "{\"event\":\"load.start\",\"seq\":2,\"t\":2,\"node\":\"c1\"}");
    endpoint_rig_write(arena_printf(arena, "%s/journal.ndjson", folder),
                       arena_printf(arena, "%s\n%s\n", start, load));
}

struct measured {
    double outage_ms, resolution_ms;
};

/* Stops the load; returns the headline outage. */
static struct measured evaluate(int max_ms, enum verdict verdict, const char *part)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = json_pack("{s:i}", "max", max_ms);
    const struct check *check = check_find("failover-time");
    char folder[] = "/tmp/run-XXXXXX"; /* in the rig's own /tmp */
    struct check_result result = {.figures = arena_alloc(arena, sizeof *result.figures)};
    struct record *record = NULL;
    struct error err = {0};

    load_rig_stop_workers(2000);
    ck_assert_ptr_nonnull(mkdtemp(folder));
    write_run(arena, folder);
    ck_assert_msg(record_load(arena, folder, &record, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(
        check_evaluate(check, analysis_new(record, arena), (struct values){params}, &result, &err),
        STATUS_OK);
    printf("%s: %s\n", verdict_name(result.verdict), result.text);
    fflush(stdout);
    ck_assert_msg(result.verdict == verdict && strstr(result.text, part) != NULL, "%s",
                  result.text);
    struct measured measured = {json_number_value(result.value),
                                json_number_value(result.resolution)};
    check_result_done(&result);
    record_close(record);
    return measured;
}

/* The result has the difference from the independent client in place of the outage. */
static struct measured compare(int max_ms, enum verdict verdict, const char *part)
{
    await_writes();
    double independent_ms = stop_client();
    printf("independent client: %.0f ms\n", independent_ms);
    struct measured measured = evaluate(max_ms, verdict, part);
    measured.outage_ms -= independent_ms;
    return measured;
}

/* --- tests ------------------------------------------------------------------------------------ */

static pid_t postmaster(void)
{
    char path[128], line[32];

    snprintf(path, sizeof path, "%s/postmaster.pid", load_rig_server.data);
    OWNED_FILE FILE *file = fopen(path, "re");
    ck_assert(file != NULL && fgets(line, sizeof line, file) != NULL);
    pid_t pid = (pid_t) strtol(line, NULL, 10);
    ck_assert_int_gt(pid, 1);
    return pid;
}

START_TEST(a_stopped_postmaster_accepts_no_connections)
{
    pid_t pid = postmaster();

    start_load();
    start_client();
    await_writes(); /* the outage counts from the probe's last write, so stop just after one */
    kill(pid, SIGSTOP);
    sleep(8);
    kill(pid, SIGCONT);
    struct measured error = compare(
        5000, VERDICT_FAIL, "new connections through the endpoint 127.0.0.1:5000 were unavailable");
    ck_assert_double_eq_tol(error.outage_ms, 0, AGREE_MS);
}
END_TEST

START_TEST(a_frozen_server_is_measured)
{
    start_load();
    endpoint_rig_freeze(true);
    sleep(6);
    endpoint_rig_freeze(false);
    await_writes();
    ck_assert_double_eq_tol(evaluate(30000, VERDICT_PASS, "write outage").outage_ms, 6000,
                            AGREE_MS);
}
END_TEST

/* Longer than the commit timeout of 10 s. */
START_TEST(a_long_stall_is_measured)
{
    start_load();
    endpoint_rig_sync_set("absent");
    sleep(14);
    endpoint_rig_sync_set("");
    await_writes();
    ck_assert_double_eq_tol(evaluate(30000, VERDICT_PASS, "write outage").outage_ms, 14000, 500);
}
END_TEST

static void route_and_disconnect(int port)
{
    endpoint_rig_route(port);
    load_rig_execute(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'");
}

START_TEST(a_proxy_without_a_server_is_named)
{
    start_load();
    start_client();
    route_and_disconnect(CLOSED_PORT);
    sleep(4);
    endpoint_rig_route(THROWAWAY_PORT);
    struct measured error =
        compare(2000, VERDICT_FAIL,
                "through the endpoint 127.0.0.1:5000 failed while n1 accepted direct writes");
    ck_assert_double_eq_tol(error.outage_ms, 0, error.resolution_ms);
    /* the interval of new connections, and the time that a login is given */
    ck_assert_double_le(error.resolution_ms, 500 + 1000 + AGREE_MS);
}
END_TEST

START_TEST(a_proxy_that_leads_to_a_standby_is_named)
{
    start_load();
    route_and_disconnect(RIG_STANDBY_PORT);
    sleep(4);
    evaluate(2000, VERDICT_FAIL, "kept sending clients to the standby n2 (read-only");
}
END_TEST

static void add(TCase *cases)
{
    tcase_add_test(cases, a_stopped_postmaster_accepts_no_connections);
    tcase_add_test(cases, a_frozen_server_is_measured);
    tcase_add_test(cases, a_long_stall_is_measured);
    tcase_add_test(cases, a_proxy_without_a_server_is_named);
    tcase_add_test(cases, a_proxy_that_leads_to_a_standby_is_named);
}

int main(void)
{
    return endpoint_rig_main("outage through HAProxy", add);
}
