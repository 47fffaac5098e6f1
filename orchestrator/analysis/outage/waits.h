/* SPDX-License-Identifier: MIT */
/* What a server was seen to wait for in one phase of an outage. No log is read. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_WAITS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_WAITS_H

#include "orchestrator/analysis/outage/phases.h"

enum { WAIT_SETTINGS = 2 };

struct phase_wait {
    const char *text; /* "restore_command", "IO:WALSync"; NULL: nothing for half of the phase */
    const char *settings[WAIT_SETTINGS]; /* that govern it */
    const char *only_value;              /* not NULL: they do only with this value */
};

/* `process` is a backend_type of pg_stat_activity, or "postmaster". */
struct phase_wait wait_in_phase(struct analysis *analysis, const struct outage_phases *phases,
                                enum outage_phase phase, const char *node, const char *process);

/* What a standby's startup process waited for in the last seconds before an outage. */
struct phase_wait wait_before(struct analysis *analysis, const struct gap *gap, const char *node);

#endif
