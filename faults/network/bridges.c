/* SPDX-License-Identifier: MIT */
#include "faults/network/bridges.h"

#include <glob.h>
#include <string.h>

#include "faults/common/networks.h"
#include "faults/network/nft.h"
#include "faults/network/partition_rules.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"

#define DEVICES "/sys/class/net/"
#define CONTAINER_PORT "veth" /* how Docker and Podman begin the name */
#define PUBLISHED_PORT "meta l4proto tcp ct original proto-dst"

static bool cuts_local_dcs(const struct partition *partition)
{
    return partition->dcs_link != NULL || (partition->any_dcs && partition->relayed_dcs.value);
}

/* --- the record ------------------------------------------------------------------------------ */

static bool is_on(const char *path)
{
    char text[8];

    return file_read_text(path, text, sizeof text) > 0 && text[0] != '0';
}

static bool has_bridge(void)
{
    glob_t bridges = {0};
    bool found = glob(DEVICES "*/bridge", 0, NULL, &bridges) == 0;

    globfree(&bridges);
    return found;
}

void bridges_record(const struct fault_context *context, struct partition *partition)
{
    if (!is_on("/proc/sys/net/ipv4/ip_forward") && !is_on("/proc/sys/net/ipv6/conf/all/forwarding"))
        return;
    /* Podman removes its bridge with the last container, and makes it again at a restart. */
    if (context->container_data == NULL && !has_bridge())
        return;
    struct arena *arena = context->arena;
    struct bridges *bridges = arena_alloc(arena, sizeof *bridges);
    const char *own = networks_device_of(arena, partition->address);
    struct texts outer = {0};
    glob_t ports = {0};

    LIST_ADD(arena, outer, own != NULL ? own : "lo");
    glob(DEVICES "*/brif/*", 0, NULL, &ports);
    for (size_t i = 0; i < ports.gl_pathc; i++) {
        const char *path = ports.gl_pathv[i] + strlen(DEVICES);
        const char *bridge = arena_strndup(arena, path, strcspn(path, "/"));

        if (strstr(path, "/brif/" CONTAINER_PORT) == NULL &&
            strcmp(bridge, outer.items[outer.count - 1]) != 0)
            LIST_ADD(arena, outer, bridge);
    }
    globfree(&ports);
    bridges->outer = outer;
    partition->bridges = bridges;
    partition->bridge_table = context->container_data != NULL && cuts_local_dcs(partition);
}

enum status bridges_check(const struct bridges *bridges, struct error *err)
{
    EACH (name, bridges->outer)
        if (!nft_is_device_name(*name))
            return error_set(err, STATUS_INVALID, "record: invalid device name \"%s\"", *name);
    return STATUS_OK;
}

/* --- the rules ------------------------------------------------------------------------------- */

const char *bridges_match(struct arena *arena, const struct bridges *bridges, bool from)
{
    const char *device = from ? "iif" : "oif", *names = "\"lo\"";

    EACH (name, bridges->outer)
        names = arena_printf(arena, "%s, \"%s\"", names, *name);
    return arena_printf(arena, "meta %skind \"bridge\" %sname != { %s }", device, device, names);
}

struct writer {
    struct arena *arena;
    const struct partition *partition;
    const struct partition_chain *chain;
    const char *from, *to; /* a container */
    struct buffer *script;
};

static void begin_chain(const struct writer *w, const char *hook)
{
    buffer_printf(w->script, "chain bridged_%s {\ntype filter hook %s priority %d\n", hook, hook,
                  w->chain->priority);
}

/* Requests to a DCS on this host count as outgoing, and its replies as incoming. */
static void write_local_dcs(const struct writer *w, const char *path, bool input, const char *port)
{
    const struct partition *partition = w->partition;
    const char *match =
        arena_printf(w->arena, "%s %s %d", path, port, (int) partition->dcs_port.value);

    if (!cuts_local_dcs(partition) || !partition_cuts(partition, input))
        return;
    if (partition->dcs_link != NULL) /* its last peer is this node */
        partition_write_verdict(partition, w->chain, match, input, partition->peers.count - 1,
                                w->script);
    else
        buffer_printf(w->script, "%s drop\n", match);
}

