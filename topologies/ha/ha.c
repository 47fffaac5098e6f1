/* SPDX-License-Identifier: MIT */
#include "topologies/ha/ha.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "topologies/ha/layout.h"
#include "topologies/ha/quorum.h"

/* An agent gives a hung server two seconds and then describes it from outside. */
enum { ASK_TIMEOUT_MS = 3000, ASK_AGAIN_MS = 200, WHY_MAXIMUM = 900 };
enum { RESTORE_HANGS_MS = 3000 }; /* a segment, or that there is none, comes sooner */

#define HA(driver) extern const struct ha_driver driver;
#include "topologies/ha/ha.def"
#undef HA

static const struct ha_driver *const drivers[] = {
#define HA(driver) &driver,
#include "topologies/ha/ha.def"
#undef HA
};

const struct ha_driver *ha_find(const char *name)
{
    for (size_t i = 0; i < sizeof drivers / sizeof drivers[0]; i++)
        if (strcasecmp(drivers[i]->name, name) == 0)
            return drivers[i];
    return NULL;
}

const struct ha_driver *ha_of(const struct topology *topology, bool observe_only)
{
    const struct ha_driver *driver =
        topology->ha.manager == NULL ? NULL : ha_find(topology->ha.manager);

    return driver == NULL || (observe_only && driver->ordeal_may != 0) ? &ha_observe : driver;
}

bool ha_may(const struct ha_driver *driver, enum ha_permission permission)
{
    return (driver->ordeal_may & (unsigned) permission) != 0;
}

bool ha_leaves_postgres_to_systemd(const struct ha_driver *driver)
{
    return !ha_may(driver, HA_STOP_SERVER) && driver->process == NULL;
}

bool ha_owns_setting(const struct ha_driver *driver, const char *name)
{
    for (const char *const *owned = driver->owned_settings; owned != NULL && *owned != NULL;
         owned++)
        if (fnmatch(*owned, name, 0) == 0)
            return true;
    return false;
}

enum status ha_inspect(struct ha *ha, struct arena *arena, struct error *err)
{
    return ha->driver->inspect == NULL ? STATUS_OK : ha->driver->inspect(ha, arena, err);
}

const char *const *ha_names(void)
{
    static const char *names[sizeof drivers / sizeof drivers[0] + 1];

    for (size_t i = 0; i < sizeof drivers / sizeof drivers[0]; i++)
        names[i] = drivers[i]->name;
    return names;
}

const char *ha_names_text(void)
{
    static char text[128];

    for (size_t i = 0, length = 0; i < sizeof drivers / sizeof drivers[0]; i++) {
        snprintf(text + length, sizeof text - length, "%s%s", i > 0 ? ", " : "", drivers[i]->name);
        length = strlen(text);
    }
    return text;
}

static uint64_t lsn_of(const json_t *object, const char *key)
{
    return pg_lsn_parse(json_text(object, key, ""));
}

static uint64_t position_of(const json_t *state, bool primary)
{
    uint64_t received = lsn_of(state, "receive_lsn"), replayed = lsn_of(state, "replay_lsn");
    uint64_t standby = received > replayed ? received : replayed;

    return primary || standby == 0 ? lsn_of(state, "lsn") : standby;
}

/* A standby asks its archive before it asks the primary, and waits as long as that takes. */
static const char *hindrance_of(const json_t *state)
{
    return json_number(state, "restoring_ms", 0) >= RESTORE_HANGS_MS
               ? ", waiting for restore_command"
               : "";
}

static const char *problem_of(struct arena *arena, const json_t *state, bool accepting)
{
    const char *error = json_text(state, "error", "");

    if (accepting)
        return NULL;
    if (json_flag(state, "warm_standby", false))
        return "PostgreSQL accepts no connections because hot_standby is off";
    const char *what = !json_flag(state, "data_exists", true) ? "data directory is missing"
                       : json_flag(state, "running", false)
                           ? "PostgreSQL is running but not responding"
                           : "PostgreSQL is down";
    what = arena_printf(arena, "%s%s", what, hindrance_of(state));
    return error[0] == '\0' ? what : arena_printf(arena, "%s (%s)", what, error);
}

