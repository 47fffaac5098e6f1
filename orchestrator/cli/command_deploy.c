/* SPDX-License-Identifier: MIT */
/* `ordeal deploy` and `ordeal undeploy`. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/next.h"
#include "orchestrator/deploy/bundle.h"
#include "orchestrator/deploy/deploy.h"

static enum status load(struct arena *arena, const struct invocation *invocation,
                        struct topology **ret_topology, struct error *err)
{
    if (invocation_option(invocation, "topology") == NULL) {
        error_set(err, STATUS_USAGE, "no topology file is given");
        error_hint(err, "Name it with -t; `ordeal init` writes one.");
        return STATUS_USAGE;
    }
    enum status status = files_topology(arena, invocation, ret_topology, err);
    if (status == STATUS_OK && strcmp((*ret_topology)->kind, "lab") == 0)
        return error_set(err, STATUS_REFUSED, "%s is a lab, which has its own agents",
                         (*ret_topology)->name);
    return status == STATUS_OK ? files_ssh_options(invocation, &(*ret_topology)->ssh, err) : status;
}

static int save_agent(struct arena *arena, const char *source, const char *directory)
{
    struct bundle bundle;
    struct error err = {0};

    if (bundle_collect(arena, NULL, source, &bundle, &err) != STATUS_OK ||
        bundle_save(arena, &bundle, directory, &err) != STATUS_OK)
        return command_fail(&err);
    printf("%s has the agent for %s with glibc 2.%d or later\n", directory, bundle.machine,
           bundle.glibc_minor);
    return EXIT_PASS;
}

static int run_deploy(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct deploy_options options = {
        .yes = invocation_flag(invocation, "yes"),
        .production = invocation_flag(invocation, "production"),
        .allow_faults = invocation_flag(invocation, "allow-faults"),
        .renew = invocation_flag(invocation, "renew"),
        .allow_passwords = invocation_flag(invocation, "allow-passwords"),
        .agent = invocation_option(invocation, "agent")};
    const char *save = invocation_option(invocation, "save-agent");
    struct topology *topology = NULL;
    struct error err = {0};

    if (save != NULL)
        return save_agent(arena, options.agent, save);
    if (load(arena, invocation, &topology, &err) != STATUS_OK ||
        deploy(arena, topology, &options, &err) != STATUS_OK)
        return command_fail(&err);
    next_with_topology("", options.production ? "doctor --production" : "doctor", topology->file);
    return EXIT_PASS;
}

static int run_undeploy(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct topology *topology = NULL;
    struct error err = {0};
    bool has_leftovers = false;

    if (load(arena, invocation, &topology, &err) == STATUS_OK &&
        undeploy(arena, topology, invocation_flag(invocation, "yes"), &has_leftovers, &err) ==
            STATUS_OK)
        return EXIT_PASS;
    int code = command_fail(&err);
    return has_leftovers ? EXIT_NOT_RECOVERED : code;
}

static const struct command_option deploy_options[] = {
    {.name = "topology", .letter = 't', .value = "FILE", .help = "topology file"},
    {.name = "yes",
     .group = FOR_CONSENT,
     .letter = 'y',
     .help = "do not ask; this is your consent to faults on the nodes"},
    {.name = "renew",
     .help = "issue new certificates now, and change the passwords of Ordeal's roles"},
    {.name = "allow-passwords",
     .group = FOR_CONSENT,
     .help = "add password rules to a cluster that admits only certificates"},
    {.name = "production",
     .group = FOR_CONSENT,
     .help = "the cluster is production: its agents answer doctor and verify, and allow no fault"},
    {.name = "allow-faults", .group = FOR_CONSENT, .help = "with --production, allow faults, too"},
    {.name = "agent",
     .value = "DIR",
     .help = "directory of the agent to install (default: that of this program)"},
    {.name = "save-agent",
     .value = "DIR",
     .help = "only write the agent and its libraries to a new DIR, for --agent"},
    SSH_OPTIONS,
    {.name = NULL},
};

static const struct command_option undeploy_options[] = {
    {.name = "topology", .letter = 't', .value = "FILE", .help = "topology file"},
    {.name = "yes", .group = FOR_CONSENT, .letter = 'y', .help = "do not ask"},
    SSH_OPTIONS,
    {.name = NULL},
};

const struct command command_deploy = {
    .name = "deploy",
    .is_main = true,
    .arguments = "",
    .summary = "install or upgrade agents over SSH, and prepare PostgreSQL",
    .text =
        "Inspects the nodes, shows what it will do and asks. It then creates a CA and "
        "certificates, copies and starts the agents, and adds database roles and missing pg_hba "
        "rules. A node without a policy gets one that allows all faults, or on production none. To "
        "an existing policy it "
        "adds the commands and files that the topology needs, and with --yes only if nobody "
        "has edited that policy. On production, a policy that nobody has edited allows faults only "
        "if the latest deploy had --allow-faults.\n\n"
        "Run it again after a change of the topology, to finish after a failure, to upgrade the "
        "agents, or to renew certificates that expire within 30 days. It refuses while a fault is "
        "active.",
    .options = deploy_options,
    .run = run_deploy,
};

const struct command command_undeploy = {
    .name = "undeploy",
    .is_main = true,
    .arguments = "",
    .summary = "remove what deploy added",
    .text =
        "Shows what it will remove and asks. It works from records on the nodes, so any copy of "
        "the topology file will do. The CA and the certificates on this host stay. It refuses "
        "while a fault is active. If something remains on a host, it names that and exits with 5.",
    .options = undeploy_options,
    .run = run_undeploy,
};
