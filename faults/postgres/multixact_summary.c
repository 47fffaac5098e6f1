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

static const char *advice(const struct fault_outcome *outcome, bool offsets, bool members)
{
    return arena_printf(
        outcome->arena,
        "the rate of row locks halved while the MultiXact caches overflowed: %s %s%s%s",
        outcome->version >= SIZED_CACHES
            ? "raise"
            : "their size is fixed in this version, but from PostgreSQL 17 on you can raise",
        offsets ? "multixact_offset_buffers" : "", offsets && members ? " and " : "",
        members ? "multixact_member_buffers" : "");
}

void multixact_summarize(struct fault_outcome *outcome)
{
    struct arena *arena = outcome->arena;
    double early = number(outcome, "early_locks_per_second"),
           late = number(outcome, "late_locks_per_second");
    double offsets = number(outcome, "offset_reads_per_second"),
           members = number(outcome, "member_reads_per_second");
    bool overflowed = offsets >= OVERFLOW_READS || members >= OVERFLOW_READS;

    if (number(outcome, "multixacts_per_second") <= 0)
        return;
    const char *locks =
        early > 0
            ? arena_printf(arena, "Row locks went from %.0f/s to %.0f/s", early, late)
            : arena_printf(arena, "Took %.0f row locks/s", number(outcome, "locks_per_second"));
    if (overflowed)
        outcome->text =
            arena_printf(arena, "%s; the MultiXact caches overflowed, with %.0f page reads/s",
                         locks, offsets + members);
    else if (number(outcome, "hit_percent") > 0)
        outcome->text = arena_printf(arena, "%s; the MultiXact caches held", locks);
    else /* the statistics were not readable */
        outcome->text = locks;
    if (overflowed && late < early / 2 && number(outcome, "lost") <= 0)
        outcome->warning = advice(outcome, offsets >= OVERFLOW_READS, members >= OVERFLOW_READS);
}