static void read_member(struct arena *arena, const json_t *state, struct ha_member *member)
{
    const json_t *receiver = json_object_get(state, "receiver");

    member->reachable = true;
    member->state = state;
    member->running = json_flag(state, "accepting", false);
    member->primary = member->running && !json_flag(state, "in_recovery", true);
    member->timeline = (uint32_t) json_number(state, "timeline", 0);
    member->lsn = position_of(state, member->primary);
    member->streaming = member->running && !member->primary &&
                        strcmp(json_text(receiver, "status", ""), "streaming") == 0;
    member->problem = problem_of(arena, state, member->running);
}

static void take_answer(struct arena *arena, struct cluster_request *request,
                        struct ha_member *member)
{
    if (request->status == STATUS_OK && json_is_object(request->result)) {
        json_own(arena, request->result);
        read_member(arena, request->result, member);
        return;
    }
    json_decref(request->result);
    member->late = request->status == STATUS_TIMEOUT;
    member->problem =
        arena_printf(arena, "agent is not responding (%s)",
                     request->status == STATUS_OK ? "no state reported" : request->error.message);
}

static size_t count_databases(const struct topology *topology)
{
    size_t count = 0;

    for (size_t i = 0; i < topology->node_count; i++)
        count += (topology->nodes[i].roles & ROLE_DATABASE) != 0;
    return count;
}

static void list_members(const struct topology *topology, struct arena *arena,
                         struct ha_state *state)
{
    state->count = 0;
    state->members = arena_array(arena, count_databases(topology), sizeof *state->members);
    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            state->members[state->count++].node = &topology->nodes[i];
}

/* The agent waits for its server for half of timeout_ms. */
static json_t *state_params(const struct ha *ha)
{
    return ha->slow_poll_ms == 0
               ? NULL
               : json_pack("{s:I}", "timeout_ms", 2 * (json_int_t) ha->slow_poll_ms);
}

/* A connection that is known to be lost is not waited for. */
static enum status ask_all(struct ha *ha, struct arena *arena, struct ha_state *state,
                           struct error *err)
{
    struct cluster_request *requests = arena_array(arena, state->count, sizeof *requests);
    struct ha_member **asked = arena_array(arena, state->count, sizeof(struct ha_member *));
    enum status status = STATUS_OK;
    size_t count = 0;

    for (size_t i = 0; i < state->count; i++) {
        struct ha_member *member = &state->members[i];
        member->problem = "agent is not connected";
        if (!cluster_connected(ha->cluster, member->node->name))
            continue;
        requests[count] = (struct cluster_request){.node = member->node->name,
                                                   .method = "postgres.state",
                                                   .params = state_params(ha),
                                                   .timeout_ms = ASK_TIMEOUT_MS + ha->slow_poll_ms};
        asked[count++] = member;
    }
    if (count > 0)
        cluster_call_all(ha->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_INVALID) /* an older agent takes no parameter */
            requests[i].status =
                cluster_call(ha->cluster, requests[i].node, "postgres.state", NULL,
                             requests[i].timeout_ms, &requests[i].result, &requests[i].error);
        if (requests[i].status == STATUS_ABORTED) {
            status = STATUS_ABORTED;
            if (err != NULL)
                *err = requests[i].error;
        }
        take_answer(arena, &requests[i], asked[i]);
    }
    return status;
}

static const struct ha_member *find_primary(struct ha_state *state)
{
    const struct ha_member *primary = NULL;

    state->primary_count = 0;
    for (size_t i = 0; i < state->count; i++) {
        if (!state->members[i].primary)
            continue;
        state->primary_count++;
        primary = &state->members[i];
    }
    if (state->primary_count != 1)
        primary = NULL;
    state->primary = primary == NULL ? NULL : primary->node;
    return primary;
}

/* A setting that cannot be read names nobody; ha_healthy() complains about it. */
static void mark_sync(struct arena *arena, struct ha_state *state, const struct ha_member *primary)
{
    struct quorum_set set;

    state->sync_set = primary == NULL ? "" : json_text(primary->state, "sync_set", "");
    if (primary == NULL || quorum_parse(arena, state->sync_set, &set, NULL) != STATUS_OK)
        return;
    for (size_t i = 0; i < state->count; i++) {
        struct ha_member *member = &state->members[i];
        const char *name = member->node->application_name;

        member->sync =
            member != primary && quorum_names(&set, name) && layout_sends_to(primary, name);
        member->potential =
            member->sync &&
            strcmp(json_text(layout_sender_row(primary, name), "sync_state", ""), "potential") == 0;
    }
}

