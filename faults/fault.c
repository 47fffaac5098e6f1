/* SPDX-License-Identifier: MIT */
#include "faults/fault.h"

#include <stdarg.h>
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

enum status fault_validate(const struct fault *fault, json_t *params, struct error *err)
{
    enum status status = param_complete(fault->params, params, err);

    if (status == STATUS_OK && fault->validate != NULL)
        status = fault->validate(params, err);
    if (status != STATUS_OK)
        return error_context(err, "fault %s", fault->name);
    return STATUS_OK;
}

enum status fault_check_answer(const struct fault *fault, const json_t *answer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_supported_reply *reply = REPLY_OF(arena, fault_supported, answer);

    if (!reply->supported) {
        error_set(err, STATUS_UNSUPPORTED, "%s", reply->reason);
        error_hint(err, "%s", reply->hint);
        return STATUS_UNSUPPORTED;
    }
    if (reply->revision.value >= fault->revision)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "the agent is from an earlier release, whose %s can damage the application's data",
              fault->name);
    error_hint(err, "Run `ordeal deploy` to upgrade the agents.");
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
    return fault->settles_ms != NULL ? fault->settles_ms(params) : fault->settle_ms;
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
    for (size_t i = 0; i < sizeof effect_names / sizeof effect_names[0]; i++)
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
