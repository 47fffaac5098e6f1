/* SPDX-License-Identifier: MIT */
/*
 * Each node has a list of the attempts on it, sorted by their start after the pass. Pauses are the
 * times that no attempt covers. Stalls come from the heartbeats of the workers that probe.
 */
#include "orchestrator/analysis/ledger/direct_probes.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/data/room.h"
#include "orchestrator/analysis/series.h"

enum { LATE_BEAT_MS = 100 }; /* a heartbeat is due every 50 ms */

struct attempt {
    int64_t begun_ns, done_ns;
    uint32_t file; /* index of its ledger */
    bool answered;
};

struct probe {        /* one client */
    int64_t begun_ns; /* of the transaction under way */
    bool has_tried;   /* a transaction in its present session */
};

struct attempts { /* on one node */
    struct room room;
    size_t count;
    struct attempt *items;
};

struct direct_probes {
    const struct record *record;
    struct arena *arena;
    struct attempts nodes[WALK_NODES_MAX];
    LIST_OF(struct probe) clients; /* by slot */
    bool *keeps;                   /* by ledger: it has probes on kept connections */
    bool any_keeps;
};

struct direct_probes *direct_probes_new(const struct record *record, struct arena *arena)
{
    struct direct_probes *probes = arena_alloc(arena, sizeof *probes);

    probes->record = record;
    probes->arena = arena;
    probes->keeps = arena_array(arena, record->ledger_count + 1, sizeof *probes->keeps);
    return probes;
}

static void add_attempt(struct direct_probes *probes, const struct walk *walk, int64_t begun_ns)
{
    struct attempts *attempts = &probes->nodes[walk->node];
    bool answered = walk->at->class != LEDGER_UNSENT && walk->at->class != LEDGER_IN_DOUBT;

    ROOM_APPEND(*attempts, probes->arena,
                ((struct attempt){begun_ns, walk->at->done_ns, (uint32_t) walk->file, answered}));
}

static struct probe *probe_of(struct direct_probes *probes, size_t slot)
{
    while (slot >= probes->clients.count)
        LIST_ADD(probes->arena, probes->clients);
    return &probes->clients.items[slot];
}

static void add_transaction(struct direct_probes *probes, const struct walk *walk,
                            struct probe *probe)
{
    bool has_intent = walk->at->phase == LEDGER_COMMITTING && probe->begun_ns != 0;

    add_attempt(probes, walk, has_intent ? probe->begun_ns : walk->at->sent_ns);
    if (probe->has_tried)
        probes->keeps[walk->file] = probes->any_keeps = true;
    *probe = (struct probe){.has_tried = true};
}

void direct_probes_add(struct direct_probes *probes, const struct walk *walk)
{
    const struct ledger_record *at = walk->at;
    struct probe *probe = probe_of(probes, walk->slot);

    if (at->kind == LEDGER_SESSION)
        probe->has_tried = false;
    if (at->kind == LEDGER_INTENT)
        probe->begun_ns = at->sent_ns;
    if (at->kind != LEDGER_OUTCOME)
        return;
    if (at->phase == LEDGER_CONNECTING) /* it saw the node only when it failed */
        add_attempt(probes, walk, at->done_ns);
    else
        add_transaction(probes, walk, probe);
}

void direct_probes_sort(struct direct_probes *probes)
{
    static_assert(offsetof(struct attempt, begun_ns) == 0, "the sort key comes first");
    for (size_t i = 0; i < WALK_NODES_MAX; i++)
        series_sort_items(probes->nodes[i].items, probes->nodes[i].count, sizeof(struct attempt));
}

int64_t direct_probes_spacing(const struct direct_probes *probes)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    struct series spacings = {.arena = scratch};

    for (size_t i = 0; i < WALK_NODES_MAX; i++) {
        const struct attempts *node = &probes->nodes[i];
        for (size_t j = 1; j < node->count; j++) {
            assert(node->items[j].begun_ns >= node->items[j - 1].begun_ns);
            series_add(&spacings, node->items[j].begun_ns - node->items[j - 1].begun_ns);
        }
    }
    return series_select_quantile(&spacings, 50);
}

int64_t direct_probes_interval(const struct direct_probes *probes)
{
    const struct event_load_start *start = RECORD_LAST(probes->record, load_start);

    return start == NULL ? 0 : start->probes.direct_interval_ms * NS_PER_MS;
}

