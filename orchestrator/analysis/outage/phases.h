/* SPDX-License-Identifier: MIT */
/* Where the time of an outage went. Definitions: docs/reports.md. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_PHASES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_PHASES_H

#include "orchestrator/analysis/outage/incidents.h"
#include "orchestrator/analysis/periods.h"

enum outage_phase {
    OUTAGE_UNATTRIBUTED,
    OUTAGE_MANAGER,
    OUTAGE_RESTART,
    OUTAGE_FILE_SYNC,
    OUTAGE_REDO,
    OUTAGE_CHECKPOINT,
    OUTAGE_PROMOTION,
    OUTAGE_STANDBY,
    OUTAGE_ROUTING,
    OUTAGE_CUT_OFF,
    OUTAGE_DCS,
    OUTAGE_PHASES
};

struct phase_span {
    enum outage_phase phase;
    int64_t from_ns, to_ns;
};

struct outage_phases {
    ROOM_LIST(struct phase_span) spans; /* in order; they cover the outage */
    int64_t ns[OUTAGE_PHASES];
    int64_t redo_bytes; /* whole segments; 0: less than one, or unknown */
    bool sampled;       /* the new primary's samples cover some of the outage */
    enum outage_phase largest;
    const char *settings;     /* of the largest: "name = value, ...", or NULL */
    const char *largest_text; /* "redo 49.6 s (1792 MiB at 36 MiB/s)" */
    const char *text;         /* the same for the largest few, and the unattributed time */
};

/* `leaderless`: when the DCS had no leader. */
const struct outage_phases *outage_phases_of(struct analysis *analysis,
                                             const struct primaries *primaries,
                                             const struct periods *leaderless,
                                             const struct gap *gap);
const char *outage_phase_label(enum outage_phase phase);
json_t *outage_phases_json(const struct outage_phases *phases);

#endif
