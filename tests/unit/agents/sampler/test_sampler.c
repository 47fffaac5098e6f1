/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* takes: 20 s */
/* The sampler of a real agent beside a real PostgreSQL: rate, classes, gaps, and what it leaves. */
#include <check.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agents/sampler/worker.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum { LEASE_MS = 5000, WAIT_MS = 10000, CLIENTS = 5, VIEWS_MS = 200 };

static struct throwaway server;
static struct agent_peer *peer;
static json_t *kernel, *views, *memory; /* lines of the files, as last read */

static void up(void)
{
    throwaway_start(&server);
    OWNED_PG PGconn *admin = throwaway_connect(&server);
    PQclear(PQexec(admin, "CREATE ROLE ordeal_admin SUPERUSER LOGIN"));
    PQclear(PQexec(admin, "CREATE ROLE ordeal_replication REPLICATION LOGIN"));
}

static void down(void)
{
    throwaway_stop(&server);
}

static void setup(void)
{
    agent_fixture_start();
    peer = agent_peer_new("control");
    json_t *session = agent_session("run-1", LEASE_MS, server.data);
    json_array_append_new(json_object_get(json_object_get(session, "endpoint"), "hosts"),
                          json_string("n1"));
    json_object_set_new(json_object_get(session, "database"), "replication",
                        json_pack("{s:s}", "user", "ordeal_replication"));
    json_decref(agent_call(peer, "session.open", session));
}

static void teardown(void)
{
    json_decref(kernel);
    json_decref(views);
    json_decref(memory);
    kernel = views = memory = NULL;
    agent_peer_free(peer);
    agent_fixture_stop();
}

/* --- driving ---------------------------------------------------------------------------------- */

static void start(void)
{
    json_decref(agent_call(peer, "sample.start",
                           json_pack("{s:s, s:i, s:i, s:i}", "run", "run-1", "period_ms", 100,
                                     "views_ms", VIEWS_MS, "memory_ms", 1000)));
}

/* Asked until nothing runs any more, as the engine does. */
static void stop(void)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    for (;;) {
        OWNED_JSON json_t *result =
            agent_call(peer, "sample.stop", json_pack("{s:s}", "run", "run-1"));
        if (!json_flag(result, "running", true))
            return;
        ck_assert_msg(!deadline_passed(deadline_ns), "the sampler does not end");
        poll(NULL, 0, 10);
    }
}

/* The agent's only child while no job runs; 0: there is none. */
static pid_t worker_now(void)
{
    char path[64];
    int agent = agent_fixture_agent(0), pid = 0;

    snprintf(path, sizeof path, "/proc/%d/task/%d/children", agent, agent);
    OWNED_FILE FILE *file = fopen(path, "re");
    if (file == NULL || fscanf(file, "%d", &pid) != 1)
        return 0;
    return pid;
}

static pid_t await_worker(pid_t other_than)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    for (;;) {
        pid_t pid = worker_now();
        if (pid != 0 && pid != other_than)
            return pid;
        ck_assert_msg(!deadline_passed(deadline_ns), "no sampler runs");
        poll(NULL, 0, 10);
    }
}

static json_t *read_lines(const char *stream)
{
    char path[256];
    OWNED_MEMORY char *text = NULL;
    size_t size = 0;
    json_t *lines = json_array();

    snprintf(path, sizeof path, "%s/runs/run-1/n1-%s.ndjson", agent_fixture_state(), stream);
    OWNED_FILE FILE *file = fopen(path, "re");
    while (file != NULL && getline(&text, &size, file) > 0 && strchr(text, '\n') != NULL) {
        struct error err = {0};
        json_t *line = NULL;
        ck_assert_msg(json_parse_text(text, strlen(text), &line, &err) == STATUS_OK, "%s: %s",
                      err.message, text);
        json_array_append_new(lines, line);
    }
    return lines;
}

static void reread(void)
{
    json_decref(kernel);
    json_decref(views);
    json_decref(memory);
    kernel = read_lines("kernel");
    views = read_lines("postgres");
    memory = read_lines("memory");
}

