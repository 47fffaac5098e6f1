/* SPDX-License-Identifier: MIT */
/* The section `ha`: a known manager's API and DCS, or one that is only observed. */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "lib/os/host_lookup.h"
#include "orchestrator/audit/rebuild.h"
#include "orchestrator/discovery/describe/describing.h"

static void describe_observed(struct describing *describing)
{
    static const char *const daemons[] = {"repmgrd", "pg_autoctl", "pacemakerd", "stolon-keeper"};
    const char *daemon = NULL, *stopped = NULL;

    for (size_t i = 0; i < countof(daemons); i++)
        if (texts_has(describing->primary->daemons, daemons[i]))
            daemon = daemons[i];
    FOR_EACH_MANAGER (manager)
        if (text_equals(manager->data_file, describing->primary->server->manager_file))
            stopped = manager->title;
    if (daemon != NULL)
        draft_comment(describing->draft, "%s runs on the primary. Ordeal only watches it work.",
                      daemon);
    else if (stopped != NULL)
        draft_guess(describing->draft, "ha.manager",
                    "%s is not running, but has used this data directory; if it manages the "
                    "cluster, start it and run `ordeal init --force`",
                    stopped);
    else
        draft_guess(describing->draft, "ha.manager",
                    "no HA manager was found; Ordeal will only watch, so something else must "
                    "promote a standby and restart servers that a fault has stopped");
    draft_line(describing->draft, "manager: observe");
}

/* ---- REST API ---- */

static void compare_files(struct describing *describing, const struct topology_api *api)
{
    for (size_t i = 0; i < describing->member_count; i++) {
        const struct topology_api *own = &describing->nodes[i].host->manager->api;

        describing->own_ca |= !text_equals(api->ca, own->ca);
        describing->own_certificate |=
            !text_equals(api->certificate, own->certificate) || !text_equals(api->key, own->key);
    }
}

static void guess_api(struct describing *describing, const struct found_manager *manager)
{
    if (manager->api_guess != NULL)
        draft_guess(describing->draft, "ha", "%s", manager->api_guess);
    for (size_t i = 0; i < describing->member_count; i++)
        if (!text_equals(manager->api.user, describing->nodes[i].host->manager->api.user))
            draft_guess(describing->draft, "ha",
                        "this is the API's user on %s, and %s has another; it must be the same on "
                        "all members",
                        describe_name_of(describing, describing->primary),
                        describing->nodes[i].name);
}

static void describe_api(struct describing *describing, const struct found_manager *manager)
{
    struct draft *draft = describing->draft;

    if (manager->api.port != 0)
        draft_line(draft, "port: %" PRId64, manager->api.port);
    guess_api(describing, manager);
    if (manager->api.tls)
        draft_line(draft, "tls: yes");
    compare_files(describing, &manager->api);
    if (!describing->own_ca)
        draft_text(draft, "ca", manager->api.ca);
    if (!describing->own_certificate) {
        draft_text(draft, "certificate", manager->api.certificate);
        draft_text(draft, "key", manager->api.key);
    }
    draft_text(draft, "user", manager->api.user);
    if (manager->api.user != NULL) {
        draft_comment(draft, "`ordeal deploy` fills this file from %s's configuration.",
                      manager->kind->title);
        draft_line(draft, "password-file: %s/%s.pass", describing->cluster->site.config,
                   manager->kind->name);
    }
}

/* ---- DCS ---- */

struct dcs {
    bool is_etcd, is_consul;
    struct texts outside; /* addresses of hosts that are not nodes */
    struct texts unknown; /* entries that do not lead to a server */
};

/* The node at the address that a member has looked up, or NULL. */
static struct described_node *node_seen_by(struct describing *describing,
                                           struct described_node *member,
                                           const struct found_lookup *lookup)
{
    if (lookup == NULL)
        return NULL;
    /* The bridges of containers have the same address on all hosts. */
    return host_is_loopback(lookup->address) || texts_has(member->host->addresses, lookup->address)
               ? member
               : describe_node_at(describing, lookup->address);
}

static void add_server(struct describing *describing, struct described_node *member,
                       const char *host, struct dcs *dcs)
{
    const struct found_lookup *lookup = found_lookup(member->host, host);
    struct described_node *node = node_seen_by(describing, member, lookup);

    if (node != NULL)
        node->is_dcs = true;
    else if (lookup != NULL)
        texts_include(describing->arena, &dcs->outside, lookup->address);
    else
        texts_include(describing->arena, &dcs->unknown, host);
}

