/* SPDX-License-Identifier: MIT */
/*
 * How well memory.pressure keeps its set points: means of 10 s after the ramp, read from the kernel
 * from outside the node, while a database that just fits is read as fast as it goes.
 *
 * psi-full has a ceiling that depends on host and load, which fixed sizes find first. Half of it
 * must be held over 30 s, since stalls come in bursts, and twice as much must be reported as
 * partial.
 *
 * usage: bench_pressure ORDEAL LAB [PATTERN]    on the lab LAB (tests/bench/pressure.yaml)
 */
#include <glob.h>
#include <math.h>
#include <poll.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/memory/pressure_gauge.h"
#include "lib/base/arena.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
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

static const char *const *inject_command(struct arena *arena, const struct set_point *point,
                                         int windows)
{
    int64_t hold_s = point->ramp_s + windows * WINDOW_MS / 1000 + 5;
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

    return memcpy(arena_alloc(arena, sizeof argv), argv, sizeof argv);
}

/* As in the fault, the stalls of its helper do not count. Only version 2 adds them to the server's.
 */
static enum status open_gauge(struct arena *arena, enum pressure_measure measure,
                              struct pressure_gauge *gauge, struct error *err)
{
    const char *path = arena_printf(arena, "ordeal-%s/n1/postgres", lab);
    struct pressure_group group = {.memory = path, .pressure = path};
    glob_t found = {0};

    if (cgroup_version() == CGROUP_V2 &&
        glob(cgroup_file(arena, "memory", path, "ordeal-*"), 0, NULL, &found) == 0)
        group.fault = arena_printf(arena, "%s%s", path, strrchr(found.gl_pathv[0], '/'));
    globfree(&found);
    return pressure_gauge_open(gauge, measure, &group, err);
}

/* The base is measured for 2 s before the ramp begins; a second more for all the rest. */
static enum status measure(const struct set_point *point, int windows, double *ret_means,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_GAUGE struct pressure_gauge gauge = {.files = {-1, -1}};
    const struct process_spec spec = {.argv = inject_command(arena, point, windows),
                                      .inherit_output = true};
    struct process fault = {.pidfd = -1};

    TRY(process_start(&spec, &fault, err));
    wait_until(deadline_in_ms(point->ramp_s * 1000 + 3000));
    TRY(open_gauge(arena, point->measure, &gauge, err));
    for (int i = 0; i < windows; i++) {
        int64_t from_ns = clock_boot_ns();
        double before = 0, now = 0;

        TRY(pressure_gauge_read(&gauge, &before, err));
        wait_until(from_ns + WINDOW_MS * NS_PER_MS);
        TRY(pressure_gauge_read(&gauge, &now, err));
        ret_means[i] = (now - before) * 1e9 / (double) (clock_boot_ns() - from_ns);
    }
    return process_reap(&fault, deadline_in_ms(60000), NULL, err);
}

static enum status press(const struct set_point *point, struct error *err)
{
    bool in_bursts = point->measure == MEASURE_PSI_FULL;
    double means[WINDOWS] = {0}, worst = 0, all = 0;

    TRY(measure(point, WINDOWS, means, err));
    printf("pressure %s, means of 10 s after %d s:", point->with, point->ramp_s);
    for (int i = 0; i < WINDOWS; i++) {
        double error = 100 * (means[i] / point->target - 1);

        worst = fabs(error) > fabs(worst) ? error : worst;
        all += error / WINDOWS;
        printf(" %.1f", means[i] / point->unit);
    }
    printf(", error of all %+.1f %%, of the worst %+.1f %% (limit %d for %s)\n", all, worst,
           GOAL_PERCENT, in_bursts ? "all" : "each");
    missed += fabs(in_bursts ? all : worst) > GOAL_PERCENT;
    return STATUS_OK;
}

/* --- psi-full -------------------------------------------------------------------------------- */

static enum status find_ceiling(struct arena *arena, double *ret_share, struct error *err)
{
    *ret_share = 0;
    for (int percent = 45; percent <= 95; percent += 10) {
        const struct set_point size = {.with = arena_printf(arena, "usage=%d%%", percent),
                                       .measure = MEASURE_PSI_FULL,
                                       .ramp_s = 2};
        double share = 0;

        TRY(measure(&size, 1, &share, err));
        printf("pressure %s: psi-full %.1f %%\n", size.with, 100 * share);
        *ret_share = fmax(*ret_share, share);
    }
    return STATUS_OK;
}

/* The parameter takes 1 to 90 %. */
static struct set_point psi_full(struct arena *arena, double share)
{
    double target = fmin(fmax(share, 0.01), 0.9);

    return (struct set_point){arena_printf(arena, "psi-full=%.2f%%", 100 * target),
                              MEASURE_PSI_FULL, target, 0.01, 30};
}

static enum status press_around_ceiling(struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    double ceiling = 0;

    TRY(find_ceiling(arena, &ceiling, err));
    const struct set_point half = psi_full(arena, ceiling / 2),
                           twice = psi_full(arena, 2 * ceiling);
    TRY(press(&half, err));
    enum status status = process_run(
        &(struct process_spec){.argv = inject_command(arena, &twice, 1), .timeout_ms = 120000},
        &result, err);
    bool partial =
        status == STATUS_FAILED && strstr(buffer_text(&result.output), "partial") != NULL;
    printf("%s%spressure %s, twice the ceiling: %s\n", buffer_text(&result.output),
           buffer_text(&result.errors), twice.with,
           partial ? "partial, as it must be" : "not reported as partial");
    missed += !partial;
    return STATUS_OK;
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
    setvbuf(stdout, NULL, _IOLBF, 0);
    enum status status = fill(&err);
    if (status == STATUS_OK)
        status = start_load(&load, &err);
    wait_until(deadline_in_ms(WARM_MS)); /* its first reads are pressure, too */
    for (size_t i = 0; i < countof(set_points) && status == STATUS_OK; i++)
        if (argc == 3 || strstr(set_points[i].with, argv[3]) != NULL)
            status = press(&set_points[i], &err);
    if (status == STATUS_OK && (argc == 3 || strstr("psi-full", argv[3]) != NULL))
        status = press_around_ceiling(&err);
    process_kill(&load);
    free(ordeal);
    if (status != STATUS_OK)
        fprintf(stderr, "%s\n%s\n", err.message, err.detail);
    return status == STATUS_OK && missed == 0 ? 0 : 1;
}
