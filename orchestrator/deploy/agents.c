/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/agents.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/os/host_lookup.h"
#include "lib/rpc/rpc.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/deploy/certificates.h"
#include "topologies/cluster/cluster.h"

static const char deploy_unit_template[] = {
#embed "../../packaging/ordeald.service"
    , 0};

enum { CONFIRM_MS = 20000, MIB = 1024 * 1024 };

#define ORDEALD SITE_PROGRAMS "/ordeald"
#define CA SITE_CONFIG "/agent/ca.crt"
#define CERTIFICATE SITE_CONFIG "/agent/agent.crt"
#define KEY SITE_CONFIG "/agent/agent.key"

/* Debian maps a host's own name to 127.0.1.1, where nobody else could reach the agent. */
static const char *listen_address(struct arena *arena, const struct topology_node *node,
                                  const struct inspection *inspection)
{
    enum { LOOKUP_MS = 6000 };
    const char *there = inspection_fact(arena, inspection, "address", NULL);
    struct host_lookup here = {.host = node->address};

    if (host_is_numeric(node->address) || (there != NULL && !host_is_loopback(there)))
        return node->address;
    host_lookup_all(arena, &here, 1, deadline_in_ms(LOOKUP_MS));
    return here.count > 0 ? here.addresses[0] : node->address;
}

/* The topology's loader admits no character in a name or an address that would need quoting. */
static const char *options_file(struct arena *arena, const struct topology_node *node,
                                const struct inspection *inspection)
{
    const char *address = listen_address(arena, node, inspection);

    if (strchr(address, ':') != NULL)
        address = arena_printf(arena, "[%s]", address);
    return arena_printf(arena,
                        "# Written by `ordeal deploy`, which replaces this file.\n"
                        "ORDEALD_OPTIONS=\"--node %s --listen=%s:%" PRId64 " --ca " CA
                        " --certificate " CERTIFICATE " --key " KEY " --state " SITE_STATE "\"\n",
                        node->name, address, node->agent_port);
}

enum status agent_files(const struct site *site, const struct topology_node *node,
                        const struct inspection *inspection, const struct bundle *bundle,
                        struct payloads *ret_files, struct error *err)
{
    struct arena *arena = site->arena;
    struct tls_files tls = certificates_of_node(arena, site->topology, node);
    const char *options = options_file(arena, node, inspection);
    struct payloads files = bundle->files; /* adding to it makes a copy */

    payloads_add(arena, &files, SITE_CONFIG "/ordeald.conf", "644", options, strlen(options));
    if (pki_matches(&tls)) {
        TRY(payloads_add_file(arena, &files, CA, "644", tls.ca, err));
        TRY(payloads_add_file(arena, &files, CERTIFICATE, "644", tls.certificate, err));
        TRY(payloads_add_file(arena, &files, KEY, "600", tls.key, err));
    }
    *ret_files = files;
    return STATUS_OK;
}

int64_t agent_bytes_missing(struct arena *arena, const struct inspection *inspection,
                            const struct payloads *files)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < files->count; i++)
        if (!inspection_has_file(arena, inspection, &files->items[i]))
            bytes += (int64_t) files->items[i].size;
    return bytes;
}

bool agent_has_other_ca(const struct site *site, const struct inspection *inspection)
{
    struct payloads own = {0};

    return strstr(inspection->facts, "  " CA "\n") != NULL &&
           (payloads_add_file(site->arena, &own, CA, "644", site->topology->control.ca, NULL) !=
                STATUS_OK ||
            agent_bytes_missing(site->arena, inspection, &own) > 0);
}

static const char **installation_words(const struct site *site, size_t index)
{
    const struct topology_node *node = site->hosts[index].node;
    const char **words = arena_array(site->arena, node->volume_count + 4, sizeof *words);

    words[0] = "install";
    words[1] = ORDEALD;
    words[2] = (node->roles & ROLE_DATABASE) != 0 ? site->topology->database.data : "";
    for (size_t i = 0; i < node->volume_count; i++)
        words[3 + i] = node->volumes[i].path;
    return words;
}

