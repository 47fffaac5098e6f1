/* SPDX-License-Identifier: MIT */
/* Removes secrets from log text. In doubt it removes too much. */
#ifndef ORDEAL_LIB_REDACT_H
#define ORDEAL_LIB_REDACT_H

#include <stdbool.h>
#include <stdio.h>

/*
 * Writes `text` with "[redacted]" in place of each secret, and without NUL bytes, which a crash
 * leaves in files. `known` is a NULL-terminated list of secrets that are removed wherever they are.
 */
void redact_write(const char *text, size_t length, const char *const *known, FILE *output);

/* A PostgreSQL setting whose name suggests a password or a key, or a command that may hold one. */
bool redact_names_secret(const char *setting);
/*
 * May that value of a setting be a secret? Also true for a setting of an extension or application,
 * which has a dot in its name, unless the value is a Boolean or a small number.
 */
bool redact_is_secret(const char *setting, const char *value);

#endif
