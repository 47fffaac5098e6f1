/* SPDX-License-Identifier: MIT */
/*
 * More of a built run: an endpoint address, attempts that fail, and a primary that keeps its role.
 *
 *     run_use_address(run);
 *     run_fail(run, &(struct run_failure){.from_ms = 5000, .until_ms = 8000});
 */
#ifndef ORDEAL_TESTS_SUPPORT_RUN_ENDPOINT_H
#define ORDEAL_TESTS_SUPPORT_RUN_ENDPOINT_H

#include "tests/support/runs/run_builder.h"

/* The topology of the run (borrowed, may be changed). */
json_t *run_topology(struct run_builder *run);
/* The endpoint is "proxy:5000". */
void run_use_address(struct run_builder *run);

/* Attempts through the endpoint that were scheduled in [from, until) fail to connect. */
struct run_failure {
    int64_t from_ms, until_ms;
    bool only_new;        /* those of the probe on new connections alone */
    int64_t took_ms;      /* 0: 2 */
    const char *sqlstate; /* NULL: none */
    uint16_t node;        /* that the outcome names */
};
void run_fail(struct run_builder *run, const struct run_failure *failure);
/* Removes the attempts of one client of the endpoint (0: of all) scheduled in [from, until). */
void run_skip(struct run_builder *run, uint32_t client, int64_t from_ms, int64_t until_ms);
/* The endpoint's worker does not run in [from, until), and completes then what was due in it. */
void run_delay(struct run_builder *run, int64_t from_ms, int64_t until_ms);
/* The same, but it never starts what was due. */
void run_stall(struct run_builder *run, int64_t from_ms, int64_t until_ms);
/* The probe on new connections starts an attempt every 50 ms. */
void run_pace_new_probe(struct run_builder *run);
/* In a run with one failover: n1 begins timeline 2 itself, and n2 stays a standby. */
void run_restart_in_place(struct run_builder *run);
/* Samples of the primary n1, one a second: no standby streams in [from, until), else both do. */
void run_standbys_away(struct run_builder *run, int64_t from_ms, int64_t until_ms);

#endif
