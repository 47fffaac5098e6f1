/* SPDX-License-Identifier: MIT */
/*
 * memory.pressure: a process takes, locks or touches memory, so that a measure of the kernel stays
 * at a set point, or until the OOM killer has struck.
 *
 * The process (pressure_process.h) runs in a group below that of the server, whose limit counts it.
 * What it does is decided every 10 ms from what the kernel has counted (pressure_control.h).
 * observe() reads the same counter and believes nothing that the process says.
 */
#include <inttypes.h>
#include <math.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/common/burden.h"
#include "faults/common/group_settings.h"
#include "faults/common/needs.h"
#include "faults/common/services.h"
#include "faults/fault.h"
#include "faults/memory/headroom.h"
#include "faults/memory/oom_log.h"
#include "faults/memory/pressure_process.h"
#include "faults/memory/pressure_result.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/pg/pg_memory.h"

enum {
    BASE_MS = 2000,    /* the load's own pressure is measured so long before the fault */
    WINDOW_MS = 10000, /* over so long it is measured while it holds */
    NOTE_MS = 500,     /* notes are a second apart: so much more or less */
    GLIMPSE_MS = 5000, /* what was measured for less is not known to be held */
    LEVEL_MS = 1000    /* after the ramp, where memory in use is what counts */
};

static constexpr int64_t HEADROOM_BYTES = 256 << 20;
static constexpr int64_t LEAST_SWAP_BYTES = 64 << 20;   /* less is no protection from an OOM kill */
static constexpr double SMALL_BYTES = 0x1p31;           /* any ramp can allocate this much */
static constexpr double ALLOCATION_RATE = 200 * 0x1p20; /* bytes a second, on a busy host */

PARAMS(
    OPTIONAL(PERCENTAGE, swapped, .minimum = 1, .maximum = 90,
             .help = "set point: share of PostgreSQL's own resident memory to push into swap"),
    FIELD(OPTIONAL, THROUGHPUT, swap_in, "swap-in",
          .help = "set point: swap-in rate of PostgreSQL's cgroup"),
    OPTIONAL(STRING, usage,
             .help = "set point: memory use of PostgreSQL's cgroup without page cache, as a "
                     "percentage of its limit or a size"),
    FIELD(
        OPTIONAL, PERCENTAGE, psi_some, "psi-some", .minimum = 1, .maximum = 90,
        .help =
            "set point: share of time in which some task in PostgreSQL's cgroup waits for memory"),
    FIELD(OPTIONAL, PERCENTAGE, psi_full, "psi-full", .minimum = 1, .maximum = 90,
          .help =
              "set point: share of time in which all tasks in PostgreSQL's cgroup wait for memory"),
    OPTIONAL(SIZE, available, .help = "set point: MemAvailable of the whole host"),
    FIELD(OPTIONAL, THROUGHPUT, host_swap_in, "host-swap-in",
          .help = "set point: swap-in rate of the whole host"),
    OPTIONAL(CHOICE, until, .choices = "oom",
             .help = "instead of a set point: allocate memory until the OOM killer acts in "
                     "PostgreSQL's cgroup"),
    DEFAULT(DURATION, ramp, "10s", .help = "time to move from the initial value to the set point"));

/* `memory` and `pressure` are cgroups. The undo keeps `limits` unless it has ended the helper. */
RECORD(REQUIRED(A(burden), burden, UNDO_NEEDS), OPTIONAL(A(headroom), limits, UNDO_PART),
       REQUIRED(TEXT, set_point), REQUIRED(TEXT, memory), REQUIRED(TEXT, pressure),
       REQUIRED(REAL, target), REQUIRED(REAL, base), REQUIRED(MS, ramp_ms),
       REQUIRED(BITS(63), limit_bytes), REQUIRED(BITS(63), room_bytes),
       REQUIRED(BITS(63), most_bytes), REQUIRED(BITS(63), log_place), OPTIONAL(INT, postmaster));

/* What each set point is to the kernel and to the control law. */
struct set_point {
    const char *name;
    enum pressure_measure measure;
    enum pressure_law law;
    double
        tolerance; /* reached from so much below: of the set point, of a LEVEL of the way to it */
};