static size_t count_of(const json_t *lines, const char *member)
{
    size_t count = 0, index;
    const json_t *line;

    json_array_foreach(lines, index, line) count += json_object_get(line, member) != NULL;
    return count;
}

/* The first gap for that reason, NULL when there is none. */
static const json_t *gap_of(const json_t *lines, const char *why)
{
    size_t index;
    const json_t *line;

    json_array_foreach(lines, index, line)
    {
        const json_t *gap = json_object_get(line, "gap");
        if (gap != NULL && strcmp(json_text(gap, "why", ""), why) == 0)
            return gap;
    }
    return NULL;
}

static int64_t gap_ms(const json_t *gap)
{
    return (json_number(gap, "to", 0) - json_number(gap, "from", 0)) / NS_PER_MS;
}

/* Wait until `lines` (kernel or views) hold what is asked for. */
static void await(bool (*there)(void), const char *what)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    for (reread(); !there(); reread()) {
        ck_assert_msg(!deadline_passed(deadline_ns), "no %s after %d ms; log: %s", what, WAIT_MS,
                      agent_fixture_log());
        poll(NULL, 0, 20);
    }
}

static bool some_samples(void)
{
    return count_of(kernel, "mem") >= 10 && count_of(views, "views") >= 3;
}

static bool late_gap(void)
{
    return gap_of(kernel, "late") != NULL;
}

static bool down_said(void)
{
    return count_of(views, "down") > 0;
}

static bool down_gap(void)
{
    return gap_of(views, "down") != NULL;
}

static bool restart_gaps(void)
{
    return gap_of(kernel, "restart") != NULL && gap_of(views, "restart") != NULL;
}

/* --- rate, classes, gap ----------------------------------------------------------------------- */

static int compare(const void *left, const void *right)
{
    int64_t a = *(const int64_t *) left, b = *(const int64_t *) right;

    return (a > b) - (a < b);
}

/* Median distance of the samples: a busy machine delays some, not half of them. */
static int64_t median_ms(const json_t *lines, const char *member)
{
    static int64_t distances[4096];
    size_t count = 0, index;
    int64_t before_ns = 0;
    const json_t *line;

    json_array_foreach(lines, index, line)
    {
        int64_t t_ns = json_number(line, "t", 0);
        if (json_object_get(line, member) == NULL)
            continue;
        if (before_ns != 0 && count < 4096)
            distances[count++] = (t_ns - before_ns) / NS_PER_MS;
        before_ns = t_ns;
    }
    ck_assert_uint_gt(count, 2);
    qsort(distances, count, sizeof distances[0], compare);
    return distances[count / 2];
}

/* Processes of a class in the last sample. */
static int64_t processes_of(const char *class)
{
    for (size_t i = json_array_size(kernel); i > 0; i--) {
        const json_t *classes = json_object_get(json_array_get(kernel, i - 1), "pg");
        if (classes != NULL)
            return json_integer_value(json_array_get(json_object_get(classes, class), 0));
    }
    return -1;
}

static bool classes_seen(void)
{
    /* the sampler's own session is a backend, too */
    return processes_of("backend") == CLIENTS + 1 && processes_of("postmaster") == 1 &&
           processes_of("checkpointer") == 1 && processes_of("walwriter") == 1 &&
           processes_of("bgwriter") == 1 && processes_of("archiver") == 1;
}

/* Sessions of clients that are idle, as the last sample of the views counts them. */
static int64_t idle_clients(void)
{
    const json_t *row, *activity = NULL;
    size_t index;

    json_array_foreach(views, index, row)
    {
        if (json_object_get(row, "views") != NULL)
            activity = json_object_get(json_object_get(row, "views"), "activity");
    }
    json_array_foreach(activity, index, row)
    {
        const char *kind = json_string_value(json_array_get(row, 0));
        const char *state = json_string_value(json_array_get(row, 1));
        if (kind != NULL && state != NULL && strcmp(kind, "client backend") == 0 &&
            strcmp(state, "idle") == 0)
            return json_integer_value(json_array_get(row, 3));
    }
    return 0;
}

static bool views_seen(void)
{
    return idle_clients() == CLIENTS;
}

