/* SPDX-License-Identifier: MIT */
/* What each pooler lacks to admit the workload: its database, its role, or a rule. */
#include <string.h>

#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/pooler_text.h"

static const struct account *workload(const struct database_plan *plan)
{
    return &plan->accounts[ACCOUNT_WORKLOAD];
}

static bool has_auth_type(const struct pooler *pooler, const char *type)
{
    return strcasecmp(pooler_setting(pooler, "auth_type", "md5"), type) == 0;
}

static void add_setting(const struct database_plan *plan, struct pooler *pooler,
                        const char *section, const char *key, const char *value)
{
    struct pooler_file *file =
        pooler_open(plan, pooler, json_text(pooler->headings, section, pooler->ini));
    const char *setting = arena_printf(plan->arena, "%s = %s", hba_token(plan->arena, key), value);
    const char *text = pooler_ini_add(plan->arena, file->wanted, section, setting);
    struct error error = {0};

    if (text != NULL) {
        file->wanted = text;
        list_add(file->shown, setting);
        return;
    }
    error_set(&error, STATUS_UNSUPPORTED, "%s has no complete line [%s]", file->path, section);
    error_hint(&error, "Add that line, and run deploy again.");
    host_fail(pooler->host, &error, NULL);
}

/* ---- auth_hba_file ---- */

static struct hba_login client_login(const struct database_plan *plan, const struct pooler *pooler,
                                     const char *address)
{
    return (struct hba_login){
        .user = workload(plan)->user,
        .database = plan->database,
        .address = address,
        .tls = strcasecmp(pooler_setting(pooler, "client_tls_sslmode", "disable"), "disable") != 0};
}

/* How the pooler will authenticate the workload from this address; NULL if it will refuse it. */
static const char *client_method(const struct database_plan *plan, const struct pooler *pooler,
                                 const char *address)
{
    struct hba_login login = client_login(plan, pooler, address);

    if (pooler->hba == NULL)
        return pooler_setting(pooler, "auth_type", "md5");
    return hba_method(pooler_hba_rows(plan->arena, pooler->hba->wanted), &login);
}

static void admit(const struct database_plan *plan, struct pooler *pooler, const char *address)
{
    struct hba_login login = client_login(plan, pooler, address);
    json_t *rules = hba_conf_rules(plan->arena, pooler->hba->wanted);
    const char *rule = hba_rule(plan->arena, &login);

    list_add(rules, rule);
    list_add(pooler->hba->shown, rule);
    pooler->hba->wanted = hba_conf_edit(plan->arena, pooler->hba->wanted, rules);
}

/* ---- auth_file ---- */

static bool is_without_scram(const char *method)
{
    return method != NULL &&
           (strcasecmp(method, "plain") == 0 || strcasecmp(method, "password") == 0 ||
            strcasecmp(method, "trust") == 0);
}

/* With a verifier, PgBouncer can log in to the server only if both logins use SCRAM. */
static bool needs_password(const struct database_plan *plan, const struct pooler *pooler)
{
    FOR_EACH_TEXT (pooler_clients(plan, pooler), address)
        if (is_without_scram(client_method(plan, pooler, address)))
            return true;
    FOR_EACH_HOST (plan, host)
        FOR_EACH_TEXT (pooler_sources(plan, pooler, host), address) {
            struct hba_login login =
                client_login(plan, pooler, address[0] != '\0' ? address : NULL);

            login.tls = pooler_requires_tls(pooler, "server_tls_sslmode");
            const char *method = hba_method(json_object_get(host->server, "hba"), &login);
            if (method != NULL && strcmp(method, "password") == 0)
                return true;
        }
    return false;
}

static const char *entry_setting(const struct database_plan *plan, const struct pooler *pooler,
                                 const char *key, const char *fallback)
{
    return pooler_parameter(plan->arena, pooler->entry, key, pooler_setting(pooler, key, fallback));
}

/* The database that deploy creates has none of the cluster's functions and grants. */
static bool can_look_up(const struct database_plan *plan, const struct pooler *pooler)
{
    const json_t *server = plan->primary->server;
    const json_t *database = json_object_get(json_object_get(server, "databases"), plan->database);
    const char *user = entry_setting(plan, pooler, "auth_user", NULL);
    const char *query = entry_setting(plan, pooler, "auth_query", "pg_authid");

    if (user == NULL || needs_password(plan, pooler))
        return false;
    if (entry_setting(plan, pooler, "auth_dbname", NULL) != NULL ||
        (database != NULL && !json_flag(database, "deployed", false)))
        return true;
    return (strstr(query, "pg_authid") != NULL || strstr(query, "pg_shadow") != NULL) &&
           json_flag(json_object_get(json_object_get(server, "roles"), user), "superuser", false);
}

static void check_private(const struct database_plan *plan, const struct pooler *pooler)
{
    struct remote_command is_public = pooler_command(plan, "is_public", pooler->users->path, NULL);
    struct error error = {0};

    if (!host_run(plan, pooler->host, &is_public, NULL))
        return;
    error_set(
        &error, STATUS_REFUSED,
        "PgBouncer does not use SCRAM and needs the password of %s in %s, which all users can read",
        workload(plan)->user, pooler->users->path);
    error_hint(&error, "Run `chown %s %s` and `chmod o-r %s`, and then deploy again.",
               pooler->owner, pooler->users->path, pooler->users->path);
    host_fail(pooler->host, &error, NULL);
}

