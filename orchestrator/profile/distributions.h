/* SPDX-License-Identifier: MIT */
/* The section of report.html with the distributions of each scenario that ran more than once. */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_DISTRIBUTIONS_H
#define ORDEAL_ORCHESTRATOR_PROFILE_DISTRIBUTIONS_H

#include "orchestrator/profile/sequence.h"

void distributions_html(const struct sequence *sequence, struct buffer *out);

#endif
