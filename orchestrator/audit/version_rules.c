/* SPDX-License-Identifier: MIT */
/* Versions that have known defects, or that Ordeal was not tested with. */
#include <stdcountof.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/pg/pg_version.h"
#include "orchestrator/analysis/known_defects.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/member.h"
#include "topologies/ha/layout.h"

/* ---- known defects ---- */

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
                        [WITH_OTHER_CLIENTS] = has_logical_slot || has_other_client,
                        [WITH_SYNCHRONOUS_STANDBY] = member->sync};
    return met[condition];
}

static bool can_occur(const struct audit *audit, const struct known_defect *defect)
{
    const struct ha_state *state = &audit->facts->state;

    if (defect->condition == WITH_RARE_TIMING)
        return false;
    if (defect->condition == WITHOUT_STRICT_MODE)
        return !values_is_true((struct values){audit->facts->ha->settings.values},
                               "synchronous_mode_strict");
    for (size_t i = 0; i < state->count; i++)
        if (meets(audit, &state->members[i], defect->condition))
            return true;
    return state->count == 0;
}

static void known_defect(const struct audit *audit)
{
    const struct ha *ha = audit->facts->ha;
    const struct texts versions =
        manager_versions(audit->facts->arena, (struct values){ha->settings.values});

    for (const struct known_defect *defect = known_defects; defect->name != NULL; defect++) {
        const char *version =
            known_defect_version(defect, audit->server->version, ha->driver->name, versions);

        if (version != NULL && is_exposed(audit, defect) &&
            can_occur(audit, defect) == (audit->rule->severity != AUDIT_NOTE))
            audit_found(audit, "%s", known_defect_text(audit->facts->arena, defect, version));
    }
}

/* ---- releases that Ordeal was not tested with ---- */

static const struct release {
    const char *program, *version;
} tested[] = {
#include "orchestrator/audit/tested_releases.def"
};

/* The tested release if `version` is newer, or NULL. A program may have a name like wal-g-pg. */
static const struct release *tested_before(const char *program, const char *version)
{
    for (const struct release *one = tested; one < tested + countof(tested); one++) {
        size_t length = strlen(one->version);

        if (strncasecmp(program, one->program, strlen(one->program)) == 0 &&
            strverscmp(version, one->version) > 0 &&
            !(strncmp(version, one->version, length) == 0 && version[length] == '.'))
            return one;
    }
    return NULL;
}

static int major_of(const struct audit *audit)
{
    return (int) (audit->server->version_number / 10000);
}

static const struct release *tested_before_server(const struct audit *audit)
{
    return tested_before("PostgreSQL", arena_printf(audit->facts->arena, "%d", major_of(audit)));
}

static void untested_version(const struct audit *audit)
{
    const struct release *newest = tested_before_server(audit);

    if (newest != NULL)
        audit_found(
            audit, "PostgreSQL %d is newer than the versions that Ordeal is tested with (%d to %s)",
            major_of(audit), PG_OLDEST, newest->version);
}

static void topology_version(const struct audit *audit)
{
    if (tested_before_server(audit) != NULL && major_of(audit) != audit->topology->database.version)
        audit_found(audit, "the server runs PostgreSQL %d, but the topology says %d",
                    major_of(audit), (int) audit->topology->database.version);
}

/* `notes` has a key for each text, since the members mostly have the same release. */
static void add_release(struct arena *arena, json_t *notes, const char *program,
                        const char *version)
{
    const struct release *newest =
        program != NULL && version != NULL ? tested_before(program, version) : NULL;

    if (newest != NULL)
        json_object_set_new(
            notes,
            arena_printf(arena,
                         "%s %s is newer than %s, the newest release that Ordeal is tested with",
                         newest->program, version, newest->version),
            json_true());
}

static void untested_release(const struct audit *audit)
{
    const struct facts *facts = audit->facts;
    const struct texts versions =
        manager_versions(facts->arena, (struct values){facts->ha->settings.values});
    json_t *notes = json_own(facts->arena, json_object());

    EACH (version, versions)
        add_release(facts->arena, notes, facts->ha->driver->name, *version);
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct values member = member_description(facts, &facts->nodes[i]);

        add_release(facts->arena, notes, values_text(member, "archive.program"),
                    values_text(member, "archive.version"));
    }
    EACH_KEY (text, (struct values){notes})
        audit_found(audit, "%s", text);
}

const struct audit_rule version_rules[] = {
    {.id = "untested-version",
     .when = "PostgreSQL is newer than the tested versions.",
     .access = WITH_EITHER,
     .source = FACT_SERVER,
     .preflight = true,
     .why = "A new major version may change views, settings and messages that Ordeal reads.",
     .fix = "Use a newer release of Ordeal if there is one; see docs/install.md.",
     .check = untested_version},
    {.id = "untested-release",
     .when = "Patroni, WAL-G or pgBackRest on a member is newer than any release that Ordeal is "
             "tested with.",
     .source = FACT_SERVERS,
     .severity = AUDIT_NOTE,
     .why = "It may have settings, messages and defects that Ordeal does not know.",
     .fix = "Use a newer release of Ordeal if there is one.",
     .check = untested_release},
    {.id = "topology-version",
     .when =
         "PostgreSQL is newer than the tested versions, and the topology names another version.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Agents would read the server's files in the format of the topology's version.",
     .fix = "Correct database.version in the topology.",
     .check = topology_version},
    {.id = "known-defect",
     .when = "The version of PostgreSQL or Patroni has a known defect.",
     .source = FACT_SERVER,
     .risk = RISK_PROMISE,
     .why = "The defect shows only in a failure or an upgrade.",
     .fix = "docs/defects.md has the fixed versions and the workarounds.",
     .check = known_defect},
    {.id = "inactive-defect",
     .when = "The version has a known defect that needs rare timing, or conditions that this "
             "cluster does not meet.",
     .source = FACT_SERVER,
     .severity = AUDIT_NOTE,
     .why = "The defect needs rare timing, or conditions that this cluster does not meet. An "
            "upgrade or a new replication client can bring those about.",
     .fix = "docs/defects.md has the conditions and the fixed versions.",
     .check = known_defect},
    {.id = NULL},
};