static const char *digest_of(const struct site *site, size_t index, const struct payloads *files)
{
    struct arena *arena = site->arena;
    const char *all = deploy_unit_template;

    for (const char **word = installation_words(site, index); *word != NULL; word++)
        all = arena_printf(arena, "%s\n%s", all, *word);
    for (size_t i = 0; i < files->count; i++)
        all = arena_printf(arena, "%s%s", payload_sha256(arena, all, strlen(all)),
                           files->items[i].sha256);
    return payload_sha256(arena, all, strlen(all));
}

bool agent_is_current(const struct site *site, size_t index, const struct inspection *inspection,
                      const struct payloads *files)
{
    const char *started = inspection_fact(site->arena, inspection, "started", "");

    return inspection->running && agent_bytes_missing(site->arena, inspection, files) == 0 &&
           strcmp(started, digest_of(site, index, files)) == 0;
}

/* ---- copying ---- */

/* A terminal gets one line that is rewritten, and a pipe one line at the start. */
static void show_progress(int64_t done, int64_t total, bool first, bool last)
{
    if (total > 0 && isatty(STDERR_FILENO))
        fprintf(terminal_unfiltered(stderr), "\rcopying %.1f MiB: %d %%%s", (double) total / MIB,
                (int) (100 * done / total), last ? "\n" : "");
    else if (total > 0 && first)
        fprintf(stderr, "copying %.1f MiB\n", (double) total / MIB);
}

/* Every host has the same paths in the same order. Returns the bytes that were sent. */
static int64_t copy_one(struct site *site, const struct inspection *inspections,
                        const struct payloads *files, size_t index)
{
    struct remote_command *commands = site_commands(site);
    int64_t bytes = 0;

    for (size_t i = 0; i < site->count; i++) {
        const struct payload *file = &files[i].items[index];

        if (inspection_has_file(site->arena, &inspections[i], file))
            continue;
        commands[i] = NODE_COMMAND(site->arena, "put", file->path, file->mode, file->sha256);
        commands[i].input = file->data;
        commands[i].input_size = file->size;
        bytes += (int64_t) file->size;
    }
    site_run(site, commands,
             arena_printf(site->arena, "could not write %s", files[0].items[index].path));
    return bytes;
}

static struct remote_command activation(struct arena *arena, const struct payloads *files)
{
    const char **words = arena_array(arena, files->count + 2, sizeof *words);

    words[0] = "activate";
    for (size_t i = 0; i < files->count; i++)
        words[i + 1] = files->items[i].path;
    return node_command(arena, words);
}

/* An old agent is stopped first: it starts its helpers by their paths. */
static void activate(struct site *site, const struct inspection *inspections,
                     const struct payloads *files)
{
    struct remote_command *stops = site_commands(site), *moves = site_commands(site);

    for (size_t i = 0; i < site->count; i++) {
        if (agent_is_current(site, i, &inspections[i], &files[i]))
            continue;
        if (inspections[i].running)
            stops[i] = SERVICE_COMMAND(site->arena, "stop");
        moves[i] = activation(site->arena, &files[i]);
    }
    site_run(site, stops, "could not stop the old agent");
    site_run(site, moves, "could not install the agent");
}

void agents_copy(struct site *site, const struct inspection *inspections,
                 const struct payloads *files)
{
    struct remote_command *commands = site_commands(site);
    int64_t done = 0, total = 0;

    for (size_t i = 0; i < site->count; i++) {
        if (agent_is_current(site, i, &inspections[i], &files[i]))
            continue;
        commands[i] = NODE_COMMAND(site->arena, "prepare");
        total += agent_bytes_missing(site->arena, &inspections[i], &files[i]);
    }
    show_progress(0, total, true, false);
    site_run(site, commands, "could not create the agent's directories");
    for (size_t i = 0; i < files[0].count; i++) {
        done += copy_one(site, inspections, files, i);
        show_progress(done, total, false, i + 1 == files[0].count);
    }
    activate(site, inspections, files);
}

/* ---- starting ---- */

static const char *unit_text(struct arena *arena)
{
    static const char mark[] = "@ORDEALD@";
    const char *text = deploy_unit_template, *at;

    while ((at = strstr(text, mark)) != NULL)
        text = arena_printf(arena, "%.*s" ORDEALD "%s", (int) (at - text), text, at + strlen(mark));
    return text;
}

