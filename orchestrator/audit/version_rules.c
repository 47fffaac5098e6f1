/* SPDX-License-Identifier: MIT */
/* Versions that have known defects, or that Ordeal was not tested with. */
#include <string.h>

#include "lib/pg/pg_version.h"
#include "orchestrator/analysis/known_defects.h"
#include "orchestrator/audit/audit.h"
#include "topologies/ha/layout.h"

static bool is_exposed(const struct audit *audit, const struct known_defect *defect)
{
    struct values settings = {audit->facts->ha->settings.values};

    if (defect->setting == NULL)
        return true;
    if (!values_has(settings, defect->setting))
        settings = values_in(audit->server->source, "settings");
    return known_defect_is_enabled(defect, settings);
}

static bool meets(const struct audit *audit, const struct ha_member *member,
                  enum defect_condition condition)
{
    const struct postgres_preflight_reply *server = facts_preflight(audit->facts, member->node);
    bool has_logical_slot = audit->topology->consumers.slots != NULL &&
                            strcmp(audit->topology->consumers.slots, "none") != 0;
    bool has_other_client = member->never_synchronous;

    if (server == NULL || !member->running) /* what is unknown rules nothing out */
        return true;
    EACH (slot, member->server.slots)
        has_logical_slot |= slot->logical;
    EACH (standby, member->server.standbys)
        has_other_client |= layout_member(&audit->facts->state, standby->name) == NULL;
    const bool met[] = {[ON_ANY_CLUSTER] = true,
                        [WITH_OLDER_MEMBER] =
                            server->version_number < audit->server->version_number,
                        [WITH_POSTGRESQL_18] = server->version_number >= 180000,
                        [WITH_LOGICAL_SLOTS] = has_logical_slot,
                        [WITH_OTHER_CLIENTS] = has_logical_slot || has_other_client};
    return met[condition];
}

static bool can_occur(const struct audit *audit, const struct known_defect *defect)
{
    const struct ha_state *state = &audit->facts->state;

    for (size_t i = 0; i < state->count; i++)
        if (meets(audit, &state->members[i], defect->condition))
            return true;
    return state->count == 0;
}

static void known_defect(const struct audit *audit)
{
    const struct ha *ha = audit->facts->ha;
    const char *manager_version = values_text((struct values){ha->settings.values}, "version");

    for (const struct known_defect *defect = known_defects; defect->name != NULL; defect++) {
        const char *version =
            known_defect_version(defect, audit->server->version, ha->driver->name, manager_version);

        if (version != NULL && is_exposed(audit, defect) &&
            can_occur(audit, defect) == (audit->rule->severity != AUDIT_NOTE))
            audit_found(audit, "%s", known_defect_text(audit->facts->arena, defect, version));
    }
}

static void untested_version(const struct audit *audit)
{
    int major = (int) (audit->server->version_number / 10000);

    if (major > PG_NEWEST_TESTED)
        audit_found(
            audit, "PostgreSQL %d is newer than the versions that Ordeal is tested with (%d to %d)",
            major, PG_OLDEST, PG_NEWEST_TESTED);
}

static void topology_version(const struct audit *audit)
{
    int major = (int) (audit->server->version_number / 10000);

    if (major > PG_NEWEST_TESTED && major != audit->topology->database.version)
        audit_found(audit, "the server runs PostgreSQL %d, but the topology says %d", major,
                    (int) audit->topology->database.version);
}

const struct audit_rule version_rules[] = {
    {.id = "untested-version",
     .access = WITH_EITHER,
     .source = FACT_SERVER,
     .preflight = true,
     .why = "A new major version may change views, settings and messages that Ordeal reads.",
     .fix = "Use a newer release of Ordeal if there is one; see docs/postgresql-versions.md.",
     .check = untested_version},
    {.id = "topology-version",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Agents would read the server's files in the format of the topology's version.",
     .fix = "Correct database.version in the topology.",
     .check = topology_version},
    {.id = "known-defect",
     .source = FACT_SERVER,
     .risk = RISK_PROMISE,
     .why = "The defect shows only in a failure or an upgrade.",
     .fix = "docs/defects.md has the fixed versions and the workarounds.",
     .check = known_defect},
    {.id = "inactive-defect",
     .source = FACT_SERVER,
     .severity = AUDIT_NOTE,
     .why = "This cluster does not meet the defect's conditions, but an upgrade or a new "
            "replication client can change that.",
     .fix = "docs/defects.md has the conditions and the fixed versions.",
     .check = known_defect},
    {.id = NULL},
};
