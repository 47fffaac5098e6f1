/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/ledger/loss.h"

#include "orchestrator/analysis/periods.h"

#include "lib/data/list.h"
#include "orchestrator/analysis/series.h"

/* The last outcome of a client, until its upper bound is known. */
struct pending {
    bool set;
    struct ledger_record outcome;
    enum ledger_level level;
    const char *node;
};

struct examination {
    struct tokens *tokens;
    const struct history *history;
    struct loss *loss;
    struct pending *pending; /* by slot */
    uint32_t *lost_on;       /* by slot: the last server that lost a flushed commit of the client */
    struct walk walk;
};

static struct loss_span *span_of(struct arena *arena, struct loss *loss, uint32_t timeline)
{
    for (size_t i = 0; i < loss->spans.count; i++)
        if (loss->spans.items[i].timeline == timeline)
            return &loss->spans.items[i];
    return LIST_ADD(arena, loss->spans, .timeline = timeline);
}

static void keep_oldest(struct loss *loss)
{
    series_sort_items(loss->oldest.items, loss->oldest.count, sizeof *loss->oldest.items);
    if (loss->oldest.count > LOST_COMMITS_KEPT)
        loss->oldest.count = LOST_COMMITS_KEPT;
}

static void list_lost(struct arena *arena, struct loss *loss, const struct pending *pending)
{
    const struct ledger_record *outcome = &pending->outcome;
    struct lost_commit commit = {.acked_ns = outcome->done_ns,
                                 .client = outcome->client,
                                 .timeline = outcome->timeline,
                                 .seq = outcome->seq,
                                 .lsn = outcome->lsn,
                                 .node = pending->node,
                                 .level = pending->level};

    ROOM_APPEND(loss->oldest, arena, commit);
    if (loss->oldest.count > 2 * (size_t) LOST_COMMITS_KEPT)
        keep_oldest(loss);
}

static void note_lost(struct arena *arena, struct loss *loss, const struct pending *pending)
{
    const struct ledger_record *outcome = &pending->outcome;

    loss->by_level[pending->level]++;
    commit_span_add(&span_of(arena, loss, outcome->timeline)->commits, outcome->done_ns);
    if (loss->oldest_ack_ns != 0 && loss->oldest_ack_ns <= outcome->done_ns)
        return;
    loss->oldest_ack_ns = outcome->done_ns;
    loss->example.client = outcome->client;
    loss->example.seq = outcome->seq;
    loss->example.timeline = outcome->timeline;
    loss->example.lsn = outcome->lsn;
}

/* Which kind of loss it is. Without a flush at commit a crash restart loses the end of the same
 * timeline too. */
static uint64_t *kind_of_loss(struct examination *exam, const struct pending *pending, uint64_t hi)
{
    const struct ledger_record *outcome = &pending->outcome;
    struct loss *loss = exam->loss;
    uint64_t end;

    if (outcome->timeline == 0)
        return &loss->unplaced;
    if (outcome->timeline == exam->history->timeline)
        return pending->level == LEDGER_OFF ? &loss->restarted : &loss->misplaced;
    if (exam->history->by_server)
        return &loss->tail;
    if (!history_end(exam->history, outcome->timeline, &end))
        return &loss->branch;
    if (hi <= end)
        return &loss->misplaced;
    if (outcome->lsn > end && outcome->lsn - end > loss->rpo_bytes)
        loss->rpo_bytes = outcome->lsn - end;
    return outcome->lsn == 0 ? &loss->unplaced : &loss->tail;
}

static void place_lost(struct examination *exam, const struct pending *pending, uint64_t hi)
{
    note_lost(exam->walk.arena, exam->loss, pending);
    list_lost(exam->walk.arena, exam->loss, pending);
    ++*kind_of_loss(exam, pending, hi);
}

/* Without WAL positions, only the order of a client's commits shows a hole. */
static bool follows_a_loss(const struct examination *exam, const struct ledger_record *outcome)
{
    return exam->history->by_server && outcome->timeline != 0 &&
           exam->lost_on[walk_slot(&exam->walk, outcome->client)] == outcome->timeline;
}

/* `hi`: the commit record ends at or before it; UINT64_MAX when nothing is known. */
static void settle(struct examination *exam, struct pending *pending, uint64_t hi)
{
    const struct ledger_record *outcome = &pending->outcome;
    uint16_t *state = tokens_state(exam->tokens, outcome->client, outcome->seq);
    uint64_t end;

    pending->set = false;
    if (state == NULL)
        return;
    bool ancestor = history_end(exam->history, outcome->timeline, &end);
    if (ancestor && hi <= end)
        *state |= TOKEN_BEFORE_FORK;
    if ((*state & TOKEN_PRESENT) != 0) {
        bool committed = outcome->class <= LEDGER_IN_DOUBT;
        if (committed && (ancestor ? outcome->lsn > end : follows_a_loss(exam, outcome)))
            exam->loss->present_after++;
    } else if ((*state & TOKEN_ODD) == 0 && outcome->class == LEDGER_ACKED) {
        place_lost(exam, pending, hi);
        if (exam->history->by_server && pending->level != LEDGER_OFF)
            exam->lost_on[walk_slot(&exam->walk, outcome->client)] = outcome->timeline;
    }
}

