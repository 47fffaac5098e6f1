/* SPDX-License-Identifier: MIT */
#include "faults/postgres/multixact_summary.h"

enum {
    OVERFLOW_READS = 100, /* a second; a cold cache, vacuum or a checkpoint explain fewer */
    SIZED_CACHES = 17     /* the first version with settings for them */
};

static double number(const struct fault_outcome *outcome, const char *key)
{
    return json_number_value(json_object_get(outcome->numbers, key));
}

/* Of the caches that have overflowed; NULL if none has. */
static const char *settings_of(double offset_reads, double member_reads)
{
    if (offset_reads < OVERFLOW_READS)
        return member_reads < OVERFLOW_READS ? NULL : "multixact_member_buffers";
    return member_reads < OVERFLOW_READS ? "multixact_offset_buffers"
                                         : "multixact_offset_buffers and multixact_member_buffers";
}

/* The mean number of sessions that waited for the caches, and not for rows or a CPU. */
static double cache_waits(const struct fault_outcome *outcome)
{
    return number(outcome, "waiting_offset_slru") + number(outcome, "waiting_member_slru") +
           number(outcome, "waiting_offset_buffer") + number(outcome, "waiting_member_buffer") +
           number(outcome, "waiting_disk");
}

void multixact_summarize(struct fault_outcome *outcome)
{
    struct arena *arena = outcome->arena;
    double early = number(outcome, "early_locks_per_second"),
           late = number(outcome, "late_locks_per_second");
    double offsets = number(outcome, "offset_reads_per_second"),
           members = number(outcome, "member_reads_per_second");
    const char *settings = settings_of(offsets, members);
    bool sized = outcome->version >= SIZED_CACHES;

    if (number(outcome, "multixacts_per_second") <= 0)
        return;
    const char *locks =
        early > 0
            ? arena_printf(arena, "Row locks went from %.0f/s to %.0f/s", early, late)
            : arena_printf(arena, "Took %.0f row locks/s", number(outcome, "locks_per_second"));
    if (settings != NULL)
        outcome->text = arena_printf(
            arena, "%s; the MultiXact caches%s overflowed, with %.0f page reads/s", locks,
            sized ? arena_printf(arena, " (%s)", settings) : "", offsets + members);
    else if (number(outcome, "hit_percent") > 0)
        outcome->text = arena_printf(arena, "%s; the MultiXact caches held", locks);
    else /* the statistics were not readable */
        outcome->text = locks;
    if (settings != NULL && late < early / 2 && number(outcome, "lost") <= 0 &&
        cache_waits(outcome) >= 1)
        outcome->warning =
            arena_printf(arena, "%s %s: the rate of row locks halved while the caches overflowed",
                         sized ? "raise" : "PostgreSQL 17 lets you raise", settings);
}
