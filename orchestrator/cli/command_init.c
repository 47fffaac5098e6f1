/* SPDX-License-Identifier: MIT */
/* `ordeal init`: writes the topology of a running cluster. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "lib/os/host_lookup.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/next.h"
#include "orchestrator/deploy/site.h"
#include "orchestrator/discovery/describe/describe.h"
#include "orchestrator/discovery/survey.h"
#include "topologies/topology_names.h"

enum { WIDTH = 100, REPORT_MAX = 1024 * 1024 };

struct init {
    struct arena *arena;
    const struct invocation *invocation;
    const char *folder, *file;
    struct survey_request request;
    struct found_cluster cluster;
    struct description description;
    struct topology *topology;
};

/* ---- the command line ---- */

static struct text_list repeated(const struct init *init, const char *option)
{
    struct text_list values = {0};
    const char *value;

    while ((value = invocation_repeated(init->invocation, option, values.count)) != NULL)
        text_list_append(init->arena, &values, value);
    return values;
}

static enum status read_hosts(struct init *init, struct error *err)
{
    for (size_t i = 0; i < invocation_count(init->invocation); i++)
        text_list_append(init->arena, &init->request.members,
                         invocation_argument(init->invocation, i));
    init->request.clients = repeated(init, "client");
    init->request.excluded = repeated(init, "exclude");
    if (init->request.clients.count > 0)
        return files_number(init->invocation, "port", 1, UINT16_MAX, &init->request.port, err);
    error_set(err, STATUS_USAGE, "no client host was given");
    error_hint(err,
               "Name a host outside the cluster with --client. It runs the workload and records "
               "each acknowledged commit, so it must stay up while database hosts fail.");
    return STATUS_USAGE;
}

static enum status read_endpoint(struct init *init, struct error *err)
{
    const char *text = invocation_option(init->invocation, "endpoint");

    if (text == NULL)
        return STATUS_OK;
    struct ssh_destination target = found_target_read(init->arena, text);
    init->cluster.endpoint_host = target.host;
    init->cluster.endpoint_port = target.port;
    if (target.user == NULL && target.port != 0 &&
        (host_is_numeric(target.host) || topology_is_host_name(target.host)))
        return STATUS_OK;
    /* the value is not repeated: it could be a URI with a password */
    error_set(err, STATUS_USAGE, "--endpoint is not of the form HOST:PORT");
    error_hint(err, "For example: --endpoint db.example.com:5000, or [2001:db8::1]:5000.");
    return STATUS_USAGE;
}

static enum status read_ssh(struct init *init, struct error *err)
{
    return files_ssh_options(init->invocation, &init->cluster.ssh, err);
}

/* ---- the file ---- */

static enum status check_output(struct init *init, struct error *err)
{
    const char *given = invocation_option(init->invocation, "output");
    struct stat info;

    if (given != NULL && given[0] == '\0')
        return error_set(err, STATUS_USAGE, "--output is empty");
    init->folder = given != NULL ? given : ".";
    init->file = arena_printf(init->arena, "%s%stopology.yaml", given != NULL ? given : "",
                              given == NULL || given[strlen(given) - 1] == '/' ? "" : "/");
    if (lstat(init->file, &info) != 0)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not use %s", init->file);
    if (invocation_flag(init->invocation, "force"))
        return STATUS_OK;
    error_set(err, STATUS_EXISTS, "%s already exists", init->file);
    error_hint(err, "Choose another directory with -o, or replace the file with --force.");
    return STATUS_EXISTS;
}

static enum status survey(struct init *init, struct error *err)
{
    return survey_collect(init->arena, &init->request, &init->cluster, err);
}

static enum status make_folder(struct init *init, struct error *err)
{
    const char *folder = init->folder;

    for (size_t end = 1; end <= strlen(folder); end++)
        if ((folder[end] == '/' || folder[end] == '\0') &&
            mkdir(arena_strndup(init->arena, folder, end), 0777) != 0 && errno != EEXIST)
            return error_system(err, "could not create the directory %s", folder);
    return STATUS_OK;
}

/* Relative to the topology or to the home directory if possible, so that the file can be shared. */
static const char *portable_path(const struct init *init, const char *path)
{
    const char *folder = path_resolved(init->arena, init->folder), *home = getenv("HOME");

    if (path == NULL)
        return NULL;
    if (strlen(folder) > 1 && path_is_within(path, folder))
        return path + strlen(folder) + strspn(path + strlen(folder), "/");
    if (home != NULL && strlen(home) > 1 && path_is_within(path, home) && path[strlen(home)] == '/')
        return arena_printf(init->arena, "~%s", path + strlen(home));
    return path;
}

static enum status describe(struct init *init, struct error *err)
{
    struct topology_ssh *ssh = &init->cluster.ssh;

    (void) err;
    ssh->key = portable_path(init, ssh->key);
    ssh->known_hosts = portable_path(init, ssh->known_hosts);
    ssh->config = portable_path(init, ssh->config);
    init->description = describe_cluster(init->arena, &init->cluster);
    return STATUS_OK;
}

