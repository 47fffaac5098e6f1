/* SPDX-License-Identifier: MIT */
/* The settings that a run's evidence points to, for the largest phase of a restart or failover. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_PHASE_SETTINGS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_PHASE_SETTINGS_H

#include "orchestrator/analysis/outage/waits.h"

struct phase_evidence {
    struct analysis *analysis;
    const struct gap *gap;
    const struct outage_phases *phases;
    bool failover;
    struct texts values;    /* of the server: "name = value" */
    struct phase_wait wait; /* that explains the largest phase */
};

/* "name = value, ...", or NULL. */
const char *phase_settings(const struct phase_evidence *evidence);

#endif
