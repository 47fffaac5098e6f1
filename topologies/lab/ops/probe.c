/* SPDX-License-Identifier: MIT */
#include "topologies/lab/ops/probe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/common/tcp_probe.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/pg/pg.h"
#include "topologies/lab/lab.h"
#include "topologies/lab/state.h"

enum { TRY_MS = 1000, LOOK_AGAIN_MS = 10 };

bool probe_tcp(const char *address, int port, int64_t deadline_ns)
{
    enum tcp_outcome outcome = TCP_SILENT;
    struct error ignored = {0};

    return tcp_probe(address, port, deadline_left_ms(deadline_ns), &outcome, &ignored) ==
               STATUS_OK &&
           outcome == TCP_CONNECTED;
}

static enum status login(const char *lab, const char *address, int port, bool admin,
                         int64_t deadline_ns, PGconn **ret_connection, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_target target = {
        .host = address,
        .port = port,
        .database = admin ? "postgres" : DATABASE_LOAD,
        .user = admin ? USER_ADMIN : USER_LOAD,
        .password_file = lab_path(arena, lab, admin ? "secrets/admin.pass" : "secrets/load.pass"),
        .sslmode = "verify-ca", /* through HAProxy the address is not the server's */
        .ssl_root = lab_path(arena, lab, "pki/ca.crt"),
        .application = "ordeal lab",
    };

    return pg_connect(&target, deadline_ns, ret_connection, err);
}

/*
 * Of a standby the control file knows the timeline of the last restart point only, its receiver
 * the one that it streams.
 */
void probe_postgres(const char *lab, const char *address, int port, int64_t deadline_ns,
                    struct probe_server *ret_server)
{
    static const char sql[] =
        "SELECT CASE WHEN pg_is_in_recovery() THEN 'standby ' || coalesce((SELECT received_tli"
        " FROM pg_stat_wal_receiver), (SELECT timeline_id FROM pg_control_checkpoint()))"
        " ELSE 'primary ' || ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))"
        "::bit(32)::int END";
    OWNED_PG PGconn *connection = NULL;
    char text[64] = "";
    struct error err = {0};
    enum status status = login(lab, address, port, true, deadline_ns, &connection, &err);

    *ret_server = (struct probe_server){0};
    if (status == STATUS_OK)
        status = pg_query_text(connection, sql, deadline_ns, text, sizeof(text), &err);
    if (status != STATUS_OK) {
        ret_server->silent = status == STATUS_UNREACHABLE;
        utf8_print(ret_server->error, sizeof(ret_server->error), "%s", err.message);
        return;
    }
    ret_server->running = true;
    ret_server->in_recovery = strncmp(text, "standby", 7) == 0;
    const char *timeline = strchr(text, ' ');
    ret_server->timeline = timeline != NULL ? strtoll(timeline, NULL, 10) : 0;
}

/* ---- quorum ---- */

static enum status count_streaming(PGconn *connection, int64_t deadline_ns, int *ret_count,
                                   struct error *err)
{
    /* those of the primary's own zone are in no quorum, and stream all the same */
    static const char sql[] =
        "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND"
        " (sync_state <> 'async' OR position('\"' || application_name || '\"' IN"
        " current_setting('synchronous_standby_names')) = 0)";
    char text[32] = "";

    TRY(pg_query_text(connection, sql, deadline_ns, text, sizeof(text), err));
    *ret_count = (int) strtol(text, NULL, 10);
    return STATUS_OK;
}

/* A record of WAL makes it a transaction that waits; nothing is left of it. */
static enum status commit_once(const char *lab, const char *address, int port, int64_t deadline_ns,
                               struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    char text[32];
    enum status status = login(lab, address, port, false, deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = pg_query_text(connection, "SELECT pg_logical_emit_message(true, 'ordeal', 'up')",
                               deadline_ns, text, sizeof(text), err);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "test commit");
}

enum status probe_quorum(const char *lab, const char *address, int port, int standbys,
                         int64_t deadline_ns, struct error *err)
{
    PGconn *connection = NULL;
    int streaming = 0;
    enum status status;

    for (;;) {
        int64_t try_ns = MIN(deadline_in_ms(TRY_MS), deadline_ns);

        status = connection != NULL ? STATUS_OK
                                    : login(lab, address, port, true, try_ns, &connection, err);
        if (status == STATUS_OK)
            status = count_streaming(connection, try_ns, &streaming, err);
        if (status == STATUS_OK && streaming >= standbys)
            break;
        if (status != STATUS_OK) { /* after a statement without an answer it takes no other one */
            PQfinish(connection);
            connection = NULL;
        }
        if (!wait_more(deadline_ns, LOOK_AGAIN_MS))
            break;
    }
    PQfinish(connection);
    if (status != STATUS_OK)
        return error_context(err, "the primary on %s", address);
    if (streaming < standbys)
        return error_set(err, STATUS_TIMEOUT,
                         "only %d of %d standbys are streaming with the expected sync_state",
                         streaming, standbys);
    return commit_once(lab, address, port, deadline_ns, err);
}
