/* SPDX-License-Identifier: MIT */
/* postgres.settings for faults whose effect is a setting that they choose themselves. */
#ifndef ORDEAL_FAULTS_SETTINGS_FAULT_H
#define ORDEAL_FAULTS_SETTINGS_FAULT_H

#include "faults/fault.h"

/* fault.supported of one that changes the setting `name`, which needs no restart. */
MUST_CHECK enum status settings_supported(const struct fault_context *context, const char *name,
                                          struct error *err);
/* fault.prepare; `list` is [{"name", "value"}], and gets what was there before. */
MUST_CHECK enum status settings_record(const struct fault_context *context, json_t *list,
                                       bool restart, json_t **ret_record, struct error *err);
MUST_CHECK enum status settings_inject(const struct fault_context *context, const json_t *record,
                                       struct error *err);
MUST_CHECK enum status settings_observe(const struct fault_context *context, const json_t *record,
                                        struct observation *ret_observation, struct error *err);
MUST_CHECK enum status settings_undo(const struct fault_context *context, const json_t *record,
                                     struct error *err);

#endif
