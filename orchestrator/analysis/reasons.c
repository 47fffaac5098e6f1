/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/reasons.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/utf8.h"

void reasons_add(struct reasons *reasons, const char *format, ...)
{
    char text[320];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    if (reasons->count < REASONS_KEPT)
        reasons->texts[reasons->count] = arena_strdup(reasons->arena, text);
    reasons->count++;
}

const char *reasons_text(const struct reasons *reasons)
{
    enum { SHOWN = 3 };
    const char *text = "";

    for (size_t i = 0; i < reasons->count && i < SHOWN; i++)
        text = arena_printf(reasons->arena, "%s%s%s", text, i == 0 ? "" : "; ", reasons->texts[i]);
    if (reasons->count > SHOWN)
        text = arena_printf(reasons->arena, "%s and %zu more", text, reasons->count - SHOWN);
    return text;
}

const char *reasons_between(struct arena *arena, struct interval ns)
{
    return arena_printf(arena, "between %.3f s and %.3f s", ns.low / NS_PER_SECOND,
                        ns.high / NS_PER_SECOND);
}

const char *reasons_busy_host(struct arena *arena, int64_t stalled_ns)
{
    if (stalled_ns == 0)
        return "";
    return arena_printf(arena,
                        " (the client host was busy, and the load stalled for %" PRId64
                        " ms: repeat the run with more CPU for the client node)",
                        stalled_ns / NS_PER_MS);
}
