/* SPDX-License-Identifier: MIT */
/* Which server a client has reached, and the settings that are in effect there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agents/load/client.h"
#include "lib/base/clock.h"

/* --- which node ------------------------------------------------------------------------------ */

static int node_by_identity(const struct client *client, uint64_t identity)
{
    const struct worker *worker = client->worker;

    for (size_t i = 0; identity != 0 && i < worker->plan->node_count; i++)
        if (atomic_load_explicit(&worker->shared->servers[i], memory_order_relaxed) == identity)
            return (int) i;
    return -1;
}

/* Every node has a loopback address, and a pooler on the node connects to it. */
static int node_by_address(const struct load_plan *plan, const char *address, const char *port)
{
    int found = -1;

    if (strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0)
        return -1;
    for (size_t i = 0; i < plan->node_count; i++) {
        const struct pg_target *target = &plan->nodes[i].target;
        if (i == plan->address || strcmp(target->host, address) != 0 ||
            target->port != strtol(port, NULL, 10))
            continue;
        if (found >= 0)
            return -1;
        found = (int) i;
    }
    return found;
}

/* Direct connections publish the identity of each node's server; the others look it up. */
static uint16_t identify(const struct client *client, uint64_t identity, const PGresult *row)
{
    const struct load_plan *plan = client->worker->plan;

    if (!client_uses_address(client)) {
        atomic_store_explicit(&client->worker->shared->servers[client->peer], identity,
                              memory_order_relaxed);
        return client->peer;
    }
    if (identity == client->server && client->node != plan->address)
        return client->node;
    int node = node_by_identity(client, identity);
    if (node < 0)
        node = node_by_address(plan, PQgetvalue(row, 0, SERVER_ADDRESS),
                               PQgetvalue(row, 0, SERVER_PORT));
    return node >= 0 ? (uint16_t) node : plan->address;
}

/* The number that stands for the timeline (lib/data/ledger_server.h); 0 when there are too many. */
static uint32_t number_primary(struct load_shared *shared, uint64_t identity, const PGresult *row)
{
    for (uint32_t i = 0; i < LOAD_PRIMARIES_MAX; i++) {
        struct load_primary *primary = &shared->primaries[i];
        uint64_t known = 0;

        if (atomic_compare_exchange_strong(&primary->identity, &known, identity) &&
            !PQgetisnull(row, 0, SERVER_ADDRESS))
            snprintf(primary->address, sizeof primary->address, "%s:%s",
                     PQgetvalue(row, 0, SERVER_ADDRESS), PQgetvalue(row, 0, SERVER_PORT));
        if (known == 0 || known == identity)
            return i + 1;
    }
    return 0;
}

/* --- the session ----------------------------------------------------------------------------- */

void server_record_session(struct client *client)
{
    struct ledger_record record = client_about(client, LEDGER_SESSION);

    record.class = (uint8_t) client->level;
    record.seq = client->sync_set;
    record.lsn = client->server;
    record.done_ns = clock_boot_ns();
    client->in_session = true;
    worker_record(client->worker, record);
}

static enum ledger_sync_set sync_set_of(const char *names)
{
    return names[0] != '\0' ? LEDGER_SYNC_NAMED : LEDGER_SYNC_EMPTY;
}

bool server_take_row(struct client *client, const PGresult *result)
{
    if (PQntuples(result) != 1 || PQnfields(result) != SERVER_FIELDS)
        return false;
    uint64_t identity = strtoull(PQgetvalue(result, 0, SERVER_IDENTITY), NULL, 10);
    uint16_t node = identify(client, identity, result);
    uint32_t timeline = statement_timeline(PQgetvalue(result, 0, SERVER_WAL_FILE));

    client->in_recovery = PQgetvalue(result, 0, SERVER_IN_RECOVERY)[0] == 't';
    if (!client->in_recovery)
        client->worker->shared->nodes[node].primary_ns = clock_boot_ns();
    if (client->worker->plan->by_url && !client->in_recovery)
        timeline = number_primary(client->worker->shared, identity, result);
    if (client->in_session && identity == client->server && node == client->node &&
        timeline == client->timeline)
        return true;
    client->server = identity;
    client->node = node;
    client->timeline = timeline;
    client->level = ledger_level_from_name(PQgetvalue(result, 0, SERVER_LEVEL));
    client->sync_set = sync_set_of(PQgetvalue(result, 0, SERVER_SYNC_SET));
    client->really_empty = false;
    if (client->in_session)
        server_record_session(client);
    return true;
}

