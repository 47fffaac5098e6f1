/* SPDX-License-Identifier: MIT */
/* Finds the PgBouncer processes and reads their files. Changes nothing. */
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/pooler_text.h"

enum { INCLUDE_DEPTH_MAX = 10 }; /* as in PgBouncer */

static const char database_pooler_sh[] = {
#embed "pooler.sh"
    , 0};

struct remote_command pooler_command(const struct database_plan *plan, const char *function,
                                     const char *first, const char *second)
{
    const char *words[] = {function, first, second};

    return (struct remote_command){.script = database_pooler_sh,
                                   .arguments = arena_copy(plan->arena, words, 3, sizeof *words)};
}

struct pooler_file *pooler_file(const struct database_plan *plan, struct database_host *host,
                                const char *path)
{
    for (struct pooler_file *file = host->pooler_files; file != NULL; file = file->next)
        if (strcmp(file->path, path) == 0)
            return file;
    struct remote_command get = host_files(plan, "get_if_present", (const char *[3]){path}, NULL);
    struct pooler_file *file = arena_alloc(plan->arena, sizeof *file);
    const char *checksum_end = host_run(plan, host, &get, "could not read a file of PgBouncer")
                                   ? strchr(get.output, '\n')
                                   : NULL;

    *file = (struct pooler_file){.next = host->pooler_files,
                                 .path = path,
                                 .exists = checksum_end != NULL,
                                 .shown = json_own(plan->arena, json_array())};
    file->found = file->wanted = checksum_end != NULL ? checksum_end + 1 : "";
    host->pooler_files = file;
    return file;
}

struct pooler_file *pooler_open(const struct database_plan *plan, struct pooler *pooler,
                                const char *path)
{
    if (path[0] != '/')
        path = arena_printf(plan->arena, "%s/%s", pooler->directory, path);
    list_add(pooler->paths, path);
    return pooler_file(plan, pooler->host, path);
}

const char *pooler_setting(const struct pooler *pooler, const char *key, const char *fallback)
{
    const char *value = json_text(json_object_get(pooler->sections, "pgbouncer"), key, "");

    return value[0] != '\0' ? value : fallback;
}

int64_t pooler_port(const struct pooler *pooler)
{
    return strtoll(pooler_setting(pooler, "listen_port", "6432"), NULL, 10);
}

bool pooler_requires_tls(const struct pooler *pooler, const char *key)
{
    const char *mode = pooler_setting(pooler, key, "");

    return strcasecmp(mode, "require") == 0 || strcasestr(mode, "verify-") != NULL;
}

/* An included file continues the section, and may change it. Returns the section at the end. */
static const char *read_ini(const struct database_plan *plan, struct pooler *pooler,
                            const char *path, const char *section, int depth)
{
    const struct pooler_file *file = pooler_open(plan, pooler, path);

    for (const char *rest = file->found; *rest != '\0';) {
        struct ini_line line = pooler_ini_next(plan->arena, &rest);

        if (line.kind == INI_SECTION) {
            section = line.name;
            json_object_set_new(pooler->headings, section, json_string_nocheck(file->path));
        } else if (line.kind == INI_SETTING) {
            json_object_set_new(json_object_get(pooler->sections, section), line.name,
                                json_string_nocheck(line.value));
        } else if (line.kind == INI_INCLUDE && depth < INCLUDE_DEPTH_MAX) {
            section = read_ini(plan, pooler, line.value, section, depth + 1);
        }
    }
    return section;
}

static void read_configuration(const struct database_plan *plan, struct pooler *pooler)
{
    pooler->paths = json_own(plan->arena, json_array());
    pooler->headings = json_own(plan->arena, json_object());
    pooler->sections = json_own(plan->arena, json_pack("{s:{}, s:{}}", "pgbouncer", "databases"));
    read_ini(plan, pooler, pooler->ini, "", 0);
    const char *users = pooler_setting(pooler, "auth_file", NULL);
    const char *hba = pooler_setting(pooler, "auth_hba_file", NULL);
    if (users != NULL)
        pooler->users = pooler_open(plan, pooler, users);
    if (hba != NULL && strcasecmp(pooler_setting(pooler, "auth_type", ""), "hba") == 0)
        pooler->hba = pooler_open(plan, pooler, hba);
}

/* `line` is one of `list` in pooler.sh. */
static void add_pooler(struct database_plan *plan, struct database_host *host, char *line)
{
    struct pooler *pooler = arena_alloc(plan->arena, sizeof *pooler), **end = &plan->poolers;

    strsep(&line, "\t");
    pooler->host = host;
    pooler->owner = strsep(&line, "\t");
    pooler->directory = strsep(&line, "\t");
    pooler->ini = line;
    if (line == NULL)
        return;
    read_configuration(plan, pooler);
    while (*end != NULL)
        end = &(*end)->next;
    *end = pooler;
}

void poolers_survey(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        commands[i] = pooler_command(plan, "list", NULL, NULL);
    hosts_run(plan, commands, "could not search for PgBouncer");
    for (size_t i = 0; i < plan->count; i++)
        if (site_host_ok(plan->hosts[i].site))
            for (char *rest = arena_strdup(plan->arena, commands[i].output); rest != NULL;)
                add_pooler(plan, &plan->hosts[i], strsep(&rest, "\n"));
}
