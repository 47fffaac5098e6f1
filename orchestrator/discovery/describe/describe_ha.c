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
    bool is_etcd;
    struct text_list outside; /* addresses of hosts that are not nodes */
    struct text_list unknown; /* entries that do not lead to a server */
    int64_t port;
};

/* On loopback, or on a node without an etcd server, Patroni talks to a proxy or a Consul agent. */
static void add_dcs_host(struct describing *describing, struct described_node *member,
                         const char *entry, struct dcs *dcs)
{
    struct ssh_destination target = found_target_read(describing->arena, entry);
    const struct found_lookup *lookup = found_lookup(member->host, target.host);
    bool local = lookup != NULL && host_is_loopback(lookup->address);
    struct described_node *node =
        local ? member : describe_node_at(describing, lookup != NULL ? lookup->address : NULL);

    if (dcs->port == 0)
        dcs->port = target.port;
    if (node != NULL && (dcs->is_etcd ? text_list_has(&node->host->daemons, "etcd") : !local))
        node->is_dcs = true;
    else if (lookup != NULL && !local)
        text_list_add(describing->arena, &dcs->outside, lookup->address);
    else
        text_list_add(describing->arena, &dcs->unknown, entry);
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

static int64_t usual_port(const char *kind)
{
    enum { CONSUL = 8500, ZOOKEEPER = 2181 };

    if (text_equals(kind, "consul"))
        return CONSUL;
    return text_equals(kind, "zookeeper") || text_equals(kind, "exhibitor") ? ZOOKEEPER : 0;
}

static struct dcs find_dcs(struct describing *describing, const char *kind)
{
    struct dcs dcs = {.is_etcd = kind != NULL && strncmp(kind, "etcd", 4) == 0};

    for (size_t i = 0; i < describing->member_count; i++) {
        const struct text_list *entries = &describing->nodes[i].host->patroni->dcs_hosts;

        for (size_t j = 0; j < entries->count; j++)
            add_dcs_host(describing, &describing->nodes[i], entries->items[j], &dcs);
    }
    if (dcs.port == 0)
        dcs.port = usual_port(kind);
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
    if (dcs.port != 0)
        draft_line(draft, "dcs-port: %" PRId64, dcs.port);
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