enum status ha_ask(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                   struct error *err)
{
    struct ha_state state = {.arena = arena, .sync_set = ""};

    list_members(ha->topology, arena, &state);
    enum status status = ask_all(ha, arena, &state, err);
    if (status != STATUS_OK)
        return status;
    mark_sync(arena, &state, find_primary(&state));
    layout_read(ha->cluster, &state);
    *ret_state = state;
    return STATUS_OK;
}

/* Agents of every version report a timeout of the login or of the query in these words. */
bool ha_late(const struct ha_member *member)
{
    return member->late ||
           (ha_starting(member) && strstr(json_text(member->state, "error", ""), "timed out"));
}

bool ha_awaits_answer(const struct ha_state *state)
{
    bool late = false;

    for (size_t i = 0; i < state->count; i++) {
        if (ha_late(&state->members[i]))
            late = true;
        else if (!state->members[i].running)
            return false;
    }
    return late && state->primary_count <= 1;
}

enum status ha_await(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                     struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(HA_LATE_MS);

    for (bool first = true;; first = false) {
        enum status status = ha->driver->state(ha, arena, ret_state, err);

        if (status != STATUS_OK || !ha_awaits_answer(ret_state) || deadline_passed(deadline_ns))
            return status;
        for (size_t i = 0; first && i < ret_state->count; i++)
            if (ha_late(&ret_state->members[i]))
                ha_report(
                    ha, "note", ret_state->members[i].node->name,
                    json_pack("{s:o}", "text",
                              json_sprintf("waiting up to %d s for a late answer from %s",
                                           HA_LATE_MS / 1000, ret_state->members[i].node->name)));
        status = cluster_pause(ha->cluster, ASK_AGAIN_MS, err);
        if (status != STATUS_OK)
            return status;
    }
}

const char *ha_no_primary_text(const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (ha_late(&state->members[i]))
            return "no primary has answered in time";
    return "no node is primary";
}

const struct ha_member *ha_member_of(const struct ha_state *state, const struct topology_node *node)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].node == node)
            return &state->members[i];
    return NULL;
}

const struct ha_member *ha_primary(const struct ha_state *state)
{
    return ha_member_of(state, state->primary);
}

void ha_report(struct ha *ha, const char *event, const char *node, json_t *details)
{
    if (ha->event != NULL)
        ha->event(ha->argument, event, node, details);
    else
        json_decref(details);
}

const char *ha_fork_lsn(const struct ha_member *member)
{
    const json_t *history = json_object_get(member->state, "history"), *item;
    const char *lsn = "";
    int64_t latest = 0;
    size_t index;

    json_array_foreach(history, index, item)
    {
        int64_t timeline = json_number(item, "timeline", 0);
        if (timeline <= latest || timeline >= member->timeline)
            continue;
        latest = timeline;
        lsn = json_text(item, "lsn", "");
    }
    return lsn;
}

static void miss(struct buffer *missing, const char *node, const char *format, ...)
    PRINTF_LIKE(3, 4);

static void miss(struct buffer *missing, const char *node, const char *format, ...)
{
    char text[512];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    buffer_printf(missing, "%s%s%s%s", missing->length > 0 ? "; " : "", node == NULL ? "" : node,
                  node == NULL ? "" : ": ", text);
}

/* It streams, but under which name? The sync set counts names, and so does everybody else. */
static void miss_name(struct buffer *missing, const char *name, const struct ha_member *primary)
{
    OWNED_BUFFER struct buffer names = BUFFER(256);
    const json_t *item;
    size_t index;

    json_array_foreach(json_object_get(primary->state, "standbys"), index, item)
    {
        buffer_printf(&names, "%s%s", index == 0 ? "" : ", ", json_text(item, "name", "?"));
    }
    miss(missing, name,
         "not among the standbys streaming from %s (application_name of those: %s; it must match "
         "the node's name or its application-name in the topology)",
         primary->node->name, names.length > 0 ? buffer_text(&names) : "none is connected");
}

