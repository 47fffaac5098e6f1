/* SPDX-License-Identifier: MIT */
#include "topologies/ha/manual/memory.h"

#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"

#define SCHEMA_FILE "topologies/ha/manual/told.def"
#include "lib/schema/schema_tables.def"

const struct ha_member *memory_member_named(const struct ha_state *state, const char *name)
{
    for (size_t i = 0; name != NULL && i < state->count; i++)
        if (strcmp(state->members[i].node->name, name) == 0)
            return &state->members[i];
    return NULL;
}

static struct voter *voter_of(const struct memory *memory, const struct topology_node *node)
{
    for (size_t i = 0; i < memory->count; i++)
        if (memory->voters[i].node == node)
            return &memory->voters[i];
    return NULL;
}

/* "" when the answer has none or one that is too long to be kept whole. */
static void incarnation_of(const struct ha_member *member, char text[INCARNATION_SIZE])
{
    int length = snprintf(text, INCARNATION_SIZE, "%s", ha_incarnation(member));

    if (length < 0 || length >= INCARNATION_SIZE)
        text[0] = '\0';
}

static void remember_set(struct memory *memory, const char *setting)
{
    for (size_t i = 0; i < memory->sets.count; i++)
        if (strcmp(memory->sets.items[i], setting) == 0)
            return;
    LIST_ADD(memory->arena, memory->sets, arena_strdup(memory->arena, setting));
}

/* Only at the levels on and remote_apply is an acknowledged commit flushed by the sync set. */
static void learn_setting(struct memory *memory, const struct ha_member *primary)
{
    const char *level = primary->answer.synchronous_commit;

    remember_set(memory, primary->server.sync_set);
    if (memory->weak == NULL && strcmp(level, "on") != 0 && strcmp(level, "remote_apply") != 0)
        memory->weak = arena_strdup(memory->arena, level);
}

/*
 * In three looks: a new folder; then where the primary is, which is at or above everything that
 * the folder before it acknowledged (the answers of one look are not of one instant); then whether
 * that is flushed here.
 */
static void learn_vote(struct voter *voter, const struct ha_member *member,
                       const struct ha_member *primary)
{
    char incarnation[INCARNATION_SIZE];

    if (voter == NULL || !member->streaming || member->timeline != primary->timeline)
        return;
    incarnation_of(member, incarnation);
    if (strcmp(voter->seen, incarnation) != 0) {
        memcpy(voter->seen, incarnation, sizeof incarnation);
        voter->mark_lsn = 0;
    } else if (voter->mark_lsn == 0) {
        voter->mark_lsn = primary->lsn;
    } else if (member->lsn >= voter->mark_lsn) {
        memcpy(voter->incarnation, incarnation, sizeof incarnation);
    }
}

/* Nothing is known yet but who the primary is. */
static void forget(struct memory *memory, struct arena *arena, const struct ha_state *state,
                   const struct topology_node *primary, uint32_t timeline)
{
    *memory = (struct memory){
        .arena = arena, .primary = primary, .timeline = timeline, .count = state->count};
    memory->voters = arena_array(arena, state->count, sizeof *memory->voters);
    for (size_t i = 0; i < state->count; i++)
        memory->voters[i].node = state->members[i].node;
}

void memory_begin(struct memory *memory, struct arena *arena, const struct ha_state *state,
                  const struct ha_member *primary)
{
    forget(memory, arena, state, primary->node, primary->timeline);
    incarnation_of(primary, memory->incarnation);
    memory_learn(memory, state);
}

void memory_learn(struct memory *memory, const struct ha_state *state)
{
    const struct ha_member *primary = ha_member_of(state, memory->primary);

    if (primary == NULL || !primary->primary || primary->timeline != memory->timeline)
        return;
    learn_setting(memory, primary);
    for (size_t i = 0; i < state->count; i++)
        if (&state->members[i] != primary)
            learn_vote(voter_of(memory, state->members[i].node), &state->members[i], primary);
}

bool memory_votes(const struct memory *memory, const struct ha_member *member)
{
    const struct voter *voter = voter_of(memory, member->node);
    char incarnation[INCARNATION_SIZE];

    if (voter == NULL || !member->running || member->primary || voter->incarnation[0] == '\0')
        return false;
    incarnation_of(member, incarnation);
    return strcmp(voter->incarnation, incarnation) == 0;
}

void memory_distrust(struct memory *memory, const struct topology_node *node)
{
    struct voter *voter = voter_of(memory, node);

    if (voter == NULL)
        return;
    voter->incarnation[0] = voter->seen[0] = '\0';
    voter->mark_lsn = 0;
}

bool memory_complete(const struct memory *memory, const struct ha_state *state,
                     const char **ret_missing)
{
    for (size_t i = 0; i < state->count; i++) {
        if (state->members[i].node == memory->primary || state->members[i].delayed ||
            memory_votes(memory, &state->members[i]))
            continue;
        *ret_missing = state->members[i].node->name;
        return false;
    }
    return true;
}

/* ---- for another process ---- */

struct saved_memory memory_save(struct arena *arena, const struct memory *memory)
{
    json_t *votes = json_own(arena, json_object());

    for (size_t i = 0; i < memory->count; i++)
        if (memory->voters[i].incarnation[0] != '\0')
            json_object_set_new(votes, memory->voters[i].node->name,
                                json_string(memory->voters[i].incarnation));
    return (struct saved_memory){.primary = memory->primary->name,
                                 .timeline = memory->timeline,
                                 .incarnation = memory->incarnation,
                                 .sync_sets = {memory->sets.count, memory->sets.items},
                                 .weak = memory->weak,
                                 .votes = {votes}};
}

bool memory_recall(struct memory *memory, struct arena *arena, const struct ha_state *state,
                   const struct saved_memory *saved)
{
    const struct ha_member *primary = memory_member_named(state, saved->primary);

    if (primary == NULL)
        return false;
    forget(memory, arena, state, primary->node, (uint32_t) saved->timeline);
    snprintf(memory->incarnation, INCARNATION_SIZE, "%s", saved->incarnation);
    EACH (set, saved->sync_sets)
        remember_set(memory, *set);
    memory->weak = saved->weak == NULL ? NULL : arena_strdup(arena, saved->weak);
    for (size_t i = 0; i < memory->count; i++) {
        const char *vote = values_text(saved->votes, memory->voters[i].node->name);

        snprintf(memory->voters[i].incarnation, INCARNATION_SIZE, "%s", vote != NULL ? vote : "");
    }
    return true;
}
