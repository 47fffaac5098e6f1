/* SPDX-License-Identifier: MIT */
/*
 * Control connections through SSH. A tunnel is a login that runs the relay of lib/rpc/relay.h; once
 * the relay has reached the agent, the link runs TLS over the stream as over any socket.
 *
 * Under `control.via: auto`, a node whose port does not answer at once may be firewalled, far away
 * or down. Its link tries both ways at the same time and keeps the first that works.
 *
 * `ufw limit ssh` rejects the sixth connection within 30 s, and counts rejected ones, so retries
 * keep the block up. A booting host rejects connections too, but only for seconds. A tunnel
 * therefore pauses once rejections have lasted longer than that. It pauses at once if its first
 * login is rejected by a host that this process has reached before, as between the scenarios of a
 * profile.
 */
#include <errno.h>
#include <poll.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "faults/common/tcp_probe.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/text.h"
#include "lib/base/units.h"
#include "lib/rpc/relay.h"
#include "topologies/cluster/cluster_link.h"
#include "topologies/ssh/ssh.h"

enum {
    PROBE_MS = 250,
    PAUSE_FIRST_MS = 200, /* before the next login; doubled after each failure */
    PAUSE_MAX_MS = 3000,
    PAUSE_REFUSED_MS = 10000, /* tools like fail2ban count refused logins */
    PAUSE_LIMITED_MS = 31000,
    BOOT_REJECTS_MS = 20000,
    PASSPHRASES_MAX = 4, /* each hop may have its own key */
    LINE_SIZE = 512
};

/* Quoted so that csh and fish, as login shells, pass it on unchanged. */
static const char relay_script[] = "cd /; PATH=/opt/ordeal:$PATH:/usr/local/sbin:/usr/sbin; "
                                   "command -v ordeald >/dev/null && exec ordeald --relay \"$0\"; "
                                   "echo; echo " RELAY_MARK "missing";

struct tunnel {
    struct link *link;
    const char *command;
    struct ssh_stream stream;
    bool open;    /* the stream is */
    bool tried;   /* a login has reached the relay or failed */
    bool carried; /* the link has been ready through it, so a refusal is temporary: a boot */
    loop_handle watch, timer;
    int64_t pause_ms;
    int64_t limited_from_ns; /* unbroken rejections then count as a rate limit; 0: there are none */
    int64_t awaited_ns;      /* see tunnels_awaited_ns() */
    int passphrases;         /* logins that were repeated with one */
    char line[LINE_SIZE];
    size_t line_length;
    struct error failure; /* of the last login; STATUS_OK: none */
    char ends[LINE_SIZE]; /* SSH_CONNECTION of the last login that reached the agent */
    bool has_ends;
};

/* Its keys are the destinations that have carried a link of this process. */
static json_t *reached;

/* ---- a login ---- */

static void log_in(void *argument);

static void end_login(struct tunnel *tunnel)
{
    struct loop *loop = tunnel->link->cluster->loop;

    loop_remove(loop, tunnel->watch);
    loop_remove(loop, tunnel->timer);
    tunnel->watch = tunnel->timer = 0;
    if (tunnel->open)
        ssh_close(&tunnel->stream);
    tunnel->open = false;
}

static void set_timer(struct tunnel *tunnel, int64_t ms, void (*call)(void *argument))
{
    struct loop *loop = tunnel->link->cluster->loop;

    loop_remove(loop, tunnel->timer);
    tunnel->timer = loop_at(loop, deadline_in_ms(ms), call, tunnel);
}

static void note_failure(struct tunnel *tunnel, const struct error *reason)
{
    tunnel->tried = true;
    tunnel->limited_from_ns = tunnel->awaited_ns = 0;
    tunnel->failure = *reason;
    error_context(&tunnel->failure, "through SSH");
    if (tunnel->carried || !link_is_final(reason->code))
        tunnel->failure.code = STATUS_UNREACHABLE;
    tunnel_explain(tunnel->link);
}

void tunnel_lost(struct tunnel *tunnel, const struct error *reason)
{
    note_failure(tunnel, reason);
    end_login(tunnel);
    if (tunnel->link->state == LINK_CLOSED)
        return;
    set_timer(tunnel, link_is_final(tunnel->failure.code) ? PAUSE_REFUSED_MS : tunnel->pause_ms,
              log_in);
    tunnel->pause_ms = tunnel->pause_ms * 2 < PAUSE_MAX_MS ? tunnel->pause_ms * 2 : PAUSE_MAX_MS;
}

