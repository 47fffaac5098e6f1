/* SPDX-License-Identifier: MIT */
#include "topologies/cluster/cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "lib/rpc/keyed_hash.h"
#include "lib/rpc/tls.h"
#include "topologies/cluster/cluster_link.h"

enum {
    LEASE_MS = 5000,
    HEARTBEAT_MS = 500,
    HANDSHAKE_MS = 3000,
    RETRY_MS = 300,
    OPEN_MS = 5000,
    CLOSE_MS = 2000,
    QUICK_BEATS = 5,
    KEEPALIVE_SILENCE_MS = 10000, /* as TCP gives a direct connection without a session */
    DRIFT_PPM = 50                /* two undisciplined crystals differ by no more */
};

struct link *cluster_link(const struct cluster *cluster, const char *node)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (strcmp(cluster->links[i].node->name, node) == 0)
            return &cluster->links[i];
    return NULL;
}

/* ---- clocks ---- */

/* An estimate grows old: its error now is what it was plus what two clocks may have drifted. */
static int64_t aged_error_ns(const struct link *link, int64_t now_ns)
{
    return link->error_ns + (now_ns - link->estimated_ns) / 1000000 * DRIFT_PPM;
}

/*
 * The node answered `boot_ns` at some instant between sent and received; the middle is wrong by at
 * most half of the round trip.
 */
static void estimate_clock(struct link *link, int64_t sent_ns, int64_t received_ns, int64_t boot_ns)
{
    const struct cluster_events *events = &link->cluster->options.events;
    int64_t error_ns = (received_ns - sent_ns) / 2 + 1;

    if (link->clock_known && error_ns >= aged_error_ns(link, received_ns))
        return;
    link->clock_known = true;
    link->offset_ns = boot_ns - (sent_ns + (received_ns - sent_ns) / 2);
    link->error_ns = error_ns;
    link->estimated_ns = received_ns;
    if (events->clock != NULL)
        events->clock(link->cluster->options.argument, link->node, link->offset_ns, error_ns);
}

int64_t cluster_wall_ahead_ms(const struct cluster *cluster, const char *node)
{
    const struct link *link = cluster_link(cluster, node);

    return link == NULL ? 0 : link->wall_ahead_ms;
}

enum status cluster_clock(const struct cluster *cluster, const char *node, int64_t *ret_offset_ns,
                          int64_t *ret_error_ns, struct error *err)
{
    const struct link *link = cluster_link(cluster, node);

    if (link == NULL || !link->clock_known)
        return error_set(err, STATUS_NOT_FOUND, "no clock offset is known for %s", node);
    *ret_offset_ns = link->offset_ns;
    *ret_error_ns = aged_error_ns(link, clock_boot_ns());
    return STATUS_OK;
}

/* ---- heartbeats ---- */

static void send_beat(struct link *link);

static void tell_heartbeat(const struct link *link, int64_t took_ns, int64_t guardian_ns)
{
    const struct cluster_options *options = &link->cluster->options;

    if (options->events.heartbeat != NULL)
        options->events.heartbeat(options->argument, link->node, took_ns, guardian_ns);
}

/* Time in which this process was held up itself is no silence of the agent. */
static int64_t silence_ns(const struct link *link, int64_t received_ns)
{
    int64_t took_ns = received_ns - link->beat_sent_ns;
    int64_t attended_ns =
        (link->silent_beats + 1) * link->cluster->options.heartbeat_ms * NS_PER_MS;

    return took_ns < attended_ns ? took_ns : attended_ns;
}

static void on_beat(void *argument, enum status status, const json_t *result,
                    const struct error *error)
{
    struct link *link = argument;

    link->beating = false;
    if (status != STATUS_OK) {
        if (link->state == LINK_READY && status != STATUS_UNREACHABLE)
            link_lost(link, error);
        return;
    }
    const struct cluster_options *options = &link->cluster->options;
    if (options->no_session)
        return;
    int64_t received_ns = clock_boot_ns();
    int64_t wall_ns = clock_wall_ns() - (received_ns - link->beat_sent_ns) / 2;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct heartbeat_reply *beat = REPLY_OF(arena, heartbeat, result);
    if (beat->halted != NULL && options->events.notification != NULL)
        options->events.notification(options->argument, link->node, "node.halted",
                                     values_in(beat->source, "halted").json);
    link->wall_ahead_ms = beat->wall_ns / NS_PER_MS - wall_ns / NS_PER_MS;
    estimate_clock(link, link->beat_sent_ns, received_ns, beat->boot_ns);
    tell_heartbeat(link, silence_ns(link, received_ns), beat->guardian_ns);
    if (link->quick_beats > 0 && link->state == LINK_READY) {
        link->quick_beats--;
        send_beat(link);
    }
}

