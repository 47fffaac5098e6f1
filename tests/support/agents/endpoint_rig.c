/* SPDX-License-Identifier: MIT */
#include "tests/support/agents/endpoint_rig.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/owned.h"
#include "tests/support/postgres/postgres_version.h"

#define STANDBY "/tmp/standby"

enum { HAPROXY_ADMIN_PORT = 5001, PROCESSES_MAX = 256 };

static const char haproxy_path[] = "/usr/sbin/haproxy", pgbouncer_path[] = "/usr/sbin/pgbouncer";
static struct process haproxy, pgbouncer;
static pid_t frozen_pids[PROCESSES_MAX];
static size_t frozen_count;

static void run_as_postgres(const char *const *argv)
{
    struct error err = {0};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = 60000};

    if (process_run(&spec, NULL, &err) != STATUS_OK)
        ck_abort_msg("%s\n%s", err.message, err.detail);
}

void endpoint_rig_write(const char *path, const char *text)
{
    OWNED_FILE FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
}

/* --- servers --------------------------------------------------------------------------------- */

/* With the default of max_connections, which the probes must not use up. */
static void start_primary(void)
{
    load_rig_start_server();
    load_rig_admin = throwaway_connect(&load_rig_server);
    load_rig_execute("ALTER SYSTEM SET max_connections = 100");
    load_rig_execute("CREATE ROLE app LOGIN");
    load_rig_execute("GRANT USAGE ON SCHEMA ordeal TO app; GRANT ALL ON ordeal.journal TO app");
    PQfinish(load_rig_admin);
    run_as_postgres((const char *[]){test_postgres_program("pg_ctl"), "stop", "-D",
                                     load_rig_server.data, NULL});
    throwaway_restart(&load_rig_server);
}

static void start_standby(void)
{
    run_as_postgres((const char *[]){test_postgres_program("pg_basebackup"), "-h", "127.0.0.1",
                                     "-U", "postgres", "-D", STANDBY, "-R", "--no-sync",
                                     "--checkpoint=fast", NULL});
    run_as_postgres((const char *[]){test_postgres_program("pg_ctl"), "start", "-D", STANDBY, "-o",
                                     "-p 5433", "-l", "/tmp/standby.log", NULL});
}

/* Also what a failed test has left. */
static void remove_standby(void)
{
    if (access(STANDBY "/postmaster.pid", F_OK) == 0)
        run_as_postgres((const char *[]){test_postgres_program("pg_ctl"), "stop", "-D", STANDBY,
                                         "-m", "immediate", NULL});
    run_as_postgres((const char *[]){"rm", "-rf", STANDBY, NULL});
}

void endpoint_rig_promote(void)
{
    run_as_postgres(
        (const char *[]){test_postgres_program("pg_ctl"), "promote", "-D", STANDBY, NULL});
}

static void freeze_process(pid_t pid)
{
    ck_assert(pid > 1 && frozen_count < PROCESSES_MAX);
    frozen_pids[frozen_count++] = pid;
    kill(pid, SIGSTOP);
}

static void freeze_listed(const char *path, size_t most)
{
    char line[4096], *end;
    OWNED_FILE FILE *file = fopen(path, "re");

    ck_assert(file != NULL && fgets(line, sizeof(line), file) != NULL);
    for (const char *at = line; most > 0; at = end, most--) {
        long pid = strtol(at, &end, 10);
        if (end == at)
            return;
        freeze_process((pid_t) pid);
    }
}

void endpoint_rig_freeze(bool frozen)
{
    char path[128];

    while (frozen_count > 0)
        kill(frozen_pids[--frozen_count], SIGCONT);
    if (!frozen)
        return;
    snprintf(path, sizeof(path), "%s/postmaster.pid", load_rig_server.data);
    freeze_listed(path, 1);
    snprintf(path, sizeof(path), "/proc/%d/task/%d/children", frozen_pids[0], frozen_pids[0]);
    freeze_listed(path, PROCESSES_MAX);
}

/* --- proxies --------------------------------------------------------------------------------- */

static int connect_to(int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t) port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    ck_assert_int_ge(fd, 0);
    if (connect(fd, (const struct sockaddr *) &address, sizeof(address)) == 0)
        return fd;
    close(fd);
    return -1;
}

static bool listens(int port)
{
    OWNED_FD int fd = connect_to(port);

    return fd >= 0;
}

static void start_proxy(const char *const *argv, int port, struct process *ret_process)
{
    struct process_spec spec = {.argv = argv, .user = "postgres"};

    ck_assert_int_eq(process_start(&spec, ret_process, NULL), STATUS_OK);
    await(listens(port), 10000);
}

static void start_proxies(void)
{
    endpoint_rig_write("/tmp/haproxy.cfg",
                       "global\n maxconn 400\n stats socket ipv4@127.0.0.1:5001 level admin\n"
                       "listen pg\n bind 127.0.0.1:5000\n timeout connect 3s\n timeout client 1h\n"
                       " timeout server 1h\n server s 127.0.0.1:5432\n");
    endpoint_rig_write("/tmp/users.txt", "\"app\" \"\"\n");
    endpoint_rig_write("/tmp/pgbouncer.ini",
                       "[databases]\npostgres = host=127.0.0.1 port=5000\n"
                       "[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = 6432\n"
                       "unix_socket_dir =\npool_mode = transaction\nauth_type = trust\n"
                       "auth_file = /tmp/users.txt\nadmin_users = app\n");
    start_proxy((const char *[]){haproxy_path, "-q", "-f", "/tmp/haproxy.cfg", NULL},
                HAPROXY_ADMIN_PORT, &haproxy);
    start_proxy((const char *[]){pgbouncer_path, "-q", "/tmp/pgbouncer.ini", NULL},
                RIG_PGBOUNCER_PORT, &pgbouncer);
}

