/* SPDX-License-Identifier: MIT */
/*
 * The logins that the agents need. The plan can only predict from the rules which are admitted,
 * since the nodes have no agent yet; deploy then tries them all with `ordeald --check-login`.
 */
#include "orchestrator/deploy/database/logins.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/os/host_lookup.h"
#include "orchestrator/deploy/consent.h"
#include "orchestrator/deploy/database/hba_text.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/discovery/node_access.h"

/* Several, for a proxy with more than one source address, or a pooler that is slow to try again. */
enum { CORRECTIONS_MAX = 3, TEXT_MAX = 64 * 1024 };

enum route { ROUTE_DIRECT, ROUTE_SOCKET, ROUTE_ENDPOINT };

struct login {
    enum account_kind account;
    const char *database; /* NULL: replication */
    enum route route;
    struct database_host *server; /* NULL through the endpoint */
    struct pooler *pooler;        /* tested in place of the endpoint, or NULL */
};

struct logins {
    size_t count;
    struct login *items;
};

static void add(const struct database_plan *plan, struct logins *logins, struct login login)
{
    if (plan->accounts[login.account].user == NULL)
        return;
    *LIST_ADD(plan->arena, *logins) = login;
}

/* Without a replication user, a standby that Ordeal rebuilds uses the superuser. */
static void add_direct(const struct database_plan *plan, struct logins *logins,
                       const struct database_host *from, struct database_host *to)
{
    add(plan, logins, (struct login){ACCOUNT_SUPERUSER, "postgres", ROUTE_DIRECT, to, NULL});
    add(plan, logins, (struct login){ACCOUNT_SUPERUSER, plan->database, ROUTE_DIRECT, to, NULL});
    add(plan, logins, (struct login){ACCOUNT_WORKLOAD, plan->database, ROUTE_DIRECT, to, NULL});
    add(plan, logins, (struct login){ACCOUNT_REPLICATION, NULL, ROUTE_DIRECT, to, NULL});
    if (plan->accounts[ACCOUNT_SUPERUSER].origin == ORIGIN_OTHER)
        return; /* the agent can do without the next two, and deploy could not admit them */
    if (plan->accounts[ACCOUNT_REPLICATION].user == NULL &&
        (from->site->node->roles & ROLE_DATABASE) != 0)
        add(plan, logins, (struct login){ACCOUNT_SUPERUSER, NULL, ROUTE_DIRECT, to, NULL});
    if (from == to && json_text(to->server, "socket", "")[0] == '/')
        add(plan, logins, (struct login){ACCOUNT_SUPERUSER, "postgres", ROUTE_SOCKET, to, NULL});
}

static struct logins logins_of(const struct database_plan *plan, const struct database_host *from)
{
    unsigned roles = from->site->node->roles;
    struct logins logins = {0};

    FOR_EACH_HOST (plan, to)
        if ((roles & (ROLE_DATABASE | ROLE_CLIENT)) != 0 && host_serves(to) && !to->awaits_roles)
            add_direct(plan, &logins, from, to);
    if ((roles & ROLE_CLIENT) != 0 && plan->topology->endpoint.address != NULL)
        add(plan, &logins,
            (struct login){ACCOUNT_WORKLOAD, plan->database, ROUTE_ENDPOINT, NULL, NULL});
    FOR_EACH_POOLER (plan, pooler)
        if (pooler->host == from && host_serves(from) && !from->awaits_roles &&
            pooler_test_address(plan, pooler) != NULL)
            add(plan, &logins,
                (struct login){ACCOUNT_WORKLOAD, plan->database, ROUTE_ENDPOINT, NULL, pooler});
    return logins;
}

/* A rule placed first could lock out the present users of a role that deploy did not create. */
static bool may_add_rule(const struct database_plan *plan, const struct login *login)
{
    const struct account *account = &plan->accounts[login->account];

    return account->origin != ORIGIN_OTHER && account->file != NULL;
}

static struct hba_login seen_by_server(const struct database_plan *plan, const struct login *login,
                                       const char *address)
{
    bool is_tcp = login->route != ROUTE_SOCKET;

    return (struct hba_login){.user = plan->accounts[login->account].user,
                              .database = login->database,
                              /* amcheck may visit any database */
                              .any_database = is_tcp && login->account == ACCOUNT_SUPERUSER &&
                                              login->database != NULL,
                              .address = is_tcp ? address : NULL,
                              .tls = is_tcp && tls_is_offered(plan)};
}

/* ---- prediction ---- */

