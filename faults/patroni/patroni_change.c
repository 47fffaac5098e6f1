/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_change.h"

#include <inttypes.h>
#include <sys/param.h>

#include "faults/patroni/patroni_edit.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { ACCESS_MS = 2000, MEMBER_MS = 10000, WRITES_MAX = 20 };
enum { HTTP_OK = 200, HTTP_BAD_REQUEST = 400, HTTP_CONFLICT = 409 };

struct change {
    const char *claim;
    const json_t *changes; /* NULL: those of the record are damaged */
    struct patroni_members members;
};

/* --- before ---------------------------------------------------------------------------------- */

/* Patroni checks access first, and then rejects an empty PATCH with 400. */
static enum status check_access(const struct patroni_target *target, int64_t deadline_ns,
                                struct error *err)
{
    OWNED_JSON json_t *nothing = json_object();
    OWNED_ANSWER struct patroni_answer answer = {0};

    TRY(patroni_request(target, "PATCH", "/config", nothing, deadline_ns, &answer, err));
    if (answer.status == HTTP_BAD_REQUEST)
        return STATUS_OK;
    return patroni_unexpected(target, "PATCH /config", &answer, err);
}

enum status patroni_change_supported(const struct fault_context *context, struct error *err)
{
    struct patroni_target target;
    enum status status = patroni_local(context, &target, err);

    if (status == STATUS_OK)
        status = check_access(&target, deadline_within_ms(context->deadline_ns, ACCESS_MS), err);
    if (status == STATUS_OK || status == STATUS_UNREACHABLE || status == STATUS_TIMEOUT)
        return STATUS_OK;
    if (err != NULL)
        err->code = STATUS_UNSUPPORTED;
    return STATUS_UNSUPPORTED;
}

/* The longer of the loop_wait before and with the changes. */
static int64_t time_to_apply(const json_t *config, const json_t *changes)
{
    OWNED_JSON json_t *after = patroni_edit_apply(config, "", changes);
    int64_t now = patroni_config_integer(config, "loop_wait", PATRONI_LOOP_WAIT);
    int64_t then = patroni_config_integer(after, "loop_wait", PATRONI_LOOP_WAIT);

    for (size_t i = 0; i < json_array_size(changes); i++)
        if (json_object_get(json_array_get(changes, i), "key") != NULL)
            return now > then ? now : then > 1 ? then : 1;
    return 0;
}

enum status patroni_change_check(const json_t *config, const json_t *changes, struct error *err)
{
    int64_t loop_wait = time_to_apply(config, changes);