static const struct set_point set_points[] = {
    {"swapped", MEASURE_SWAPPED, PRESSURE_EVICT, 0.5},
    {"swap-in", MEASURE_SWAP_IN, PRESSURE_FLOW, 0.2},
    {"usage", MEASURE_USAGE, PRESSURE_LEVEL, 0.05},
    {"psi-some", MEASURE_PSI_SOME, PRESSURE_STALL, 0.2},
    {"psi-full", MEASURE_PSI_FULL, PRESSURE_STALL, 0.2},
    {"available", MEASURE_AVAILABLE, PRESSURE_LEVEL, 0.05},
    {"host-swap-in", MEASURE_HOST_SWAP_IN, PRESSURE_FLOW, 0.2},
    {"until", MEASURE_OOM_KILLS, PRESSURE_LEVEL, 0},
};

static const struct set_point *find_set_point(const char *name)
{
    for (size_t i = 0; i < countof(set_points); i++)
        if (strcmp(set_points[i].name, name) == 0)
            return &set_points[i];
    return NULL;
}

/* The parameter of a set point, in the unit of its gauge. `usage` and `until` have no number. */
static struct opt_real given_value(const struct fault_params *params, const struct set_point *point)
{
    const struct opt_real given[] = {
        [MEASURE_SWAP_IN] = {(double) params->swap_in.value, params->swap_in.known},
        [MEASURE_SWAPPED] = {params->swapped.value / 100, params->swapped.known},
        [MEASURE_USAGE] = {0, params->usage != NULL},
        [MEASURE_PSI_SOME] = {params->psi_some.value / 100, params->psi_some.known},
        [MEASURE_PSI_FULL] = {params->psi_full.value / 100, params->psi_full.known},
        [MEASURE_AVAILABLE] = {-(double) params->available.value, params->available.known},
        [MEASURE_HOST_SWAP_IN] = {(double) params->host_swap_in.value, params->host_swap_in.known},
        [MEASURE_OOM_KILLS] = {0, params->until != NULL}};

    return given[point->measure];
}

/* Of parameters that are valid: one of them is there. */
static const struct set_point *given_set_point(const struct fault_params *params)
{
    size_t i = 0;

    while (i < countof(set_points) - 1 && !given_value(params, &set_points[i]).known)
        i++;
    return &set_points[i];
}

/* --- parameters ------------------------------------------------------------------------------ */

/* "80%" of the limit, or "512MiB". */
static enum status read_usage(const char *text, int64_t limit_bytes, double *ret_bytes,
                              struct error *err)
{
    double percent = 0;
    int64_t bytes = 0;

    if (units_percentage(text, &percent, NULL) == STATUS_OK && percent > 0 && percent <= 100) {
        *ret_bytes = percent / 100 * (double) limit_bytes;
        return STATUS_OK;
    }
    if (units_size(text, &bytes, NULL) == STATUS_OK && bytes > 0) {
        *ret_bytes = (double) bytes;
        return STATUS_OK;
    }
    return error_set(err, STATUS_INVALID,
                     "parameter usage: \"%s\" is neither a percentage up to 100%% nor a size",
                     text);
}

static enum status validate(const struct fault_params *params, struct error *err)
{
    const char *usage = params->usage;
    size_t count = 0;
    double ignored;

    for (size_t i = 0; i < countof(set_points); i++)
        count += given_value(params, &set_points[i]).known;
    if (count == 1)
        return usage == NULL ? STATUS_OK : read_usage(usage, INT64_MAX, &ignored, err);
    return error_set(err, STATUS_INVALID,
                     "%zu set points are given, but exactly one of swapped, swap-in, usage, "
                     "psi-some, psi-full, available, host-swap-in and until is required",
                     count);
}

static int64_t settles_ms(const struct fault_params *params)
{
    bool level = pressure_is_amount(given_set_point(params)->law);

    return params->ramp + (level ? LEVEL_MS : WINDOW_MS + NOTE_MS);
}

/* The cgroup as the fault will find it, or leave it. */
struct host {
    struct pressure_group group;
    struct pressure_limits limits;
    int64_t headroom; /* 0: the fault sets no limit */
};

/* --- supported ------------------------------------------------------------------------------- */

/*
 * Where the kernel counts the server. Its pressure is in another hierarchy on version 1, which need
 * not be there.
 */
static enum status find_group(struct arena *arena, const struct fault_context *context,
                              struct pressure_group *ret_group, struct error *err)
{
    enum status status = needs_own_group(arena, context, "memory", &ret_group->memory, err);

