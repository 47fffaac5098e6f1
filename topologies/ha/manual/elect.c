/* SPDX-License-Identifier: MIT */
#include "topologies/ha/manual/elect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/utf8.h"
#include "lib/pg/pg.h"

static bool is_candidate(const struct memory *memory, const struct ha_member *member)
{
    return member->running && !member->primary && member->node != memory->primary;
}

/* Written to disk by the walreceiver, as far as it was replayed or further. */
static bool received(const struct ha_member *member)
{
    uint64_t receive_lsn = member->server.receive_lsn.value;

    return receive_lsn > 0 && receive_lsn >= member->server.replay_lsn.value;
}

static bool is_named(const struct memory *memory, struct arena *arena,
                     const struct ha_member *member)
{
    struct quorum_set set;

    for (size_t i = 0; i < memory->sets.count; i++)
        if (quorum_parse(arena, memory->sets.items[i], &set, NULL) == STATUS_OK &&
            quorum_names(&set, member->node->application_name))
            return true;
    return false;
}

/* Outside the quorum, any delay or the lack of a sync set of its own shows that it is not to lead.
 */
static bool is_eligible(const struct memory *memory, const struct ha_member *member, bool named)
{
    bool synchronous =
        memory->sets.count > 0 && memory->sets.items[memory->sets.count - 1][0] != '\0';

    if (member->delayed || named || !synchronous)
        return !member->delayed;
    return member->delay_ms == 0 && member->server.sync_set[0] != '\0';
}

static bool is_ahead(const struct ha_member *a, const struct ha_member *b)
{
    return a->timeline != b->timeline ? a->timeline > b->timeline : a->lsn > b->lsn;
}

static int compare(const void *left, const void *right)
{
    const struct candidate *first = left, *second = right;
    const struct ha_member *a = first->member, *b = second->member;

    if (is_ahead(a, b) || is_ahead(b, a))
        return is_ahead(a, b) ? -1 : 1;
    if (a->cascading != b->cascading)
        return b->cascading ? -1 : 1;
    if (first->named != second->named)
        return first->named ? -1 : 1;
    return strcmp(a->node->name, b->node->name);
}

/* `early`: before the failover, in which the chosen one first gets what another has more. */
static void choose(struct election *election, bool early)
{
    for (size_t i = 0; i < election->count && election->chosen == NULL; i++)
        if (election->candidates[i].eligible)
            election->chosen = election->candidates[i].member;
    for (size_t i = 0; i < election->count && election->chosen != NULL; i++) {
        if (!is_ahead(election->candidates[i].member, election->chosen))
            break;
        election->candidates[i].vote = election->candidates[i].vote && early;
        election->ahead = election->candidates[0].member;
    }
}

static void list_candidates(const struct memory *memory, const struct ha_state *state,
                            const bool *stopped, bool fenced, struct election *election)
{
    election->candidates = arena_array(state->arena, state->count, sizeof *election->candidates);
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        if (!is_candidate(memory, member))
            continue;
        bool silent = fenced || stopped == NULL || stopped[i];
        bool named = is_named(memory, state->arena, member);
        /* after a restart, a delayed standby does not know how much WAL it has */
        bool known = member->lsn > 0 && (!member->delayed || received(member));
        election->candidates[election->count++] =
            (struct candidate){.member = member,
                               .vote = silent && known && memory_votes(memory, member),
                               .named = named,
                               .eligible = is_eligible(memory, member, named)};
    }
    qsort(election->candidates, election->count, sizeof *election->candidates, compare);
    choose(election, stopped == NULL);
}

static size_t heard_of(const struct election *election, const struct quorum_set *set)
{
    size_t heard = 0;

    for (size_t i = 0; i < election->count; i++)
        heard += election->candidates[i].vote &&
                 quorum_names(set, election->candidates[i].member->node->application_name);
    return heard;
}

static void explain(struct election *election, const char *setting, const struct quorum_set *set,
                    size_t members)
{
    char *text = election->reason;
    size_t size = sizeof election->reason;

    if (set->method == QUORUM_NONE)
        snprintf(text, size,
                 "synchronous_standby_names was empty: commits were acknowledged without waiting "
                 "for a standby");
    else if (set->wildcard)
        snprintf(text, size,
                 "synchronous_standby_names '%s' has a wildcard: the standbys that acknowledged "
                 "commits are unknown",
                 setting);
    else
        snprintf(text, size,
                 "%zu of '%s' available, %zu needed: %zu of %zu standbys acknowledge a commit, so "
                 "a missing, erased or rebuilt standby may have held the only copy",
                 election->heard, setting, election->needed, set->k, members);
}

/* Keep the set that lacks most. */
static void weigh(const struct memory *memory, const struct ha_state *state, const char *setting,
                  struct election *election)
{
    struct quorum_set set;
    struct error err;
    bool first = election->set == NULL;

    if (quorum_parse(state->arena, setting, &set, &err) != STATUS_OK) {
        election->safe = false;
        election->set = setting;
        election->needed = QUORUM_IMPOSSIBLE;
        election->heard = 0;
        utf8_print(election->reason, sizeof election->reason, "%s", err.message);
        return;
    }
    const char *primary = memory->primary->application_name;
    size_t needed = quorum_needed(&set, primary), heard = heard_of(election, &set);
    if (!first && needed + election->heard <= election->needed + heard)
        return;
    election->set = setting;
    election->needed = needed;
    election->heard = heard;
    if (heard < needed) {
        election->safe = false;
        explain(election, setting, &set, quorum_size(&set, primary));
    }
}

void elect_best(const struct memory *memory, const struct ha_state *state, const bool *stopped,
                bool fenced, struct election *ret_election)
{
    struct election election = {.safe = memory->sets.count > 0};

    list_candidates(memory, state, stopped, fenced, &election);
    for (size_t i = 0; i < memory->sets.count; i++)
        weigh(memory, state, memory->sets.items[i], &election);
    if (memory->weak != NULL) {
        election.safe = false;
        snprintf(election.reason, sizeof election.reason,
                 "synchronous_commit was %s: commits were acknowledged before a standby had "
                 "flushed them",
                 memory->weak);
    }
    if (election.chosen == NULL) {
        election.safe = false;
        snprintf(election.reason, sizeof election.reason, "%s",
                 election.count == 0 ? "no standby accepts connections"
                                     : "the only standbys that accept connections are delayed, or "
                                       "are not set up to be promoted");
    }
    *ret_election = election;
}

void elect_prefer(struct election *election, const struct topology_node *node)
{
    for (size_t i = 0; i < election->count; i++) {
        const struct candidate *candidate = &election->candidates[i];

        if (candidate->member->node == node && candidate->eligible &&
            !is_ahead(election->chosen, candidate->member))
            election->chosen = candidate->member;
    }
}

bool elect_settled(const struct ha_state *before, const struct ha_state *now)
{
    for (size_t i = 0; i < now->count; i++) {
        const struct ha_member *member = &now->members[i];
        if (!member->running || member->primary || member->delayed)
            continue;
        const struct ha_member *earlier =
            before == NULL ? NULL : ha_member_of(before, member->node);
        bool same = earlier != NULL && earlier->running && earlier->lsn == member->lsn;
        if (!same && !received(member))
            return false;
    }
    return true;
}
