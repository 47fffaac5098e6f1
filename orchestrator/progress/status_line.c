/* SPDX-License-Identifier: MIT */
#include "orchestrator/progress/status_line.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"

enum { GAP = 2, SHORTEST_NAME = 10 };

static void write_time(int64_t seconds, struct buffer *text)
{
    if (seconds >= 3600)
        buffer_printf(text, "%" PRId64 ":%02" PRId64, seconds / 3600, seconds / 60 % 60);
    else
        buffer_printf(text, "%" PRId64, seconds / 60);
    buffer_printf(text, ":%02" PRId64, seconds % 60);
}

static void write_times(const struct status_line *status, struct buffer *text)
{
    int64_t elapsed_s = status->elapsed_ms / 1000, expected_s = (status->expected_ms + 999) / 1000;

    write_time(elapsed_s, text);
    if (expected_s == 0)
        return;
    buffer_puts(text, elapsed_s > expected_s ? ", over the expected " : " of about ");
    write_time(expected_s, text);
}

static void write_writes(const struct writes *writes, struct buffer *text)
{
    switch (writes->state) {
    case WRITES_NO_WORKLOAD:
        break;
    case WRITES_UNKNOWN:
        buffer_puts(text, "  write rate unknown");
        break;
    case WRITES_AWAITED:
        buffer_puts(text, "  no write acknowledged yet");
        break;
    case WRITES_UNAVAILABLE:
        buffer_printf(text, "  writes unavailable for %" PRId64 " s",
                      writes->unavailable_ms / 1000);
        break;
    case WRITES_AVAILABLE:
        buffer_printf(text, "  %.0f commits/s", writes->rate);
        break;
    }
}

/* One column a byte. A name that is cut ends in "...". */
static void write_name(const char *name, size_t columns, struct buffer *line)
{
    size_t kept = strlen(name) > columns ? columns - strlen("...") : columns;

    for (size_t i = 0; i < kept; i++)
        buffer_append(line, name[i] >= ' ' && name[i] <= '~' ? &name[i] : "?", 1);
    buffer_printf(line, "%s%*s", kept < columns ? "..." : "", GAP, "");
}

/* The columns that a name keeps; what it gives up is taken off `excess`. */
static size_t shorten(const char *name, size_t *excess)
{
    size_t length = strlen(name);
    size_t spare = length > SHORTEST_NAME ? length - SHORTEST_NAME : 0;
    size_t cut = spare < *excess ? spare : *excess;

    *excess -= cut;
    return length - cut;
}

/* A figure that is cut would read as another figure, so whole fields are dropped from the end. */
static size_t fitting_length(const char *text, size_t width)
{
    if (strlen(text) <= width)
        return strlen(text);
    for (size_t end = width; end > 0; end--)
        if (strncmp(text + end, "  ", GAP) == 0)
            return end;
    return width;
}

void status_line_write(const struct status_line *status, size_t width, struct buffer *line)
{
    OWNED_BUFFER struct buffer figures = BUFFER(1024), whole = BUFFER(4096);

    write_times(status, &figures);
    write_writes(&status->writes, &figures);
    size_t length = strlen(status->run) + GAP + strlen(status->activity) + GAP + figures.length;
    size_t excess = length > width ? length - width : 0;
    write_name(status->run, shorten(status->run, &excess), &whole);
    write_name(status->activity, shorten(status->activity, &excess), &whole);
    buffer_puts(&whole, buffer_text(&figures));
    buffer_append(line, buffer_text(&whole), fitting_length(buffer_text(&whole), width));
}