static void on_login_timeout(void *argument)
{
    struct error error = {0};

    error_set(&error, STATUS_TIMEOUT, "the login did not finish within %d s",
              TUNNEL_LOGIN_MS / 1000);
    error_hint(&error, "Check that the node accepts SSH logins from this host.");
    tunnel_lost(argument, &error);
}

static void log_in_again(void *argument)
{
    struct tunnel *tunnel = argument;

    end_login(tunnel);
    log_in(tunnel);
}

static void relay_waits(struct tunnel *tunnel, const char *why)
{
    struct error error = {0};

    error_set(&error, STATUS_UNREACHABLE, "logged in, but the agent does not answer: %s", why);
    note_failure(tunnel, &error);
    set_timer(tunnel, TUNNEL_LOGIN_MS, log_in_again); /* the node may have gone since */
}

static void relay_is_missing(struct tunnel *tunnel)
{
    struct error error = {0};

    error_set(&error, STATUS_REFUSED, "ordeald is not installed, or this user may not run it");
    error_hint(&error,
               "Run \"ordeal deploy\", or add the directory of ordeald to the user's PATH.");
    tunnel_lost(tunnel, &error);
}

static void relay_connected(struct tunnel *tunnel, const char *ends)
{
    struct loop *loop = tunnel->link->cluster->loop;

    loop_remove(loop, tunnel->watch);
    loop_remove(loop, tunnel->timer);
    tunnel->watch = tunnel->timer = 0;
    tunnel->tried = tunnel->has_ends = true;
    snprintf(tunnel->ends, sizeof tunnel->ends, "%s", ends);
    error_clear(&tunnel->failure);
    link_use_tunnel(tunnel->link, take_fd(&tunnel->stream.fd));
}

static void take_line(struct tunnel *tunnel)
{
    const char *why, *ends;

    tunnel->line[tunnel->line_length] = '\0';
    tunnel->line_length = 0;
    if ((why = text_after(tunnel->line, RELAY_MARK "waiting ")) != NULL)
        relay_waits(tunnel, why);
    else if ((ends = text_after(tunnel->line, RELAY_MARK "connected ")) != NULL)
        relay_connected(tunnel, ends);
    else if (text_after(tunnel->line, RELAY_MARK "missing") != NULL)
        relay_is_missing(tunnel);
}

static void login_rejected(struct tunnel *tunnel, const struct error *reason)
{
    const struct topology_node *node = tunnel->link->node;
    bool sudden = !tunnel->tried && json_object_del(reached, node->ssh) == 0;
    int64_t from_ns =
        tunnel->limited_from_ns != 0 ? tunnel->limited_from_ns : deadline_in_ms(BOOT_REJECTS_MS);

    tunnel_lost(tunnel, reason);
    if (tunnel->link->state == LINK_CLOSED || !(sudden || deadline_passed(from_ns))) {
        tunnel->limited_from_ns = from_ns;
        return;
    }
    fprintf(stderr,
            "ordeal: warning: %s rejects SSH connections; waiting %d s in case that is a rate "
            "limit, such as `ufw limit ssh`\n",
            node->name, PAUSE_LIMITED_MS / 1000);
    set_timer(tunnel, PAUSE_LIMITED_MS, log_in);
    if (sudden)
        tunnel->awaited_ns = deadline_in_ms(PAUSE_LIMITED_MS + TUNNEL_LOGIN_MS);
}

/* A prompt stops the heartbeats, so there is none once a fault may be active. */
static void login_ended(struct tunnel *tunnel)
{
    struct error error = {0};

    if (!tunnel->tried && tunnel->passphrases++ < PASSPHRASES_MAX &&
        ssh_ask_passphrase(&tunnel->stream)) {
        log_in_again(tunnel);
        return;
    }
    ssh_failure(&tunnel->stream, &error);
    if (tunnel->stream.rejected)
        login_rejected(tunnel, &error);
    else
        tunnel_lost(tunnel, &error);
}

/* Nothing follows the relay's last line: in TLS the client speaks first. */
static void on_output(void *argument, short)
{
    struct tunnel *tunnel = argument;
    char chunk[4096];
    ssize_t count = read(tunnel->stream.fd, chunk, sizeof chunk);

    if (count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR))
        login_ended(tunnel);
    for (ssize_t i = 0; i < count && tunnel->watch != 0; i++)
        if (chunk[i] == '\n')
            take_line(tunnel);
        else if (tunnel->line_length + 1 < sizeof tunnel->line)
            tunnel->line[tunnel->line_length++] = chunk[i];
}

