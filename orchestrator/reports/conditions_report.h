/* SPDX-License-Identifier: MIT */
/* The conditions of a run in words and as JSON, for reports and certificates. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_CONDITIONS_REPORT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_CONDITIONS_REPORT_H

#include "orchestrator/reports/text.h"

/* "data 29 MiB, 2 cores, memory 24 GiB", of the primary at the main fault. */
const char *conditions_size_text(struct arena *arena, const struct conditions *conditions);
/* "at process.kill: nearly idle, 361 commits/s, WAL 161 KiB/s, ..." */
const char *conditions_fault_text(struct arena *arena, const struct fault_conditions *at);
/* The same of the main fault; NULL without a fault. */
const char *conditions_main_text(struct arena *arena, const struct conditions *conditions);
/* "nearly idle", "under load" or "load unknown". */
const char *load_level_text(enum load_level level);
/* Entries for the size, the main fault and the first `most` faults. */
void text_conditions(const struct text *text, size_t most);
/* The caller owns it. */
json_t *conditions_json(const struct conditions *conditions);

#endif
