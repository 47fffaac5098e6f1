/* SPDX-License-Identifier: MIT */
#include "faults/memory/pressure_process.h"

#include <sys/param.h>
#include <unistd.h>

#include "faults/memory/oom_log.h"
#include "faults/memory/oom_scores.h"
#include "faults/memory/pressure_memory.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/own_process.h"

static constexpr int64_t PERIOD_NS = PRESSURE_PERIOD_MS * NS_PER_MS;

/* A turn that took too long is not made up for. */
static int64_t await_turn(int64_t due_ns)
{
    sleep_until(due_ns);
    int64_t now_ns = clock_boot_ns();
    return (now_ns - due_ns < PERIOD_NS ? due_ns : now_ns) + PERIOD_NS;
}

/* What the control law goes by, and the usage of a group that has a limit. */
struct gauges {
    const struct pressure_gauge *set_point, *usage;
    int64_t limit_bytes; /* INT64_MAX: none, and `usage` is not read */
    const struct pressure_group *group;
    int64_t swap_due_ns;
};

/* This reads every process of the server, so it gets at most a fifth of the time. */
static enum status sample_swap(struct gauges *gauges, struct pressure_reading *reading)
{
    enum { INTERVAL_MS = 250 };
    struct pressure_limits limits;

    if (reading->at_ns < gauges->swap_due_ns)
        return STATUS_OK;
    TRY(pressure_gauge_read(gauges->set_point, &reading->count, NULL));
    TRY(pressure_limits_read(gauges->group, &limits, NULL));
    reading->swap_full_bytes = reading->held_bytes + limits.swap_bytes;
    int64_t took_ns = clock_boot_ns() - reading->at_ns;
    gauges->swap_due_ns = reading->at_ns + MAX(5 * took_ns, INTERVAL_MS * NS_PER_MS);
    return STATUS_OK;
}

static enum status look(struct gauges *gauges, const struct pressure_memory *memory,
                        struct pressure_reading *ret_reading)
{
    double usage = 0;
    enum status status = STATUS_OK;

    ret_reading->at_ns = clock_boot_ns();
    ret_reading->held_bytes = memory->size;
    ret_reading->touched_bytes = memory->touched;
    if (gauges->set_point->measure == MEASURE_SWAPPED)
        return sample_swap(gauges, ret_reading);
    if (gauges->limit_bytes != INT64_MAX)
        status = pressure_gauge_read(gauges->usage, &usage, NULL);
    ret_reading->free_bytes = gauges->limit_bytes - (int64_t) usage;
    return status == STATUS_OK ? pressure_gauge_read(gauges->set_point, &ret_reading->count, NULL)
                               : status;
}

/* --- notes ----------------------------------------------------------------------------------- */

/* One that is written is older than anybody asks for, so that nobody reads half of it. */
enum { NOTES = 16 };
static constexpr int64_t NOTE_NS = NS_PER_SECOND;
static constexpr double MILLIONTHS = 1e6;

static void note(_Atomic int64_t *numbers, const struct pressure_reading *reading, size_t *count)
{
    size_t at = PRESSURE_NOTES + 2 * (*count % NOTES);

    atomic_store(&numbers[at + 1], (int64_t) (reading->count * MILLIONTHS));
    atomic_store(&numbers[at], reading->at_ns);
    (*count)++;
}

bool pressure_recall(const int64_t *numbers, int64_t now_ns, int64_t longest_ns,
                     struct pressure_reading *ret_note)
{
    int64_t oldest_ns = now_ns;

    for (size_t i = 0; i < NOTES; i++) {
        const int64_t *slot = &numbers[PRESSURE_NOTES + 2 * i];
        if (slot[0] == 0 || slot[0] < now_ns - longest_ns || slot[0] >= oldest_ns)
            continue;
        oldest_ns = slot[0];
        *ret_note =
            (struct pressure_reading){.at_ns = slot[0], .count = (double) slot[1] / MILLIONTHS};
    }
    return oldest_ns < now_ns;
}

/* --- a set point ----------------------------------------------------------------------------- */

static int hold(const struct pressure_plan *plan, struct gauges *gauges,
                struct pressure_memory *memory, _Atomic int64_t *numbers)
{
    struct pressure_control control;
    struct pressure_reading reading = {0};
    int64_t noted_ns = 0;
    size_t notes = 0;

