/* SPDX-License-Identifier: MIT */
/* tier: full */
/* The engine of the stresses with connections, against a real server with 20 places. */
#include "faults/connections/storm.h"

#include <arpa/inet.h>
#include <check.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "faults/connections/storm_sources.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { WAIT_MS = 15000, TURN_MS = 10, PLACES = 16 /* beside superusers and our own session */ };

static struct throwaway server;
static struct sockaddr_storage hosts[2];
static PGconn *admin;

static void set_address(struct sockaddr_storage *address, const char *text, int port)
{
    struct sockaddr_in *in = (struct sockaddr_in *) (void *) address;

    *in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t) port)};
    ck_assert_int_eq(inet_pton(AF_INET, text, &in->sin_addr), 1);
}

static void query(const char *sql, char *text, size_t size)
{
    struct error err = {0};

    if (pg_query_text(admin, sql, deadline_in_ms(WAIT_MS), text, size, &err) != STATUS_OK)
        ck_abort_msg("%s: %s", sql, err.message);
}

static void setup(void)
{
    signal(SIGPIPE, SIG_IGN);
    throwaway_start(&server);
    admin = throwaway_connect(&server);
    PQclear(PQexec(admin, "CREATE ROLE load LOGIN"));
    set_address(&hosts[0], "127.0.0.1", THROWAWAY_PORT);
}

static void teardown(void)
{
    PQfinish(admin);
    throwaway_stop(&server);
}

/* Of all who come over the network. A reload takes its time: who is refused comes again. */
static void set_method(const char *method)
{
    char path[160], text[32];

    snprintf(path, sizeof path, "%s/pg_hba.conf", server.data);
    OWNED_FILE FILE *rules = fopen(path, "we");
    ck_assert(fprintf(rules, "local all all trust\nhost all all 0.0.0.0/0 %s\n", method) > 0 &&
              fflush(rules) == 0);
    query("SELECT pg_reload_conf()", text, sizeof text);
}

static void set_ports(const char *range)
{
    OWNED_FILE FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "we");

    ck_assert(file != NULL && fputs(range, file) >= 0 && fflush(file) == 0);
}

static struct storm_plan plan_of(enum storm_kind kind, size_t clients)
{
    return (struct storm_plan){.kind = kind,
                               .clients = clients,
                               .timeout_ms = WAIT_MS,
                               .retry_ms = 5,
                               .sql = "SELECT 1",
                               .host_count = 1,
                               .hosts = hosts,
                               .login = {.user = "load", .database = "postgres"}};
}

static struct storm *begin(const struct storm_plan *plan)
{
    struct storm *storm = NULL;
    struct error err = {0};

    if (storm_new(plan, &storm, &err) != STATUS_OK)
        ck_abort_msg("%s", err.message);
    return storm;
}

