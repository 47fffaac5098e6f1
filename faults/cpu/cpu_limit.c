/* SPDX-License-Identifier: MIT */
/*
 * cpu.limit: a quota of processor time for PostgreSQL's own control group.
 *
 * A quota that is never used up changes nothing: the fault is active once the kernel has held
 * PostgreSQL back.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "faults/common/group_settings.h"
#include "faults/common/needs.h"
#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

enum { LEAST_QUOTA_US = 1000, US_PER_MS = 1000, NO_QUOTA = -1 };

PARAMS(REQUIRED(PERCENTAGE, cpu, .minimum = 1, .maximum = 100000,
                .help = "CPU quota of PostgreSQL: 50% is half a CPU, 200% is two CPUs"));

STRUCT(recorded_quota, EMBEDDED(group_settings, cgroup, UNDO_NEEDS), REQUIRED(INT, period_us));

RECORD(REQUIRED(A(recorded_quota), quota, UNDO_NEEDS), REQUIRED(REAL, percent),
       REQUIRED(INT, throttled_before), REQUIRED(BITS(62), throttled_us_before));

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;

    return needs_own_group(arena, context, "cpu", &group, err);
}

/* --- prepare --------------------------------------------------------------------------------- */

struct quota {
    int64_t quota_us, period_us; /* NO_QUOTA: as much as there is */
};

/* Version 1 has two files, version 2 one: "max 100000". */
static enum status read_quota(struct arena *arena, const char *group, struct quota *ret_quota,
                              struct error *err)
{
    bool first = cgroup_version() == CGROUP_V1;
    const char *quota = "", *period = "";

    TRY(group_settings_get(arena, "cpu", group, first ? "cpu.cfs_quota_us" : "cpu.max", &quota,
                           err));
    if (first)
        TRY(cgroup_get(arena, "cpu", group, "cpu.cfs_period_us", &period, err));
    if (!first)
        period = quota + strcspn(quota, " ");
    *ret_quota = (struct quota){.quota_us = quota[0] == 'm' ? NO_QUOTA : strtoll(quota, NULL, 10),
                                .period_us = strtoll(period, NULL, 10)};
    if (ret_quota->period_us <= 0)
        return error_set(err, STATUS_SYSTEM, "the CPU quota of cgroup %s has no period", group);
    return STATUS_OK;
}

static enum status record_quota(struct arena *arena, const char *group, double percent,
                                struct recorded_quota *ret_quota, struct error *err)
{
    struct quota now = {0};

    TRY(read_quota(arena, group, &now, err));
    int64_t quota_us = (int64_t) (percent / 100 * (double) now.period_us);
    if (quota_us < LEAST_QUOTA_US)
        quota_us = LEAST_QUOTA_US;
    if (now.quota_us >= 0 && quota_us >= now.quota_us)
        return error_set(err, STATUS_REFUSED, "cpu: PostgreSQL is already limited to %" PRId64 "%%",
                         now.quota_us * 100 / now.period_us);
    bool first = cgroup_version() == CGROUP_V1;
    struct group_setting setting = {
        .file = first ? "cpu.cfs_quota_us" : "cpu.max",
        .value = first ? arena_printf(arena, "%" PRId64, quota_us)
                       : arena_printf(arena, "%" PRId64 " %" PRId64, quota_us, now.period_us)};
    ret_quota->period_us = now.period_us;
    return group_settings_record(arena, "cpu", group, &setting, 1, &ret_quota->cgroup, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    struct cgroup_cpu before = {0};
    const char *group = NULL;

    TRY(needs_own_group(context->arena, context, "cpu", &group, err));
    if (cgroup_has_in("cpu", group))
        TRY(cgroup_cpu(group, &before, err));
    record->percent = params->cpu;
    record->throttled_before = before.throttled;
    record->throttled_us_before = before.throttled_us;
    return record_quota(context->arena, group, params->cpu, &record->quota, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

static enum status inject(const struct fault_context *, const struct undo_record *record,
                          struct error *err)
{
    return group_settings_apply(&record->quota.cgroup, err);
}

static enum status undo(const struct fault_context *, const struct undo_record *record,
                        struct error *err)
{
    return group_settings_restore(&record->quota.cgroup, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* A busy server uses its quota up within two periods, so this waits that long. */
static enum status await_throttling(const struct undo_record *record, struct cgroup_cpu *cpu,
                                    struct error *err)
{
    TRY(cgroup_cpu(record->quota.cgroup.group, cpu, err));
    if (cpu->throttled > record->throttled_before)
        return STATUS_OK;
    sleep_ms(2 * record->quota.period_us / US_PER_MS);
    return cgroup_cpu(record->quota.cgroup.group, cpu, err);
}

static void describe(const struct undo_record *record, const struct cgroup_cpu *cpu,
                     struct observation *observation)
{
    int64_t throttled = cpu->throttled - record->throttled_before;
    int64_t ms = (cpu->throttled_us - record->throttled_us_before) / US_PER_MS;
    double percent = record->percent;
    json_t *numbers = json_pack("{s:f, s:I, s:I}", "cpu_percent", percent, "times_held_back",
                                throttled, "held_back_ms", ms);

    if (throttled > 0)
        observation_set(observation, EFFECT_ACTIVE, numbers,
                        "PostgreSQL is limited to %g %% of one CPU and was throttled %" PRId64
                        " times for %" PRId64 " ms",
                        percent, throttled, ms);
    else
        observation_set(observation, EFFECT_PARTIAL, numbers,
                        "PostgreSQL is limited to %g %% of one CPU and has not been throttled yet",
                        percent);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct group_settings_seen seen = {0};
    struct cgroup_cpu cpu = {0};

    TRY(group_settings_observe(&record->quota.cgroup, &seen, err));
    if (seen.in_force > 0) {
        TRY(await_throttling(record, &cpu, err));
        describe(record, &cpu, ret_observation);
    } else
        group_settings_absent(context, seen.gone, "CPU quota", ret_observation);
    return STATUS_OK;
}

const struct fault fault_cpu_limit = {
    .abi = FAULT_ABI,
    .name = "cpu.limit",
    .summary = "lower the CPU quota of PostgreSQL's cgroup",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .leaves = "the CPU limit of PostgreSQL's cgroup or systemd unit",
    .loses = "nothing directly; an HA manager may mistake a slow node for a failed one and promote "
             "another",
    .excludes = "cpu-limit",
    FAULT_TABLES,
    .manual = {.effect = "At 20% of a CPU, the server runs for 20 ms and stalls for 80 ms, even "
                         "while it holds a lock.",
               .verified = "It is partial if the server never reaches the quota.",
               .requires = "PostgreSQL in its own cgroup, with the cpu controller.",
               .models = "an outdated CPUQuota= or container limit, exhausted CPU credits"},
    .example = {.target = "n1", .with = "cpu=20%", .hold_ms = 3000},
    .needs = NEEDS_CPU_LOAD,
    .tests = {.quick = "cpu=1%"},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .variants = FAULT_VARIANTS({"primary", "cpu=10%"}),
};
