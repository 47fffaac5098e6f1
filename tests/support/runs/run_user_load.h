/* SPDX-License-Identifier: MIT */
/* A user load in a built run. */
#ifndef ORDEAL_TESTS_SUPPORT_RUN_USER_LOAD_H
#define ORDEAL_TESTS_SUPPORT_RUN_USER_LOAD_H

#include "tests/support/runs/run_builder.h"

/*
 * pgbench "shop" runs from 1 s to 10 s, and reports each second. Four clients abort at the fault;
 * from `from_ms` to `until_ms` it completes nothing.
 */
struct run_user_traffic {
    int64_t rate; /* at 2 ms each; -1: a command that reports nothing */
    int64_t from_ms, until_ms;
    const char *problem;
};
void run_add_user_load(struct run_builder *run, struct run_user_traffic traffic);

#endif
