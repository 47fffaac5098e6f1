/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/periods.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/series.h"

/* Index of the first period that ends at or after an instant. */
static size_t first_reaching(const struct periods *periods, int64_t at_ns)
{
    if (periods->count == 0)
        return 0;
    return series_lower_bound(&periods->items[0].until_ns, periods->count, sizeof *periods->items,
                              at_ns);
}

void periods_add(struct periods *periods, int64_t from_ns, int64_t until_ns)
{
    if (until_ns <= from_ns)
        return;
    size_t first = first_reaching(periods, from_ns), end = first;
    struct period *items =
        room_for(&periods->room, periods->arena, periods->count + 1, sizeof *items);

    for (; end < periods->count && items[end].from_ns <= until_ns; end++) {
        from_ns = MIN(from_ns, items[end].from_ns);
        until_ns = MAX(until_ns, items[end].until_ns);
    }
    memmove(items + first + 1, items + end, (periods->count - end) * sizeof *items);
    items[first] = (struct period){from_ns, until_ns};
    periods->items = items;
    periods->count = periods->count + 1 - (end - first);
}

struct periods periods_without(const struct periods *periods, const struct periods *other)
{
    struct periods rest = {.arena = periods->arena};

    EACH (period, *periods) {
        int64_t at_ns = period->from_ns;
        for (size_t i = first_reaching(other, at_ns);
             i < other->count && other->items[i].from_ns < period->until_ns; i++) {
            periods_add(&rest, at_ns, other->items[i].from_ns);
            at_ns = other->items[i].until_ns;
        }
        periods_add(&rest, at_ns, period->until_ns);
    }
    return rest;
}

struct periods periods_common(const struct periods *periods, const struct periods *other)
{
    struct periods alone = periods_without(periods, other);

    return periods_without(periods, &alone);
}

int64_t periods_within_ns(const struct periods *periods, int64_t from_ns, int64_t until_ns)
{
    int64_t total_ns = 0;

    for (size_t i = first_reaching(periods, from_ns);
         from_ns < until_ns && i < periods->count && periods->items[i].from_ns < until_ns; i++)
        total_ns +=
            MIN(until_ns, periods->items[i].until_ns) - MAX(from_ns, periods->items[i].from_ns);
    return total_ns;
}

int64_t periods_skip(const struct periods *periods, int64_t at_ns)
{
    size_t i = first_reaching(periods, at_ns);

    return i < periods->count && periods->items[i].from_ns <= at_ns ? periods->items[i].until_ns
                                                                    : at_ns;
}

static void add_stalls(struct periods *stalls, const struct record_ledger *file)
{
    int64_t last_ns = INT64_MIN;

    for (size_t i = 0; i < file->beat_count; i++) {
        if (i == 0 || file->beats_ns[i] - last_ns > STALL_MS * NS_PER_MS)
            periods_add(stalls, last_ns, file->beats_ns[i]);
        last_ns = file->beats_ns[i];
    }
    periods_add(stalls, last_ns, INT64_MAX);
}

struct periods periods_of_stalls(const struct record *record, unsigned roles, struct arena *arena)
{
    struct periods stalls = {.arena = arena};

    for (size_t i = 0; i < record->ledger_count; i++)
        if ((record->ledgers[i].roles & roles) != 0)
            add_stalls(&stalls, &record->ledgers[i]);
    return stalls;
}

/* After a stall, a worker may take as long to read what has arrived as a heartbeat may be late. */
int64_t periods_earliest_ns(const struct periods *stalls, int64_t at_ns)
{
    for (size_t i = first_reaching(stalls, at_ns) + 1; i-- > 0;) {
        if (i == stalls->count || stalls->items[i].from_ns >= at_ns)
            continue;
        if (stalls->items[i].from_ns == INT64_MIN ||
            at_ns - stalls->items[i].until_ns > STALL_MS * NS_PER_MS)
            break;
        at_ns = stalls->items[i].from_ns;
    }
    return at_ns;
}

bool period_of_load(const struct record *record, struct period *ret_period)
{
    struct period load = {INT64_MAX, INT64_MIN};

    for (size_t i = 0; i < record->ledger_count; i++) {
        const struct record_ledger *file = &record->ledgers[i];
        if (file->beat_count == 0)
            continue;
        load.from_ns = MIN(load.from_ns, file->beats_ns[0]);
        load.until_ns = MAX(load.until_ns, file->beats_ns[file->beat_count - 1]);
    }
    if (load.from_ns > load.until_ns)
        return false;
    *ret_period = load;
    return true;
}
