/* SPDX-License-Identifier: MIT */
/* Creates and drops the roles and the workload's database, on the primary. */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/plan.h"
#include "orchestrator/deploy/database/standby_files.h"
#include "orchestrator/discovery/node_access.h"
#include "topologies/ha/layout.h"

enum { SQL_MAX = 1 << 20, REPLAY_MS = 30000 };
/* CREATE DATABASE and DROP DATABASE may wait for a checkpoint, which takes long on a busy server.
 */
enum { SQL_MS = 600000 };

/* A commit must not wait for a synchronous standby that is gone, nor a lock be awaited for ever. */
#define SETTINGS "SET synchronous_commit = local; SET lock_timeout = '20s';\n"

/*
 * For the rest of a transaction. Every kind of logging, also pgaudit's, passes log_min_messages.
 * Other processes log a session's activity after a crash or a deadlock.
 */
#define UNRECORDED                                                                                 \
    "SET LOCAL track_activities = off; SET LOCAL pg_stat_statements.track_utility = off;"          \
    "SET LOCAL log_min_messages = panic;\n"

static const char *const attributes[ACCOUNT_API] = {
    [ACCOUNT_SUPERUSER] = " SUPERUSER",
    [ACCOUNT_WORKLOAD] = "",
    [ACCOUNT_REPLICATION] = " REPLICATION",
};

/* `catalog` is "roles" or "databases". */
static const json_t *entry(const struct database_plan *plan, const char *catalog, const char *name)
{
    return json_object_get(json_object_get(plan->primary->server, catalog), name);
}

json_t *roles_deployed(struct arena *arena, const json_t *server, const char *catalog)
{
    json_t *names = json_own(arena, json_array());
    json_t *entries = json_object_get(server, catalog), *value;
    const char *name;

    json_object_foreach(entries, name, value)
    {
        if (json_flag(value, "deployed", false))
            list_add(names, name);
    }
    return names;
}

static json_t *deployed(const struct database_plan *plan, const char *catalog)
{
    return roles_deployed(plan->arena, plan->primary->server, catalog);
}

static enum status run_sql(struct database_plan *plan, const char *database, const char *sql,
                           const char **ret_output, struct error *err)
{
    struct remote_command command =
        host_sql(plan, database, arena_printf(plan->arena, SETTINGS "%s", sql));

    if (!site_host_ok(plan->primary->site))
        return error_set(err, STATUS_FAILED, "the primary's host %s failed", plan->primary->name);
    command.timeout_ms = SQL_MS;
    host_run(plan, plan->primary, &command, NULL);
    if (ret_output != NULL)
        *ret_output = command.output;
    return node_result(&command, err);
}

/* ---- deploy ---- */

static enum status check_name(const char *name, struct error *err)
{
    if (hba_can_name(name))
        return STATUS_OK;
    error_set(err, STATUS_INVALID, "cannot use \"%s\" as the name of a role or database", name);
    error_hint(err, "Use at most 63 bytes, without double quotes, control characters or a "
                    "leading slash.");
    return STATUS_INVALID;
}

static enum status plan_role(struct database_plan *plan, enum account_kind kind, struct error *err)
{
    struct account *account = &plan->accounts[kind];
    const json_t *role = entry(plan, "roles", account->user);

    if (role != NULL)
        account->origin = json_flag(role, "deployed", false) ? ORIGIN_DEPLOY : ORIGIN_OTHER;
    if (kind != ACCOUNT_SUPERUSER || role == NULL || json_flag(role, "superuser", false))
        return account->origin == ORIGIN_OTHER ? STATUS_OK : check_name(account->user, err);
    error_set(err, STATUS_REFUSED, "role %s exists and is not a superuser", account->user);
    error_hint(err, "Name a superuser in database.superuser, or a new role for deploy to create.");
    return STATUS_REFUSED;
}

enum status roles_plan(struct database_plan *plan, struct error *err)
{
    enum status status = check_name(plan->database, err);

    for (enum account_kind kind = 0; kind < ACCOUNT_API && status == STATUS_OK; kind++)
        if (plan->accounts[kind].user != NULL)
            status = plan_role(plan, kind, err);
    plan->create_database = plan->accounts[ACCOUNT_WORKLOAD].user != NULL &&
                            entry(plan, "databases", plan->database) == NULL;
    return status;
}

