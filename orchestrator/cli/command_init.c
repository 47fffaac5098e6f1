/* SPDX-License-Identifier: MIT */
/* `ordeal init`: writes or updates the topology of a running cluster. */
#include <errno.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/data/wrap.h"
#include "lib/os/host_lookup.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/next.h"
#include "orchestrator/deploy/site.h"
#include "orchestrator/discovery/describe/describe.h"
#include "orchestrator/discovery/describe/update.h"
#include "orchestrator/discovery/survey.h"
#include "topologies/topology_names.h"

enum { WIDTH = 100, REPORT_MAX = 1024 * 1024 };

struct init {
    struct arena *arena;
    const struct invocation *invocation;
    const char *folder, *file;
    const struct topology *old; /* with --update: what the file has */
    struct survey_request request;
    struct found_cluster cluster;
    struct description description;
    struct topology *topology;
};

/* ---- the command line ---- */

static struct texts repeated(const struct init *init, const char *option)
{
    struct texts values = {0};
    const char *value;

    while ((value = invocation_repeated(init->invocation, option, values.count)) != NULL)
        LIST_ADD(init->arena, values, value);
    return values;
}

/* With --update, the file says how to reach the cluster, unless the command line does. */
static enum status read_old(struct init *init, struct error *err)
{
    struct topology *old = NULL;

    if (!invocation_flag(init->invocation, "update"))
        return STATUS_OK;
    TRY(files_topology_named(init->arena, init->file, &old, err));
    init->old = old;
    init->request.port = old->database.port;
    init->cluster.ssh = old->ssh;
    init->cluster.endpoint_host = old->endpoint.address;
    init->cluster.endpoint_port = old->endpoint.port;
    return STATUS_OK;
}

static void add_old_logins(struct init *init, enum topology_role role, struct texts *logins)
{
    for (size_t i = 0; init->old != NULL && i < init->old->node_count; i++) {
        const struct topology_node *node = &init->old->nodes[i];
        bool is_excluded = texts_has(init->request.excluded, node->name) ||
                           texts_has(init->request.excluded, node->address);

        if ((node->roles & role) != 0 && (role == ROLE_CLIENT || !is_excluded))
            texts_include(init->arena, logins, node->ssh);
    }
}

static enum status read_hosts(struct init *init, struct error *err)
{
    const struct texts clients = repeated(init, "client");

    init->request.excluded = repeated(init, "exclude");
    for (size_t i = 0; i < invocation_count(init->invocation); i++)
        LIST_ADD(init->arena, init->request.members, invocation_argument(init->invocation, i));
    if (init->request.members.count == 0)
        add_old_logins(init, ROLE_DATABASE, &init->request.members);
    if (init->request.members.count == 0) {
        error_set(err, STATUS_USAGE, "no member of the cluster was given");
        error_hint(err, "Usage: ordeal init [USER@]HOST... --client [USER@]HOST");
        return STATUS_USAGE;
    }
    add_old_logins(init, ROLE_CLIENT, &init->request.clients);
    for (size_t i = 0; i < clients.count; i++)
        LIST_ADD(init->arena, init->request.clients, clients.items[i]);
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

static enum status name_file(struct init *init, struct error *err)
{
    const char *given = invocation_option(init->invocation, "output");
    const char *named = invocation_option(init->invocation, "topology");
    bool update = invocation_flag(init->invocation, "update");

    if (update && invocation_flag(init->invocation, "force"))
        return error_set(err, STATUS_USAGE, "--update keeps the file and --force replaces it");
    if (named != NULL && (!update || given != NULL))
        return error_set(err, STATUS_USAGE, "--topology needs --update, and replaces --output");
    if (given != NULL && given[0] == '\0')
        return error_set(err, STATUS_USAGE, "--output is empty");
    init->folder = given != NULL ? given : ".";
    init->file = arena_printf(init->arena, "%s%stopology.yaml", given != NULL ? given : "",
                              given == NULL || given[strlen(given) - 1] == '/' ? "" : "/");
    if (named != NULL)
        init->file = named;
    if (!update || access(init->file, F_OK) == 0)
        return STATUS_OK;
    error_set(err, STATUS_NOT_FOUND, "there is no %s to update", init->file);
    error_hint(err, "Name the file with -t, or write one without --update.");
    return STATUS_NOT_FOUND;
}

static enum status check_output(struct init *init, struct error *err)
{
    struct stat info;

    if (lstat(init->file, &info) != 0)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not use %s", init->file);
    if (init->old != NULL || invocation_flag(init->invocation, "force"))
        return STATUS_OK;
    error_set(err, STATUS_EXISTS, "%s already exists", init->file);
    error_hint(err, "Add what is new with --update, choose another directory with -o, or replace "
                    "the file with --force.");
    return STATUS_EXISTS;
}

static enum status survey(struct init *init, struct error *err)
{
    enum status status = survey_collect(init->arena, &init->request, &init->cluster, err);

    if ((status == STATUS_UNREACHABLE || status == STATUS_NOT_FOUND) && init->old != NULL &&
        err->detail[0] == '\0')
        error_detail(err, "If a node of %s has left the cluster, remove it from the file first.",
                     init->file);
    return status;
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

static enum status describe(struct init *init, struct error *)
{
    struct topology_ssh *ssh = &init->cluster.ssh;

