/* SPDX-License-Identifier: MIT */
/*
 * memory.limit: the limits of PostgreSQL's own control group become tighter.
 *
 * A limit that PostgreSQL does not reach has no effect, and is not called one: it had to give up
 * memory, or was refused some since.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "faults/common/group_settings.h"
#include "faults/common/needs.h"
#include "faults/common/services.h"
#include "faults/disk/disk_limits.h"
#include "faults/fault.h"
#include "faults/memory/headroom.h"
#include "faults/memory/swap_reads.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

static constexpr int64_t MIB = INT64_C(1024) * 1024;
enum { SHRINK_MS = 5000, WRITEBACK_MS = 5, SETTLE_MS = 500, POLL_MS = 20 };

PARAMS(
    REQUIRED(SIZE, memory, .minimum = 4 * MIB, .maximum = INT64_MAX,
             .help = "memory limit for the server, including its page cache"),
    OPTIONAL(SIZE, swap, .maximum = INT64_MAX,
             .help = "swap limit in addition to memory; by default the swap limit grows by as much "
                     "as the memory limit shrinks"),
    OPTIONAL(SIZE, high, .minimum = 4 * MIB, .maximum = INT64_MAX,
             .help = "cgroup v2 only: memory use above which allocations are throttled"),
    FIELD(OPTIONAL, RATE, swap_reads, "swap-reads", .minimum = 1, .maximum = 1000000,
          .help = "limit on reads from each swap disk, to model a slow disk; default unlimited"));

/* `high` is -1 if it was not given. */
RECORD(REQUIRED(A(group_settings), limits, UNDO_PART), OPTIONAL(A(disk_limits), reads, UNDO_PART),
       REQUIRED(BITS(63), memory), REQUIRED(BITS(63), high), REQUIRED(BITS(62), usage_before),
       REQUIRED(BITS(62), at_limit_before), REQUIRED(BITS(62), at_high_before),
       REQUIRED(INT, oom_kills_before));

static enum status validate(const struct fault_params *params, struct error *err)
{
    int64_t high = params->high.value;

    if (high > params->memory)
        return error_set(err, STATUS_INVALID,
                         "high is greater than memory and would have no effect");
    return STATUS_OK;
}

/*
 * NULL when they are not limited. On version 1 the server may be in another group of that
 * controller.
 */
static enum status record_reads(const struct fault_context *context,
                                const struct fault_params *params,
                                const struct disk_limits **ret_reads, struct error *err)
{
    const char *group = NULL;

    if (!params->swap_reads.known)
        return STATUS_OK;
    struct disk_limits *reads = arena_alloc(context->arena, sizeof *reads);
    *ret_reads = reads;
    TRY(needs_own_group(context->arena, context, "blkio", &group, err));
    return swap_reads_record(context->arena, group, context->sysfs,
                             (int64_t) params->swap_reads.value, reads, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct disk_limits *reads = NULL;
    const char *group = NULL;

    TRY(needs_own_group(arena, context, "memory", &group, err));
    TRY(record_reads(context, params, &reads, err));
    if (cgroup_version() == CGROUP_V2 || !params->high.known)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "cgroup v1 does not support \"high\"");
    error_hint(err, "Omit high, or boot with systemd.unified_cgroup_hierarchy=1.");
    return STATUS_UNSUPPORTED;
}

/* --- prepare --------------------------------------------------------------------------------- */

enum { SETTINGS_MAX = 3 };

struct plan {
    struct arena *arena;
    const char *group;
    struct cgroup_memory before;
    int64_t memory, swap, high; /* whole pages; -1: not given */
    struct group_setting settings[SETTINGS_MAX];
    size_t count;
};

static void add(struct plan *plan, const char *file, int64_t bytes)
{
    plan->settings[plan->count++] =
        (struct group_setting){.file = file, .value = arena_printf(plan->arena, "%" PRId64, bytes)};
}

/* A limit in bytes as it is now; INT64_MAX: none. */
static enum status limit_now(const struct plan *plan, const char *file, int64_t *ret_bytes,
                             struct error *err)
{
    const char *text = "";

