/* SPDX-License-Identifier: MIT */
#include <stdcountof.h>
#include <string.h>

#include "lib/data/list.h"
#include "lib/os/container.h"
#include "lib/pg/pg_version.h"
#include "orchestrator/discovery/manager.h"
#include "orchestrator/discovery/survey_state.h"

/* ---- the hosts on the command line ---- */

static const char *with_user(const struct survey *survey, const char *destination)
{
    struct ssh_destination target = found_target_read(survey->arena, destination);

    if (strchr(destination, '@') != NULL)
        return destination;
    target.user = found_target_read(survey->arena, survey->request->members.items[0]).user;
    return found_target_text(survey->arena, target);
}

static void add_client(struct survey *survey, struct found_host *host)
{
    for (size_t i = 0; i < survey->client_count; i++)
        if (text_equals(survey->clients[i]->identity, host->identity))
            return;
    survey->clients[survey->client_count++] = host;
}

static enum status log_in_as_given(struct survey *survey, struct error *err)
{
    const struct texts *members = &survey->request->members, *clients = &survey->request->clients;
    size_t count = members->count + clients->count;
    struct survey_login *logins = arena_array(survey->arena, count, sizeof *logins);

    if (count > FOUND_HOSTS_MAX)
        return error_set(err, STATUS_USAGE, "a topology can have at most %d nodes",
                         FOUND_HOSTS_MAX);
    for (size_t i = 0; i < count; i++)
        logins[i].destination = with_user(
            survey, i < members->count ? members->items[i] : clients->items[i - members->count]);
    survey_log_in(survey, logins, count);
    for (size_t i = 0; i < count; i++) {
        *err = logins[i].error;
        if (logins[i].host == NULL)
            return err->code;
        if (i >= members->count)
            add_client(survey, logins[i].host);
    }
    for (size_t i = 0; i < members->count; i++)
        TRY(survey_add_member(survey, &logins[i].host, err));
    return STATUS_OK;
}

/* ---- what the members must have in common ---- */

struct shared_fact {
    const char *subject, *value, *hint;
};

enum { SHARED_FACTS = 6 };

static struct shared_fact shared_fact(struct arena *arena, const struct found_host *host,
                                      size_t index)
{
    const struct found_manager *manager = host->manager;
    const char *inner = host->server->container_data;
    const char *same_volume =
        "Mount the same directory or named volume at the same path on all hosts.";
    const char *titles = manager_titles(arena);
    const char *scope = arena_printf(arena, "no running %s", titles), *api = "";

    if (manager != NULL) {
        scope = arena_printf(arena, "%s with scope %s", manager->kind->title, manager->scope);
        api = arena_printf(arena, "%s on port %d", manager->api.tls ? "HTTPS" : "HTTP",
                           (int) manager->api.port);
    }
    const struct shared_fact facts[SHARED_FACTS] = {
        {"system identifiers", host->settings.system_identifier,
         "These hosts do not belong to the same cluster."},
        {"HA managers", scope,
         arena_printf(arena, "Start %s on every member, and run this command again.", titles)},
        {"data directories", host->server->data,
         inner != NULL ? same_volume
                       : "A topology has one data directory for all members. Give the servers "
                         "the same path, "
                         "which may be a symbolic link."},
        {"data directories in their containers", inner != NULL ? inner : "", same_volume},
        {"program directories", host->server->bin,
         "A topology has one program directory for all members."},
        {arena_printf(arena, "%s APIs", titles), api,
         "A topology has one port and protocol for all members."},
    };
    return facts[index];
}

static enum status check_shared(struct survey *survey, size_t index, struct error *err)
{
    struct found_host *const *hosts = survey->cluster->hosts;
    const struct shared_fact first = shared_fact(survey->arena, hosts[0], index);

    for (size_t i = 1; i < survey->cluster->count; i++) {
        const char *other = shared_fact(survey->arena, hosts[i], index).value;

        if (text_equals(first.value, other))
            continue;
        error_set(err, STATUS_UNSUPPORTED,
                  "the members have different %s: %s has %s, and %s has %s", first.subject,
                  hosts[0]->destination, first.value, hosts[i]->destination, other);
        error_hint(err, "%s", first.hint);
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

static enum status find_primary(struct found_cluster *cluster, struct error *err)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (!cluster->hosts[i]->settings.primary)
            continue;
        if (cluster->primary != NULL)
            return error_set(err, STATUS_CONFLICT, "both %s and %s are primaries",
                             cluster->primary->destination, cluster->hosts[i]->destination);
        cluster->primary = cluster->hosts[i];
    }
    if (cluster->primary != NULL)
        return STATUS_OK;
    error_set(err, STATUS_NOT_FOUND, "%s is a standby, and no primary was found from there",
              cluster->hosts[0]->destination);
    error_hint(err, "Wait until the cluster is healthy, or name the primary. A standby cluster "
                    "cannot be tested on its own.");
    return STATUS_NOT_FOUND;
}

static enum status check_members(struct survey *survey, struct error *err)
{
    int version = (int) survey->cluster->hosts[0]->server->version;

    if (version < PG_OLDEST)
        return error_set(err, STATUS_UNSUPPORTED, "%s runs PostgreSQL %d; Ordeal needs %d or later",
                         survey->cluster->hosts[0]->destination, version, PG_OLDEST);
    for (size_t i = 0; i < SHARED_FACTS; i++)
        TRY(check_shared(survey, i, err));
    return find_primary(survey->cluster, err);
}

/* ---- storage, archive and routes ---- */

static struct remote_command ask_storage(struct survey *survey, const struct found_host *host)
{
    const struct found_cluster *cluster = survey->cluster;
    const char *paths[] = {"/",
                           cluster->site.state,
                           cluster->site.programs,
                           cluster->site.config,
                           "/usr",
                           "/home",
                           "/var/log",
                           "/tmp",
                           "/var/lib/docker",
                           "/var/lib/containers"};
    struct texts arguments = {0};