static const json_t *last_sample(const json_t *lines, const char *member)
{
    for (size_t i = json_array_size(lines); i > 0; i--)
        if (json_object_get(json_array_get(lines, i - 1), member) != NULL)
            return json_array_get(lines, i - 1);
    return NULL;
}

static void check_members(void)
{
    const json_t *sample = last_sample(kernel, "mem");
    const json_t *database = json_object_get(last_sample(views, "views"), "views");

    ck_assert_int_gt(json_number(json_object_get(sample, "mem"), "available", 0), 0);
    ck_assert_int_gt(json_number(json_object_get(sample, "vm"), "pgfault", 0), 0);
    ck_assert(json_is_object(json_object_get(sample, "disk")));
    ck_assert(json_is_object(json_object_get(sample, "net")));
    ck_assert(json_is_false(json_object_get(json_object_get(database, "server"), "recovery")));
    ck_assert_ptr_nonnull(json_object_get(json_object_get(database, "databases"), "postgres"));
    ck_assert(json_is_object(json_object_get(database, "archiver")));
    ck_assert(json_is_object(json_object_get(database, "wal")));
    ck_assert(json_is_object(json_object_get(database, "bgwriter")));
    ck_assert(json_is_object(json_object_get(database, "slru")));
    ck_assert_int_gt(
        json_number(json_object_get(last_sample(views, "views"), "contexts"), "total_bytes", 0),
        100000);
}

/* --- memory ----------------------------------------------------------------------------------- */

/* Number `column` of a class in the last sample of memory; -1: none. */
static int64_t memory_of(const char *class, size_t column)
{
    const json_t *classes = json_object_get(last_sample(memory, "memory"), "memory");
    const json_t *sum = json_object_get(classes, class);

    return sum == NULL ? -1 : json_integer_value(json_array_get(sum, column));
}

static bool memory_known(void)
{
    return memory_of("backend", 0) == CLIENTS + 1 && memory_of("backend", 1) == CLIENTS + 1 &&
           memory_of("postmaster", 1) == 1;
}

/* By turns in the stream, and all at once when asked: the same processes hold about the same. */
START_TEST(memory_by_class)
{
    PGconn *clients[CLIENTS];

    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = throwaway_connect(&server);
        ck_assert_int_eq(pg_query(clients[i], "SELECT count(*) FROM pg_class",
                                  deadline_in_ms(WAIT_MS), NULL, NULL),
                         STATUS_OK);
    }
    start();
    await(memory_known, "memory of all processes");
    OWNED_JSON json_t *survey = agent_call(peer, "sample.memory", NULL);
    stop();
    const json_t *backends = json_object_get(json_object_get(survey, "classes"), "backend");
    int64_t own_kib = json_number(backends, "own_kib", 0);

    ck_assert_int_eq(json_number(backends, "read", 0), CLIENTS + 1);
    ck_assert_int_gt(own_kib, (CLIENTS + 1) * 200);
    ck_assert_int_gt(json_number(backends, "page_tables_kib", 0), (CLIENTS + 1) * 50);
    ck_assert_int_ge(memory_of("backend", 2), own_kib / 2);
    ck_assert_int_le(memory_of("backend", 2), own_kib * 3 / 2);
    /* the sampler's own session: what its contexts say is a part of what the kernel says */
    const json_t *session = json_object_get(last_sample(memory, "memory"), "session");
    const json_t *contexts = json_object_get(last_sample(views, "views"), "contexts");
    ck_assert_int_eq(json_integer_value(json_array_get(session, 0)),
                     json_number(contexts, "pid", -1));
    for (int i = 0; i < CLIENTS; i++)
        PQfinish(clients[i]);
}
END_TEST

/* Its last lines say what it cost, the server's time for it apart. */
START_TEST(the_end_says_what_it_cost)
{
    start();
    await(some_samples, "samples");
    stop();
    reread();
    const json_t *lines[] = {kernel, views, memory};
    for (size_t i = 0; i < 3; i++) {
        const json_t *end = last_sample(lines[i], "end");
        ck_assert_int_gt(json_number(end, "t", 0), json_number(end, "since", INT64_MAX));
        ck_assert_int_gt(json_number(end, "cpu_us", 0), 0);
    }
    ck_assert_int_gt(json_number(last_sample(views, "end"), "server_cpu_us", 0), 0);
    ck_assert_ptr_null(json_object_get(last_sample(kernel, "end"), "server_cpu_us"));
}
END_TEST

