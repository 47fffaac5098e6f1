/* SPDX-License-Identifier: MIT */
/* Which poolers the workload's connections pass, where they come from and where they go. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/os/host_lookup.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/pooler_text.h"

/* The first, if the entry lists several. */
static const char *target_of(const struct database_plan *plan, const char *entry)
{
    const char *hosts = pooler_parameter(plan->arena, entry, "host", "/");

    return arena_strndup(plan->arena, hosts, strcspn(hosts, ","));
}

static bool is_socket(const char *target)
{
    return target[0] == '/' || target[0] == '@';
}

static bool is_local(const char *target)
{
    return is_socket(target) || strcmp(target, "localhost") == 0 ||
           strcmp(target, "127.0.0.1") == 0 || strcmp(target, "::1") == 0;
}

static bool is_at_endpoint(const struct database_plan *plan, const struct pooler *pooler)
{
    return pooler_port(pooler) == endpoint_port(plan) &&
           (host_is(pooler->host, ROLE_DATABASE | ROLE_PROXY) ||
            host_at(plan, plan->topology->endpoint.address) == pooler->host);
}

/* How surely an entry leads to this cluster. */
enum reach { REACH_NONE, REACH_POSSIBLE, REACH_MEMBER };

static enum reach reach_of(const struct database_plan *plan, const struct pooler *pooler,
                           const char *entry)
{
    const char *target = target_of(plan, entry);
    const struct database_host *host = is_local(target) ? pooler->host : host_at(plan, target);
    bool same_port = strtoll(pooler_parameter(plan->arena, entry, "port", "5432"), NULL, 10) ==
                     plan->topology->database.port;

    if (host != NULL && host_is(host, ROLE_DATABASE) && same_port)
        return REACH_MEMBER;
    /* It may go on through a proxy, or to a virtual IP. */
    if (is_at_endpoint(plan, pooler) || strcmp(target, plan->topology->endpoint.address) == 0 ||
        (host != NULL && host_is(host, ROLE_PROXY) && !host_is(host, ROLE_DATABASE)))
        return REACH_POSSIBLE;
    return REACH_NONE;
}

/* The entry whose server a new one gets, or NULL. */
static const char *model_entry(const struct database_plan *plan, const struct pooler *pooler)
{
    json_t *entries = json_object_get(pooler->sections, "databases"), *value;
    const char *best = json_text(entries, "*", NULL), *name;

    json_object_foreach(entries, name, value)
    {
        if (best == NULL ||
            reach_of(plan, pooler, json_string_value(value)) > reach_of(plan, pooler, best))
            best = json_string_value(value);
    }
    if (best == NULL && !in_containers(plan) &&
        json_text(pooler->host->server, "socket", "")[0] == '/')
        return arena_printf(plan->arena, "host='%s' port=%" PRId64,
                            json_text(pooler->host->server, "socket", ""),
                            plan->topology->database.port);
    return best;
}

static const char *server_part(struct arena *arena, const char *entry)
{
    const char *host = pooler_parameter(arena, entry, "host", NULL);
    const char *port = pooler_parameter(arena, entry, "port", "5432");

    if (host == NULL)
        return arena_printf(arena, "port=%s", port);
    return arena_printf(arena, strchr(host, ' ') != NULL ? "host='%s' port=%s" : "host=%s port=%s",
                        host, port);
}

static void choose_entry(const struct database_plan *plan, struct pooler *pooler)
{
    const json_t *entries = json_object_get(pooler->sections, "databases");
    const char *own = json_text(entries, plan->database, NULL);
    const char *entry = own != NULL ? own : model_entry(plan, pooler);

    if (entry == NULL || reach_of(plan, pooler, entry) == REACH_NONE)
        return;
    pooler->has_entry =
        own != NULL || (entry == json_text(entries, "*", NULL) &&
                        pooler_parameter(plan->arena, entry, "user", NULL) == NULL &&
                        pooler_parameter(plan->arena, entry, "dbname", NULL) == NULL);
    pooler->entry = pooler->has_entry ? entry : server_part(plan->arena, entry);
}

bool endpoint_is_server(struct database_plan *plan)
{
    struct remote_command probe =
        pooler_command(plan, "is_server", plan->topology->endpoint.address,
                       arena_printf(plan->arena, "%" PRId64, endpoint_port(plan)));

    FOR_EACH_HOST (plan, host)
        if (plan->endpoint == ENDPOINT_UNTESTED && host_is(host, ROLE_CLIENT))
            plan->endpoint = host_run(plan, host, &probe, NULL) ? ENDPOINT_SERVER : ENDPOINT_OTHER;
    return plan->endpoint == ENDPOINT_SERVER;
}

/* With `port` 0, on any port. */
static bool has_pooler(const struct database_plan *plan, const struct database_host *host,
                       int64_t port)
{
    FOR_EACH_POOLER (plan, pooler)
        if (pooler->host == host && (port == 0 || pooler_port(pooler) == port))
            return true;
    return false;
}

