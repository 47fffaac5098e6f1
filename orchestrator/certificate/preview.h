/* SPDX-License-Identifier: MIT */
/* What a certification says before its first fault: what it cannot test, and what it will take. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_PREVIEW_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_PREVIEW_H

#include "orchestrator/certificate/verdict.h"
#include "orchestrator/engine/dry_run.h"
#include "orchestrator/profile/sequence.h"

/* `runs` has an item for each entry, which is zeroed unless that scenario is still to run. */
void preview_text(const struct entries *entries, const struct dry_run *runs, struct buffer *out);
/* Whose data the scenarios that can run will erase. Returns whether any can run. */
bool preview_erasures(const struct sequence *sequence, const struct topology *topology,
                      const struct dry_run *runs, struct buffer *out);

#endif