/* The attributes of all accounts that use this role. */
static const char *attributes_of(const struct database_plan *plan, const char *user)
{
    const char *text = "LOGIN";

    for (enum account_kind kind = 0; kind < ACCOUNT_API; kind++)
        if (user != NULL && plan->accounts[kind].user != NULL &&
            strcmp(plan->accounts[kind].user, user) == 0)
            text = arena_printf(plan->arena, "%s%s", text, attributes[kind]);
    return text;
}

/* Releases up to 1.1 made the workload's role the owner of the database. */
static bool lacks_grants(const struct database_plan *plan)
{
    const json_t *database = entry(plan, "databases", plan->database);

    return plan->accounts[ACCOUNT_WORKLOAD].user != NULL &&
           json_flag(database, "deployed", false) && !json_flag(database, "granted", false);
}

void roles_describe(const struct database_plan *plan, struct buffer *text)
{
    for (const struct account *at = plan->accounts; at < plan->accounts + ACCOUNT_API; at++) {
        if (at->user == NULL || !at->set_password)
            continue;
        if (at->origin == ORIGIN_MISSING)
            buffer_printf(text, "create role %s (%s)\n", at->user, attributes_of(plan, at->user));
        else
            buffer_printf(text, "set the password of role %s\n", at->user);
    }
    if (plan->create_database)
        buffer_printf(text, "create database %s\n", plan->database);
    if (lacks_grants(plan))
        buffer_printf(text, "make a superuser the owner of database %s\n", plan->database);
}

/* The verifier has a statement of its own, so that the server can log the role's creation. */
static void append_role(const struct database_plan *plan, const struct account *account,
                        struct buffer *sql, struct buffer *secret_sql)
{
    const char *role = quote_identifier(plan->arena, account->user);

    buffer_printf(sql, "%s ROLE %s %s; COMMENT ON ROLE %s IS '%s';\n",
                  account->origin == ORIGIN_MISSING ? "CREATE" : "ALTER", role,
                  attributes_of(plan, account->user), role, DATABASE_MARK);
    buffer_printf(secret_sql, "ALTER ROLE %s PASSWORD '%s';\n", role, account->verifier);
}

/* Nobody can connect to it, and so prevent the renaming, before it is complete. */
static void append_database(const struct database_plan *plan, struct buffer *sql)
{
    const char *name = quote_identifier(plan->arena, plan->database);

    if (entry(plan, "databases", DATABASE_UNFINISHED) == NULL)
        buffer_puts(sql, "CREATE DATABASE " DATABASE_UNFINISHED
                         " TEMPLATE template0 ALLOW_CONNECTIONS false;\n");
    buffer_printf(sql,
                  "BEGIN; ALTER DATABASE " DATABASE_UNFINISHED " RENAME TO %s;"
                  "ALTER DATABASE %s ALLOW_CONNECTIONS true;"
                  "COMMENT ON DATABASE %s IS '" DATABASE_MARK "'; COMMIT;\n",
                  name, name, name);
}

/* User loads create their own tables. */
enum status roles_grant(struct database_plan *plan, struct error *err)
{
    if (!plan->create_database && !lacks_grants(plan))
        return STATUS_OK;
    const char *name = quote_identifier(plan->arena, plan->database);
    const char *role = quote_identifier(plan->arena, plan->accounts[ACCOUNT_WORKLOAD].user);

    return run_sql(
        plan, plan->database,
        arena_printf(plan->arena,
                     "BEGIN; ALTER DATABASE %s OWNER TO CURRENT_USER;"
                     "GRANT ALL ON DATABASE %s TO %s; CREATE SCHEMA IF NOT EXISTS public;"
                     "GRANT ALL ON SCHEMA public TO %s; COMMIT;\n",
                     name, name, role, role),
        NULL, err);
}

static void fail_replay(struct database_host *host)
{
    struct error error = {0};

    error_set(&error, STATUS_TIMEOUT, "the standby has not replayed the new roles after %d s",
              REPLAY_MS / 1000);
    error_hint(&error, "Check that it streams from the primary, and run deploy again.");
    host_fail(host, &error, NULL);
}

