/* SPDX-License-Identifier: MIT */
#include "tests/support/runs/run_user_load.h"

static json_t *count_json(struct run_user_traffic traffic, int64_t count)
{
    return traffic.rate < 0 ? json_null() : json_integer(count);
}

static void add_status(struct run_builder *run, struct run_user_traffic traffic, int64_t at_ms,
                       int64_t transactions)
{
    bool failed = at_ms > traffic.from_ms;

    run_event_in_time(
        run, at_ms, "user-load.status",
        json_pack("{s:s, s:s, s:I, s:o, s:o, s:o, s:f, s:f, s:i, s:i, s:s?}", "load", "shop",
                  "node", "c1", "at_ns", (json_int_t) run_client_ns(at_ms), "transactions",
                  count_json(traffic, transactions), "errors", count_json(traffic, 0), "aborts",
                  count_json(traffic, failed ? 4 : 0), "timed", (double) transactions,
                  "latency_sum_ms", 2.0 * (double) transactions, "starts", 1 + failed,
                  "failed_exits", (int) failed, "last_error", failed ? "backend died" : NULL));
}

static json_t *load_json(struct run_user_traffic traffic)
{
    if (traffic.rate < 0)
        return json_pack("{s:s, s:[s]}", "name", "shop", "command", "/opt/shop");
    return json_pack("{s:s, s:{s:[{s:s, s:s, s:i}], s:i, s:i, s:f, s:s, s:b, s:[]}}", "name",
                     "shop", "pgbench", "scripts", "name", "a.sql", "sql", "SELECT 1", "weight", 1,
                     "clients", 4, "threads", 1, "rate", 0.0, "protocol", "simple", "connect", 0,
                     "variables");
}

void run_add_user_load(struct run_builder *run, struct run_user_traffic traffic)
{
    int64_t transactions = 0;

    json_object_set_new(run_scenario(run), "loads", json_pack("[o]", load_json(traffic)));
    run_event_in_time(run, 1000, "user-load.start",
                      json_pack("{s:s, s:s, s:s, s:n, s:s}", "load", "shop", "node", "c1",
                                "program", "/usr/bin/pgbench", "version", "account", "nobody"));
    for (int64_t at_ms = 1000; at_ms <= RUN_END_MS; at_ms += 1000) {
        if (traffic.rate > 0 && at_ms > 1000 &&
            (at_ms <= traffic.from_ms || at_ms > traffic.until_ms))
            transactions += traffic.rate;
        add_status(run, traffic, at_ms, transactions);
    }
    run_event_in_time(
        run, RUN_END_MS, "user-load.end",
        json_pack("{s:s, s:s, s:s?}", "load", "shop", "node", "c1", "problem", traffic.problem));
}