bool server_is_abandoned(const struct client *client)
{
    enum { QUIET_MS = 500 };
    const struct load_shared *shared = client->worker->shared;
    int64_t served_ns = shared->nodes[client->node].served_ns;

    if (!client->worker->plan->withhold || client->group->role != LEDGER_DIRECT ||
        shared->nodes[client->node].server != client->server ||
        clock_boot_ns() - served_ns < QUIET_MS * NS_PER_MS)
        return false;
    for (size_t i = 0; i < client->worker->plan->node_count; i++)
        if (i != client->node && shared->nodes[i].primary_ns > served_ns)
            return false;
    return true;
}

/* Everything but these is above a warning. */
static bool hides_warnings(const char *client_min_messages)
{
    return strcmp(client_min_messages, "warning") != 0 &&
           strcmp(client_min_messages, "notice") != 0 && strcmp(client_min_messages, "log") != 0 &&
           strncmp(client_min_messages, "debug", 5) != 0;
}

/*
 * Patroni truncates postgresql.conf before it writes it. A session that reloads in between falls
 * back to the defaults, but its commits still wait: the checkpointer's reload decides that. One
 * setting less proves nothing, since the nodes may differ in it.
 */
static enum ledger_sync_set sync_set_in_force(const struct client *client, const PGresult *row)
{
    struct statement *statement = &client->worker->statement;
    enum ledger_sync_set sync_set = sync_set_of(PQgetvalue(row, 0, IN_FORCE_SYNC_SET));

    if (PQnfields(row) < IN_FORCE_FIELDS)
        return sync_set;
    long configured = strtol(PQgetvalue(row, 0, IN_FORCE_CONFIGURED), NULL, 10);
    statement->counted_server = client->server;
    if (configured > statement->most_configured)
        statement->most_configured = configured;
    bool file_lost = configured < statement->most_configured - 1;
    return sync_set == LEDGER_SYNC_EMPTY && file_lost ? LEDGER_SYNC_FILE_LOST : sync_set;
}

/* The count explains an empty list of standbys, and for that it must be known from before. */
bool server_needs_count(const struct client *client)
{
    return (client->sync_set != LEDGER_SYNC_NAMED && !client->really_empty) ||
           client->server != client->worker->statement.counted_server;
}

/* Where warnings are hidden nobody knows what an acknowledgement is worth. */
void server_take_in_force(struct client *client, const PGresult *result)
{
    bool counted = PQnfields(result) == IN_FORCE_FIELDS;

    if (PQntuples(result) != 1 || (!counted && PQnfields(result) != IN_FORCE_CONFIGURED))
        return;
    enum ledger_level level = ledger_level_from_name(PQgetvalue(result, 0, IN_FORCE_LEVEL));
    enum ledger_sync_set sync_set = sync_set_in_force(client, result);

    client->reply.needs_recheck =
        !counted && sync_set == LEDGER_SYNC_EMPTY && !client->really_empty;
    if (client->reply.needs_recheck)
        return;
    client->really_empty = sync_set == LEDGER_SYNC_EMPTY;
    uint32_t timeline = client->worker->plan->by_url
                            ? client->timeline
                            : statement_timeline(PQgetvalue(result, 0, IN_FORCE_WAL_FILE));

    client->lsn = pg_lsn_parse(PQgetvalue(result, 0, IN_FORCE_LSN));
    client->warnings_hidden = hides_warnings(PQgetvalue(result, 0, IN_FORCE_MESSAGES));
    if (client->warnings_hidden)
        level = LEDGER_LEVEL_UNKNOWN;
    if (level == client->level && timeline == client->timeline && sync_set == client->sync_set)
        return;
    client->level = level;
    client->timeline = timeline;
    client->sync_set = sync_set;
    server_record_session(client);
}