/* With sslmode=prefer, libpq tries again without TLS. */
static bool is_admitted(const struct database_plan *plan, const json_t *server,
                        struct hba_login login)
{
    const json_t *rules = json_object_get(server, "hba");

    login.tls = json_flag(server, "tls", false);
    if (hba_admits(rules, &login))
        return true;
    login.tls = false;
    return plan->topology->database.ssl_root == NULL && hba_admits(rules, &login);
}

/* The server shows only the rules of its present role. If it has others, Ordeal's own must admit.
 */
static void require(struct database_plan *plan, struct database_host *host,
                    const struct hba_login *seen, bool admitted)
{
    const char *rule = hba_rule(plan->arena, seen);

    if (host->hba.source.by_role != NULL ? hba_has_in_all_roles(host, rule) : admitted)
        return;
    list_add(plan->rules, rule);
    host->hba.change = true;
}

static void predict(struct database_plan *plan, const struct login *login, const char *address)
{
    struct hba_login seen = seen_by_server(plan, login, address);

    if (address != NULL && may_add_rule(plan, login))
        require(plan, login->server, &seen, is_admitted(plan, login->server->server, seen));
}

/* PgBouncer makes one attempt, and whether that uses TLS by default depends on its version. */
static bool admits_pooler(const json_t *server, const struct pooler *pooler, struct hba_login login)
{
    const json_t *rules = json_object_get(server, "hba");
    const char *mode = pooler_setting(pooler, "server_tls_sslmode", NULL);
    bool admitted = hba_admits(rules, &login);

    login.tls = json_flag(server, "tls", false);
    return admitted && (mode != NULL || hba_admits(rules, &login));
}

static void predict_pooler(struct database_plan *plan, const struct pooler *pooler,
                           struct database_host *to)
{
    const struct login login = {ACCOUNT_WORKLOAD, plan->database, ROUTE_DIRECT, to, NULL};
    bool prefers_tls = strcasecmp(pooler_setting(pooler, "server_tls_sslmode", ""), "prefer") == 0;

    FOR_EACH_TEXT (pooler_sources(plan, pooler, to), address) {
        struct hba_login seen = seen_by_server(plan, &login, address[0] != '\0' ? address : NULL);

        seen.tls = pooler_requires_tls(pooler, "server_tls_sslmode") ||
                   (prefers_tls && json_flag(to->server, "tls", false));
        if (host_serves(to) && may_add_rule(plan, &login))
            require(plan, to, &seen, admits_pooler(to->server, pooler, seen));
    }
}

/* A client on the member that holds a virtual IP connects from that address. */
static void predict_virtual_ip(struct database_plan *plan, struct database_host *host)
{
    const char *address = plan->topology->endpoint.address;

    if (host_serves(host) && host_is(host, ROLE_CLIENT) && address != NULL &&
        host_is_numeric(address) && endpoint_port(plan) == plan->topology->database.port)
        predict(plan, &(struct login){ACCOUNT_WORKLOAD, plan->database, ROUTE_DIRECT, host, NULL},
                address);
}

void logins_plan(struct database_plan *plan)
{
    bool has_workload = plan->accounts[ACCOUNT_WORKLOAD].user != NULL;

    FOR_EACH_HOST (plan, from) {
        struct logins logins = logins_of(plan, from);

        for (size_t i = 0; i < logins.count; i++)
            if (logins.items[i].server != NULL)
                predict(plan, &logins.items[i], from->address);
        FOR_EACH_HOST (plan, to)
            if (has_workload && (from->site->node->roles & ROLE_PROXY) != 0 && host_serves(to))
                predict(plan,
                        &(struct login){ACCOUNT_WORKLOAD, plan->database, ROUTE_DIRECT, to, NULL},
                        from->address);
        predict_virtual_ip(plan, from);
    }
    FOR_EACH_POOLER (plan, pooler)
        FOR_EACH_HOST (plan, to)
            predict_pooler(plan, pooler, to);
}

/* ---- confirmation ---- */

static const char *host_of(const struct database_plan *plan, const struct login *login)
{
    const struct database_host *server = login->server;

    if (login->pooler != NULL)
        return pooler_test_address(plan, login->pooler);
    if (server == NULL)
        return plan->topology->endpoint.address;
    if (login->route == ROUTE_SOCKET)
        return json_text(server->server, "socket", "");
    return server->address != NULL ? server->address : server->site->node->address;
}

