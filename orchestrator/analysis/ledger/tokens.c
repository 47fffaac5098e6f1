/* SPDX-License-Identifier: MIT */
/*
 * Each client has an array of states, indexed by the sequence number of its transactions. An intent
 * opens a token, and its outcome sets the class; any other order counts as a contradiction. A read
 * may name a token of a later file, so reads wait in a list until the pass ends. Present sets are
 * marked in the same arrays afterwards, and all counts come from one histogram of the states.
 */
#include "orchestrator/analysis/ledger/tokens.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "lib/data/list.h"
#include "orchestrator/analysis/ledger/count_text.h"

void commit_span_add(struct commit_span *span, int64_t done_ns)
{
    if (span->count == 0 || done_ns < span->first_ns)
        span->first_ns = done_ns;
    if (span->count == 0 || done_ns > span->last_ns)
        span->last_ns = done_ns;
    span->count++;
}

bool tokens_promises_standby(enum promise promise)
{
    return promise == PROMISE_QUORUM || promise == PROMISE_NO_LOSS;
}

enum ledger_level tokens_promised_level(const struct record *record)
{
    enum promise promise = record->topology->promise.durability;

    /* a service may keep this promise with any settings, by replicating its disks */
    if (promise == PROMISE_NO_LOSS && record->topology->connection != NULL)
        return LEDGER_OFF;
    if (tokens_promises_standby(promise))
        return LEDGER_ON;
    if (promise == PROMISE_LOCAL)
        return LEDGER_LOCAL;
    return LEDGER_OFF;
}

/* --- merging ---------------------------------------------------------------------------------- */

static struct token_list *list_of(struct tokens *tokens, size_t slot)
{
    while (slot >= tokens->lists.count)
        LIST_ADD(tokens->analysis->arena, tokens->lists);
    return &tokens->lists.items[slot];
}

/*
 * Tokens are dense, so a client's highest one cannot exceed the number of records in its file:
 * memory is bounded by the size of the ledgers, whatever they claim.
 */
static uint16_t *state_of(struct tokens *tokens, const struct walk *walk)
{
    struct token_list *list = list_of(tokens, walk->slot);
    uint64_t seq = walk->at->seq;

    if (seq == 0 || seq > walk->record->ledgers[walk->file].ledger.count) {
        tokens->impossible++;
        return NULL;
    }
    if (seq >= list->room.capacity) {
        size_t cleared = list->room.capacity;

        list->state = room_for(&list->room, walk->arena, seq + 1, sizeof *list->state);
        memset(list->state + cleared, 0, (list->room.capacity - cleared) * sizeof *list->state);
    }
    if (seq > list->highest)
        list->highest = seq;
    return &list->state[seq];
}

static void note_timeline(struct tokens *tokens, uint32_t timeline, int64_t done_ns)
{
    size_t count = tokens->timelines.count;

    for (size_t i = count; i > 0; i--) {
        struct token_timeline *known = &tokens->timelines.items[i - 1];
        if (known->timeline != timeline)
            continue;
        if (done_ns < known->first_ack_ns)
            known->first_ack_ns = done_ns;
        return;
    }
    LIST_ADD(tokens->analysis->arena, tokens->timelines, timeline, done_ns);
}

static void note_intent_time(struct tokens *tokens, int64_t sent_ns)
{
    if (tokens->first_intent_ns == 0 || sent_ns < tokens->first_intent_ns)
        tokens->first_intent_ns = sent_ns;
    if (sent_ns > tokens->last_intent_ns)
        tokens->last_intent_ns = sent_ns;
}

static void merge_intent(struct tokens *tokens, const struct walk *walk)
{
    uint16_t *state = state_of(tokens, walk);

    if (walk->client->role == LEDGER_WORKLOAD)
        note_intent_time(tokens, walk->at->sent_ns);
    if (state == NULL)
        return;
    if ((*state & TOKEN_CLASS_MASK) != TOKEN_NONE)
        tokens->contradictions++;
    else
        *state |= TOKEN_INTENT;
}

/* Each transaction reads the setting before its COMMIT; older ledgers have only the samples. */
static bool had_empty_sync_set(struct tokens *tokens, const struct walk *walk)
{
    if (walk->client->sync_set == LEDGER_SYNC_UNKNOWN ||
        walk->client->sync_set == LEDGER_SYNC_EMPTY)
        tokens->sync_set = sync_set_of(tokens->analysis);
    if (walk->client->sync_set != LEDGER_SYNC_UNKNOWN)
        return walk->client->sync_set == LEDGER_SYNC_EMPTY;
    tokens->writers[walk->node].needs_samples = true;
    return sync_set_was_empty(tokens->sync_set, walk->nodes[walk->node], walk->at->done_ns);
}

