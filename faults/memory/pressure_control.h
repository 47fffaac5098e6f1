/* SPDX-License-Identifier: MIT */
/*
 * The control law of memory.pressure: what the kernel has counted so far goes in, what the fault's
 * process does next comes out. It knows neither kernel nor clock, so that it can be tried on a
 * simulated group.
 *
 *     pressure_control_start(&control, &goal, &first);
 *     every 10 ms:  order = pressure_control_step(&control, &reading);
 */
#ifndef ORDEAL_FAULTS_PRESSURE_CONTROL_H
#define ORDEAL_FAULTS_PRESSURE_CONTROL_H

#include <stdint.h>

enum pressure_law {
    PRESSURE_LEVEL, /* bytes in use: more memory is taken until they are */
    PRESSURE_FLOW,  /* bytes a second that come back from swap: swapped memory is touched */
    PRESSURE_EVICT, /* bytes of the server in swap: swappable memory is taken and kept in use */
    PRESSURE_STALL  /* share of the time in which tasks wait for memory: memory is taken */
};

struct pressure_goal {
    enum pressure_law law;
    double target;       /* bytes, bytes a second, or 0 to 1 */
    double base;         /* the same quantity without the fault: where the ramp begins */
    int64_t ramp_ns;     /* from the base to the target, evenly */
    int64_t room_bytes;  /* what can be taken before anybody is squeezed */
    int64_t most_bytes;  /* never more than this */
    int64_t limit_bytes; /* of the group; INT64_MAX: none */
};

/* FLOW and STALL count from any beginning: bytes that came back, seconds of waiting. */
struct pressure_reading {
    int64_t at_ns;
    double count;
    int64_t held_bytes;      /* by the process */
    int64_t touched_bytes;   /* FLOW: by the process, so far */
    int64_t free_bytes;      /* LEVEL, STALL: up to the limit, if all page cache were dropped */
    int64_t swap_full_bytes; /* EVICT: if the process held this much, swap could be full */
};

struct pressure_order {
    int64_t size_bytes;  /* of the memory that the process is to hold */
    int64_t touch_bytes; /* FLOW, EVICT: of it, to be touched now */
};

/* STALL: the size with which most was waited so far. */
struct pressure_peak {
    double share, size;
};

struct pressure_control {
    struct pressure_goal goal;
    struct pressure_reading first, last, mark;
    double wanted; /* FLOW: what the count should have grown by; STALL: what is missing of that */
    double rate;   /* STALL: the share that is missing now */
    double seen;   /* STALL: the share over some seconds */
    double mean_size; /* STALL: the size over the same */
    struct pressure_peak peak;
    double size; /* bytes */
};

/* Is its set point an amount of memory, and not the rate of a counter? */
static inline bool pressure_is_amount(enum pressure_law law)
{
    return law == PRESSURE_LEVEL || law == PRESSURE_EVICT;
}

/* Does it need swap? The other laws lock their memory. */
static inline bool pressure_swaps(enum pressure_law law)
{
    return law == PRESSURE_FLOW || law == PRESSURE_EVICT;
}

/*
 * EVICT: the target for a share (0 to 1) of the server's memory that is not in swap yet, as far as
 * the free swap and the ramp allow.
 */
double pressure_evict_target(double share, double swapped_bytes, double swappable_bytes,
                             int64_t free_swap_bytes, int64_t ramp_ms);
void pressure_control_start(struct pressure_control *control, const struct pressure_goal *goal,
                            const struct pressure_reading *first);
struct pressure_order pressure_control_step(struct pressure_control *control,
                                            const struct pressure_reading *now);
/*
 * Is that what was asked for? `tolerance`: of the set point, or of a LEVEL of the way to it. More
 * than twice of a FLOW or STALL is another experiment; a LEVEL may be above by what others take.
 */
bool pressure_holds(const struct pressure_goal *goal, double tolerance, double value);
/* The set point of that moment: on the ramp, or the target. */
double pressure_control_setpoint(const struct pressure_control *control, int64_t at_ns);

#endif