static struct remote_command installation(const struct site *site, size_t index)
{
    struct remote_command command = service_command(site->arena, installation_words(site, index));

    command.input = unit_text(site->arena);
    command.input_size = strlen(command.input);
    return command;
}

void agents_start(struct site *site, const struct inspection *inspections,
                  const struct payloads *files)
{
    struct remote_command *installs = site_commands(site), *starts = site_commands(site),
                          *records = site_commands(site);

    for (size_t i = 0; i < site->count; i++) {
        if (agent_is_current(site, i, &inspections[i], &files[i]))
            continue;
        if (site_host_ok(&site->hosts[i]))
            fprintf(stderr, "starting the agent on %s\n", site->hosts[i].node->name);
        installs[i] = installation(site, i);
        starts[i] = SERVICE_COMMAND(site->arena, "restart");
        records[i] = NODE_COMMAND(site->arena, "started", digest_of(site, i, &files[i]));
    }
    site_run(site, installs, "could not install the agent's service");
    site_run(site, starts, "could not start the agent");
    site_run(site, records, "could not record the agent's version");
}

enum status agents_confirm(struct site *site, const struct hello_policy **policies,
                           struct error *err)
{
    const struct cluster_options options = {.run = "deploy", .no_session = true};
    struct cluster *cluster;

    TRY(cluster_new(site->topology, &options, &cluster, err));
    int64_t deadline_ns = deadline_in_ms(CONFIRM_MS);
    for (size_t i = 0; i < site->count; i++) {
        struct site_host *host = &site->hosts[i];
        const struct hello_reply *hello;

        if (site_host_ok(host) && cluster_wait_connected(cluster, host->node->name, deadline_ns,
                                                         &host->error) != STATUS_OK)
            error_context(&host->error, "the agent is running, but cannot be reached");
        if (site_host_ok(host) &&
            CLUSTER_CALL(site->arena, cluster, host->node->name, hello, CONFIRM_MS, &hello,
                         &host->error, .protocol = RPC_PROTOCOL) == STATUS_OK)
            policies[i] = hello->policy;
    }
    enum status status = cluster_check_releases(cluster, err);
    if (status != STATUS_OK)
        error_hint(err, "Give --agent a directory that this release has saved.");
    cluster_free(cluster);
    return status;
}

static const char *api_problem(struct arena *arena, struct cluster *cluster, const char *node,
                               const char *path, int64_t deadline_ns)
{
    enum { HTTP_UNAUTHORIZED = 401, HTTP_FORBIDDEN = 403 };
    struct error error = {0};
    const struct ha_request_reply *reply;

    if (cluster_wait_connected(cluster, node, deadline_ns, &error) != STATUS_OK ||
        CLUSTER_CALL(arena, cluster, node, ha_request, CONFIRM_MS, &reply, &error, .path = path) !=
            STATUS_OK)
        return arena_strdup(arena, error.message);
    if (reply->status != HTTP_UNAUTHORIZED && reply->status != HTTP_FORBIDDEN &&
        values_is_object(values_in(reply->source, "body")))
        return NULL;
    return arena_printf(arena, "GET %s returned HTTP status %" PRId64 " and no member's state",
                        path, reply->status);
}

const char **agents_api_problems(const struct site *site, const char *path, const bool *asked)
{
    const char **problems = arena_array(site->arena, site->count, sizeof *problems);
    struct cluster *cluster = NULL;
    struct error error = {0};
    enum status status =
        cluster_new(site->topology, &(struct cluster_options){.run = "deploy"}, &cluster, &error);
    int64_t deadline_ns = deadline_in_ms(CONFIRM_MS);

    for (size_t i = 0; i < site->count; i++)
        if (asked[i] && (site->hosts[i].node->roles & ROLE_DATABASE) != 0)
            problems[i] = status == STATUS_OK
                              ? api_problem(site->arena, cluster, site->hosts[i].node->name, path,
                                            deadline_ns)
                              : arena_strdup(site->arena, error.message);
    cluster_free(cluster);
    return problems;
}
