/* SPDX-License-Identifier: MIT */
/*
 * What an agent costs a database node that it samples ten times a second, beside a PostgreSQL with
 * many idle connections: processor time of agent and sampler together, their memory and what their
 * guardian has locked, what PostgreSQL spends on answering, and whether the samples keep their
 * time. Then what one look at the memory of all its processes takes.
 *
 * The reference is a plain reader, which reads the node's files in /proc at the same rate and time,
 * and parses nothing. Loop devices are added until the host has 48 block devices, as servers do.
 *
 * usage: bench_sampler [SECONDS [CONNECTIONS]]
 */
#include <check.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <poll.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "agents/sampler/parse.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum { LEASE_MS = 60000, SETTLE_MS = 3000, WAIT_MS = 10000, CONNECTIONS_MAX = 2000, FEW = 200 };
enum { PERIOD_MS = 100, DEVICES = 48, FIRST_LOOP = 4800 };

/*
 * Sampling must not change what it observes. Where the plain reader takes PLAIN_PERCENT of a core,
 * it may take 0.5% for the node alone, and 2.2% and 3% with 200 and 500 backends, each of which has
 * files of its own. The limits are these multiples of the plain reader's time.
 */
#define PLAIN_PERCENT 0.31
static const double node_limit = 0.5 / PLAIN_PERCENT, few_limit = 2.2 / PLAIN_PERCENT,
                    many_limit = 3.0 / PLAIN_PERCENT;

enum {
    AGENT_LIMIT_MIB = 36,   /* 7% of a node of 512 MiB, so that memory faults hit PostgreSQL */
    GUARDIAN_LIMIT_MIB = 4, /* half of the default RLIMIT_MEMLOCK */
    MEAN_LIMIT_MS = 1,      /* beyond the plain reader's spacing: the rate does not drift */
    LATE_LIMIT_MS = 100     /* the same for the longest one: no whole period is lost */
};

static int missed; /* limits */
static int seconds = 30, connections = 500;
static struct throwaway server;
static PGconn *clients[CONNECTIONS_MAX];

static int added_loops[DEVICES], added_count;

static void execute(PGconn *admin, const char *sql)
{
    OWNED_PG_RESULT PGresult *result = PQexec(admin, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK, "%s: %s", sql, PQerrorMessage(admin));
}

static void start_server(void)
{
    char setting[64];

    throwaway_start(&server);
    PGconn *admin = throwaway_connect(&server);
    snprintf(setting, sizeof setting, "ALTER SYSTEM SET max_connections = %d", connections + 20);
    execute(admin, setting);
    execute(admin, "CREATE ROLE ordeal_admin SUPERUSER LOGIN");
    PQfinish(admin);
    const char *argv[] = {test_postgres_program("pg_ctl"),
                          "stop",
                          "--mode=fast",
                          "--silent",
                          "--pgdata",
                          server.data,
                          NULL};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = 60000};
    ck_assert_int_eq(process_run(&spec, NULL, NULL), STATUS_OK);
    throwaway_restart(&server);
    for (int i = 0; i < connections; i++)
        clients[i] = throwaway_connect(&server);
}

static void pause_ms(int64_t ms)
{
    int64_t deadline_ns = deadline_in_ms(ms);

    while (!deadline_passed(deadline_ns))
        poll(NULL, 0, deadline_left_ms(deadline_ns));
}

/* --- looking at processes --------------------------------------------------------------------- */

static bool read_text(pid_t pid, const char *name, char *text, size_t size)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/%d/%s", (int) pid, name);
    OWNED_FILE FILE *file = fopen(path, "re");
    size_t length = file == NULL ? 0 : fread(text, 1, size - 1, file);
    text[length] = '\0';
    return length > 0;
}

/* Of all its threads; the ticks of /proc/PID/stat are too coarse. */
static int64_t cpu_ns_of(pid_t pid)
{
    clockid_t id;
    struct timespec used = {0};

    ck_assert(clock_getcpuclockid(pid, &id) == 0 && clock_gettime(id, &used) == 0);
    return used.tv_sec * NS_PER_SECOND + used.tv_nsec;
}

static double mebibytes_of(pid_t pid, const char *file, const char *name)
{
    char text[8192];
    int64_t kib;

    ck_assert(read_text(pid, file, text, sizeof text));
    parse_named(text, &name, 1, &kib);
    return (double) kib / 1024.0;
}

/* What it does not share with the agent that it was forked from, or with anybody else. */
static double own_mebibytes(pid_t pid)
{
    return mebibytes_of(pid, "smaps_rollup", "Private_Clean") +
           mebibytes_of(pid, "smaps_rollup", "Private_Dirty");
}

/* The agent's child; waited for. */
static pid_t sampler_of(pid_t agent)
{
    char name[64], text[256];
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    pid_t pid;

    snprintf(name, sizeof name, "task/%d/children", (int) agent);
    while (!read_text(agent, name, text, sizeof text) || parse_children(text, &pid, 1) == 0) {
        ck_assert_msg(!deadline_passed(deadline_ns), "no sampler runs");
        pause_ms(10);
    }
    return pid;
}