/* Counts an acknowledged commit for its node. True when it is below the promise. */
static bool count_acknowledged(struct tokens *tokens, const struct walk *walk)
{
    struct token_writer *writer = &tokens->writers[walk->node];
    enum ledger_level level = walk->client->level;

    tokens->synchronous += walk->client->sync_set != LEDGER_SYNC_EMPTY;
    writer->file_lost += walk->client->sync_set == LEDGER_SYNC_FILE_LOST;
    if (tokens->promised > LEDGER_LOCAL && had_empty_sync_set(tokens, walk)) {
        commit_span_add(&writer->alone, walk->at->done_ns);
        tokens->alone++;
        return true;
    }
    if (level == LEDGER_LEVEL_UNKNOWN || level >= tokens->promised)
        return false;
    commit_span_add(&writer->below[level], walk->at->done_ns);
    return true;
}

/*
 * A client writes again only after its last commit was acknowledged. If its next rows were in the
 * WAL before the quorum had that commit, the server did not wait for the quorum. This compares WAL
 * positions, not clocks.
 */
static void check_previous_wait(struct tokens *tokens, const struct walk *walk)
{
    struct token_writer *writer = &tokens->writers[walk->node];
    struct token_list *list = &tokens->lists.items[walk->slot];
    struct token_ack last = list->last;

    list->last =
        (struct token_ack){walk->at->seq, walk->client->server, walk->at->lsn, walk->at->done_ns};
    if (last.server != walk->client->server)
        return;
    if (writer->unflushed == NULL)
        writer->unflushed = unflushed_of(tokens->analysis, walk->nodes[walk->node]);
    if (unflushed_at(writer->unflushed, last.server, last.lsn, walk->at->lsn)) {
        assert(last.seq <= list->highest);
        list->state[last.seq] |= TOKEN_EARLY;
        commit_span_add(&writer->early, last.done_ns);
    }
}

static uint16_t class_of(const struct walk *walk)
{
    if (walk->at->class == LEDGER_ABORTED && walk->client->role == LEDGER_DIRECT &&
        strcmp(walk->at->sqlstate, LEDGER_READ_ONLY) == 0)
        return TOKEN_REJECTED;
    return (uint16_t) (TOKEN_ACKED + walk->at->class);
}

static void merge_outcome(struct tokens *tokens, const struct walk *walk)
{
    const struct ledger_record *at = walk->at;
    uint16_t *state = state_of(tokens, walk);
    uint16_t class = class_of(walk);

    if (state == NULL)
        return;
    uint16_t before = *state & TOKEN_CLASS_MASK;
    bool needs_intent = class == TOKEN_ACKED || class == TOKEN_WEAK;
    if ((before != TOKEN_INTENT && before != TOKEN_NONE) ||
        (before == TOKEN_NONE && needs_intent)) {
        tokens->contradictions++;
        return;
    }
    *state = (uint16_t) ((*state & ~TOKEN_CLASS_MASK) | class);
    enum ledger_level level = walk->client->level;
    if (level == LEDGER_LEVEL_UNKNOWN && needs_intent)
        *state |= TOKEN_UNLEVELLED;
    if (class != TOKEN_ACKED)
        return;
    if (count_acknowledged(tokens, walk))
        *state |= TOKEN_BELOW;
    else if (tokens->promised >= LEDGER_ON && level >= LEDGER_ON)
        check_previous_wait(tokens, walk);
    if (at->timeline != 0)
        note_timeline(tokens, at->timeline, at->done_ns);
}

static void merge_reserve(struct tokens *tokens, const struct walk *walk)
{
    struct token_list *list = list_of(tokens, walk->slot);

    if (walk->at->lsn > list->reserved)
        list->reserved = walk->at->lsn;
}

static void merge_record(void *state, const struct walk *walk)
{
    struct tokens *tokens = state;
    const struct ledger_record *at = walk->at;

    if (at->kind == LEDGER_READ)
        ROOM_APPEND(tokens->reads, walk->arena, ((struct token_read){(uint32_t) at->lsn, at->seq}));
    if (walk->client == NULL)
        return;
    if (at->kind == LEDGER_INTENT)
        merge_intent(tokens, walk);
    else if (at->kind == LEDGER_OUTCOME)
        merge_outcome(tokens, walk);
    else if (at->kind == LEDGER_RESERVE)
        merge_reserve(tokens, walk);
}

uint16_t *tokens_state(const struct tokens *tokens, uint32_t client, uint64_t seq)
{
    size_t slot = walk_slot(&tokens->walk, client);

    if (slot >= tokens->lists.count || seq == 0 || seq > tokens->lists.items[slot].highest)
        return NULL;
    return &tokens->lists.items[slot].state[seq];
}

static void *begin_pass(struct analysis *analysis)
{
    struct tokens *tokens = arena_alloc(analysis->arena, sizeof *tokens);

    tokens->analysis = analysis;
    tokens->promised = tokens_promised_level(analysis->record);
    return tokens;
}

