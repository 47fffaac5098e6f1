/* SPDX-License-Identifier: MIT */
#include "lib/data/log_time.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

enum {
    LATEST_START = 24, /* a timestamp further on belongs to the message */
    MINUTE_MS = 60000,
    FARTHEST_ZONE_MINUTES = 14 * 60
};

/* --- one line --------------------------------------------------------------------------------- */

/* In the pattern, 9 stands for a digit, T for a T or a space, and / for a hyphen or a slash. */
static bool matches(const char *text, const char *pattern)
{
    for (; *pattern != '\0'; text++, pattern++)
        if (*pattern == '9' ? !isdigit((unsigned char) *text)
                            : *text != *pattern && (*pattern != 'T' || *text != ' ') &&
                                  (*pattern != '/' || *text != '-'))
            return false;
    return true;
}

static int two_digits(const char *text)
{
    return (text[0] - '0') * 10 + text[1] - '0';
}

static int64_t seconds_of(const char *stamp)
{
    struct tm fields = {.tm_year = two_digits(stamp) * 100 + two_digits(stamp + 2) - 1900,
                        .tm_mon = two_digits(stamp + 5) - 1,
                        .tm_mday = two_digits(stamp + 8),
                        .tm_hour = two_digits(stamp + 11),
                        .tm_min = two_digits(stamp + 14),
                        .tm_sec = two_digits(stamp + 17)};

    return timegm(&fields);
}

static const char *take_fraction(const char *text, struct log_time *time)
{
    if (!matches(text, ".9") && !matches(text, ",9"))
        return text;
    text++;
    for (int64_t weight = 100; isdigit((unsigned char) *text); text++, weight /= 10)
        time->ms += (*text - '0') * weight;
    return text;
}

/* "+01", "-0330" or "+05:30" */
static const char *take_offset(const char *text, struct log_time *time)
{
    const char *end = text + (matches(text + 3, ":99") ? 6 : matches(text + 3, "99") ? 5 : 3);
    int64_t minutes = two_digits(text + 1) * 60 + (end == text + 3 ? 0 : two_digits(end - 2));

    time->ms -= (*text == '-' ? -minutes : minutes) * MINUTE_MS;
    return end;
}

/* An abbreviation such as CET is ambiguous, and stays in the line. */
static const char *take_zone(const char *text, struct log_time *time)
{
    const char *zone = text + (*text == ' ');

    if (*text == 'Z')
        return text + 1;
    if (strncmp(zone, "UTC", 3) == 0 || strncmp(zone, "GMT", 3) == 0)
        return zone + 3;
    if (matches(zone, "+99") || matches(zone, "-99"))
        return take_offset(zone, time);
    time->local = true;
    return text;
}

struct log_time log_time_of(const char *line)
{
    static const char pattern[] = "9999/99/99T99:99:99";
    static const char prompt[] = "backend> "; /* `postgres --single` does not end its line */
    const char *start = line;

    while (matches(start, prompt))
        start += strlen(prompt);
    for (const char *at = start; *at != '\0' && at <= start + LATEST_START; at++) {
        if (!matches(at, pattern))
            continue;
        struct log_time time = {.found = true, .ms = seconds_of(at) * 1000};
        const char *end = take_zone(take_fraction(at + strlen(pattern), &time), &time);
        time.prefix = at == start ? (size_t) (end - line) + (*end == ' ') : 0;
        return time;
    }
    return (struct log_time){0};
}

/* --- time zones ------------------------------------------------------------------------------- */

static size_t count_within(const int64_t *ms, size_t count, int64_t from_ms, int64_t to_ms)
{
    size_t within = 0;

    for (size_t i = 0; i < count; i++)
        within += ms[i] >= from_ms && ms[i] <= to_ms;
    return within;
}

int64_t log_time_zone_ms(const int64_t *local_ms, size_t count, int64_t from_ms, int64_t to_ms)
{
    int64_t best_ms = 0;
    size_t most = 0;

    for (int64_t step = 60; step >= 15; step /= 2) {
        /* 0, +1 h, -1 h, +2 h ... */
        for (int64_t zone = 0; zone <= FARTHEST_ZONE_MINUTES; zone = (zone > 0 ? 0 : step) - zone) {
            int64_t zone_ms = zone * MINUTE_MS;
            size_t within = count_within(local_ms, count, from_ms + zone_ms, to_ms + zone_ms);

            best_ms = within > most ? zone_ms : best_ms;
            most = within > most ? within : most;
        }
    }
    return best_ms;
}
