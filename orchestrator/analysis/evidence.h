/* SPDX-License-Identifier: MIT */
/* TRANSITION: look-ups in raw JSON, for code that does not use the typed record yet. */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_EVIDENCE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_EVIDENCE_H

#include "lib/base/buffer.h"
#include "orchestrator/checks/check.h"

bool evidence_lsn(const char *text, uint64_t *ret_lsn);
const char *evidence_promise(const struct record *record);
const char *evidence_expectation(const struct record *record, const char *step, const char *name);
bool evidence_step_expects(const struct record *record, const char *step, const char *name,
                           const char *value);
bool evidence_instant(const struct record *record, const json_t *event, int64_t *ret_ns);
int64_t evidence_settled(const struct record *record, int64_t to_ns, int64_t most_ms);

#endif
