/* SPDX-License-Identifier: MIT */
/*
 * The members as their agents see them. During the method they are surveyed about once a second.
 * At the end, the standbys get the time to replay what the primary has. Then the state of the
 * replication is journaled, from both of its ends, and the rows of every member are fetched.
 */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/parts/archive.h"
#include "topologies/ha/layout.h"

enum { SURVEY_MS = 2000, QUORUM_MS = 20000, REPLAY_POLL_MS = 100 };

struct members_run {
    bool surveying;
    size_t faults_before_survey;
    struct standby_lags lags;
    const struct ha_member *compared;
};

static struct members_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_members);
}

/* ---- during the method ---- */

static void on_survey(void *argument, const struct ha_state *state)
{
    struct engine *engine = argument;
    struct members_run *self = state_of(engine);

    self->surveying = false;
    survey_lags(engine->arena, state, &self->lags);
    engine_journal_members(engine, state, false);
    waits_poll(engine, state);
    archive_traffic_poll(engine, state);
    archive_note_target(engine, state, self->faults_before_survey);
}

static void survey(struct engine *engine)
{
    struct members_run *self = state_of(engine);

    if (self->surveying)
        return;
    self->surveying = true;
    self->faults_before_survey = method_faults_injected(engine);
    survey_start(&engine->ha, SURVEY_MS, on_survey, engine);
}

struct standby_lags members_standby_lags(const struct engine *engine)
{
    const struct members_run *self = state_of(engine);

    return self != NULL ? self->lags : (struct standby_lags){0};
}

/* ---- replication ---- */

static bool all_replayed(const struct ha_state *state, uint64_t lsn)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (!member->primary && member->running && !member->delayed &&
            member->server.replay_lsn.value < lsn)
            return false;
    }
    return true;
}

/* Absence on a standby means something only once it has replayed what the primary had. */
enum status members_await_replay(struct engine *engine, uint64_t lsn, struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&engine->ha, HA_STALL_MS);
    int64_t deadline_ns = deadline_in_ms(HA_STALL_MS);

    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;
        enum status status = engine->ha.driver->state(&engine->ha, arena, &state, err);

        if (status == STATUS_OK && all_replayed(&state, lsn))
            return STATUS_OK;
        if (status == STATUS_OK && ha_wait_over(&engine->ha, deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "a standby's replay stands still before the primary's WAL position");
        if (status == STATUS_OK)
            status = cluster_pause(engine->cluster, REPLAY_POLL_MS, err);
        if (status != STATUS_OK)
            return status;
    }
}

struct slot_list {
    size_t count;
    const struct run_slot *items;
};

/* The slots that outlive a session. Idle ones keep WAL until the disk is full. */
static struct slot_list permanent_slots(struct arena *arena, const struct ha_member *member,
                                        bool only_idle)
{
    struct slot_list slots = {.items = schema_no_items};

    EACH (slot, member->server.slots)
        if (!slot->temporary && (!only_idle || (!slot->active && slot->restart_lsn.known)))
            LIST_ADD(arena, slots, .name = slot->name, .active = slot->active,
                     .restart_lsn = slot->restart_lsn);
    return slots;
}

enum status members_journal_slots(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    enum status status = ha_await(&engine->ha, arena, &state, err);

    for (size_t i = 0; status == STATUS_OK && i < state.count; i++) {
        const struct ha_member *member = &state.members[i];
        const struct slot_list slots = permanent_slots(arena, member, false);

        if (member->running)
            JOURNAL(engine->journal, slots, .node = member->node->name,
                    .slots = {slots.count, slots.items});
    }
    return status;
}

static bool is_past_fork(const struct ha_member *primary, const struct ha_member *member)
{
    EACH (ended, primary->server.history)
        if (ended->timeline == member->timeline)
            return member->lsn > ended->lsn;
    return false;
}

