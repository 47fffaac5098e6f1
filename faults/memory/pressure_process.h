/* SPDX-License-Identifier: MIT */
/*
 * The process of memory.pressure: a loop of 10 ms that reads the kernel's counter, asks the control
 * law, and takes, returns or touches memory.
 */
#ifndef ORDEAL_FAULTS_PRESSURE_PROCESS_H
#define ORDEAL_FAULTS_PRESSURE_PROCESS_H

#include <stdatomic.h>

#include "faults/memory/pressure_control.h"
#include "faults/memory/pressure_gauge.h"

enum { PRESSURE_PERIOD_MS = 10 };

/*
 * With MEASURE_OOM_KILLS there is no set point: memory that is nobody's is taken, evenly over the
 * ramp, until a process was killed.
 */
struct pressure_plan {
    enum pressure_measure measure;
    struct pressure_group group;
    struct pressure_goal goal;
    int64_t log_place; /* of the kernel's log, before the fault */
};

/*
 * What it tells of itself, and notes: once a second, what the kernel's counter was. Whoever
 * observes reads the same counter, and need not wait to see how fast it rises.
 */
enum pressure_number {
    PRESSURE_HELD_BYTES,
    PRESSURE_TURNS,
    PRESSURE_NOTES, /* the first of many: instants and millionths, in turn */
};

/* The oldest note that is at most so old; false when there is none. */
bool pressure_recall(const int64_t *numbers, int64_t now_ns, int64_t longest_ns,
                     struct pressure_reading *ret_note);
/* Goes on until it is killed; returns an exit code when it cannot begin or cannot read. */
int pressure_press(const struct pressure_plan *plan, _Atomic int64_t *numbers);

#endif
