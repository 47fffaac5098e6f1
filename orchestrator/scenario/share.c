/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/share.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/arena.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"

static const char *const base_names[SHARE_BASES] = {
    "cores",           "client_cores",   "max_connections", "free_connections",
    "promised_logins", "memory",         "shared_buffers",  "free_space",
    "recycled_wal",    "free_wal_space", "wal_segment"};

const struct capacity capacity_assumed = {
    .of = {KNOWN(2), KNOWN(2), KNOWN(100), KNOWN(60), KNOWN(100), KNOWN(0x1p30), KNOWN(0x1p27),
           KNOWN(0x1p32), KNOWN(0), KNOWN(0x1p32), KNOWN(0x1p24)}};

static const char times[] = " x ", percent_of[] = "% of ";
static const char at_least[] = "at least ", at_most[] = "at most ";

bool share_is_relative(const struct param *param, const char *text)
{
    return (param->type == PARAM_INTEGER || param->type == PARAM_RATE ||
            param->type == PARAM_SIZE) &&
           (strstr(text, times) != NULL || strstr(text, percent_of) != NULL);
}

struct term {
    double value;
    const char *unknown; /* the name of a base, or NULL */
};

static enum status read_term(const struct param *param, const char *text,
                             const struct capacity *capacity, struct term *ret_term,
                             struct error *err)
{
    OWNED_JSON json_t *absolute = NULL;
    OWNED_BUFFER struct buffer names = BUFFER(256);
    char *end = NULL;

    if (!share_is_relative(param, text)) {
        TRY(param_parse(param, text, &absolute, err));
        ret_term->value = json_number_value(absolute);
        return STATUS_OK;
    }
    double factor = strtod(text, &end);
    const char *base = text_after(end, *end == '%' ? percent_of : times);
    for (size_t i = 0; i < SHARE_BASES; i++) {
        if ((i >= SHARE_MEMORY) != (param->type == PARAM_SIZE))
            continue;
        buffer_printf(&names, ", %s", base_names[i]);
        if (base == NULL || strcmp(base, base_names[i]) != 0 || !isfinite(factor) || factor <= 0)
            continue;
        *ret_term = (struct term){factor * capacity->of[i].value / (*end == '%' ? 100 : 1),
                                  capacity->of[i].known ? NULL : base_names[i]};
        return STATUS_OK;
    }
    return error_set(err, STATUS_INVALID,
                     "parameter %s: \"%s\" is not \"N x BASE\" or \"N%% of BASE\" with one of%s",
                     param->name, text, buffer_text(&names) + 1);
}

/* `is_last`: no alternative follows, so "at least" stands in for an unknown base. */
static enum status resolve_one(const struct param *param, const char *text,
                               const struct capacity *capacity, bool is_last, double *ret_value,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *rest = arena_strdup(arena, text);
    struct term size = {0};
    struct opt_real least = {0};

    TRY(read_term(param, strsep(&rest, ","), capacity, &size, err));
    for (const char *clause; (clause = strsep(&rest, ",")) != NULL;) {
        clause += strspn(clause, " ");
        const char *lower = text_after(clause, at_least), *upper = text_after(clause, at_most);
        struct term limit = {0};

        if (lower == NULL && upper == NULL)
            return error_set(err, STATUS_INVALID,
                             "parameter %s: expected \"at least\" or \"at most\", not \"%s\"",
                             param->name, clause);
        TRY(read_term(param, lower != NULL ? lower : upper, capacity, &limit, err));
        if (limit.unknown != NULL)
            size.unknown = limit.unknown;
        else if (lower != NULL)
            least = (struct opt_real) KNOWN(fmax(least.value, limit.value));
        else
            size.value = fmin(size.value, limit.value);
    }
    if (size.unknown != NULL && !(least.known && is_last))
        return error_set(err, STATUS_UNSUPPORTED, "%s is relative to %s, which needs %s",
                         param->name, size.unknown,
                         size.unknown == base_names[SHARE_PROMISED_LOGINS]
                             ? "promise.logins in the topology"
                             : "an agent's report of it");
    double value = floor(size.unknown != NULL ? least.value : fmax(size.value, least.value));
    double most = param->maximum > 0 ? fmin((double) param->maximum, 0x1p53) : 0x1p53;
    *ret_value = fmin(fmax(value, (double) param->minimum), most);
    return STATUS_OK;
}

enum status share_resolve(const struct param *param, const char *text,
                          const struct capacity *capacity, double *ret_value, struct error *err)
{
    static const char otherwise[] = ", or ";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *rest = strstr(text, otherwise);
    struct error first = {0};

    if (rest == NULL)
        return resolve_one(param, text, capacity, true, ret_value, err);
    enum status status =
        resolve_one(param, rest + strlen(otherwise), capacity, true, ret_value, err);
    if (status == STATUS_INVALID ||
        resolve_one(param, arena_strndup(arena, text, (size_t) (rest - text)), capacity, false,
                    ret_value, &first) == STATUS_UNSUPPORTED)
        return status;
    error_clear(err);
    return first.code == STATUS_OK ? STATUS_OK : error_set(err, first.code, "%s", first.message);
}

json_t *share_json(const struct param *param, double value)
{
    return param->type == PARAM_RATE ? json_real(value) : json_integer((json_int_t) value);
}