    if (loop_wait > PATRONI_LOOP_WAIT_MAX) {
        error_set(err, STATUS_UNSUPPORTED,
                  "with a loop_wait of %" PRId64
                  " s an undo would take too long; at most %d s are supported",
                  loop_wait, PATRONI_LOOP_WAIT_MAX);
        error_hint(err, "Lower loop_wait with `patronictl edit-config` first.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

enum status patroni_change_prepare(const struct fault_context *context, json_t *changes,
                                   struct patroni_change *record, struct error *err)
{
    OWNED_JSON json_t *config = NULL, *cluster = NULL;
    int64_t deadline_ns = deadline_within_ms(context->deadline_ns, MEMBER_MS);
    struct patroni_target target;

    TRY(patroni_local(context, &target, err));
    TRY(check_access(&target, deadline_ns, err)); /* an undo needs it, too */
    TRY(patroni_get_config(&target, deadline_ns, &config, &cluster, err));
    TRY(patroni_edit_plan(config, changes, err));
    TRY(patroni_change_check(config, changes, err));
    *record = (struct patroni_change){.claim = patroni_claim_key(context->arena, context->uid),
                                      .changes = {json_own(context->arena, json_incref(changes))},
                                      .members = patroni_members_record(context, cluster),
                                      .loop_wait = time_to_apply(config, changes)};
    return STATUS_OK;
}

static enum status read_record(struct arena *arena, const struct patroni_change *record,
                               struct change *change, struct error *err)
{
    change->claim = record->claim;
    change->changes = patroni_edit_is_planned(record->changes.json) ? record->changes.json : NULL;
    return patroni_members_read(arena, &record->members, &change->members, err);
}

/* --- through one member ---------------------------------------------------------------------- */

struct request {
    const struct change *change;
    const struct patroni_target *target;
    int64_t deadline_ns;
    json_t *config; /* as last seen; owned */
};

/* Patroni writes with compare-and-swap, and answers with the document that it has written. */
static enum status send_patch(struct request *request, const json_t *patch, struct error *err)
{
    OWNED_ANSWER struct patroni_answer answer = {0};

    TRY(patroni_request(request->target, "PATCH", "/config", patch, request->deadline_ns, &answer,
                        err));
    if (answer.status != HTTP_OK || !json_is_object(answer.body)) {
        enum status status = patroni_unexpected(request->target, "PATCH /config", &answer, err);
        return answer.status == HTTP_CONFLICT ? STATUS_CONFLICT : status;
    }
    json_decref(request->config);
    request->config = json_incref(answer.body);
    return STATUS_OK;
}

static enum status read_config(struct request *request, struct error *err)
{
    json_decref(request->config);
    request->config = NULL;
    return patroni_get_config(request->target, request->deadline_ns, &request->config, NULL, err);
}

/* Until an answer needs no further edit. `scratch` is a key to remove with it, or NULL. */
static enum status converge(struct request *request, patroni_edit *edit, const char *scratch,
                            struct error *err)
{
    for (int i = 0; i < WRITES_MAX; i++) {
        const struct change *change = request->change;
        OWNED_JSON json_t *wanted =
            edit(request->config, change->claim,
                 change->changes != NULL ? change->changes
                                         : json_object_get(request->config, change->claim));
        if (scratch != NULL)
            json_object_del(wanted, scratch);
        OWNED_JSON json_t *patch = patroni_edit_patch(request->config, wanted);
        if (json_object_size(patch) == 0)
            return STATUS_OK;
        enum status status = send_patch(request, patch, err);
        TRY(status == STATUS_CONFLICT ? read_config(request, err) : status);
    }
    return error_set(err, STATUS_FAILED,
                     "Patroni's configuration was overwritten after each of %d writes on %s",
                     WRITES_MAX, request->target->member->name);
}

static enum status apply(struct request *request, struct error *err)
{
    TRY(read_config(request, err));
    return converge(request, patroni_edit_apply, NULL, err);
}

/*
 * A member that is cut off from etcd reads from its cache for a while, and might not show the
 * claim. Only a write proves that the document is current; it also defeats a PATCH of the
 * injection that is still on its way.
 */
static enum status revert(struct request *request, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *scratch = arena_printf(arena, "%s_undo", request->change->claim);
    enum status status = STATUS_CONFLICT;

    for (int i = 0; status == STATUS_CONFLICT && i < WRITES_MAX; i++) {
        OWNED_JSON json_t *probe =
            json_pack("{s:s}", scratch, arena_printf(arena, "%" PRId64, clock_boot_ns()));
        status = send_patch(request, probe, err);
    }
    KILL_POINT("inside-undo");
    return status == STATUS_OK ? converge(request, patroni_edit_revert, scratch, err) : status;
}

/* --- through any member ---------------------------------------------------------------------- */

/* The error is that of this node's Patroni. `ret_config` may be NULL. */
static enum status through_any(const struct change *change,
                               enum status (*act)(struct request *, struct error *),
                               int64_t deadline_ns, json_t **ret_config, struct error *err)
{
    size_t count = change->members.count;
    struct error first = {0};

    for (size_t i = 0; i < count; i++) {
        int64_t share_ms = deadline_left_ms(deadline_ns) / (int64_t) (count - i);
        struct request request = {change, &change->members.targets[i],
                                  deadline_in_ms(MIN(share_ms, MEMBER_MS)), NULL};
        enum status status = act(&request, i == 0 ? &first : NULL);
        OWNED_JSON json_t *config = request.config;
        if (status == STATUS_OK && ret_config != NULL)
            *ret_config = json_incref(config);
        if (status == STATUS_OK)
            return STATUS_OK;
    }
    error_set(err, STATUS_UNREACHABLE, "the DCS cannot be reached through any member: %s",
              first.message);
    error_hint(err, "%s", first.hint);
    return STATUS_UNREACHABLE;
}

enum status patroni_change_apply(const struct patroni_change *record, int64_t deadline_ns,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct change change = {0};

    TRY(read_record(arena, record, &change, err));
    if (change.changes == NULL)
        return error_set(err, STATUS_INVALID, "record: \"changes\" is damaged");
    TRY(through_any(&change, apply, deadline_ns, NULL, err));
    KILL_POINT("inside-inject");
    return patroni_members_await_loop(&change.members, record->loop_wait, deadline_ns, err);
}

enum status patroni_change_revert(const struct patroni_change *record, int64_t deadline_ns,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct change change = {0};

    TRY(read_record(arena, record, &change, err));
    TRY(through_any(&change, revert, deadline_ns, NULL, err));
    /* a member that is cut off from the DCS applies it when it returns */
    enum status status =
        patroni_members_await_loop(&change.members, record->loop_wait, deadline_ns, err);
    return status == STATUS_FAILED ? STATUS_OK : status;
}

enum status patroni_change_read(const struct patroni_change *record, int64_t deadline_ns,
                                json_t **ret_config, bool *ret_claimed, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct change change = {0};

    TRY(read_record(arena, record, &change, err));
    TRY(through_any(&change, read_config, deadline_within_ms(deadline_ns, MEMBER_MS), ret_config,
                    err));
    *ret_claimed = json_object_get(*ret_config, change.claim) != NULL;
    return STATUS_OK;
}
