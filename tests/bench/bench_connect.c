/* SPDX-License-Identifier: MIT */
/*
 * What a new connection with TLS and SCRAM costs its client: the storm's own, plain libpq, and
 * pgbench -C, in turns against one server. Then how many a second one storm process gets. Clients
 * have one processor, the server has another one, and neither has any other.
 *
 * usage: bench_connect [ROUNDS [CONNECTIONS]]
 */
#include <arpa/inet.h>
#include <check.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "faults/connections/storm.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/postgres/postgres_fixture.h"

enum { ROUNDS_MAX = 100, CLIENTS = 4, STORM_CLIENTS = 20, STORM_MS = 5000, WAIT_MS = 120000 };

static int rounds = 5, connections = 300;
static struct postgres_fixture *fixture;
static struct sockaddr_storage host;

/* --- processors ------------------------------------------------------------------------------ */

static void pin(pid_t pid, int processor)
{
    cpu_set_t one;

    CPU_ZERO(&one);
    CPU_SET(processor, &one);
    if (sched_setaffinity(pid, sizeof one, &one) != 0)
        ck_abort_msg("process %d does not stay on processor %d", (int) pid, processor);
}

static pid_t postmaster(void)
{
    const char *path = arena_printf(fixture->arena, "%s/postmaster.pid", fixture->servers[0].data);
    OWNED_FILE FILE *file = fopen(path, "re");
    int pid = 0;

    ck_assert(file != NULL && fscanf(file, "%d", &pid) == 1);
    return pid;
}

/* The first two that we may use; what a process starts from then on stays where it is. */
static void pin_both(void)
{
    int processors[2], count = 0;
    cpu_set_t allowed;

    ck_assert_int_eq(sched_getaffinity(0, sizeof allowed, &allowed), 0);
    for (int i = 0; i < CPU_SETSIZE && count < 2; i++)
        if (CPU_ISSET(i, &allowed))
            processors[count++] = i;
    if (count < 2) {
        printf("pinned   nobody: there is one processor for both\n");
        return;
    }
    pin(0, processors[0]);
    pin(postmaster(), processors[1]);
    printf("pinned   clients to processor %d, the server's sessions to processor %d\n",
           processors[0], processors[1]);
}

static double own_cpu_ms(void)
{
    struct timespec used;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return (double) used.tv_sec * 1e3 + (double) used.tv_nsec / 1e6;
}

