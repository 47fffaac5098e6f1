/* SPDX-License-Identifier: MIT */
/* Removes secrets from log text. In doubt it removes too much. */
#ifndef ORDEAL_LIB_REDACT_H
#define ORDEAL_LIB_REDACT_H

#include <stdio.h>

/*
 * Writes `text` with "[redacted]" in place of each secret, and without NUL bytes, which a crash
 * leaves in files. `known` is a NULL-terminated list of secrets that are removed wherever they are.
 */
void redact_write(const char *text, size_t length, const char *const *known, FILE *output);

#endif
