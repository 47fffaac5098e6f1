/* SPDX-License-Identifier: MIT */
/* The name, address and application name of each node. */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/host_lookup.h"
#include "lib/pg/slot_name.h"
#include "orchestrator/discovery/describe/describing.h"
#include "topologies/ha/quorum.h"
#include "topologies/topology_names.h"

struct described_node *describe_node_at(struct describing *describing, const char *address)
{
    for (size_t i = 0; i < describing->count; i++)
        if (texts_has(describing->nodes[i].host->addresses, address))
            return &describing->nodes[i];
    return NULL;
}

const char *describe_name_of(const struct describing *describing, const struct found_host *host)
{
    size_t i = 0;

    while (i + 1 < describing->count && describing->nodes[i].host != host)
        i++;
    return describing->nodes[i].name;
}

/* ---- addresses ---- */

const char *describe_endpoint_address(const struct found_cluster *cluster)
{
    size_t client = 0;

    while (client + 1 < cluster->count && cluster->hosts[client]->server != NULL)
        client++;
    const struct found_lookup *lookup =
        found_lookup(cluster->hosts[client], cluster->endpoint_host);
    return lookup != NULL ? lookup->address : NULL;
}

static bool is_virtual(const struct found_cluster *cluster, const struct found_host *host,
                       const char *address)
{
    if (!texts_has(host->added, address) ||
        (host->manager != NULL && text_equals(address, host->reported_address)))
        return false;
    return text_equals(address, describe_endpoint_address(cluster)) ||
           texts_has(host->daemons, "keepalived") || texts_has(host->daemons, "vip-manager");
}

static struct texts own_addresses(const struct describing *describing,
                                  const struct found_host *host)
{
    struct texts own = {0};

    for (size_t i = 0; i < host->addresses.count; i++)
        if (!is_virtual(describing->cluster, host, host->addresses.items[i]))
            texts_include(describing->arena, &own, host->addresses.items[i]);
    return own.count > 0 ? own : host->addresses;
}

/* The host's own address on its route to another member; NULL when that is unknown. */
static const char *route_source(const struct found_cluster *cluster, const struct found_host *host)
{
    for (size_t i = 0; i < cluster->count; i++) {
        const struct found_lookup *lookup = found_lookup(host, found_contact(cluster->hosts[i]));

        if (cluster->hosts[i] != host && lookup != NULL &&
            texts_has(host->addresses, lookup->source) &&
            !is_virtual(cluster, host, lookup->source))
            return lookup->source;
    }
    return NULL;
}

static size_t common_prefix(const char *one, const char *other)
{
    size_t length = 0;

    while (one[length] != '\0' && one[length] == other[length])
        length++;
    return length;
}

static const char *nearest_address(const struct texts *addresses, const char *target)
{
    const char *best = addresses->items[0];

    for (size_t i = 1; i < addresses->count; i++)
        if (common_prefix(addresses->items[i], target) > common_prefix(best, target))
            best = addresses->items[i];
    return best;
}

static bool listens_on(struct arena *arena, const struct found_host *host, const char *address)
{
    struct texts entries = texts_words(arena, host->settings.listen_addresses, ", ");

    for (size_t i = 0; i < entries.count; i++)
        if (!host_is_numeric(entries.items[i]) && strcmp(entries.items[i], "localhost") != 0)
            return true; /* "*", or a name that probably is this address */
    return texts_has(entries, address) || texts_has(entries, "0.0.0.0") || texts_has(entries, "::");
}

/* Standbys may reach a primary through a virtual IP, which would move with a failover. */
static bool may_be_virtual(struct arena *arena, const struct found_host *host, const char *source)
{
    return host->manager == NULL && source != NULL && listens_on(arena, host, source) &&
           !text_equals(source, host->reported_address);
}

static void choose_address(struct describing *describing, struct described_node *node)
{
    const struct found_host *host = node->host;
    const char *source = route_source(describing->cluster, host),
               *reported = host->reported_address;
    struct arena *arena = describing->arena;
    const struct texts own = own_addresses(describing, host);

    if (texts_has(own, reported) && !may_be_virtual(arena, host, source)) {
        node->address = reported;
        return;
    }
    node->address =
        source != NULL ? source : nearest_address(&own, found_contact(describing->primary));
    if (reported != NULL && !host_is_loopback(reported))
        node->address_guess = arena_printf(
            arena,
            "other members connect to %s, which was taken for a virtual or translated address",
            reported);
    else if (source == NULL && own.count > 1)
        node->address_guess =
            arena_printf(arena, "the host has the addresses %s; write the one that the members use",
                         texts_join(arena, own, ", "));
}

static void check_login(struct describing *describing, struct described_node *node)
{
    const struct found_host *host = node->host;
    const struct found_lookup *login =
        found_lookup(host, found_target_read(describing->arena, host->destination).host);

    node->virtual_login = login != NULL && !text_equals(login->address, node->address) &&
                          is_virtual(describing->cluster, host, login->address);
}

static void check_listening(struct describing *describing, struct described_node *node)
{
    if (node->host->server != NULL && !listens_on(describing->arena, node->host, node->address))
        node->address_guess =
            arena_printf(describing->arena,
                         "listen_addresses is '%s', but PostgreSQL must listen on this address",
                         node->host->settings.listen_addresses);
}

/* ---- names ---- */

static const char *short_name(struct arena *arena, const char *name)
{
    return host_is_numeric(name) ? "" : arena_strndup(arena, name, strcspn(name, "."));
}

static const char *login_name(struct arena *arena, const struct described_node *node)
{
    if (node->virtual_login)
        return "";
    return short_name(arena, found_target_read(arena, node->host->destination).host);
}

