/* SPDX-License-Identifier: MIT */
/* The result of postgres.connect-storm in one sentence. */
#ifndef ORDEAL_FAULTS_CONNECTIONS_STORM_SUMMARY_H
#define ORDEAL_FAULTS_CONNECTIONS_STORM_SUMMARY_H

#include "faults/metric.h"

void storm_summarize(struct fault_outcome *outcome);

#endif