/* --- logins ----------------------------------------------------------------------------------- */

/* How many logins so far ended like that: {"in": "n1"}, {"out": "28000"}. */
static size_t logins_with(const char *member, const char *text)
{
    OWNED_JSON json_t *lines = read_lines("logins");
    size_t count = 0, index;
    const json_t *line;

    json_array_foreach(lines, index, line)
    {
        bool same = strcmp(json_text(line, member, "?"), text) == 0;
        count += same && json_number(line, "took_us", 0) > 0;
    }
    return count;
}

static bool got_in(void)
{
    return logins_with("in", "n1") >= 3;
}

static bool was_refused(void)
{
    return logins_with("out", "28000") >= 2;
}

static void alter_admin(const char *sql)
{
    OWNED_PG PGconn *admin = throwaway_connect(&server);

    ck_assert_int_eq(pg_query(admin, sql, deadline_in_ms(WAIT_MS), NULL, NULL), STATUS_OK);
}

START_TEST(a_superuser_logs_in)
{
    json_decref(
        agent_call(peer, "sample.start", json_pack("{s:s, s:i}", "run", "run-1", "logins_ms", 50)));
    await(got_in, "logins");
    alter_admin("ALTER ROLE ordeal_admin NOLOGIN");
    await(was_refused, "refusals");
    alter_admin("ALTER ROLE ordeal_admin LOGIN");
    stop();
    OWNED_JSON json_t *lines = read_lines("logins");
    ck_assert_int_gt(json_number(last_sample(lines, "end"), "cpu_us", 0), 0);
}
END_TEST

static bool replicated(void)
{
    OWNED_JSON json_t *lines = read_lines("replication");
    size_t count = 0, index;
    const json_t *line;

    json_array_foreach(lines, index, line) count += strcmp(json_text(line, "in", ""), "n1") == 0;
    return count >= 3;
}

/* Beside the superuser, as a standby would. */
START_TEST(a_replication_user_logs_in)
{
    json_decref(
        agent_call(peer, "sample.start", json_pack("{s:s, s:i}", "run", "run-1", "logins_ms", 50)));
    await(replicated, "logins for replication");
    await(got_in, "logins");
    stop();
}
END_TEST

/* Where nobody asked for it nobody logs in. */
START_TEST(no_logins_unasked)
{
    start();
    await(some_samples, "samples");
    stop();
    OWNED_JSON json_t *lines = read_lines("logins");
    ck_assert_uint_eq(json_array_size(lines), 0);
}
END_TEST

static void check_locked(pid_t worker)
{
    char path[64], row[256];
    long locked_kb = -1;

    snprintf(path, sizeof path, "/proc/%d/status", (int) worker);
    OWNED_FILE FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    while (fgets(row, sizeof row, file) != NULL)
        sscanf(row, "VmLck: %ld", &locked_kb);
#ifndef __SANITIZE_ADDRESS__ /* which makes mlockall() do nothing */
    ck_assert_int_gt(locked_kb, 1024);
#else
    ck_assert_int_ge(locked_kb, 0);
#endif
}

/*
 * Its rate and classes; and stopped for half a second it marks that as a gap, neither less nor (but
 * for a period before and what the machine is late) more.
 */