    ret_group->pressure = "";
    ret_group->data_directory = context->data_directory;
    if (status == STATUS_OK &&
        cgroup_of_in(arena, "unified", pg_postmaster(context->data_directory), &ret_group->pressure,
                     NULL) != STATUS_OK)
        ret_group->pressure = "";
    return status;
}

/*
 * The memory that the fault's own limit leaves to be taken; 0 where the cgroup's limit will do. For
 * an OOM kill that must be its own, else the kernel chooses among all who share it.
 */
static enum status choose_headroom(const struct set_point *point, const struct fault_params *params,
                                   struct host *host, struct error *err)
{
    struct pressure_limits *limits = &host->limits;
    bool oom = point->measure == MEASURE_OOM_KILLS, usage = point->measure == MEASURE_USAGE;
    double used = 0, in_ramp = (double) params->ramp / 1000 * ALLOCATION_RATE;
    int64_t above = 0;

    TRY(pressure_gauge_once(MEASURE_USAGE, &host->group, &used, err));
    TRY(pressure_room_above(&host->group, &above, err));
    double needed = (double) limits->memory_bytes - used + (oom ? (double) limits->swap_bytes : 0);
    if (limits->memory_bytes != INT64_MAX && (!oom || limits->own_bytes <= limits->memory_bytes) &&
        (usage || needed <= SMALL_BYTES || needed <= in_ramp))
        return STATUS_OK;
    host->headroom = usage                        ? above / 10 * 9
                     : above / 2 < HEADROOM_BYTES ? above / 2
                                                  : HEADROOM_BYTES;
    if (host->headroom <= 0)
        return error_set(err, STATUS_REFUSED, "the host or a parent cgroup has no memory left");
    if ((int64_t) used + host->headroom < limits->memory_bytes)
        limits->memory_bytes = (int64_t) used + host->headroom;
    if (oom && limits->swap_bytes > host->headroom)
        limits->swap_bytes = host->headroom;
    return STATUS_OK;
}

static enum status needs_swap(const struct fault_context *context, const struct set_point *point,
                              const struct pressure_limits *limits, struct error *err)
{
    if (!pressure_swaps(point->law) || limits->swap_bytes > 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "PostgreSQL's cgroup on %s has no free swap, or a swappiness of 0", context->node);
    error_hint(err, "Enable swap (swapon), and let the cgroup use it (systemd: MemorySwapMax=, "
                    "container: --memory-swap, lab: swap:). Set vm.swappiness to 1 or more.");
    return STATUS_UNSUPPORTED;
}

/* All that must be there; fills what prepare() goes on with. The host itself needs nothing. */
static enum status examine(struct arena *arena, const struct fault_context *context,
                           const struct fault_params *params, struct host *host, struct error *err)
{
    OWNED_GAUGE struct pressure_gauge gauge = {.files = {-1, -1}};
    const struct set_point *point = given_set_point(params);

    *host = (struct host){.group = {.memory = "", .pressure = ""},
                          .limits = {INT64_MAX, INT64_MAX, INT64_MAX}};
    if (point->measure == MEASURE_AVAILABLE)
        return STATUS_OK;
    TRY(find_group(arena, context, &host->group, err));
    TRY(pressure_limits_read(&host->group, &host->limits, err));
    if (point->law != PRESSURE_FLOW && host->limits.swap_bytes < LEAST_SWAP_BYTES)
        host->limits.swap_bytes = 0;
    TRY(needs_swap(context, point, &host->limits, err));
    TRY(choose_headroom(point, params, host, err));
    return pressure_gauge_open(&gauge, point->measure, &host->group, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_root(err));
    TRY(examine(context->arena, context, params, &(struct host){0}, err));
    return burden_supported(context, BURDEN_SERVER, err);
}

/* --- measuring ------------------------------------------------------------------------------- */

/* What the load does by itself: a level as it is now, or how fast a counter rises. */
static enum status measure_base(const struct set_point *point, const struct pressure_group *group,
                                double *ret_value, struct error *err)
{
    int64_t begun_ns = clock_boot_ns(), until_ns = begun_ns + BASE_MS * NS_PER_MS;
    double first = 0, last = 0;

    TRY(pressure_gauge_once(point->measure, group, &first, err));
    *ret_value = first;
    if (pressure_is_amount(point->law))
        return STATUS_OK;
    sleep_until(until_ns); /* the time over which is measured */
    int64_t ended_ns = clock_boot_ns();
    TRY(pressure_gauge_once(point->measure, group, &last, err));
    *ret_value = (last - first) * (double) NS_PER_SECOND / (double) (ended_ns - begun_ns);
    return STATUS_OK;
}