    if (look(gauges, memory, &reading) != STATUS_OK)
        return 1;
    pressure_control_start(&control, &plan->goal, &reading);
    for (int64_t due_ns = clock_boot_ns() + PERIOD_NS;;) {
        due_ns = await_turn(due_ns);
        if (look(gauges, memory, &reading) != STATUS_OK)
            return 1;
        if (reading.at_ns - noted_ns >= NOTE_NS) {
            note(numbers, &reading, &notes);
            noted_ns = reading.at_ns;
        }
        struct pressure_order order = pressure_control_step(&control, &reading);
        pressure_memory_resize(memory, order.size_bytes, due_ns);
        /* where swapping out is slow, growing takes the whole turn */
        pressure_memory_touch(memory, order.touch_bytes,
                              MAX(due_ns, clock_boot_ns() + PERIOD_NS / 2));
        atomic_store(&numbers[PRESSURE_HELD_BYTES], memory->size);
        atomic_fetch_add(&numbers[PRESSURE_TURNS], 1);
    }
}

/* --- until the OOM killer strikes ------------------------------------------------------------ */

/* The killer struck: nothing is held any more, and nobody else is to die. */
[[noreturn]] static void rest(struct pressure_memory *memory, _Atomic int64_t *numbers)
{
    pressure_memory_resize(memory, 0, clock_boot_ns());
    atomic_store(&numbers[PRESSURE_HELD_BYTES], 0);
    for (;;)
        pause();
}

/*
 * Somebody of another service has died for the memory that is taken here: of a group above that
 * became short meanwhile, or the host. The kernel's log is read only when the host has counted one.
 */
static bool another_died(const struct pressure_plan *plan, double *host_kills)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct oom_query query = {.group = plan->group.memory,
                              .position = plan->log_place,
                              .kills_before = (int64_t) plan->goal.base,
                              .sharers = true};
    struct oom_kill *kills = NULL;
    size_t count = 0;
    double now = *host_kills;

    if (pressure_gauge_once(MEASURE_HOST_OOM_KILLS, &plan->group, &now, NULL) != STATUS_OK ||
        now == *host_kills)
        return false;
    *host_kills = now;
    return oom_log_read(arena, &query, &kills, &count, NULL) == STATUS_OK && count > 0;
}

/*
 * The ramp ends where the limit is by the first look; who frees memory meanwhile only delays it. A
 * few pages at a time, with a look at the killer's count between them. */
static int climb(const struct pressure_plan *plan, const struct pressure_gauge *kills,
                 struct pressure_memory *memory, _Atomic int64_t *numbers)
{
    enum { STEP_BYTES = 64 * 1024 };
    double ramp_ns = (double) MAX(plan->goal.ramp_ns, PERIOD_NS);
    int64_t begun_ns = clock_boot_ns();
    double before = 0, now = 0, host_kills = 0;

    if (pressure_gauge_read(kills, &before, NULL) != STATUS_OK)
        return 1;
    for (int64_t due_ns = begun_ns + PERIOD_NS;; due_ns = await_turn(due_ns)) {
        double share = (double) (clock_boot_ns() - begun_ns) / ramp_ns;
        int64_t wanted = (int64_t) ((double) plan->goal.most_bytes * share);
        while (memory->size < wanted && !deadline_passed(due_ns)) {
            pressure_memory_resize(memory, memory->size + STEP_BYTES, due_ns);
            if (pressure_gauge_read(kills, &now, NULL) != STATUS_OK)
                return 1;
            if (now > before)
                rest(memory, numbers);
        }
        if (another_died(plan, &host_kills))
            rest(memory, numbers);
        atomic_store(&numbers[PRESSURE_HELD_BYTES], memory->size);
        atomic_fetch_add(&numbers[PRESSURE_TURNS], 1);
    }
}

int pressure_press(const struct pressure_plan *plan, _Atomic int64_t *numbers)
{
    bool until_oom = plan->measure == MEASURE_OOM_KILLS;
    enum pressure_kind kind = until_oom                        ? PRESSURE_NOBODYS
                              : pressure_swaps(plan->goal.law) ? PRESSURE_SWAPPABLE
                                                               : PRESSURE_LOCKED;
    OWNED_GAUGE struct pressure_gauge set_point = {.files = {-1, -1}}, usage = {.files = {-1, -1}};
    struct gauges gauges = {&set_point, &usage, plan->goal.limit_bytes, &plan->group, 0};
    int64_t most_bytes = until_oom ? INT64_MAX : plan->goal.most_bytes;
    struct pressure_memory memory;

    /* when memory is short for good, the kernel is to take this process and nobody of the server's
     */
    if ((!until_oom && !own_oom_score_set(OOM_SCORE_CHOSEN)) ||
        pressure_gauge_open(&set_point, plan->measure, &plan->group, NULL) != STATUS_OK ||
        (plan->goal.limit_bytes != INT64_MAX &&
         pressure_gauge_open(&usage, MEASURE_USAGE, &plan->group, NULL) != STATUS_OK) ||
        pressure_memory_open(&memory, kind, most_bytes, NULL) != STATUS_OK)
        return 1;
    return until_oom ? climb(plan, &set_point, &memory, numbers)
                     : hold(plan, &gauges, &memory, numbers);
}
