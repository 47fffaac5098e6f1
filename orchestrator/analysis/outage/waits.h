/* SPDX-License-Identifier: MIT */
/* What a server was seen to wait for in one phase of an outage. No log is read. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_WAITS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_WAITS_H

#include "orchestrator/analysis/outage/phases.h"

enum { WAIT_SETTINGS = 2 };

struct phase_wait {
    const char *text; /* "restore_command", "IO:WALSync"; NULL: nothing for half of the phase */
    const char *settings[WAIT_SETTINGS]; /* that govern it */
};

/* `process` is a backend_type of pg_stat_activity. */
struct phase_wait wait_in_phase(struct analysis *analysis, const struct outage_phases *phases,
                                enum outage_phase phase, const char *node, const char *process);

enum replay_state { REPLAY_UNSEEN, REPLAY_CAUGHT_UP, REPLAY_BEHIND };
/* Whether a standby had streamed WAL left to replay, at the start of an outage or during it. */
enum replay_state wait_replay_state(struct analysis *analysis, const struct gap *gap,
                                    const char *node);

#endif