/* --- block devices and the reference ---------------------------------------------------------- */

static int count_devices(void)
{
    OWNED_FILE FILE *file = fopen("/proc/diskstats", "re");
    int count = 0;

    ck_assert_ptr_nonnull(file);
    for (int letter; (letter = getc(file)) != EOF;)
        count += letter == '\n';
    return count;
}

static void add_devices(void)
{
    OWNED_FD int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

    for (int loop = FIRST_LOOP; loop < FIRST_LOOP + DEVICES && count_devices() < DEVICES; loop++)
        if (control >= 0 && ioctl(control, LOOP_CTL_ADD, loop) == loop)
            added_loops[added_count++] = loop;
    ck_assert_msg(count_devices() >= DEVICES, "could not add loop devices");
}

static void remove_devices(void)
{
    OWNED_FD int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

    for (int i = 0; control >= 0 && i < added_count; i++)
        ioctl(control, LOOP_CTL_REMOVE, added_loops[i]);
}

struct spacing {
    int64_t count, first_ns, last_ns;
    double mean_ms, longest_ms;
};

static void spacing_add(struct spacing *spacing, int64_t ns)
{
    if (spacing->count == 0) {
        spacing->first_ns = ns;
    } else {
        spacing->mean_ms = (double) (ns - spacing->first_ns) / NS_PER_MS / (double) spacing->count;
        spacing->longest_ms =
            MAX(spacing->longest_ms, (double) (ns - spacing->last_ns) / NS_PER_MS);
    }
    spacing->last_ns = ns;
    spacing->count++;
}

static struct spacing read_plainly(int64_t until_ns)
{
    static const char *const paths[] = {
        "/proc/meminfo",     "/proc/vmstat",    "/proc/pressure/cpu", "/proc/pressure/memory",
        "/proc/pressure/io", "/proc/diskstats", "/proc/self/net/dev"};
    enum { FILES = countof(paths), NEARLY_A_PAGE = 3584 };
    struct spacing spacing = {0};
    char text[8192];
    int fds[FILES];