    TRY(cgroup_get(plan->arena, "memory", plan->group, file, &text, err));
    if (strcmp(text, "max") == 0)
        *ret_bytes = INT64_MAX;
    else
        *ret_bytes = strtoll(text, NULL, 10);
    return STATUS_OK;
}

/* Version 1 wants memory <= memory and swap together at every moment: the smaller one first. */
static enum status plan_v1(struct plan *plan, struct error *err)
{
    static const char both[] = "memory.memsw.limit_in_bytes";
    int64_t now = 0;

    add(plan, "memory.limit_in_bytes", plan->memory);
    if (plan->swap < 0)
        return STATUS_OK;
    enum status status = limit_now(plan, both, &now, err);
    if (status == STATUS_NOT_FOUND) {
        error_set(err, STATUS_UNSUPPORTED, "this kernel cannot limit swap");
        error_hint(err, "Boot with swapaccount=1, or omit swap.");
        return STATUS_UNSUPPORTED;
    }
    if (status == STATUS_OK && plan->memory + plan->swap > now)
        return error_set(err, STATUS_REFUSED,
                         "memory plus swap exceeds PostgreSQL's current limit");
    if (status == STATUS_OK)
        add(plan, both, plan->memory + plan->swap);
    return status;
}

/* Version 2 limits swap by itself: it gets what memory loses before memory loses it. */
static enum status plan_v2(struct plan *plan, struct error *err)
{
    static const char file[] = "memory.swap.max";
    int64_t now = INT64_MAX;
    enum status status = limit_now(plan, file, &now, err);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return status;
    bool limited = status == STATUS_OK && now != INT64_MAX && plan->before.limit_bytes != INT64_MAX;
    if (status == STATUS_OK && plan->swap >= 0)
        add(plan, file, plan->swap);
    else if (limited)
        add(plan, file, now + plan->before.limit_bytes - plan->memory);
    if (plan->high >= 0)
        add(plan, "memory.high", plan->high);
    add(plan, "memory.max", plan->memory);
    return STATUS_OK;
}

/* The kernel rounds a limit down. */
static int64_t whole_pages(int64_t bytes)
{
    int64_t page = sysconf(_SC_PAGESIZE);

    return bytes / page * page;
}

static enum status make_plan(struct plan *plan, struct error *err)
{
    char wanted[32], now[32];

