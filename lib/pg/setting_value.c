/* SPDX-License-Identifier: MIT */
#include "lib/pg/setting_value.h"

#include <ctype.h>
#include <math.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/param.h"

/* In bytes or microseconds; 0 for an unknown unit. */
static double size_of(const char *unit)
{
    static const struct {
        const char *name;
        double size;
    } units[] = {{"", 1},        {"B", 1},       {"kB", 0x1p10}, {"MB", 0x1p20},
                 {"GB", 0x1p30}, {"TB", 0x1p40}, {"us", 1},      {"ms", 1e3},
                 {"s", 1e6},     {"min", 6e7},   {"h", 36e8},    {"d", 864e8}};

    for (size_t i = 0; i < countof(units); i++)
        if (strcmp(units[i].name, unit) == 0)
            return units[i].size;
    return 0;
}

/* A number without a unit counts in the setting's own, which may be a multiple, such as 8kB. */
bool setting_amount(const char *text, const char *own_unit, double *ret_amount)
{
    char *unit = NULL, *own = NULL;
    double number = strtod(text, &unit), multiple = strtod(own_unit, &own);
    bool is_number = unit != text;

    unit += strspn(unit, " ");
    double size = *unit != '\0' ? size_of(unit) : size_of(own) * (own != own_unit ? multiple : 1);
    *ret_amount = number * size;
    return is_number && size > 0;
}

bool setting_values_equal(const char *type, const char *unit, const char *left, const char *right)
{
    double amounts[2];

    if (strcmp(left, right) == 0)
        return true;
    if (strcmp(type, "integer") == 0 || strcmp(type, "real") == 0)
        return setting_amount(left, unit, &amounts[0]) &&
               setting_amount(right, unit, &amounts[1]) && amounts[0] <= amounts[1] &&
               amounts[0] >= amounts[1];
    return (strcmp(type, "bool") == 0 || strcmp(type, "enum") == 0) && param_same_word(left, right);
}

const char *setting_as_in_view(struct arena *arena, const char *type, const char *unit,
                               const char *value)
{
    double amount = 0, one = 0;

    if ((strcmp(type, "integer") == 0 || strcmp(type, "real") == 0) &&
        setting_amount(value, unit, &amount) && setting_amount("1", unit, &one))
        return arena_printf(arena, "%.15g", amount / one);
    if (strcmp(type, "bool") != 0 && strcmp(type, "enum") != 0)
        return value;
    if (param_same_word(value, "on") || param_same_word(value, "off"))
        return param_same_word(value, "on") ? "on" : "off";
    char *lower = arena_strdup(arena, value);
    for (char *at = lower; *at != '\0'; at++)
        *at = (char) tolower((unsigned char) *at);
    return lower;
}

const char *setting_as_shown(struct arena *arena, const char *unit, const char *value)
{
    static const char *const sizes[] = {"TB", "GB", "MB", "kB", "B", NULL};
    static const char *const times[] = {"d", "h", "min", "s", "ms", "us", NULL};
    double amount = 0;

    if (unit[0] == '\0' || !setting_amount(value, unit, &amount) || amount <= 0)
        return value;
    const char *const *larger = strchr(unit, 'B') != NULL ? sizes : times;
    while (larger[1] != NULL && fmod(amount, size_of(*larger)) > 0)
        larger++;
    return arena_printf(arena, "%.15g%s", amount / size_of(*larger), *larger);
}
