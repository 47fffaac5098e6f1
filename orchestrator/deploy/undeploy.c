/* SPDX-License-Identifier: MIT */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/protocol/kept_copy.h"
#include "orchestrator/deploy/consent.h"
#include "orchestrator/deploy/database.h"
#include "orchestrator/deploy/deploy.h"
#include "orchestrator/deploy/inspection.h"
#include "topologies/node_mark.h"

enum { TEXT_MAX = 64 * 1024 };

struct removal {
    struct site *site;
    struct inspection *inspections; /* for each host */
    struct database_plan *database;
    struct changes changes;
};

static enum status inspect(struct removal *removal, struct error *err)
{
    removal->inspections = inspection_of_all(removal->site, true);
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
    TRY(database_undeploy(site, removal->database, err));
    fputs("removing files\n", stderr);
    run_where_deployed(removal, NODE_COMMAND(site->arena, "remove"),
                       "could not remove the agent's files");
    for (size_t i = 0; i < site->count; i++)
        if (site_host_ok(&site->hosts[i]) && inspection_has(&removal->inspections[i], "deployed"))
            printf("%s: removed\n", site->hosts[i].node->name);
    fflush(stdout);
    return STATUS_OK;
}

/* Such a copy may be all that is left of some data, so only its owner removes it. */
static void report_copies(struct site *site)
{
    struct arena *arena = site->arena;
    struct remote_command *commands = site_commands(site);

    for (size_t i = 0; i < site->count; i++) {
        const struct topology_node *node = site->hosts[i].node;
        const char *data = topology_on(arena, site->topology, node->name)->database.data;

        if ((node->roles & ROLE_DATABASE) != 0 && data != NULL)
            commands[i] =
                NODE_COMMAND(arena, "kept_copy", data, KEPT_COPY_SUFFIX, KEPT_COPY_DESCRIPTION);
    }
    site_run(site, commands, "could not look for a kept copy");
    for (size_t i = 0; i < site->count; i++) {
        char *rest = commands[i].output != NULL ? arena_strdup(arena, commands[i].output) : NULL;
        const char *bytes = strsep(&rest, " "), *age = strsep(&rest, " ");
        const struct server_copy copy = {
            .path = strsep(&rest, "\n"),
            .bytes = {bytes != NULL ? strtoll(bytes, NULL, 10) : 0, true},
            .age_s = {age != NULL ? strtoll(age, NULL, 10) : 0, true}};

        if (copy.path != NULL)
            printf("%s: %s. It stays; to discard it, run there: rm -r %s\n",
                   site->hosts[i].node->name, kept_copy_text(arena, &copy),
                   quote_shell(arena, copy.path));
    }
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

    TRY(site_open(arena, topology, &removal.site, err));
    TRY(inspect(&removal, err));
    TRY(plan(&removal, err));
    report_copies(removal.site);
    if (removal.changes.count == 0) {
        puts("nothing is deployed");
        return STATUS_OK;
    }
    changes_print(&removal.changes);
    enum status status = consent_ask("Undeploy?", yes, err);
    if (status == STATUS_OK && !yes) /* a run may have started in the meantime */
        status = inspect(&removal, err);
    if (status != STATUS_OK)
        return status;
    status = apply(&removal, err);
    *ret_has_leftovers = status != STATUS_OK || !all_hosts_ok(removal.site);
    return site_report_unfinished(removal.site, status, err);
}