/* "19.8 MiB/s", "10.2 %", "612 MiB" */
static const char *words(const struct set_point *point, double value, char text[32])
{
    if (point->law == PRESSURE_STALL)
        snprintf(text, 32, "%.1f %%", 100 * value);
    else
        snprintf(text, 32, "%.1f MiB%s", fabs(value) / 0x1p20,
                 point->law == PRESSURE_FLOW ? "/s" : "");
    return text;
}

/* --- the record ------------------------------------------------------------------------------ */

struct pressure {
    const struct burden *burden;
    const struct set_point *point;
    struct pressure_plan plan;
};

static enum status read_record(const struct fault_context *context,
                               const struct undo_record *record, struct pressure *ret_pressure,
                               struct error *err)
{
    const struct set_point *point = find_set_point(record->set_point);

    if (point == NULL) {
        error_set(err, STATUS_INVALID, "record: no set point \"%s\"", record->set_point);
        return STATUS_INVALID;
    }
    *ret_pressure =
        (struct pressure){.burden = &record->burden,
                          .point = point,
                          .plan = {.measure = point->measure,
                                   .group = {.memory = record->memory,
                                             .pressure = record->pressure,
                                             .data_directory = context->data_directory,
                                             .fault = burden_group_in_server(&record->burden)},
                                   .goal = {.law = point->law,
                                            .target = record->target,
                                            .base = record->base,
                                            .ramp_ns = record->ramp_ms * NS_PER_MS,
                                            .limit_bytes = record->limit_bytes,
                                            .room_bytes = record->room_bytes,
                                            .most_bytes = record->most_bytes},
                                   .log_place = record->log_place}};
    return STATUS_OK;
}

static enum status read_target(const struct set_point *point, const struct fault_params *params,
                               const struct pressure_limits *limits, double *ret_target,
                               struct error *err)
{
    if (point->measure == MEASURE_USAGE)
        return read_usage(params->usage, limits->memory_bytes, ret_target, err);
    *ret_target = given_value(params, point).value;
    return STATUS_OK;
}

/* A fault that has nothing to add could neither hold its set point nor be seen. */
static enum status check_base(const struct fault_context *context, const struct set_point *point,
                              double target, double base, struct error *err)
{
    char wanted[32], own[32];

    if (point->measure == MEASURE_OOM_KILLS || base < target)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "%s is already %s on %s without the fault, and the set point is %s", point->name,
              words(point, base, own), context->node, words(point, target, wanted));
    error_hint(err, "Choose a set point beyond the current value, or reduce the load.");
    return STATUS_REFUSED;
}

/* How much memory can be taken before anybody is squeezed, and how much at all. */
static enum status find_room(const struct set_point *point, const struct pressure_group *group,
                             const struct pressure_limits *limits, struct pressure_goal *goal,
                             struct error *err)
{
    bool host = point->measure == MEASURE_AVAILABLE;
    double used = 0;

    TRY(pressure_gauge_once(host ? MEASURE_AVAILABLE : MEASURE_USAGE, group, &used, err));
    goal->limit_bytes = host ? INT64_MAX : limits->memory_bytes;
    goal->room_bytes = (host ? 0 : limits->memory_bytes) - (int64_t) used;
    if (point->measure == MEASURE_OOM_KILLS)
        goal->most_bytes = goal->room_bytes + limits->swap_bytes;
    else if (pressure_swaps(point->law)) /* the rest is for those who are squeezed */
        goal->most_bytes = goal->room_bytes + limits->swap_bytes / 2;
    else
        goal->most_bytes = host ? goal->room_bytes : limits->memory_bytes;
    return STATUS_OK;
}

