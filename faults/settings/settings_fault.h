/* SPDX-License-Identifier: MIT */
/* postgres.settings for faults whose effect is a setting that they choose themselves. */
#ifndef ORDEAL_FAULTS_SETTINGS_FAULT_H
#define ORDEAL_FAULTS_SETTINGS_FAULT_H

#include "faults/common/local_server.h"
#include "faults/fault.h"
#include "faults/manager.h"

/*
 * `prior` is the value in postgresql.auto.conf, or NULL if it had no line. `before` and `shown` are
 * the value in force, as pg_settings and SHOW give it. With `dcs`, the HA manager sets it.
 */
STRUCT(changed_setting, REQUIRED(TEXT, name, UNDO_NEEDS), REQUIRED(TEXT, value, UNDO_NEEDS),
       OPTIONAL(FLAG, dcs, UNDO_NEEDS), NULLABLE(TEXT, prior, UNDO_PART), NULLABLE(TEXT, before),
       NULLABLE(TEXT, shown));

/* `started` identifies the postmaster. With `restart`, the fault may restart PostgreSQL. */
STRUCT(settings_record, REQUIRED(A(local_server), server, UNDO_PART),
       REQUIRED(TEXT, data_directory, .filled = true, UNDO_NEEDS), REQUIRED(INT, started),
       REQUIRED(FLAG, restart, UNDO_PART),
       REQUIRED(ARRAY(changed_setting), settings, .filled = true, UNDO_PART),
       EMBEDDED(manager_change, managed, UNDO_PART));

/* fault.supported of one that changes the setting `name`, which needs no restart. */
enum status settings_supported(const struct fault_context *context, const char *name,
                               struct error *err);
/* fault.prepare; `list` is [{"name", "value"}], and gets what was there before. */
enum status settings_record(const struct fault_context *context, json_t *list, bool restart,
                            struct settings_record *record, struct error *err);
enum status settings_inject(const struct fault_context *context,
                            const struct settings_record *record, struct error *err);
enum status settings_observe(const struct fault_context *context,
                             const struct settings_record *record,
                             struct observation *ret_observation, struct error *err);
enum status settings_undo(const struct fault_context *context, const struct settings_record *record,
                          struct error *err);

#endif