START_TEST(samples_with_a_gap)
{
    PGconn *clients[CLIENTS];

    for (int i = 0; i < CLIENTS; i++)
        clients[i] = throwaway_connect(&server);
    start();
    pid_t worker = await_worker(0);
    await(classes_seen, "classes of processes");
    await(views_seen, "sessions in the views");
    await(some_samples, "samples");
    check_locked(worker);

    int64_t stopped_ns = clock_boot_ns();
    ck_assert_int_eq(kill(worker, SIGSTOP), 0);
    while (!deadline_passed(stopped_ns + 500 * NS_PER_MS))
        poll(NULL, 0, deadline_left_ms(stopped_ns + 500 * NS_PER_MS));
    int64_t woken_ns = clock_boot_ns();
    ck_assert_int_eq(kill(worker, SIGCONT), 0);
    await(late_gap, "gap");
    stop();
    reread();

    const json_t *gap = NULL, *row;
    size_t index;
    json_array_foreach(kernel, index, row)
    { /* there may be others on a busy machine */
        const json_t *one = json_object_get(row, "gap");
        if (one != NULL && json_number(one, "to", 0) >= woken_ns &&
            json_number(one, "from", 0) <= stopped_ns)
            gap = one;
    }
    ck_assert_msg(gap != NULL, "the gap is another one");
    ck_assert_str_eq(json_text(gap, "why", ""), "late");
    ck_assert_int_ge(gap_ms(gap), 500);
    ck_assert_int_le(gap_ms(gap), (woken_ns - stopped_ns) / NS_PER_MS + 400);
    ck_assert_int_ge(median_ms(kernel, "mem"), 95);
    ck_assert_int_le(median_ms(kernel, "mem"), 110);
    ck_assert_int_ge(median_ms(views, "views"), VIEWS_MS - 20);
    ck_assert_int_le(median_ms(views, "views"), VIEWS_MS + 50);
    ck_assert_uint_eq(count_of(kernel, "end"), 1);
    ck_assert_uint_eq(count_of(views, "end"), 1);
    check_members();
    ck_assert_int_eq(worker_now(), 0);
    for (int i = 0; i < CLIENTS; i++)
        PQfinish(clients[i]);
}
END_TEST

/* --- what happens around it ------------------------------------------------------------------- */

static void kill_server(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes all = {0};

    ck_assert_int_eq(pg_processes_list(arena, server.data, &all, NULL), STATUS_OK);
    for (size_t i = 0; i < all.count; i++)
        if (process_signal(all.items[i].id, SIGKILL, NULL) == STATUS_OK)
            ck_assert_int_eq(process_wait_gone(all.items[i].id, deadline_in_ms(WAIT_MS), NULL),
                             STATUS_OK);
}

static bool nobody_left(void)
{
    return processes_of("backend") == 0 && processes_of("postmaster") == 0;
}

/* Idle backends are otherwise read in turns, a tenth of them in each sample. */
static void check_ended_at_once(int64_t killed_ns)
{
    for (size_t i = 0; i < json_array_size(kernel); i++) {
        const json_t *sample = json_array_get(kernel, i);
        const json_t *backends = json_object_get(json_object_get(sample, "pg"), "backend");

        if (json_number(sample, "t", 0) > killed_ns)
            ck_assert_int_eq(json_integer_value(json_array_get(backends, 0)), 0);
    }
}

/* Without a recent search, a sample does not prove that no server runs. */
static bool searched_often(void)
{
    size_t recent = 0;

    for (size_t i = 0; i < json_array_size(kernel); i++) {
        int64_t age_us = json_number(json_array_get(kernel, i), "searched_us", INT64_MAX);
        recent = age_us <= 300000 ? recent + 1 : 0;
    }
    return recent >= 15;
}

static bool somebody_back(void)
{
    return processes_of("postmaster") == 1 && processes_of("checkpointer") == 1;
}

/* The server dies and is started again: samples of the kernel go on, those of the views come back
 * by themselves. */
START_TEST(the_server_dies_and_comes_back)
{
    start();
    await(some_samples, "samples");
    kill_server();
    int64_t killed_ns = clock_boot_ns();
    await(down_said, "word of the server's end");
    await(nobody_left, "end of its processes");
    await(searched_often, "frequent search for a new postmaster");
    check_ended_at_once(killed_ns);
    throwaway_restart(&server);
    await(down_gap, "gap of the views");
    await(somebody_back, "the new server's processes");
    stop();
    ck_assert_ptr_null(gap_of(kernel, "down"));
    /* a smart shutdown waits for every session */
    start();
    await(some_samples, "samples");
    const char *argv[] = {test_postgres_program("pg_ctl"),
                          "stop",
                          "--mode=smart",
                          "--timeout=8",
                          "--silent",
                          "--pgdata",
                          server.data,
                          NULL};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = WAIT_MS};
    struct error err = {0};
    ck_assert_msg(process_run(&spec, NULL, &err) == STATUS_OK, "%s", err.message);
    throwaway_restart(&server);
}
END_TEST

