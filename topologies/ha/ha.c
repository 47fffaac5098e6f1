/* SPDX-License-Identifier: MIT */
#include "topologies/ha/ha.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/pg/fork_failure.h"
#include "topologies/ha/layout.h"
#include "topologies/ha/quorum.h"
#include "topologies/ha/role_text.h"

/* An agent gives a hung server two seconds and then describes it from outside. */
enum { ASK_TIMEOUT_MS = 3000, URL_ASK_MS = 10000, ASK_AGAIN_MS = 200, WHY_MAXIMUM = 900 };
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
    for (size_t i = 0; i < countof(drivers); i++)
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
    static const char *names[countof(drivers) + 1];

    for (size_t i = 0; i < countof(drivers); i++)
        names[i] = drivers[i]->name;
    return names;
}

const char *ha_names_text(void)
{
    static char text[128];

    for (size_t i = 0, length = 0; i < countof(drivers); i++) {
        snprintf(text + length, sizeof text - length, "%s%s", i > 0 ? ", " : "", drivers[i]->name);
        length = strlen(text);
    }
    return text;
}

/* A standby asks its archive before it asks the primary, and waits as long as that takes. */
static const char *hindrance_of(const struct ha_member *member)
{
    return member->server.restoring_ms.value >= RESTORE_HANGS_MS ? ", waiting for restore_command"
                                                                 : "";
}

bool ha_locks_out(const struct ha_member *member)
{
    return member->server.refusal != NULL && strncmp(member->server.refusal, "28", 2) == 0;
}

static const char *problem_of(struct arena *arena, const struct ha_member *member)
{
    const char *error = member->server.error;

    if (member->running)
        return NULL;
    /* through a connection string, the server may well be up */
    if (error != NULL && member->node != NULL && strcmp(member->node->name, TOPOLOGY_URL_NODE) == 0)
        return error;
    if (ha_locks_out(member) && error != NULL)
        return arena_printf(arena, "PostgreSQL rejects Ordeal's own login (%s)", error);
    if (fork_failure_text(member->server.refusal) != NULL)
        return arena_printf(arena, "PostgreSQL is running but %s",
                            fork_failure_text(member->server.refusal));
    if (role_is_stopping(member))
        return arena_printf(arena, "PostgreSQL has not finished its shutdown%s",
                            member->server.in_recovery ? " in recovery" : "");
    if (member->server.warm_standby)
        return "PostgreSQL accepts no connections because hot_standby is off";
    const char *what = member->erased           ? "data directory is missing"
                       : member->server.running ? "PostgreSQL is running but not responding"
                                                : "PostgreSQL is down";
    what = arena_printf(arena, "%s%s", what, hindrance_of(member));
    return error == NULL ? what : arena_printf(arena, "%s (%s)", what, error);
}

enum status ha_read_member(struct arena *arena, const json_t *reply, struct ha_member *member,
                           struct error *err)
{
    const struct postgres_state_reply *server = REPLY_OF(arena, postgres_state, reply);
    /* A restarted standby forgets what it received, but not what it replayed. */
    uint64_t standby_lsn = MAX(server->receive_lsn.value, server->replay_lsn.value);
    struct server_answer answer = {0};

    if (server->accepting && server->reached == NULL)
        TRY(schema_load(arena, server_answer_schema(), reply, "postgres.state", false, &answer,
                        err));
    member->reachable = true;
    member->server = *server;
    member->answer = answer;
    member->running = server->accepting;
    member->primary = member->running && !answer.in_recovery;
    member->erased = !server->data_exists;
    member->timeline = (uint32_t) server->timeline.value;
    member->lsn = member->primary || standby_lsn == 0 ? server->lsn : standby_lsn;
    member->streaming = answer.in_recovery && server->receiver != NULL &&
                        strcmp(server->receiver->status, "streaming") == 0;
    EACH (ended, server->history) /* in ascending order */
        if (ended->timeline < member->timeline)
            pg_lsn_text(ended->lsn, member->fork_lsn);
    return STATUS_OK;
}

struct ha_state ha_list_members(const struct topology *topology, struct arena *arena)
{
    struct ha_state state = {.arena = arena, .sync_set = ""};

    state.members = arena_array(arena, topology->node_count, sizeof *state.members);
    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            state.members[state.count++].node = &topology->nodes[i];
    return state;
}

static void take_reply(struct arena *arena, struct cluster_request *request,
                       struct ha_member *member)
{
    if (request->status == STATUS_OK)
        request->status = ha_read_member(arena, request->result, member, &request->error);
    json_decref(request->result);
    member->late = request->status == STATUS_TIMEOUT;
    member->problem = member->reachable ? problem_of(arena, member)
                                        : arena_printf(arena, "agent is not responding (%s)",
                                                       request->error.message);
}