void roles_wait_for_replay(struct database_plan *plan, const char *lsn)
{
    struct remote_command *commands = hosts_commands(plan);
    int64_t deadline_ns = deadline_in_ms(REPLAY_MS);
    const char *sql = arena_printf(plan->arena, "SELECT pg_last_wal_replay_lsn() >= %s",
                                   quote_literal(plan->arena, lsn));
    bool waiting;

    for (size_t i = 0; i < plan->count; i++)
        if (host_serves(&plan->hosts[i]) && &plan->hosts[i] != plan->primary &&
            !plan->hosts[i].awaits_roles)
            commands[i] = host_sql(plan, NULL, sql);
    do {
        hosts_run(plan, commands, "could not ask the standby for its position");
        waiting = false;
        for (size_t i = 0; i < plan->count; i++) {
            if (!host_serves(&plan->hosts[i]) ||
                (commands[i].script != NULL && commands[i].output[0] == 't'))
                commands[i].script = NULL;
            waiting |= commands[i].script != NULL;
        }
    } while (waiting && wait_more(deadline_ns, HOSTS_POLL_MS));
    for (size_t i = 0; i < plan->count; i++)
        if (commands[i].script != NULL)
            fail_replay(&plan->hosts[i]);
}

static bool knows_accounts(const struct database_plan *plan, const struct database_host *host)
{
    const json_t *roles = json_object_get(host->server, "roles");

    for (const struct account *at = plan->accounts; at < plan->accounts + ACCOUNT_API; at++)
        if (at->user != NULL && (at->set_password || !json_equal(json_object_get(roles, at->user),
                                                                 entry(plan, "roles", at->user))))
            return false;
    return json_object_get(json_object_get(host->server, "databases"), plan->database) != NULL;
}

static void mark_delayed(struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host) {
        int64_t delay_ms = json_number(host->server, "delay_ms", 0);
        char delay[32];

        host->awaits_roles = host_serves(host) && host != plan->primary &&
                             delay_ms > LAYOUT_SHORT_DELAY_MS && !knows_accounts(plan, host);
        if (host->awaits_roles)
            fprintf(stderr,
                    "warning: %s is a delayed standby and gets Ordeal's roles within %s. Run "
                    "deploy again then, to test its logins; until then runs are refused.\n",
                    host->name, units_duration_text(delay_ms, delay, sizeof delay));
    }
}

static enum status creation_failed(const struct database_plan *plan, struct error *err)
{
    if (err != NULL && err->code == STATUS_DATABASE && strcasestr(err->message, "password") != NULL)
        error_hint(err, "Deploy sends passwords as SCRAM verifiers, which a module that checks "
                        "passwords may refuse. Exempt these roles, or create them and their "
                        "password files yourself.");
    return error_context(err, "could not create the roles and the database on %s",
                         plan->primary->name);
}

enum status roles_create(struct database_plan *plan, const char **ret_lsn, struct error *err)
{
    OWNED_BUFFER struct buffer roles = BUFFER(SQL_MAX);
    OWNED_BUFFER struct buffer passwords = BUFFER(SQL_MAX);
    OWNED_BUFFER struct buffer sql = BUFFER(SQL_MAX);
    const char *lsn = "";
    bool lags = false; /* as after an interrupted deploy */

    *ret_lsn = NULL;
    mark_delayed(plan);
    FOR_EACH_HOST (plan, host)
        lags |= host_serves(host) && !host->awaits_roles && !knows_accounts(plan, host);
    for (const struct account *at = plan->accounts; at < plan->accounts + ACCOUNT_API; at++)
        if (at->user != NULL && at->set_password)
            append_role(plan, at, &roles, &passwords);
    if (roles.length == 0 && !plan->create_database && !lags)
        return STATUS_OK;
    buffer_printf(&sql, "BEGIN; %s" UNRECORDED "%s COMMIT;\n", buffer_text(&roles),
                  buffer_text(&passwords));
    if (plan->create_database)
        append_database(plan, &sql);
    buffer_puts(&sql, "SELECT pg_current_wal_flush_lsn();\n");
    if (run_sql(plan, NULL, buffer_text(&sql), &lsn, err) != STATUS_OK)
        return creation_failed(plan, err);
    *ret_lsn = arena_strndup(plan->arena, lsn, strcspn(lsn, "\n"));
    return STATUS_OK;
}

/* ---- undeploy ---- */

