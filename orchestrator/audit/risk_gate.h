/* SPDX-License-Identifier: MIT */
/* What can be said of a scenario's risks without a run: for `ordeal plan` and `ordeal inject`. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_RISK_GATE_H
#define ORDEAL_ORCHESTRATOR_AUDIT_RISK_GATE_H

#include "orchestrator/audit/facts.h"
#include "orchestrator/scenario/scenario.h"

/* Appends a line for each refusal and warning that the preflight would give for those risks. */
void risk_gate_text(const struct facts *facts, const struct scenario *scenario,
                    struct buffer *text);
/*
 * STATUS_REFUSED unless that fault may be injected now. `facts` needs only its state. No proof can
 * be made, so only `risk_all_data` or a lab allows the loss of all data. Warnings go to `text`.
 */
enum status risk_gate_single(struct facts *facts, struct step step,
                             const struct target_nodes *targets, bool risk_all_data,
                             struct buffer *text, struct error *err);

#endif