static void send_beat(struct link *link)
{
    const struct cluster_options *options = &link->cluster->options;
    json_t *params = options->no_session ? JSON_OF(hello_request, .protocol = RPC_PROTOCOL)
                                         : JSON_OF(heartbeat_request, .run = options->run,
                                                   .lease_ms = KNOWN(options->lease_ms));

    link->beating = true;
    link->silent_beats = 0;
    link->beat_sent_ns = clock_boot_ns();
    link_request(link, options->no_session ? "hello" : "heartbeat", params, 10 * CLUSTER_SILENCE_MS,
                 on_beat, link);
}

/*
 * Silence is counted in heartbeats that became due, not in time: when this process itself was held
 * up, the answer may lie unread in the socket. Without a session only tunnels get them, in place of
 * TCP keepalives.
 */
static void beat_all(void *argument)
{
    struct cluster *cluster = argument;
    bool no_session = cluster->options.no_session;
    int limit_ms = no_session ? KEEPALIVE_SILENCE_MS : CLUSTER_SILENCE_MS;

    for (size_t i = 0; i < cluster->count; i++) {
        struct link *link = &cluster->links[i];

        if (link->state != LINK_READY || (no_session && !link->in_tunnel))
            continue;
        if (!link->beating) {
            send_beat(link);
        } else if (++link->silent_beats * cluster->options.heartbeat_ms >= limit_ms) {
            struct error silent = {0};

            error_set(&silent, STATUS_UNREACHABLE, "no answer to a heartbeat for %d ms", limit_ms);
            link_lost(link, &silent);
        }
    }
}

/* ---- opening a session ---- */

static void dial(void *argument);

static void on_tunnels_told(void *argument, enum status status, const json_t *,
                            const struct error *error)
{
    struct link *link = argument;

    if (status != STATUS_OK && status != STATUS_UNREACHABLE && link->state == LINK_READY)
        link_lost(link, error);
}

/*
 * Every agent learns of every tunnel, because its node may be the jump host of another. An agent
 * takes requests in order, so it knows them before any fault that is requested later.
 */
static void tell_tunnels(const struct link *connected)
{
    struct cluster *cluster = connected->cluster;
    OWNED_JSON json_t *tunnels = tunnels_json(cluster);

    for (size_t i = 0; json_array_size(tunnels) > 0 && i < cluster->count; i++) {
        struct link *link = &cluster->links[i];

        if (link->state == LINK_READY && (link == connected || connected->in_tunnel))
            link_request(link, "session.tunnels",
                         schema_with(JSON_OF(session_tunnels_request, .run = cluster->options.run),
                                     "tunnels", json_incref(tunnels)),
                         10 * CLUSTER_SILENCE_MS, on_tunnels_told, link);
    }
}

static void link_ready(struct link *link)
{
    const struct cluster_events *events = &link->cluster->options.events;

    link->state = LINK_READY;
    error_clear(&link->reason);
    if (link->in_tunnel)
        tunnel_ready(link->tunnel);
    if (!link->cluster->options.no_session) {
        tell_tunnels(link);
        link->quick_beats = QUICK_BEATS;
        send_beat(link);
    }
    if (events->connection != NULL)
        events->connection(link->cluster->options.argument, link->node, true, NULL);
}

static void on_session(void *argument, enum status status, const json_t *,
                       const struct error *error)
{
    struct link *link = argument;

    if (link->state != LINK_OPENING)
        return;
    if (status == STATUS_OK)
        link_ready(link);
    else
        link_lost(link, error);
}

