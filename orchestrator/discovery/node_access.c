/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/node_access.h"

#include <string.h>

#include "faults/patroni/patroni_scripts.h"
#include "lib/base/embed.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

EMBED_TEXT(node_local_sql_sh, "orchestrator/discovery/local_sql.sh");

/* Exit codes of the scripts. */
enum { EXIT_SQL_ERROR = 3, EXIT_NOT_RUNNING = 10, EXIT_NO_LOGIN = 11 };

/* patroni.sh defines functions, and takes patroni.py and the data directory as $1 and $2. */
static struct remote_command command_of(struct arena *arena, struct remote *remote,
                                        const char *script, const char *data,
                                        const char *const words[3], const char *input)
{
    const char **arguments = arena_array(arena, 6, sizeof *arguments);

    arguments[0] = patroni_py;
    arguments[1] = data != NULL ? data : "";
    for (size_t i = 0; i < 3 && words[i] != NULL; i++)
        arguments[2 + i] = arena_strdup(arena, words[i]);
    return (struct remote_command){.remote = remote,
                                   .script = arena_printf(arena, "%s%s", patroni_sh, script),
                                   .arguments = arguments,
                                   .input = arena_strdup(arena, input),
                                   .input_size = strlen(input)};
}

static struct remote_command patroni_action(struct arena *arena, struct remote *remote,
                                            const char *data, const char *const words[3],
                                            const json_t *input)
{
    OWNED_MEMORY char *text = input != NULL ? json_dumps(input, JSON_COMPACT) : NULL;

    return command_of(arena, remote, PATRONI_RUN, data, words, text != NULL ? text : "");
}

struct remote_command node_sql_command(struct arena *arena, struct remote *remote, const char *data,
                                       const char *database, const char *sql)
{
    return command_of(arena, remote, node_local_sql_sh, data, (const char *[3]){database}, sql);
}

struct remote_command node_patroni_command(struct arena *arena, struct remote *remote,
                                           const char *data)
{
    return patroni_action(arena, remote, data, (const char *[3]){"describe"}, NULL);
}

struct remote_command node_patroni_request_command(struct arena *arena, struct remote *remote,
                                                   const char *data, const char *method,
                                                   const char *path, const json_t *body)
{
    return patroni_action(arena, remote, data, (const char *[3]){"request", method, path}, body);
}

struct remote_command node_patroni_action_command(struct arena *arena, struct remote *remote,
                                                  const char *data, const char *action,
                                                  const json_t *input)
{
    return patroni_action(arena, remote, data, (const char *[3]){action}, input);
}

static enum status sql_error(const char *message, struct error *err)
{
    const char *text = strstr(message, "ERROR:  ");

    return error_set(err, STATUS_DATABASE, "%s",
                     text != NULL ? text + strlen("ERROR:  ") : message);
}

enum status node_result(const struct remote_command *command, struct error *err)
{
    const struct error *own = &command->error;

    if (own->code == STATUS_FAILED && command->exit_code == EXIT_SQL_ERROR)
        return sql_error(own->message, err);
    if (own->code == STATUS_FAILED && command->exit_code == EXIT_NOT_RUNNING)
        return error_set(err, STATUS_NOT_FOUND, "%s", own->message);
    if (own->code == STATUS_FAILED && command->exit_code == EXIT_NO_LOGIN) {
        error_set(err, STATUS_REFUSED, "%s", own->message);
        error_hint(err, "Admit a superuser with a peer rule in pg_hba.conf, or put its password "
                        "into the ~/.pgpass of the user that runs PostgreSQL.");
        return STATUS_REFUSED;
    }
    if (own->code != STATUS_OK && err != NULL)
        *err = *own;
    return own->code;
}

enum status node_json(struct arena *arena, const struct remote_command *command, json_t **ret_json,
                      struct error *err)
{
    json_t *json = NULL;
    enum status status = node_result(command, err);

    if (status == STATUS_OK)
        status = json_parse_text(command->output, command->output_size, &json, err);
    if (status == STATUS_OK)
        *ret_json = json_own(arena, json);
    return status;
}
