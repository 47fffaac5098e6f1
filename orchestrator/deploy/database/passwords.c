/* SPDX-License-Identifier: MIT */
/*
 * Chooses each account's password and writes its file. The files are written before the roles, so
 * that a later deploy finds the password of every role that an earlier one created.
 */
#include <libgen.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/path.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/pgwire/scram.h"
#include "orchestrator/deploy/database/standby_files.h"
#include "orchestrator/discovery/node_access.h"

enum { RANDOM_BYTES = 24 };

static bool needs_file(const struct database_host *host, enum account_kind kind)
{
    return host_is(host, kind == ACCOUNT_API ? ROLE_DATABASE : ROLE_DATABASE | ROLE_CLIENT);
}

static const char *verifier_of(const struct database_plan *plan, const struct account *account)
{
    const json_t *roles = json_object_get(plan->primary->server, "roles");

    return json_text(json_object_get(roles, account->user), "verifier", "");
}

/*
 * The best that a host has: one that works, then one from the user's file, then one of deploy. A
 * new role does not get the last, which on a shared client host is that of another cluster.
 */
static const char *existing_password(const struct database_plan *plan, enum account_kind kind)
{
    const char *best = NULL;

    FOR_EACH_HOST (plan, host) {
        const struct password_file *file = &host->files[kind];

        if (file->origin == ORIGIN_MISSING || file->found[0] == '\0')
            continue;
        if (scram_secret_matches(verifier_of(plan, &plan->accounts[kind]), file->found))
            return file->found;
        if (file->origin == ORIGIN_OTHER ||
            (best == NULL && plan->accounts[kind].origin != ORIGIN_MISSING))
            best = file->found;
    }
    return best;
}

static enum status random_password(struct arena *arena, const char **ret_password,
                                   struct error *err)
{
    unsigned char bytes[RANDOM_BYTES];

    if (RAND_bytes(bytes, sizeof bytes) != 1)
        return error_set(err, STATUS_SYSTEM, "could not generate a random password");
    *ret_password = arena_hex(arena, bytes, sizeof bytes);
    return STATUS_OK;
}

