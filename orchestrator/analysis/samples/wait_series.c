/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/wait_series.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"

enum { MOST_EVENTS = 256, SHOWN_EVENTS = 6, NAME_SIZE = 96 };

struct event_sums {
    const char *name;
    double total, *sessions; /* over all samples, and over those of each interval */
};

struct wait_series {
    struct arena *arena;
    size_t intervals, count;
    size_t *samples, *ends; /* of each interval */
    struct event_sums events[MOST_EVENTS];
};

struct wait_series *wait_series_new(struct arena *scratch, size_t intervals)
{
    struct wait_series *waits = arena_alloc(scratch, sizeof *waits);

    waits->arena = scratch;
    waits->intervals = intervals;
    waits->samples = arena_array(scratch, intervals, sizeof *waits->samples);
    waits->ends = arena_array(scratch, intervals, sizeof *waits->ends);
    return waits;
}

/* NULL when there are too many. */
static struct event_sums *sums_of(struct wait_series *waits, const struct sample_sessions *group)
{
    char name[NAME_SIZE] = "CPU";

    if (group->wait_event_type != NULL) /* the oldest agents sampled only the type */
        snprintf(name, sizeof name, "%s%s%s", group->wait_event_type,
                 group->wait_event != NULL ? ":" : "",
                 group->wait_event != NULL ? group->wait_event : "");
    for (size_t i = 0; i < waits->count; i++)
        if (strcmp(waits->events[i].name, name) == 0)
            return &waits->events[i];
    if (waits->count == MOST_EVENTS)
        return NULL;
    waits->events[waits->count] =
        (struct event_sums){arena_strdup(waits->arena, name), 0,
                            arena_array(waits->arena, waits->intervals, sizeof(double))};
    return &waits->events[waits->count++];
}

/* Ordeal's stresses hold their locks in pg_sleep(), which says nothing about the server. */
void wait_series_add(struct wait_series *waits, const struct sample_views *views, size_t first,
                     size_t end)
{
    if (views->server.recovery)
        return;
    waits->samples[first]++;
    waits->ends[first] = end;
    EACH (group, views->activity) {
        bool counts = text_equals(group->backend_type, "client backend") &&
                      text_equals(group->state, "active") &&
                      !text_equals(group->wait_event, "PgSleep");
        struct event_sums *sums = counts ? sums_of(waits, group) : NULL;

        if (sums != NULL) {
            sums->total += (double) group->sessions.value;
            sums->sessions[first] += (double) group->sessions.value;
        }
    }
}

static int most_first(const void *left, const void *right)
{
    const struct event_sums *a = left, *b = right;

    return a->total > b->total ? -1 : a->total < b->total ? 1 : strcmp(a->name, b->name);
}

static void add_means(const struct wait_series *waits, const struct event_sums *sums,
                      double *values, size_t count)
{
    for (size_t i = 0, last = 0; i < count; i++) {
        last = waits->samples[i] > 0 ? i : last;
        if (waits->samples[i] > 0 || i < waits->ends[last])
            values[i] = (isnan(values[i]) ? 0 : values[i]) +
                        sums->sessions[last] / (double) waits->samples[last];
    }
}

void wait_series_finish(struct wait_series *waits, struct time_grid *grid)
{
    double *values = NULL;

    qsort(waits->events, waits->count, sizeof waits->events[0], most_first);
    for (size_t i = 0; i < waits->count; i++) {
        const char *name = i < SHOWN_EVENTS ? waits->events[i].name : "other";

        if (i <= SHOWN_EVENTS)
            values = time_grid_add(grid, utf8_repair(arena_printf(grid->arena, "wait.%s", name)),
                                   NULL, "sessions");
        add_means(waits, &waits->events[i], values, grid->count);
    }
}
