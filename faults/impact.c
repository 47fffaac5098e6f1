/* SPDX-License-Identifier: MIT */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/protocol/protocol.h"

void forecast_add(struct forecast *forecast, const char *format, ...)
{
    char clause[sizeof forecast->text];
    size_t length = strlen(forecast->text);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(clause, sizeof clause, format, arguments);
    va_end(arguments);
    snprintf(forecast->text + length, sizeof forecast->text - length, "%s%.400s",
             length > 0 ? "; " : "", clause);
}

json_t *forecast_json(const struct forecast *forecast)
{
    return json_pack("{s:o, s:i, s:I, s:b}", "text", json_lossy_string(forecast->text), "impact",
                     (int) forecast->impact, "preparation_ms",
                     (json_int_t) forecast->preparation_ms, "lacks_swap", forecast->lacks_swap);
}

struct forecast forecast_from_json(const json_t *json)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_forecast_reply *reply = REPLY_OF(arena, fault_forecast, json);

    if (reply == NULL)
        return (struct forecast){0};
    struct forecast forecast = {.impact = (unsigned) reply->impact,
                                .preparation_ms = reply->preparation_ms,
                                .lacks_swap = reply->lacks_swap};
    snprintf(forecast.text, sizeof forecast.text, "%s", reply->text);
    return forecast;
}
