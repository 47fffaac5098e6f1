/* SPDX-License-Identifier: MIT */
/* Rules about a server that is reached by a connection string alone. */
#include <string.h>

#include "lib/base/quote.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/base/run_lock.h"

static void may_not_create(const struct audit *audit)
{
    const struct preflight_workload *role = audit->server->workload;
    struct arena *arena = audit->facts->arena;

    if (role != NULL && !role->may_create)
        audit_found_with(audit, NULL,
                         arena_printf(arena, "GRANT CREATE ON DATABASE %s TO %s;",
                                      quote_identifier(arena, role->database),
                                      quote_identifier(arena, role->user)),
                         "role %s may not create a schema in database %s", role->user,
                         role->database);
}

static void weak_settings(const struct audit *audit)
{
    const char *why = strcmp(audit->server->settings.fsync, "off") == 0
                          ? "fsync is off"
                          : facts_asynchronous(audit->facts);

    if (why != NULL)
        audit_found(audit, "%s: only the storage can keep a failover from losing commits", why);
}

static void other_schemas(const struct audit *audit)
{
    if (audit->server->access == NULL)
        return;
    EACH (schema, audit->server->access->schemas)
        if (run_lock_state(schema->run) == RUN_LOCK_UNKNOWN)
            audit_found(audit,
                        "run %s, which this host has no record of, has a schema; once it has "
                        "ended: DROP SCHEMA %s CASCADE;",
                        schema->run, schema->name);
}

static void not_visible(const struct audit *audit)
{
    const struct ha_member *primary = ha_primary(&audit->facts->state);
    const struct preflight_access *access = audit->server->access;

    audit_found(audit, "not visible: %s%sthe standbys' data, the hosts and their logs",
                primary != NULL && primary->timeline == 0
                    ? "the timeline (WAL functions are refused), "
                    : "",
                access != NULL && !access->reads_statistics
                    ? "other roles' sessions (no pg_read_all_stats), "
                    : "");
}

static void hidden_catalogs(const struct audit *audit)
{
    const struct preflight_access *access = audit->server->access;

    if (access != NULL && access->hidden != NULL)
        audit_found(audit, "the role may not use %s, so Ordeal cannot check what they show",
                    access->hidden);
}

static void takes_any_host(const struct audit *audit)
{
    const struct pg_url *url = &audit->topology->url->url;

    if (url->count > 1 && !url->seeks_primary)
        audit_found(audit, "an application with this host list may connect to a standby: set "
                           "target_session_attrs=read-write, or JDBC's targetServerType=primary");
}

#define URL_RULE .source = FACT_SERVER, .access = WITH_URL, .preflight = true

const struct audit_rule url_rules[] = {
    {.id = "create-privilege",
     .when = "The role may not create a schema.",
     URL_RULE,
     .severity = AUDIT_REFUSAL,
     .why = "Each run writes to a schema of its own.",
     .fix = "Grant it CREATE on the database.",
     .check = may_not_create},
    {.id = "host-list",
     .when = "The connection string has several hosts, and does not ask for the primary.",
     URL_RULE,
     .risk = RISK_OUTAGE,
     .why =
         "Ordeal looks for the primary, but by default a driver takes the first host that answers.",
     .fix =
         "Change the application's connection string, unless every host is a proxy of the primary.",
     .check = takes_any_host},
    {.id = "other-schema",
     .when = "A run that this host has no record of has a schema.",
     URL_RULE,
     .why = "Ordeal removes only the schemas of runs that it knows to be dead.",
     .fix = "Drop it when that run is no longer in progress.",
     .check = other_schemas},
    {.id = "unreplicated",
     .when = "Commits wait for no standby, or fsync is off.",
     URL_RULE,
     .risk = RISK_DATA,
     .why = "That is usual for a service that replicates its disks, and a risk elsewhere.",
     .fix = "Measure it with the scenario failover, or replicate synchronously.",
     .check = weak_settings},
    {.id = "hidden-catalogs",
     .when = "The role may not use catalogs or functions that Ordeal reads.",
     URL_RULE,
     .why = "Ordeal may overlook other sessions, standbys, or a publication of its tables.",
     .fix = "Grant the role SELECT or EXECUTE on them.",
     .check = hidden_catalogs},
    {.id = "not-visible",
     .when = "A connection string does not show some facts.",
     URL_RULE,
     .severity = AUDIT_NOTE,
     .why = "The checks that need this are not evaluated.",
     .fix = "Install agents, if you have root on the database hosts.",
     .check = not_visible},
    {0},
};
