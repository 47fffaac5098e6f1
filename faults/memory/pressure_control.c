/* SPDX-License-Identifier: MIT */
#include "faults/memory/pressure_control.h"

#include <math.h>

static constexpr double SECOND = 1e9;
static constexpr double MIB = 0x1p20;
static constexpr double SHARE_LEFT = 0.015; /* of the limit, to those who are squeezed */
/* Well below the room under a limit that the fault sets. */
static constexpr double MOST_LEFT = 64 * MIB;

static double clamp(double value, double least, double most)
{
    return value < least ? least : value > most ? most : value;
}

double pressure_control_setpoint(const struct pressure_control *control, int64_t at_ns)
{
    const struct pressure_goal *goal = &control->goal;
    int64_t age_ns = at_ns - control->first.at_ns;

    if (age_ns >= goal->ramp_ns)
        return goal->target;
    return goal->base + (goal->target - goal->base) * (double) age_ns / (double) goal->ramp_ns;
}

void pressure_control_start(struct pressure_control *control, const struct pressure_goal *goal,
                            const struct pressure_reading *first)
{
    *control =
        (struct pressure_control){.goal = *goal, .first = *first, .last = *first, .mark = *first};
}

/* The memory in use follows the size at once: what is missing is taken. */
static void step_level(struct pressure_control *control, const struct pressure_reading *now)
{
    control->size += pressure_control_setpoint(control, now->at_ns) - now->count;
}

/*
 * What should have come back from swap by now and has not is touched. When much is touched and
 * little of it comes back, the memory still fits into the group: it grows, from what is held,
 * since a slow host may not have reached the last size.
 */
static int64_t step_flow(struct pressure_control *control, const struct pressure_reading *now,
                         double elapsed)
{
    const struct pressure_goal *goal = &control->goal;
    double age = (double) (now->at_ns - control->first.at_ns);
    double fill = (double) goal->ramp_ns / 2;
    double missing;

    control->wanted += pressure_control_setpoint(control, now->at_ns) * elapsed;
    missing = control->wanted - (now->count - control->first.count);
    missing = clamp(missing, -goal->target, goal->target); /* a second's worth: no later storm */
    control->wanted = missing + now->count - control->first.count;
    if (age < fill) {
        control->size = (double) goal->room_bytes * age / fill;
    } else if (control->size < (double) goal->room_bytes) {
        control->size = (double) goal->room_bytes;
    } else if (now->at_ns - control->mark.at_ns > SECOND / 2) {
        double touched = (double) (now->touched_bytes - control->mark.touched_bytes);
        if (touched > 2 * (now->count - control->mark.count) + goal->target / 16)
            control->size = (double) now->held_bytes + (double) goal->room_bytes / 16;
        control->mark = *now;
    }
    return missing > 0 ? (int64_t) missing : 0;
}

/* Bytes a second. */
static constexpr double SWAP_OUT_RATE = 64 * MIB; /* that a modest disk writes */
/* Other processes of the cgroup may be swapped out first. */
static constexpr double LEAST_GROWTH = 16 * MIB;
static constexpr double TOUCH_RATE = 1024 * MIB;

double pressure_evict_target(double share, double swapped_bytes, double swappable_bytes,
                             int64_t free_swap_bytes, int64_t ramp_ms)
{
    double most =
        fmin((double) free_swap_bytes / 4, SWAP_OUT_RATE * fmax((double) ramp_ms / 1000, 1));

    return swapped_bytes + fmin(share * (swappable_bytes - swapped_bytes), most);
}

/*
 * The first half of the ramp fills the cgroup, and the second displaces the server. The process
 * keeps touching its memory, so that the kernel finds the server's pages colder. That memory is not
 * locked, and half of the swap stays free, so the kernel can always reclaim instead of killing.
 */
static int64_t step_evict(struct pressure_control *control, const struct pressure_reading *now,
                          double elapsed)
{
    const struct pressure_goal *goal = &control->goal;
    double half = fmax((double) goal->ramp_ns / SECOND, 1) / 2, held = (double) now->held_bytes;
    double room = (double) goal->room_bytes, reserve = (double) goal->most_bytes - room;
    double pace = fmax((held < room ? room : goal->target - goal->base) / half, LEAST_GROWTH);
    bool reached = now->count >= goal->target;

    control->size =
        fmin(reached ? held : held + pace * elapsed, (double) now->swap_full_bytes - reserve);
    return reached ? 0 : (int64_t) fmin(TOUCH_RATE * elapsed, held);
}

