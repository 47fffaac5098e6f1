/* SPDX-License-Identifier: MIT */
/*
 * The part of postgres.settings that is different under Patroni. Lists are [{"name", "value"}].
 * Every function does nothing on a node without Patroni, or for a NULL record.
 */
#ifndef ORDEAL_FAULTS_PATRONI_SETTINGS_H
#define ORDEAL_FAULTS_PATRONI_SETTINGS_H

#include "faults/fault.h"

/* The setting goes through Patroni's dynamic configuration, and not through ALTER SYSTEM. */
bool patroni_settings_takes(const struct fault_context *context, const char *name);
/*
 * No side effect. Refuses what Patroni would rewrite, and a restart that it would not accept.
 * `ret_record` gets a record of patroni_change.h when Patroni takes any of the settings.
 */
MUST_CHECK enum status patroni_settings_prepare(const struct fault_context *context,
                                                const json_t *list, bool restart,
                                                json_t **ret_record, struct error *err);
/* A fault on another node has made the same change of this setting. */
bool patroni_settings_shared(const json_t *record, const char *name);
/* After the revert: restarts other members that have started with the fault's values meanwhile. */
MUST_CHECK enum status patroni_settings_restart_others(const json_t *record, bool primary,
                                                       int64_t deadline_ns, struct error *err);

#endif
