/* SPDX-License-Identifier: MIT */
/* What is wrong with a node's drives, for `ordeal doctor`, reports and certificates. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_DRIVE_HEALTH_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_DRIVE_HEALTH_H

#include "orchestrator/analysis/samples/samples.h"

#define DRIVE_HEALTH_RULE "drive-health" /* of the audit */

struct drive_finding {
    const char *subject; /* a later finding on the same subject replaces this one */
    const char *text;
    bool checked; /* false: `text` says what could not be read */
};

struct drive_findings {
    size_t count;
    struct drive_finding *items;
};

/* Of one reading, with all that the drives and the kernel's log remember. */
struct drive_findings drive_health_now(struct arena *arena, const struct nvme_sample *sample);
/* Of a node's samples. Counters and the kernel's log count from the first one on. */
struct drive_findings drive_health_in_run(struct analysis *analysis, const char *node);

/* A finding as one of the warnings of a result or a certificate, and whether a warning is one. */
const char *drive_warning(struct arena *arena, const char *node, bool checked, const char *text);
bool is_drive_warning(const char *warning);

#endif