/* Another commit of the same release is accepted. */
static enum status check_release(const struct link *link, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct topology *topology = link->cluster->topology;
    const char *release = arena_strndup(arena, link->version, strcspn(link->version, "+"));

    if (strcmp(release, ORDEAL_VERSION) == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "the agent has release %s, and the orchestrator " ORDEAL_VERSION,
              release);
    error_hint(err, "Run `ordeal deploy%s%s` to install this release's agents.%s",
               topology->file != NULL ? " -t " : "",
               topology->file != NULL ? quote_shell(arena, topology->file) : "",
               topology->kind != NULL && strcmp(topology->kind, "lab") == 0
                   ? " A lab must be started again instead."
                   : " PostgreSQL keeps running.");
    return STATUS_REFUSED;
}

enum status cluster_check_releases(const struct cluster *cluster, struct error *err)
{
    for (const struct link *link = cluster->links; link < cluster->links + cluster->count; link++)
        if (link->state == LINK_READY && check_release(link, err) != STATUS_OK)
            return error_context(err, "%s", link->node->name);
    return STATUS_OK;
}

static enum status check_hello(struct link *link, const json_t *result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct hello_reply *hello = REPLY_OF(arena, hello, result);
    const char *boot_id = hello->boot_id;

    snprintf(link->version, sizeof link->version, "%s", hello->version);
    if (strcmp(hello->node, link->node->name) != 0)
        return error_set(err, STATUS_PROTOCOL,
                         "the agent at this address identifies itself as \"%s\"", hello->node);
    if (hello->protocol != RPC_PROTOCOL) {
        error_set(err, STATUS_PROTOCOL, "the agent uses protocol version %" PRId64 ", expected %d",
                  hello->protocol, RPC_PROTOCOL);
        error_hint(err, "Install the same version of ordeal and ordeald.");
        return STATUS_PROTOCOL;
    }
    if (!link->cluster->options.no_session)
        TRY(check_release(link, err));
    if (strcmp(boot_id, link->boot_id) != 0) {
        link->clock_known = false;
        link->silent_since_ns = 0; /* the node was away, not its agent slow */
        snprintf(link->boot_id, sizeof link->boot_id, "%s", boot_id);
    }
    return STATUS_OK;
}

static void on_hello(void *argument, enum status status, const json_t *result,
                     const struct error *error)
{
    struct link *link = argument;
    const struct cluster *cluster = link->cluster;
    struct error wrong = {0};

    if (link->state != LINK_OPENING)
        return;
    if (status != STATUS_OK || check_hello(link, result, &wrong) != STATUS_OK) {
        link_lost(link, status != STATUS_OK ? error : &wrong);
        return;
    }
    if (link->silent_since_ns != 0)
        tell_heartbeat(link, clock_boot_ns() - link->silent_since_ns, -1);
    link->silent_since_ns = 0;
    if (cluster->options.no_session) {
        link_ready(link);
        return;
    }
    json_t *params = topology_session(&cluster->resolved, link->resolved, cluster->options.run,
                                      cluster->options.lease_ms);
    if (cluster->options.production)
        json_object_set_new(params, "production", json_true());
    link_request(link, "session.open", params, OPEN_MS, on_session, link);
}

/* ---- the connection ---- */

static void on_ready(void *argument, struct rpc *)
{
    struct link *link = argument;

    if (!link->in_tunnel)
        tunnel_close(link);
    link->state = LINK_OPENING;
    link_request(link, REQUEST_OF(hello, .protocol = RPC_PROTOCOL), OPEN_MS, on_hello, link);
}

static void on_message(void *argument, struct rpc *, json_t *message)
{
    link_receive(argument, message);
}

static void on_closed(void *argument, struct rpc *, const struct error *reason)
{
    link_lost(argument, reason);
}

static const struct rpc_events link_events = {
    .ready = on_ready, .message = on_message, .closed = on_closed};

/* Sets the link's reason, too. */
static void try_again(struct link *link, const struct error *reason)
{
    struct loop *loop = link->cluster->loop;

    if (link->direct && link->state != LINK_CLOSED) {
        loop_remove(loop, link->retry);
        link->retry = loop_at(loop, deadline_in_ms(RETRY_MS), dial, link);
    }
    if (link->in_tunnel) {
        link->in_tunnel = false;
        tunnel_lost(link->tunnel, reason);
    } else if (link->tunnel != NULL) {
        link->direct_failure = *reason;
        tunnel_explain(link);
    } else {
        link->reason = *reason;
    }
}

