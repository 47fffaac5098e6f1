/* SPDX-License-Identifier: MIT */
/*
 * ordeal-NODE.pgpass, which an agent writes for a standby that it has repointed. It must have the
 * current password of the role in primary_conninfo, and no other: earlier agents always added the
 * superuser's.
 */
#include "orchestrator/deploy/database/standby_files.h"

#include <libgen.h>
#include <string.h>

#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/pg/conninfo.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/deploy/payload.h"

const char *standby_option(const struct database_plan *plan, const struct database_host *host,
                           const char *keyword)
{
    return json_text(conninfo_parse(plan->arena, json_text(host->server, "conninfo", "")), keyword,
                     "");
}

static const char *path_of(const struct database_plan *plan, const struct database_host *host)
{
    return arena_printf(plan->arena, "%s/ordeal-%s.pgpass",
                        dirname(arena_strdup(plan->arena, plan->topology->database.data)),
                        host->name);
}

static bool is_used(const struct database_plan *plan, const struct database_host *host)
{
    const char *named = standby_option(plan, host, "passfile");

    return host != plan->primary && host->passfile != NULL &&
           standby_option(plan, host, "password")[0] == '\0' &&
           strcmp(path_base(named), path_base(path_of(plan, host))) == 0;
}

void standby_files_read(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);

    FOR_EACH_HOST (plan, host)
        if (host_is(host, ROLE_DATABASE) && !in_containers(plan))
            commands[host - plan->hosts] =
                host_files(plan, "get_if_present", (const char *[3]){path_of(plan, host)}, NULL);
    hosts_run(plan, commands, "could not read the standby's password file");
    for (size_t i = 0; i < plan->count; i++)
        if (site_host_ok(plan->hosts[i].site) && commands[i].output_size > 0)
            plan->hosts[i].passfile = hba_next_line(commands[i].output);
}

static const char *line_start(const struct database_plan *plan, const char *role)
{
    return arena_printf(plan->arena, "*:*:*:%s:", quote_passfile(plan->arena, role));
}

bool standby_uses_role(const struct database_plan *plan, const struct database_host *host,
                       const char *role)
{
    if (host->server == NULL)
        return host->passfile != NULL && strstr(host->passfile, line_start(plan, role)) != NULL;
    return host != plan->primary && strcmp(standby_option(plan, host, "user"), role) == 0;
}

bool standby_files_cover(const struct database_plan *plan, const char *role)
{
    int64_t unknown = 0;

    FOR_EACH_HOST (plan, host) {
        unknown += json_number(json_object_get(host->server, "senders"), role, 0);
        if (!standby_uses_role(plan, host, role))
            continue;
        if (!is_used(plan, host))
            return false;
        unknown -= json_flag(host->server, "receives", false);
    }
    return unknown <= 0;
}

/* NULL: no file. Only the passwords of deploy's own roles are certain to be right. */
static const char *wanted_text(const struct database_plan *plan, const struct database_host *host)
{
    struct arena *arena = plan->arena;
    const char *user = standby_option(plan, host, "user");
    const char *start = line_start(plan, user);

    if (host->passfile == NULL || !is_used(plan, host))
        return NULL;
    for (const struct account *at = plan->accounts; at < plan->accounts + ACCOUNT_API; at++)
        if (at->password != NULL && at->origin != ORIGIN_OTHER && strcmp(at->user, user) == 0)
            return arena_printf(arena, "%s%s\n", start, quote_passfile(arena, at->password));
    for (const char *line = host->passfile; *line != '\0'; line = hba_next_line(line))
        if (strncmp(line, start, strlen(start)) == 0)
            return arena_strndup(arena, line, (size_t) (hba_next_line(line) - line));
    return host->passfile;
}

static bool differs(const struct database_host *host, const char *wanted)
{
    return host->server != NULL && host->passfile != NULL &&
           (wanted == NULL || strcmp(wanted, host->passfile) != 0);
}

void standby_files_describe(const struct database_plan *plan, struct buffer *text)
{
    FOR_EACH_HOST (plan, host) {
        const char *wanted = wanted_text(plan, host);

        if (!differs(host, wanted))
            continue;
        if (wanted == NULL)
            buffer_printf(text, "remove the unused %s on %s\n", path_of(plan, host), host->name);
        else
            buffer_printf(text, "write only the password for primary_conninfo to %s on %s\n",
                          path_of(plan, host), host->name);
    }
}

static struct remote_command write_command(const struct database_plan *plan,
                                           const struct database_host *host, const char *wanted)
{
    struct arena *arena = plan->arena;
    const char *path = path_of(plan, host);

    if (wanted == NULL)
        return host_files(plan, "remove", (const char *[3]){path}, NULL);
    const char *checksum = payload_sha256(arena, host->passfile, strlen(host->passfile));
    return host_files(plan, "replace",
                      (const char *[3]){path, arena_printf(arena, "%zu", strlen(wanted)), "-"},
                      arena_printf(arena, "%s  -\n%s", checksum, wanted));
}

void standby_files_write(struct database_plan *plan)
{
    struct remote_command *commands = hosts_commands(plan);

    FOR_EACH_HOST (plan, host) {
        const char *wanted = wanted_text(plan, host);

        if (differs(host, wanted))
            commands[host - plan->hosts] = write_command(plan, host, wanted);
    }
    hosts_run(plan, commands, "could not change the standby's password file");
}
