/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/access.h"

#include <inttypes.h>
#include <math.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/pg/pg_production.h"
#include "lib/pg/pg_version.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/deploy/consent.h"
#include "topologies/topology_names.h"

enum { ASK_MS = 60000 };

/* ---- options ---- */

static const char *const *shell_command(struct arena *arena, const char *text)
{
    const char **argv = arena_array(arena, 4, sizeof *argv);

    argv[0] = "/bin/sh";
    argv[1] = "-c";
    argv[2] = text;
    return argv;
}

enum status access_named_command(struct arena *arena, const char *option, const char *text,
                                 struct topology_action *ret_action, struct error *err)
{
    size_t length = strcspn(text, "=");
    const char *name = arena_strndup(arena, text, length);

    *ret_action = (struct topology_action){
        .name = name, .begin_ms = ACTION_BEGIN_MS, .watch_ms = ACTION_WATCH_MS};
    if (text[length] != '=' || text[length + 1] == '\0' ||
        !topology_name_is_valid(name, TOPOLOGY_NAME_MAX))
        return error_set(err, STATUS_USAGE, "--%s takes NAME=COMMAND, such as 'failover=./do.sh'",
                         option);
    ret_action->run = shell_command(arena, text + length + 1);
    return STATUS_OK;
}

static enum status read_waits(const struct invocation *invocation, struct topology_action *action,
                              struct error *err)
{
    const char *watch = invocation_option(invocation, "watch-for");

    TRY(files_duration(invocation, "wait-for-failover", &action->begin_ms, err));
    TRY(files_duration(invocation, "watch-limit", &action->watch_limit_ms, err));
    if (watch != NULL && units_duration(watch, &action->watch_ms, NULL) == STATUS_OK &&
        action->watch_ms == 0)
        return STATUS_OK;
    return files_duration(invocation, "watch-for", &action->watch_ms, err);
}

enum status access_actions(struct arena *arena, const struct invocation *invocation,
                           struct topology *topology, struct error *err)
{
    struct topology_action given;
    const char *text;

    for (size_t i = 0; (text = invocation_repeated(invocation, "action", i)) != NULL; i++) {
        TRY(access_named_command(arena, "action", text, &given, err));
        topology_add_action(arena, topology, given);
    }
    for (size_t i = 0; (text = invocation_repeated(invocation, "undo", i)) != NULL; i++) {
        TRY(access_named_command(arena, "undo", text, &given, err));
        struct topology_action *action = topology_action(topology, given.name);
        if (action == NULL)
            return error_set(err, STATUS_USAGE, "--undo: there is no action %s", given.name);
        action->undo = given.run;
    }
    EACH (action, topology->actions)
        TRY(read_waits(invocation, action, err));
    return read_waits(invocation, &given,
                      err); /* an invalid value is an error without actions, too */
}

static enum status read_promise(const struct invocation *invocation, struct topology *topology,
                                struct error *err)
{
    const char *durability = invocation_option(invocation, "durability");

    TRY(files_duration(invocation, "max-outage", &topology->promise.failover_ms, err));
    for (const char *const *word = promise_words; durability != NULL; word++) {
        if (*word == NULL)
            return error_set(err, STATUS_USAGE,
                             "--durability: %s is not one of quorum, no-loss, local and none",
                             durability);
        topology->promise.durability = *word;
        if (strcmp(*word, durability) == 0)
            break;
    }
    return STATUS_OK;
}

static enum status read_connection(struct arena *arena, const struct invocation *invocation,
                                   struct topology_url *url, struct error *err)
{
    const char *text = invocation_option(invocation, "password-command");

    if (text != NULL)
        url->password_command = shell_command(arena, text);
    for (size_t i = 0; (text = invocation_repeated(invocation, "member", i)) != NULL; i++)
        TRY(topology_add_member(arena, url, text, err));
    url->moves_disk |= invocation_flag(invocation, "moves-disk");
    return files_number(invocation, "max-connections", 1, 1000000, &url->max_connections, err);
}

static enum status refuse_connection(const struct invocation *invocation, struct error *err)
{
    static const struct command_option options[] = {CONNECTION_OPTIONS, OPTION_MEMBER};

    for (size_t i = 0; i < countof(options); i++)
        if (options[i].letter != 'y' && invocation_flag(invocation, options[i].name))
            return error_set(err, STATUS_USAGE, "--%s applies only to a connection string",
                             options[i].name);
    return STATUS_OK;
}

/* ---- the server ---- */

static enum status ask_server(struct arena *arena, const struct topology *topology,
                              const struct postgres_preflight_reply **ret_server, struct error *err)
{
    static const char context[] = TOPOLOGY_URL_NODE ": postgres.preflight: ";
    struct cluster *cluster = NULL;
    struct error why = {0};
    enum status status = files_connect(arena, topology, "look", true, &cluster, &why);

    if (status == STATUS_OK)
        status = CLUSTER_CALL(arena, cluster, TOPOLOGY_URL_NODE, postgres_preflight, ASK_MS,
                              ret_server, &why);
    cluster_free(cluster);
    if (status == STATUS_OK)
        return STATUS_OK;
    bool prefixed = strncmp(why.message, context, strlen(context)) == 0;
    return error_set(err, STATUS_REFUSED, "%s", why.message + (prefixed ? strlen(context) : 0));
}

