/* SPDX-License-Identifier: MIT */
#include "topologies/ha/watch.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum {
    CALM_LOOK_MS = 1000,
    UNEASY_MS = 400, /* without an acknowledgement (reported every 200 ms): from then on, */
    LOOK_MS = 100,   /* so often */
    RECOVERY_LOOK_MS = 200,
    LONG_START_MS = 5000, /* from then on, frequent polls would only slow the primary's redo */
    CLOCK_SHIFT_MS = 20,  /* a new estimate of a clock moves an old acknowledgement a little */
    DETECT_MS = 1000
};

struct watch {
    const struct topology_node *primary; /* last one seen alone */
    uint32_t timeline;
    int64_t looked_ns;
    bool stopped;   /* the writers are without acknowledgements, told */
    bool promoted;  /* another primary was seen, the writers have not been acknowledged since */
    bool lost;      /* the primary was seen not to be one */
    bool starting;  /* its server refuses connections because it recovers */
    bool unsynced;  /* and no synchronous standby has been seen on it */
    int64_t ack_ns; /* their last acknowledgement when it was seen */
    size_t count;
    bool *in_place; /* a database node each, in order: primary, or a standby that streams */
};

/* Behind a connection string, only the clients' writes are watched. */
static bool has_members(const struct ha *ha)
{
    return ha->topology->url == NULL;
}

static bool in_place(const struct ha_member *member)
{
    return member->primary || member->streaming;
}

static void take_places(struct watch *watch, const struct ha_state *state)
{
    for (size_t i = 0; i < watch->count && i < state->count; i++)
        if (!ha_late(&state->members[i]))
            watch->in_place[i] = in_place(&state->members[i]);
}

enum status watch_begin(struct ha *ha, struct watch **ret_watch, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state = {0};

    if (ha->topology->endpoint.managed) {
        error_set(err, STATUS_INVALID, "routing: manager is not supported with the HA manager '%s'",
                  ha->driver->name);
        error_hint(err, "Use routing: hosts, or the HA manager manual.");
        return STATUS_INVALID;
    }
    if (has_members(ha))
        TRY(ha_ask(ha, arena, &state, err));
    if (ha_awaits_answer(&state))
        TRY(ha_await(ha, arena, &state, err));
    struct watch *watch = calloc(1, sizeof *watch);
    bool *places = calloc(state.count + 1, sizeof *places);
    if (watch == NULL || places == NULL)
        abort(); /* as an arena does */
    watch->in_place = places;
    watch->count = state.count;
    take_places(watch, &state);
    watch->primary = state.primary;
    for (size_t i = 0; i < state.count; i++)
        if (state.members[i].node == state.primary)
            watch->timeline = state.members[i].timeline;
    watch->looked_ns = clock_boot_ns();
    *ret_watch = watch;
    return STATUS_OK;
}

static int64_t last_ack(const struct ha *ha)
{
    return ha->last_ack == NULL ? 0 : ha->last_ack(ha->argument);
}

static void note_writes(struct ha *ha, struct watch *watch, int64_t ack_ns, int64_t quiet_ms,
                        bool stopped)
{
    const char *node = watch->primary == NULL ? NULL : watch->primary->name;

    /* a promotion that was seen already implies the detection */
    if (stopped && !watch->stopped && !watch->promoted)
        ha_report(ha, HA_EVENT_OF(detect, node, .quiet_ms = quiet_ms,
                                  .text = "client writes are not being acknowledged"));
    if (has_members(ha) ? watch->promoted && ack_ns > watch->ack_ns : watch->stopped && !stopped) {
        ha_report(ha, HA_EVENT_OF(route, node, .text = "client writes are acknowledged again"));
        watch->promoted = false;
    }
    watch->stopped = stopped;
}

/* Stopped or demoted; a server that only does not answer may be the primary all along. */
static bool is_down(const struct ha_member *member)
{
    return member->reachable && !member->primary && (member->running || !member->server.running);
}

/* `since_ms` is the time since the previous poll, and so the resolution of the event. */
static void note_primary(struct ha *ha, struct watch *watch, const struct ha_state *state,
                         int64_t since_ms)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        watch->lost = watch->lost || (member->node == watch->primary && is_down(member));
        if (member->node != state->primary ||
            (member->node == watch->primary && member->timeline == watch->timeline && !watch->lost))
            continue;
        /* ha.promote has all the members of ha.restart */
        ha_report(
            ha, member->node == watch->primary ? "ha.restart" : "ha.promote", member->node->name,
            JSON_OF(ha_restart_event, .timeline = member->timeline, .fork_lsn = member->fork_lsn,
                    .resolution_ms = KNOWN(since_ms), .text = "observed as primary"));
        watch->primary = member->node;
        watch->timeline = member->timeline;
        watch->promoted = watch->unsynced = true;
        watch->lost = false;
        watch->ack_ns = last_ack(ha) + CLOCK_SHIFT_MS * NS_PER_MS;
    }
}

