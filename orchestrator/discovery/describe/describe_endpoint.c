/* SPDX-License-Identifier: MIT */
/* The section `endpoint`. */
#include <inttypes.h>

#include "lib/base/units.h"
#include "lib/data/list.h"
#include "lib/os/host_lookup.h"
#include "orchestrator/discovery/describe/describing.h"

static const struct described_node *node_called(struct describing *describing, const char *name)
{
    for (size_t i = 0; i < describing->count; i++) {
        const struct described_node *node = &describing->nodes[i];

        if (text_equals(name, node->name) || text_equals(name, node->host->hostname) ||
            (!node->virtual_login &&
             text_equals(name, found_target_read(describing->arena, node->host->destination).host)))
            return node;
    }
    return NULL;
}

/* A client on which the name leads nowhere or, if it is that of a node, to loopback; or NULL. */
static const struct described_node *confused_client(const struct describing *describing,
                                                    bool names_node)
{
    for (size_t i = describing->member_count; i < describing->count; i++) {
        const struct found_lookup *lookup =
            found_lookup(describing->nodes[i].host, describing->cluster->endpoint_host);

        if (lookup == NULL || (names_node && host_is_loopback(lookup->address)))
            return &describing->nodes[i];
    }
    return NULL;
}

static const struct described_node *node_behind(struct describing *describing)
{
    const struct described_node *client = &describing->nodes[describing->member_count];
    const char *address = describe_endpoint_address(describing->cluster);

    return address != NULL && host_is_loopback(address) ? client
                                                        : describe_node_at(describing, address);
}

/* A virtual IP that a node holds now, or an address of some other host. */
static bool may_move(const struct describing *describing)
{
    const struct described_node *holder = describing->endpoint.proxy;
    const char *address = describe_endpoint_address(describing->cluster);

    return holder == NULL ||
           (texts_has(holder->host->addresses, address) && !text_equals(address, holder->address));
}

/* vip-manager and callbacks follow the leader at once; keepalived and proxies poll for it. */
static void allow_for_routing(struct describing *describing)
{
    enum { FOLLOWING_MS = 3000, POLLING_MS = 10000 };
    const struct described_node *holder = describing->endpoint.proxy;
    bool follows = holder != NULL && holder->host == describing->primary &&
                   !texts_has(holder->host->daemons, "keepalived");
    int64_t time_ms = follows ? FOLLOWING_MS : POLLING_MS;

    describing->endpoint.is_allowance = true;
    describing->endpoint.checks =
        (struct haproxy_checks){.inter_ms = time_ms, .fastinter_ms = time_ms, .rise = 1};
}

void describe_choose_endpoint(struct describing *describing)
{
    const char *given = describing->cluster->endpoint_host;

    if (given == NULL)
        return;
    bool is_local = text_equals(given, "localhost") || host_is_loopback(given);
    const struct described_node *named = is_local ? NULL : node_called(describing, given);
    const struct described_node *confused = confused_client(describing, named != NULL);
    const struct described_node *proxy =
        confused != NULL && named != NULL ? named : node_behind(describing);

    describing->endpoint.address = confused != NULL && named != NULL ? named->address : given;
    if (confused != NULL && named == NULL)
        describing->endpoint.guess =
            arena_printf(describing->arena,
                         "the client %s could not resolve %s; write an address that it can use",
                         confused->name, given);
    describing->endpoint.proxy = proxy;
    if (proxy != NULL)
        describing->endpoint.checks = haproxy_checks_read(
            describing->arena, &proxy->host->haproxy,
            describe_endpoint_address(describing->cluster), describing->cluster->endpoint_port);
    if (describing->endpoint.checks.inter_ms == 0 && describing->primary->manager != NULL &&
        may_move(describing))
        allow_for_routing(describing);
}

static void describe_hosts(struct describing *describing)
{
    struct texts names = {0};

    for (size_t i = 0; i < describing->member_count; i++)
        LIST_ADD(describing->arena, names, describing->nodes[i].name);
    draft_guess(
        describing->draft, "endpoint",
        "no --endpoint was given, so clients try each member until one accepts writes; if "
        "your application uses a proxy or a virtual IP, write its address and port instead");
    draft_list(describing->draft, "hosts", &names);
}

static void describe_checks(struct describing *describing)
{
    const struct haproxy_checks *checks = &describing->endpoint.checks;
    struct draft *draft = describing->draft;
    char text[32];

    if (describing->endpoint.is_allowance)
        draft_comment(draft, "An allowance, not a setting that was read: the time that the virtual "
                             "IP or proxy may take to follow a new primary.");
    else
        draft_comment(draft, "From the configuration of HAProxy on %s.",
                      describing->endpoint.proxy->name);
    draft_line(draft, "check-interval: %s",
               units_duration_text(checks->inter_ms, text, sizeof text));
    if (checks->fastinter_ms != checks->inter_ms)
        draft_line(draft, "fast-interval: %s",
                   units_duration_text(checks->fastinter_ms, text, sizeof text));
    draft_line(draft, "rise: %" PRId64, checks->rise);
}

static void guess_port(struct describing *describing)
{
    const struct described_node *node = describing->endpoint.proxy;
    const char *port =
        arena_printf(describing->arena, "%" PRId64, describing->cluster->endpoint_port);

    if (node != NULL && !texts_has(node->host->ports, port))
        draft_guess(describing->draft, "endpoint.port", "nothing listens on port %s of %s", port,
                    node->name);
}

void describe_endpoint(struct describing *describing)
{
    struct draft *draft = describing->draft;

    draft_comment(draft, "Where the workload connects, and where outages are measured.");
    draft_section(draft, "endpoint");
    if (describing->endpoint.address == NULL) {
        describe_hosts(describing);
        return;
    }
    if (describing->endpoint.guess != NULL)
        draft_guess(draft, "endpoint.address", "%s", describing->endpoint.guess);
    draft_text(draft, "address", describing->endpoint.address);
    guess_port(describing);
    draft_line(draft, "port: %" PRId64, describing->cluster->endpoint_port);
    if (describing->endpoint.checks.inter_ms != 0)
        describe_checks(describing);
    else if (describing->primary->manager != NULL)
        draft_guess(
            draft, "endpoint.check-interval",
            "no HAProxy health check was found for this port; if a proxy checks the members, "
            "add check-interval and rise, and allow for them in promise.failover");
}