void link_lost(struct link *link, const struct error *reason)
{
    struct cluster *cluster = link->cluster;
    enum link_state before = link->state;
    struct error why = *reason; /* it may lie in what is freed now */

    rpc_free(link->rpc);
    link->rpc = NULL;
    if (before == LINK_READY && link->silent_since_ns == 0)
        link->silent_since_ns = link->beating ? link->beat_sent_ns : clock_boot_ns();
    link->beating = false;
    if (before != LINK_CLOSED)
        link->state = LINK_WAITING;
    try_again(link, &why);
    link_fail_requests(link, &why);
    if (before == LINK_READY && cluster->options.events.connection != NULL)
        cluster->options.events.connection(cluster->options.argument, link->node, false, &why);
}

enum status cluster_enter_network(const struct cluster *cluster, struct error *err)
{
    if (cluster->network >= 0 && setns(cluster->network, CLONE_NEWNET) != 0)
        return error_system(err, "could not enter network namespace %s",
                            cluster->topology->control.network_namespace);
    return STATUS_OK;
}

enum status cluster_leave_network(const struct cluster *cluster, struct error *err)
{
    if (cluster->network >= 0 && setns(cluster->own_network, CLONE_NEWNET) != 0)
        return error_system(err, "could not return to the original network namespace");
    return STATUS_OK;
}

static enum status dial_inside(const struct link *link, int *ret_fd, struct error *err)
{
    if (link->unresolved.code != STATUS_OK) {
        *err = link->unresolved;
        return err->code;
    }
    TRY(cluster_enter_network(link->cluster, err));
    int port = link->cluster->child.port;
    enum status status = rpc_dial(link->resolved->address,
                                  port != 0 ? port : (int) link->node->agent_port, ret_fd, err);
    enum status left = cluster_leave_network(link->cluster, err);
    if (left != STATUS_OK && status == STATUS_OK)
        close(*ret_fd);
    return left != STATUS_OK ? left : status;
}

static void shake_hands(struct link *link, int fd)
{
    struct cluster *cluster = link->cluster;
    struct error error = {0};

    link->state = LINK_DIALLING;
    if (rpc_new(cluster->loop, cluster->tls, fd, false, link->node->name, HANDSHAKE_MS,
                &link_events, link, &link->rpc, &error) != STATUS_OK) {
        close(fd);
        link_lost(link, &error);
    }
}

static void dial(void *argument)
{
    struct link *link = argument;
    struct error error = {0};
    int fd = -1;

    link->retry = 0;
    if (dial_inside(link, &fd, &error) == STATUS_OK)
        shake_hands(link, fd);
    else
        link_lost(link, &error);
}

void link_stop_dialling(struct link *link)
{
    loop_remove(link->cluster->loop, link->retry);
    link->retry = 0;
    link->direct = false;
}

void link_use_tunnel(struct link *link, int fd)
{
    link_stop_dialling(link);
    rpc_free(link->rpc);
    link->rpc = NULL;
    link->in_tunnel = true;
    shake_hands(link, fd);
}

/* ---- life ---- */

static enum status open_namespaces(struct cluster *cluster, struct error *err)
{
    const char *path = cluster->topology->control.network_namespace;

    if (path == NULL)
        return STATUS_OK;
    cluster->network = open(path, O_RDONLY | O_CLOEXEC);
    if (cluster->network < 0) {
        enum status status = error_system(err, "could not open network namespace %s", path);
        error_hint(err,
                   "The namespace exists only while the lab is up. Check \"ordeal lab status\".");
        return status;
    }
    cluster->own_network = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    if (cluster->own_network < 0)
        return error_system(err, "could not open /proc/self/ns/net");
    return STATUS_OK;
}

static void make_links(struct cluster *cluster)
{
    cluster->count = cluster->topology->node_count;
    cluster->links = arena_array(cluster->arena, cluster->count, sizeof *cluster->links);
    for (size_t i = 0; i < cluster->count; i++) {
        struct link *link = &cluster->links[i];

        link->cluster = cluster;
        link->node = &cluster->topology->nodes[i];
        link->direct = true;
        error_set(&link->reason, STATUS_UNREACHABLE, "not connected yet");
        link->retry = loop_at(cluster->loop, clock_boot_ns(), dial, link);
    }
    cluster->beat = loop_every(cluster->loop, cluster->options.heartbeat_ms, beat_all, cluster);
}