/* Until the condition holds; `c` are the counts. */
#define TURN_UNTIL(storm, condition)                                                               \
    do {                                                                                           \
        const struct storm_counts *c = storm_counts(storm);                                        \
        int64_t deadline_ns = deadline_in_ms(WAIT_MS);                                             \
        while (!(condition)) {                                                                     \
            if (deadline_passed(deadline_ns))                                                      \
                ck_abort_msg("not within %d ms: %s (%lld done, %lld failed, %zu open)", WAIT_MS,   \
                             #condition, (long long) c->done, (long long) c->failed, c->open);     \
            storm_turn(storm, deadline_in_ms(TURN_MS));                                            \
        }                                                                                          \
    } while (0)

static const struct storm_error *error_of(const struct storm *storm, const char *sqlstate)
{
    for (size_t i = 0; i < STORM_ERRORS; i++)
        if (strcmp(storm_counts(storm)->errors[i].sqlstate, sqlstate) == 0 &&
            storm_counts(storm)->errors[i].count > 0)
            return &storm_counts(storm)->errors[i];
    return NULL;
}

/* Sessions of the storm's that the server counts, once it is so many. */
static void expect_sessions(struct storm *storm, const char *state, const char *expected)
{
    char sql[256], text[32] = "";
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    snprintf(sql, sizeof sql,
             "SELECT count(*) FROM pg_stat_activity WHERE usename = 'load' AND state = '%s'",
             state);
    do {
        if (storm != NULL)
            storm_turn(storm, deadline_in_ms(TURN_MS));
        query("SELECT pg_stat_clear_snapshot()", text, sizeof text);
        query(sql, text, sizeof text);
    } while (strcmp(text, expected) != 0 && !deadline_passed(deadline_ns));
    ck_assert_str_eq(text, expected);
}

/* As many clients as places: none may come before the one before it has left. */
START_TEST(clients_follow_each_other)
{
    struct storm_plan plan = plan_of(STORM_RECONNECT, PLACES);
    struct storm *storm = begin(&plan);

    TURN_UNTIL(storm, c->done >= 200);
    const struct storm_counts *counts = storm_counts(storm);
    ck_assert_int_eq(counts->failed, 0);
    ck_assert_uint_eq(counts->latency.count, (uint64_t) counts->done);
    ck_assert_uint_gt(histogram_percentile(&counts->latency, 50), 100);
    ck_assert_uint_ge(counts->slowest_us, histogram_percentile(&counts->latency, 50));
    storm_free(storm);
    expect_sessions(NULL, "idle", "0");
}
END_TEST

START_TEST(who_pauses_holds_nobody_up)
{
    struct storm_plan plan = plan_of(STORM_RECONNECT, PLACES + 4);
    plan.retry_ms = 10 * WAIT_MS;
    plan.sql = "SELECT pg_sleep(0.1)";
    struct storm *storm = begin(&plan);

    TURN_UNTIL(storm, c->failed > 0 && c->done >= 100);
    storm_free(storm);
}
END_TEST

START_TEST(an_open_loop_keeps_its_schedule)
{
    struct storm_plan plan = plan_of(STORM_RECONNECT, PLACES);
    plan.rate = 200;
    struct storm *storm = begin(&plan);
    int64_t begun_ns = clock_boot_ns();

    TURN_UNTIL(storm, c->done >= 60);
    double seconds = (double) (clock_boot_ns() - begun_ns) / 1e9;
    ck_assert(seconds >= 59 / plan.rate);
    ck_assert((double) storm_counts(storm)->started <= seconds * plan.rate + 1);
    storm_free(storm);
}
END_TEST

START_TEST(what_is_due_and_not_begun_counts)
{
    struct storm_plan plan = plan_of(STORM_RECONNECT, 1);
    plan.rate = 100;
    plan.sql = "SELECT pg_sleep(0.1)";
    struct storm *storm = begin(&plan);

    /* the fifth was due after 40 ms, and began after 400 */
    TURN_UNTIL(storm, c->done >= 5);
    ck_assert_int_ge(storm_counts(storm)->behind, 10);
    ck_assert_uint_ge(storm_counts(storm)->slowest_us, 440000);
    storm_free(storm);
}
END_TEST

START_TEST(holders_stay_answer_leave_and_come_back)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 10);
    struct storm *storm = begin(&plan);
    char text[32];

    TURN_UNTIL(storm, c->open == 10);
    expect_sessions(storm, "idle", "10");
    storm_ask(storm, "SELECT count(*) FROM pg_class");
    TURN_UNTIL(storm, !storm_asks(storm));
    ck_assert_uint_eq(storm_counts(storm)->answers.count, 10);
    storm_resize(storm, 4);
    ck_assert_uint_eq(storm_counts(storm)->open, 4);
    expect_sessions(storm, "idle", "4");
    storm_resize(storm, 8);
    TURN_UNTIL(storm, c->open == 8);

    query("SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = 'load'",
          text, sizeof text);
    TURN_UNTIL(storm, c->lost == 8 && c->open == 8);
    ck_assert_int_gt(storm_counts(storm)->back_us, 0);
    ck_assert_int_eq(error_of(storm, "57P01")->count, 8);
    storm_free(storm);
    expect_sessions(NULL, "idle", "0");
}
END_TEST

START_TEST(places_run_out)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 2 * PLACES);
    struct storm *storm = begin(&plan);

    TURN_UNTIL(storm, c->open == PLACES && error_of(storm, "53300") != NULL);
    ck_assert_uint_eq(storm_counts(storm)->most, PLACES);
    ck_assert_int_gt(storm_counts(storm)->full_ns, 0);
    ck_assert_int_gt(storm_counts(storm)->refused, 0);
    storm_free(storm);
}
END_TEST

/* Never all of them, and still they are back: there were no more before. */
START_TEST(as_many_as_before_come_back)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 2 * PLACES);
    struct storm *storm = begin(&plan);
    char text[32];

    TURN_UNTIL(storm, c->open == PLACES && error_of(storm, "53300") != NULL);
    ck_assert_int_eq(storm_counts(storm)->back_us, 0);
    /* waits for each exit, or the first client could be back before the last one is gone */
    query("SELECT count(pg_terminate_backend(pid, 5000)) FROM pg_stat_activity "
          "WHERE usename = 'load'",
          text, sizeof text);
    TURN_UNTIL(storm, c->lost >= PLACES && c->back_us > 0);
    ck_assert_uint_eq(storm_counts(storm)->open, PLACES);
    storm_free(storm);
}
END_TEST

/* Ten questions a second for one session that needs half a second for each: it is late, and says
 * so. */
START_TEST(a_trickle_owes_what_is_due)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 1);
    struct storm *storm = begin(&plan);

    TURN_UNTIL(storm, c->open == 1);
    int64_t begun_ns = clock_boot_ns();
    storm_trickle(storm, "SELECT pg_sleep(0.5)", 10);
    TURN_UNTIL(storm, c->trickled == 3);
    ck_assert_int_ge(clock_boot_ns() - begun_ns, 1500 * NS_PER_MS);
    /* the third was due after 300 ms, and is answered after 1.6 s */
    ck_assert_uint_ge(histogram_percentile(&storm_counts(storm)->answers, 100), 1200000);
    storm_trickle(storm, NULL, 0);
    TURN_UNTIL(storm, c->asking == 0);
    storm_free(storm);
}
END_TEST

