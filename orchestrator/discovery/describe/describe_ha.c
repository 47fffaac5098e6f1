/* SPDX-License-Identifier: MIT */
/* The section `ha`: Patroni's API and DCS, or a manager that is only observed. */
#include <inttypes.h>
#include <string.h>

#include "lib/os/host_lookup.h"
#include "orchestrator/discovery/describe/describing.h"

static void describe_observed(struct describing *describing)
{
    static const char *const managers[] = {"repmgrd", "pg_autoctl", "pacemakerd", "stolon-keeper"};
    const char *manager = NULL;

    for (size_t i = 0; i < sizeof managers / sizeof managers[0]; i++)
        if (text_list_has(&describing->primary->daemons, managers[i]))
            manager = managers[i];
    if (manager != NULL)
        draft_comment(describing->draft, "%s runs on the primary. Ordeal only watches it work.",
                      manager);
    else if (describing->primary->server->has_patroni_files)
        draft_guess(describing->draft, "ha.manager",
                    "Patroni is not running, but has used this data directory; if it manages the "
                    "cluster, start it and run `ordeal init --force`");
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
        const struct topology_api *own = &describing->nodes[i].host->patroni->api;

        describing->own_ca |= !text_equals(api->ca, own->ca);
        describing->own_certificate |=
            !text_equals(api->certificate, own->certificate) || !text_equals(api->key, own->key);
    }
}

static void guess_api(struct describing *describing, const struct found_patroni *patroni)
{
    if (patroni->api_guess != NULL)
        draft_guess(describing->draft, "ha", "%s", patroni->api_guess);
    for (size_t i = 0; i < describing->member_count; i++)
        if (!text_equals(patroni->api.user, describing->nodes[i].host->patroni->api.user))
            draft_guess(describing->draft, "ha",
                        "this is the API's user on %s, and %s has another; it must be the same on "
                        "all members",
                        describe_name_of(describing, describing->primary),
                        describing->nodes[i].name);
}

static void describe_api(struct describing *describing, const struct found_patroni *patroni)
{
    struct draft *draft = describing->draft;

    if (patroni->api.port != 0)
        draft_line(draft, "port: %" PRId64, patroni->api.port);
    guess_api(describing, patroni);
    if (patroni->api.tls)
        draft_line(draft, "tls: yes");
    compare_files(describing, &patroni->api);
    if (!describing->own_ca)
        draft_text(draft, "ca", patroni->api.ca);
    if (!describing->own_certificate) {
        draft_text(draft, "certificate", patroni->api.certificate);
        draft_text(draft, "key", patroni->api.key);
    }
    draft_text(draft, "user", patroni->api.user);
    if (patroni->api.user != NULL) {
        draft_comment(draft, "`ordeal deploy` fills this file from Patroni's configuration.");
        draft_line(draft, "password-file: %s/patroni.pass", describing->cluster->site.config);
    }
}

/* ---- DCS ---- */

struct dcs {
    bool is_etcd, is_consul;
    struct text_list outside; /* addresses of hosts that are not nodes */
    struct text_list unknown; /* entries that do not lead to a server */
};

/* The node at the address that a member has looked up, or NULL. */
static struct described_node *node_seen_by(struct describing *describing,
                                           struct described_node *member,
                                           const struct found_lookup *lookup)
{
    if (lookup == NULL)
        return NULL;
    return host_is_loopback(lookup->address) ? member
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
        text_list_add(describing->arena, &dcs->outside, lookup->address);
    else
        text_list_add(describing->arena, &dcs->unknown, host);
}

/* Patroni's entry may be a Consul agent, or an etcd proxy on a node that has no etcd server. */
static void add_dcs_host(struct describing *describing, struct described_node *member,
                         const char *entry, struct dcs *dcs)
{
    const struct text_list *behind = &member->host->dcs_servers;
    const char *host = found_target_read(describing->arena, entry).host;
    const struct described_node *node =
        node_seen_by(describing, member, found_lookup(member->host, host));
    bool forwards = dcs->is_consul ? node == member || behind->count > 0
                                   : dcs->is_etcd && node != NULL &&
                                         !text_list_has(&node->host->daemons, "etcd");

    if (!forwards)
        add_server(describing, member, host, dcs);
    else if (behind->count == 0)
        text_list_add(describing->arena, &dcs->unknown, entry);
    for (size_t i = 0; forwards && i < behind->count; i++)
        add_server(describing, member, behind->items[i], dcs);
}

/* Patroni learns the other etcd members from the first, so its configuration may omit them. */
static void add_unlisted_etcd(struct describing *describing)
{
    bool on_nodes = false;

    for (size_t i = 0; i < describing->count; i++)
        on_nodes = on_nodes || describing->nodes[i].is_dcs;
    for (size_t i = 0; i < describing->count && on_nodes; i++) {
        struct described_node *node = &describing->nodes[i];

        if (node->is_dcs || !text_list_has(&node->host->daemons, "etcd"))
            continue;
        node->is_dcs = true;
        draft_guess(describing->draft, "ha.dcs",
                    "%s has the role dcs because etcd runs there, although Patroni's configuration "
                    "does not list it",
                    node->name);
    }
}

static struct dcs find_dcs(struct describing *describing, const char *kind)
{
    struct dcs dcs = {.is_etcd = kind != NULL && strncmp(kind, "etcd", 4) == 0,
                      .is_consul = text_equals(kind, "consul")};

    for (size_t i = 0; i < describing->member_count; i++) {
        const struct text_list *entries = &describing->nodes[i].host->patroni->dcs_hosts;

        for (size_t j = 0; j < entries->count; j++)
            add_dcs_host(describing, &describing->nodes[i], entries->items[j], &dcs);
    }
    return dcs;
}

static void describe_dcs(struct describing *describing, const struct found_patroni *patroni)
{
    struct dcs dcs = find_dcs(describing, patroni->dcs_kind);
    struct draft *draft = describing->draft;

    draft_comment(draft,
                  "The DCS is %s. Its members have the role dcs, or are listed under dcs if "
                  "they are not nodes.",
                  patroni->dcs_kind != NULL ? patroni->dcs_kind : "of an unknown kind");
    if (dcs.is_etcd)
        add_unlisted_etcd(describing);
    if (dcs.unknown.count > 0)
        draft_guess(draft, "ha.dcs", "the DCS servers behind %s are unknown; list them under dcs",
                    text_list_join(describing->arena, &dcs.unknown, ", "));
    else if (patroni->dcs_hosts.count == 0)
        draft_guess(draft, "ha.dcs",
                    "Patroni's configuration names no DCS host; list them under dcs");
    if (dcs.outside.count > 0)
        draft_list(draft, "dcs", &dcs.outside);
    if (patroni->dcs_api.port != 0)
        draft_line(draft, "dcs-port: %" PRId64, patroni->dcs_api.port);
}

void describe_ha(struct describing *describing)
{
    const struct found_patroni *patroni = describing->primary->patroni;

    draft_section(describing->draft, "ha");
    if (patroni == NULL) {
        describe_observed(describing);
        return;
    }
    draft_comment(describing->draft, "Patroni %s, scope %s.", patroni->version, patroni->scope);
    draft_line(describing->draft, "manager: patroni");
    describe_api(describing, patroni);
    describe_dcs(describing, patroni);
}