/* An entry may be a Consul agent, or an etcd proxy on a node that has no etcd server. */
static void add_dcs_host(struct describing *describing, struct described_node *member,
                         const char *entry, struct dcs *dcs)
{
    const struct texts *behind = &member->host->dcs_servers;
    const char *host = found_target_read(describing->arena, entry).host;
    const struct described_node *node =
        node_seen_by(describing, member, found_lookup(member->host, host));
    bool forwards = dcs->is_consul
                        ? node == member || behind->count > 0
                        : dcs->is_etcd && node != NULL && !texts_has(node->host->daemons, "etcd");

    if (!forwards)
        add_server(describing, member, host, dcs);
    else if (behind->count == 0)
        texts_include(describing->arena, &dcs->unknown, entry);
    for (size_t i = 0; forwards && i < behind->count; i++)
        add_server(describing, member, behind->items[i], dcs);
}

/* A manager learns the other etcd members from the first, so it need not list them. */
static void add_unlisted_etcd(struct describing *describing)
{
    bool on_nodes = false;

    for (size_t i = 0; i < describing->count; i++)
        on_nodes = on_nodes || describing->nodes[i].is_dcs;
    for (size_t i = 0; i < describing->count && on_nodes; i++) {
        struct described_node *node = &describing->nodes[i];

        if (node->is_dcs || !texts_has(node->host->daemons, "etcd"))
            continue;
        node->is_dcs = true;
        draft_guess(describing->draft, "ha.dcs",
                    "%s has the role dcs because etcd runs there, although %s's configuration "
                    "does not list it",
                    node->name, describing->primary->manager->kind->title);
    }
}

static struct dcs find_dcs(struct describing *describing, const char *kind)
{
    struct dcs dcs = {.is_etcd = kind != NULL && strncmp(kind, "etcd", 4) == 0,
                      .is_consul = text_equals(kind, "consul")};

    for (size_t i = 0; i < describing->member_count; i++) {
        const struct texts *entries = &describing->nodes[i].host->manager->dcs_hosts;

        for (size_t j = 0; j < entries->count; j++)
            add_dcs_host(describing, &describing->nodes[i], entries->items[j], &dcs);
    }
    return dcs;
}

static void describe_dcs(struct describing *describing, const struct found_manager *manager)
{
    struct dcs dcs = find_dcs(describing, manager->dcs_kind);
    struct draft *draft = describing->draft;

    draft_comment(draft,
                  "The DCS is %s. Its members have the role dcs, or are listed under dcs if "
                  "they are not nodes.",
                  manager->dcs_kind != NULL ? manager->dcs_kind : "of an unknown kind");
    if (dcs.is_etcd)
        add_unlisted_etcd(describing);
    if (dcs.unknown.count > 0)
        draft_guess(draft, "ha.dcs", "the DCS servers behind %s are unknown; list them under dcs",
                    texts_join(describing->arena, dcs.unknown, ", "));
    else if (manager->dcs_hosts.count == 0)
        draft_guess(draft, "ha.dcs", "%s's configuration names no DCS host; list them under dcs",
                    manager->kind->title);
    if (dcs.outside.count > 0)
        draft_list(draft, "dcs", &dcs.outside);
    if (manager->dcs_api.port != 0)
        draft_line(draft, "dcs-port: %" PRId64, manager->dcs_api.port);
}

/* Without it, a member has about a minute to return. */
static void describe_rebuild_time(struct describing *describing)
{
    enum { MIB_PER_MINUTE = 60 * COPY_MIB_PER_SECOND, MINUTES_MAX = 720 };
    int64_t mib = describing->primary->settings.data_bytes >> 20;

    if (mib < MIB_PER_MINUTE / 4)
        return;
    draft_guess(describing->draft, "ha.rebuild-time",
                "%lld MiB of data at %d MiB/s; write how long a base backup takes", (long long) mib,
                COPY_MIB_PER_SECOND);
    draft_line(describing->draft, "rebuild-time: %dm",
               (int) MIN(mib / MIB_PER_MINUTE + 1, MINUTES_MAX));
}

void describe_ha(struct describing *describing)
{
    const struct found_manager *manager = describing->primary->manager;

    draft_section(describing->draft, "ha");
    describe_rebuild_time(describing);
    if (manager == NULL) {
        describe_observed(describing);
        return;
    }
    draft_comment(describing->draft, "%s %s, scope %s.", manager->kind->title, manager->version,
                  manager->scope);
    draft_line(describing->draft, "manager: %s", manager->kind->name);
    describe_api(describing, manager);
    describe_dcs(describing, manager);
}