static void write_tracked_dcs(const struct writer *w, const char *path)
{
    write_local_dcs(w, path, false, "ct direction original " PUBLISHED_PORT);
    write_local_dcs(w, path, true, "ct direction reply " PUBLISHED_PORT);
}

static void write_host_chains(const struct writer *w)
{
    begin_chain(w, "input");
    write_tracked_dcs(w, w->from);
    buffer_puts(w->script, "}\n");
    /* A request that docker-proxy relays would be delayed a second time. */
    if (strcmp(w->chain->verdict, "drop") != 0)
        return;
    begin_chain(w, "output"); /* before connection tracking */
    if (partition_rejects(w->partition))
        buffer_puts(w->script, "tcp flags & rst == rst accept\n");
    write_local_dcs(w, w->to, false, "tcp dport");
    write_local_dcs(w, w->to, true, "tcp sport");
    buffer_puts(w->script, "}\n");
}

/* The orchestrator may run in a container here, and reach the other nodes by the host's address. */
static void write_exemptions(const struct writer *w, const char *path, bool input)
{
    const struct partition *partition = w->partition;
    const char *port = input ? "sport" : "dport";

    buffer_printf(w->script, "%s %s %s %s tcp %s %d accept\n", path,
                  nft_family(partition->control_address), input ? "daddr" : "saddr",
                  partition->control_address, port, (int) partition->control_port);
    EACH (hop, partition->ssh.hops)
        if (partition->address != NULL && strcmp(hop->client, partition->address) == 0)
            buffer_printf(w->script, "%s %s %s %s tcp %s %d accept\n", path,
                          nft_family(hop->server), input ? "saddr" : "daddr", hop->server, port,
                          (int) hop->port);
}

static void write_remote(const struct writer *w, bool input)
{
    const struct partition *partition = w->partition;
    const char *path = input ? w->to : w->from;

    if (!partition_cuts(partition, input))
        return;
    write_exemptions(w, path, input);
    for (size_t i = 0; i < partition->peers.count; i++)
        if (!partition->peers.items[i].local)
            partition_write_peer(partition, w->chain, path, PUBLISHED_PORT, input, i, w->script);
    if (partition->any_dcs)
        buffer_printf(w->script, "%s tcp %s %d drop\n", path, input ? "sport" : "dport",
                      (int) partition->dcs_port.value);
    if (partition->everybody)
        buffer_printf(w->script, "%s drop\n", path);
}

void bridges_write_chains(const struct partition *partition, const struct partition_chain *chain,
                          struct buffer *script)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct writer w = {.arena = arena,
                             .partition = partition,
                             .chain = chain,
                             .from = bridges_match(arena, partition->bridges, true),
                             .to = bridges_match(arena, partition->bridges, false),
                             .script = script};
    const char *between = arena_printf(arena, "%s %s", w.from, w.to);

    if (cuts_local_dcs(partition))
        write_host_chains(&w);
    begin_chain(&w, "forward");
    write_tracked_dcs(&w, between);
    buffer_printf(script, "%s accept\n", between);
    write_remote(&w, true);
    write_remote(&w, false);
    buffer_puts(script, "}\n");
}

/* Its priority is after br_netfilter's, where the family inet can still reject. */
void bridges_write_table(const struct partition *partition, struct buffer *script)
{
    if (!partition->bridge_table)
        return;
    bridges_write_removal(partition, script);
    buffer_printf(script, "table bridge %s {\nchain dcs {\ntype filter hook forward priority 100\n",
                  partition->table);
    for (int input = 0; input < 2; input++)
        if (partition_cuts(partition, input))
            buffer_printf(script, "iifname \"%s*\" oifname \"%s*\" tcp %s %d drop\n",
                          CONTAINER_PORT, CONTAINER_PORT, input ? "sport" : "dport",
                          (int) partition->dcs_port.value);
    buffer_puts(script, "}\n}\n");
}

void bridges_write_removal(const struct partition *partition, struct buffer *script)
{
    if (partition->bridge_table)
        buffer_printf(script, "table bridge %s\ndelete table bridge %s\n", partition->table,
                      partition->table);
}
