/* SPDX-License-Identifier: MIT */
/*
 * The scheduler counts how long each process was runnable without running, whether the cores were
 * busy or its cgroup had used up its quota. PostgreSQL lacks CPU time while on average at least one
 * of its processes waits like that, and they wait longer than they run.
 *
 * The samples of agents up to 85985b58 have only the CPU pressure of the whole host.
 */
#include "orchestrator/analysis/samples/cpu.h"

#include "orchestrator/analysis/samples/samples.h"

enum { MOST_SAMPLES = 20, SATURATED_PRESSURE_PERCENT = 80 };

struct cpu_reading {
    int64_t ns;
    struct opt_int run_us, wait_us, pressure_us;
};

static struct cpu_reading reading_of(const struct sample_cursor *at)
{
    const struct kernel_sample *sample = at->kernel;
    struct cpu_reading now = {at->ns, sample->pg_run_us, sample->pg_wait_us, {0}};

    if (sample->psi != NULL && sample->psi->cpu != NULL)
        now.pressure_us = (struct opt_int){sample->psi->cpu->some_us, true};
    return now;
}

/* Negative if it is unknown, or a restart has reset the counter. */
static double increase(struct opt_int then, struct opt_int now)
{
    return then.known && now.known ? (double) now.value - (double) then.value : -1;
}

static bool lacked_cpu(const struct cpu_reading *then, const struct cpu_reading *now)
{
    double elapsed_us = (double) (now->ns - then->ns) / 1000;
    double waited_us = increase(then->wait_us, now->wait_us);

    if (now->wait_us.known)
        return waited_us >= elapsed_us && waited_us > increase(then->run_us, now->run_us);
    return 100 * increase(then->pressure_us, now->pressure_us) >=
           SATURATED_PRESSURE_PERCENT * elapsed_us;
}

bool cpu_saturated(struct analysis *analysis, const char *node, int64_t from_ns, int64_t to_ns)
{
    if (node == NULL || to_ns <= from_ns)
        return false;
    struct sample_cursor at = samples_in(samples_stream(analysis, node, "kernel"),
                                         (struct sample_range){from_ns, to_ns, MOST_SAMPLES});
    int64_t lacked_ns = 0;

    for (struct cpu_reading then = {0}, now; samples_next(&at); then = now) {
        now = reading_of(&at);
        if (lacked_cpu(&then, &now))
            lacked_ns += now.ns - then.ns;
    }
    return lacked_ns > (to_ns - from_ns) / 2;
}