static void look_at_standby(const struct ha_member *member, const struct ha_member *primary,
                            struct buffer *missing)
{
    const char *name = member->node->name;
    const char *application_name = member->node->application_name;
    const json_t *receiver = json_object_get(member->state, "receiver");
    const struct ha_member *sender =
        member->cascading && member->upstream != NULL ? member->upstream : primary;

    if (!member->reachable || !member->running)
        miss(missing, name, "%s", member->problem);
    else if (json_flag(member->state, "replay_paused", false))
        miss(missing, name, "WAL replay is paused (resume it with pg_wal_replay_resume())");
    else if (member->holding)
        return;
    else if (!member->streaming)
        miss(missing, name, "not streaming (walreceiver: %s)%s",
             json_text(receiver, "status", "none"), hindrance_of(member->state));
    else if (member->timeline != primary->timeline)
        miss(missing, name, "on timeline %u, but the primary %s is on timeline %u",
             member->timeline, primary->node->name, primary->timeline);
    else if (member->upstream == NULL && !layout_sends_to(primary, application_name))
        miss(missing, name,
             "streams from %s, which is no database node of the topology, or its "
             "application_name is not %s",
             json_text(receiver, "sender_host", "a server"), application_name);
    else if (!layout_sends_to(sender, application_name))
        miss_name(missing, name, sender);
}

static void look_at_sync_set(const struct ha_state *state, const struct ha_member *primary,
                             struct buffer *missing)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct quorum_set set;
    struct error err;

    if (quorum_parse(arena, state->sync_set, &set, &err) != STATUS_OK) {
        miss(missing, primary->node->name, "%s", err.message);
        return;
    }
    size_t connected = layout_foreign_sync(state, primary);
    for (size_t i = 0; i < state->count; i++)
        connected += state->members[i].sync;
    if (connected < set.k)
        miss(missing, primary->node->name, "commits wait for %zu of '%s', %zu connected", set.k,
             state->sync_set, connected);
}

static void look_for_primary(const struct ha_state *state, struct buffer *missing)
{
    if (state->primary_count > 1) {
        for (size_t i = 0; i < state->count; i++)
            if (state->members[i].primary)
                miss(missing, state->members[i].node->name, "one of %zu primaries (timeline %u)",
                     state->primary_count, state->members[i].timeline);
        return;
    }
    miss(missing, NULL, "%s", ha_no_primary_text(state));
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].problem != NULL)
            miss(missing, state->members[i].node->name, "%s", state->members[i].problem);
}

bool ha_starting(const struct ha_member *member)
{
    return member->reachable && !member->running && json_flag(member->state, "running", false) &&
           !json_flag(member->state, "frozen", false);
}

bool ha_healthy(const struct ha_state *state, struct error *why)
{
    OWNED_BUFFER struct buffer missing = BUFFER(WHY_MAXIMUM);
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL) {
        look_for_primary(state, &missing);
    } else {
        for (size_t i = 0; i < state->count; i++)
            if (&state->members[i] != primary)
                look_at_standby(&state->members[i], primary, &missing);
        look_at_sync_set(state, primary, &missing);
    }
    if (missing.length == 0 && state->manager_problem != NULL)
        miss(&missing, NULL, "%s", state->manager_problem);
    if (missing.length == 0)
        return true;
    error_set(why, STATUS_FAILED, "the cluster is not healthy: %s%s", buffer_text(&missing),
              missing.overflow ? " ..." : "");
    return false;
}

bool ha_caught_up(const struct ha_state *state, struct error *why)
{
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL) {
        error_set(why, STATUS_FAILED, "%s", ha_no_primary_text(state));
        return false;
    }
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        uint64_t replayed = lsn_of(member->state, "replay_lsn");

        if (member == primary || member->delayed || replayed + HA_REPLAY_LAG_MAX >= primary->lsn)
            continue;
        error_set(why, STATUS_FAILED, "%s has %" PRIu64 " MiB of WAL to replay", member->node->name,
                  (primary->lsn - replayed) >> 20);
        return false;
    }
    return true;
}