void endpoint_rig_route(int port)
{
    char answer[256] = "";
    OWNED_FD int fd = connect_to(HAPROXY_ADMIN_PORT);

    ck_assert_int_gt(dprintf(fd, "set server pg/s addr 127.0.0.1 port %d\n", port), 0);
    ck_assert_int_gt(read(fd, answer, sizeof(answer) - 1), 0);
    ck_assert_msg(strstr(answer, "port changed") != NULL, "HAProxy: %s", answer);
}

static bool is_logging_in(PGconn *console)
{
    OWNED_PG_RESULT PGresult *pools = PQexec(console, "SHOW POOLS");
    int column = PQfnumber(pools, "sv_login");

    ck_assert_msg(column >= 0, "%s", PQerrorMessage(console));
    for (int row = 0; row < PQntuples(pools); row++)
        if (strcmp(PQgetvalue(pools, row, column), "0") != 0)
            return true;
    return false;
}

/* PgBouncer counts a server login that PAUSE interrupts as failed, and tries none for 15 s. */
void endpoint_rig_repool(void)
{
    OWNED_PG PGconn *console = PQconnectdb("host=127.0.0.1 port=6432 dbname=pgbouncer user=app");

    await(!is_logging_in(console), 10000);
    OWNED_PG_RESULT PGresult *paused = PQexec(console, "PAUSE");
    OWNED_PG_RESULT PGresult *resumed = PQexec(console, "RESUME");

    ck_assert_msg(PQresultStatus(paused) == PGRES_COMMAND_OK &&
                      PQresultStatus(resumed) == PGRES_COMMAND_OK,
                  "%s", PQerrorMessage(console));
}

/* --- the load -------------------------------------------------------------------------------- */

static struct pg_target target_at(const char *host, int port)
{
    return (struct pg_target){.host = host, .port = port, .database = "postgres", .user = "app"};
}

void endpoint_rig_plan(const char *address, int port, const char *workload, const char *probes)
{
    load_rig_plan = (struct load_plan){.run = "run-1",
                                       .client_node = "c1",
                                       .node_count = 2,
                                       .endpoint_count = 2,
                                       .endpoint = {RIG_N1, RIG_N2}};
    load_rig_plan.nodes[RIG_N1] = (struct load_node){"n1", target_at("127.0.0.1", THROWAWAY_PORT)};
    load_rig_plan.nodes[RIG_N2] =
        (struct load_node){"n2", target_at("127.0.0.1", RIG_STANDBY_PORT)};
    if (address != NULL)
        ck_assert_int_eq(load_plan_address(&load_rig_plan, target_at(address, port), NULL),
                         STATUS_OK);
    load_rig_fill_plan(workload, probes);
}

size_t endpoint_rig_outcomes(size_t worker, enum ledger_class class, uint16_t node,
                             const char *sqlstate)
{
    struct ledger ledger = {0};
    size_t count = 0;

    if (ledger_open(load_rig_plan.workers[worker].path, &ledger, NULL) != STATUS_OK)
        return 0;
    for (size_t i = 0; i < ledger.count; i++) {
        const struct ledger_record *at = &ledger.records[i];
        count += at->kind == LEDGER_OUTCOME && at->flags != LEDGER_DIRECT && at->class == class &&
                 at->node == node && strcmp(at->sqlstate, sqlstate) == 0;
    }
    ledger_close(&ledger);
    return count;
}

bool endpoint_rig_writes_to(size_t worker, uint64_t node, uint32_t timeline)
{
    return atomic_load(&load_rig_shared->workers[worker].writer) == ((node + 1) << 32 | timeline);
}

void endpoint_rig_sync_set(const char *names)
{
    char sql[128];

    snprintf(sql, sizeof(sql), "ALTER SYSTEM SET synchronous_standby_names = '%s'", names);
    load_rig_execute(sql);
    load_rig_execute("SELECT pg_reload_conf()");
}

static void setup(void)
{
    remove_standby();
    load_rig_setup();
    load_rig_execute("ALTER ROLE app RESET ALL");
    start_standby();
    start_proxies();
}

static void teardown(void)
{
    endpoint_rig_freeze(false);
    process_kill(&pgbouncer);
    process_kill(&haproxy);
    load_rig_teardown();
    remove_standby();
}

int endpoint_rig_main(const char *name, void (*add)(TCase *cases))
{
    bool installed = access(haproxy_path, X_OK) == 0 && access(pgbouncer_path, X_OK) == 0;
    const char *skip_reason =
        installed ? throwaway_isolate() : "HAProxy or PgBouncer is not installed";

    if (skip_reason != NULL) {
        printf("not run: %s\n", skip_reason);
        return EXIT_SUCCESS;
    }
    Suite *suite = suite_create(name);
    TCase *cases = tcase_create("behind HAProxy and PgBouncer");
    tcase_set_timeout(cases, 90);
    tcase_add_unchecked_fixture(cases, start_primary, load_rig_stop_server);
    tcase_add_checked_fixture(cases, setup, teardown);
    add(cases);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
