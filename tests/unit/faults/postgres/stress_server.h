/* SPDX-License-Identifier: MIT */
/* For tests of faults that work in a schema of their own: on the server of storm_server.h. */
#ifndef ORDEAL_TESTS_UNIT_STRESS_SERVER_H
#define ORDEAL_TESTS_UNIT_STRESS_SERVER_H

#include <check.h>
#include <stdlib.h>

#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "tests/unit/faults/connections/storm_server.h"

enum { WAIT_MS = 15000 };

static inline int ask(const char *sql)
{
    char text[16] = "";
    struct error err = {0};

    if (pg_query_text(admin, sql, deadline_in_ms(WAIT_MS), text, sizeof text, &err) != STATUS_OK)
        ck_abort_msg("%s", err.message);
    return atoi(text);
}

static inline json_t *begin(const char *params)
{
    json_t *record = drive_prepare(fault, &context, params);

    drive_inject(fault, &context, record);
    return record;
}

/* Once it has looked several times. */
static inline void expect_settled(const json_t *record, enum effect effect)
{
    int64_t until_ns = deadline_in_ms(1500), deadline_ns = deadline_in_ms(WAIT_MS);
    struct observation seen = {0};

    do {
        json_decref(seen.numbers);
        ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
    } while (!deadline_passed(until_ns) ||
             (seen.effect != effect && !deadline_passed(deadline_ns)));
    json_decref(seen.numbers);
    drive_expect(fault, &context, record, effect);
}

static inline void expect_nothing_left(const json_t *record)
{
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'ordeal%'"), 0);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_prepared_xacts"), 0);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_stat_activity WHERE usename = 'load'"), 0);
    drive_undo(fault, &context, record);
}

#endif
