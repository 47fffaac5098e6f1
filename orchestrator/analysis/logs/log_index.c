/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/logs/log_index.h"

#include <ctype.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"

enum {
    MOST_ENTRIES = 500 * 1000, /* the agent copies 12 MiB of a log */
    MESSAGE_SLOTS = 1 << 14,
    BURST_LINES = 3,       /* further ones count as repeated */
    BURST_PAUSE_MS = 5000, /* ends a burst */
    DUMP_MS = 2000,        /* ends the report of an OOM kill whose last line is missing */
    SLACK_MS = 2 * 60000,  /* around the run, for a clock whose error is not known */
    ZONE_SAMPLES = 200,
    ENTRY_COST = 24, /* for its time and flags */
    ESCAPE_COST = 6
};

/* Lines with the same hash_of(). Two messages may share a slot, and then seem to be rare. */
struct message {
    uint64_t hash;
    int64_t last_ms;
    size_t burst;
};

/* --- one line --------------------------------------------------------------------------------- */

/* FNV-1a, without the digits of decimal numbers and WAL positions, and a statement's literals. */
static uint64_t hash_of(const char *text)
{
    uint64_t hash = UINT64_C(0xCBF29CE484222325);
    const char *statement = strstr(text, " STATEMENT: ");

    for (bool quoted = false; *text != '\0'; text++) {
        quoted ^= *text == '\'' && statement != NULL && text > statement;
        if (!quoted && !isdigit((unsigned char) *text) && (*text < 'A' || *text > 'F'))
            hash = (hash ^ (unsigned char) *text) * UINT64_C(0x100000001B3);
    }
    return hash;
}

static void count_message(struct message *messages, const char *text, struct log_entry *entry)
{
    uint64_t hash = hash_of(text);
    struct message *message = &messages[hash % MESSAGE_SLOTS];
    int64_t at_ms = entry->time.found ? entry->time.ms : message->last_ms;

    entry->first = message->hash != hash;
    if (entry->first || at_ms - message->last_ms > BURST_PAUSE_MS)
        message->burst = 0;
    *message = (struct message){hash, at_ms, message->burst + 1};
    entry->line.repeated = message->burst > BURST_LINES;
}

static bool is_severe(const char *text)
{
    static const char *const words[] = {"ERROR", "FATAL", "PANIC", "CRITICAL", "ut of memory"};

    for (size_t i = 0; i < countof(words); i++)
        if (strstr(text, words[i]) != NULL)
            return true;
    return false;
}

/* The stack, registers and process list between an OOM kill's first line and its victim. */
static void mark_oom_dump(struct opt_int *since_ms, const char *text, struct log_entry *entry)
{
    if (entry->line.severe || !entry->time.found || entry->time.ms - since_ms->value > DUMP_MS)
        since_ms->known = false;
    entry->line.repeated = entry->line.repeated || since_ms->known;
    if (strstr(text, " invoked oom-killer: ") != NULL)
        *since_ms = (struct opt_int){entry->time.ms, true};
}

static size_t cost_of(const char *text, size_t length)
{
    size_t cost = ENTRY_COST;

    for (size_t i = 0; i < length && i < LOG_LINE_BYTES; i++)
        cost += text[i] == '<' ? ESCAPE_COST : 1 + (text[i] == '"' || text[i] == '\\');
    return cost;
}

static struct log_entry entry_of(const char *line, size_t length, int64_t offset)
{
    struct log_time time = log_time_of(line);

    return (struct log_entry){.offset = offset + (int64_t) time.prefix,
                              .length = length - time.prefix,
                              .cost = cost_of(line + time.prefix, length - time.prefix),
                              .time = time,
                              .line.severe = is_severe(line)};
}

/* --- times ------------------------------------------------------------------------------------ */

static int64_t zone_ms_of(const struct log_index *index, int64_t from_ms, int64_t to_ms)
{
    int64_t local_ms[ZONE_SAMPLES];
    size_t locals = 0, seen = 0, count = 0;

    EACH (entry, index->entries)
        locals += entry->time.local;
    EACH (entry, index->entries)
        if (entry->time.local && seen++ % (locals / ZONE_SAMPLES + 1) == 0)
            local_ms[count++] = entry->time.ms;
    return log_time_zone_ms(local_ms, count, from_ms, to_ms);
}

/* A timestamp far outside the run is part of a message, or of a clock that is wrong. */
static void set_times(struct log_index *index, int64_t start_ms, int64_t duration_ms)
{
    int64_t zone_ms = zone_ms_of(index, start_ms - SLACK_MS, start_ms + duration_ms + SLACK_MS);
    struct opt_int last = {0}, first = {0};

    EACH (entry, index->entries) {
        int64_t ms = entry->time.ms - (entry->time.local ? zone_ms : 0) - start_ms;

        if (entry->time.found && ms >= -SLACK_MS && ms <= duration_ms + SLACK_MS) {
            last = (struct opt_int){ms, true};
        } else {
            entry->offset -= (int64_t) entry->time.prefix;
            entry->length += entry->time.prefix;
            entry->cost += entry->time.prefix;
        }
        first = first.known ? first : last;
        entry->line.since_start_ms = last;
    }
    EACH (entry, index->entries)
        if (!entry->line.since_start_ms.known)
            entry->line.since_start_ms = first;
}

/* --- the file --------------------------------------------------------------------------------- */

/* The agent's heading only names the source. */
static bool is_content(const char *line, int64_t offset)
{
    bool heading = offset == 0 && strncmp(line, "[ordeal] ", 9) == 0 && !log_time_of(line).found;

    return line[0] != '\n' && !heading;
}

struct log_index log_index_of(struct arena *arena, FILE *file, int64_t start_ms,
                              int64_t duration_ms)
{
    struct message *messages = arena_array(arena, MESSAGE_SLOTS, sizeof *messages);
    struct log_index index = {0};
    struct opt_int dump_since_ms = {0};
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;
    ssize_t length;

    for (int64_t offset = 0; (length = getline(&line, &size, file)) > 0; offset += length) {
        if (!is_content(line, offset) || index.total++ >= MOST_ENTRIES)
            continue;
        struct log_entry entry =
            entry_of(line, (size_t) length - (line[length - 1] == '\n'), offset);
        count_message(messages, line, &entry);
        mark_oom_dump(&dump_since_ms, line, &entry);
        ROOM_APPEND(index.entries, arena, entry);
    }
    set_times(&index, start_ms, duration_ms);
    return index;
}