/* A connection string may lead far away, and over several hosts. */
static int64_t patience_ms(const struct ha *ha)
{
    return pace_reply_ms(ha->pace, ha->topology->url != NULL ? URL_ASK_MS : 0);
}

/* The agent waits for its server for half of timeout_ms. */
json_t *ha_state_params(int64_t wait_ms)
{
    return wait_ms == 0 ? NULL : JSON_OF(postgres_state_request, .timeout_ms = KNOWN(2 * wait_ms));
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
                                                   .params = ha_state_params(patience_ms(ha)),
                                                   .timeout_ms = ASK_TIMEOUT_MS + patience_ms(ha)};
        asked[count++] = member;
    }
    if (count > 0)
        cluster_call_all(ha->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_ABORTED) {
            status = STATUS_ABORTED;
            if (err != NULL)
                *err = requests[i].error;
        }
        take_reply(arena, &requests[i], asked[i]);
    }
    return status;
}

const struct ha_member *ha_find_primary(struct ha_state *state)
{
    const struct ha_member *primary = NULL;

    for (size_t i = 0; i < state->count; i++) {
        if (!state->members[i].primary)
            continue;
        state->primary_count++;
        primary = &state->members[i];
    }
    if (primary == NULL || state->primary_count > 1)
        return NULL;
    state->primary = primary->node;
    state->sync_set = primary->server.sync_set;
    return primary;
}

/* A setting that cannot be read names nobody; ha_healthy() complains about it. */
static void mark_sync(struct arena *arena, struct ha_state *state, const struct ha_member *primary)
{
    struct quorum_set set;

    if (primary == NULL || quorum_parse(arena, state->sync_set, &set, NULL) != STATUS_OK)
        return;
    for (size_t i = 0; i < state->count; i++) {
        struct ha_member *member = &state->members[i];
        const char *name = member->node->application_name;

        member->sync =
            member != primary && quorum_names(&set, name) && layout_sends_to(primary, name);
        member->potential =
            member->sync && strcmp(layout_sender_row(primary, name)->sync_state, "potential") == 0;
    }
}

enum status ha_ask(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                   struct error *err)
{
    struct ha_state state = ha_list_members(ha->topology, arena);

    TRY(ask_all(ha, arena, &state, err));
    mark_sync(arena, &state, ha_find_primary(&state));
    layout_read(ha->cluster, &state);
    ha_wait_observe(ha, &state);
    *ret_state = state;
    return STATUS_OK;
}

/* The agent reports a timeout of the login or of the query in these words. */
bool ha_late(const struct ha_member *member)
{
    const char *error = member->server.error;

    return member->late || (ha_starting(member) && error != NULL && strstr(error, "timed out"));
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
                ha_report_text(ha, "note", ret_state->members[i].node->name, NULL,
                               "waiting up to %d s for a late answer from %s", HA_LATE_MS / 1000,
                               ret_state->members[i].node->name);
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
        else if (ha_locks_out(&state->members[i]))
            return "no primary has admitted Ordeal";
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

enum status ha_kill_server(struct cluster *cluster, const struct topology_node *node,
                           struct error *err)
{
    enum { FENCE_MS = 5000, ANSWER_MS = 1000 };

    return cluster_call(
        cluster, node->name,
        REQUEST_OF(postgres_fence, .run = cluster_run(cluster), .timeout_ms = KNOWN(FENCE_MS)),
        FENCE_MS + ANSWER_MS, NULL, err);
}

enum status ha_keep_member(struct cluster *cluster, const struct topology_node *node,
                           uint32_t timeline, struct error *err)
{
    enum { KEEP_MS = 20000, ANSWER_MS = 1000 };

    return cluster_call(cluster, node->name,
                        REQUEST_OF(postgres_keep, .run = cluster_run(cluster), .timeline = timeline,
                                   .timeout_ms = KNOWN(KEEP_MS)),
                        KEEP_MS + ANSWER_MS, NULL, err);
}

static bool has_own_data(const struct ha_member *member)
{
    return member->reachable && !member->erased && !member->server.unconfirmed;
}

/* While a member is kept, only one other is restored. */
const struct ha_member *ha_kept_member(const struct ha_state *state)
{
    const struct ha_member *kept = NULL;
    size_t others = 0;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (member->server.kept_timeline.value > 0 && !member->server.running && kept == NULL)
            kept = member;
        else
            others += has_own_data(member);
    }
    return others <= 1 ? kept : NULL;
}

const struct ha_member *ha_other_data(const struct ha_state *state, const struct ha_member *kept)
{
    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        if (member != kept && (has_own_data(member) || !member->reachable))
            return member;
    return NULL;
}

