/* SPDX-License-Identifier: MIT */
/* Known defects, for `ordeal doctor` and for naming a failure. They never change a verdict. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_KNOWN_DEFECTS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_KNOWN_DEFECTS_H

#include "orchestrator/record/record.h"

/* What a cluster must have, besides the version and the setting, for a defect to occur. */
enum defect_condition {
    ON_ANY_CLUSTER,
    WITH_OLDER_MEMBER, /* by its minor version */
    WITH_POSTGRESQL_18,
    WITH_LOGICAL_SLOTS,
    WITH_OTHER_CLIENTS, /* of replication, which are not meant to acknowledge commits */
    WITH_SYNCHRONOUS_STANDBY,
    WITHOUT_STRICT_MODE,
    WITH_RARE_TIMING /* events must coincide; no cluster counts as meeting this */
};

struct known_defect {
    const char *name;     /* its heading in docs/defects.md; NULL ends the table */
    const char *program;  /* PostgreSQL, or an HA manager */
    const char *versions; /* those affected: "17.8-17.9 18.2", or "4.0.0-" while there is no fix */
    const char *text;
    const char *setting; /* of either program, without which it cannot occur; or NULL */
    const char *values;  /* of that setting: "on quorum" */
    const char *check;   /* that it makes fail; NULL if no symptom is known */
    const char *failure; /* a part of that check's message, where the symptom alone is harmless */
    const char *symptom; /* a part of that check's message, or of a member's symptom */
    enum defect_condition condition;
};

extern const struct known_defect known_defects[];

/* The distinct versions of the HA manager on the members, from its settings. */
struct texts manager_versions(struct arena *arena, struct values settings);
/* The first of these versions that is affected, or NULL. `postgresql` may be NULL. */
const char *known_defect_version(const struct known_defect *defect, const char *postgresql,
                                 const char *manager, struct texts versions);
/* Whether these settings have a value that the defect needs. It must name a setting. */
bool known_defect_is_enabled(const struct known_defect *defect, struct values settings);
const char *known_defect_text(struct arena *arena, const struct known_defect *defect,
                              const char *version);
/* The defect that fits a check's failure by version, setting and symptom, or NULL. */
const char *known_defect_of(const struct record *record, const char *check, const char *message);

#endif
