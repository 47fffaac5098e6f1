/* SPDX-License-Identifier: MIT */
/*
 * A new section of the log begins shortly before each step begins or ends. Each gets its share of
 * the room, and keeps its first few messages of each kind. All lines of a fixed period would not
 * do: logged statements would fill the room before a failover has begun.
 */
#include "agents/logs/middle.h"

#include <ctype.h>
#include <stdcountof.h>
#include <string.h>
#include <time.h>

#include "agents/core/step_times.h"
#include "lib/data/log_time.h"

enum { LEAD_MS = 5000, EACH_KIND = 10, COMPARED_BYTES = 200 };

/* FNV-1a of the letters before any SQL or values, without those of hexadecimal numbers. */
static size_t kind_of(const char *text)
{
    static const char *const labels[] = {"statement: ", "STATEMENT: ", "duration: ", "execute ",
                                         "arameters: "};
    const char *end = text + strcspn(text, "'");
    uint32_t hash = 0x811C9DC5;

    for (size_t i = 0; i < countof(labels); i++) {
        const char *label = strstr(text, labels[i]);

        if (label != NULL && label < end)
            end = label + strlen(labels[i]);
    }
    for (; text < end; text++)
        if (isalpha((unsigned char) *text) && !isxdigit((unsigned char) *text))
            hash = (hash ^ (unsigned char) *text) * 0x01000193;
    return (hash ^ hash >> 16) % MIDDLE_KINDS;
}

/* A time without an offset is taken to be in the node's time zone. */
static int64_t wall_ms_of(struct log_time time)
{
    time_t seconds = time.ms / 1000;
    struct tm local;

    return time.local && localtime_r(&seconds, &local) != NULL ? time.ms - local.tm_gmtoff * 1000
                                                               : time.ms;
}

static bool is_wanted(struct log_middle *middle, const char *text, int64_t wall_ms)
{
    const struct step_times *times = step_times();
    size_t count = times->count;

    while (middle->section < count && wall_ms >= times->wall_ms[middle->section] - LEAD_MS) {
        middle->section++;
        middle->section_start = middle->text.length;
        memset(middle->seen, 0, sizeof middle->seen);
    }
    size_t later = middle->section < count ? count - middle->section : 0;
    size_t share = (MIDDLE_BYTES - middle->section_start) / (later + 1);
    uint8_t *seen = &middle->seen[kind_of(text)];
    if (*seen == EACH_KIND || middle->text.length - middle->section_start >= share)
        return false;
    ++*seen;
    return true;
}

/* A line that continues a message goes with it: alone, it could hold a secret without its key. */
bool log_middle_take(struct log_middle *middle, const char *line, size_t length)
{
    char start[COMPARED_BYTES + 1] = "";

    memcpy(start, line, length < COMPARED_BYTES ? length : COMPARED_BYTES);
    struct log_time time = log_time_of(start);
    bool note = strncmp(start, "[ordeal] ", strlen("[ordeal] ")) == 0;
    if (!note && time.found && start[0] != '\t')
        middle->keeping = is_wanted(middle, start, wall_ms_of(time));
    bool fits = middle->text.length + length <= MIDDLE_BYTES;
    middle->keeping = middle->keeping && fits;
    if (!middle->keeping && !(note && fits))
        return false;
    buffer_append(&middle->text, line, length);
    return true;
}
