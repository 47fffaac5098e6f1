/* SPDX-License-Identifier: MIT */
/* The replication logins that this member would need after a failover to each of the others. */
#include <string.h>

#include "agents/core/logins.h"
#include "agents/postgres/describe/describe.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"

enum { CONNINFO_BYTES = 2048 };

static struct member_login as_topology_says(const struct describing *self,
                                            const struct fault_peer *peer)
{
    int64_t deadline_ns = postgres_deadline(self->deadline_ns, LOGIN_MS);
    OWNED_PG PGconn *connection = NULL;
    struct error refusal = {0};
    enum status status = postgres_connect_replication(
        self->session, peer->address, "ordeal-control", deadline_ns, &connection, &refusal);

    return login_outcome(self->arena, peer->name, status, &refusal, deadline_ns);
}

/* On another network than the topology's, pg_hba.conf may have other rules. */
static bool is_member(const struct session *session, const char *host)
{
    for (size_t i = 0; i < session->peer_count; i++)
        if (strcmp(host, session->peers[i].address) == 0 ||
            strcmp(host, session->peers[i].name) == 0)
            return true;
    return false;
}

/* libpq's variables for primary_conninfo without its host; none if that is not a member. */
static struct texts standby_variables(const struct describing *self)
{
    char conninfo[CONNINFO_BYTES] = "";
    struct texts variables = {0};
    bool follows_member = false;

    if (pg_query_text(self->connection, "SHOW primary_conninfo", self->deadline_ns, conninfo,
                      sizeof conninfo, NULL) != STATUS_OK)
        return variables;
    redact_learn_from(conninfo);
    PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
    for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
        if (at->val != NULL && strncmp(at->keyword, "host", strlen("host")) == 0)
            follows_member = is_member(self->session, at->val);
        else if (at->val != NULL && at->envvar != NULL &&
                 strcmp(at->keyword, "application_name") != 0 &&
                 strcmp(at->keyword, "target_session_attrs") != 0)
            LIST_ADD(self->arena, variables,
                     arena_printf(self->arena, "%s=%s", at->envvar, at->val));
    PQconninfoFree(options);
    return follows_member ? variables : (struct texts){0};
}

/* psql runs as the server's user, so it finds the same password file and keys as the standby. */
static struct member_login as_standby(const struct describing *self, const struct fault_peer *peer)
{
    const struct texts variables = standby_variables(self);
    const char *const argv[] = {postgres_program(self->arena, self->session, "psql"),
                                "-Xwq",
                                "-h",
                                peer->address,
                                "-d",
                                "replication=true",
                                "-c",
                                "",
                                NULL};
    int64_t deadline_ns = postgres_deadline(self->deadline_ns, LOGIN_MS);
    OWNED_RESULT struct process_result result = {0};
    struct error refusal = {0};

    if (variables.count == 0)
        return (struct member_login){
            .node = peer->name,
            .error = "its primary_conninfo names no member, and the topology no replication user"};
    enum status status = postgres_run_spec(
        self->session, (struct process_spec){.argv = argv, .env = variables.items}, NULL,
        deadline_ns, &result, &refusal);
    const char *errors = buffer_text(&result.errors);
    if (errors[0] != '\0')
        error_set(&refusal, status, "%.*s", (int) strcspn(errors, "\n"), errors);
    struct member_login login =
        login_outcome(self->arena, peer->name, status, &refusal, deadline_ns);
    /* An HA manager may give the standby another password or key for another primary. */
    login.refused = login.refused && strstr(errors, "pg_hba.conf") != NULL;
    return login;
}

enum status describe_replication(const struct describing *self, json_t *logins, struct error *err)
{
    EACH (name, self->request->replicate_from) {
        const struct fault_peer *peer = NULL;

        TRY(postgres_peer(self->session, *name, &peer, err));
        if (strcmp(*name, self->session->node) == 0)
            continue;
        const struct member_login login =
            self->request->as_standby ? as_standby(self, peer) : as_topology_says(self, peer);
        json_array_append_new(logins, JSON_FROM(member_login, &login));
    }
    return STATUS_OK;
}
