/* SPDX-License-Identifier: MIT */
/* The result of postgres.multixact in one sentence. */
#ifndef ORDEAL_FAULTS_POSTGRES_MULTIXACT_SUMMARY_H
#define ORDEAL_FAULTS_POSTGRES_MULTIXACT_SUMMARY_H

#include "faults/metric.h"

void multixact_summarize(struct fault_outcome *outcome);

#endif
