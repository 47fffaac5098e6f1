/* SPDX-License-Identifier: MIT */
/* Advice on how to install what a host lacks, as sentences with the commands in backticks. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_PACKAGES_H
#define ORDEAL_ORCHESTRATOR_AUDIT_PACKAGES_H

#include "orchestrator/audit/facts.h"

/* `part` is "server" or "contrib". NULL if the programs' directory is that of no known packages. */
const char *packages_postgres_fix(const struct facts *facts, const char *part);
const char *packages_locale_fix(struct arena *arena, const struct archive_needs_reply *host,
                                const struct preflight_locale *locale);

#endif
