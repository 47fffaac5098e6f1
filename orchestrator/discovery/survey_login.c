/* SPDX-License-Identifier: MIT */
/* Logins, and commands on several hosts at once. */
#include "lib/data/list.h"
#include "orchestrator/discovery/manager.h"
#include "orchestrator/discovery/survey_state.h"

struct remote_command survey_probe(struct survey *survey, const struct found_host *host,
                                   enum probe probe, const struct texts *arguments)
{
    return (struct remote_command){.remote = host->remote,
                                   .script = probe_script(survey->arena, probe),
                                   .arguments = arguments->items};
}

static struct found_host *new_host(struct survey *survey, const struct remote_login *login)
{
    struct found_host *host = arena_alloc(survey->arena, sizeof *host);

    LIST_ADD(survey->arena, survey->remotes, login->remote);
    host->remote = login->remote;
    host->destination = login->destination;
    return host;
}

static void probe_hosts(struct survey *survey, struct survey_login *logins, size_t count)
{
    struct remote_command *commands = arena_array(survey->arena, count, sizeof *commands);
    struct texts files = {0};
    size_t used = 0;

    FOR_EACH_MANAGER (manager)
        texts_include(survey->arena, &files, manager->data_file);
    for (size_t i = 0; i < count; i++)
        if (logins[i].host != NULL)
            commands[used++] = survey_probe(survey, logins[i].host, PROBE_HOST, &files);
    remote_run_all(survey->arena, commands, used);
    for (size_t i = 0; i < count; i++) {
        if (logins[i].host == NULL)
            continue;
        const struct remote_command *command = commands++;
        probe_read(survey->arena, command->output, logins[i].host);
        logins[i].error = command->error;
        if (command->error.code != STATUS_OK) {
            error_context(&logins[i].error, "could not inspect %s", logins[i].destination);
            logins[i].host = NULL;
        }
    }
}

void survey_log_in(struct survey *survey, struct survey_login *logins, size_t count)
{
    struct remote_login *opened = arena_array(survey->arena, count, sizeof *opened);
    struct texts destinations = {0};

    for (size_t i = 0; i < count; i++) {
        opened[i].destination = logins[i].destination;
        texts_include(survey->arena, &destinations, logins[i].destination);
    }
    fprintf(survey->request->progress, "logging in to %s\n",
            texts_join(survey->arena, destinations, ", "));
    remote_open_all(survey->arena, survey->ssh, opened, count);
    for (size_t i = 0; i < count; i++) {
        logins[i].host = opened[i].remote != NULL ? new_host(survey, &opened[i]) : NULL;
        logins[i].error = opened[i].error;
    }
    probe_hosts(survey, logins, count);
}

static enum status read_probe(struct survey *survey, struct found_host *host,
                              const struct remote_command *command, struct error *err)
{
    probe_read(survey->arena, command->output, host);
    *err = command->error;
    return err->code;
}

enum status survey_run(struct survey *survey, const struct survey_step *step,
                       struct found_host *const *hosts, size_t count, struct error *err)
{
    struct remote_command *commands = arena_array(survey->arena, count, sizeof *commands);
    struct found_host *asked[FOUND_HOSTS_MAX];
    size_t used = 0;

    for (size_t i = 0; i < count; i++) {
        commands[used] = step->prepare(survey, hosts[i]);
        if (commands[used].script != NULL)
            asked[used++] = hosts[i];
    }
    remote_run_all(survey->arena, commands, used);
    for (size_t i = 0; i < used; i++)
        if ((step->read != NULL ? step->read : read_probe)(survey, asked[i], &commands[i], err) !=
            STATUS_OK)
            return error_context(err, "could not read %s on %s", step->subject,
                                 asked[i]->destination);
    return STATUS_OK;
}
