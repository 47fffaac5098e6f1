/* SPDX-License-Identifier: MIT */
#include "faults/fault.h"

#include <errno.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/protocol/protocol.h"

#define FAULT(descriptor) extern const struct fault descriptor;
#include "faults/faults.def"
#undef FAULT

static const struct fault *const registry[] = {
#define FAULT(descriptor) &descriptor,
#include "faults/faults.def"
#undef FAULT
    NULL,
};

static const char *const effect_names[] = {
    [EFFECT_UNKNOWN] = "unknown",
    [EFFECT_ABSENT] = "absent",
    [EFFECT_PARTIAL] = "partial",
    [EFFECT_ACTIVE] = "active",
};

const struct fault *const *fault_list(void)
{
    return registry;
}

const struct fault *fault_find(const char *name)
{
    for (size_t i = 0; registry[i] != NULL; i++)
        if (strcmp(registry[i]->name, name) == 0)
            return registry[i];
    return NULL;
}

/* --- parameters ------------------------------------------------------------------------------ */

static void read_param(struct arena *arena, const struct param *param, const json_t *json,
                       struct fault_params *params)
{
    static const enum schema_type types[] = {
        [PARAM_STRING] = SCHEMA_TEXT,     [PARAM_CHOICE] = SCHEMA_TEXT,
        [PARAM_BOOLEAN] = SCHEMA_FLAG,    [PARAM_INTEGER] = SCHEMA_INT,
        [PARAM_DURATION] = SCHEMA_INT,    [PARAM_SIZE] = SCHEMA_INT,
        [PARAM_THROUGHPUT] = SCHEMA_INT,  [PARAM_RATE] = SCHEMA_REAL,
        [PARAM_PERCENTAGE] = SCHEMA_REAL, [PARAM_NODES] = SCHEMA_TEXTS};
    bool optional = !param->required && param->fallback == NULL;
    const struct schema_field field = {.key = param->name,
                                       .type = types[param->type],
                                       .presence = optional ? SCHEMA_OPTIONAL : SCHEMA_REQUIRED,
                                       .most = INT64_MAX};
    const json_t *value = json_object_get(json, param->name);
    OWNED_JSON json_t *fallback = NULL;

    if (value == NULL || param_check(param, value, NULL) != STATUS_OK)
        value = param->fallback != NULL &&
                        param_parse(param, param->fallback, &fallback, NULL) == STATUS_OK
                    ? fallback
                    : NULL;
    schema_salvage_value(arena, &field, value, (char *) params + param->offset);
}

/*
 * A plan has no peers yet, and an older run lacks newer parameters. So a parameter without a valid
 * value gets the default of the table, or stays blank. The agent validates before it acts.
 */
static struct fault_params *read_params(struct arena *arena, const struct fault *fault,
                                        const json_t *json)
{
    struct fault_params *params = arena_alloc(arena, fault->params_size);

    for (const struct param *param = fault->params; param->type != PARAM_END; param++)
        read_param(arena, param, json, params);
    return params;
}

enum status fault_validate(const struct fault *fault, json_t *params, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = param_complete(fault->params, params, err);

    if (status == STATUS_OK && fault->validate != NULL)
        status = fault->validate(read_params(arena, fault, params), err);
    if (status != STATUS_OK)
        return error_context(err, "fault %s", fault->name);
    return STATUS_OK;
}

/* A struct opt_int begins with its value. */
static int64_t integer_of(const struct fault_params *params, const struct param *param)
{
    int64_t value;

    memcpy(&value, (const char *) params + param->offset, sizeof value);
    return value;
}

enum status fault_fit_url(const struct fault *fault, json_t *params, int64_t connections,
                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_params *given = read_params(arena, fault, params);
    struct fault_params *fitted = read_params(arena, fault, params);

    TRY(fault->fit_url(fitted, connections, err));
    for (const struct param *param = fault->params; param->type != PARAM_END; param++)
        if (param->type == PARAM_INTEGER && integer_of(fitted, param) != integer_of(given, param))
            json_object_set_new(params, param->name, json_integer(integer_of(fitted, param)));
    return STATUS_OK;
}

enum fault_failure fault_failure_kind(const struct fault *fault, const json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return fault->failure != NULL ? fault->failure(read_params(arena, fault, params))
                                  : FAILURE_OTHER;
}

unsigned fault_causes(const struct fault *fault, const json_t *params, const json_t *numbers)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return fault->causes != NULL ? fault->causes(read_params(arena, fault, params), numbers) : 0;
}

