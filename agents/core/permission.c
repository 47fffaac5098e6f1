/* SPDX-License-Identifier: MIT */
#include "agents/core/permission.h"

#include <string.h>

#include "agents/core/halt_file.h"
#include "agents/core/policy.h"
#include "faults/allow_list.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"

/* --- what a method does to the node; one that is not listed changes it ------------------------ */

/*
 * To ask, to undo, to fetch, to leave; and the lever itself. They run no command and read no file
 * that the session names. An undo has what it needs in its record.
 */
static const char *const always[] = {
    "hello",        "session.open", "session.close",  "session.tunnels", "heartbeat",
    "node.permits", "node.halt",    "node.resume",    "node.forget",     "fault.observe",
    "fault.undo",   "fault.list",   "recover",        "file.list",       "file.read",
    "load.stop",    "load.yield",   "user-load.stop", "consumers.poll",  "sample.stop",
    NULL,
};

/* They change nothing, but use the session's programs and files. */
static const char *const reads[] = {
    "node.facts",
    "node.fingerprint",
    "fault.supported",
    "fault.witness",
    "sample.start",
    "sample.keep",
    "sample.memory",
    "postgres.state",
    "postgres.backlog",
    "postgres.commits",
    "postgres.tokens",
    "postgres.preflight",
    "postgres.needs",
    "postgres.describe",
    "ha.request",
    "fault.forecast",
    "ha.watchdog",
    "logs.mark",
    "logs.collect",
    "ha.rewind-logins",
    "node.connections",
    "archive.room",
    "archive.needs",
    "archive.list",
    "archive.ask",
    "postgres.relation-files",
    NULL,
};

/* They bring service back, or keep a deposed primary from writing. */
static const char *const repairs[] = {
    "units.start",
    "postgres.start",
    "postgres.stop",
    "postgres.fence",
    "postgres.receiver",
    "postgres.promote",
    "postgres.promoted",
    "postgres.rewind",
    "postgres.rebuild",
    "postgres.restore",
    "postgres.promote-kept",
    "postgres.slots",
    "postgres.quorum-wait",
    "load.route",
    "power",
    NULL,
};

/* The node itself stays as it is. */
static const char *const serves[] = {"load.start",
                                     "load.route",
                                     "user-load.check",
                                     "user-load.logins",
                                     "user-load.start",
                                     "load.measure",
                                     "load.pool",
                                     "load.proxy",
                                     "consumers.start",
                                     "power",
                                     NULL};

static bool is_repair(const char *method, const json_t *params)
{
    if (strcmp(method, "load.prepare") == 0)
        return json_flag(params, "drop", false);
    return text_is_one_of(method, repairs);
}

static enum permission_use use_of(const char *method, const json_t *params)
{
    const struct fault *fault =
        strcmp(method, "fault.inject") == 0 ? fault_find(json_text(params, "fault", "")) : NULL;
    bool elsewhere = fault != NULL && fault->executor == EXECUTE_POWER;

    return elsewhere || text_is_one_of(method, serves) ? USE_SERVE : USE_CHANGE;
}

/* --- the answers ----------------------------------------------------------------------------- */

static enum status check_lever(const char *state_folder, struct error *err)
{
    struct halt halt;

    if (!halt_read(state_folder, &halt))
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "the emergency stop is active on this node, set by %s at %s%s%s",
              halt.by, halt.since, halt.reason[0] != '\0' ? ": " : "", halt.reason);
    error_hint(err,
               "Run `ordeal resume` to release it on all nodes, or remove %s/halt to release it on "
               "this node.",
               state_folder);
    return STATUS_REFUSED;
}

static enum status check_use(const char *state_folder, const struct session *session,
                             enum permission_use use, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct policy policy;

    TRY(policy_load(arena, state_folder, &policy, err));
    if (use == USE_CHANGE)
        TRY(policy_allows_change(&policy, err));
    return policy_allows_run(&policy, session != NULL && session->production, err);
}

enum status permission_of_run(const char *state_folder, const struct session *session,
                              enum permission_use use, struct error *err)
{
    TRY(check_lever(state_folder, err));
    return check_use(state_folder, session, use, err);
}

/* A session is checked as a whole, because nearly every method uses several of its members. */
enum status permission_of_entries(const char *state_folder, const struct session *session,
                                  const char *method, const json_t *params, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *needed = session != NULL ? json_deep_copy(session->entries) : json_array();
    struct policy policy;

    allow_list_add(needed, method, params);
    if (json_array_size(needed) == 0)
        return STATUS_OK;
    enum status status = policy_load(arena, state_folder, &policy, err);
    return status == STATUS_OK ? policy_allows_entries(&policy, needed, err) : status;
}

enum status permission_of_method(const char *state_folder, const struct session *session,
                                 const char *method, const json_t *params, struct error *err)
{
    enum permission_use use = use_of(method, params);
    enum status status = STATUS_OK;

    if (text_is_one_of(method, always))
        return STATUS_OK;
    if (is_repair(method, params))
        status = check_use(state_folder, session, use, err);
    else if (!text_is_one_of(method, reads))
        status = permission_of_run(state_folder, session, use, err);
    return status == STATUS_OK ? permission_of_entries(state_folder, session, method, params, err)
                               : status;
}

enum status permission_of_fault(const char *state_folder, const struct fault *fault,
                                const struct fault_context *context, const json_t *params,
                                int64_t hold_ms, bool here, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *paths = json_array();
    struct policy policy;
    enum status status = policy_load(arena, state_folder, &policy, err);

    if (pg_url_inherited() != NULL && fault->fit_url == NULL) /* it would hit the user's host */
        return error_set(err, STATUS_REFUSED, "%s needs agents on the database hosts", fault->name);
    if (status == STATUS_OK && here)
        status = fault_call_touches(fault, context, params, paths, err);
    return status == STATUS_OK ? policy_allows_fault(&policy, fault->name, hold_ms, paths, err)
                               : status;
}