static bool same(const char *a, const char *b)
{
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

static enum status no_password(const struct account *account, struct error *err)
{
    error_set(err, STATUS_REFUSED,
              "role %s was not created by deploy, and no node has its password in %s",
              account->user, account->file);
    error_hint(err, "Write the password into that file on one node, with mode 600, or name a new "
                    "role in the topology.");
    return STATUS_REFUSED;
}

static enum status no_file(const struct account *account, struct error *err)
{
    error_set(err, STATUS_INVALID,
              "role %s does not exist, and the topology gives it no "
              "password-file",
              account->user);
    error_hint(err, "Add a password-file, such as " SITE_CONFIG "/%s.pass.", account->user);
    return STATUS_INVALID;
}

/* A pooler needs the server's own verifier, with the same salt. */
static enum status choose_verifier(const struct database_plan *plan, struct account *account,
                                   struct error *err)
{
    char *fresh = arena_alloc(plan->arena, SCRAM_SECRET_SIZE);

    account->verifier = account->set_password ? fresh : verifier_of(plan, account);
    for (const struct account *earlier = plan->accounts; earlier < account; earlier++)
        if (earlier->set_password && same(earlier->user, account->user))
            account->verifier = earlier->verifier;
    return account->set_password ? scram_secret(account->password, SCRAM_ITERATIONS, fresh, err)
                                 : STATUS_OK;
}

/* Why a new password would lock out somebody, or NULL. */
static const char *renewal_obstacle(const struct database_plan *plan, const struct account *account)
{
    for (enum account_kind kind = 0; kind < ACCOUNT_API; kind++) {
        const struct account *other = &plan->accounts[kind];

        if (!same(other->user, account->user) && !same(other->file, account->file))
            continue;
        if (other->origin == ORIGIN_OTHER)
            return arena_printf(plan->arena, "deploy did not create role %s", other->user);
        FOR_EACH_HOST (plan, host)
            if (host->files[kind].origin == ORIGIN_OTHER)
                return arena_printf(plan->arena, "deploy did not create %s on %s", other->file,
                                    host->name);
        if (other->user != NULL && !standby_files_cover(plan, other->user))
            return "a standby replicates with a copy of it that Ordeal did not write";
    }
    return NULL;
}

static bool renews(const struct database_plan *plan, const struct account *account)
{
    if (!plan->renew)
        return false;
    const char *obstacle = renewal_obstacle(plan, account);
    if (obstacle != NULL)
        fprintf(stderr, "warning: role %s keeps its password: %s\n", account->user, obstacle);
    return obstacle == NULL;
}

/* Accounts that share a role or a file share the password, and the first of a role sets it. */
static enum status choose(struct database_plan *plan, enum account_kind kind, struct error *err)
{
    struct account *account = &plan->accounts[kind];
    bool sets = account->origin != ORIGIN_OTHER;

    if (account->file == NULL)
        return account->origin == ORIGIN_MISSING ? no_file(account, err) : STATUS_OK;
    account->password = renews(plan, account) ? NULL : existing_password(plan, kind);
    for (const struct account *earlier = plan->accounts; earlier < account; earlier++) {
        if (earlier->password != NULL &&
            (same(earlier->user, account->user) || same(earlier->file, account->file)))
            account->password = earlier->password;
        sets &= earlier->password == NULL || !same(earlier->user, account->user);
    }
    if (account->password == NULL && account->origin == ORIGIN_OTHER)
        return no_password(account, err);
    if (account->password == NULL)
        TRY(random_password(plan->arena, &account->password, err));
    account->set_password =
        sets && !scram_secret_matches(verifier_of(plan, account), account->password);
    return choose_verifier(plan, account, err);
}

static void want(struct password_file *file, const char *password)
{
    if (file->origin != ORIGIN_OTHER && !same(file->found, password))
        file->wanted = password;
}

static void take_api_password(const struct database_plan *plan, const char *title,
                              struct database_host *host, const struct remote_command *command)
{
    const char *path = plan->accounts[ACCOUNT_API].file;
    struct error error = {0};

    if (node_result(command, &error) == STATUS_OK) {
        want(&host->files[ACCOUNT_API], command->output);
    } else if (host->files[ACCOUNT_API].origin == ORIGIN_MISSING) {
        error_hint(&error,
                   "Write the password of %s's REST API into that file, with mode "
                   "600, or remove ha.user and ha.password-file from the topology.",
                   title);
        host_fail(host, &error, arena_printf(plan->arena, "could not fill %s", path));
    }
}

/* Each node's manager may have a password of its own. */
static void plan_api(struct database_plan *plan, const struct manager *manager)
{
    struct remote_command *commands = hosts_commands(plan);

    for (size_t i = 0; i < plan->count; i++)
        if (needs_file(&plan->hosts[i], ACCOUNT_API) &&
            plan->hosts[i].files[ACCOUNT_API].origin != ORIGIN_OTHER)
            commands[i] = host_action(plan, manager, "api-password", NULL);
    hosts_run(plan, commands, NULL);
    for (size_t i = 0; i < plan->count; i++)
        if (commands[i].script != NULL && site_host_ok(plan->hosts[i].site))
            take_api_password(plan, manager->title, &plan->hosts[i], &commands[i]);
}

enum status passwords_plan(struct database_plan *plan, struct error *err)
{
    const struct manager *manager = manager_find(plan->topology->ha.manager);

    for (enum account_kind kind = 0; kind < ACCOUNT_API; kind++) {
        const struct account *account = &plan->accounts[kind];

        if (account->user != NULL)
            TRY(choose(plan, kind, err));
        FOR_EACH_HOST (plan, host)
            if (account->password != NULL && needs_file(host, kind))
                want(&host->files[kind], account->password);
    }
    if (plan->accounts[ACCOUNT_API].file != NULL && manager != NULL && manager->has_api_password)
        plan_api(plan, manager);
    return STATUS_OK;
}

/* Files in one directory on the same hosts share a line: `lines` maps its end to their labels. */
static void add_to_line(struct arena *arena, json_t *lines, const char *path, const json_t *hosts,
                        const char *label)
{
    const char *end = arena_printf(arena, "%s on %s", dirname(arena_strdup(arena, path)),
                                   list_text(arena, hosts, ", "));

    if (json_object_get(lines, end) == NULL)
        json_object_set_new_nocheck(lines, end, json_array());
    list_add(json_object_get(lines, end), label);
}

void passwords_describe(const struct database_plan *plan, struct buffer *text)
{
    json_t *lines = json_own(plan->arena, json_object()), *labels;
    const char *end;

    for (enum account_kind kind = 0; kind <= ACCOUNT_API; kind++) {
        json_t *names = json_own(plan->arena, json_array());

        FOR_EACH_HOST (plan, host)
            if (site_host_ok(host->site) && host->files[kind].wanted != NULL)
                list_add(names, host->name);
        if (json_array_size(names) > 0)
            add_to_line(plan->arena, lines, plan->accounts[kind].file, names,
                        kind == ACCOUNT_API
                            ? arena_printf(plan->arena, "%s's REST API",
                                           manager_find(plan->topology->ha.manager)->title)
                            : plan->accounts[kind].user);
    }
    json_object_foreach(lines, end, labels)
    {
        buffer_printf(text, "write the password%s of %s to %s\n",
                      json_array_size(labels) > 1 ? "s" : "", list_text(plan->arena, labels, ", "),
                      end);
    }
}

static struct remote_command write_command(const struct database_plan *plan, const char *path,
                                           const char *password)
{
    const char *line = arena_printf(plan->arena, "%s\n", password);
    const char *size = arena_printf(plan->arena, "%zu", strlen(line));

    return host_files(plan, "put_password", (const char *[3]){path, size}, line);
}

void passwords_write(struct database_plan *plan)
{
    for (enum account_kind kind = 0; kind <= ACCOUNT_API; kind++) {
        struct remote_command *commands = hosts_commands(plan);
        const char *path = plan->accounts[kind].file;

        if (path == NULL)
            continue;
        for (size_t i = 0; i < plan->count; i++)
            if (plan->hosts[i].files[kind].wanted != NULL)
                commands[i] = write_command(plan, path, plan->hosts[i].files[kind].wanted);
        hosts_run(plan, commands, arena_printf(plan->arena, "could not write %s", path));
    }
}

void passwords_describe_removal(const struct database_plan *plan, struct buffer *text)
{
    json_t *paths = json_own(plan->arena, json_object()), *names;
    json_t *lines = json_own(plan->arena, json_object());
    const char *path, *end;

    FOR_EACH_HOST (plan, host)
        for (size_t i = 0; site_host_ok(host->site) && i < json_array_size(host->records); i++) {
            path = text_after_word(json_string_value(json_array_get(host->records, i)), "password");
            if (path != NULL && json_object_get(paths, path) == NULL)
                json_object_set_new_nocheck(paths, path, json_array());
            if (path != NULL)
                list_add(json_object_get(paths, path), host->name);
        }
    json_object_foreach(paths, path, names)
    {
        add_to_line(plan->arena, lines, path, names, path_base(path));
    }
    json_object_foreach(lines, end, names)
    {
        buffer_printf(text, "remove %s from %s\n", list_text(plan->arena, names, ", "), end);
    }
}
