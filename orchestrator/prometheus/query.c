/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/query.h"

#include <stddef.h>
#include <string.h>

#include "lib/base/units.h"
#include "lib/data/json.h"

enum { INTERVAL_MS = 1000, NO_ANSWER_FOR_MS = 15000, MINUTE_MS = 60000, HOUR_MS = 3600000 };
enum { QUERY_BYTES_MAX = 2000 }; /* three times as many in a URL, of which proxies take 8 KiB */

#define KEY(key, kind, member, ...)                                                                \
    {.name = key, .type = kind, .offset = offsetof(struct prometheus_query, member), __VA_ARGS__}

const struct yaml_field prometheus_query_fields[] = {
    PROMETHEUS_SERVER_FIELDS(KEY),
    KEY("query", YAML_TEXT, query, .required = true,
        .help = "an instant query, which fires when it returns any series"),
    KEY("interval", YAML_DURATION, interval_ms, .minimum = 200, .maximum = MINUTE_MS,
        .help = "time between requests; default 1s"),
    KEY("for", YAML_DURATION, for_ms, .minimum = 0, .maximum = HOUR_MS,
        .help = "how long the query must fire; default 0"),
    KEY("no-answer-for", YAML_DURATION, no_answer_for_ms, .minimum = 1000, .maximum = HOUR_MS,
        .help = "a longer silence aborts the run; default 15s, or 3 intervals"),
    {.type = YAML_END},
};

/* ---- reading ---- */

static const char *read_promql(const struct yaml_node *mapping, const char *text,
                               struct yaml_errors *errors)
{
    size_t length = strlen(text);

    while (length > 0 && strchr(" \t\r\n", text[length - 1]) != NULL)
        length--;
    if (length == 0 || length > QUERY_BYTES_MAX)
        yaml_complain(errors, yaml_get(mapping, "query"), "query must have 1 to %d bytes",
                      QUERY_BYTES_MAX);
    return arena_strndup(errors->arena, text, length);
}

struct prometheus_query prometheus_query_read(const struct yaml_node *mapping, const char *file,
                                              struct yaml_errors *errors)
{
    struct prometheus_query query = {.interval_ms = INTERVAL_MS};

    yaml_read(mapping, prometheus_query_fields, &query, errors);
    if (query.no_answer_for_ms == 0)
        query.no_answer_for_ms =
            3 * query.interval_ms > NO_ANSWER_FOR_MS ? 3 * query.interval_ms : NO_ANSWER_FOR_MS;
    prometheus_server_read(&query.server, mapping, file, errors);
    if (query.query != NULL)
        query.query = read_promql(mapping, query.query, errors);
    if (query.no_answer_for_ms < 2 * query.interval_ms)
        yaml_complain(errors, mapping, "no-answer-for must be at least twice the interval");
    return query;
}

/* ---- writing ---- */

json_t *prometheus_query_json(const struct prometheus_query *query)
{
    return json_pack("{s:s, s:s, s:s*, s:s*, s:s*, s:s*, s:I, s:I, s:I}", "url", query->server.url,
                     "query", query->query, "token-file", query->server.token_file, "user",
                     query->server.user, "password-file", query->server.password_file, "ca",
                     query->server.ca, "interval", (json_int_t) query->interval_ms, "for",
                     (json_int_t) query->for_ms, "no-answer-for",
                     (json_int_t) query->no_answer_for_ms);
}

void prometheus_query_text(const struct prometheus_query *query, struct buffer *text)
{
    char words[32];

    buffer_printf(text, "when %s fires", query->query);
    if (query->for_ms > 0)
        buffer_printf(text, " for %s", units_duration_text(query->for_ms, words, sizeof words));
    buffer_printf(text, ", or Prometheus at %s gives no answer for %s", query->server.url,
                  units_duration_text(query->no_answer_for_ms, words, sizeof words));
}
