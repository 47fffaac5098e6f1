/* SPDX-License-Identifier: MIT */
/* Versions with known defects. */
#include "orchestrator/analysis/known_defects.h"
#include "orchestrator/audit/audit.h"

static bool is_exposed(const struct audit *audit, const struct known_defect *defect)
{
    struct values settings = {audit->facts->ha->settings.values};

    if (defect->setting == NULL)
        return true;
    if (!values_has(settings, defect->setting))
        settings = values_in(audit->server->source, "settings");
    return known_defect_is_enabled(defect, settings);
}

static void known_defect(const struct audit *audit)
{
    const struct ha *ha = audit->facts->ha;
    const char *manager_version = values_text((struct values){ha->settings.values}, "version");

    for (const struct known_defect *defect = known_defects; defect->name != NULL; defect++) {
        const char *version =
            known_defect_version(defect, audit->server->version, ha->driver->name, manager_version);

        if (version != NULL && is_exposed(audit, defect))
            audit_found(audit, "%s", known_defect_text(audit->facts->arena, defect, version));
    }
}

const struct audit_rule version_rules[] = {
    {.id = "known-defect",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .why = "The defect shows only in a failure or an upgrade.",
     .fix = "docs/defects.md has the fixed versions and the workarounds.",
     .check = known_defect},
    {.id = NULL},
};
