/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/ledger/present_sets.h"

#include <string.h>

const struct record_present *present_of(const struct record *record, const char *node)
{
    const struct record_present *found = NULL;

    EACH (present, record->present_sets)
        if (node == NULL ? present->event->role == MEMBER_PRIMARY
                         : strcmp(present->event->node, node) == 0)
            found = present;
    return found;
}

/* --- differences ------------------------------------------------------------------------------ */

/* A token of either list, as one number to order by. */
struct cursor {
    const struct present *present;
    size_t index;
    uint64_t next; /* first token of the range at index that was not looked at */
};

static bool at_end(const struct cursor *cursor)
{
    return cursor->index >= cursor->present->range_count;
}

static const struct present_range *range_at(const struct cursor *cursor)
{
    return &cursor->present->ranges[cursor->index];
}

static void enter(struct cursor *cursor)
{
    if (!at_end(cursor))
        cursor->next = range_at(cursor)->first;
}

static void advance(struct cursor *cursor, uint64_t last)
{
    if (last < range_at(cursor)->last) {
        cursor->next = last + 1;
        return;
    }
    cursor->index++;
    enter(cursor);
}

static bool is_acked(const struct tokens *tokens, uint32_t client, uint64_t seq)
{
    const uint16_t *state = tokens_state(tokens, client, seq);

    return state != NULL && (*state & TOKEN_CLASS_MASK) == TOKEN_ACKED;
}

static uint64_t count_in_doubt(const struct tokens *tokens, uint32_t client, uint64_t first,
                               uint64_t last)
{
    uint64_t count = 0;

    for (uint64_t seq = first; seq <= last && tokens_state(tokens, client, seq) != NULL; seq++) {
        unsigned class = *tokens_state(tokens, client, seq) & TOKEN_CLASS_MASK;

        count += class == TOKEN_IN_DOUBT || class == TOKEN_INTENT;
    }
    return count;
}

static void add_missing(const struct tokens *tokens, uint32_t client, uint64_t first, uint64_t last,
                        struct present_difference *difference)
{
    difference->missing += last - first + 1;
    difference->missing_in_doubt += count_in_doubt(tokens, client, first, last);
    for (uint64_t seq = first; seq <= last; seq++) {
        if (tokens_state(tokens, client, seq) == NULL) /* behind what the ledgers know */
            break;
        difference->missing_acked += is_acked(tokens, client, seq);
    }
}

/* Take the part of `one` that lies before `other` begins; false when they begin together. */
static bool take_alone(struct cursor *one, const struct cursor *other, uint32_t *ret_client,
                       uint64_t *ret_first, uint64_t *ret_last)
{
    if (at_end(one))
        return false;
    const struct present_range *range = range_at(one);
    uint64_t last = range->last;
    if (!at_end(other)) {
        uint32_t client = range_at(other)->client;
        if (client < range->client || (client == range->client && other->next <= one->next))
            return false;
        if (client == range->client && other->next <= last)
            last = other->next - 1;
    }
    *ret_client = range->client;
    *ret_first = one->next;
    *ret_last = last;
    advance(one, last);
    return true;
}

static uint64_t count_new_odd(const struct present *primary, const struct present *other)
{
    uint64_t count = 0;
    size_t at = 0;

    for (size_t i = 0; i < other->odd_count; i++) {
        const struct present_odd *odd = &other->odd[i];
        while (at < primary->odd_count &&
               (primary->odd[at].client < odd->client ||
                (primary->odd[at].client == odd->client && primary->odd[at].seq < odd->seq)))
            at++;
        if (at == primary->odd_count || primary->odd[at].client != odd->client ||
            primary->odd[at].seq != odd->seq || primary->odd[at].rows != odd->rows ||
            primary->odd[at].bad != odd->bad)
            count++;
    }
    return count;
}

/* One that the other holds otherwise is not missing there. */
static void take_back_odd(const struct tokens *tokens, const struct present *primary,
                          const struct present *other, struct present_difference *difference)
{
    for (size_t i = 0; i < other->odd_count; i++) {
        const struct present_odd *odd = &other->odd[i];
        if (!present_has(primary, odd->client, odd->seq))
            continue;
        difference->missing--;
        difference->missing_in_doubt -= count_in_doubt(tokens, odd->client, odd->seq, odd->seq);
        difference->missing_acked -= is_acked(tokens, odd->client, odd->seq);
    }
}

struct present_difference present_compare(const struct tokens *tokens,
                                          const struct present *primary,
                                          const struct present *other)
{
    struct present_difference difference = {.odd = count_new_odd(primary, other)};
    struct cursor ours = {.present = primary};
    struct cursor theirs = {.present = other};
    uint32_t client;
    uint64_t first;
    uint64_t last;

    enter(&ours);
    enter(&theirs);
    while (!at_end(&ours) || !at_end(&theirs)) {
        if (take_alone(&ours, &theirs, &client, &first, &last)) {
            add_missing(tokens, client, first, last, &difference);
        } else if (take_alone(&theirs, &ours, &client, &first, &last)) {
            difference.extra += last - first + 1;
            difference.extra_in_doubt += count_in_doubt(tokens, client, first, last);
        } else { /* both begin at the same token */
            last = range_at(&ours)->last;
            if (range_at(&theirs)->last < last)
                last = range_at(&theirs)->last;
            advance(&ours, last);
            advance(&theirs, last);
        }
    }
    take_back_odd(tokens, primary, other, &difference);
    return difference;
}