    if (host->server == NULL)
        return (struct remote_command){0};
    LIST_ADD(survey->arena, arguments, host->server->data);
    for (size_t i = 0; i < countof(paths); i++)
        LIST_ADD(survey->arena, arguments, paths[i]);
    return survey_probe(survey, host, PROBE_STORAGE, &arguments);
}

/* In a member's container, if it has one. */
static struct remote_command probe_at_server(struct survey *survey, const struct found_host *host,
                                             enum probe probe, struct texts *arguments)
{
    struct remote_command command = survey_probe(survey, host, probe, arguments);

    if (host->server != NULL && host->server->container_data != NULL)
        command.script = container_script(survey->arena, host->server->data, command.script);
    return command;
}

static struct remote_command ask_archiver(struct survey *survey, const struct found_host *host)
{
    struct texts arguments = {0};

    if (host->settings.archive_command == NULL)
        return (struct remote_command){0};
    if (host->server->container_data == NULL)
        LIST_ADD(survey->arena, arguments, host->server->owner);
    struct remote_command command = probe_at_server(survey, host, PROBE_ARCHIVE, &arguments);
    command.input = host->settings.archive_command;
    command.input_size = strlen(host->settings.archive_command);
    return command;
}

static struct remote_command ask_paths(struct survey *survey, const struct found_host *host)
{
    const struct found_host *primary = survey->cluster->primary;
    struct texts paths = {0};

    if (primary->archiver.tool == NULL)
        return (struct remote_command){0};
    for (size_t i = 0; i < primary->archiver.needed.count; i++)
        texts_include(survey->arena, &paths, primary->archiver.needed.items[i]);
    texts_include(survey->arena, &paths, primary->archiver.repository);
    texts_include(survey->arena, &paths,
                  arena_printf(survey->arena, "%s/postgres", primary->server->bin));
    return probe_at_server(survey, host, PROBE_PATHS, &paths);
}

static struct remote_command ask_dcs(struct survey *survey, const struct found_host *host)
{
    const struct found_manager *manager = host->manager;
    struct arena *arena = survey->arena;
    struct texts arguments = {0};

    if (manager == NULL || manager->dcs_hosts.count == 0)
        return (struct remote_command){0};
    const struct topology_api *api = &manager->dcs_api;
    struct ssh_destination target = found_target_read(arena, manager->dcs_hosts.items[0]);
    target.port = api->port;
    const char *url = arena_printf(arena, "%s://%s", api->tls ? "https" : "http",
                                   found_target_text(arena, target));
    const char *words[] = {manager->dcs_kind, url, api->ca, api->certificate, api->key};
    for (size_t i = 0; i < countof(words); i++)
        LIST_ADD(arena, arguments, words[i]);
    struct remote_command command = survey_probe(survey, host, PROBE_DCS, &arguments);
    command.script = container_script(arena, host->server->data, command.script);
    return command;
}

/* The members' addresses show the routes; the DCS and the endpoint must resolve where they are
 * used. */
static struct remote_command ask_routes(struct survey *survey, const struct found_host *host)
{
    const struct found_cluster *cluster = survey->cluster;
    struct arena *arena = survey->arena;
    struct texts names = {0};

    for (size_t i = 0; i < cluster->count; i++)
        texts_include(arena, &names, found_contact(cluster->hosts[i]));
    for (size_t i = 0; host->manager != NULL && i < host->manager->dcs_hosts.count; i++)
        texts_include(arena, &names,
                      found_target_read(arena, host->manager->dcs_hosts.items[i]).host);
    for (size_t i = 0; i < host->dcs_servers.count; i++)
        texts_include(arena, &names, host->dcs_servers.items[i]);
    if (host->added.count > 0)
        texts_include(arena, &names, found_target_read(arena, host->destination).host);
    if (host->server == NULL)
        texts_include(arena, &names, cluster->endpoint_host);
    return survey_probe(survey, host, PROBE_NAMES, &names);
}

static enum status look_closer(struct survey *survey, struct error *err)
{
    static const struct survey_step steps[] = {{"the volumes", ask_storage, NULL},
                                               {"the archiver's setup", ask_archiver, NULL},
                                               {"the archiver's files", ask_paths, NULL},
                                               {"the DCS servers", ask_dcs, NULL},
                                               {"the routes", ask_routes, NULL}};
    struct found_cluster *cluster = survey->cluster;

    for (size_t i = 0; i < survey->client_count; i++)
        cluster->hosts[cluster->count++] = survey->clients[i];
    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->hosts[i]->addresses.count == 0)
            return error_set(err, STATUS_UNSUPPORTED, "%s has only loopback addresses",
                             cluster->hosts[i]->destination);
    for (size_t i = 0; i < countof(steps); i++)
        TRY(survey_run(survey, &steps[i], cluster->hosts, cluster->count, err));
    return STATUS_OK;
}

enum status survey_collect(struct arena *arena, const struct survey_request *request,
                           struct found_cluster *cluster, struct error *err)
{
    static enum status (*const stages[])(struct survey *, struct error *) = {
        log_in_as_given, survey_members, check_members, look_closer};
    struct survey survey = {.arena = arena, .request = request, .cluster = cluster};
    enum status status = ssh_client_new(arena, &cluster->ssh, &survey.ssh, err);

    for (size_t i = 0; i < countof(stages) && status == STATUS_OK; i++)
        status = stages[i](&survey, err);
    for (size_t i = 0; i < survey.remotes.count; i++)
        remote_close(survey.remotes.items[i]);
    return status;
}