/* PostgreSQL must reach its own limit first, or the OOM killer could choose another service. */
static enum status check_neighbours(const struct fault_context *context,
                                    const struct set_point *point,
                                    const struct pressure_group *group,
                                    const struct pressure_goal *goal, struct error *err)
{
    char room[32], above[32];
    int64_t above_bytes = INT64_MAX;

    if (point->measure == MEASURE_OOM_KILLS)
        TRY(pressure_room_above(group, &above_bytes, err));
    if (goal->room_bytes < above_bytes)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "PostgreSQL may use %s more, but %s or a parent cgroup has only %s left, so the OOM "
              "killer could kill other processes",
              words(point, (double) goal->room_bytes, room), context->node,
              words(point, (double) above_bytes, above));
    error_hint(err, "Set a lower limit for PostgreSQL alone (systemd: MemoryMax= of its unit).");
    return STATUS_REFUSED;
}

static enum status find_goal(const struct fault_context *context, const struct set_point *point,
                             const struct fault_params *params, const struct pressure_group *group,
                             const struct pressure_limits *limits, struct pressure_goal *goal,
                             struct error *err)
{
    struct pg_swap swap;

    TRY(read_target(point, params, limits, &goal->target, err));
    TRY(measure_base(point, group, &goal->base, err));
    if (point->law == PRESSURE_EVICT) {
        if (!pg_swap_read(pg_postmaster(context->data_directory), &swap))
            return error_set(err, STATUS_NOT_FOUND, "PostgreSQL is not running");
        goal->target =
            pressure_evict_target(goal->target, goal->base, 1024 * (double) swap.swappable_kib,
                                  limits->swap_bytes, params->ramp);
    }
    TRY(check_base(context, point, goal->target, goal->base, err));
    TRY(find_room(point, group, limits, goal, err));
    return check_neighbours(context, point, group, goal, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct set_point *point = given_set_point(params);
    bool oom = point->measure == MEASURE_OOM_KILLS;
    struct host host;
    struct pressure_goal goal = {0};

    TRY(examine(context->arena, context, params, &host, err));
    TRY(find_goal(context, point, params, &host.group, &host.limits, &goal, err));
    *record = (struct undo_record){.set_point = point->name,
                                   .memory = host.group.memory,
                                   .pressure = host.group.pressure,
                                   .target = goal.target,
                                   .base = goal.base,
                                   .ramp_ms = params->ramp,
                                   .limit_bytes = goal.limit_bytes,
                                   .room_bytes = goal.room_bytes,
                                   .most_bytes = goal.most_bytes};
    TRY(burden_record(context, point->measure == MEASURE_AVAILABLE ? BURDEN_NODE : BURDEN_SERVER,
                      &record->burden, err));
    if (point->measure == MEASURE_SWAPPED)
        record->postmaster = (struct opt_int) KNOWN(pg_postmaster(context->data_directory));
    if (oom)
        TRY(oom_log_position(&record->log_place, err));
    if (host.headroom <= 0)
        return STATUS_OK;
    struct headroom *limits = arena_alloc(context->arena, sizeof *limits);
    record->limits = limits;
    return headroom_record(context->arena, host.group.memory, host.headroom,
                           oom ? host.limits.swap_bytes : HEADROOM_ANY_SWAP, limits, err);
}

/* A level is reached by allocating all of the way to it; the others begin at the limit. */
static void forecast_ramp(const struct set_point *point, const struct fault_params *params,
                          const struct host *host, struct forecast *forecast)
{
    bool level = point->law == PRESSURE_LEVEL && point->measure != MEASURE_OOM_KILLS;
    double used = 0, target = (double) host->limits.memory_bytes;

    if (pressure_gauge_once(level ? point->measure : MEASURE_USAGE, &host->group, &used, NULL) !=
            STATUS_OK ||
        (level && read_target(point, params, &host->limits, &target, NULL) != STATUS_OK) ||
        target <= used)
        return;
    double bytes = target - used +
                   (point->measure == MEASURE_OOM_KILLS ? (double) host->limits.swap_bytes : 0);
    double seconds = ceil(bytes / ALLOCATION_RATE);
    forecast_add(
        forecast, "the ramp allocates %.0f MiB, which needs about %.0f s%s", bytes / 0x1p20,
        seconds,
        seconds * 1000 > (double) settles_ms(params) ? ", so `for` must be longer than that" : "");
}

static void forecast(const struct fault_context *context, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct set_point *point = given_set_point(params);
    struct host host;

    service_forecast_oomd(context, ret_forecast);
    if (examine(arena, context, params, &host, NULL) != STATUS_OK) {
        ret_forecast->lacks_swap = pressure_swaps(point->law) && host.limits.swap_bytes <= 0;
        return;
    }
    if (host.headroom > 0)
        headroom_forecast(host.group.memory, host.headroom, ret_forecast);
    forecast_ramp(point, params, &host, ret_forecast);
    if (point->measure == MEASURE_OOM_KILLS)
        service_forecast(context, "backend", UNIT_OUT_OF_MEMORY, ret_forecast);
}

/* --- inject and undo ------------------------------------------------------------------------- */

static int press(void *argument, struct burden_board *board)
{
    const struct pressure_plan *plan = argument;

    return pressure_press(plan, board->numbers);
}

/* What is dirty stays in memory, so the limit can end up above the one that was planned. */
static enum status set_limit(const struct fault_context *context, const struct headroom *limits,
                             struct pressure_plan *plan, struct error *err)
{
    struct cgroup_memory now = {0};

