/* SPDX-License-Identifier: MIT */
/* tier: full */
/* A standby whose startup process is frozen still answers queries. */
#include "faults/common/local_server.h"
#include "faults/database.h"
#include "lib/base/owned.h"
#include "tests/support/agents/endpoint_rig.h"
#include "tests/support/faults/fault_drive.h"

#define LOCKS "SELECT count(*) FROM pg_locks WHERE mode = 'AccessExclusiveLock'"

static const char *ask(PGconn *connection, const char *sql)
{
    static char text[256];

    ck_assert_int_eq(pg_query_text(connection, sql, deadline_in_ms(5000), text, sizeof text, NULL),
                     STATUS_OK);
    return text;
}

/* A replayed lock stands in for the short internal ones, which one stop in a hundred meets. */
START_TEST(the_startup_process_is_not_left_with_a_lock_that_queries_need)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault *fault = fault_find("process.freeze");
    const struct fault_peer peer = {.name = "n2", .address = "127.0.0.1"};
    const struct fault_database database = {.port = RIG_STANDBY_PORT, .superuser.user = "postgres"};
    struct fault_context context = {.node = "n2",
                                    .uid = "test-replay",
                                    .deadline_ns = deadline_in_ms(30000),
                                    .data_directory = "",
                                    .database = &database,
                                    .peer_count = 1,
                                    .peers = &peer};
    OWNED_PG PGconn *primary = throwaway_connect(&load_rig_server);
    OWNED_PG PGconn *standby = NULL;

    ck_assert_int_eq(local_server_open(&context, &standby, NULL), STATUS_OK);
    context.data_directory = arena_strdup(arena, ask(standby, "SHOW data_directory"));
    OWNED_JSON json_t *record = drive_prepare(
        fault, &context,
        _i == 0 ? "{'process': 'startup'}" : "{'process': 'startup', 'method': 'cgroup'}");
    PQclear(PQexec(primary, "BEGIN; LOCK pg_stat_wal_receiver; SELECT pg_switch_wal()"));
    await(strcmp(ask(standby, LOCKS), "0") != 0, 10000);
    ck_assert(PQsendQuery(primary, "SELECT pg_sleep(0.5); COMMIT"));
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    bool locked = strcmp(ask(standby, LOCKS), "0") != 0;
    drive_undo(fault, &context, record);
    drive_done();
    ck_assert(!locked);
}
END_TEST

static void add(TCase *cases)
{
    tcase_add_loop_test(cases, the_startup_process_is_not_left_with_a_lock_that_queries_need, 0, 2);
}

int main(void)
{
    return endpoint_rig_main("frozen replay", add);
}
