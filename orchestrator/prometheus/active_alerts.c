/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/active_alerts.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"

/*
 * Unlike /api/v1/alerts, a query selects on the server, and tells the server's time. In
 * VictoriaMetrics, timestamp() alone keeps an alert for five minutes after its end.
 */
const char *active_alerts_query(struct arena *arena, const char *selector)
{
    return arena_printf(arena, "time() - timestamp(ALERTS%s) and ALERTS%s", selector, selector);
}

static const json_t *other_labels(struct arena *arena, const json_t *metric)
{
    json_t *labels = json_own(arena, json_deep_copy(metric));

    json_object_del(labels, "alertname");
    json_object_del(labels, "alertstate");
    return labels;
}

enum status active_alerts_read(struct arena *arena, const json_t *data,
                               struct active_alerts *ret_alerts, struct error *err)
{
    enum { AGE_MAX_S = 3600 };
    const json_t *vector = json_object_get(data, "result");

    *ret_alerts = (struct active_alerts){0};
    if (!json_is_array(vector))
        return error_set(err, STATUS_PROTOCOL, "the response has no result");
    if (json_array_size(vector) > ACTIVE_ALERTS_MAX)
        return error_set(err, STATUS_PROTOCOL,
                         "it has %zu active alerts; prometheus.labels must select at most %d",
                         json_array_size(vector), ACTIVE_ALERTS_MAX);
    for (size_t i = 0; i < json_array_size(vector); i++) {
        const json_t *metric = json_object_get(json_array_get(vector, i), "metric");
        const char *age = json_string_value(
            json_array_get(json_object_get(json_array_get(vector, i), "value"), 1));

        if (age == NULL || json_text(metric, "alertname", NULL) == NULL)
            return error_set(err, STATUS_PROTOCOL, "a series of the response is not an alert");
        LIST_ADD(arena, *ret_alerts, arena_strdup(arena, json_text(metric, "alertname", "")),
                 other_labels(arena, metric),
                 strcmp(json_text(metric, "alertstate", ""), "firing") == 0,
                 (int64_t) (1000 * fmin(fmax(strtod(age, NULL), 0), AGE_MAX_S)));
    }
    return STATUS_OK;
}

bool active_alerts_have_rule(const json_t *data, const char *name)
{
    const json_t *groups = json_object_get(data, "groups");

    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *rules = json_object_get(json_array_get(groups, i), "rules");

        for (size_t j = 0; j < json_array_size(rules); j++)
            if ((name[0] == '\0' ||
                 strcmp(json_text(json_array_get(rules, j), "name", ""), name) == 0) &&
                strcmp(json_text(json_array_get(rules, j), "type", ""), "alerting") == 0)
                return true;
    }
    return false;
}