static void end_pass(void *state, const struct walk *walk)
{
    struct tokens *tokens = state;

    assert(tokens->lists.count <= walk->clients.count);
    tokens->walk = *walk;
    EACH (seen, tokens->reads) {
        uint16_t *token = tokens_state(tokens, seen->client, seen->seq);
        if (token == NULL)
            tokens->garbage_reads++;
        else
            *token |= TOKEN_READ;
    }
}

const struct collector tokens_collector = {
    .kinds = 1U << LEDGER_RESERVE | 1U << LEDGER_INTENT | 1U << LEDGER_OUTCOME | 1U << LEDGER_READ,
    .begin = begin_pass,
    .add = merge_record,
    .end = end_pass,
};

struct tokens *tokens_of(struct analysis *analysis)
{
    return pass_result(analysis, &tokens_collector);
}

/* --- holes ------------------------------------------------------------------------------------ */

/* Tokens below a client's highest one of which nothing was recorded. */
static void find_gaps(const struct tokens *tokens, struct reasons *holes)
{
    for (size_t slot = 0; slot < tokens->lists.count; slot++) {
        const struct token_list *list = &tokens->lists.items[slot];
        uint64_t missing = 0;
        uint64_t first = 0;
        for (uint64_t seq = list->highest; seq >= 1; seq--)
            if ((list->state[seq] & TOKEN_CLASS_MASK) == TOKEN_NONE) {
                missing++;
                first = seq;
            }
        if (missing > 0)
            reasons_add(holes, "the ledger lacks %s of client %u, first number %" PRIu64,
                        count_text(holes->arena, missing, "transaction"),
                        tokens->walk.clients.items[slot].id, first);
    }
}

void tokens_holes(const struct tokens *tokens, struct reasons *holes)
{
    EACH (problem, tokens->walk.record->ledger_problems)
        reasons_add(holes, "%s", *problem);
    find_gaps(tokens, holes);
    if (tokens->impossible > 0)
        reasons_add(holes, "impossible transaction number in %s",
                    count_text(holes->arena, tokens->impossible, "ledger record"));
    if (tokens->contradictions > 0)
        reasons_add(holes, "contradictory information about a transaction in %s",
                    count_text(holes->arena, tokens->contradictions, "ledger record"));
    if (tokens->walk.shared > 0)
        reasons_add(holes, "a client appears in two ledgers (%s)",
                    count_text(holes->arena, tokens->walk.shared, "record"));
}

/* --- present sets ----------------------------------------------------------------------------- */

static void count_stranger(const struct tokens *tokens, size_t slot, uint64_t first, uint64_t last,
                           struct token_strangers *strangers)
{
    uint64_t reserved = 0;

    if (slot < tokens->lists.count) {
        size_t file = tokens->walk.clients.items[slot].file;
        if (!tokens->walk.record->ledgers[file].ledger.ended)
            reserved = tokens->lists.items[slot].reserved;
    }
    if (reserved >= first) {
        uint64_t end = reserved < last ? reserved : last;
        strangers->reserved += end - first + 1;
        first = end + 1;
    }
    if (first <= last)
        strangers->garbage += last - first + 1;
}

static void mark_range(struct tokens *tokens, const struct present_range *range,
                       struct token_strangers *strangers)
{
    size_t slot = walk_slot(&tokens->walk, range->client);
    uint64_t highest = slot < tokens->lists.count ? tokens->lists.items[slot].highest : 0;
    uint64_t end = range->last < highest ? range->last : highest;

    if (range->first <= end) {
        uint16_t *state = tokens->lists.items[slot].state;
        for (uint64_t seq = range->first; seq <= end; seq++)
            state[seq] |= TOKEN_PRESENT;
    }
    uint64_t unknown = range->first > highest ? range->first : highest + 1;
    if (unknown <= range->last)
        count_stranger(tokens, slot, unknown, range->last, strangers);
}

struct token_strangers tokens_mark(struct tokens *tokens, const struct present *present)
{
    struct token_strangers strangers = {0};

    for (size_t i = 0; i < present->range_count; i++)
        mark_range(tokens, &present->ranges[i], &strangers);
    for (size_t i = 0; i < present->odd_count; i++) {
        const struct present_odd *odd = &present->odd[i];
        uint16_t *state = tokens_state(tokens, odd->client, odd->seq);
        if (state != NULL)
            *state |= TOKEN_ODD;
    }
    return strangers;
}

void tokens_count(const struct tokens *tokens, uint64_t *histogram)
{
    memset(histogram, 0, TOKEN_STATES * sizeof *histogram);
    for (size_t slot = 0; slot < tokens->lists.count; slot++) {
        const struct token_list *list = &tokens->lists.items[slot];
        for (uint64_t seq = 1; seq <= list->highest; seq++)
            histogram[list->state[seq]]++;
    }
}
