/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/reasons.h"

#include <stdio.h>
#include <string.h>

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
