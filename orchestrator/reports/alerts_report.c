/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/alerts_report.h"

#include "lib/base/clock.h"

static bool fired_before(const struct alert *alert)
{
    return alert->before && alert->fired_ns != 0;
}

static bool fired_since(const struct alert *alert)
{
    return !alert->before && alert->fired_ns != 0;
}

struct texts alert_lines(struct arena *arena, const struct result *result)
{
    struct texts lines = {0};

    EACH (response, result->alerts.responses)
        LIST_ADD(arena, lines,
                 arena_printf(arena, "%s on %s: %s", response->fault->fault, response->fault->node,
                              response->text));
    return lines;
}

void text_alerts(const struct text *text, size_t most)
{
    const struct alerts_seen *seen = &text->result->alerts;
    const char *before = alerts_names(seen, fired_before), *since = alerts_names(seen, fired_since);

    if (seen->watch == NULL)
        return;
    if (most > 0)
        text_list(text, "alert", alert_lines(text->arena, text->result), most);
    if (since != NULL)
        text_entry(text, "alerts fired", "%s; that does not prove that anybody was paged", since);
    else if (seen->responses.count == 0)
        text_entry(text, "alerts fired", "%s", seen->silences.count > 0 ? "unknown" : "none");
    if (before != NULL)
        text_entry(text, "firing before", "%s", before);
}

static json_t *moment_json(const struct result *result, int64_t ns)
{
    const struct opt_real ms = result_ms(result, ns);

    return ms.known ? json_real(ms.value) : json_null();
}

json_t *time_to_alert_json(const struct alert_response *response)
{
    return response != NULL && response->outcome == ALERT_FIRED ? ms_json(response->ns)
                                                                : json_null();
}

json_t *alerts_json(const struct result *result)
{
    static const char *const outcomes[] = {[ALERT_NONE] = "no-alert",
                                           [ALERT_FIRED] = "fired",
                                           [ALERT_WAS_PENDING] = "pending",
                                           [ALERT_UNKNOWN] = "unknown"};

    if (result->alerts.watch == NULL)
        return json_null();
    json_t *steps = json_array(), *list = json_array();
    EACH (response, result->alerts.responses)
        json_array_append_new(
            steps,
            json_pack("{s:s, s:s, s:s, s:s?, s:o, s:s}", "step", response->fault->step, "fault",
                      response->fault->fault, "outcome", outcomes[response->outcome], "alert",
                      response->alert != NULL ? response->alert->name : NULL, "time_to_alert_ms",
                      time_to_alert_json(response), "text", response->text));
    EACH (alert, result->alerts.list)
        json_array_append_new(list, json_pack("{s:s, s:s, s:b, s:o, s:o, s:o}", "name", alert->name,
                                              "labels", alert->labels, "before", alert->before,
                                              "begun_at", moment_json(result, alert->begun_ns),
                                              "fired_at", moment_json(result, alert->fired_ns),
                                              "ended_at", moment_json(result, alert->ended_ns)));
    return json_pack("{s:s, s:s, s:o, s:o}", "url", result->alerts.watch->url, "selector",
                     result->alerts.watch->selector, "steps", steps, "list", list);
}
