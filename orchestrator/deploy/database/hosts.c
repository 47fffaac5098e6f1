/* SPDX-License-Identifier: MIT */
/* Running commands on the hosts of a plan, and lists of strings. */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "orchestrator/deploy/database/plan.h"
#include "orchestrator/discovery/node_access.h"

enum { LIST_MAX = 1 << 20 };

static const char database_files_sh[] = {
#embed "files.sh"
    , 0};

bool host_is(const struct database_host *host, unsigned roles)
{
    return site_host_ok(host->site) && (host->site->node->roles & roles) != 0;
}

bool host_serves(const struct database_host *host)
{
    return site_host_ok(host->site) && host->server != NULL;
}

void host_fail(struct database_host *host, const struct error *error, const char *doing)
{
    if (!site_host_ok(host->site))
        return;
    host->site->error = *error;
    if (doing != NULL)
        error_context(&host->site->error, "%s", doing);
}

struct remote_command host_files(const struct database_plan *plan, const char *function,
                                 const char *const *arguments, const char *input)
{
    const char **words = arena_array(plan->arena, 6, sizeof *words);

    words[0] = SITE_RECORDS "/database";
    words[1] = function;
    for (size_t i = 0; arguments != NULL && i < 3; i++)
        words[2 + i] = arguments[i];
    return (struct remote_command){.script = database_files_sh,
                                   .arguments = words,
                                   .input = input,
                                   .input_size = input != NULL ? strlen(input) : 0};
}

bool in_containers(const struct database_plan *plan)
{
    return plan->topology->database.container_data != NULL;
}

/* While the container is down, this fails: the host's file of that name is another one. */
struct remote_command host_server_files(const struct database_plan *plan, const char *function,
                                        const char *const *arguments, const char *input)
{
    struct remote_command command = host_files(plan, function, arguments, input);

    if (in_containers(plan))
        command.script = arena_printf(
            plan->arena, "%s%scontainer_run \"$(container_of %s)\" %s \"$@\"", owner_sh,
            container_sh, quote_shell(plan->arena, plan->topology->database.data),
            quote_shell(plan->arena, command.script));
    return command;
}

struct remote_command host_sql(const struct database_plan *plan, const char *database,
                               const char *sql)
{
    return node_sql_command(plan->arena, NULL, plan->topology->database.data, database, sql);
}

struct remote_command host_action(const struct database_plan *plan, const struct manager *manager,
                                  const char *action, const json_t *input)
{
    return node_manager_command(plan->arena, NULL, manager, plan->topology->database.data,
                                (const char *[3]){action}, input);
}

struct remote_command *hosts_commands(const struct database_plan *plan)
{
    return arena_array(plan->arena, plan->count, sizeof(struct remote_command));
}

static void take_result(struct database_host *host, const struct remote_command *command,
                        const char *doing)
{
    struct error error = {0};

    if (node_result(command, &error) != STATUS_OK &&
        (doing != NULL || command->error.code != STATUS_FAILED))
        host_fail(host, &error, doing);
}

void hosts_run(const struct database_plan *plan, struct remote_command *commands, const char *doing)
{
    struct remote_command *chosen = hosts_commands(plan);
    size_t *hosts = arena_array(plan->arena, plan->count, sizeof *hosts), count = 0;

    for (size_t i = 0; i < plan->count; i++) {
        if (commands[i].script == NULL || !site_host_ok(plan->hosts[i].site))
            continue;
        commands[i].remote = plan->hosts[i].site->remote;
        chosen[count] = commands[i];
        hosts[count++] = i;
    }
    remote_run_all(plan->arena, chosen, count);
    for (size_t i = 0; i < count; i++) {
        commands[hosts[i]] = chosen[i];
        take_result(&plan->hosts[hosts[i]], &chosen[i], doing);
    }
}

bool host_run(const struct database_plan *plan, struct database_host *host,
              struct remote_command *command, const char *doing)
{
    if (!site_host_ok(host->site))
        return false;
    command->remote = host->site->remote;
    remote_run_all(plan->arena, command, 1);
    take_result(host, command, doing);
    return command->error.code == STATUS_OK;
}

void host_record(const struct database_plan *plan, struct database_host *host, const char *kind,
                 const char *value)
{
    struct remote_command record = host_files(plan, "record", (const char *[3]){kind, value}, NULL);

    host_run(plan, host, &record, "could not write the record of changes");
}

json_t *host_recorded(const struct database_plan *plan, const struct database_host *host,
                      const char *kind)
{
    json_t *values = json_own(plan->arena, json_array());

    FOR_EACH_TEXT (host->records, line)
        if (text_after_word(line, kind) != NULL)
            list_add(values, text_after_word(line, kind));
    return values;
}

const struct database_host *host_at(const struct database_plan *plan, const char *address)
{
    FOR_EACH_HOST (plan, host)
        if (strcmp(address, host->name) == 0 || strcmp(address, host->site->node->address) == 0 ||
            (host->address != NULL && strcmp(address, host->address) == 0))
            return host;
    return NULL;
}

int64_t endpoint_port(const struct database_plan *plan)
{
    const struct topology *topology = plan->topology;

    return topology->endpoint.port != 0 ? topology->endpoint.port : topology->database.port;
}

void group_host(json_t *groups, const char *key, const struct database_host *host)
{
    if (json_object_get(groups, key) == NULL)
        json_object_set_new_nocheck(groups, key, json_array());
    list_add(json_object_get(groups, key), host->name);
}

bool list_add(json_t *list, const char *text)
{
    return !json_lists(list, text) && json_array_append_new(list, json_string_nocheck(text)) == 0;
}

const char *list_text(struct arena *arena, const json_t *list, const char *separator)
{
    OWNED_BUFFER struct buffer text = BUFFER(LIST_MAX);

    for (size_t i = 0; i < json_array_size(list); i++)
        buffer_printf(&text, "%s%s", i > 0 ? separator : "",
                      json_string_value(json_array_get(list, i)));
    return arena_strdup(arena, buffer_text(&text));
}
