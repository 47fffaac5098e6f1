/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/describe/describe.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "orchestrator/discovery/describe/describing.h"

enum { FILE_MAX = 1024 * 1024, CLUSTER_NAME_MAX = 32 };

/* Without a manager, cluster_name usually names one server, so it is not used. */
static const char *cluster_name(const struct describing *describing)
{
    const struct found_manager *manager = describing->primary->manager;
    char *name = arena_strdup(describing->arena, manager != NULL ? manager->scope : "");

    for (char *at = name; *at != '\0'; at++)
        *at = isalnum((unsigned char) *at) ? (char) tolower((unsigned char) *at) : '-';
    name += strspn(name, "-");
    return name[0] != '\0' ? arena_strndup(describing->arena, name, strnlen(name, CLUSTER_NAME_MAX))
                           : "cluster";
}

static void describe_head(struct describing *describing)
{
    draft_comment(describing->draft,
                  "Written by `ordeal init`. Check each guess below; docs/topologies.md explains "
                  "the keys. Paths under ssh and control are on this host, and all others on the "
                  "nodes.");
    draft_line(describing->draft, "schema: ordeal/topology-1");
    draft_text(describing->draft, "name", cluster_name(describing));
}

static void describe_ssh(struct describing *describing)
{
    const struct topology_ssh *ssh = &describing->cluster->ssh;
    struct draft *draft = describing->draft;

    draft_comment(draft,
                  "Options for the logins under nodes: key, known-hosts, config, jump, port.");
    if (ssh->port == 0 && ssh->key == NULL && ssh->known_hosts == NULL && ssh->config == NULL &&
        ssh->jump == NULL) {
        draft_line(draft, "ssh: {}");
        return;
    }
    draft_section(draft, "ssh");
    draft_text(draft, "key", ssh->key);
    draft_text(draft, "known-hosts", ssh->known_hosts);
    draft_text(draft, "config", ssh->config);
    draft_text(draft, "jump", ssh->jump);
    if (ssh->port != 0)
        draft_line(draft, "port: %" PRId64, ssh->port);
}

static void describe_control(struct describing *describing)
{
    draft_comment(describing->draft, "`ordeal deploy` creates these files.");
    draft_line(describing->draft, "control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, "
                                  "key: pki/orchestrator.key }");
}

/* ---- database ---- */

const char *describe_unit_of(struct arena *arena, const struct found_server *server)
{
    struct texts parts = texts_words(arena, server->cgroup, "/");

    for (size_t i = parts.count; i > 0; i--)
        if (text_equals(strrchr(parts.items[i - 1], '.'), ".service"))
            return strncmp(parts.items[0], "user.slice", 10) != 0 ? parts.items[i - 1] : NULL;
    return NULL;
}

/* A unit of another name, such as pacemaker.service, runs more than this server. */
static const char *own_unit(const struct describing *describing)
{
    const char *unit = describe_unit_of(describing->arena, describing->primary->server);

    for (size_t i = 0; i < describing->member_count; i++)
        if (!text_equals(unit,
                         describe_unit_of(describing->arena, describing->nodes[i].host->server)))
            return NULL;
    return unit != NULL && (strstr(unit, "postgres") != NULL || strstr(unit, "pgsql") != NULL)
               ? unit
               : NULL;
}

static void describe_service(struct describing *describing)
{
    const char *unit = own_unit(describing);
    struct draft *draft = describing->draft;

    if (describing->primary->manager != NULL || unit == NULL)
        return;
    draft_line(draft, "service:");
    draft_line(draft, "  start: [systemctl, start, %s]", draft_quote(describing->arena, unit));
    draft_line(draft, "  stop: [systemctl, stop, %s]", draft_quote(describing->arena, unit));
}

static void describe_database(struct describing *describing)
{
    const struct found_server *server = describing->primary->server;
    const char *config = describing->cluster->site.config;
    struct draft *draft = describing->draft;

    draft_section(draft, "database");
    draft_line(draft, "version: %" PRId64, server->version);
    draft_line(draft, "port: %" PRId64, server->port);
    draft_text(draft, "data", server->data);
    if (server->container_data != NULL)
        draft_comment(draft, "PostgreSQL runs in a container. The next two paths are inside it.");
    draft_text(draft, "container-data", server->container_data);
    draft_text(draft, "bin", server->bin);
    describe_service(describing);
    draft_comment(draft, "`ordeal deploy` creates these roles, their passwords and the database.");
    draft_line(draft, "superuser: { user: ordeal_admin, password-file: %s/admin.pass }", config);
    draft_line(draft,
               "workload: { user: ordeal_load, password-file: %s/load.pass, database: ordeal }",
               config);
    draft_line(draft,
               "replication: { user: ordeal_replication, password-file: %s/replication.pass }",
               config);
}

struct description describe_cluster(struct arena *arena, const struct found_cluster *cluster)
{
    static void (*const sections[])(struct describing *) = {
        describe_head,    describe_promise, describe_ha,      describe_endpoint, describe_database,
        describe_archive, describe_ssh,     describe_control, describe_nodes};
    struct draft draft = {.arena = arena, .text = BUFFER(FILE_MAX)};
    struct describing describing = {
        .arena = arena, .draft = &draft, .cluster = cluster, .primary = cluster->primary};

    describe_choose_nodes(&describing);
    describe_choose_endpoint(&describing);
    for (size_t i = 0; i < countof(sections); i++) {
        if (i > 0)
            draft_break(&draft);
        sections[i](&describing);
    }
    const char *text = arena_strdup(arena, buffer_text(&draft.text));
    buffer_done(&draft.text);
    return (struct description){text, draft.guesses};
}