static void session_of_sampler(char pid[16])
{
    OWNED_PG PGconn *admin = throwaway_connect(&server);

    ck_assert_int_eq(pg_query_text(admin,
                                   "SELECT pid FROM pg_stat_activity WHERE application_name ="
                                   " 'ordeal-sampler'",
                                   deadline_in_ms(WAIT_MS), pid, 16, NULL),
                     STATUS_OK);
}

/* One backend is to be killed, the oldest, which is the sampler's: a client's is taken instead. */
START_TEST(who_looks_is_spared)
{
    char before[16], after[16];

    start();
    await(some_samples, "samples");
    OWNED_PG PGconn *client = throwaway_connect(&server);
    session_of_sampler(before);
    json_decref(agent_call(peer, "fault.inject",
                           json_pack("{s:s, s:s, s:s, s:{s:s, s:i, s:s}, s:i}", "run", "run-1",
                                     "uid", "kill-1", "fault", "process.kill", "params", "process",
                                     "backend", "count", 1, "signal", "term", "hold_ms", 1000)));
    session_of_sampler(after);
    ck_assert_str_eq(before, after);
    ck_assert_int_ne(pg_query(client, "SELECT 1", deadline_in_ms(WAIT_MS), NULL, NULL), STATUS_OK);
}
END_TEST

/* A worker that dies is started again and says what was missed; the end of the session is the end
 * of the sampler, and no session of ours stays in the database. */
START_TEST(a_worker_dies_and_the_session_ends)
{
    start();
    start(); /* told again, it only answers */
    pid_t first = await_worker(0);
    await(some_samples, "samples");
    ck_assert_int_eq(kill(first, SIGKILL), 0);
    pid_t second = await_worker(first);
    await(restart_gaps, "gap");
    ck_assert_int_ge(gap_ms(gap_of(kernel, "restart")), 900);
    ck_assert_uint_eq(count_of(kernel, "samples"), 2);

    struct process_id worker;
    ck_assert_int_eq(process_identify(second, &worker, NULL), STATUS_OK);
    json_decref(
        agent_call(peer, "session.close", json_pack("{s:s, s:b}", "run", "run-1", "purge", 1)));
    ck_assert_int_eq(process_wait_gone(worker, deadline_in_ms(WAIT_MS), NULL), STATUS_OK);
    OWNED_PG PGconn *admin = throwaway_connect(&server);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    for (char count[16] = "?"; strcmp(count, "0") != 0; poll(NULL, 0, 10)) {
        ck_assert_msg(!deadline_passed(deadline_ns), "%s sessions are left", count);
        ck_assert_int_eq(pg_query_text(admin,
                                       "SELECT count(*) FROM pg_stat_activity WHERE"
                                       " application_name = 'ordeal-sampler'",
                                       deadline_ns, count, sizeof count, NULL),
                         STATUS_OK);
    }
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    Suite *suite = suite_create("sampler");
    TCase *cases = tcase_create("sampler");

    if (why == NULL) {
        tcase_set_timeout(cases, 60);
        tcase_add_unchecked_fixture(cases, up, down);
        tcase_add_checked_fixture(cases, setup, teardown);
        tcase_add_test(cases, samples_with_a_gap);
        tcase_add_test(cases, memory_by_class);
        tcase_add_test(cases, the_end_says_what_it_cost);
        tcase_add_test(cases, a_superuser_logs_in);
        tcase_add_test(cases, a_replication_user_logs_in);
        tcase_add_test(cases, no_logins_unasked);
        tcase_add_test(cases, the_server_dies_and_comes_back);
        tcase_add_test(cases, who_looks_is_spared);
        tcase_add_test(cases, a_worker_dies_and_the_session_ends);
    } else {
        printf("not run: %s\n", why);
    }
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
