/* SPDX-License-Identifier: MIT */
/*
 * How well memory.pressure keeps its set points: means of 10 s after the ramp, read from the kernel
 * from outside the node, while a database that just fits is read as fast as it goes.
 *
 * usage: bench_pressure ORDEAL LAB [PATTERN]    on the lab LAB (tests/bench/pressure.yaml)
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/memory/pressure_gauge.h"
#include "lib/base/arena.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "tests/support/postgres/postgres_version.h"

enum { WARM_MS = 10000, WINDOWS = 3, WINDOW_MS = 10000, LOAD_SCALE = 20, GOAL_PERCENT = 10 };

struct set_point {
    const char *with; /* as a scenario has it */
    enum pressure_measure measure;
    double target, unit; /* in the gauge's unit; what one of those that are printed is */
    int ramp_s;
};

static const struct set_point set_points[] = {
    {"swap-in=5MiB/s", MEASURE_SWAP_IN, 5 * 0x1p20, 0x1p20, 10},
    {"swap-in=10MiB/s", MEASURE_SWAP_IN, 10 * 0x1p20, 0x1p20, 10},
    {"swap-in=20MiB/s", MEASURE_SWAP_IN, 20 * 0x1p20, 0x1p20, 10},
    {"swap-in=40MiB/s", MEASURE_SWAP_IN, 40 * 0x1p20, 0x1p20, 10},
    {"psi-full=10%", MEASURE_PSI_FULL, 0.1, 0.01, 30},
    {"psi-full=20%", MEASURE_PSI_FULL, 0.2, 0.01, 30},
    {"psi-some=10%", MEASURE_PSI_SOME, 0.1, 0.01, 30},
};

static char *ordeal;
static const char *lab;
static int missed; /* set points */

static enum status run(const char *const *argv, struct error *err)
{
    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = 120000}, NULL, err);
}

/* --- the load -------------------------------------------------------------------------------- */

#define ON_N1 ordeal, "lab", "exec", "--name", lab, "n1", "--"
#define PGBENCH test_postgres_program("pgbench"), "-U", "ordeal_admin"

static enum status fill(struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *scale = arena_printf(arena, "%d", LOAD_SCALE);
    const char *argv[] = {ON_N1, PGBENCH, "-i", "-q", "-s", scale, "postgres", NULL};

    return run(argv, err);
}

static enum status start_load(struct process *load, struct error *err)
{
    const char *argv[] = {ON_N1, PGBENCH, "-n", "-S", "-c", "8", "-T", "3600", "postgres", NULL};

    return process_start(&(struct process_spec){.argv = argv}, load, err);
}

/* --- one set point --------------------------------------------------------------------------- */

static void wait_until(int64_t at_ns)
{
    while (!deadline_passed(at_ns))
        poll(NULL, 0, deadline_left_ms(at_ns));
}

static enum status start_fault(struct arena *arena, const struct set_point *point,
                               struct process *fault, struct error *err)
{
    int64_t hold_s = point->ramp_s + WINDOWS * WINDOW_MS / 1000 + 5;
    const char *argv[] = {ordeal,
                          "inject",
                          "memory.pressure",
                          "-t",
                          arena_printf(arena, "/var/lib/ordeal/labs/%s/topology.yaml", lab),
                          "--target",
                          "n1",
                          "--with",
                          point->with,
                          "--with",
                          arena_printf(arena, "ramp=%ds", point->ramp_s),
                          "--for",
                          arena_printf(arena, "%llds", (long long) hold_s),
                          NULL};

    return process_start(&(struct process_spec){.argv = argv, .inherit_output = true}, fault, err);
}

/* The base is measured for 2 s before the ramp begins; a second more for all the rest. */
static enum status measure(const struct set_point *point, const struct pressure_gauge *gauge,
                           struct error *err)
{
    int64_t at_ns = deadline_in_ms(point->ramp_s * 1000 + 3000);
    double before = 0, now = 0, worst = 0, sum = 0;

    wait_until(at_ns);
    enum status status = pressure_gauge_read(gauge, &before, err);
    printf("pressure %s, means of 10 s after %d s:", point->with, point->ramp_s);
    for (int i = 0; i < WINDOWS && status == STATUS_OK; i++) {
        int64_t from_ns = at_ns;
        at_ns += WINDOW_MS * NS_PER_MS;
        wait_until(at_ns);
        at_ns = clock_boot_ns();
        status = pressure_gauge_read(gauge, &now, err);
        double mean = (now - before) * 1e9 / (double) (at_ns - from_ns);
        double error = 100 * (mean / point->target - 1);
        worst = error * error > worst * worst ? error : worst;
        sum += mean / WINDOWS;
        printf(" %.1f", mean / point->unit);
        before = now;
    }
    printf(", error of all %+.1f %%, of the worst %+.1f %% (limit %d)\n",
           100 * (sum / point->target - 1), worst, GOAL_PERCENT);
    missed += worst > GOAL_PERCENT || worst < -GOAL_PERCENT;
    fflush(stdout);
    return status;
}

static enum status press(const struct set_point *point, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_GAUGE struct pressure_gauge gauge = {.files = {-1, -1}};
    const char *path = arena_printf(arena, "ordeal-%s/n1/postgres", lab);
    struct pressure_group group = {.memory = path, .pressure = path};
    struct process fault = {.pidfd = -1};
    enum status status = pressure_gauge_open(&gauge, point->measure, &group, err);

    if (status == STATUS_OK)
        status = start_fault(arena, point, &fault, err);
    if (status == STATUS_OK)
        status = measure(point, &gauge, err);
    if (status == STATUS_OK)
        status = process_reap(&fault, deadline_in_ms(60000), NULL, err);
    return status;
}

int main(int argc, char **argv)
{
    struct process load = {.pidfd = -1};
    struct error err = {0};

    if (argc < 3 || access(argv[1], X_OK) != 0) {
        fprintf(stderr, "usage: bench_pressure ORDEAL LAB [PATTERN]\n");
        return 64;
    }
    ordeal = realpath(argv[1], NULL); /* children begin in another folder */
    lab = argv[2];
    enum status status = fill(&err);
    if (status == STATUS_OK)
        status = start_load(&load, &err);
    wait_until(deadline_in_ms(WARM_MS)); /* its first reads are pressure, too */
    for (size_t i = 0; i < sizeof set_points / sizeof set_points[0] && status == STATUS_OK; i++)
        if (argc == 3 || strstr(set_points[i].with, argv[3]) != NULL)
            status = press(&set_points[i], &err);
    process_kill(&load);
    free(ordeal);
    if (status != STATUS_OK)
        fprintf(stderr, "%s\n%s\n", err.message, err.detail);
    return status == STATUS_OK && missed == 0 ? 0 : 1;
}
