/* SPDX-License-Identifier: MIT */
/* What reports say about memory.pressure, from the numbers of its observation. */
#ifndef ORDEAL_FAULTS_PRESSURE_RESULT_H
#define ORDEAL_FAULTS_PRESSURE_RESULT_H

#include "faults/metric.h"

extern const struct fault_metrics pressure_metrics;
extern const struct fault_plot pressure_plots[];

/* With the set point `swapped`: how much more PostgreSQL has in swap than before the fault. */
double pressure_pushed_bytes(const json_t *numbers);

#endif