static enum status start_inside(struct tunnel *tunnel, struct error *err)
{
    const struct cluster *cluster = tunnel->link->cluster;

    TRY(cluster_enter_network(cluster, err));
    enum status status =
        ssh_start(cluster->ssh, tunnel->link->node->ssh, tunnel->command, &tunnel->stream, err);
    tunnel->open = status == STATUS_OK;
    enum status left = cluster_leave_network(cluster, err);
    return left != STATUS_OK ? left : status;
}

static void log_in(void *argument)
{
    struct tunnel *tunnel = argument;
    struct cluster *cluster = tunnel->link->cluster;
    struct error error = cluster->no_ssh;

    if (error.code != STATUS_OK || start_inside(tunnel, &error) != STATUS_OK) {
        tunnel_lost(tunnel, &error);
        return;
    }
    tunnel->line_length = 0;
    tunnel->watch = loop_watch(cluster->loop, tunnel->stream.fd, POLLIN, on_output, tunnel);
    set_timer(tunnel, TUNNEL_LOGIN_MS, on_login_timeout);
}

/* ---- what the link asks ---- */

void tunnel_ready(struct tunnel *tunnel)
{
    tunnel->carried = true;
    tunnel->pause_ms = PAUSE_FIRST_MS;
    tunnel->awaited_ns = 0;
    if (reached == NULL)
        reached = json_object();
    json_object_set_new(reached, tunnel->link->node->ssh, json_true());
}

int64_t tunnels_awaited_ns(const struct cluster *cluster)
{
    int64_t latest_ns = 0;

    for (const struct link *link = cluster->links; link < cluster->links + cluster->count; link++)
        if (link->tunnel != NULL && link->tunnel->awaited_ns > latest_ns)
            latest_ns = link->tunnel->awaited_ns;
    return latest_ns;
}

void tunnel_close(struct link *link)
{
    if (link->tunnel != NULL)
        end_login(link->tunnel);
    link->tunnel = NULL;
}

bool tunnel_is_new(const struct tunnel *tunnel)
{
    return tunnel != NULL && !tunnel->tried;
}

void tunnel_explain(struct link *link)
{
    const struct error *direct = &link->direct_failure;
    struct error ssh = link->tunnel->failure;

    if (ssh.code == STATUS_OK)
        error_set(&ssh, STATUS_UNREACHABLE, "through SSH: the login has not finished");
    link->reason = ssh;
    if (link->direct && direct->code == STATUS_OK) { /* the direct attempt may still succeed */
        link->reason.code = STATUS_UNREACHABLE;
    } else if (link->direct) {
        error_set(&link->reason, ssh.code, "%s; %s", direct->message, ssh.message);
        error_detail(&link->reason, "%s", ssh.detail);
        error_hint(&link->reason, "%s", ssh.hint);
    }
}

const struct error *cluster_ssh_failure(const struct cluster *cluster, const char *node)
{
    const struct link *link = cluster_link(cluster, node);

    return link != NULL && link->tunnel != NULL && link->state != LINK_READY ? &link->reason : NULL;
}

bool cluster_uses_ssh(const struct cluster *cluster, const char *node)
{
    const struct link *link = cluster_link(cluster, node);

    return link != NULL && link->tunnel != NULL && !link->direct;
}

/* ---- what the agents are told ---- */

/* An IPv6 link-local address has its interface after a "%". */
static const char *next_address(char **rest)
{
    char *word = strsep(rest, " ");

    if (word != NULL)
        word[strcspn(word, "%")] = '\0';
    return word != NULL && tcp_address_family(word) != 0 ? word : NULL;
}

/* SSH_CONNECTION is "CLIENT CLIENT_PORT SERVER SERVER_PORT". What it lacks is left out. */
static json_t *tunnel_json(const struct tunnel *tunnel)
{
    char words[LINE_SIZE], *rest = memcpy(words, tunnel->ends, sizeof words);
    const char *client = next_address(&rest);
    const char *server = strsep(&rest, " ") != NULL ? next_address(&rest) : NULL;
    struct opt_int port = {0};

    port.known = rest != NULL && units_integer(rest, &port.value, NULL) == STATUS_OK;
    return JSON_OF(ssh_tunnel_ends, .node = tunnel->link->node->name, .client = client,
                   .server = server, .port = port);
}

