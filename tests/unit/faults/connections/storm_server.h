/* SPDX-License-Identifier: MIT */
/*
 * For tests of faults that are clients of PostgreSQL: a server that lets the workload's user in,
 * and the agent of a client node in front of it.
 */
#ifndef ORDEAL_TESTS_UNIT_STORM_SERVER_H
#define ORDEAL_TESTS_UNIT_STORM_SERVER_H

#include <inttypes.h>
#include <stdio.h>

#include "faults/database.h"
#include "lib/base/clock.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"

static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static struct fault_database database = {.port = THROWAWAY_PORT,
                                         .host_count = 1,
                                         .hosts = peers,
                                         .superuser = {.user = "postgres", .database = "postgres"},
                                         .workload = {.user = "load", .database = "postgres"}};
static struct throwaway server;
static struct fault_context context;
static const struct fault *fault;
static PGconn *admin;
static char uid[40];

/* Of all tests of a program: its control group is on the host, where other programs have theirs. */
static __attribute__((constructor)) void name_storm(void)
{
    snprintf(uid, sizeof uid, "test-storm-%" PRIx64, clock_boot_ns());
}

/* The clients of a test that failed go on, and would come to the server of the next one. */
static inline void end_last_storm(void)
{
    json_t *record = drive_prepare(fault, &context, "{}");

    drive_undo(fault, &context, record);
    json_decref(record);
}

static inline void storm_server_start(const char *name)
{
    fault = fault_find(name);
    context = (struct fault_context) {.node = "c1",
                                      .uid = uid,
                                      .deadline_ns = deadline_in_ms(60000),
                                      .database = &database,
                                      .peer_count = 1,
                                      .peers = peers};
    throwaway_start(&server);
    database.version = test_postgres_version();
    end_last_storm();
    admin = throwaway_connect(&server);
    PQclear(PQexec(admin, "CREATE ROLE load LOGIN"));
}

static void teardown(void)
{
    drive_done();
    PQfinish(admin);
    throwaway_stop(&server);
}

#endif
