/* SPDX-License-Identifier: MIT */
#include "orchestrator/checks/check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/utf8.h"
#include "lib/data/json.h"

#define CHECK(descriptor) extern const struct check descriptor;
#include "orchestrator/checks/checks.def"
#undef CHECK

static const struct check *const registry[] = {
#define CHECK(descriptor) &descriptor,
#include "orchestrator/checks/checks.def"
#undef CHECK
    NULL,
};

const struct check *const *check_list(void)
{
    return registry;
}

const struct check *check_find(const char *name)
{
    for (size_t i = 0; registry[i] != NULL; i++)
        if (strcmp(registry[i]->name, name) == 0)
            return registry[i];
    return NULL;
}

const struct check *check_needing(const json_t *named, enum check_need need)
{
    for (size_t i = 0; registry[i] != NULL; i++)
        if (registry[i]->needs == need && json_object_get(named, registry[i]->name) != NULL)
            return registry[i];
    return NULL;
}

const char *verdict_name(enum verdict verdict)
{
    static const char *const names[] = {[VERDICT_INCONCLUSIVE] = "inconclusive",
                                        [VERDICT_PASS] = "pass",
                                        [VERDICT_FAIL] = "fail",
                                        [VERDICT_SKIPPED] = "skipped"};

    return names[verdict];
}

/* Values that a scenario gives as a person writes them ("30s") become what the table says. */
static enum status parse_texts(const struct param *params, json_t *values, struct error *err)
{
    for (const struct param *param = params; param->type != PARAM_END; param++) {
        const char *text = json_string_value(json_object_get(values, param->name));
        json_t *value = NULL;
        if (text == NULL || param->type == PARAM_STRING || param->type == PARAM_CHOICE)
            continue;
        if (param_parse(param, text, &value, err) != STATUS_OK)
            return err == NULL ? STATUS_INVALID : err->code;
        json_object_set_new(values, param->name, value);
    }
    return STATUS_OK;
}

enum status check_evaluate(const struct check *check, struct analysis *analysis,
                           struct values given, struct check_result *result, struct error *err)
{
    json_t *params =
        json_own(analysis->arena, given.json == NULL ? json_object() : values_json(given));
    TRY(parse_texts(check->params, params, err));
    TRY(param_complete(check->params, params, err));
    return check->evaluate(analysis, (struct values){params}, result, err);
}

void check_conclude(struct check_result *result, enum verdict verdict, const char *format, ...)
{
    va_list args;

    result->verdict = verdict;
    va_start(args, format);
    utf8_format(result->text, sizeof result->text, format, args);
    va_end(args);
}

void check_conclude_from(struct check_result *result, const struct reasons *failures,
                         const struct reasons *doubts, const char *figures)
{
    if (failures->count > 0)
        check_conclude(result, VERDICT_FAIL, "%s; %s", reasons_text(failures), figures);
    else if (doubts->count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s; %s", reasons_text(doubts), figures);
    else
        check_conclude(result, VERDICT_PASS, "%s", figures);
}

static void PRINTF_LIKE(2, 0) append(json_t **list, const char *format, va_list args)
{
    char text[320];

    utf8_format(text, sizeof text, format, args);
    if (*list == NULL)
        *list = json_array();
    json_array_append_new(*list, json_string(text));
}

void check_failed_by(struct check_result *result, int64_t ns)
{
    if (ns != 0 && (result->failed_ns == 0 || ns < result->failed_ns))
        result->failed_ns = ns;
}

void check_unjudged(struct check_result *result, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    append(&result->unjudged, format, args);
    va_end(args);
}

const char *check_unchecked_databases(struct check_result *result, struct arena *arena,
                                      struct texts names)
{
    enum { PER_LINE = 6 };
    const char *first = NULL, *plural = names.count == 1 ? "" : "s";

    if (names.items == NULL) /* agents up to 1.0 do not name them */
        check_unjudged(result, "amcheck in all databases but one");
    for (size_t i = 0; names.items != NULL && i < names.count;) {
        const char *line = names.items[i++];

        for (; i < names.count && i % PER_LINE != 0; i++)
            line = arena_printf(arena, "%s, %s", line, names.items[i]);
        check_unjudged(result, "amcheck in database%s %s", plural, line);
        first = first != NULL ? first : line;
    }
    if (first == NULL)
        return "";
    return arena_printf(
        arena, "; amcheck left out database%s %s%s", plural, first,
        names.count > PER_LINE ? arena_printf(arena, " and %zu more", names.count - PER_LINE) : "");
}

void check_warning(struct check_result *result, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    append(&result->warnings, format, args);
    va_end(args);
    check_detail(result, "warnings", json_incref(result->warnings));
}

void check_detail(struct check_result *result, const char *name, json_t *value)
{
    if (result->details == NULL)
        result->details = json_object();
    json_object_set_new(result->details, name, value);
}

struct texts check_texts(struct arena *arena, const json_t *array)
{
    return (struct texts){json_array_size(array), json_argv(arena, array)};
}

struct opt_real check_number(const json_t *number)
{
    return (struct opt_real){json_number_value(number), json_is_number(number)};
}

void check_result_done(struct check_result *result)
{
    json_decref(result->value);
    json_decref(result->bound);
    json_decref(result->resolution);
    json_decref(result->details);
    json_decref(result->unjudged);
    json_decref(result->warnings);
    *result = (struct check_result){0};
}
