/* SPDX-License-Identifier: MIT */
/*
 * cpu.burn: processes that do nothing but use processor time, beside PostgreSQL or among its own.
 */
#include <inttypes.h>
#include <time.h>
#include <unistd.h>

#include "faults/common/burden.h"
#include "faults/common/needs.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"

enum { WORKERS_MAX = 4096, SAMPLE_MS = 50, PACE_MS = 1 };

PARAMS(
    OPTIONAL(INTEGER, workers, .minimum = 1, .maximum = WORKERS_MAX,
             .help = "number of busy processes; default one per CPU"),
    DEFAULT(CHOICE, scope, "node", .choices = "node|server",
            .help = "node: outside PostgreSQL's cgroup; server: inside it, sharing its CPU quota"));

RECORD(REQUIRED(A(burden), burden, UNDO_NEEDS), REQUIRED(INT, workers));

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;

    TRY(needs_database(context, err));
    TRY(needs_root(err));
    if (choice_is(params->scope, "server"))
        TRY(needs_own_group(arena, context, "cpu", &group, err));
    return burden_supported(context, burden_scope_from_name(params->scope), err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    record->workers = params->workers.known ? params->workers.value : sysconf(_SC_NPROCESSORS_ONLN);
    return burden_record(context, burden_scope_from_name(params->scope), &record->burden, err);
}

/* The first of them is the parent of the others. */
static int burn(void *argument, struct burden_board *)
{
    int64_t workers = *(const int64_t *) argument;

    while (--workers > 0 && fork() > 0)
        continue;
    for (volatile uint64_t turns = 0; turns < UINT64_MAX; turns = turns + 1)
        continue;
    return 0;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    const struct burden *burden = &record->burden;
    int64_t workers = record->workers;

    TRY(burden_start(burden, "cpu.burn", burn, &workers, context->deadline_ns, err));
    /* The first worker forks the others. */
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        pid_t *pids = NULL;
        size_t count = 0;
        TRY(burden_members(arena, burden, &pids, &count, err));
        if ((int64_t) count >= workers)
            return STATUS_OK;
        if (!wait_more(context->deadline_ns, PACE_MS))
            return error_set(err, STATUS_TIMEOUT, "only %zu of %" PRId64 " busy processes started",
                             count, workers);
    }
}

/* --- observe --------------------------------------------------------------------------------- */

/* Processor time of another process since it began; 0 when it has ended. */
static int64_t used_ns(pid_t pid)
{
    struct timespec used = {0};
    clockid_t clock;

    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
        return 0;
    return (int64_t) used.tv_sec * NS_PER_SECOND + used.tv_nsec;
}

struct burning {
    size_t alive, busy;
    double percent; /* of one processor, all together */
};

static enum status measure_workers(const struct undo_record *record, struct burning *ret_burning,
                                   struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    struct burning seen = {0};

    TRY(burden_members(arena, &record->burden, &pids, &seen.alive, err));
    int64_t *before_ns = arena_array(arena, seen.alive, sizeof *before_ns);
    int64_t began_ns = clock_boot_ns(), sum_ns = 0;
    for (size_t i = 0; i < seen.alive; i++)
        before_ns[i] = used_ns(pids[i]);
    if (seen.alive > 0)
        sleep_ms(SAMPLE_MS);
    for (size_t i = 0; i < seen.alive; i++) {
        int64_t more_ns = used_ns(pids[i]) - before_ns[i];
        seen.busy += more_ns > 0;
        sum_ns += more_ns > 0 ? more_ns : 0;
    }
    seen.percent = 100 * (double) sum_ns / (double) (clock_boot_ns() - began_ns);
    *ret_burning = seen;
    return STATUS_OK;
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    size_t workers = (size_t) record->workers;
    struct burning seen = {0};

    TRY(measure_workers(record, &seen, err));
    if (seen.alive == 0 && burden_ended_with_server(&record->burden)) {
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", true),
                        "PostgreSQL has exited, and no busy process is running");
        return STATUS_OK;
    }
    observation_set(ret_observation,
                    seen.alive == 0                          ? EFFECT_ABSENT
                    : seen.alive < workers || seen.busy == 0 ? EFFECT_PARTIAL
                                                             : EFFECT_ACTIVE,
                    json_pack("{s:I, s:I, s:f}", "alive", (json_int_t) seen.alive, "busy",
                              (json_int_t) seen.busy, "cpu_percent", seen.percent),
                    "%zu of %zu busy processes are running and used %.0f %% of one CPU over %d ms",
                    seen.alive, workers, seen.percent, SAMPLE_MS);
    return STATUS_OK;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return burden_end(&record->burden, context->deadline_ns, err);
}

const struct fault fault_cpu_burn = {
    .abi = FAULT_ABI,
    .name = "cpu.burn",
    .summary = "run processes that only consume CPU time, outside or inside PostgreSQL's cgroup",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .leaves = "busy processes in the fault's cgroup",
    .loses = "nothing directly; an HA manager may mistake a slow node for a failed one and promote "
             "another",
    .excludes = "cpu-burn",
    FAULT_TABLES,
    .manual = {.effect =
                   "The workers count against a container's CPU limit only with `scope: server`.",
               .verified = "It is active when all workers get CPU time.",
               .requires = "With `scope: server`, as for cpu.limit.",
               .models = "backup compression, a runaway monitoring agent, a bad query plan"},
    .example = {.target = "n3", .hold_ms = 3000},
    .tests = {.single_server = "workers=2", .minimal = "workers=1"},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
