/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/node_access.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/container.h"

static const char node_local_sql_sh[] = {
#embed "local_sql.sh"
    , 0};

/* Exit codes of the scripts. */
enum { EXIT_SQL_ERROR = 3, EXIT_NOT_RUNNING = 10, EXIT_NO_LOGIN = 11 };

#define MANAGER(descriptor) extern const struct manager descriptor;
#include "orchestrator/discovery/managers.def"
#undef MANAGER

const struct manager *const managers[] = {
#define MANAGER(descriptor) &descriptor,
#include "lib/data/list.h"
#include "orchestrator/discovery/managers.def"
    NULL};

const struct manager *manager_find(const char *name)
{
    FOR_EACH_MANAGER (manager)
        if (text_equals(manager->name, name))
            return manager;
    return NULL;
}

const char *manager_titles(struct arena *arena)
{
    struct texts titles = {0};

    FOR_EACH_MANAGER (manager)
        texts_include(arena, &titles, manager->title);
    return texts_join(arena, titles, " or ");
}

struct remote_command node_sql_command(struct arena *arena, struct remote *remote, const char *data,
                                       const char *database, const char *sql)
{
    const char *script = node_local_sql_sh;
    struct texts words = {0};

    LIST_ADD(arena, words, data != NULL ? data : "");
    LIST_ADD(arena, words, database != NULL ? database : "");
    FOR_EACH_MANAGER (manager) {
        script = arena_printf(arena, "%s%s", manager->shell, script);
        LIST_ADD(arena, words, manager->name);
        LIST_ADD(arena, words, manager->program);
    }
    return (struct remote_command){.remote = remote,
                                   .script = container_script(arena, data, script),
                                   .arguments = words.items,
                                   .input = arena_strdup(arena, sql),
                                   .input_size = strlen(sql)};
}

struct remote_command node_manager_command(struct arena *arena, struct remote *remote,
                                           const struct manager *manager, const char *data,
                                           const char *const action[3], const json_t *input)
{
    OWNED_MEMORY char *text = input != NULL ? json_dumps(input, JSON_COMPACT) : NULL;
    const char **words = arena_array(arena, 6, sizeof *words);
    const char *script = arena_printf(arena, "%s%s_run \"$@\"\n", manager->shell, manager->name);

    words[0] = manager->program;
    words[1] = data != NULL ? data : "";
    for (size_t i = 0; i < 3; i++)
        words[2 + i] = action[i];
    return (struct remote_command){.remote = remote,
                                   .script = container_script(arena, data, script),
                                   .arguments = words,
                                   .input = arena_strdup(arena, text != NULL ? text : ""),
                                   .input_size = text != NULL ? strlen(text) : 0};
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

    TRY(node_result(command, err));
    TRY(json_parse_text(command->output, command->output_size, &json, err));
    *ret_json = json_own(arena, json);
    return STATUS_OK;
}