    for (size_t i = 0; i < FILES; i++)
        fds[i] = open(paths[i], O_RDONLY | O_CLOEXEC);
    for (int64_t due_ns = clock_boot_ns(); due_ns < until_ns;) {
        spacing_add(&spacing, clock_boot_ns());
        for (size_t i = 0; i < FILES; i++)
            for (ssize_t at = 0, count = NEARLY_A_PAGE; fds[i] >= 0 && count >= NEARLY_A_PAGE;
                 at += count)
                count = pread(fds[i], text, sizeof text, at);
        while (deadline_passed(due_ns))
            due_ns += PERIOD_MS * NS_PER_MS;
        pause_ms(deadline_left_ms(due_ns));
    }
    for (size_t i = 0; i < FILES; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    return spacing;
}

/* --- the bench -------------------------------------------------------------------------------- */

static void stop_sampler(struct agent_peer *peer)
{
    for (bool running = true; running; pause_ms(20)) {
        OWNED_JSON json_t *result =
            agent_call(peer, "sample.stop", json_pack("{s:s}", "run", "bench"));
        running = json_flag(result, "running", false);
    }
}

/* A member of a stream's last line. */
static int64_t at_end(const char *stream, const char *member)
{
    char path[256];
    OWNED_MEMORY char *text = NULL;
    OWNED_JSON json_t *line = NULL;
    size_t size = 0;

    snprintf(path, sizeof path, "%s/runs/bench/n1-%s.ndjson", agent_fixture_state(), stream);
    OWNED_FILE FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    while (getline(&text, &size, file) > 0)
        ;
    ck_assert_int_eq(json_parse_text(text, strlen(text), &line, NULL), STATUS_OK);
    return json_number(line, member, 0);
}

static double percent_at_end(const char *stream, const char *member)
{
    int64_t span_ns = at_end(stream, "t") - at_end(stream, "since");

    return 100.0 * 1000.0 * (double) at_end(stream, member) / (double) span_ns;
}

/* Of the kernel samples, while the plain reader ran. */
static void check_spacing(const struct spacing *plain)
{
    char path[256];
    OWNED_MEMORY char *text = NULL;
    size_t size = 0;
    struct spacing ours = {0};

    snprintf(path, sizeof path, "%s/runs/bench/n1-kernel.ndjson", agent_fixture_state());
    OWNED_FILE FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    while (getline(&text, &size, file) > 0) {
        if (strstr(text, "\"mem\":") == NULL)
            continue;
        int64_t t_ns = strtoll(text + strlen("{\"t\":"), NULL, 10);
        if (t_ns >= plain->first_ns && t_ns <= plain->last_ns)
            spacing_add(&ours, t_ns);
    }
    printf("         samples %.1f ms apart (limit %.1f), at most %.0f ms (limit %.0f)\n",
           ours.mean_ms, plain->mean_ms + MEAN_LIMIT_MS, ours.longest_ms,
           plain->longest_ms + LATE_LIMIT_MS);
    missed += ours.mean_ms > plain->mean_ms + MEAN_LIMIT_MS;
    spacing_add(&ours, plain->last_ns); /* it must not have stopped early */
    missed += ours.count < 2 || ours.longest_ms > plain->longest_ms + LATE_LIMIT_MS;
}

static void survey_once(struct agent_peer *peer)
{
    int64_t begun_ns = clock_boot_ns();
    OWNED_JSON json_t *survey = agent_call(peer, "sample.memory", NULL);
    double ms = (double) (clock_boot_ns() - begun_ns) / (double) NS_PER_MS;
    const json_t *sum = json_object_get(json_object_get(survey, "classes"), "backend");
    double count = (double) json_number(sum, "read", 1);

    printf("memory   of %.0f backends at once: %.0f ms, %.0f ms of a core; %.2f MiB of its own and "
           "%.2f MiB of page tables a backend\n",
           count, ms, (double) json_number(survey, "cpu_us", 0) / 1000.0,
           (double) json_number(sum, "own_kib", 0) / 1024.0 / count,
           (double) json_number(sum, "page_tables_kib", 0) / 1024.0 / count);
}

static void measure(struct agent_peer *peer, bool processes, double limit)
{
    pid_t agent = agent_fixture_agent(0);

    json_decref(agent_call(peer, "sample.start",
                           json_pack("{s:s, s:b}", "run", "bench", "processes", processes)));
    pid_t sampler = sampler_of(agent);
    pause_ms(SETTLE_MS + PERIOD_MS / 2); /* neither reader warms the caches for the other */
    int64_t begun_ns = clock_boot_ns();
    int64_t before_ns = cpu_ns_of(agent) + cpu_ns_of(sampler), own_ns = clock_thread_cpu_ns();
    struct spacing plain = read_plainly(begun_ns + seconds * NS_PER_SECOND);
    double percent_ns = (double) (clock_boot_ns() - begun_ns) / 100;
    double plain_percent = (double) (clock_thread_cpu_ns() - own_ns) / percent_ns;
    double percent = (double) (cpu_ns_of(agent) + cpu_ns_of(sampler) - before_ns) / percent_ns;
    double agent_mib = mebibytes_of(agent, "status", "VmRSS");
    double both_mib = agent_mib + own_mebibytes(sampler);

    printf("sampler  %s processes, %d connections, %d block devices: %.2f %% of a core, %.2f times "
           "the plain reader's %.3f %% (limit %.1f)\n",
           processes ? "with" : "without", connections, count_devices(), percent,
           percent / plain_percent, plain_percent, limit);
    printf(
        "         agent %.1f MiB resident, sampler %.1f MiB, both together %.1f MiB (limit %d)\n",
        agent_mib, mebibytes_of(sampler, "status", "VmRSS"), both_mib, AGENT_LIMIT_MIB);
    missed += (percent > limit * plain_percent) + (both_mib > AGENT_LIMIT_MIB);
    stop_sampler(peer);
    printf("         kernel %.2f %%, views %.2f %% and %.2f %% in PostgreSQL, memory %.2f %%\n",
           percent_at_end("kernel", "cpu_us"), percent_at_end("postgres", "cpu_us"),
           percent_at_end("postgres", "server_cpu_us"), percent_at_end("memory", "cpu_us"));
    check_spacing(&plain);
    fflush(stdout);
}

/* The fixtures' assertions want a Check test around them. */
START_TEST(bench)
{
    add_devices();
    start_server();
    agent_fixture_start();
    struct agent_peer *peer = agent_peer_new("control");
    json_decref(agent_call(peer, "session.open", agent_session("bench", LEASE_MS, server.data)));
    measure(peer, false, node_limit);
    measure(peer, true, connections <= FEW ? few_limit : many_limit);
    double locked_mib = mebibytes_of(agent_fixture_guardian(), "status", "VmLck");
    printf("guardian %.1f MiB locked in memory (limit %d)\n", locked_mib, GUARDIAN_LIMIT_MIB);
    missed += locked_mib > GUARDIAN_LIMIT_MIB;
    survey_once(peer);
    agent_peer_free(peer);
    agent_fixture_stop();
    for (int i = 0; i < connections; i++)
        PQfinish(clients[i]);
    throwaway_stop(&server);
    ck_assert_msg(missed == 0, "%d figures exceed their limits", missed);
}
END_TEST

int main(int argc, char **argv)
{
    int *const numbers[] = {&seconds, &connections};
    const char *why = throwaway_isolate();

    if (why != NULL) {
        printf("skipped: %s\n", why);
        return 77;
    }
    for (int i = 1; i < argc && i <= 2; i++)
        if ((*numbers[i - 1] = atoi(argv[i])) < 1)
            *numbers[i - 1] = 1;
    if (connections > CONNECTIONS_MAX)
        connections = CONNECTIONS_MAX;
    Suite *suite = suite_create("sampler");
    TCase *cases = tcase_create("bench");
    tcase_add_test(cases, bench);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_fork_status(runner, CK_NOFORK);
    srunner_run_all(runner, CK_NORMAL);
    remove_devices();
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
