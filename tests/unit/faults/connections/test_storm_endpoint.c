/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Storms go through the endpoint's address, and stresses past it. */
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>

#include "agents/core/fault_database.h"
#include "faults/connections/storm_process.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/endpoint_rig.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"

#define SESSIONS "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"

static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static const struct fault *fault;
static struct fault_context context;
static struct arena *arena;
static char uid[40];

/* By way of the JSON that a fault's record has. Port 0: the endpoint has no address. */
static void use_endpoint(int port)
{
    struct session session = {.has_database = true,
                              .database = {.version = test_postgres_version(),
                                           .port = THROWAWAY_PORT,
                                           .bin = "",
                                           .superuser = "postgres",
                                           .workload = "app"},
                              .endpoint_count = 1,
                              .endpoint = peers,
                              .endpoint_address = port != 0 ? "127.0.0.1" : NULL,
                              .endpoint_port = port};
    json_t *json = fault_database_json(&session);

    arena = arena_new();
    json_own(arena, json);
    snprintf(uid, sizeof uid, "test-storm-%" PRIx64, clock_boot_ns());
    context = (struct fault_context){.node = "c1",
                                     .uid = uid,
                                     .deadline_ns = deadline_in_ms(60000),
                                     .database = fault_database_read(arena, json),
                                     .peer_count = 1,
                                     .peers = peers};
}

static json_t *inject(const char *name, const char *params)
{
    fault = fault_find(name);
    json_t *record = drive_prepare(fault, &context, params);
    drive_inject(fault, &context, record);
    return record;
}

static void undo(json_t *record)
{
    drive_undo(fault, &context, record);
    json_decref(record);
    drive_done();
    arena_free(arena);
}

static int64_t observed(const json_t *record, const char *name)
{
    struct observation seen = {0};

    ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
    int64_t number = json_number(seen.numbers, name, -1);
    json_decref(seen.numbers);
    return number;
}

static const struct {
    int endpoint, asked; /* 0: none */
    bool routed, pooled;
    int port;
} targets[] = {{RIG_HAPROXY_PORT, 0, true, false, RIG_HAPROXY_PORT},
               {RIG_PGBOUNCER_PORT, 0, true, true, RIG_PGBOUNCER_PORT},
               {RIG_HAPROXY_PORT, RIG_HAPROXY_PORT, true, false, RIG_HAPROXY_PORT},
               {RIG_HAPROXY_PORT, RIG_PGBOUNCER_PORT, false, true, RIG_PGBOUNCER_PORT},
               {RIG_HAPROXY_PORT, THROWAWAY_PORT, false, false, THROWAWAY_PORT},
               {0, 0, false, false, THROWAWAY_PORT}};

START_TEST(the_target_follows_from_endpoint_and_port)
{
    for (size_t i = 0; i < countof(targets); i++) {
        const struct storm_route route = {.tls = "off",
                                          .port = {targets[i].asked, targets[i].asked != 0}};
        use_endpoint(targets[i].endpoint);
        struct storm_target target = storm_target_read(arena, &context, route);
        ck_assert_msg((target.address != NULL) == targets[i].routed &&
                          target.pooled == targets[i].pooled && target.port == targets[i].port,
                      "case %zu", i);
        arena_free(arena);
    }
}
END_TEST

START_TEST(a_storm_goes_where_the_endpoint_leads)
{
    use_endpoint(_i == 0 ? RIG_HAPROXY_PORT : RIG_PGBOUNCER_PORT);
    endpoint_rig_route(RIG_STANDBY_PORT);
    json_t *record = inject("postgres.connect-storm", "{'clients': 2, 'kind': 'hold'}");
    await(observed(record, "elsewhere") >= 4 && observed(record, "admin_logins") >= 1, 10000);
    ck_assert_int_eq(observed(record, "done"), 0);
    endpoint_rig_route(THROWAWAY_PORT);
    endpoint_rig_repool();
    await(observed(record, "open") == 2, 10000);
    ck_assert_int_eq(observed(record, "failed"), 0);
    undo(record);
}
END_TEST

/* The endpoint leads to the standby: only sessions that go past it reach n1. */
START_TEST(a_stress_goes_past_the_endpoint_unless_port_names_it)
{
    bool pooler = _i == 1, named = _i == 2;

    use_endpoint(pooler ? RIG_PGBOUNCER_PORT : RIG_HAPROXY_PORT);
    endpoint_rig_route(RIG_STANDBY_PORT);
    json_t *record = inject("postgres.long-transaction", named ? "{'port': 5000}" : "{}");
    if (named) {
        await(observed(record, "open") == 0 &&
                  deadline_passed(context.deadline_ns - 59 * NS_PER_SECOND),
              10000);
        ck_assert_int_eq(load_rig_number(SESSIONS), 0);
        endpoint_rig_route(THROWAWAY_PORT);
    }
    await(load_rig_number(SESSIONS) > 0, 10000);
    undo(record);
    ck_assert_int_eq(load_rig_number(SESSIONS), 0);
}
END_TEST

static void add(TCase *cases)
{
    tcase_add_test(cases, the_target_follows_from_endpoint_and_port);
    tcase_add_loop_test(cases, a_storm_goes_where_the_endpoint_leads, 0, 2);
    tcase_add_loop_test(cases, a_stress_goes_past_the_endpoint_unless_port_names_it, 0, 3);
}

int main(void)
{
    return endpoint_rig_main("storms through an endpoint address", add);
}