    for (struct headroom_progress progress = {0}; !progress.done;)
        TRY(headroom_step(context, limits, &progress, err));
    TRY(cgroup_memory(plan->group.memory, &now, err));
    plan->goal.room_bytes += now.limit_bytes - plan->goal.limit_bytes;
    plan->goal.most_bytes += now.limit_bytes - plan->goal.limit_bytes;
    plan->goal.limit_bytes = now.limit_bytes;
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    struct pressure pressure = {0};

    TRY(read_record(context, record, &pressure, err));
    if (record->limits != NULL)
        TRY(set_limit(context, record->limits, &pressure.plan, err));
    return burden_start(pressure.burden, "memory.pressure", press, &pressure.plan,
                        context->deadline_ns, err);
}

/* The helper process ends first, since it could grow without the limit. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    TRY(burden_end(&record->burden, context->deadline_ns, err));
    return record->limits != NULL ? group_settings_restore(&record->limits->cgroup, err)
                                  : STATUS_OK;
}

/* --- observe --------------------------------------------------------------------------------- */

/* How fast a counter rises, by our own look at it and the oldest note that is young enough. */
static enum status measure_since(const struct pressure *pressure, const int64_t *numbers,
                                 double *ret_value, int64_t *ret_window_ms, struct error *err)
{
    struct pressure_reading note = {0};
    int64_t now_ns = clock_boot_ns();
    enum status status =
        pressure_gauge_once(pressure->point->measure, &pressure->plan.group, ret_value, err);

    *ret_window_ms = 0;
    if (status != STATUS_OK || pressure_is_amount(pressure->point->law))
        return status;
    if (!pressure_recall(numbers, now_ns, (WINDOW_MS + NOTE_MS) * NS_PER_MS, &note)) {
        *ret_value = 0;
        return STATUS_OK;
    }
    *ret_value =
        (*ret_value - note.count) * (double) NS_PER_SECOND / (double) (now_ns - note.at_ns);
    *ret_window_ms = (now_ns - note.at_ns) / NS_PER_MS;
    return STATUS_OK;
}

static enum effect judge(const struct pressure *pressure, double value, int64_t window_ms)
{
    const struct pressure_goal *goal = &pressure->plan.goal;
    bool long_enough = pressure_is_amount(goal->law) || window_ms >= GLIMPSE_MS;

    return long_enough && pressure_holds(goal, pressure->point->tolerance, value) ? EFFECT_ACTIVE
                                                                                  : EFFECT_PARTIAL;
}

static enum status observe_set_point(const struct pressure *pressure, const int64_t *numbers,
                                     struct observation *ret_observation, struct error *err)
{
    const struct pressure_goal *goal = &pressure->plan.goal;
    char seen[32], wanted[32], over[32] = "";
    int64_t held_bytes = numbers[PRESSURE_HELD_BYTES], window_ms = 0;
    double value = 0;

