/* SPDX-License-Identifier: MIT */
/*
 * Settings that may hold a secret are stored as digests, which still show that a value changed.
 *
 * An agent makes "digest SUM", which confirms a guess. It stays in a file that only the agent can
 * read, on the node that has the value, so that any orchestrator can compare with it. On arrival
 * the orchestrator turns it into "digest KEY-ID:HMAC", and does the same with earlier runs' files.
 */
#ifndef ORDEAL_LIB_PG_SETTING_SECRETS_H
#define ORDEAL_LIB_PG_SETTING_SECRETS_H

#include <jansson.h>

/* A setting of an extension or an application. Each of its values counts as a secret. */
bool setting_is_custom(const char *name);
/* `known`: the server has a setting of that name. */
bool setting_is_secret(const char *name, bool known, const char *value);
/* The agent's form. Stored fingerprints have it, so it must stay. */
json_t *setting_digest(const char *value);
/* Of either form. */
bool setting_is_digest(const char *value);
/*
 * Replaces the secrets in a fingerprint, or in an agent's reply about a fault that changes
 * settings. `key` is that of keyed_hash_key(), and NULL only in an agent. It can be repeated.
 * Returns false if `json` has digests of another key, which cannot be compared.
 */
bool setting_secrets_hide(json_t *json, const char *key);

#endif
