/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/query.h"

#include <libgen.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/units.h"
#include "lib/data/json.h"

enum { INTERVAL_MS = 1000, NO_ANSWER_FOR_MS = 15000, MINUTE_MS = 60000, HOUR_MS = 3600000 };
enum { QUERY_BYTES_MAX = 2000 }; /* three times as many in a URL, of which proxies take 8 KiB */

#define KEY(key, kind, member, ...)                                                                \
    {                                                                                              \
        .name = key, .type = kind, .offset = offsetof(struct prometheus_query, member),            \
        __VA_ARGS__                                                                                \
    }

const struct yaml_field prometheus_query_fields[] = {
    KEY("url", YAML_TEXT, url, .required = true),
    KEY("query", YAML_TEXT, query, .required = true),
    KEY("token-file", YAML_TEXT, token_file),
    KEY("user", YAML_TEXT, user),
    KEY("password-file", YAML_TEXT, password_file),
    KEY("ca", YAML_TEXT, ca),
    KEY("interval", YAML_DURATION, interval_ms, .minimum = 200, .maximum = MINUTE_MS),
    KEY("for", YAML_DURATION, for_ms, .minimum = 0, .maximum = HOUR_MS),
    KEY("no-answer-for", YAML_DURATION, no_answer_for_ms, .minimum = 1000, .maximum = HOUR_MS),
    {.type = YAML_END},
};

/* ---- reading ---- */

/* No message quotes the URL, which may hold a password. */
static const char *url_problem(const char *url)
{
    const char *host = strstr(url, "://");

    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return "must begin with http:// or https://";
    if (strchr(url, '@') != NULL)
        return "must not hold credentials; use user and password-file, or token-file";
    if (strchr("/:", host[3]) != NULL)
        return "has no host";
    if (strpbrk(url, "?# \t\r\n") != NULL || strstr(url, "/api/v1/query") != NULL)
        return "must be the server's base URL, such as http://prometheus:9090";
    return NULL;
}

static const char *read_url(const struct yaml_node *mapping, const char *url,
                            struct yaml_errors *errors)
{
    const char *problem = url_problem(url);
    size_t length = strlen(url);

    if (problem != NULL)
        yaml_complain(errors, yaml_get(mapping, "url"), "url %s", problem);
    while (length > 0 && url[length - 1] == '/')
        length--;
    return arena_strndup(errors->arena, url, length);
}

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

static const char *absolute_path(struct arena *arena, const char *file, const char *path)
{
    if (path == NULL || path[0] == '/')
        return path;
    OWNED_MEMORY char *here = getcwd(NULL, 0);
    const char *directory = dirname(arena_strdup(arena, file));

    if (directory[0] != '/' && here != NULL)
        directory = arena_printf(arena, "%s/%s", here, directory);
    return path_normalized(arena, arena_printf(arena, "%s/%s", directory, path));
}

static void check_together(const struct prometheus_query *query, const struct yaml_node *mapping,
                           struct yaml_errors *errors)
{
    if ((query->user == NULL) != (query->password_file == NULL))
        yaml_complain(errors, mapping, "give both user and password-file, or neither");
    if (query->user != NULL && query->token_file != NULL)
        yaml_complain(errors, mapping, "give either token-file, or user and password-file");
    if (query->ca != NULL && query->url != NULL && strncmp(query->url, "http://", 7) == 0)
        yaml_complain(errors, yaml_get(mapping, "ca"), "ca needs a url that begins with https://");
    if (query->no_answer_for_ms < 2 * query->interval_ms)
        yaml_complain(errors, mapping, "no-answer-for must be at least twice the interval");
}

struct prometheus_query prometheus_query_read(const struct yaml_node *mapping, const char *file,
                                              struct yaml_errors *errors)
{
    struct prometheus_query query = {.interval_ms = INTERVAL_MS};

    yaml_read(mapping, prometheus_query_fields, &query, errors);
    if (query.no_answer_for_ms == 0)
        query.no_answer_for_ms =
            3 * query.interval_ms > NO_ANSWER_FOR_MS ? 3 * query.interval_ms : NO_ANSWER_FOR_MS;
    if (query.url != NULL)
        query.url = read_url(mapping, query.url, errors);
    if (query.query != NULL)
        query.query = read_promql(mapping, query.query, errors);
    query.token_file = absolute_path(errors->arena, file, query.token_file);
    query.password_file = absolute_path(errors->arena, file, query.password_file);
    query.ca = absolute_path(errors->arena, file, query.ca);
    check_together(&query, mapping, errors);
    return query;
}

/* ---- writing ---- */

json_t *prometheus_query_json(const struct prometheus_query *query)
{
    return json_pack("{s:s, s:s, s:s*, s:s*, s:s*, s:s*, s:I, s:I, s:I}", "url", query->url,
                     "query", query->query, "token-file", query->token_file, "user", query->user,
                     "password-file", query->password_file, "ca", query->ca, "interval",
                     (json_int_t) query->interval_ms, "for", (json_int_t) query->for_ms,
                     "no-answer-for", (json_int_t) query->no_answer_for_ms);
}

json_t *prometheus_query_file(const json_t *recorded)
{
    json_t *file = json_deep_copy(recorded);

    for (const struct yaml_field *key = prometheus_query_fields; key->type != YAML_END; key++)
        if (key->type == YAML_DURATION)
            json_object_set_new(
                file, key->name,
                json_sprintf("%lldms", (long long) json_number(recorded, key->name, 0)));
    return file;
}

void prometheus_query_text(const struct prometheus_query *query, struct buffer *text)
{
    char words[32];

    buffer_printf(text, "when %s fires", query->query);
    if (query->for_ms > 0)
        buffer_printf(text, " for %s", units_duration_text(query->for_ms, words, sizeof words));
    buffer_printf(text, ", or Prometheus at %s gives no answer for %s", query->url,
                  units_duration_text(query->no_answer_for_ms, words, sizeof words));
}
