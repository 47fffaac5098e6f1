/* SPDX-License-Identifier: MIT */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/deploy/consent.h"
#include "orchestrator/deploy/database.h"
#include "orchestrator/deploy/deploy.h"
#include "orchestrator/deploy/inspection.h"

enum { TEXT_MAX = 64 * 1024 };

struct removal {
    struct site *site;
    struct inspection *inspections; /* for each host */
    struct database_plan *database;
    struct changes changes;
};

static enum status inspect(struct removal *removal, struct error *err)
{
    removal->inspections = inspection_of_all(removal->site);
    return site_report_unchanged(removal->site, STATUS_OK, err);
}

static void plan_host(struct removal *removal, size_t index)
{
    struct arena *arena = removal->site->arena;
    const struct inspection *inspection = &removal->inspections[index];
    const char *name = removal->site->hosts[index].node->name;

    if (!inspection_has(inspection, "deployed"))
        return;
    changes_add(arena, &removal->changes, name, "stop the agent and remove its service");
    changes_add(arena, &removal->changes, name,
                "remove what deploy added in " SITE_PROGRAMS ", " SITE_CONFIG " and " SITE_STATE);
    if (strcmp(inspection_fact(arena, inspection, "policy", ""), "other") == 0)
        changes_add(arena, &removal->changes, name,
                    "keep " SITE_STATE "/policy.yaml, which an administrator wrote or edited");
}

static enum status plan(struct removal *removal, struct error *err)
{
    struct site *site = removal->site;
    OWNED_BUFFER struct buffer database = BUFFER(TEXT_MAX);
    enum status status = database_plan_undeploy(site, &removal->database, &database, err);

    for (size_t i = 0; i < site->count; i++)
        plan_host(removal, i);
    changes_add_lines(site->arena, &removal->changes, "PostgreSQL", buffer_text(&database));
    return site_report_unchanged(site, status, err);
}

static void run_where_deployed(const struct removal *removal, struct remote_command command,
                               const char *doing)
{
    struct remote_command *commands = site_commands(removal->site);

    for (size_t i = 0; i < removal->site->count; i++)
        if (inspection_has(&removal->inspections[i], "deployed"))
            commands[i] = command;
    site_run(removal->site, commands, doing);
}

/* The records go last, and only if PostgreSQL is clean: the next attempt works from them. */
static enum status apply(const struct removal *removal, struct error *err)
{
    struct site *site = removal->site;

    site_begin_changes();
    fputs("stopping the agents\n", stderr);
    run_where_deployed(removal, SERVICE_COMMAND(site->arena, "stop"), "could not stop the agent");
    run_where_deployed(removal, SERVICE_COMMAND(site->arena, "remove"),
                       "could not remove the agent's service");
    fputs("cleaning up PostgreSQL\n", stderr);
    enum status status = database_undeploy(site, removal->database, err);
    if (status != STATUS_OK)
        return status;
    fputs("removing files\n", stderr);
    run_where_deployed(removal, NODE_COMMAND(site->arena, "remove"),
                       "could not remove the agent's files");
    for (size_t i = 0; i < site->count; i++)
        if (site_host_ok(&site->hosts[i]) && inspection_has(&removal->inspections[i], "deployed"))
            printf("%s: removed\n", site->hosts[i].node->name);
    fflush(stdout);
    return STATUS_OK;
}

static bool all_hosts_ok(const struct site *site)
{
    for (size_t i = 0; i < site->count; i++)
        if (!site_host_ok(&site->hosts[i]))
            return false;
    return true;
}

enum status undeploy(struct arena *arena, const struct topology *topology, bool yes,
                     bool *ret_has_leftovers, struct error *err)
{
    struct removal removal = {0};
    enum status status = site_open(arena, topology, &removal.site, err);

    if (status == STATUS_OK)
        status = inspect(&removal, err);
    if (status == STATUS_OK)
        status = plan(&removal, err);
    if (status != STATUS_OK)
        return status;
    if (removal.changes.count == 0) {
        puts("nothing is deployed");
        return STATUS_OK;
    }
    changes_print(&removal.changes);
    status = consent_ask("Undeploy?", yes, err);
    if (status == STATUS_OK && !yes) /* a run may have started in the meantime */
        status = inspect(&removal, err);
    if (status != STATUS_OK)
        return status;
    status = apply(&removal, err);
    *ret_has_leftovers = status != STATUS_OK || !all_hosts_ok(removal.site);
    return site_report_unfinished(removal.site, status, err);
}
