/* SPDX-License-Identifier: MIT */
/* The lines of the summary about availability: outage, failover, prediction, brownout. */
#include "lib/data/json.h"
#include "orchestrator/reports/report.h"

static double number(const json_t *value)
{
    return json_is_number(value) ? json_number_value(value) : 0.0;
}

static void write_connections(const struct report *report, struct buffer *text)
{
    const json_t *connections = report_detail(report, "failover-time", "new_connections");
    double established_ms = number(report_detail(report, "failover-time", "established_outage_ms"));
    double outage_ms = number(json_object_get(connections, "outage_ms"));
    double error_ms = number(json_object_get(connections, "resolution_ms"));

    if (json_flag(connections, "headline", false))
        buffer_printf(text,
                      "            that is for new connections; established sessions %.3f s\n",
                      established_ms / 1000);
    else if (!json_flag(connections, "required", true) && outage_ms > established_ms + error_ms)
        buffer_printf(text, "            new connections %.3f s \u00b1 %.3f s (reported only)\n",
                      outage_ms / 1000, error_ms / 1000);
}

static void write_outage(const struct report *report, struct buffer *text)
{
    const json_t *outage = report_detail(report, "failover-time", "outage_ms");
    const json_t *time = report_detail(report, "failover-time", "time_ms");
    const json_t *error = report_detail(report, "failover-time", "resolution_ms");
    const json_t *time_error = report_detail(report, "failover-time", "time_error_ms");
    const json_t *below = report_detail(report, "failover-time", "below_resolution");
    const char *cause = json_string_value(report_detail(report, "failover-time", "endpoint_cause"));

    if (!json_is_number(outage))
        return;
    if (json_is_true(below))
        buffer_printf(text,
                      "  outage    none above the resolution; longest gap between "
                      "acknowledgements %.1f ms, resolution %.1f ms\n",
                      number(outage), number(error));
    else
        buffer_printf(text, "  outage    writes stood still for %.3f s \u00b1 %.3f s\n",
                      number(outage) / 1000.0, number(error) / 1000.0);
    write_connections(report, text);
    if (cause != NULL)
        buffer_printf(text, "            %s\n", cause);
    if (json_is_number(time))
        buffer_printf(text,
                      "  failover  %.3f s \u00b1 %.3f s from the fault to the first write on the "
                      "new timeline\n",
                      number(time) / 1000.0, number(time_error) / 1000.0);
}

static void write_phases(const struct report *report, struct buffer *text)
{
    const json_t *phases = report_detail(report, "failover-time", "phases");
    const char *name;
    json_t *value;
    const char *separator = "            ";

    if (json_object_size(phases) == 0)
        return;
    json_object_foreach((json_t *) (uintptr_t) phases, name, value)
    {
        buffer_printf(text, "%s%s %.0f ms", separator, name, number(value));
        separator = ", ";
    }
    buffer_puts(text, "\n");
}

static void write_brownout(const struct report *report, struct buffer *text)
{
    const json_t *brownout = report_detail(report, "failover-time", "brownout");

    if (brownout == NULL)
        return;
    buffer_printf(text, "  brownout  %s", json_text(brownout, "text", "not measured"));
    if (json_flag(brownout, "ended", false))
        buffer_printf(text,
                      " until 10 s at 90 %% of %.0f writes/s and at most twice a p99 of %.1f ms",
                      number(json_object_get(brownout, "baseline_rate")),
                      number(json_object_get(brownout, "baseline_p99_ms")));
    buffer_puts(text, "\n");
}

static void write_prediction(const struct report *report, struct buffer *text)
{
    const json_t *predicted = report_detail(report, "failover-time", "predicted");
    const json_t *measured = json_object_get(predicted, "measured_ms");
    const json_t *inside = json_object_get(predicted, "inside");
    const json_t *phases = json_object_get(predicted, "phases");

    if (predicted == NULL)
        return;
    buffer_printf(text, "  predicted %.1f to %.1f s (failure: %s); ",
                  number(json_object_get(predicted, "min_ms")) / 1000,
                  number(json_object_get(predicted, "max_ms")) / 1000,
                  json_text(predicted, "failure", "unknown"));
    if (json_is_number(measured))
        buffer_printf(text, "measured %.3f s, %s the window\n", number(measured) / 1000,
                      json_is_true(inside) ? "inside" : "outside");
    else
        buffer_puts(text, json_is_false(inside) ? "writes did not return within the window\n"
                                                : "no return of writes to compare it with\n");
    for (size_t i = 0; i < json_array_size(phases); i++) {
        const json_t *phase = json_array_get(phases, i);
        buffer_printf(text, "%s%s %.1f to %.1f s%s", i == 0 ? "            " : ", ",
                      json_text(phase, "name", "?"),
                      number(json_object_get(phase, "min_ms")) / 1000,
                      number(json_object_get(phase, "max_ms")) / 1000,
                      i + 1 == json_array_size(phases) ? "\n" : "");
    }
}

void report_availability_text(const struct report *report, struct buffer *text)
{
    const char *advice = report_failover_advice(report);

    write_outage(report, text);
    write_phases(report, text);
    write_prediction(report, text);
    if (advice != NULL)
        buffer_printf(text, "  advice    %s\n", advice);
    write_brownout(report, text);
}