/* Of the limit, a second, for each share of the time that is missing; found by trying. */
static constexpr double KP = 0.5;
static constexpr double KI = 0.1;
static constexpr double TAU = 0.3;
static constexpr double MOST_PACE = 0.1; /* upwards: what it does shows a second later */
static constexpr double SEEN_TAU = 2.0; /* seconds over which it is known how much is waited, ... */
static constexpr double SIZE_TAU = 3.0; /* ... and with how much memory */

static void smooth(double *value, double now, double elapsed, double tau)
{
    *value += (now - *value) * clamp(elapsed / tau, 0, 1);
}

/*
 * Who is squeezed too much waits less: what comes back was gone for so long that the kernel calls
 * it new, and no waiting for memory. More memory would make it worse, so it begins anew, well
 * before the size with which most was waited.
 */
static void leave_the_far_side(struct pressure_control *control, double wanted)
{
    struct pressure_peak *peak = &control->peak;

    if (control->seen > peak->share)
        *peak = (struct pressure_peak){control->seen, control->mean_size};
    bool less = control->seen < 0.65 * peak->share && control->seen < 0.65 * wanted;
    if (!less || peak->share < wanted / 4 || control->size < 1.2 * peak->size)
        return;
    control->size = control->mean_size = peak->size / 2;
    control->seen = 0;
    *peak = (struct pressure_peak){0};
}

/* As long as nobody waits, all of the memory is gone through within the ramp. */
static double search(const struct pressure_control *control, double wanted)
{
    double ramp = (double) control->goal.ramp_ns / SECOND;

    return control->seen < wanted / 4 ? 1 / (ramp < 10 ? 10 : ramp) : -1;
}

static void step_stall(struct pressure_control *control, const struct pressure_reading *now,
                       double elapsed)
{
    const struct pressure_goal *goal = &control->goal;
    double wanted = pressure_control_setpoint(control, now->at_ns);
    double share = (now->count - control->last.count) / elapsed, pace, least;

    control->wanted = clamp(control->wanted + (wanted - share) * elapsed, -0.5 * goal->target,
                            0.5 * goal->target);
    smooth(&control->rate, wanted - share, elapsed, TAU);
    smooth(&control->seen, share, elapsed, SEEN_TAU);
    smooth(&control->mean_size, control->size, elapsed, SIZE_TAU);
    pace = clamp(KI * control->wanted + KP * control->rate, -1, MOST_PACE);
    least = search(control, wanted);
    control->size += (double) goal->most_bytes * elapsed * (pace > least ? pace : least);
    leave_the_far_side(control, wanted);
}

/*
 * Locked memory must leave the others a little that the kernel can take from them, else it finds
 * nothing and kills. What it swaps out makes room for more.
 */
static double safe_size(const struct pressure_control *control, const struct pressure_reading *now)
{
    double reserve = fmin(SHARE_LEFT * (double) control->goal.limit_bytes, MOST_LEFT);
    double safe = (double) now->held_bytes + (double) now->free_bytes - reserve;

    return control->goal.limit_bytes == INT64_MAX || control->size < safe ? control->size : safe;
}

struct pressure_order pressure_control_step(struct pressure_control *control,
                                            const struct pressure_reading *now)
{
    double elapsed = (double) (now->at_ns - control->last.at_ns) / SECOND;
    int64_t touch = 0;

    if (control->goal.law == PRESSURE_LEVEL)
        step_level(control, now);
    else if (control->goal.law == PRESSURE_FLOW)
        touch = step_flow(control, now, elapsed);
    else if (control->goal.law == PRESSURE_EVICT)
        touch = step_evict(control, now, elapsed);
    else if (elapsed > 0)
        step_stall(control, now, elapsed);
    if (!pressure_swaps(control->goal.law))
        control->size = safe_size(control, now);
    control->size = clamp(control->size, 0, (double) control->goal.most_bytes);
    control->last = *now;
    return (struct pressure_order){.size_bytes = (int64_t) control->size, .touch_bytes = touch};
}

bool pressure_holds(const struct pressure_goal *goal, double tolerance, double value)
{
    bool level = pressure_is_amount(goal->law);
    double whole = level ? goal->target - goal->base : goal->target;

    return value >= goal->target - tolerance * whole && (level || value <= 2 * goal->target);
}
