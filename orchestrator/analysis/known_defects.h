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
    WITH_OTHER_CLIENTS /* of replication, which are not meant to acknowledge commits */
};

struct known_defect {
    const char *name;     /* its heading in docs/defects.md; NULL ends the table */
    const char *program;  /* PostgreSQL, or an HA manager */
    const char *versions; /* those affected: "17.8-17.9 18.2" */
    const char *text;
    const char *setting; /* of either program, without which it cannot occur; or NULL */
    const char *values;  /* of that setting: "on quorum" */
    const char *check;   /* that it makes fail */
    const char *failure; /* a part of that check's message, where the symptom alone is harmless */
    const char *symptom; /* a part of that check's message, or of a member's symptom */
    enum defect_condition condition;
};

extern const struct known_defect known_defects[];

/* Whichever of the two versions is affected, or NULL. They may be NULL. */
const char *known_defect_version(const struct known_defect *defect, const char *postgresql,
                                 const char *manager, const char *manager_version);
/* Whether these settings have a value that the defect needs. It must name a setting. */
bool known_defect_is_enabled(const struct known_defect *defect, struct values settings);
const char *known_defect_text(struct arena *arena, const struct known_defect *defect,
                              const char *version);
/* The defect that fits a check's failure by version, setting and symptom, or NULL. */
const char *known_defect_of(const struct record *record, const char *check, const char *message);

#endif
