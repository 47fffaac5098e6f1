/* SPDX-License-Identifier: MIT */
/* The values of PostgreSQL's settings, of which each has several spellings. */
#ifndef ORDEAL_LIB_PG_SETTING_VALUE_H
#define ORDEAL_LIB_PG_SETTING_VALUE_H

#include "lib/base/arena.h"

/* In bytes or microseconds. False if the text is no number with a known unit. */
bool setting_amount(const char *text, const char *own_unit, double *ret_amount);
/* Such as 8s and 8000, or True and on. `type` and `unit` are as in pg_settings, or "". */
bool setting_values_equal(const char *type, const char *unit, const char *left, const char *right);
/* As the column `setting` of pg_settings spells it. */
const char *setting_as_in_view(struct arena *arena, const char *type, const char *unit,
                               const char *value);
/* Such a value as SHOW spells it: in the largest unit that leaves no fraction. */
const char *setting_as_shown(struct arena *arena, const char *unit, const char *value);

#endif
