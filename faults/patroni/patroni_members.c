/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_members.h"

#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

/* A reload ends with a pause of one second, after which Patroni sets pending_restart. */
enum { APPLY_MS = 2000, STATUS_MS = 1500, BUSY_POLL_MS = 250, HTTP_OK = 200 };

enum status patroni_local(const struct fault_context *context, struct patroni_target *ret_target,
                          struct error *err)
{
    *ret_target =
        (struct patroni_target){&context->ha.api, context_peer(context, context->node), true};
    if (node_manager_find(context->ha.process) == &node_manager_patroni &&
        context->data_directory != NULL && ret_target->member != NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "node %s is not a database node managed by Patroni",
              context->node);
    error_hint(err, "Target a database node of a topology whose ha.manager is patroni.");
    return STATUS_UNSUPPORTED;
}

/* --- in a record ----------------------------------------------------------------------------- */

static const char *member_name(const struct fault_peer *peer)
{
    return peer->application_name != NULL ? peer->application_name : peer->name;
}

static bool is_listed(const json_t *cluster, const struct fault_peer *peer)
{
    const json_t *members = json_object_get(cluster, "members");

    for (size_t i = 0; i < json_array_size(members); i++)
        if (strcmp(json_text(json_array_get(members, i), "name", ""), member_name(peer)) == 0)
            return true;
    return false;
}

struct recorded_members patroni_members_record(const struct fault_context *context,
                                               const json_t *cluster)
{
    const struct fault_api *api = &context->ha.api;
    json_t *nodes = json_array();

    for (size_t i = 0; i < context->peer_count; i++) {
        const struct fault_peer *peer = &context->peers[i];
        bool local = strcmp(peer->name, context->node) == 0;
        if (local || is_listed(cluster, peer))
            json_array_insert_new(
                nodes, local ? 0 : json_array_size(nodes),
                json_pack("[s, s, s]", peer->name, peer->address, member_name(peer)));
    }
    return (struct recorded_members){.port = api->port,
                                     .tls = api->tls,
                                     .ca = api->ca,
                                     .certificate = api->certificate,
                                     .key = api->key,
                                     .user = api->user,
                                     .password_file = api->password_file,
                                     .nodes = {json_own(context->arena, nodes)}};
}

enum status patroni_members_read(struct arena *arena, const struct recorded_members *recorded,
                                 struct patroni_members *ret_members, struct error *err)
{
    struct fault_api *api = arena_alloc(arena, sizeof *api);
    const json_t *nodes = recorded->nodes.json;
    size_t count = json_array_size(nodes);
    struct fault_peer *peers = arena_array(arena, count, sizeof *peers);
    struct patroni_target *targets = arena_array(arena, count, sizeof *targets);

    *api = (struct fault_api){.port = (int) recorded->port,
                              .tls = recorded->tls,
                              .ca = recorded->ca,
                              .certificate = recorded->certificate,
                              .key = recorded->key,
                              .user = recorded->user,
                              .password_file = recorded->password_file};
    for (size_t i = 0; i < count; i++) {
        TRY(json_read(json_array_get(nodes, i), "record: member", err, "[s, s, s]", &peers[i].name,
                      &peers[i].address, &peers[i].application_name));
        targets[i] = (struct patroni_target){api, &peers[i], i == 0};
    }
    *ret_members = (struct patroni_members){count, targets};
    return STATUS_OK;
}

/* --- the HA loop ----------------------------------------------------------------------------- */

/* NULL when the member does not answer. */
static json_t *status_of(const struct patroni_target *target, int64_t deadline_ns)
{
    int64_t limit_ns = deadline_in_ms(STATUS_MS);
    json_t *status = NULL;

    return patroni_get_object(target, "/patroni", MIN(limit_ns, deadline_ns), &status, NULL) ==
                   STATUS_OK
               ? status
               : NULL;
}

/* In seconds of the member's own clock; -1 when it does not say. */
static int64_t dcs_last_seen(const struct patroni_target *target, int64_t deadline_ns)
{
    OWNED_JSON json_t *status = status_of(target, deadline_ns);

    return json_number(status, "dcs_last_seen", -1);
}

/* Patroni reports no applied configuration, and API requests advance dcs_last_seen as well. */
enum status patroni_members_await_loop(const struct patroni_members *members, int64_t loop_wait_s,
                                       int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t *before = arena_array(arena, members->count, sizeof *before);

    if (loop_wait_s == 0)
        return STATUS_OK;
    for (size_t i = 0; i < members->count; i++)
        before[i] = dcs_last_seen(&members->targets[i], deadline_ns);
    int64_t applied_ns = deadline_in_ms(loop_wait_s * 1000 + APPLY_MS);
    if (applied_ns > deadline_ns)
        return error_set(err, STATUS_TIMEOUT, "no time is left to wait for Patroni's loop_wait");
    while (!deadline_passed(applied_ns))
        sleep_ms(deadline_left_ms(applied_ns)); /* the pace of Patroni's loop */
    for (size_t i = 0; i < members->count; i++)
        if (before[i] >= 0 && dcs_last_seen(&members->targets[i], deadline_ns) == before[i])
            return error_set(err, STATUS_FAILED,
                             "Patroni on %s has not read the DCS since its configuration changed",
                             members->targets[i].member->name);
    return STATUS_OK;
}

/* --- restarts -------------------------------------------------------------------------------- */

static bool says(const struct patroni_answer *answer, const char *words)
{
    return json_is_string(answer->body) && strstr(json_string_value(answer->body), words) != NULL;
}

enum status patroni_restart(const struct patroni_target *target, const json_t *conditions,
                            int64_t deadline_ns, struct error *err)
{
    for (;;) {
        OWNED_ANSWER struct patroni_answer answer = {0};

        TRY(patroni_request(target, "POST", "/restart", conditions, deadline_ns, &answer, err));
        if (answer.status == HTTP_OK || says(&answer, "conditions are not satisfied"))
            return STATUS_OK;
        if (!says(&answer, "already in progress") || deadline_left_ms(deadline_ns) < BUSY_POLL_MS)
            return patroni_unexpected(target, "POST /restart", &answer, err);
        sleep_ms(BUSY_POLL_MS);
    }
}

/* Patroni before 3.3 gives no reason. */
static bool is_pending_for(const json_t *status, const char *const *names)
{
    json_t *reasons = json_object_get(status, "pending_restart_reason");
    const char *name;
    json_t *reason;

    json_object_foreach(reasons, name, reason)
    {
        for (size_t i = 0; names[i] != NULL; i++)
            if (strcasecmp(name, names[i]) == 0)
                return true;
    }
    return reasons == NULL && json_flag(status, "pending_restart", false);
}

enum status patroni_members_restart_pending(const struct patroni_members *members, bool primary,
                                            const char *const *names, int64_t deadline_ns,
                                            struct error *err)
{
    OWNED_JSON json_t *conditions = json_pack("{s:b}", "restart_pending", 1);

    for (size_t i = 1; i < members->count; i++) {
        OWNED_JSON json_t *member = status_of(&members->targets[i], deadline_ns);
        bool replica = strcmp(json_text(member, "role", ""), "replica") == 0;
        if (replica != primary && is_pending_for(member, names))
            TRY(patroni_restart(&members->targets[i], conditions, deadline_ns, err));
    }
    return STATUS_OK;
}