static void warn_of_stopped(const struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host)
        if (host_serves(host) && has_pooler(plan, plan->primary, 0) && !has_pooler(plan, host, 0))
            fprintf(stderr,
                    "warning: PgBouncer runs on %s, but not on %s. If clients use one there after "
                    "a failover, start it and run deploy again.\n",
                    plan->primary->name, host->name);
}

void poolers_select(struct database_plan *plan)
{
    bool is_one_hop = false;

    if (plan->poolers != NULL && endpoint_is_server(plan))
        plan->poolers = NULL;
    FOR_EACH_POOLER (plan, pooler) {
        choose_entry(plan, pooler);
        is_one_hop |= pooler->entry != NULL && is_at_endpoint(plan, pooler) &&
                      reach_of(plan, pooler, pooler->entry) == REACH_MEMBER;
    }
    for (struct pooler **link = &plan->poolers; *link != NULL;) {
        if ((*link)->entry == NULL || (is_one_hop && pooler_port(*link) != endpoint_port(plan)))
            *link = (*link)->next;
        else
            link = &(*link)->next;
    }
    warn_of_stopped(plan);
}

const char *pooler_address(const struct database_plan *plan, const struct pooler *pooler)
{
    const char *loopback = NULL;

    for (char *rest = arena_strdup(plan->arena, pooler_setting(pooler, "listen_addr", ""));
         rest != NULL;) {
        const char *word = strsep(&rest, ", ");

        if (strcmp(word, "*") == 0 || strcmp(word, "0.0.0.0") == 0 ||
            host_at(plan, word) == pooler->host)
            return pooler->host->address;
        if (strcmp(word, "localhost") == 0 || strcmp(word, "127.0.0.1") == 0)
            loopback = "127.0.0.1";
    }
    return loopback;
}

/* Behind a virtual IP, the proxy of any member may be the one in use. */
static bool connects_to(const struct database_plan *plan, const struct database_host *host,
                        const struct pooler *pooler)
{
    const struct database_host *endpoint = host_at(plan, plan->topology->endpoint.address);

    if (pooler_port(pooler) != endpoint_port(plan))
        return host == endpoint ||
               host_is(host, endpoint == NULL ? ROLE_PROXY | ROLE_DATABASE : ROLE_PROXY);
    return host_is(host, ROLE_CLIENT) ||
           (host_is(host, ROLE_PROXY) && !has_pooler(plan, host, endpoint_port(plan)));
}

const json_t *pooler_clients(const struct database_plan *plan, const struct pooler *pooler)
{
    json_t *addresses = json_own(plan->arena, json_array());
    const char *own = pooler_address(plan, pooler), *endpoint = plan->topology->endpoint.address;

    if (own != NULL && is_local(own))
        return json_own(plan->arena, json_pack("[s]", own));
    FOR_EACH_HOST (plan, host)
        if (host->address != NULL && connects_to(plan, host, pooler))
            list_add(addresses, host->address);
    /* A connection to a virtual IP from the host that holds it comes from that address. */
    if (is_at_endpoint(plan, pooler) && host_is(pooler->host, ROLE_CLIENT) &&
        host_is_numeric(endpoint))
        list_add(addresses, endpoint);
    return addresses;
}

const json_t *pooler_sources(const struct database_plan *plan, const struct pooler *pooler,
                             const struct database_host *server)
{
    json_t *addresses = json_own(plan->arena, json_array());
    const char *target = target_of(plan, pooler->entry);

    if ((!is_local(target) || reach_of(plan, pooler, pooler->entry) != REACH_MEMBER) &&
        pooler->host->address != NULL)
        list_add(addresses, pooler->host->address);
    if (server != pooler->host)
        return addresses;
    if (is_socket(target)) {
        list_add(addresses, "");
    } else if (strcmp(target, "localhost") == 0) {
        list_add(addresses, "127.0.0.1");
        list_add(addresses, "::1");
    } else if (host_is_numeric(target) && host_at(plan, target) == NULL) {
        list_add(addresses, target); /* loopback, or a virtual IP while this host holds it */
    }
    return addresses;
}

bool poolers_may_lack_tls(struct database_plan *plan, const char *address)
{
    if (plan->topology->endpoint.address == NULL || endpoint_is_server(plan))
        return false;
    FOR_EACH_POOLER (plan, pooler) {
        if (pooler_requires_tls(pooler, "server_tls_sslmode"))
            continue;
        FOR_EACH_HOST (plan, server)
            if (reach_of(plan, pooler, pooler->entry) != REACH_MEMBER ||
                json_lists(pooler_sources(plan, pooler, server), address))
                return true;
    }
    /* Nothing is known of another kind of pooler, of one outside the nodes, or of a stopped one. */
    const struct database_host *host = host_at(plan, address);
    return plan->poolers == NULL || host == NULL ||
           (!has_pooler(plan, host, 0) && json_array_size(host_recorded(plan, host, "pooler")) > 0);
}