static void add_auth_file(const struct database_plan *plan, struct pooler *pooler)
{
    const char *path = arena_printf(plan->arena, "%s.ordeal-users",
                                    json_text(pooler->headings, "pgbouncer", pooler->ini));

    pooler->users = pooler_open(plan, pooler, path);
    add_setting(plan, pooler, "pgbouncer", "auth_file", path);
}

static bool file_needs_password(const struct database_plan *plan, const struct pooler_file *file)
{
    FOR_EACH_POOLER (plan, pooler)
        if (pooler->users == file && needs_password(plan, pooler))
            return true;
    return false;
}

/* An entry takes precedence over auth_query. PgBouncer ignores the rest of its line. */
static void list_user(const struct database_plan *plan, struct pooler *pooler)
{
    const struct account *account = workload(plan);
    json_t *lines = json_own(plan->arena, json_array());

    if (pooler->users == NULL)
        add_auth_file(plan, pooler);
    struct pooler_file *file = pooler->users;
    bool plain = file_needs_password(plan, file);
    if (plain)
        check_private(plan, pooler);
    list_add(lines, arena_printf(plan->arena, "\"%s\" %s " HBA_MARK, account->user,
                                 quote_identifier(plan->arena,
                                                  plain ? account->password : account->verifier)));
    list_add(file->shown, arena_printf(plan->arena, "\"%s\" with its %s", account->user,
                                       plain ? "password" : "SCRAM verifier"));
    file->wanted = hba_conf_edit(plan->arena, file->wanted, lines);
    file->owner = pooler->owner;
}

void poolers_replace_lookups(struct database_plan *plan)
{
    FOR_EACH_POOLER (plan, pooler)
        if (pooler->looks_up_user && pooler->lookup_failed) {
            list_user(plan, pooler);
            pooler->looks_up_user = false;
        }
}

static void plan_user(const struct database_plan *plan, struct pooler *pooler)
{
    const char *user = workload(plan)->user,
               *text = pooler->users != NULL ? pooler->users->found : "";

    if (pooler->users != NULL &&
        pooler_lists_user(plan->arena, pooler_text_restore(plan->arena, text), user))
        pooler->advice = arena_printf(plan->arena,
                                      "%s on %s has a line for %s that deploy did not write. "
                                      "Remove it, and run deploy again.",
                                      pooler->users->path, pooler->host->name, user);
    else if (!pooler_lists_user(plan->arena, text, user) && can_look_up(plan, pooler))
        pooler->looks_up_user = true;
    else
        list_user(plan, pooler);
}

/* ---- the whole ---- */

/* Why deploy cannot make the pooler accept the role, or NULL. */
static const char *obstacle(const struct database_plan *plan, const struct pooler *pooler)
{
    if (has_auth_type(pooler, "cert") ||
        strcasecmp(pooler_setting(pooler, "client_tls_sslmode", ""), "verify-full") == 0)
        return "requires client certificates, which Ordeal does not have. Name an endpoint that "
               "takes passwords in the topology";
    if (has_auth_type(pooler, "pam") || has_auth_type(pooler, "ldap") ||
        has_auth_type(pooler, "any"))
        return "does not check passwords itself. Name a role and a database that it admits in "
               "database.workload";
    if (workload(plan)->origin == ORIGIN_OTHER || workload(plan)->password == NULL)
        return "must admit the workload's role, for which deploy changes nothing because it did "
               "not create it. Name a new role in database.workload";
    return NULL;
}

const char *pooler_test_address(const struct database_plan *plan, const struct pooler *pooler)
{
    const char *address = pooler_address(plan, pooler);
    const char *method = address != NULL ? client_method(plan, pooler, address) : NULL;

    if (method == NULL || obstacle(plan, pooler) != NULL ||
        (is_without_scram(method) && !needs_password(plan, pooler)))
        return NULL;
    return address;
}

static void plan_pooler(const struct database_plan *plan, struct pooler *pooler)
{
    const char *problem = obstacle(plan, pooler);

    if (!pooler->has_entry)
        add_setting(plan, pooler, "databases", plan->database, pooler->entry);
    if (problem != NULL) {
        pooler->advice = arena_printf(plan->arena, "PgBouncer on %s (%s) %s.", pooler->host->name,
                                      pooler->ini, problem);
        return;
    }
    FOR_EACH_TEXT (pooler_clients(plan, pooler), address)
        if (pooler->hba != NULL && client_method(plan, pooler, address) == NULL)
            admit(plan, pooler, address);
    plan_user(plan, pooler);
}

void poolers_plan(struct database_plan *plan)
{
    if (plan->topology->endpoint.address == NULL || workload(plan)->user == NULL)
        return;
    poolers_survey(plan);
    poolers_select(plan);
    FOR_EACH_POOLER (plan, pooler)
        plan_pooler(plan, pooler);
}
