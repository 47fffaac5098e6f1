/* SPDX-License-Identifier: MIT */
/* The workload drops a start that is this late; the evaluation places dropped starts by it. */
#ifndef ORDEAL_LIB_DATA_LATE_STARTS_H
#define ORDEAL_LIB_DATA_LATE_STARTS_H

enum { SCHEDULE_LATE_MS = 1000 };

#endif