/* A password is asked for, and nobody answers: the places are taken all the same. */
START_TEST(half_done_ones_take_places)
{
    struct storm_plan plan = plan_of(STORM_HALF_DONE, 40);

    set_method("scram-sha-256");
    struct storm *storm = begin(&plan);
    TURN_UNTIL(storm, c->stalled >= PLACES && error_of(storm, "53300") != NULL);
    storm_free(storm);
}
END_TEST

START_TEST(transactions_keep_their_snapshot)
{
    struct storm_plan plan = plan_of(STORM_IN_TRANSACTION, 5);
    struct storm *storm = begin(&plan);
    char text[32];

    TURN_UNTIL(storm, c->open == 5);
    expect_sessions(storm, "idle in transaction", "5");
    query("SELECT count(backend_xmin) FROM pg_stat_activity WHERE usename = 'load'", text,
          sizeof text);
    ck_assert_str_eq(text, "5");
    storm_free(storm);
}
END_TEST

START_TEST(a_dead_host_is_passed_over)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 5);
    struct storm *storm = NULL;

    plan.host_count = 2;
    hosts[1] = hosts[0];
    set_address(&hosts[0], "127.0.0.1", 1);
    storm = begin(&plan);
    TURN_UNTIL(storm, c->open == 5);
    ck_assert_int_ge(storm_counts(storm)->failed, 1);
    ck_assert_int_le(storm_counts(storm)->failed, 5);
    storm_free(storm);
}
END_TEST

/* A pooler without its server: it turns everybody away with the code that it has for all things. */
static int turn_away(void *argument)
{
    static const char refusal[] = "E\0\0\0\x2cSFATAL\0C08P01\0Mserver login is failing\0";
    int listener = *(int *) argument;

    for (;;) {
        char startup[512];
        OWNED_FD int fd = accept(listener, NULL, NULL);
        if (fd < 0 || recv(fd, startup, sizeof startup, 0) <= 0 ||
            send(fd, refusal, sizeof refusal, 0) < 0)
            return 1;
    }
}

START_TEST(a_pooler_without_its_server_is_passed_over)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 5);
    struct process pooler = {.pidfd = -1};
    OWNED_FD int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    plan.host_count = 2;
    hosts[1] = hosts[0];
    set_address(&hosts[0], "127.0.0.1", 6432);
    ck_assert_int_eq(bind(listener, (struct sockaddr *) &hosts[0], sizeof(struct sockaddr_in)), 0);
    ck_assert_int_eq(listen(listener, 16), 0);
    ck_assert_int_eq(process_fork(turn_away, &listener, &pooler, NULL), STATUS_OK);
    struct storm *storm = begin(&plan);
    TURN_UNTIL(storm, c->open == 5);
    ck_assert_int_ge(error_of(storm, "08P01")->count, 1);
    storm_free(storm);
    process_kill(&pooler);
}
END_TEST

/* Ten ports for each address: the device has three. Nobody is turned away for the first of them. */
START_TEST(ports_of_other_addresses_are_used)
{
    static const char *const commands[][8] = {
        {"ip", "address", "add", "10.77.0.1/32", "dev", "lo", NULL},
        {"ip", "address", "add", "10.77.0.2/32", "dev", "lo", NULL}};
    struct storm_plan plan = plan_of(STORM_HOLD, 16);

    for (size_t i = 0; i < 2; i++)
        ck_assert_int_eq(
            process_run(&(struct process_spec){.argv = commands[i], .timeout_ms = 5000}, NULL,
                        NULL),
            STATUS_OK);
    set_ports("40000 40009");
    set_method("trust");
    struct storm *storm = begin(&plan);
    TURN_UNTIL(storm, c->open == 16);
    ck_assert_int_eq(storm_counts(storm)->starved, 0);
    ck_assert_int_eq(storm_counts(storm)->failed, 0);
    ck_assert_int_eq(storm_has_ports(&hosts[0], 30, NULL), STATUS_OK);
    ck_assert_int_eq(storm_has_ports(&hosts[0], 31, NULL), STATUS_UNSUPPORTED);
    storm_free(storm);
}
END_TEST

START_TEST(ports_run_out)
{
    struct storm_plan plan = plan_of(STORM_HOLD, 12);

    set_ports("40000 40003");
    struct storm *storm = begin(&plan);
    TURN_UNTIL(storm, c->starved > 0);
    storm_free(storm);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {clients_follow_each_other,
                                  who_pauses_holds_nobody_up,
                                  an_open_loop_keeps_its_schedule,
                                  what_is_due_and_not_begun_counts,
                                  holders_stay_answer_leave_and_come_back,
                                  places_run_out,
                                  as_many_as_before_come_back,
                                  a_trickle_owes_what_is_due,
                                  half_done_ones_take_places,
                                  transactions_keep_their_snapshot,
                                  a_dead_host_is_passed_over,
                                  a_pooler_without_its_server_is_passed_over,
                                  ports_run_out,
                                  ports_of_other_addresses_are_used};

    return run_suite_unless(throwaway_isolate(), "storm", 60, setup, teardown, tests,
                            countof(tests));
}