    ssh->key = portable_path(init, ssh->key);
    ssh->known_hosts = portable_path(init, ssh->known_hosts);
    ssh->config = portable_path(init, ssh->config);
    init->description = describe_cluster(init->arena, &init->cluster);
    return STATUS_OK;
}

static const char *candidate_of(const struct init *init)
{
    return arena_printf(init->arena, "%s.new", init->file);
}

/* The file gets its name only once it has loaded, so a failure never replaces a good one. */
static enum status write_candidate(struct init *init, struct error *err)
{
    const char *candidate = candidate_of(init);

    TRY(json_write_public_text(candidate, init->description.text, err));
    if (files_topology_named(init->arena, path_resolved(init->arena, candidate), &init->topology,
                             err) == STATUS_OK)
        return STATUS_OK;
    error_hint(err,
               "The cluster has values that a topology cannot hold. Correct the file, and %s %s.",
               init->old != NULL ? "copy what is new to" : "rename it to", init->file);
    return err->code;
}

/* ---- the summary ---- */

static void summarize_node(struct arena *arena, struct buffer *text,
                           const struct topology_node *node, int name_width)
{
    const json_t *names = json_own(arena, topology_role_names(node->roles));
    struct texts roles = {0};

    for (size_t i = 0; i < json_array_size(names); i++)
        LIST_ADD(arena, roles, json_string_value(json_array_get(names, i)));
    buffer_printf(text, "  %-*s  %-15s  %s\n", name_width, node->name, node->address,
                  texts_join(arena, roles, ", "));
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

static void summarize_list(struct buffer *text, const char *title, const struct texts *list)
{
    if (list->count > 0)
        buffer_printf(text, "\n%s:\n", title);
    for (size_t i = 0; i < list->count; i++) {
        buffer_puts(text, "  ");
        wrap_text(text, list->items[i], 4, terminal_width(STDOUT_FILENO, WIDTH));
    }
}

static enum status create_file(struct init *init, struct buffer *text, struct error *err)
{
    if (rename(candidate_of(init), init->file) != 0)
        return error_system(err, "could not write %s", init->file);
    summarize_cluster(init, text);
    summarize_list(text, "Guesses, marked `# guess:` in the file", &init->description.guesses);
    next_with_topology("", "deploy", init->file);
    return STATUS_OK;
}

static enum status update_file(struct init *init, struct buffer *text, struct error *err)
{
    struct update_result result;

    TRY(update_topology(init->arena, init->file, candidate_of(init), &init->description, &result,
                        err));
    unlink(candidate_of(init));
    buffer_printf(text, "%s %s\n", result.added.count > 0 ? "Updated" : "Nothing to add to",
                  init->file);
    summarize_list(text, "Added", &result.added);
    summarize_list(text, "Not changed; edit the file where it is out of date", &result.differences);
    summarize_list(text, "Guesses", &result.guesses);
    if (result.added.count > 0)
        next_with_topology("", "deploy", init->file);
    return STATUS_OK;
}

static enum status finish(struct init *init, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_MAX);

    TRY((init->old != NULL ? update_file : create_file)(init, &text, err));
    fputs(buffer_text(&text), stdout);
    return STATUS_OK;
}

static int run(const struct invocation *invocation)
{
    static enum status (*const steps[])(struct init *, struct error *) = {
        name_file, read_old,    read_hosts, read_endpoint,   read_ssh, check_output,
        survey,    make_folder, describe,   write_candidate, finish};
    OWNED_ARENA struct arena *arena = arena_new();
    struct init init = {.arena = arena,
                        .invocation = invocation,
                        .request.progress = stderr,
                        .cluster.site = {SITE_PROGRAMS, SITE_CONFIG, SITE_STATE}};
    struct error err = {0};

    for (size_t i = 0; i < countof(steps); i++)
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
    {.name = "update", .help = "add new nodes and a new archive to an existing topology"},
    {.name = "topology",
     .letter = 't',
     .value = "FILE",
     .help = "file for --update (default: DIR/topology.yaml)"},
    {.name = "force", .help = "replace an existing topology.yaml"},
    SSH_OPTIONS,
    {.name = NULL},
};

const struct command command_init = {
    .name = "init",
    .is_main = true,
    .arguments = "[[USER@]HOST...]",
    .minimum = 0,
    .maximum = -1,
    .summary = "inspect a running cluster over SSH and write or update its topology",
    .text =
        "Logs in to HOST, which may be any member of the cluster, finds the other members, and "
        "writes DIR/topology.yaml. It needs sudo or root, and changes nothing on the hosts. "
        "Values that it had to guess are listed, and marked `# guess:` in the file.\n\n"
        "The first HOST's user also applies to hosts that name none. Name further members only "
        "if their SSH names cannot be derived from the cluster's names and addresses.\n\n"
        "With --update, the hosts and options default to those in the file. New nodes and a new "
        "archive are added, and other differences are listed. Your values and comments stay.",
    .options = options,
    .run = run,
};