unsigned fault_impact(const struct fault *fault, const json_t *params)
{
    static const unsigned of_failure[] = {
        [FAILURE_NODE] = IMPACT_NODE,         [FAILURE_POSTGRES] = IMPACT_SERVER,
        [FAILURE_HANG] = IMPACT_SERVER,       [FAILURE_PARTIAL_HANG] = IMPACT_SERVER,
        [FAILURE_MANAGER] = IMPACT_MANAGER,   [FAILURE_MANAGER_EXIT] = IMPACT_MANAGER,
        [FAILURE_DCS_LINK] = IMPACT_DCS_LINK, [FAILURE_SWITCHOVER] = 0};
    OWNED_ARENA struct arena *arena = arena_new();

    if (fault->impact != NULL)
        return fault->impact(read_params(arena, fault, params));
    unsigned impact = fault->failure != NULL ? of_failure[fault_failure_kind(fault, params)]
                      : fault->destroys >= DESTROYS_SERVER ? IMPACT_SERVER
                                                           : 0;
    return impact != 0 && fault->destroys == DESTROYS_DATA ? impact | IMPACT_DATA : impact;
}

enum fault_cost fault_cost(const struct fault *fault, const json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return fault->is_harmless != NULL && fault->is_harmless(read_params(arena, fault, params))
               ? COST_NOTHING
               : fault->cost;
}

bool fault_leaves_gap(const struct fault *fault, const json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return fault->leaves_gap != NULL && fault->leaves_gap(read_params(arena, fault, params));
}

/* --- calls on a node ------------------------------------------------------------------------- */

static struct fault_context *with_arena(struct arena *arena, const struct fault_context *context)
{
    struct fault_context *copy = arena_alloc(arena, sizeof *copy);

    *copy = *context;
    copy->arena = arena;
    return copy;
}

enum status fault_read_struct(struct arena *arena, const struct schema *schema, const json_t *json,
                              void *out, struct error *err)
{
    if (schema_salvage(arena, schema, json, out, err) == SCHEMA_INTACT)
        return STATUS_OK;
    error_context(err, "record");
    return STATUS_INVALID;
}

/* The arguments of a callback that needs a complete record. */
struct call {
    struct fault_context *context;
    struct undo_record *record;
};

static enum status read_call(struct arena *arena, const struct fault *fault,
                             const struct fault_context *context, const json_t *record,
                             struct call *call, struct error *err)
{
    *call = (struct call){with_arena(arena, context), arena_alloc(arena, fault->record()->size)};
    TRY(fault_read_struct(arena, fault->record(), record, call->record, err));
    if (fault->params_key == NULL)
        return STATUS_OK;
    OWNED_JSON json_t *params = json_deep_copy(json_object_get(record, fault->params_key));
    if (param_complete(fault->params, params, err) != STATUS_OK) {
        error_context(err, "record: \"%s\"", fault->params_key);
        return STATUS_INVALID;
    }
    call->context->params = read_params(arena, fault, params);
    return STATUS_OK;
}

enum status fault_call_supported(const struct fault *fault, const struct fault_context *context,
                                 const json_t *params, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (fault->supported == NULL)
        return STATUS_OK;
    enum status status =
        fault->supported(with_arena(arena, context), read_params(arena, fault, params), err);
    if (status == STATUS_UNSUPPORTED && err != NULL && err->errnum == EPERM) /* needs_root() */
        error_context(err, "%s", fault->name);
    return status;
}

enum status fault_call_touches(const struct fault *fault, const struct fault_context *context,
                               const json_t *params, json_t *paths, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum fault_cost cost = fault_cost(fault, params);

    fault_add_paths(fault->paths | (cost == COST_APPLICATION_DATA ? PATHS_DATA : 0) |
                        (cost == COST_ARCHIVE ? PATHS_ARCHIVE : 0),
                    context, paths);
    if (fault->touches == NULL)
        return STATUS_OK;
    return fault->touches(with_arena(arena, context), read_params(arena, fault, params), paths,
                          err);
}

void fault_call_forecast(const struct fault *fault, const struct fault_context *context,
                         const json_t *params, struct forecast *forecast)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (fault->forecast != NULL)
        fault->forecast(with_arena(arena, context), read_params(arena, fault, params), forecast);
}

