/* SPDX-License-Identifier: MIT */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/protocol/protocol.h"

const char *fault_cost_text(enum fault_cost cost)
{
    static const char *const texts[] = {[COST_NOTHING] = "no data",
                                        [COST_MEMBER_COPY] = "a node's data",
                                        [COST_APPLICATION_DATA] = "application data",
                                        [COST_ARCHIVE] = "the archive",
                                        [COST_EVERY_COPY] = "all data"};

    return texts[cost];
}

/* The links may lead out of the data directory; one that cannot be resolved, anywhere. */
static void add_data_paths(const char *data, const char *container_data, json_t *paths)
{
    OWNED_ARENA struct arena *arena = arena_new();

    json_array_append_new(paths, json_string(data));
    for (const char *const *link =
             container_server_paths(arena, data, container_data, "{pg_wal,pg_tblspc/*}");
         *link != NULL; link++)
        json_array_append_new(paths, json_string(**link != '\0' ? *link : "/"));
}

void fault_add_paths(unsigned which, const struct fault_context *context, json_t *paths)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data = context->data_directory;

    if ((which & PATHS_ALL) != 0)
        json_array_append_new(paths, json_string("/"));
    if ((which & PATHS_ARCHIVE) != 0 && context->archive != NULL &&
        context->archive->files != NULL) {
        const char *files =
            container_server_path(arena, data, context->container_data, context->archive->files);

        json_array_append_new(paths, json_string(files != NULL ? files : "/"));
    }
    if (data == NULL)
        return;
    if ((which & PATHS_SETTINGS) != 0)
        json_array_append_new(paths, json_sprintf("%s/postgresql.auto.conf", data));
    if ((which & PATHS_SLOTS) != 0)
        json_array_append_new(paths, json_sprintf("%s/pg_replslot", data));
    if ((which & PATHS_DATA) != 0)
        add_data_paths(data, context->container_data, paths);
}

void forecast_add(struct forecast *forecast, const char *format, ...)
{
    char clause[sizeof forecast->text], before[sizeof forecast->text];
    va_list arguments;

    va_start(arguments, format);
    utf8_format(clause, sizeof clause, format, arguments);
    va_end(arguments);
    memcpy(before, forecast->text, sizeof before);
    utf8_print(forecast->text, sizeof forecast->text, "%s%s%s", before,
               before[0] != '\0' ? "; " : "", clause);
}

json_t *forecast_json(const struct forecast *forecast)
{
    return json_pack("{s:o, s:i, s:I, s:b, s:b}", "text", json_lossy_string(forecast->text),
                     "impact", (int) forecast->impact, "preparation_ms",
                     (json_int_t) forecast->preparation_ms, "lacks_swap", forecast->lacks_swap,
                     "risks_oomd", forecast->risks_oomd);
}

struct forecast forecast_from_json(const json_t *json)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_forecast_reply *reply = REPLY_OF(arena, fault_forecast, json);

    if (reply == NULL)
        return (struct forecast){0};
    struct forecast forecast = {.impact = (unsigned) reply->impact,
                                .preparation_ms = reply->preparation_ms,
                                .lacks_swap = reply->lacks_swap,
                                .risks_oomd = reply->risks_oomd};
    utf8_print(forecast.text, sizeof forecast.text, "%s", reply->text);
    return forecast;
}