/* Of children that have ended. */
static double children_cpu_ms(void)
{
    struct rusage used;

    getrusage(RUSAGE_CHILDREN, &used);
    return (double) (used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1e3 +
           (double) (used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e3;
}

/* --- the three clients: CPU milliseconds per connection ------------------------------------------
 */

static struct storm *new_storm(struct storm_plan *plan, size_t clients)
{
    struct storm *storm = NULL;
    struct error err = {0};

    *plan = (struct storm_plan){.kind = STORM_RECONNECT,
                                .clients = clients,
                                .timeout_ms = WAIT_MS,
                                .retry_ms = 100,
                                .sql = "SELECT 1",
                                .host_count = 1,
                                .hosts = &host,
                                .login = {.user = "ordeal_load",
                                          .password = "ordeal_load-secret",
                                          .database = "ordeal",
                                          .encryption = WIRE_TLS,
                                          .ssl_root = fixture->ssl_root}};
    if (storm_new(plan, &storm, &err) != STATUS_OK)
        ck_abort_msg("%s", err.message);
    return storm;
}

static double cost_of_storm(void)
{
    struct storm_plan plan;
    double begun_ms = own_cpu_ms();
    struct storm *storm = new_storm(&plan, CLIENTS);

    while (storm_counts(storm)->done < connections)
        storm_turn(storm, deadline_in_ms(10));
    double cost_ms = (own_cpu_ms() - begun_ms) / (double) storm_counts(storm)->done;
    ck_assert_int_eq(storm_counts(storm)->failed, 0);
    storm_free(storm);
    return cost_ms;
}

static void write_target(char *text, size_t size)
{
    snprintf(text, size,
             "host=%s port=%d user=ordeal_load password=ordeal_load-secret dbname=ordeal "
             "sslmode=verify-ca sslrootcert=%s gssencmode=disable",
             fixture->servers[0].address, fixture->port, fixture->ssl_root);
}

static double cost_of_libpq(void)
{
    char target[512];
    double begun_ms = own_cpu_ms();

    write_target(target, sizeof target);
    for (int i = 0; i < connections; i++) {
        OWNED_PG PGconn *connection = PQconnectdb(target);
        OWNED_PG_RESULT PGresult *result = PQexec(connection, "SELECT 1");
        ck_assert_msg(PQresultStatus(result) == PGRES_TUPLES_OK, "%s", PQerrorMessage(connection));
    }
    return (own_cpu_ms() - begun_ms) / connections;
}

static double cost_of_pgbench(void)
{
    const char *script = arena_printf(fixture->arena, "%s/one.sql", fixture->folder);
    char target[512], count[16];

    OWNED_FILE FILE *file = fopen(script, "we");
    ck_assert(file != NULL && fputs("SELECT 1;\n", file) >= 0 && fflush(file) == 0);
    write_target(target, sizeof target);
    snprintf(count, sizeof count, "%d", connections / CLIENTS);
    const char *argv[] = {arena_printf(fixture->arena, "%s/pgbench", fixture->bin),
                          "-n",
                          "-C",
                          "-c",
                          "4",
                          "-j",
                          "1",
                          "-t",
                          count,
                          "-f",
                          script,
                          target,
                          NULL};
    struct process_spec spec = {.argv = argv, .timeout_ms = WAIT_MS};
    struct error err = {0};
    double begun_ms = children_cpu_ms();
    if (process_run(&spec, NULL, &err) != STATUS_OK)
        ck_abort_msg("%s %s", err.message, err.detail);
    return (children_cpu_ms() - begun_ms) / connections;
}

/* --- in turns -------------------------------------------------------------------------------- */

static int by_size(const void *one, const void *other)
{
    double a = *(const double *) one, b = *(const double *) other;

    return (a > b) - (a < b);
}

static double median(double *values, size_t count)
{
    qsort(values, count, sizeof *values, by_size);
    return values[count / 2];
}

static bool storm_is_cheap(void)
{
    static const struct {
        const char *name;
        double (*cost)(void);
    } clients[] = {
        {"storm", cost_of_storm}, {"libpq", cost_of_libpq}, {"pgbench -C", cost_of_pgbench}};
    enum { COUNT = 3, LEAST_RATIO = 5 };
    double costs[COUNT][ROUNDS_MAX], medians[COUNT];

    for (int round = 0; round < rounds; round++)
        for (size_t i = 0; i < COUNT; i++)
            costs[i][round] = clients[i].cost();
    for (size_t i = 0; i < COUNT; i++) {
        medians[i] = median(costs[i], (size_t) rounds);
        printf("connect  %-11s %.2f ms of client CPU per connection with TLS and SCRAM (%.2f to "
               "%.2f)\n",
               clients[i].name, medians[i], costs[i][0], costs[i][rounds - 1]);
    }
    printf("connect  the storm's client needs 1/%.1f of pgbench's time, 1/%.1f of libpq's (limit "
           "1/%d of pgbench's)\n",
           medians[2] / medians[0], medians[1] / medians[0], LEAST_RATIO);
    return medians[2] >= LEAST_RATIO * medians[0];
}

static void storm(void)
{
    struct storm_plan plan;
    struct storm *storm = new_storm(&plan, STORM_CLIENTS);
    double begun_ms = own_cpu_ms();

    storm_turn(storm, deadline_in_ms(STORM_MS));
    const struct storm_counts *counts = storm_counts(storm);
    printf("storm    %d clients on one processor, the server on one: %.0f connections/s, p50 %.1f "
           "ms, p99 %.1f ms, %.0f %% of a "
           "processor\n",
           STORM_CLIENTS, 1000.0 * (double) counts->done / STORM_MS,
           (double) histogram_percentile(&counts->latency, 50) / 1e3,
           (double) histogram_percentile(&counts->latency, 99) / 1e3,
           100 * (own_cpu_ms() - begun_ms) / STORM_MS);
    storm_free(storm);
}

/* The fixtures' assertions want a Check test around them. */
START_TEST(bench)
{
    struct sockaddr_in *to = (struct sockaddr_in *) (void *) &host;

    signal(SIGPIPE, SIG_IGN);
    fixture = postgres_fixture_new(1);
    *to = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t) fixture->port)};
    inet_pton(AF_INET, fixture->servers[0].address, &to->sin_addr);
    pin_both();
    bool cheap = storm_is_cheap();
    storm();
    postgres_fixture_free(fixture);
    ck_assert_msg(cheap, "the storm's client exceeds its limit");
}
END_TEST

int main(int argc, char **argv)
{
    int *const numbers[] = {&rounds, &connections};
    const char *why = NULL;

    postgres_fixture_reap();
    if (!postgres_fixture_possible(&why)) {
        printf("skipped: %s\n", why);
        return 77;
    }
    for (int i = 1; i < argc && i <= 2; i++)
        if ((*numbers[i - 1] = atoi(argv[i])) < 1)
            *numbers[i - 1] = 1;
    rounds = rounds < ROUNDS_MAX ? rounds : ROUNDS_MAX;
    Suite *suite = suite_create("connections");
    TCase *cases = tcase_create("bench");
    tcase_add_test(cases, bench);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_fork_status(runner, CK_NOFORK);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
