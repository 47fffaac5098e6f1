/* SPDX-License-Identifier: MIT */
/* The two times that are compared with each other: before the faults, and once all is back. */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_WINDOWS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_WINDOWS_H

#include "orchestrator/record/record.h"

/* Client's clock. */
struct windows {
    int64_t before_from_ns, before_to_ns; /* the baseline */
    int64_t after_from_ns, after_to_ns;   /* the end of the load, since every member was back */
};

/* `most_ms`: of the second one. Returns why the run does not have both, or NULL. */
const char *windows_find(const struct record *record, int64_t most_ms, struct windows *ret_windows);

#endif