static enum status open_all(struct cluster *cluster, struct error *err)
{
    const struct topology *topology = cluster->topology;
    struct tls_files files = {.ca = topology->control.ca,
                              .certificate = topology->control.certificate,
                              .key = topology->control.key};

    if (topology->url != NULL) {
        TRY(child_agent_start(cluster->arena, topology->url, cluster->options.run, &cluster->child,
                              err));
        files = cluster->child.files;
    }
    cluster->digest_key = keyed_hash_key(cluster->arena, files.key);
    TRY(open_namespaces(cluster, err));
    TRY(tls_context(TLS_ORCHESTRATOR, &files, &cluster->tls, err));
    TRY(loop_new(&cluster->loop, err));
    make_links(cluster);
    TRY(cluster_resolve(cluster, err));
    return tunnels_open(cluster, err);
}

static void release(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        rpc_free(cluster->links[i].rpc);
        tunnel_close(&cluster->links[i]);
    }
    keeper_end(&cluster->child.keeper);
    loop_free(cluster->loop);
    SSL_CTX_free(cluster->tls);
    if (cluster->network >= 0)
        close(cluster->network);
    if (cluster->own_network >= 0)
        close(cluster->own_network);
    arena_free(cluster->arena);
}

enum status cluster_new(const struct topology *topology, const struct cluster_options *options,
                        struct cluster **ret_cluster, struct error *err)
{
    struct arena *arena = arena_new();
    struct cluster *cluster = arena_alloc(arena, sizeof *cluster);

    cluster->arena = arena;
    cluster->topology = topology;
    cluster->options = *options;
    cluster->options.run = arena_strdup(arena, options->run);
    cluster->network = cluster->own_network = -1;
    if (cluster->options.lease_ms == 0)
        cluster->options.lease_ms = LEASE_MS;
    if (cluster->options.heartbeat_ms == 0)
        cluster->options.heartbeat_ms = HEARTBEAT_MS;
    enum status status = open_all(cluster, err);
    if (status != STATUS_OK) {
        release(cluster);
        return topology->url != NULL
                   ? status
                   : error_context(err, "connecting to topology %s", topology->name);
    }
    *ret_cluster = cluster;
    return STATUS_OK;
}

static bool none_open(void *argument)
{
    const struct cluster *cluster = argument;

    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->links[i].state == LINK_READY)
            return false;
    return true;
}

static void close_done(void *argument, enum status, const json_t *, const struct error *)
{
    struct link *link = argument;

    link->state = LINK_CLOSED;
}

static void close_sessions(struct cluster *cluster)
{
    struct error ignored = {0};

    cluster_shield(cluster);
    if (cluster->options.no_session)
        return;
    for (size_t i = 0; i < cluster->count; i++) {
        json_t *params;

        if (cluster->links[i].state != LINK_READY)
            continue;
        params = JSON_OF(session_close_request, .run = cluster->options.run,
                         .purge = cluster->options.purge);
        link_request(&cluster->links[i], "session.close", params, CLOSE_MS, close_done,
                     &cluster->links[i]);
    }
    /* a session that did not close lapses with its lease */
    if (cluster_wait(cluster, none_open, cluster, deadline_in_ms(CLOSE_MS), &ignored) != STATUS_OK)
        error_clear(&ignored);
}

void cluster_free(struct cluster *cluster)
{
    struct error over = {0};

    if (cluster == NULL)
        return;
    close_sessions(cluster);
    error_set(&over, STATUS_ABORTED, "the connections to the cluster are closed");
    cluster->options.events = (struct cluster_events){0};
    for (size_t i = 0; i < cluster->count; i++)
        link_fail_requests(&cluster->links[i], &over);
    release(cluster);
}

struct loop *cluster_loop(struct cluster *cluster)
{
    return cluster->loop;
}

const char *cluster_run(const struct cluster *cluster)
{
    return cluster->options.run;
}

bool cluster_connected(const struct cluster *cluster, const char *node)
{
    const struct link *link = cluster_link(cluster, node);

    return link != NULL && link->state == LINK_READY;
}

/* ---- waiting for connections ---- */

struct connect_wait {
    const struct cluster *cluster;
    const char *node; /* NULL: all */
    bool unresolved;  /* the name of one did not resolve */
    bool hopeless;    /* one was refused in a way that another attempt will not change */
};