/* --- gaps ------------------------------------------------------------------------------------- */

static void add_gap(struct probe_gaps *gaps, struct period gap, struct period span,
                    int64_t limit_ns)
{
    int64_t length_ns = gap.until_ns - gap.from_ns;

    gaps->longest_ns = MAX(gaps->longest_ns, length_ns);
    if (length_ns > limit_ns)
        periods_add(&gaps->periods, MAX(gap.from_ns, span.from_ns),
                    MIN(gap.until_ns, span.until_ns));
}

struct probe_gaps direct_probes_pauses(const struct direct_probes *probes, uint16_t node,
                                       struct period span, int64_t limit_ns)
{
    struct probe_gaps pauses = {.periods.arena = probes->arena};
    int64_t covered_ns = span.from_ns;

    EACH (attempt, probes->nodes[node]) {
        int64_t until_ns = MIN(attempt->begun_ns, span.until_ns);
        add_gap(&pauses, (struct period){covered_ns, until_ns}, span, limit_ns);
        covered_ns = MAX(covered_ns, attempt->done_ns);
    }
    /* The load ends between two probes, so the last pause begins when the next one was due. */
    limit_ns += direct_probes_interval(probes);
    add_gap(&pauses, (struct period){covered_ns, span.until_ns}, span, limit_ns);
    return pauses;
}

static void add_stalls(struct probe_gaps *stalls, const struct record_ledger *file,
                       struct period span, int64_t limit_ns)
{
    int64_t last_ns = span.from_ns;

    for (size_t i = 0; i < file->beat_count && last_ns <= span.until_ns; i++) {
        if (file->beats_ns[i] >= span.from_ns)
            add_gap(stalls, (struct period){last_ns, file->beats_ns[i]}, span, limit_ns);
        last_ns = file->beats_ns[i];
    }
    add_gap(stalls, (struct period){last_ns, span.until_ns}, span, limit_ns);
}

static struct periods kept_probe_waits(const struct direct_probes *probes, uint16_t node,
                                       int64_t limit_ns)
{
    struct periods waits = {.arena = probes->arena};

    EACH (attempt, probes->nodes[node])
        if (probes->keeps[attempt->file] && attempt->done_ns - attempt->begun_ns > limit_ns)
            periods_add(&waits, attempt->begun_ns, attempt->done_ns);
    return waits;
}

struct probe_gaps direct_probes_stalls(const struct direct_probes *probes, uint16_t node,
                                       struct period span, int64_t limit_ns)
{
    struct probe_gaps stalls = {.periods.arena = probes->arena}, of_new = stalls;
    struct periods waits = kept_probe_waits(probes, node, limit_ns);

    for (size_t i = 0; i < probes->record->ledger_count; i++)
        if ((probes->record->ledgers[i].roles & 1U << LEDGER_DIRECT) != 0)
            add_stalls(probes->keeps[i] || !probes->any_keeps ? &stalls : &of_new,
                       &probes->record->ledgers[i], span, limit_ns);
    struct periods both = periods_common(&of_new.periods, &waits);
    EACH (period, both)
        periods_add(&stalls.periods, period->from_ns, period->until_ns);
    int64_t longest_ns = MAX(stalls.longest_ns, of_new.longest_ns);
    stalls.longest_ns = longest_ns > LATE_BEAT_MS * NS_PER_MS ? longest_ns : 0;
    return stalls;
}

/* --- what the attempts found ------------------------------------------------------------------ */

struct period direct_probes_around(const struct direct_probes *probes, uint16_t node,
                                   struct period period)
{
    struct period around = {INT64_MIN, INT64_MAX};

    EACH (attempt, probes->nodes[node]) {
        if (attempt->done_ns < period.from_ns)
            around.from_ns = attempt->begun_ns;
        if (attempt->begun_ns > period.until_ns)
            around.until_ns = MIN(around.until_ns, attempt->done_ns);
    }
    return around;
}

bool direct_probes_answered(const struct direct_probes *probes, uint16_t node, struct period period)
{
    EACH (attempt, probes->nodes[node])
        if (attempt->answered && attempt->begun_ns >= period.from_ns &&
            attempt->done_ns <= period.until_ns)
            return true;
    return false;
}