    TRY(cgroup_memory(plan->group, &plan->before, err));
    if (plan->memory >= plan->before.limit_bytes)
        return error_set(err, STATUS_REFUSED, "memory: %s is not below the current limit of %s",
                         units_size_text(plan->memory, wanted, sizeof wanted),
                         units_size_text(plan->before.limit_bytes, now, sizeof now));
    return cgroup_version() == CGROUP_V1 ? plan_v1(plan, err) : plan_v2(plan, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    struct plan plan = {.arena = context->arena,
                        .memory = whole_pages(params->memory),
                        .swap = params->swap.known ? whole_pages(params->swap.value) : -1,
                        .high = params->high.known ? whole_pages(params->high.value) : -1};

    TRY(needs_own_group(context->arena, context, "memory", &plan.group, err));
    TRY(make_plan(&plan, err));
    *record = (struct undo_record){.memory = plan.memory,
                                   .high = plan.high,
                                   .usage_before = plan.before.usage_bytes,
                                   .at_limit_before = plan.before.at_limit,
                                   .at_high_before = plan.before.at_high,
                                   .oom_kills_before = plan.before.oom_kills};
    TRY(record_reads(context, params, &record->reads, err));
    return group_settings_record(context->arena, "memory", plan.group, plan.settings, plan.count,
                                 &record->limits, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

/*
 * Version 1 refuses a limit as soon as one pass over the memory frees nothing, which is so while
 * all that could go is on its way to swap already.
 */
static enum status shrink(const struct group_settings *limits, int64_t deadline_ns,
                          struct error *err)
{
    int64_t until_ns = deadline_within_ms(deadline_ns, SHRINK_MS);
    enum status status = group_settings_apply(limits, err);

    while (status != STATUS_OK && err->errnum == EBUSY && wait_more(until_ns, WRITEBACK_MS))
        status = group_settings_apply(limits, err);
    return status;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    struct error cause = {0};

    TRY(headroom_approach(context, record->limits.group, record->memory, err));
    enum status status =
        record->reads == NULL ? STATUS_OK : disk_limits_apply(record->reads, &cause);

    if (status == STATUS_OK)
        status = shrink(&record->limits, context->deadline_ns, &cause);
    if (status != STATUS_OK && cause.errnum == EBUSY) {
        error_set(err, STATUS_FAILED, "could not reduce PostgreSQL's memory to the limit: %s",
                  cause.message);
        error_hint(err, "Choose a higher limit, or add swap to the node.");
        return STATUS_FAILED;
    }
    if (status != STATUS_OK && err != NULL)
        *err = cause;
    return status;
}

static enum status undo(const struct fault_context *, const struct undo_record *record,
                        struct error *err)
{
    TRY(group_settings_restore(&record->limits, err));
    return record->reads == NULL ? STATUS_OK : disk_limits_restore(record->reads, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* Right after the limits are set, a single read says nothing, so this waits for more. */
static enum status measure_reads(const struct fault_context *context,
                                 const struct undo_record *record, struct disk_use *ret_use,
                                 struct error *err)
{
    if (record->reads == NULL)
        return STATUS_OK;
    do
        TRY(disk_limits_use(record->reads, DISK_READS, ret_use, err));
    while (!context->undone && ret_use->elapsed_ms < SETTLE_MS &&
           wait_more(context->deadline_ns, POLL_MS));
    return STATUS_OK;
}

/* A fenced server reads no more, so the earlier observation counts. */
static bool has_ended(const char *group)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0;

    return cgroup_members_in(arena, "memory", group, &pids, &count, NULL) == STATUS_OK &&
           count == 0;
}

static void describe_reads(const struct undo_record *record, const struct disk_use *use,
                           struct observation *observation)
{
    size_t length = strlen(observation->text);

    if (record->reads == NULL)
        return;
    json_object_set_new(observation->numbers, "reads", json_integer(use->done));
    json_object_set_new(observation->numbers, "reads_allowed", json_integer(use->allowed));
    snprintf(observation->text + length, sizeof observation->text - length,
             "; its swap disk did %" PRId64 " of %" PRId64 " allowed reads", use->done,
             use->allowed);
    if (disk_use_is_throttled(use))
        return;
    if (observation->effect == EFFECT_ACTIVE)
        observation->effect = EFFECT_PARTIAL;
    if (!has_ended(record->limits.group))
        return;
    observation->effect = EFFECT_ABSENT;
    json_object_set_new(observation->numbers, "over", json_true());
}

static void describe(const struct undo_record *record, const struct cgroup_memory *now, bool whole,
                     struct observation *observation)
{
    int64_t limit = record->memory, high = record->high;
    int64_t usage_before = record->usage_before;
    int64_t refused = now->at_limit - record->at_limit_before;
    int64_t kills = now->oom_kills - record->oom_kills_before;
    int64_t slowed = high < 0 ? 0 : now->at_high - record->at_high_before;
    bool felt = usage_before > (high < 0 ? limit : high) || refused > 0 || slowed > 0;
    char slowed_text[48] = "";
    json_t *numbers =
        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "limit_bytes", limit, "usage_before_bytes",
                  usage_before, "usage_bytes", now->usage_bytes, "swap_bytes", now->swap_bytes,
                  "refused", refused, "slowed_down", slowed, "oom_kills", kills);

    if (high >= 0)
        snprintf(slowed_text, sizeof slowed_text, ", throttled %" PRId64 " times", slowed);
    observation_set(observation, whole && felt ? EFFECT_ACTIVE : EFFECT_PARTIAL, numbers,
                    "PostgreSQL uses %" PRId64 " of %" PRId64 " MiB of memory (%" PRId64
                    " before) and %" PRId64 " MiB of swap; limit hit %" PRId64 " times%s, %" PRId64
                    " OOM kills%s",
                    now->usage_bytes / MIB, limit / MIB, usage_before / MIB,
                    now->swap_bytes > 0 ? now->swap_bytes / MIB : 0, refused, slowed_text, kills,
                    felt ? "" : ": it did not reach the limit");
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct group_settings_seen seen = {0};
    struct disk_use use = {0};
    struct cgroup_memory now = {0};

    TRY(group_settings_observe(&record->limits, &seen, err));
    if (!seen.gone && record->reads != NULL)
        TRY(disk_limits_observe(record->reads, &seen, err));
    if (seen.in_force > 0) {
        TRY(measure_reads(context, record, &use, err));
        TRY(cgroup_memory(record->limits.group, &now, err));
        describe(record, &now, seen.in_force == seen.count, ret_observation);
        if (!context->undone)
            describe_reads(record, &use, ret_observation);
    } else
        group_settings_absent(context, seen.gone, "memory limits", ret_observation);
    return STATUS_OK;
}

static const struct fault_plot plots[] = {
    {"Commit latency against memory pressure",
     true,
     "memory_pressure",
     {"latency_p50", "latency_p99"}},
    {0},
};

/* A limit that the server does not reach has held. */
static void evaluate_memory(struct fault_level *level)
{
    if (json_number(level->numbers, "oom_kills", 0) > 0)
        level->gave_way = "OOM kill";
}

static const struct fault_ramp ramps[] = {
    {"memory", "memory taken", "MiB", .leaves_memory = true, .evaluate = evaluate_memory},
    {0},
};

static void forecast(const struct fault_context *context, const struct fault_params *,
                     struct forecast *ret_forecast)
{
    service_forecast_oomd(context, ret_forecast);
    service_forecast(context, "backend", UNIT_OUT_OF_MEMORY, ret_forecast);
    ret_forecast->impact = 0; /* an OOM kill is only a risk */
}

static unsigned causes(const struct fault_params *, const json_t *numbers)
{
    return (numbers == NULL || json_number(numbers, "swap_bytes", 0) >= MIB ? CAUSES_SWAPPING : 0) |
           (numbers == NULL || json_number(numbers, "oom_kills", 0) > 0 ? CAUSES_OOM_KILL : 0);
}

const struct fault fault_memory_limit = {
    .abi = FAULT_ABI,
    .name = "memory.limit",
    .summary = "lower the memory limits of PostgreSQL's cgroup",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .leaves = "the memory and I/O limits of PostgreSQL's cgroup or systemd unit",
    .loses = "nothing directly; if PostgreSQL needs more than the limit, the OOM killer kills one "
             "of its processes and all sessions end",
    .excludes = "memory",
    FAULT_TABLES,
    .plots = plots,
    .ramps = ramps,
    .manual = {.effect =
                   "The kernel reclaims page cache, then swaps, and finally kills a process. With "
                   "swap-reads, a primary can stall without being killed. The limit must be lower "
                   "than the current one, and cgroup v1 rejects one that it cannot reach. The swap "
                   "limit of a parent cgroup, which Podman can set, does not grow.",
               .verified = "It is active when PostgreSQL has reached the limits, and has used half "
                           "of any swap-reads.",
               .requires = "For swap-reads, swap on a disk and the io controller.",
               .undo = "Swapped pages return when they are used.",
               .models = "too low a limit on a container or a unit, a smaller instance"},
    .example = {.target = "n3", .with = "memory=16MiB", .hold_ms = 3000},
    .needs = NEEDS_MEMORY_CGROUP,
    .tests = {.quick = "memory=64MiB",
              .single_server = "memory=20MiB",
              .minimal = "memory=16MiB swap-reads=1000/s"},
    .validate = validate,
    .supported = supported,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .reports_progress = true,
    .observe = observe,
    .undo = undo,
    .causes = causes,
};
