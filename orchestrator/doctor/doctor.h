/* SPDX-License-Identifier: MIT */
/* `ordeal doctor`: which faults work on each node, and the audit of the cluster. */
#ifndef ORDEAL_ORCHESTRATOR_DOCTOR_H
#define ORDEAL_ORCHESTRATOR_DOCTOR_H

#include "orchestrator/doctor/change.h"

enum support_state { SUPPORT_NOT_CHECKED, SUPPORT_UNAVAILABLE, SUPPORT_WORKS };

/* One fault with one node as its target. */
struct support {
    enum support_state state;
    const char *reason, *hint; /* "" when there is none */
};

struct diagnosis {
    const struct facts *facts;
    struct audit_findings findings;
    const struct change *change; /* NULL: none is advised */
    size_t fault_count;
    struct support *support; /* for each node of the topology, the faults of fault_list() */
};

struct diagnosis_counts {
    size_t errors, warnings, not_checked; /* rules, however many findings each has */
};

/* Asks the agents and changes nothing. Whatever fails is part of the diagnosis. */
struct diagnosis *doctor_examine(struct arena *arena, const struct topology *topology,
                                 const char *run, bool production);

/* Nothing is checked yet. */
struct diagnosis *diagnosis_new(const struct facts *facts);
struct support *diagnosis_support(const struct diagnosis *diagnosis, size_t node, size_t fault);
struct diagnosis_counts diagnosis_count(const struct diagnosis *diagnosis);
/* Fills `support` by asking as a run does before each injection. */
void diagnosis_ask_faults(struct diagnosis *diagnosis);
/* Finds the change, and makes it the fix of the findings that it corrects. */
void diagnosis_advise(struct diagnosis *diagnosis);
/* "error", "warning" or "note" */
const char *diagnosis_severity(const struct audit_rule *rule);

/* Schema ordeal/doctor-1 (docs/doctor.md). */
json_t *diagnosis_json(const struct diagnosis *diagnosis);
/* Without `verbose`, there are no notes, and the faults and unchecked rules are summarized. */
void diagnosis_text(const struct diagnosis *diagnosis, bool verbose, struct buffer *text);

#endif
