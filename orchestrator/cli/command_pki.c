/* SPDX-License-Identifier: MIT */
/* `ordeal pki init|issue|show`: the deployment's own CA and its certificates. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/rpc/tls.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/next.h"

enum { DAYS_MAX = 36500, TEXT_MAX = 16 * 1024 };

static enum status issue_one(const char *folder, const char *name, enum tls_role role, int64_t days,
                             struct error *err)
{
    TRY(pki_issue(folder, name, role, days, err));
    printf("%s/%s.crt\n%s/%s.key\n", folder, name, folder, name);
    return STATUS_OK;
}

/* Of the orchestrator and of every node. */
static enum status issue_all(const char *folder, const struct topology *topology, struct error *err)
{
    enum status status =
        issue_one(folder, "orchestrator", TLS_ORCHESTRATOR, PKI_CERTIFICATE_DAYS, err);

    for (size_t i = 0; i < topology->node_count && status == STATUS_OK; i++)
        status = issue_one(folder, topology->nodes[i].name, TLS_AGENT, PKI_CERTIFICATE_DAYS, err);
    return status;
}

static int init(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *folder = invocation_argument(invocation, 0);
    const char *file = invocation_option(invocation, "topology");
    struct topology *topology = NULL;
    struct error err;
    int64_t days = PKI_CA_DAYS;
    enum status status = files_number(invocation, "days", 1, DAYS_MAX, &days, &err);

    if (status == STATUS_OK && file != NULL) /* a file with errors makes no CA */
        status = files_topology_named(arena, file, &topology, &err);
    if (status == STATUS_OK)
        status = pki_init(folder, days, &err);
    if (status != STATUS_OK)
        return command_fail(&err);
    printf("%s/ca.crt\n%s/ca.key\n", folder, folder);
    if (topology != NULL && issue_all(folder, topology, &err) != STATUS_OK)
        return command_fail(&err);
    if (topology != NULL)
        next_with_topology("Copy ca.crt and its own two files to each node, and start its agent.\n",
                           "doctor", topology->file);
    else
        next_command("", arena_printf(arena, "pki issue %s orchestrator --role orchestrator",
                                      quote_shell(arena, folder)));
    return EXIT_PASS;
}

static enum status read_role(const struct invocation *invocation, enum tls_role *ret_role,
                             struct error *err)
{
    const char *text = invocation_option(invocation, "role");

    if (text != NULL && strcmp(text, "agent") == 0)
        *ret_role = TLS_AGENT;
    else if (text != NULL && strcmp(text, "orchestrator") == 0)
        *ret_role = TLS_ORCHESTRATOR;
    else {
        error_set(err, STATUS_USAGE, "--role %s is neither agent nor orchestrator",
                  text != NULL ? text : "(missing)");
        error_hint(err, "Use --role agent for nodes, and --role orchestrator for the host that "
                        "runs `ordeal run`.");
        return STATUS_USAGE;
    }
    return STATUS_OK;
}

static int issue(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *folder = invocation_argument(invocation, 0);
    const char *name = invocation_argument(invocation, 1);
    enum tls_role role = TLS_AGENT;
    struct error err;
    int64_t days = PKI_CERTIFICATE_DAYS;
    enum status status = read_role(invocation, &role, &err);

    if (status == STATUS_OK)
        status = files_number(invocation, "days", 1, DAYS_MAX, &days, &err);
    if (status == STATUS_OK)
        status = issue_one(folder, name, role, days, &err);
    if (status != STATUS_OK)
        return command_fail(&err);
    next_command(role == TLS_AGENT
                     ? "Copy ca.crt and these two files to the node, and restart its agent.\n"
                     : "Name ca.crt and these two files under `control` in the topology.\n",
                 arena_printf(arena, "pki show %s",
                              quote_shell(arena, arena_printf(arena, "%s/%s.crt", folder, name))));
    return EXIT_PASS;
}

static int show(const struct invocation *invocation)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    struct error err;

    if (pki_show(invocation_argument(invocation, 0), &text, &err) != STATUS_OK)
        return command_fail(&err);
    fputs(buffer_text(&text), stdout);
    return EXIT_PASS;
}

static const struct command_option init_options[] = {
    {.name = "topology",
     .letter = 't',
     .value = "FILE",
     .help = "also issue certificates for this topology's nodes and the orchestrator"},
    {.name = "days", .value = "DAYS", .help = "validity of the CA in days (default: 3650)"},
    {.name = NULL},
};

static const struct command_option issue_options[] = {
    {.name = "role", .value = "ROLE", .help = "agent (for the node called NAME) or orchestrator"},
    {.name = "days", .value = "DAYS", .help = "validity of the certificate in days (default: 825)"},
    {.name = NULL},
};

static const struct command_option no_options[] = {{.name = NULL}};

const struct command command_pki_init = {
    .name = "pki init",
    .arguments = "DIR",
    .minimum = 1,
    .maximum = 1,
    .summary = "create a certificate authority and, with -t, all certificates",
    .text = "Creates the directory DIR (mode 0700) with ca.crt and ca.key. With -t it also creates "
            "a certificate and a key for the orchestrator and for each node; `ordeal pki issue` "
            "creates more later. The command refuses to replace an existing CA, because that would "
            "invalidate all of its certificates.",
    .options = init_options,
    .run = init,
};

const struct command command_pki_issue = {
    .name = "pki issue",
    .arguments = "DIR NAME",
    .minimum = 2,
    .maximum = 2,
    .summary = "issue the certificate of a node or of the orchestrator",
    .text = "Writes DIR/NAME.crt and DIR/NAME.key (mode 0600), replacing existing files. For an "
            "agent, NAME is the name of its node in the topology. Copy ca.crt and these two files "
            "to that host. Do not copy ca.key.",
    .options = issue_options,
    .run = issue,
};

const struct command command_pki_show = {
    .name = "pki show",
    .arguments = "FILE",
    .minimum = 1,
    .maximum = 1,
    .summary = "show a certificate: subject, role, dates, fingerprint",
    .options = no_options,
    .run = show,
};