/* Where the free connections are not visible, the load keeps five open (scenario_url.c). */
static int64_t default_connections(const struct topology_url *url,
                                   const struct preflight_access *access)
{
    int64_t few = 14 + 2 * (int64_t) url->url.count + (url->members.count > 0 ? 6 : 0);
    bool unknown = access->pooler ||
                   (access->hidden != NULL && strstr(access->hidden, "pg_stat_activity") != NULL);

    return MIN(access->free_connections / 2, unknown ? few : INT64_MAX);
}

static enum status show_server(struct arena *arena, struct topology *topology, struct error *err)
{
    const struct postgres_preflight_reply *server = NULL;
    struct topology_url *url = topology->url;

    TRY(ask_server(arena, topology, &server, err));
    if (server == NULL || server->access == NULL)
        return error_set(err, STATUS_PROTOCOL, "ordeald did not count the free connections");
    topology->database.version = server->version_number / 10000;
    url->connections =
        url->max_connections != 0 ? url->max_connections : default_connections(url, server->access);
    fprintf(stderr, "server       %s: PostgreSQL %.*s, %" PRId64 " free connections%s\n",
            url->url.text, (int) strspn(server->version, "0123456789."), server->version,
            server->access->free_connections, server->access->pooler ? ", behind a pooler" : "");
    url->production = server->production;
    if (url->production != NULL)
        fprintf(stderr, "production   marked in the comment on database %s\n",
                terminal_plain(arena_strdup(arena, url->production)));
    if (topology->database.version < PG_OLDEST)
        return error_set(err, STATUS_REFUSED, "Ordeal needs PostgreSQL %d or later", PG_OLDEST);
    return STATUS_OK;
}

enum status access_topology(struct arena *arena, const struct invocation *invocation,
                            const char *name, struct topology **ret_topology, struct error *err)
{
    const char *file = invocation_option(invocation, "topology");
    bool named = name != NULL && (name[0] == '\0' || pg_is_url(name)) && access(name, F_OK) != 0;
    const char *url = named ? name : invocation_option(invocation, "url");
    struct topology *topology = arena_alloc(arena, sizeof *topology);

    if (url != NULL && file != NULL)
        return error_set(err, STATUS_USAGE, "give either --url or --topology");
    topology->file = "";
    if (url == NULL && name != NULL)
        TRY(files_topology_path(arena, name, &file, err));
    TRY(url != NULL ? topology_set_url(arena, topology, url, err)
                    : files_any_topology(arena, file, &topology, err));
    *ret_topology = topology;
    files_take_own_archive(invocation, topology);
    TRY(access_actions(arena, invocation, topology, err));
    if (topology->url == NULL)
        return refuse_connection(invocation, err);
    TRY(read_promise(invocation, topology, err));
    TRY(read_connection(arena, invocation, topology->url, err));
    return show_server(arena, topology, err);
}

/* ---- consent ---- */

static void list_steps(struct arena *arena, const struct scenario *scenario, struct buffer *list)
{
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (step->lack != NULL || (step->action == NULL && step->kind != STEP_FAULT))
            continue;
        const char *line = step->action != NULL
                               ? arena_printf(arena, "action       %s\n", step->action)
                               : arena_printf(arena, "stress       %s\n", step->fault->name);
        if (strstr(buffer_text(list), line) == NULL)
            buffer_puts(list, line);
    }
}

enum status access_confirm(const struct invocation *invocation, const struct topology *topology,
                           const struct scenario *const *scenarios, size_t count, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer steps = BUFFER(65536);
    int64_t connections = 0;
    double rate = 0;

    if (topology->url == NULL)
        return STATUS_OK;
    if (topology->url->production != NULL && !invocation_flag(invocation, "production"))
        return pg_refuse_production(topology->url->url.text, topology->url->production, err);
    for (size_t i = 0; i < count; i++) {
        const struct scenario *fitted = scenario_resolve(arena, scenarios[i], topology, NULL);
        double own = scenario_writes_per_second(fitted, topology->url);

        rate = own > 0 ? MAX(rate, own) : HUGE_VAL;
        connections = MAX(connections, fitted->connections);
        list_steps(arena, fitted, &steps);
    }
    fprintf(stderr,
            "writes       %s, in a schema that is dropped afterwards%s\n"
            "connections  at most %" PRId64 "\n%s",
            isinf(rate) ? "as fast as possible" : arena_printf(arena, "%.0f a second", ceil(rate)),
            strstr(buffer_text(&steps), "stress ") != NULL ? "; a stress may add many more" : "",
            MIN(connections, topology->url->connections), buffer_text(&steps));
    if (invocation_flag(invocation, "dry-run"))
        return STATUS_OK;
    setvbuf(stdin, NULL, _IONBF, 0); /* a game day reads the further lines from the descriptor */
    return consent_ask(arena_printf(arena, "Run this on %s?", topology->url->url.text),
                       invocation_flag(invocation, "yes"), err);
}