    TRY(measure_since(pressure, numbers, &value, &window_ms, err));
    if (!pressure_is_amount(goal->law))
        snprintf(over, sizeof over, " over %.1f s", (double) window_ms / 1000);
    observation_set(ret_observation, judge(pressure, value, window_ms),
                    json_pack("{s:f, s:f, s:f, s:I}", "value", fabs(value), "set_point",
                              fabs(goal->target), "base", fabs(goal->base), "held_bytes",
                              (json_int_t) held_bytes),
                    "%s %s%s, set point %s; the fault has allocated %.0f MiB",
                    pressure->point->name, words(pressure->point, value, seen), over,
                    words(pressure->point, goal->target, wanted), (double) held_bytes / 0x1p20);
    return STATUS_OK;
}

/* By the kernel's log: "postgres (pid 4711 of the host)"; those of other services apart. */
static enum status name_killed(const struct pressure *pressure, struct buffer *names,
                               struct buffer *others, int *ret_own, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct oom_query query = {.group = pressure->plan.group.memory,
                              .position = pressure->plan.log_place,
                              .kills_before = (int64_t) pressure->plan.goal.base,
                              .sharers = true};
    struct oom_kill *kills = NULL;
    size_t count = 0;
    enum status status = oom_log_read(arena, &query, &kills, &count, err);

    for (size_t i = 0; i < count; i++) {
        struct buffer *list = kills[i].outside ? others : names;
        *ret_own += !kills[i].outside;
        buffer_printf(list, "%s%s (host pid %d)", list->length > 0 ? ", " : "", kills[i].task,
                      (int) kills[i].host_pid);
    }
    return status;
}

/* What PostgreSQL made of it: sessions are reset as long as there is a postmaster. */
static const char *server_after(const struct fault_context *context)
{
    if (context->data_directory == NULL)
        return "";
    return pg_postmaster(context->data_directory) != 0 ? "; the postmaster is running"
                                                       : "; PostgreSQL is down";
}

/* The log may leave out some that the group's counter has; a group that is gone has no counter. */
static enum status observe_kills(const struct fault_context *context,
                                 const struct pressure *pressure, int64_t held_bytes,
                                 struct observation *ret_observation, struct error *err)
{
    OWNED_BUFFER struct buffer names = BUFFER(200), others = BUFFER(200);
    double kills = 0;
    int struck = 0;

    TRY(name_killed(pressure, &names, &others, &struck, err));
    if (pressure_gauge_once(MEASURE_OOM_KILLS, &pressure->plan.group, &kills, NULL) == STATUS_OK &&
        kills - pressure->plan.goal.base > struck)
        struck = (int) (kills - pressure->plan.goal.base);
    json_t *numbers =
        json_pack("{s:i, s:I, s:b}", "kills", struck, "held_bytes", (json_int_t) held_bytes,
                  "without_swap", pressure->plan.goal.most_bytes == pressure->plan.goal.room_bytes);
    if (struck > 0)
        observation_set(ret_observation, EFFECT_ACTIVE, numbers, "the OOM killer killed %s%s%s%s",
                        names.length > 0 ? buffer_text(&names)
                                         : "a process that the kernel log does not name",
                        server_after(context), others.length > 0 ? "; in other services: " : "",
                        buffer_text(&others));
    else if (others.length > 0)
        observation_set(ret_observation, EFFECT_PARTIAL, numbers,
                        "the OOM killer killed no PostgreSQL process; in other services: %s",
                        buffer_text(&others));
    else
        observation_set(ret_observation, EFFECT_PARTIAL, numbers,
                        "no process has been killed yet; the fault has allocated %.0f MiB",
                        (double) held_bytes / 0x1p20);
    return STATUS_OK;
}

/*
 * No process of the fault lives. systemd stops a service of which one was killed for memory, and
 * the fault with it: then it did what it was to do.
 */
static enum status observe_end(const struct fault_context *context, const struct pressure *pressure,
                               struct observation *ret_observation, struct error *err)
{
    bool over = burden_ended_with_server(pressure->burden);

    if (over && !context->undone && pressure->point->measure == MEASURE_OOM_KILLS) {
        TRY(observe_kills(context, pressure, 0, ret_observation, err));
        if (ret_observation->effect == EFFECT_ACTIVE)
            return STATUS_OK;
        json_decref(ret_observation->numbers);
    }
    observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", over),
                    "%sno helper process of the fault is running",
                    over ? "PostgreSQL has exited, and " : "");
    return STATUS_OK;
}

STRUCT(server_swap, REQUIRED(INT, server_swap_bytes), REQUIRED(INT, shared_swap_bytes),
       REQUIRED(INT, server_memory_bytes), REQUIRED(FLAG, huge_pages));