static json_t *target_json(const struct database_plan *plan, const struct login *login)
{
    const struct topology *topology = plan->topology;
    const struct account *account = &plan->accounts[login->account];
    bool pooled = login->route == ROUTE_ENDPOINT;
    json_int_t port = pooled ? endpoint_port(plan) : topology->database.port;

    if (login->pooler != NULL)
        port = pooler_port(login->pooler);
    return json_pack("{s:s, s:I, s:s, s:s*, s:s*, s:s*, s:b, s:b}", "host", host_of(plan, login),
                     "port", port, "user", account->user, "password_file", account->file,
                     "database", login->database, "ssl_root",
                     login->pooler == NULL ? topology->database.ssl_root : NULL, "replication",
                     login->database == NULL, "pooled", pooled);
}

static struct remote_command check_command(const struct database_plan *plan,
                                           const struct logins *logins)
{
    OWNED_JSON json_t *targets = json_array();

    for (size_t i = 0; i < logins->count; i++)
        json_array_append_new(targets, target_json(plan, &logins->items[i]));
    OWNED_MEMORY char *text = json_dumps(targets, JSON_COMPACT);
    const char *input = arena_strdup(plan->arena, text != NULL ? text : "");
    return (struct remote_command){.script = "exec " SITE_PROGRAMS "/ordeald --check-login",
                                   .input = input,
                                   .input_size = strlen(input)};
}

static bool has_sqlstate(const struct error *error, const char *sqlstate)
{
    return error->code == STATUS_DATABASE && strcmp(error->detail, sqlstate) == 0;
}

/* A failed ident, certificate or LDAP check does not name the client's address. */
static bool is_own_refusal(const struct database_host *from, const struct login *login,
                           const struct error *refusal)
{
    return has_sqlstate(refusal, "28000") &&
           (login->route == ROUTE_SOCKET ||
            (login->route == ROUTE_DIRECT && from->address != NULL));
}

/* The server has refused a pooler on its Unix socket. */
static bool is_socket_refusal(const struct error *refusal)
{
    return strstr(refusal->message, "[local]") != NULL ||
           strstr(refusal->message, "Peer authentication") != NULL;
}

/* Such as a pooler's auth_user, for which a rule for Ordeal's role does nothing. */
static bool names_other_role(const struct database_plan *plan, const struct login *login,
                             const struct error *refusal)
{
    return strstr(refusal->message, "user \"") != NULL &&
           strstr(refusal->message, arena_printf(plan->arena, "user \"%s\"",
                                                 plan->accounts[login->account].user)) == NULL;
}

/* A failed auth_query may leave the client without an answer. */
static bool suspect_lookup(const struct database_plan *plan, const struct login *login,
                           const struct error *refusal)
{
    bool found = false;
    bool connected = endpoint_answered(refusal) || strstr(refusal->message, "timed out") != NULL;

    FOR_EACH_POOLER (plan, pooler)
        if (pooler->looks_up_user &&
            (login->pooler == pooler || (login->pooler == NULL && connected)))
            found = pooler->lookup_failed = true;
    return found;
}

static void add_rule(struct database_plan *plan, const struct database_host *from,
                     const struct hba_login *seen)
{
    const char *rule = hba_rule(plan->arena, seen);

    if (list_add(plan->rules, rule))
        fprintf(stderr, "%s: a login was refused, and needs the rule %.*s\n", from->name,
                (int) (strlen(rule) - strlen(" " HBA_MARK)), rule);
}

/* After a failover, a pooler without TLS on one member or proxy is replaced by that on another. */
static void add_rules_for_spares(struct database_plan *plan, const struct database_host *from,
                                 struct hba_login seen)
{
    const struct database_host *source = host_at(plan, seen.address);
    unsigned roles = source != NULL ? source->site->node->roles & (ROLE_DATABASE | ROLE_PROXY) : 0;

    FOR_EACH_HOST (plan, host) {
        seen.address = host->address;
        if (host_is(host, roles) && seen.address != NULL)
            add_rule(plan, from, &seen);
    }
}