enum status fault_call_prepare(const struct fault *fault, const struct fault_context *context,
                               const json_t *params, json_t **ret_record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct undo_record *record = arena_alloc(arena, fault->record()->size);

    TRY(fault->prepare(with_arena(arena, context), read_params(arena, fault, params), record, err));
    OWNED_JSON json_t *json = schema_write(fault->record(), record);
    if (fault->params_key != NULL)
        json_object_set_new(json, fault->params_key, json_deep_copy(params));
    /* The guardian could never close a record that cannot be read back. */
    TRY(read_call(arena, fault, context, json, &(struct call){0}, err));
    *ret_record = json_incref(json);
    return STATUS_OK;
}

enum status fault_call_inject(const struct fault *fault, const struct fault_context *context,
                              const json_t *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct call call;

    TRY(read_call(arena, fault, context, record, &call, err));
    return fault->inject(call.context, call.record, err);
}

enum status fault_call_witness(const struct fault *fault, const struct fault_context *context,
                               const json_t *record, struct observation *ret_observation,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct call call;

    TRY(read_call(arena, fault, context, record, &call, err));
    return fault->witness(call.context, call.record, ret_observation, err);
}

enum status fault_call_observe(const struct fault *fault, const struct fault_context *context,
                               const json_t *record, struct observation *ret_observation,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct call call;
    enum status status = read_call(arena, fault, context, record, &call, err);

    if (status == STATUS_OK)
        return fault->observe(call.context, call.record, ret_observation, err);
    if (!context->undone)
        return status;
    observation_set(ret_observation, EFFECT_UNKNOWN, NULL, "undone, but not verified: %s",
                    err != NULL ? err->message : "the record is damaged");
    ret_observation->unobservable = true;
    return STATUS_OK;
}

enum status fault_call_undo(const struct fault *fault, const struct fault_context *context,
                            const json_t *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct undo_record *salvaged = arena_alloc(arena, fault->record()->size);
    struct error problem = {0};
    enum schema_damage damage = schema_salvage(arena, fault->record(), record, salvaged, &problem);

    if (damage != SCHEMA_UNUSABLE) {
        enum status status = fault->undo(with_arena(arena, context), salvaged, err);

        if (damage != SCHEMA_PARTLY_USABLE)
            return status;
    }
    return error_set(err, STATUS_INVALID, "record: %s", problem.message);
}

/* --- answers and effects --------------------------------------------------------------------- */

enum status fault_check_answer(const json_t *answer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_supported_reply *reply = REPLY_OF(arena, fault_supported, answer);

    if (reply->supported)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "%s", reply->reason);
    error_hint(err, "%s", reply->hint);
    return STATUS_UNSUPPORTED;
}

json_t *fault_public_record(const struct fault *fault, const json_t *record)
{
    json_t *copy = json_deep_copy(record);

    if (fault->secret != NULL)
        json_object_del(copy, fault->secret);
    return copy;
}

bool fault_builds_up(const struct fault *fault)
{
    return fault->settle_ms > 0 || fault->settles_ms != NULL;
}

int64_t fault_settle_ms(const struct fault *fault, const json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return fault->settles_ms != NULL ? fault->settles_ms(read_params(arena, fault, params))
                                     : fault->settle_ms;
}

enum status fault_check_settled(const struct fault *fault, const json_t *params, int64_t hold_ms,
                                struct error *err)
{
    int64_t least_ms = fault_settle_ms(fault, params);
    char held[32], least[32];

    if (hold_ms >= least_ms)
        return STATUS_OK;
    error_set(err, STATUS_INVALID,
              "%s has a duration of %s, but needs %s to take full effect and be measured",
              fault->name, units_duration_text(hold_ms, held, sizeof held),
              units_duration_text(least_ms, least, sizeof least));
    error_hint(
        err, "Increase the duration, or choose parameters with which the effect builds up faster.");
    return STATUS_INVALID;
}

bool fault_last_look_counts(const json_t *effect)
{
    return effect_from_name(json_text(effect, "state", "")) != EFFECT_ABSENT ||
           !json_flag(json_object_get(effect, "numbers"), "over", false);
}

const char *effect_name(enum effect effect)
{
    return effect_names[effect];
}

enum effect effect_from_name(const char *name)
{
    for (size_t i = 0; i < countof(effect_names); i++)
        if (strcmp(effect_names[i], name) == 0)
            return (enum effect) i;
    return EFFECT_UNKNOWN;
}

void observation_set(struct observation *observation, enum effect effect, json_t *numbers,
                     const char *format, ...)
{
    va_list args;

    observation->effect = effect;
    observation->numbers = numbers;
    va_start(args, format);
    utf8_format(observation->text, sizeof observation->text, format, args);
    va_end(args);
}