static void examine_outcome(struct examination *exam)
{
    const struct ledger_record *at = exam->walk.at;
    struct pending *pending = &exam->pending[exam->walk.slot];
    struct pending next = {.set = true,
                           .outcome = *at,
                           .level = exam->walk.client->level,
                           .node = exam->walk.nodes[exam->walk.node]};

    if (at->lsn == 0) { /* bounds nothing; settled alone, so that the one before keeps waiting */
        settle(exam, &next, UINT64_MAX);
        return;
    }
    if (pending->set)
        settle(exam, pending, pending->outcome.timeline == at->timeline ? at->lsn : UINT64_MAX);
    *pending = next;
}

/* When a timeline's writer was certainly deposed: a newer timeline was made or acknowledged. */
static int64_t deposed_at(const struct tokens *tokens, uint32_t timeline)
{
    const struct record *record = tokens->walk.record;
    int64_t deposed_ns = INT64_MAX;

    EACH (newer, tokens->timelines)
        if (newer->timeline > timeline && newer->first_ack_ns < deposed_ns)
            deposed_ns = newer->first_ack_ns;
    RECORD_EACH (record, ha_promote, promotion) {
        struct opt_int at_ns = record_time(record, &promotion->head);
        if (promotion->timeline > timeline && at_ns.known && at_ns.value < deposed_ns)
            deposed_ns = at_ns.value;
    }
    return deposed_ns;
}

static void examine_read(struct examination *exam)
{
    const struct ledger_record *at = exam->walk.at;
    uint16_t *state = tokens_state(exam->tokens, (uint32_t) at->lsn, at->seq);
    uint64_t end;

    if (state == NULL || (*state & (TOKEN_PRESENT | TOKEN_ODD)) != 0 || at->timeline == 0)
        return;
    if (at->timeline == exam->history->timeline)
        *state |= TOKEN_READ_LEGIT | TOKEN_READ_FINAL;
    else if (history_end(exam->history, at->timeline, &end) &&
             at->done_ns < deposed_at(exam->tokens, at->timeline))
        *state |= TOKEN_READ_LEGIT;
}

static int64_t end_of_service(const struct loss_span *span, const struct tokens *tokens,
                              const struct injections *faults)
{
    int64_t newest_ns = span->commits.last_ns, deposed_ns = deposed_at(tokens, span->timeline);
    int64_t end_ns = deposed_ns;

    for (size_t i = 0; i < faults->count; i++) {
        const struct injected *fault = &faults->items[i];
        if (fault->placed && fault->f0_ns >= newest_ns && fault->f0_ns < end_ns)
            end_ns = fault->f0_ns;
    }
    return end_ns == deposed_ns ? newest_ns : end_ns;
}

int64_t loss_rpo_ns(const struct loss *loss, const struct tokens *tokens,
                    const struct injections *faults)
{
    int64_t longest_ns = 0;

    for (size_t i = 0; i < loss->spans.count; i++) {
        const struct loss_span *span = &loss->spans.items[i];
        int64_t length_ns = end_of_service(span, tokens, faults) - span->commits.first_ns;
        if (length_ns > longest_ns)
            longest_ns = length_ns;
    }
    return longest_ns;
}

/* Its ends are acknowledgements, which a stall may have delayed, or a time on another clock. */
struct interval loss_rpo_interval(const struct loss *loss, const struct tokens *tokens,
                                  const struct injections *faults)
{
    struct periods stalls = periods_of_stalls(tokens->walk.record, ~0U, tokens->walk.arena);
    struct interval longest = {0};
    int64_t clocks_ns = 0;

    EACH (fault, *faults)
        clocks_ns = fault->error_ns > clocks_ns ? fault->error_ns : clocks_ns;
    clocks_ns += tokens->walk.record->ledgers_error_ns;
    for (size_t i = 0; i < loss->spans.count; i++) {
        const struct loss_span *span = &loss->spans.items[i];
        int64_t first_ns = span->commits.first_ns, end_ns = end_of_service(span, tokens, faults);
        int64_t least_ns = periods_earliest_ns(&stalls, end_ns) - first_ns;
        int64_t most_ns = end_ns - periods_earliest_ns(&stalls, first_ns);
        longest =
            interval_max(longest, interval_of_time(least_ns - clocks_ns, most_ns + clocks_ns));
    }
    return longest;
}

void loss_examine(struct tokens *tokens, const struct history *history, struct loss *ret_loss)
{
    struct arena *arena = tokens->walk.arena;
    struct examination exam = {.tokens = tokens, .history = history, .loss = ret_loss};

    *ret_loss = (struct loss){0};
    exam.pending = arena_array(arena, tokens->walk.clients.count + 1, sizeof *exam.pending);
    exam.lost_on = arena_array(arena, tokens->walk.clients.count + 1, sizeof *exam.lost_on);
    walk_begin(&exam.walk, tokens->walk.record, arena); /* the same files give the same slots */
    while (walk_next(&exam.walk)) {
        if (exam.walk.slot == SIZE_MAX)
            continue;
        if (exam.walk.at->kind == LEDGER_OUTCOME)
            examine_outcome(&exam);
        else if (exam.walk.at->kind == LEDGER_READ)
            examine_read(&exam);
    }
    for (size_t slot = 0; slot < tokens->walk.clients.count; slot++)
        if (exam.pending[slot].set)
            settle(&exam, &exam.pending[slot], UINT64_MAX);
    keep_oldest(ret_loss);
}
