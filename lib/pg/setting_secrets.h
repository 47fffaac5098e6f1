/* SPDX-License-Identifier: MIT */
/* Settings that may hold a secret are stored as digests, which still show that a value changed. */
#ifndef ORDEAL_LIB_PG_SETTING_SECRETS_H
#define ORDEAL_LIB_PG_SETTING_SECRETS_H

#include <jansson.h>
#include <stdbool.h>

/* "digest " and 16 hexadecimal digits. Stored fingerprints have these, so the form must stay. */
json_t *setting_digest(const char *value);
bool setting_is_digest(const char *value);
/*
 * Replaces the secrets in a fingerprint, or in an agent's reply about a fault that changes
 * settings. Anything else, and what was replaced before, stays as it is.
 */
void setting_secrets_hide(json_t *json);

#endif
