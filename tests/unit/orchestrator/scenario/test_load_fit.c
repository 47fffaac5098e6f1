/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Only a slow server changes the probes and the workload, and only toward less load. */
#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/load_fit.h"
#include "tests/support/suite.h"

START_TEST(a_slow_cpu_makes_a_connection_cost_more_than_its_login)
{
    ck_assert_int_eq(load_fit_login_ms(113, 2100), 620);
    ck_assert_int_eq(load_fit_login_ms(48, 600), 320); /* the default probes saturate it */
    ck_assert_int_eq(load_fit_login_ms(1000, 2100), 1000);
    ck_assert_int_eq(load_fit_login_ms(15, 250), 15);
}
END_TEST

START_TEST(probes_follow_the_login_time)
{
    OWNED_JSON json_t *probes = json_pack("{s:i, s:i, s:i}", "interval_ms", 20, "connections", 8,
                                          "direct_interval_ms", 5000);

    ck_assert(!load_fit_probes(probes, 200));
    ck_assert_int_eq(load_fit_timeout_ms(200), 1000);
    ck_assert(load_fit_probes(probes, 1000));
    ck_assert_int_eq(load_fit_timeout_ms(1000), 5000);
    ck_assert_int_eq(json_number(probes, "interval_ms", 0), 2000);
    ck_assert_int_eq(json_number(probes, "direct_interval_ms", 0), 5000);
    ck_assert_int_eq(json_number(probes, "connections", 0), 2);
}
END_TEST

START_TEST(the_workload_follows_the_statement_time)
{
    const double rates[][2] = {{300, 1}, {0, 1}, {0.5, 0.5}};

    for (size_t i = 0; i < 3; i++) {
        OWNED_JSON json_t *workload = json_pack("{s:i, s:f}", "clients", 8, "rate", rates[i][0]);

        ck_assert(!load_fit_workload(workload, 250, 1));
        ck_assert(load_fit_workload(workload, 2500, 3));
        ck_assert_double_eq(json_number_value(json_object_get(workload, "rate")), rates[i][1]);
        ck_assert_int_eq(json_number(workload, "clients", 0), 3);
    }
}
END_TEST

TEST_MAIN("load fit", 10, NULL, NULL, a_slow_cpu_makes_a_connection_cost_more_than_its_login,
          probes_follow_the_login_time, the_workload_follows_the_statement_time)
