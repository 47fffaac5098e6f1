/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_fault.h"

#include <sys/param.h>

#include "faults/common/needs.h"
#include "faults/connections/id_space.h"
#include "faults/connections/storm_sources.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum status storm_can_hold(const struct storm_plan *plan, struct error *err)
{
    TRY(storm_can_open(plan->clients, err));
    for (size_t i = 0; plan->hosts != NULL && i < plan->host_count; i++)
        TRY(storm_has_ports(&plan->hosts[i], plan->clients, err));
    return STATUS_OK;
}

enum status storm_can_write(const struct fault_context *context, struct error *err)
{
    return id_space_supported(context, &(struct id_use){.per_second = {SESSION_RATE, SESSION_RATE}},
                              err);
}

enum status storm_refuse_url(bool condition, const char *what, const char *why, struct error *err)
{
    if (!condition)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "%s is not supported with a connection string: %s", what,
              why);
    error_hint(err, "Change the parameter, or use a cluster with agents.");
    return STATUS_UNSUPPORTED;
}

enum status storm_fit_url(struct storm_route route, int64_t *first, int64_t *second, int64_t fixed,
                          int64_t connections, struct error *err)
{
    enum { SPARE = 2 }; /* one observes; one finds the primary again, or undoes */
    int64_t one = first != NULL ? *first : 0, other = second != NULL ? *second : 0;
    int64_t room = connections - SPARE - fixed, least = (one > 0) + (other > 0);

    TRY(storm_refuse_url(route.port.known || !choice_is(route.tls, "topology"), "port or tls",
                         "the string decides both", err));
    if (room < least) {
        error_set(err, STATUS_UNSUPPORTED,
                  "the fault needs %lld connections, but may use only %lld",
                  (long long) least + SPARE + fixed, (long long) connections);
        error_hint(err, "Allow Ordeal more connections, or raise max_connections.");
        return STATUS_UNSUPPORTED;
    }
    if (first == NULL || one + other <= room)
        return STATUS_OK;
    if (other > 0) {
        other = MAX(1, other * room / (one + other));
        *second = other;
    }
    *first = room - other;
    return STATUS_OK;
}

enum status storm_prepare(const struct fault_context *context, const struct fault_params *,
                          struct undo_record *record, struct error *err)
{
    return burden_record(context, BURDEN_NODE, &record->burden, err);
}

enum status storm_undo(const struct fault_context *context, const struct undo_record *record,
                       struct error *err)
{
    return burden_end(&record->burden, context->deadline_ns, err);
}

enum status storm_read_board(const struct undo_record *record, int64_t ret_numbers[BURDEN_NUMBERS],
                             struct observation *ret_observation, struct error *err)
{
    enum status status = burden_read_board(&record->burden, ret_numbers, err);

    ret_observation->effect = EFFECT_UNKNOWN;
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    observation_set(ret_observation, EFFECT_ABSENT, NULL, "no client of the fault is running");
    return STATUS_OK;
}

static enum status plan_clients(struct arena *arena, const struct storm_fault *fault,
                                const struct fault_context *context,
                                const struct fault_params *params, struct storm_route route,
                                struct storm_clients *ret_clients, struct error *err)
{
    *ret_clients = (struct storm_clients){.target = storm_target_read(arena, context, route),
                                          .plan = fault->plan(params),
                                          .params = params};
    return storm_aim(arena, &ret_clients->target, &ret_clients->plan, err);
}

enum status storm_fault_supported(const struct storm_fault *fault,
                                  const struct fault_context *context,
                                  const struct fault_params *params, struct storm_route route,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct storm_clients clients;

    TRY(needs_endpoint(context, err));
    TRY(plan_clients(arena, fault, context, params, route, &clients, err));
    if (clients.plan.login.url != NULL && clients.target.pooled &&
        clients.plan.kind == STORM_IN_TRANSACTION) {
        error_set(err, STATUS_UNSUPPORTED,
                  "open transactions would take the pooler's sessions from the application");
        error_hint(err, "Connect directly to the server.");
        return STATUS_UNSUPPORTED;
    }
    TRY(storm_can_hold(&clients.plan, err));
    return burden_supported(context, BURDEN_NODE, err);
}

enum status storm_fault_inject(const struct storm_fault *fault, const struct fault_context *context,
                               const struct undo_record *record, struct storm_route route,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct storm_clients clients;

    TRY(needs_endpoint(context, err));
    TRY(plan_clients(arena, fault, context, context->params, route, &clients, err));
    return burden_start(&record->burden, fault->name, fault->run, &clients, context->deadline_ns,
                        err);
}

enum status storm_fault_observe(const struct storm_fault *fault, const struct fault_params *params,
                                const struct undo_record *record,
                                struct observation *ret_observation, struct error *err)
{
    int64_t numbers[BURDEN_NUMBERS] = {0};
    OWNED_BUFFER struct buffer text = BUFFER(sizeof ret_observation->text);

    TRY(storm_read_board(record, numbers, ret_observation, err));
    if (ret_observation->effect == EFFECT_ABSENT)
        return STATUS_OK;
    fault->describe(params, numbers, &text);
    observation_set(ret_observation, fault->effect(params, numbers),
                    fault->numbers(params, numbers), "%s", buffer_text(&text));
    return STATUS_OK;
}

const char *storm_configured_limit(const json_t *numbers)
{
    const json_t *errors = json_object_get(numbers, "errors");

    if (json_number(numbers, "client_starved", 0) > 0)
        return "the client's ports or files";
    if (json_number(errors, "08P01", 0) > 0)
        return "the pooler";
    if (json_is_true(json_object_get(numbers, "proxy_full")))
        return "the proxy's connection limit";
    return json_number(errors, "53300", 0) > 0 ? "a connection limit (53300)" : NULL;
}

void storm_evaluate_sessions(struct fault_level *level, double wanted)
{
    level->limited_by = storm_configured_limit(level->numbers);
    if (json_number(level->numbers, "lost", 0) > 0)
        level->gave_way = "sessions were lost";
    if (level->limited_by != NULL || (double) json_number(level->numbers, "open", 0) >= wanted)
        return;
    if (json_number(level->numbers, "failed", 0) == 0)
        level->limited_by = "the time for the logins";
    else if (level->gave_way == NULL)
        level->gave_way = "logins failed";
}
