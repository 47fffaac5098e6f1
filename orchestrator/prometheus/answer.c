/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/answer.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "orchestrator/prometheus/labels.h"

enum { HTTP_OK = 200, HTTP_UNAUTHORIZED = 401, HTTP_FORBIDDEN = 403 };

/* A sample is [TIME, "VALUE"]. */
static const char *value_of(const json_t *sample)
{
    const char *value = json_string_value(json_array_get(sample, 1));

    return value != NULL ? value : "NaN";
}

static const char *series_text(struct arena *arena, const json_t *series)
{
    const json_t *labels = json_object_get(series, "metric");

    return arena_printf(arena, "%s{%s} = %s", json_text(labels, "__name__", ""),
                        labels_text(arena, labels), value_of(json_object_get(series, "value")));
}

static void read_vector(json_t *vector, struct prometheus_answer *answer)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t count = json_array_size(vector);
    char series[341], more[48] = "";

    answer->firing = count > 0;
    if (count == 0)
        return;
    if (count > 1)
        snprintf(more, sizeof more, " (and %zu more)", count - 1);
    utf8_print(series, sizeof series, "%s", series_text(arena, json_array_get(vector, 0)));
    utf8_print(answer->text, sizeof answer->text, "%s%s", series, more);
}

static enum status read_scalar(const json_t *sample, struct prometheus_answer *answer,
                               struct error *err)
{
    double value = strtod(value_of(sample), NULL);

    if (isnan(value))
        return error_set(err, STATUS_INVALID, "the query returned the scalar NaN");
    answer->firing = value != 0;
    snprintf(answer->text, sizeof answer->text, "the scalar %g", value);
    return STATUS_OK;
}

static enum status read_data(json_t *data, struct prometheus_answer *answer, struct error *err)
{
    const char *type = json_text(data, "resultType", "");
    json_t *result = json_object_get(data, "result");

    if (!json_is_array(result))
        return error_set(err, STATUS_PROTOCOL, "the response has no result");
    if (strcmp(type, "scalar") == 0)
        return read_scalar(result, answer, err);
    if (strcmp(type, "vector") == 0) {
        read_vector(result, answer);
        return STATUS_OK;
    }
    error_set(err, STATUS_INVALID, "the query returned a %s, not an instant vector",
              strcmp(type, "matrix") == 0 ? "range vector" : type);
    error_hint(err, "Write it like the expression of an alerting rule, such as "
                    "rate(errors_total[1m]) > 5.");
    return STATUS_INVALID;
}

/*
 * With a store down, Thanos answers with the remaining series and a warning. Prometheus 2 also puts
 * remarks on the style of a query among the warnings.
 */
static enum status check_complete(const json_t *warnings, struct error *err)
{
    static const char remark[] = "PromQL info:";
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *warning = json_string_value(json_array_get(warnings, i));

        if (warning != NULL && strncmp(warning, remark, strlen(remark)) != 0)
            return error_set(err, STATUS_FAILED, "the result may be incomplete: %s",
                             redact_text(arena, warning, NULL));
    }
    return STATUS_OK;
}

/* The body is not quoted: a proxy's error page may repeat the credentials. */
static enum status not_prometheus(long http_status, struct error *err)
{
    if (http_status == HTTP_UNAUTHORIZED || http_status == HTTP_FORBIDDEN) {
        error_set(err, STATUS_REFUSED, "access was denied with HTTP status %ld", http_status);
        error_hint(err, "Check token-file, or user and password-file.");
        return STATUS_REFUSED;
    }
    error_set(err, STATUS_PROTOCOL,
              "the response, with HTTP status %ld, is not one of the Prometheus API", http_status);
    error_hint(err, "Check that url is the server's base URL. Redirects are not followed.");
    return STATUS_PROTOCOL;
}

static enum status check_success(long http_status, const json_t *json, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *outcome = json_text(json, "status", "");
    const char *type = json_text(json, "errorType", NULL);

    if (strcmp(outcome, "error") == 0 && type != NULL)
        return error_set(err, strcmp(type, "bad_data") == 0 ? STATUS_INVALID : STATUS_FAILED,
                         "%.40s: %s", type, redact_text(arena, json_text(json, "error", ""), NULL));
    if (http_status != HTTP_OK || strcmp(outcome, "success") != 0)
        return not_prometheus(http_status, err);
    return STATUS_OK;
}

enum status prometheus_answer_read(long http_status, const char *body, size_t length,
                                   struct prometheus_answer *ret_answer, struct error *err)
{
    OWNED_JSON json_t *json = json_loadb(body, length, 0, NULL);

    *ret_answer = (struct prometheus_answer){0};
    TRY(check_success(http_status, json, err));
    enum status status = read_data(json_object_get(json, "data"), ret_answer, err);
    if (status != STATUS_OK || ret_answer->firing)
        return status;
    return check_complete(json_object_get(json, "warnings"), err);
}

enum status prometheus_data_read(long http_status, const char *body, size_t length,
                                 json_t **ret_data, struct error *err)
{
    OWNED_JSON json_t *json = json_loadb(body, length, 0, NULL);

    TRY(check_success(http_status, json, err));
    TRY(check_complete(json_object_get(json, "warnings"), err));
    *ret_data = json_incref(json_object_get(json, "data"));
    return STATUS_OK;
}