static const char *short_hostname(struct arena *arena, const struct described_node *node)
{
    return short_name(arena, node->host->hostname);
}

static const char *full_hostname(struct arena *, const struct described_node *node)
{
    return node->host->hostname;
}

static const char *address_name(struct arena *arena, const struct described_node *node)
{
    struct texts parts = texts_split(arena, node->address, ".:");

    return arena_printf(arena, "host-%s", texts_join(arena, parts, "-"));
}

/* The files of the CA and of the orchestrator lie beside those of the nodes. */
static bool is_usable(const char *name)
{
    return topology_is_host_name(name) && strlen(name) <= TOPOLOGY_NAME_MAX &&
           strncmp(name, "localhost", 9) != 0 && strcmp(name, "ca") != 0 &&
           strcmp(name, "orchestrator") != 0;
}

typedef const char *naming(struct arena *arena, const struct described_node *node);

static bool name_all(struct describing *describing, naming *name_of)
{
    struct texts seen = {0};

    for (size_t i = 0; i < describing->count; i++) {
        const char *name = name_of(describing->arena, &describing->nodes[i]);

        describing->nodes[i].name = name;
        if (is_usable(name))
            texts_include(describing->arena, &seen, slot_name_of(describing->arena, name));
    }
    return seen.count == describing->count;
}

/* The user may have named one host, while the others were reached by their members' names. */
static bool logins_are_mixed(const struct describing *describing)
{
    size_t by_hostname = 0;

    for (size_t i = 0; i < describing->member_count; i++)
        by_hostname += text_equals(login_name(describing->arena, &describing->nodes[i]),
                                   short_hostname(describing->arena, &describing->nodes[i]));
    return by_hostname > 0 && by_hostname < describing->member_count;
}

/* ---- application names ---- */

/* The default host name under Docker and Podman. */
static bool is_container_id(const char *name)
{
    enum { DIGITS = 12 };

    return strlen(name) == DIGITS && strspn(name, "0123456789abcdef") == DIGITS;
}

static bool is_taken(const struct describing *describing, const struct described_node *node,
                     const char *name)
{
    const char *slot = slot_name_of(describing->arena, draft_printable(describing->arena, name));

    for (size_t i = 0; i < describing->count; i++) {
        const struct described_node *other = &describing->nodes[i];
        const char *used =
            other->host->application_name != NULL ? other->host->application_name : other->name;

        if (other != node &&
            strcmp(slot,
                   slot_name_of(describing->arena, draft_printable(describing->arena, used))) == 0)
            return true;
    }
    return false;
}

/* The only name in synchronous_standby_names that no standby has, or NULL. */
static const char *unclaimed_name(const struct describing *describing,
                                  const struct described_node *node)
{
    struct texts unclaimed = {0};
    struct quorum_set set;

    if (quorum_parse(describing->arena, node->host->settings.synchronous_standby_names, &set,
                     NULL) != STATUS_OK ||
        set.wildcard)
        return NULL;
    for (size_t i = 0; i < set.count; i++)
        if (!is_taken(describing, node, set.names[i]))
            texts_include(describing->arena, &unclaimed, set.names[i]);
    return unclaimed.count == 1 ? unclaimed.items[0] : NULL;
}

/* A primary shows no application name until it has become a standby. */
static const char *future_name(const struct describing *describing,
                               const struct described_node *node)
{
    const char *names[] = {node->host->settings.conninfo_name, unclaimed_name(describing, node),
                           node->host->settings.cluster_name};

    for (size_t i = 0; i < countof(names); i++)
        if (names[i] != NULL && !is_taken(describing, node, names[i]))
            return names[i];
    return node->name;
}

static void choose_application_name(struct describing *describing, struct described_node *node)
{
    const struct found_host *host = node->host;
    const char *known = host->manager != NULL ? host->manager->name : host->application_name;

    node->application_name = known;
    if (known == NULL || known[0] == '\0') {
        node->application_name = future_name(describing, node);
        node->application_name_guess =
            "this server is not a standby now; write the application_name that it has as one";
    } else if (host->manager == NULL && is_taken(describing, node, known)) {
        node->application_name = node->name;
        node->application_name_guess =
            arena_printf(describing->arena,
                         "several standbys are called %s; runs are refused until this one has the "
                         "application_name %s, in primary_conninfo or as its cluster_name",
                         known, node->name);
    } else if (host->server->container_data != NULL && is_container_id(known)) {
        node->application_name_guess = "this looks like the container's id, which changes when it "
                                       "is recreated; give the container a fixed hostname";
    }
}

static int by_name(const void *one, const void *other)
{
    return strverscmp(((const struct described_node *) one)->name,
                      ((const struct described_node *) other)->name);
}

void describe_choose_nodes(struct describing *describing)
{
    static naming *const namings[] = {login_name, short_hostname, full_hostname, address_name};

    describing->count = describing->cluster->count;
    for (size_t i = 0; i < describing->count; i++) {
        describing->nodes[i].host = describing->cluster->hosts[i];
        describing->member_count += describing->nodes[i].host->server != NULL;
        choose_address(describing, &describing->nodes[i]);
        check_login(describing, &describing->nodes[i]);
        check_listening(describing, &describing->nodes[i]);
    }
    bool named = logins_are_mixed(describing) && name_all(describing, short_hostname);
    for (size_t i = 0; !named && i < countof(namings); i++)
        named = name_all(describing, namings[i]);
    qsort(describing->nodes, describing->member_count, sizeof describing->nodes[0], by_name);
    for (size_t i = 0; i < describing->member_count; i++)
        choose_application_name(describing, &describing->nodes[i]);
}
