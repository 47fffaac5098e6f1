/* SPDX-License-Identifier: MIT */
/* Which keys of Patroni's dynamic configuration a fault may set, and to which values. */
#ifndef ORDEAL_FAULTS_PATRONI_KEYS_H
#define ORDEAL_FAULTS_PATRONI_KEYS_H

#include <jansson.h>

#include "lib/base/error.h"

#define PATRONI_PARAMETERS "postgresql.parameters."

/* "failsafe_mode=true, ttl=40" as [{"key", "value"}] with typed values; STATUS_INVALID says why
 * not. */
enum status patroni_keys_parse(const char *text, json_t **ret_changes, struct error *err);
/* Does this list of settings name one of Patroni's, as opposed to PostgreSQL's alone? */
bool patroni_keys_named(const char *text);
/* STATUS_UNSUPPORTED if, with this configuration, Patroni would override a change or be too slow.
 */
enum status patroni_keys_check(const json_t *config, const json_t *changes, struct error *err);
bool patroni_is_at_least(const char *version, long major, long minor);
/* STATUS_UNSUPPORTED when the Patroni of that version on `node` would misread one of the changes.
 */
enum status patroni_keys_check_version(const json_t *changes, const char *node, const char *version,
                                       struct error *err);
/* Patroni puts this setting of PostgreSQL on the command line, from its dynamic configuration. */
bool patroni_controls(const char *name);
/* {"key", "value"} for such a setting; STATUS_UNSUPPORTED for a value that Patroni ignores. */
enum status patroni_controlled_change(const char *name, const char *value, json_t **ret_change,
                                      struct error *err);
/* STATUS_UNSUPPORTED for a setting of PostgreSQL that Patroni rewrites in this configuration. */
enum status patroni_check_not_rewritten(const json_t *config, const char *name, struct error *err);

#endif