static bool correct(struct database_plan *plan, const struct database_host *from,
                    const struct login *login, const struct error *refusal)
{
    const char *address = hba_refused_address(plan->arena, refusal->message);
    struct hba_login seen = seen_by_server(plan, login, address != NULL ? address : from->address);

    /* After a refusal, PgBouncer lets its clients wait for server_login_retry. */
    if (login->route == ROUTE_ENDPOINT && ((address == NULL && !is_socket_refusal(refusal)) ||
                                           names_other_role(plan, login, refusal)))
        return plan->endpoint_was_refused || suspect_lookup(plan, login, refusal);
    if (login->route == ROUTE_ENDPOINT)
        seen.address = address;
    else if (address == NULL && !is_own_refusal(from, login, refusal))
        return false;
    if (!may_add_rule(plan, login))
        return false;
    /* A pooler has its own settings for TLS. The second wording is that of PostgreSQL 13. */
    if (login->route == ROUTE_ENDPOINT && !endpoint_is_server(plan))
        seen.tls &= strstr(refusal->message, "SSL encryption") != NULL ||
                    strstr(refusal->message, "SSL on") != NULL;
    plan->endpoint_was_refused |= login->route == ROUTE_ENDPOINT;
    add_rule(plan, from, &seen);
    if (seen.address != NULL && !seen.tls && tls_is_offered(plan))
        add_rules_for_spares(plan, from, seen);
    FOR_EACH_HOST (plan, host)
        host->hba.change |= host_serves(host) && (login->server == NULL || login->server == host);
    return true;
}

static void explain(const struct database_plan *plan, struct database_host *from,
                    const struct login *login, struct error *error)
{
    const struct account *account = &plan->accounts[login->account];

    if (login->route == ROUTE_ENDPOINT)
        endpoint_advise(plan, from, login->pooler, error);
    else if (error->code == STATUS_UNREACHABLE && strstr(error->message, "password") == NULL)
        error_hint(error, "Every node must reach PostgreSQL on every database node. Check "
                          "listen_addresses, database.port and the firewall.");
    else if (has_sqlstate(error, "28P01") && from->files[login->account].origin == ORIGIN_OTHER)
        error_hint(error, "Deploy did not create %s and leaves it alone. Correct or remove it.",
                   account->file);
    else if (account->origin == ORIGIN_OTHER && error->hint[0] == '\0')
        error_hint(error, "Deploy changes nothing for a role that it did not create. Correct its "
                          "password or pg_hba rules, or name a new role in the topology.");
    error_detail(error, "%s", "");
}

/* Returns whether the logins have to be tried again. */
static bool judge(struct database_plan *plan, struct database_host *from,
                  const struct logins *logins, const json_t *results, bool may_correct)
{
    bool corrected = false;

    for (size_t i = 0; i < logins->count && site_host_ok(from->site); i++) {
        const struct login *login = &logins->items[i];
        const json_t *result = json_array_get(results, i);
        struct error error = {0};

        if (json_is_null(result) || (login->server != NULL && !host_serves(login->server)))
            continue;
        json_to_error(result, &error);
        if (may_correct && correct(plan, from, login, &error)) {
            corrected = true;
        } else if (!corrected) {
            explain(plan, from, login, &error);
            host_fail(from, &error, NULL);
        }
    }
    return corrected;
}

/* A container's socket has no lasting path on the host, and the agent can do without it. */
static struct logins testable(const struct database_plan *plan, struct logins all)
{
    struct logins logins = {0};

    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].route != ROUTE_SOCKET || !in_containers(plan))
            add(plan, &logins, all.items[i]);
    return logins;
}

static bool try_logins(struct database_plan *plan, bool may_correct)
{
    struct remote_command *commands = hosts_commands(plan);
    struct logins *logins = arena_array(plan->arena, plan->count, sizeof *logins);
    bool again = false;

    for (size_t i = 0; i < plan->count; i++) {
        logins[i] = testable(plan, logins_of(plan, &plan->hosts[i]));
        if (logins[i].count > 0)
            commands[i] = check_command(plan, &logins[i]);
    }
    hosts_run(plan, commands, "could not test the logins");
    for (size_t i = 0; i < plan->count; i++) {
        struct database_host *host = &plan->hosts[i];
        json_t *results = NULL;

        if (commands[i].script != NULL && site_host_ok(host->site) &&
            node_json(plan->arena, &commands[i], &results, &host->site->error) == STATUS_OK)
            again |= judge(plan, host, &logins[i], results, may_correct);
    }
    return again;
}

static void correct_poolers(struct database_plan *plan)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);

    poolers_replace_lookups(plan);
    poolers_describe(plan, &text);
    fputs(buffer_text(&text), stderr);
}

enum status logins_confirm(struct database_plan *plan, bool agreed, struct error *err)
{
    for (int round = 0; try_logins(plan, round < CORRECTIONS_MAX); round++) {
        correct_poolers(plan);

        TRY(certificate_guard(plan, err));
        TRY(consent_ask(json_equal(plan->rules, plan->earlier_rules) ? "Make these changes?"
                                                                     : "Change the pg_hba rules?",
                        agreed || round > 0, err));
        hba_check(plan);
        hba_apply(plan);
        poolers_apply(plan);
    }
    return STATUS_OK;
}
