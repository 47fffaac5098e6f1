/* SPDX-License-Identifier: MIT */
/* Shows and writes the changes to the poolers' files, and takes them out again. */
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/pooler_text.h"
#include "orchestrator/deploy/payload.h"

static bool changes(const struct pooler_file *file)
{
    return strcmp(file->found, file->wanted) != 0;
}

static bool needs_reload(const struct database_plan *plan, const struct pooler *pooler)
{
    FOR_EACH_TEXT (pooler->paths, path)
        if (changes(pooler_file(plan, pooler->host, path)))
            return true;
    return json_lists(host_recorded(plan, pooler->host, "reload"), pooler->ini);
}

static void describe_file(struct arena *arena, json_t *lines, const struct database_host *host,
                          const struct pooler_file *file)
{
    if (json_array_size(file->shown) == 0)
        group_host(lines, arena_printf(arena, "remove Ordeal's lines from %s", file->path), host);
    FOR_EACH_TEXT (file->shown, line)
        group_host(lines, arena_printf(arena, "add to %s: %s", file->path, line), host);
}

void poolers_describe(const struct database_plan *plan, struct buffer *text)
{
    json_t *lines = json_own(plan->arena, json_object()), *names;
    const char *line;

    FOR_EACH_HOST (plan, host)
        for (const struct pooler_file *file = host->pooler_files; file != NULL; file = file->next)
            if (changes(file))
                describe_file(plan->arena, lines, host, file);
    FOR_EACH_POOLER (plan, pooler) {
        if (needs_reload(plan, pooler))
            group_host(lines, "reload", pooler->host);
        if (pooler->looks_up_user && plan->accounts[ACCOUNT_WORKLOAD].set_password)
            group_host(lines, "add the workload's role to auth_file only if auth_query fails",
                       pooler->host);
    }
    json_object_foreach(lines, line, names)
    {
        buffer_printf(text, "PgBouncer on %s: %s\n", list_text(plan->arena, names, ", "), line);
    }
}

static void write_file(const struct database_plan *plan, struct database_host *host,
                       struct pooler_file *file)
{
    struct arena *arena = plan->arena;
    const char *doing = arena_printf(arena, "could not write %s", file->path);
    const char *arguments[3] = {file->path, arena_printf(arena, "%zu", strlen(file->wanted)),
                                "pooler"};
    const char *checksum = payload_sha256(arena, file->found, strlen(file->found));
    struct remote_command create =
        host_files(plan, "create", (const char *[3]){file->path, file->owner}, NULL);
    struct remote_command replace = host_files(
        plan, "replace", arguments, arena_printf(arena, "%s  -\n%s", checksum, file->wanted));

    if (!file->exists && file->owner != NULL)
        file->exists = host_run(plan, host, &create, doing);
    if (host_run(plan, host, &replace, doing))
        file->found = file->wanted;
    json_array_clear(file->shown);
}

/* A reload is recorded until it is done, since the files do not show whether it was. */
static void apply_on(const struct database_plan *plan, struct database_host *host)
{
    json_t *reloads = json_own(plan->arena, json_array());

    FOR_EACH_POOLER (plan, pooler)
        if (pooler->host == host && needs_reload(plan, pooler) && list_add(reloads, pooler->ini))
            host_record(plan, host, "reload", pooler->ini);
    for (struct pooler_file *file = host->pooler_files; file != NULL; file = file->next)
        if (changes(file))
            write_file(plan, host, file);
    FOR_EACH_TEXT (reloads, ini) {
        struct remote_command reload = pooler_command(plan, "reload", ini, NULL);
        struct remote_command forget =
            host_files(plan, "forget", (const char *[3]){"reload", ini}, NULL);

        host_run(plan, host, &reload, "could not reload PgBouncer");
        host_run(plan, host, &forget, NULL);
    }
}

void poolers_apply(struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host)
        apply_on(plan, host);
}

/* ---- undeploy ---- */

/* The records also name the files of a pooler that is not running. */
void poolers_plan_removal(struct database_plan *plan, struct buffer *text)
{
    poolers_survey(plan);
    FOR_EACH_HOST (plan, host) {
        FOR_EACH_TEXT (host_recorded(plan, host, "pooler"), path)
            pooler_file(plan, host, path);
        for (struct pooler_file *file = host->pooler_files; file != NULL; file = file->next)
            file->wanted = pooler_text_restore(plan->arena, file->found);
    }
    poolers_describe(plan, text);
}

static void confirm_removal(const struct database_plan *plan, struct database_host *host)
{
    host->pooler_files = NULL; /* so that they are read again */
    FOR_EACH_TEXT (host_recorded(plan, host, "pooler"), path) {
        const char *text = pooler_file(plan, host, path)->found;

        if (strcmp(text, pooler_text_restore(plan->arena, text)) != 0)
            error_set(&host->site->error, STATUS_FAILED, "still has Ordeal's lines in %s", path);
    }
}

static void remind(const struct database_plan *plan)
{
    json_t *lines = json_own(plan->arena, json_array());

    FOR_EACH_HOST (plan, host)
        FOR_EACH_TEXT (host_recorded(plan, host, "advised"), what)
            list_add(lines,
                     arena_printf(plan->arena, "remove what you added by hand for %s", what));
    FOR_EACH_POOLER (plan, pooler)
        FOR_EACH_TEXT (roles_deployed(plan->arena, plan->primary->server, "roles"), role)
            if (pooler->users != NULL &&
                pooler_lists_user(plan->arena, pooler->users->wanted, role))
                list_add(
                    lines,
                    arena_printf(plan->arena,
                                 "%s on %s has a line for %s that deploy did not write; remove it",
                                 pooler->users->path, pooler->host->name, role));
    FOR_EACH_TEXT (lines, line)
        printf("reminder: %s\n", line);
}

void poolers_remove(struct database_plan *plan)
{
    poolers_apply(plan);
    FOR_EACH_HOST (plan, host)
        confirm_removal(plan, host);
    remind(plan);
}