static bool concerns(const struct connect_wait *wait, const struct link *link)
{
    return wait->node == NULL || strcmp(link->node->name, wait->node) == 0;
}

bool link_is_final(enum status code)
{
    return code == STATUS_REFUSED || code == STATUS_PROTOCOL || code == STATUS_CONFLICT ||
           code == STATUS_INVALID;
}

static bool connect_over(void *argument)
{
    struct connect_wait *wait = argument;
    bool all = true, logging_in = false;

    for (size_t i = 0; i < wait->cluster->count; i++) {
        const struct link *link = &wait->cluster->links[i];

        if (!concerns(wait, link) || link->state == LINK_READY)
            continue;
        if (link->unresolved.code != STATUS_OK) { /* waiting will not help, but the others count */
            wait->unresolved = true;
            continue;
        }
        all = false;
        logging_in |= link->in_tunnel || tunnel_is_new(link->tunnel);
        if (link->state == LINK_WAITING && link_is_final(link->reason.code))
            wait->hopeless = true;
    }
    /* `status` and `recover` go on with the nodes that did connect */
    return all || (wait->hopeless && !logging_in);
}

static enum status say_missing(const struct connect_wait *wait, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(sizeof err->message);
    const struct link *first = NULL;

    for (size_t i = 0; i < wait->cluster->count; i++) {
        const struct link *link = &wait->cluster->links[i];

        if (!concerns(wait, link) || link->state == LINK_READY ||
            (wait->hopeless && !link_is_final(link->reason.code)))
            continue; /* those that were only late do not matter beside one that refused */
        buffer_printf(&text, "%s%s at %s:%" PRId64 ": %s", first != NULL ? "; " : "",
                      link->node->name, link->node->address, link->node->agent_port,
                      link->reason.message);
        if (first == NULL || link_is_final(link->reason.code))
            first = link;
    }
    if (first == NULL)
        return error_set(err, STATUS_NOT_FOUND, "unknown node %s", wait->node);
    enum status code = link_is_final(first->reason.code) ? first->reason.code : STATUS_UNREACHABLE;
    error_set(err, code, "no session with %s", buffer_text(&text));
    error_detail(err, "%s", first->tunnel != NULL ? first->reason.detail : "");
    error_hint(err, "%s",
               first->reason.hint[0] != '\0' ? first->reason.hint
                                             : "Check that ordeald is running on the node and that "
                                               "the topology file has its address.");
    return code;
}

/* Has a node connected, or has every first login come to an end? */
static bool logins_over(void *argument)
{
    const struct connect_wait *wait = argument;
    bool logging_in = false;

    for (size_t i = 0; i < wait->cluster->count; i++) {
        if (wait->cluster->links[i].state >= LINK_OPENING)
            return true;
        logging_in |= tunnel_is_new(wait->cluster->links[i].tunnel);
    }
    return !logging_in;
}

enum status cluster_wait_connected(struct cluster *cluster, const char *node, int64_t deadline_ns,
                                   struct error *err)
{
    struct connect_wait wait = {.cluster = cluster, .node = node};

    if (node != NULL && cluster_link(cluster, node) == NULL)
        return error_set(err, STATUS_NOT_FOUND, "unknown node %s", node);
    /* a login through a jump host takes seconds, which says nothing about the agents */
    int64_t began_ns = clock_boot_ns();
    enum status status = cluster_wait(cluster, logins_over, &wait, INT64_MAX, err);
    if (status == STATUS_OK)
        status = cluster_wait(cluster, connect_over, &wait,
                              deadline_ns + (clock_boot_ns() - began_ns), err);
    if (status == STATUS_TIMEOUT && tunnels_awaited_ns(cluster) != 0) {
        error_clear(err);
        status = cluster_wait(cluster, connect_over, &wait, tunnels_awaited_ns(cluster), err);
    }
    if (status != STATUS_ABORTED && node == NULL && cluster->misaddressed.code != STATUS_OK) {
        if (err != NULL)
            *err = cluster->misaddressed;
        return cluster->misaddressed.code;
    }
    if (status == STATUS_TIMEOUT || (status == STATUS_OK && (wait.hopeless || wait.unresolved)))
        return say_missing(&wait, err);
    return status;
}