static void note_sync(struct ha *ha, struct watch *watch, const struct ha_state *state,
                      int64_t since_ms)
{
    for (size_t i = 0; watch->unsynced && state->primary == watch->primary && i < state->count;
         i++) {
        if (!state->members[i].sync)
            continue;
        ha_report_text(ha,
                       HA_EVENT_OF(sync, state->primary->name, .resolution_ms = KNOWN(since_ms)),
                       "%s is attached as a synchronous standby", state->members[i].node->name);
        watch->unsynced = false;
    }
}

/* Reports members that stream again. A poll does not show how the manager repaired them. */
static void note_members(struct ha *ha, struct watch *watch, const struct ha_state *state,
                         int64_t since_ms)
{
    for (size_t i = 0; i < watch->count && i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        if (watch->in_place[i] || !member->streaming || state->primary == NULL)
            continue;
        ha_report(ha,
                  HA_EVENT_OF(rejoin, member->node->name, .how = "streaming",
                              .timeline = KNOWN(member->timeline), .resolution_ms = KNOWN(since_ms),
                              .text = "observed streaming again"));
    }
    take_places(watch, state);
}

static enum status poll_members(struct ha *ha, struct watch *watch, struct arena *arena,
                                struct ha_state *ret_state, struct error *err)
{
    struct ha_state state;

    TRY(ha_ask(ha, arena, &state, err));
    int64_t since_ms = (clock_boot_ns() - watch->looked_ns) / NS_PER_MS;
    watch->looked_ns = clock_boot_ns();
    note_primary(ha, watch, &state, since_ms);
    const struct ha_member *primary = ha_member_of(&state, watch->primary);
    watch->starting = primary != NULL && ha_starting(primary) && primary->server.recovering != NULL;
    note_sync(ha, watch, &state, since_ms);
    note_members(ha, watch, &state, since_ms);
    *ret_state = state;
    return STATUS_OK;
}

const struct topology_node *watch_primary(const struct watch *watch)
{
    return watch->primary;
}

bool watch_writes_stalled(const struct ha *ha)
{
    int64_t ack_ns = last_ack(ha);

    return ack_ns > 0 &&
           clock_boot_ns() - ack_ns >= pace_silence_ms(ha->pace, UNEASY_MS) * NS_PER_MS;
}

enum status watch_attend(struct ha *ha, struct watch *watch, struct error *err)
{
    int64_t detect_ms = ha->topology->ha.detect_ms > 0 ? ha->topology->ha.detect_ms : DETECT_MS;
    int64_t ack_ns = last_ack(ha);
    int64_t now_ns = clock_boot_ns(), quiet_ms = (now_ns - ack_ns) / NS_PER_MS;
    bool stopped = ack_ns > 0 &&
                   quiet_ms >= (has_members(ha) ? detect_ms : pace_silence_ms(ha->pace, detect_ms));
    bool uneasy = watch->promoted ||
                  (watch_writes_stalled(ha) && !(watch->starting && quiet_ms > LONG_START_MS));
    bool due = now_ns - watch->looked_ns >=
               pace_poll_ms(ha->pace, uneasy ? LOOK_MS : CALM_LOOK_MS) * NS_PER_MS;
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    enum status status = STATUS_OK;

    /* when writes are back, who took them is asked before that is told */
    if (has_members(ha) && (due || (watch->stopped && !stopped)))
        status = poll_members(ha, watch, arena, &state, err);
    if (status == STATUS_OK)
        note_writes(ha, watch, ack_ns, quiet_ms, stopped);
    return status;
}

/*
 * Both ends of a replication connection say "streaming" for a while after its packets were dropped.
 * A standby is back when it has received what the primary had written at an earlier poll.
 */
static bool has_recovered(const struct ha_state *state, uint64_t *mark_lsn, struct error *why)
{
    if (!ha_healthy(state, why)) {
        *mark_lsn = 0;
        return false;
    }
    if (*mark_lsn == 0)
        *mark_lsn = ha_primary(state)->lsn;
    for (size_t i = 0; i < state->count; i++)
        if (!state->members[i].holding && state->members[i].lsn < *mark_lsn) {
            error_set(why, STATUS_FAILED, "%s reports streaming, but receives no WAL",
                      state->members[i].node->name);
            return false;
        }
    return true;
}

enum status watch_recover(struct ha *ha, struct watch *watch, int64_t deadline_ns,
                          struct error *err)
{
    uint64_t mark_lsn = 0;

    if (!has_members(ha))
        return STATUS_OK;
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;
        struct error why = {0};

        TRY(poll_members(ha, watch, arena, &state, err));
        if (has_recovered(&state, &mark_lsn, &why))
            return STATUS_OK;
        if (ha->recovery_waits != NULL)
            ha->recovery_waits(ha->argument, &state);
        if (ha_wait_over(ha, deadline_ns)) {
            error_set(err, STATUS_TIMEOUT, "not recovered: %s", why.message);
            if (!ha_awaits_answer(&state))
                error_hint(err, "Recovery is the responsibility of %s.", ha->driver->whose);
            return STATUS_TIMEOUT;
        }
        TRY(cluster_pause(ha->cluster, pace_poll_ms(ha->pace, RECOVERY_LOOK_MS), err));
    }
}

void watch_free(struct watch *watch)
{
    if (watch != NULL)
        free(watch->in_place);
    free(watch);
}
