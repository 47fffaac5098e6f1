/* SPDX-License-Identifier: MIT */
#include "lib/base/timestamp.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

bool timestamp_parse(const char *text, int64_t *ret_s)
{
    struct tm at = {0};
    int hours = 0, minutes = 0;
    const char *rest = strptime(text, "%Y-%m-%d", &at);

    if (rest != NULL)
        rest = strptime(rest + (*rest == 'T'), " %H:%M:%S", &at);
    if (rest == NULL)
        return false;
    rest += strspn(rest, ".0123456789");
    rest += *rest == ' ';
    if ((*rest == '+' || *rest == '-') && sscanf(rest + 1, "%2d:%2d", &hours, &minutes) < 2)
        sscanf(rest + 1, "%2d%2d", &hours, &minutes);
    int64_t offset_s = INT64_C(60) * (60 * hours + minutes);
    *ret_s = (int64_t) timegm(&at) - (*rest == '-' ? -offset_s : offset_s);
    return true;
}

const char *timestamp_text(struct arena *arena, int64_t seconds)
{
    struct tm at = {0};
    char text[40] = "";

    gmtime_r(&(time_t){seconds}, &at);
    strftime(text, sizeof text, "%FT%TZ", &at);
    return arena_strdup(arena, text);
}