void ha_report(struct ha *ha, const char *event, const char *node, json_t *details)
{
    if (ha->event != NULL)
        ha->event(ha->argument, event, node, details);
    else
        json_decref(details);
}

void ha_report_text(struct ha *ha, const char *event, const char *node, json_t *details,
                    const char *format, ...)
{
    char text[HA_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    if (details == NULL)
        details = json_object();
    ha_report(ha, event, node, schema_with(details, "text", json_lossy_string(text)));
}

const char *ha_incarnation(const struct ha_member *member)
{
    return member->server.incarnation != NULL ? member->server.incarnation : "";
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
static const char *name_problem(struct arena *arena, const struct ha_member *sender)
{
    OWNED_BUFFER struct buffer names = BUFFER(256);

    EACH (row, sender->server.standbys)
        buffer_printf(&names, "%s%s", row == sender->server.standbys.items ? "" : ", ", row->name);
    return arena_printf(
        arena,
        "not among the standbys streaming from %s (application_name of those: %s; it must match "
        "the node's name or its application-name in the topology)",
        sender->node->name, names.length > 0 ? buffer_text(&names) : "none is connected");
}

const char *ha_member_problem(struct arena *arena, const struct ha_member *member,
                              const struct ha_member *primary)
{
    const char *application_name = member->node->application_name;
    const struct server_receiver *receiver = member->server.receiver;
    const struct ha_member *sender =
        member->cascading && member->upstream != NULL ? member->upstream : primary;

    if (member->primary)
        return NULL;
    if (!member->reachable || !member->running)
        return member->problem != NULL ? member->problem : "PostgreSQL is down";
    if (member->server.replay_paused)
        return "WAL replay is paused (resume it with pg_wal_replay_resume())";
    if (member->holding || (member->streaming && primary == NULL))
        return NULL;
    if (member->server.receiver_wait != NULL)
        return arena_printf(arena, "not streaming, since its WAL receiver waits in %s",
                            member->server.receiver_wait);
    if (!member->streaming)
        return arena_printf(arena, "not streaming (walreceiver: %s)%s",
                            receiver != NULL ? receiver->status : "none", hindrance_of(member));
    if (member->timeline != primary->timeline)
        return arena_printf(arena, "on timeline %u, but the primary %s is on timeline %u",
                            member->timeline, primary->node->name, primary->timeline);
    if (member->upstream == NULL && !layout_sends_to(primary, application_name))
        return arena_printf(
            arena,
            "streams from %s, which is no database node of the topology, or its "
            "application_name is not %s",
            receiver != NULL && receiver->sender_host != NULL ? receiver->sender_host : "a server",
            application_name);
    return layout_sends_to(sender, application_name) ? NULL : name_problem(arena, sender);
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
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        connected += member->sync;
        if (layout_has_namesake(primary, member))
            miss(missing, member->node->name,
                 "another replication client has its application_name %s, and can confirm commits "
                 "in its place (find it in pg_stat_replication on %s, and rename or stop it)",
                 member->node->application_name, primary->node->name);
    }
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

bool ha_is_candidate(const struct ha_member *member)
{
    return member != NULL && !member->never_promoted && !member->delayed && !member->cascading;
}

bool ha_starting(const struct ha_member *member)
{
    return !member->running && member->server.running && !member->server.frozen;
}

bool ha_healthy(const struct ha_state *state, struct error *why)
{
    OWNED_BUFFER struct buffer missing = BUFFER(WHY_MAXIMUM);
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL) {
        look_for_primary(state, &missing);
    } else {
        OWNED_ARENA struct arena *arena = arena_new();

        for (size_t i = 0; i < state->count; i++) {
            const char *problem = ha_member_problem(arena, &state->members[i], primary);

            if (problem != NULL)
                miss(&missing, state->members[i].node->name, "%s", problem);
        }
        if (primary->server.reached == NULL)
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

bool ha_caught_up(const struct ha_state *state, uint64_t *mark_lsn, struct error *why)
{
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL) {
        error_set(why, STATUS_FAILED, "%s", ha_no_primary_text(state));
        return false;
    }
    if (*mark_lsn == 0 || *mark_lsn > primary->lsn)
        *mark_lsn = primary->lsn;
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        uint64_t replayed = member->server.replay_lsn.value;

        if (member == primary || member->delayed || replayed + HA_REPLAY_LAG_MAX >= *mark_lsn)
            continue;
        error_set(why, STATUS_FAILED, "%s has %" PRIu64 " MiB of WAL to replay", member->node->name,
                  (primary->lsn - replayed) >> 20);
        return false;
    }
    return true;
}