/* The file gets its name only once it has loaded, so a failure never replaces a good one. */
static enum status write_file(struct init *init, struct error *err)
{
    const char *candidate = arena_printf(init->arena, "%s.new", init->file);

    if (json_write_text(candidate, init->description.text, err) != STATUS_OK)
        return err->code;
    if (files_topology_named(init->arena, path_resolved(init->arena, candidate), &init->topology,
                             err) != STATUS_OK) {
        error_hint(err,
                   "The cluster has values that a topology cannot hold. Correct the file, and "
                   "rename it to %s.",
                   init->file);
        return err->code;
    }
    if (rename(candidate, init->file) != 0)
        return error_system(err, "could not write %s", init->file);
    return STATUS_OK;
}

/* ---- the summary ---- */

static void summarize_node(struct arena *arena, struct buffer *text,
                           const struct topology_node *node, int name_width)
{
    const json_t *names = json_own(arena, topology_role_names(node->roles));
    struct text_list roles = {0};

    for (size_t i = 0; i < json_array_size(names); i++)
        text_list_append(arena, &roles, json_string_value(json_array_get(names, i)));
    buffer_printf(text, "  %-*s  %-15s  %s\n", name_width, node->name, node->address,
                  text_list_join(arena, &roles, ", "));
}

static void summarize_cluster(const struct init *init, struct buffer *text)
{
    const struct topology *topology = init->topology;
    size_t name_width = 0;

    buffer_printf(text, "Wrote %s: PostgreSQL %" PRId64 ", HA manager %s, archive %s\n", init->file,
                  topology->database.version, topology->ha.manager,
                  topology->archive.tool != NULL ? topology->archive.tool
                  : topology->archive.list_only  ? "only listed"
                                                 : "none");
    for (size_t i = 0; i < topology->node_count; i++)
        if (strlen(topology->nodes[i].name) > name_width)
            name_width = strlen(topology->nodes[i].name);
    for (size_t i = 0; i < topology->node_count; i++)
        summarize_node(init->arena, text, &topology->nodes[i], (int) name_width);
    buffer_printf(text, "Promise: durability %s, failover within %" PRId64 " s\n",
                  topology->promise.durability, topology->promise.failover_ms / 1000);
}

static enum status summarize(struct init *init, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_MAX);
    const struct text_list *guesses = &init->description.guesses;

    (void) err;
    summarize_cluster(init, &text);
    buffer_puts(&text, "\nGuesses, marked `# guess:` in the file:\n");
    for (size_t i = 0; i < guesses->count; i++) {
        buffer_puts(&text, "  ");
        wrap_text(&text, guesses->items[i], 4, terminal_width(STDOUT_FILENO, WIDTH));
    }
    fputs(buffer_text(&text), stdout);
    next_with_topology("", "deploy", init->file);
    return STATUS_OK;
}

static int run(const struct invocation *invocation)
{
    static enum status (*const steps[])(struct init *, struct error *) = {
        read_hosts,  read_endpoint, read_ssh,   check_output, survey,
        make_folder, describe,      write_file, summarize};
    OWNED_ARENA struct arena *arena = arena_new();
    struct init init = {.arena = arena,
                        .invocation = invocation,
                        .request.progress = stderr,
                        .cluster.site = {SITE_PROGRAMS, SITE_CONFIG, SITE_STATE}};
    struct error err = {0};

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        if (steps[i](&init, &err) != STATUS_OK)
            return command_fail(&err);
    return EXIT_PASS;
}

static const struct command_option options[] = {
    {.name = "client",
     .value = "[USER@]HOST",
     .help = "host outside the cluster that runs the workload; may be repeated"},
    {.name = "endpoint",
     .value = "HOST:PORT",
     .help = "proxy, virtual IP or DNS name of the primary (default: all members)"},
    {.name = "output",
     .letter = 'o',
     .value = "DIR",
     .help = "directory for topology.yaml (default: the current one)"},
    {.name = "port",
     .value = "N",
     .help = "port of PostgreSQL, if several servers run on the host"},
    {.name = "exclude",
     .value = "MEMBER",
     .help = "leave out the member with this name or address; may be repeated"},
    {.name = "force", .help = "replace an existing topology.yaml"},
    SSH_OPTIONS,
    {.name = NULL},
};

const struct command command_init = {
    .name = "init",
    .arguments = "[USER@]HOST...",
    .minimum = 1,
    .maximum = -1,
    .summary = "inspect a running cluster over SSH and write its topology",
    .text = "Logs in to HOST, which may be any member of the cluster, finds the other members, and "
            "writes DIR/topology.yaml. It needs sudo or root, and changes nothing on the hosts. "
            "Values that it had to guess are listed, and marked `# guess:` in the file.\n\n"
            "The first HOST's user also applies to hosts that name none. Name further members only "
            "if their SSH names cannot be derived from the cluster's names and addresses.",
    .options = options,
    .run = run,
};
