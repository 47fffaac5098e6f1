/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Responses of the query API, and the metrics of a query. tests/lab/gameday has a real server. */
#include <stdcountof.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/prometheus/active_alerts.h"
#include "orchestrator/prometheus/answer.h"
#include "orchestrator/prometheus/labels.h"
#include "orchestrator/prometheus/metrics.h"
#include "tests/support/suite.h"
#include "topologies/prometheus_server.h"

#define DATA(type, result)                                                                         \
    "{\"status\":\"success\",\"data\":{\"resultType\":\"" type "\",\"result\":" result "}}"
#define WARNED(type, result, warning)                                                              \
    "{\"status\":\"success\",\"warnings\":[\"" warning "\"],\"data\":{\"resultType\":\"" type      \
    "\",\"result\":" result "}}"
#define SERIES "{\"metric\":{\"__name__\":\"up\",\"job\":\"pg\"},\"value\":[1,\"0\"]}"

START_TEST(responses)
{
    static const struct {
        long http_status;
        const char *body;
        enum status status;
        const char *text; /* of what fires, or of the error; NULL: nothing fires */
    } rows[] = {
        {200, DATA("vector", "[]"), STATUS_OK, NULL},
        {200, DATA("vector", "[" SERIES "," SERIES "]"), STATUS_OK,
         "up{job=\"pg\"} = 0 (and 1 more)"},
        {200, DATA("vector", "[{\"metric\":{\"pass\":\"a b\",\"to\":\"c\"},\"value\":[1,\"0\"]}]"),
         STATUS_OK, "{pass=\"[redacted]\", to=\"c\"} = 0"},
        {200, DATA("scalar", "[1,\"0\"]"), STATUS_OK, NULL},
        {200, DATA("scalar", "[1,\"1\"]"), STATUS_OK, "the scalar 1"},
        {200, DATA("scalar", "[1,\"NaN\"]"), STATUS_INVALID, "NaN"},
        {200, WARNED("vector", "[]", "store is down"), STATUS_FAILED, "store is down"},
        {200, WARNED("scalar", "[1,\"0\"]", "store is down"), STATUS_FAILED, "store is down"},
        {200, WARNED("vector", "[" SERIES "]", "store is down"), STATUS_OK, "up{"},
        {200, WARNED("vector", "[]", "PromQL info: metric might not be a counter"), STATUS_OK,
         NULL},
        {200, DATA("matrix", "[]"), STATUS_INVALID, "range vector"},
        {200, DATA("vector", "null"), STATUS_PROTOCOL, "no result"},
        {200, "<html>Sign in</html>", STATUS_PROTOCOL, "not one of the Prometheus API"},
        {500, DATA("vector", "[]"), STATUS_PROTOCOL, "HTTP status 500"},
        {401, "Unauthorized", STATUS_REFUSED, "denied"},
        {503, "{\"status\":\"error\",\"errorType\":\"timeout\",\"error\":\"too slow\"}",
         STATUS_FAILED, "timeout: too slow"},
    };

    for (size_t i = 0; i < countof(rows); i++) {
        struct prometheus_answer answer;
        struct error err = {0};
        enum status status = prometheus_answer_read(rows[i].http_status, rows[i].body,
                                                    strlen(rows[i].body), &answer, &err);

        ck_assert_msg(status == rows[i].status, "%s", rows[i].body);
        ck_assert(answer.firing == (status == STATUS_OK && rows[i].text != NULL));
        if (rows[i].text != NULL)
            ck_assert_ptr_nonnull(
                strstr(status == STATUS_OK ? answer.text : err.message, rows[i].text));
    }
}
END_TEST

static void expect_metrics(const char *query, const char *metrics)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *found = "";

    for (const char *name; (name = prometheus_next_metric(arena, &query)) != NULL;)
        found = arena_printf(arena, "%s%s ", found, name);
    ck_assert_str_eq(found, metrics);
}

START_TEST(metrics_of_a_query)
{
    expect_metrics("ALERTS{alertstate=\"firing\", team=~\"a}b|c\"}", "ALERTS ");
    expect_metrics("sum by (job) (rate(job:errors[5m:1m] offset 1h)) > bool 1e3", "job:errors ");
    expect_metrics("a / on (x, y) group_left(z) b UNLESS sum(c) without (l) # d", "a b c ");
    expect_metrics("label_replace(up, 'a', \"\\\"b\", `c\\`, '') < Inf", "up ");
}
END_TEST

START_TEST(too_many_alerts_are_refused)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *data = json_pack("{s:[]}", "result");
    struct active_alerts alerts;
    struct error err = {0};

    for (int i = 0; i <= ACTIVE_ALERTS_MAX; i++) {
        ck_assert_int_eq(active_alerts_read(arena, data, &alerts, &err), STATUS_OK);
        json_array_append_new(json_object_get(data, "result"),
                              json_pack("{s:{s:s, s:s, s:s, s:s}, s:[i, s]}", "metric", "z", "1",
                                        "alertname", "A", "alertstate", "firing", "a", "2", "value",
                                        1, "0.25"));
    }
    ck_assert_str_eq(labels_text(arena, alerts.items[0].labels), "a=\"2\", z=\"1\"");
    ck_assert(alerts.items[0].firing && alerts.items[0].age_ms == 250);
    ck_assert_int_eq(active_alerts_read(arena, data, &alerts, &err), STATUS_PROTOCOL);
    ck_assert_ptr_nonnull(strstr(err.message, "501 active alerts"));
}
END_TEST

START_TEST(labels_stay_text_in_the_query)
{
    static const char section[] =
        "{ url: 'http://p', labels: { a: 'x.\"} or up{\\', b: [1, two] } }";
    OWNED_ARENA struct arena *arena = arena_new();
    struct yaml_errors errors = {.arena = arena};
    struct yaml_node *root = NULL;

    OWNED_FD int file = memfd_create("section", 0);
    ck_assert_int_gt(write(file, section, strlen(section)), 0);
    ck_assert_int_eq(
        yaml_load(arena, arena_printf(arena, "/proc/self/fd/%d", file), &root, &errors, NULL),
        STATUS_OK);
    ck_assert_str_eq(topology_prometheus_read(root, "t.yaml", &errors)->selector,
                     "{a=~\"x\\\\.\\\"\\\\} or up\\\\{\\\\\\\\\", b=~\"1|two\"}");
    ck_assert_uint_eq(errors.count, 0);
}
END_TEST

TEST_MAIN("prometheus", 20, NULL, NULL, responses, metrics_of_a_query, too_many_alerts_are_refused,
          labels_stay_text_in_the_query)