json_t *tunnels_json(const struct cluster *cluster)
{
    json_t *list = json_array();

    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->links[i].tunnel != NULL && cluster->links[i].tunnel->has_ends)
            json_array_append_new(list, tunnel_json(cluster->links[i].tunnel));
    return list;
}

/* ---- which links get one ---- */

static bool same_options(const struct topology_ssh *one, const struct topology_ssh *other)
{
    return text_equals(one->user, other->user) && one->port == other->port &&
           text_equals(one->key, other->key) && text_equals(one->known_hosts, other->known_hosts) &&
           text_equals(one->config, other->config) && text_equals(one->jump, other->jump);
}

static struct topology_ssh copy_options(struct arena *arena, struct topology_ssh options)
{
    const char **texts[] = {&options.user, &options.key, &options.known_hosts, &options.config,
                            &options.jump};

    for (size_t i = 0; i < countof(texts); i++)
        if (*texts[i] != NULL)
            *texts[i] = arena_strdup(arena, *texts[i]);
    return options;
}

/* Kept for the process: a profile opens a cluster for each run, and asks for a passphrase once. */
static enum status shared_client(const struct topology_ssh *options, struct ssh_client **ret_client,
                                 struct error *err)
{
    static struct arena *arena;
    static struct topology_ssh kept;
    static struct ssh_client *client;
    enum status status = STATUS_OK;

    if (client == NULL || !same_options(&kept, options)) {
        arena = arena != NULL ? arena : arena_new();
        client = NULL;
        kept = copy_options(arena, *options);
        status = ssh_client_new(arena, &kept, &client, err);
    }
    *ret_client = client;
    return status;
}

static void add_tunnel(struct link *link)
{
    struct cluster *cluster = link->cluster;
    struct tunnel *tunnel = arena_alloc(cluster->arena, sizeof *tunnel);

    /* reported for each node that needs SSH: the others must still get an emergency stop */
    if (cluster->ssh == NULL && cluster->no_ssh.code == STATUS_OK &&
        shared_client(&cluster->topology->ssh, &cluster->ssh, &cluster->no_ssh) != STATUS_OK)
        cluster->no_ssh.code = STATUS_INVALID;
    tunnel->link = link;
    tunnel->pause_ms = PAUSE_FIRST_MS;
    const char *agent = arena_printf(cluster->arena, "[%s]:%d", link->resolved->address,
                                     (int) link->node->agent_port);
    const char *const words[] = {"exec", "sh", "-c", relay_script, agent, NULL};
    tunnel->command = quote_shell_words(cluster->arena, words);
    link->tunnel = tunnel;
    set_timer(tunnel, 0, log_in);
    tunnel_explain(link);
}

bool cluster_is_via(const struct cluster *cluster, const char *word)
{
    return text_equals(cluster->topology->control.via, word);
}

/* If probing fails, as for IPv6 on a host without it, no port counts as open. */
static enum status probe_ports(const struct cluster *cluster, struct tcp_probe *probes,
                               size_t count, struct error *err)
{
    TRY(cluster_enter_network(cluster, err));
    if (tcp_probe_all(probes, count, PROBE_MS, NULL) != STATUS_OK)
        memset(probes, 0, count * sizeof *probes);
    return cluster_leave_network(cluster, err);
}

enum status tunnels_open(struct cluster *cluster, struct error *err)
{
    bool always = cluster_is_via(cluster, "ssh");
    struct tcp_probe *probes = arena_array(cluster->arena, cluster->count + 1, sizeof *probes);
    size_t count = 0;

    if (!always && (!cluster->topology->ssh.given || cluster_is_via(cluster, "direct")))
        return STATUS_OK;
    for (const struct link *link = cluster->links; link < cluster->links + cluster->count; link++)
        if (link->unresolved.code == STATUS_OK)
            probes[count++] = (struct tcp_probe){.address = link->resolved->address,
                                                 .port = (int) link->node->agent_port};
    enum status status = always ? STATUS_OK : probe_ports(cluster, probes, count, err);
    for (size_t i = 0; status == STATUS_OK && i < cluster->count; i++) {
        struct link *link = &cluster->links[i];

        if (link->unresolved.code != STATUS_OK || (probes++)->outcome == TCP_CONNECTED)
            continue;
        if (always)
            link_stop_dialling(link);
        add_tunnel(link);
    }
    return status;
}