/* The swap of the cgroup may be mostly the fault's own. */
static void add_server_swap(const struct fault_context *context, struct observation *observation)
{
    size_t length = strlen(observation->text);
    struct pg_swap swap;

    if (context->data_directory == NULL ||
        !pg_swap_read(pg_postmaster(context->data_directory), &swap))
        return;
    int64_t bytes = 1024 * (swap.private_kib + swap.shared_kib);
    json_object_update_new(observation->numbers,
                           JSON_OF(server_swap, .server_swap_bytes = bytes,
                                   .shared_swap_bytes = swap.shared_kib * 1024,
                                   .server_memory_bytes = swap.swappable_kib * 1024,
                                   .huge_pages = swap.huge_pages));
    snprintf(observation->text + length, sizeof observation->text - length,
             "; PostgreSQL has %.1f MiB in swap%s", (double) bytes / 0x1p20,
             swap.huge_pages ? " (its huge pages cannot be swapped)" : "");
}

/* Its pages in swap have gone with it, so what was observed before counts. */
static bool swapped_server_has_exited(const struct fault_context *context,
                                      const struct undo_record *record)
{
    struct pg_swap swap;

    return record->postmaster.known && !context->undone &&
           !pg_swap_read((pid_t) record->postmaster.value, &swap);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    int64_t numbers[BURDEN_NUMBERS] = {0};
    struct pressure pressure = {0};

    TRY(read_record(context, record, &pressure, err));
    enum status status = burden_read_board(pressure.burden, numbers, err);
    if (status == STATUS_NOT_FOUND)
        return observe_end(context, &pressure, ret_observation, err);
    if (status != STATUS_OK)
        return status;
    if (swapped_server_has_exited(context, record)) {
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", true),
                        "the server whose memory was swapped has exited");
        return STATUS_OK;
    }
    status =
        pressure.point->measure == MEASURE_OOM_KILLS
            ? observe_kills(context, &pressure, numbers[PRESSURE_HELD_BYTES], ret_observation, err)
            : observe_set_point(&pressure, numbers, ret_observation, err);
    if (status == STATUS_OK && pressure.point->measure != MEASURE_OOM_KILLS)
        add_server_swap(context, ret_observation);
    size_t length = status == STATUS_OK ? strlen(ret_observation->text) : 0;
    if (status == STATUS_OK && record->limits != NULL)
        snprintf(ret_observation->text + length, sizeof ret_observation->text - length,
                 "; it has limited the cgroup to %" PRId64 " MiB",
                 pressure.plan.goal.limit_bytes >> 20);
    return status;
}

static unsigned causes(const struct fault_params *params, const json_t *numbers)
{
    enum pressure_measure measure = given_set_point(params)->measure;

    if (json_flag(numbers, "without_swap", false))
        return CAUSES_OOM_KILL | CAUSES_OOM_WITHOUT_SWAP;
    if (measure == MEASURE_SWAPPED)
        return numbers == NULL || pressure_pushed_bytes(numbers) > 0 ? CAUSES_SWAPPING : 0;
    if (measure == MEASURE_SWAP_IN || measure == MEASURE_HOST_SWAP_IN)
        return CAUSES_SWAPPING;
    return measure == MEASURE_OOM_KILLS ? CAUSES_OOM_KILL : 0;
}

const struct fault fault_memory_pressure = {
    .abi = FAULT_ABI,
    .name = "memory.pressure",
    .summary = "put PostgreSQL under memory pressure, keeping a kernel metric at a set point",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "a memory limit, and processes that hold memory in the fault's cgroup",
    .loses =
        "nothing directly; above the limit the OOM killer kills a process and PostgreSQL restarts",
    .excludes = "memory",
    FAULT_TABLES,
    .metrics = &pressure_metrics,
    .plots = pressure_plots,
    .manual =
        {
#include "faults/memory/pressure_manual.def"
        },
    .example = {.target = "n3", .with = "usage=80%", .hold_ms = 12000},
    .needs = NEEDS_MEMORY_CGROUP,
    .tests = {.quick = "usage=50% ramp=0s",
              .single_server = "usage=200MiB ramp=0s",
              .minimal = "usage=320MiB ramp=0s"},
    .validate = validate,
    .supported = supported,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .reports_progress = true,
    .observe = observe,
    .undo = undo,
    .settles_ms = settles_ms,
    .causes = causes,
};