/* What the primary says of a standby, and what the standby says of itself. */
static struct run_standby describe_standby(struct arena *arena, const struct ha_member *primary,
                                           const struct ha_member *member)
{
    static const struct server_standby unlisted = {.state = "", .sync_state = ""};
    const struct server_standby *row = layout_sender_row(primary, member->node->application_name);
    const struct slot_list idle = permanent_slots(arena, member, true);
    struct texts names = {.items = schema_no_items};

    if (row == NULL)
        row = &unlisted;
    EACH (slot, member->server.slots)
        LIST_ADD(arena, names, slot->name);
    return (struct run_standby){.node = member->node->name,
                                .state = row->state,
                                .sync_state = row->sync_state,
                                .flush_lsn = row->flush_lsn,
                                .own_receive_lsn = member->server.receive_lsn,
                                .own_replay_lsn = member->server.replay_lsn,
                                .streaming = member->streaming,
                                .timeline = member->timeline,
                                .idle_slots = {idle.count, idle.items},
                                .upstream = member->cascading ? member->upstream->node->name : NULL,
                                .slot = layout_slot(member),
                                .slots = names,
                                .delayed = member->delayed,
                                .holding = member->holding,
                                .past_fork = is_past_fork(primary, member)};
}

/* `reached` is a position that every standby has had the time to reach. */
static void journal_replication(struct engine *engine, const struct ha_state *state,
                                const struct ha_member *primary, uint64_t reached)
{
    struct run_standby *standbys = arena_array(state->arena, state->count, sizeof *standbys);
    const struct slot_list slots = permanent_slots(state->arena, primary, false);
    size_t count = 0;

    for (size_t i = 0; i < state->count; i++)
        if (&state->members[i] != primary)
            standbys[count++] = describe_standby(state->arena, primary, &state->members[i]);
    JOURNAL(engine->journal, replication, .primary = primary->node->name, .lsn = reached,
            .sync_set = state->sync_set, .standbys = {count, standbys},
            .slots = {slots.count, slots.items},
            .foreign_sync = KNOWN((int64_t) layout_foreign_sync(state, primary)));
}

static void journal_timeline(struct engine *engine, const struct ha_member *primary)
{
    struct event_timeline event = {.node = primary->node->name, .timeline = primary->timeline};

    EACH (ended, primary->server.history)
        LIST_ADD(engine->arena, event.history, .timeline = ended->timeline, .lsn = ended->lsn);
    JOURNAL_FROM(engine->journal, timeline, &event);
}

static void journal_quorum_wait(struct engine *engine, const char *primary)
{
    json_t *result = NULL;
    struct error error = {0};

    if (cluster_call(
            engine->cluster, primary,
            REQUEST_OF(postgres_quorum_wait, .run = engine->run, .timeout_ms = KNOWN(QUORUM_MS)),
            QUORUM_MS + STATE_MS, &result, &error) != STATUS_OK) {
        journal_note(engine->journal, "could not verify that a commit waits for a standby: %s",
                     error.message);
        return;
    }
    json_t *event = json_pack("{s:s}", "node", primary);
    json_object_del(result, "event"); /* PostgreSQL's wait event; the journal has its own `event` */
    json_object_update_missing(event, result);
    json_decref(result);
    journal_event(engine->journal, EVENT_quorum_wait, event);
}

/* ---- all of it ---- */

static void compare_members(struct engine *engine)
{
    const struct ha_member *primary = collect_primary(engine);
    struct ha_state state;
    struct error error = {0};

    if (primary == NULL)
        return;
    uint64_t reached = primary->lsn;
    journal_timeline(engine, primary);
    journal_quorum_wait(engine, primary->node->name);
    if (members_await_replay(engine, reached, &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message);
    if (ha_await(&engine->ha, engine->arena, &state, &error) != STATUS_OK ||
        (primary = ha_primary(&state)) == NULL) {
        journal_note(engine->journal, "lost the primary during the checks");
        return;
    }
    journal_replication(engine, &state, primary, reached);
    for (size_t i = 0; i < state.count; i++)
        if (state.members[i].running && !state.members[i].delayed)
            collect_rows(engine, &state.members[i]);
    state_of(engine)->compared = primary;
}

const struct ha_member *members_compared_primary(const struct engine *engine)
{
    const struct members_run *self = state_of(engine);

    return self != NULL ? self->compared : NULL;
}

const struct run_part part_members = {
    .size = sizeof(struct members_run),
    .begin = members_journal_slots,
    .poll = survey,
    .collect = compare_members,
};