/* A standby that Ordeal rebuilt or repointed connects as the topology's replication user. */
static enum status check_unused(const struct database_plan *plan, const char *role,
                                struct error *err)
{
    FOR_EACH_HOST (plan, host) {
        const char *standby = json_text(json_object_get(host->server, "standbys"), role, NULL);

        if (standby != NULL)
            error_set(err, STATUS_CONFLICT, "standby %s replicates from %s as role %s", standby,
                      host->name, role);
        else if (standby_uses_role(plan, host, role))
            error_set(err, STATUS_CONFLICT, "standby %s is set up to replicate as role %s",
                      host->name, role);
        else
            continue;
        error_hint(err, "Put your own replication user into its primary_conninfo, and run "
                        "undeploy again while the standby is running.");
        return STATUS_CONFLICT;
    }
    return STATUS_OK;
}

static bool uses_other_database(const struct database_plan *plan)
{
    const json_t *database = entry(plan, "databases", plan->database);

    return database != NULL && !json_flag(database, "deployed", false);
}

enum status roles_plan_drop(const struct database_plan *plan, struct buffer *text,
                            struct error *err)
{
    const json_t *databases = deployed(plan, "databases"), *roles = deployed(plan, "roles");
    enum status status = STATUS_OK;

    for (size_t i = 0; i < json_array_size(databases); i++)
        buffer_printf(text, "drop database %s with all that it contains\n",
                      json_string_value(json_array_get(databases, i)));
    for (size_t i = 0; i < json_array_size(roles) && status == STATUS_OK; i++) {
        const char *role = json_string_value(json_array_get(roles, i));

        buffer_printf(text, "drop role %s", role);
        if (uses_other_database(plan))
            buffer_printf(text, " and what it owns in database %s", plan->database);
        buffer_puts(text, "\n");
        status = check_unused(plan, role, err);
    }
    return status;
}

static const char *quoted_list(struct arena *arena, const json_t *names,
                               const char *(*quote)(struct arena *, const char *) )
{
    OWNED_JSON json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(names); i++)
        list_add(list, quote(arena, json_string_value(json_array_get(names, i))));
    return list_text(arena, list, ", ");
}

/* A session outlives its role. */
static void end_sessions(struct database_plan *plan, const json_t *roles)
{
    struct remote_command *commands = hosts_commands(plan);
    const char *sql = arena_printf(plan->arena,
                                   "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                                   " WHERE usename IN (%s) AND pid <> pg_backend_pid()",
                                   quoted_list(plan->arena, roles, quote_literal));

    for (size_t i = 0; i < plan->count; i++)
        if (host_serves(&plan->hosts[i]))
            commands[i] = host_sql(plan, NULL, sql);
    hosts_run(plan, commands, "could not end the sessions of Ordeal's roles");
}

static enum status drop_failed(const struct database_plan *plan, struct error *err)
{
    if (err != NULL && err->code == STATUS_DATABASE)
        error_hint(err, "The server's log names the objects in the way. Drop or reassign them, "
                        "and run undeploy again.");
    return error_context(err, "could not drop Ordeal's database and roles on %s",
                         plan->primary->name);
}

enum status roles_drop(struct database_plan *plan, struct error *err)
{
    const json_t *databases = deployed(plan, "databases"), *roles = deployed(plan, "roles");
    const char *names = quoted_list(plan->arena, roles, quote_identifier);
    const char *database = uses_other_database(plan) ? plan->database : NULL;
    OWNED_BUFFER struct buffer sql = BUFFER(SQL_MAX);

    for (size_t i = 0; i < json_array_size(databases); i++)
        buffer_printf(
            &sql, "DROP DATABASE IF EXISTS %s WITH (FORCE);\n",
            quote_identifier(plan->arena, json_string_value(json_array_get(databases, i))));
    if (json_array_size(roles) > 0) {
        end_sessions(plan, roles);
        buffer_printf(&sql, "BEGIN; %s DROP ROLE %s; COMMIT;\n",
                      database != NULL ? arena_printf(plan->arena, "DROP OWNED BY %s;", names) : "",
                      names);
    }
    if (sql.length > 0 && run_sql(plan, database, buffer_text(&sql), NULL, err) != STATUS_OK)
        return drop_failed(plan, err);
    return STATUS_OK;
}
