/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/site.h"
#include "orchestrator/base/hint.h"

#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/utf8.h"
#include "topologies/node_mark.h"

static void close_remote(void *remote)
{
    remote_close(remote);
}

enum status site_open(struct arena *arena, const struct topology *topology, struct site **ret_site,
                      struct error *err)
{
    struct site *site = arena_alloc(arena, sizeof *site);
    struct remote_login *logins = arena_array(arena, topology->node_count, sizeof *logins);
    struct ssh_client *client;

    if (topology->database.data != NULL && strstr(topology->database.data, NODE_MARK) != NULL) {
        error_set(err, STATUS_REFUSED,
                  "deploy and undeploy do not support " NODE_MARK " in database.data");
        error_hint(err, "Set up such a cluster by hand; see docs/deploy.md.");
        return STATUS_REFUSED;
    }
    TRY(ssh_client_new(arena, &topology->ssh, &client, err));
    *site = (struct site){.arena = arena, .topology = topology, .count = topology->node_count};
    site->hosts = arena_array(arena, site->count, sizeof *site->hosts);
    fprintf(stderr, "inspecting %zu hosts\n", site->count);
    for (size_t i = 0; i < site->count; i++)
        logins[i].destination = topology->nodes[i].ssh;
    remote_open_all(arena, client, logins, site->count);
    for (size_t i = 0; i < site->count; i++) {
        site->hosts[i] = (struct site_host){
            .node = &topology->nodes[i], .remote = logins[i].remote, .error = logins[i].error};
        arena_adopt(arena, logins[i].remote, close_remote);
    }
    *ret_site = site;
    return STATUS_OK;
}

struct remote_command *site_commands(const struct site *site)
{
    return arena_array(site->arena, site->count, sizeof(struct remote_command));
}

void site_run(struct site *site, struct remote_command *commands, const char *doing)
{
    struct remote_command *chosen = site_commands(site);
    size_t *hosts = arena_array(site->arena, site->count, sizeof *hosts), count = 0;

    for (size_t i = 0; i < site->count; i++) {
        if (commands[i].script == NULL || !site_host_ok(&site->hosts[i]))
            continue;
        commands[i].remote = site->hosts[i].remote;
        chosen[count] = commands[i];
        hosts[count++] = i;
    }
    remote_run_all(site->arena, chosen, count);
    for (size_t i = 0; i < count; i++) {
        struct error *error = &site->hosts[hosts[i]].error;

        commands[hosts[i]] = chosen[i];
        *error = chosen[i].error;
        if (error->code != STATUS_OK)
            error_context(error, "%s", doing);
    }
}

static enum status report(const struct site *site, enum status status, struct error *err)
{
    const char *last_hint = "";
    size_t failed = 0;

    for (size_t i = 0; i < site->count; i++) {
        const struct error *error = &site->hosts[i].error;

        if (error->code == STATUS_OK)
            continue;
        failed++;
        fprintf(stderr, "%s: %s\n", site->hosts[i].node->name, error->message);
        if (error->detail[0] != '\0')
            fprintf(stderr, "  detail: %s\n", error->detail);
        if (error->hint[0] != '\0' && strcmp(error->hint, last_hint) != 0)
            fprintf(stderr, "  hint: %s\n",
                    hint_with_topology(site->arena, error->hint, site->topology->file));
        last_hint = error->hint;
    }
    if (status != STATUS_OK || failed == 0)
        return status;
    return error_set(err, STATUS_FAILED, "%zu of %zu hosts failed", failed, site->count);
}

static enum status add_remark(enum status status, const char *remark, struct error *err)
{
    if (status != STATUS_OK) {
        char before[900];

        utf8_print(before, sizeof before, "%s", err->message);
        utf8_print(err->message, sizeof err->message, "%s; %s", before, remark);
    }
    return status;
}

enum status site_report_unchanged(const struct site *site, enum status status, struct error *err)
{
    return add_remark(report(site, status, err), "nothing was changed", err);
}

enum status site_report_unfinished(const struct site *site, enum status status, struct error *err)
{
    return add_remark(report(site, status, err), "run the command again to finish", err);
}

static void on_interruption(int number)
{
    static const char text[] = "\nordeal: interrupted; some hosts may be changed in part\n"
                               "  hint: Run the command again to finish. `ordeal undeploy` with "
                               "the same -t removes what deploy has added.\n";
    ssize_t written = write(STDERR_FILENO, text, sizeof text - 1);

    (void) written;
    raise(number);
}

void site_begin_changes(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction action = {.sa_handler = on_interruption, .sa_flags = (int) SA_RESETHAND};
    struct sigaction before;

    for (size_t i = 0; i < countof(numbers); i++)
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            sigaction(numbers[i], &action, NULL);
}
