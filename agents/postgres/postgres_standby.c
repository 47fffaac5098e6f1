/* SPDX-License-Identifier: MIT */
/*
 * A standby's source, and its promotion.
 *
 * Stopping the receiver comes before an election: positions that still move cannot be compared.
 * After a restart the receive position goes back to the start of a segment, so that the position
 * that counts is the greater of received and replayed, once it has stopped moving. Replay of WAL
 * that was received does not move it, so an election does not wait for a replay backlog.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_upstream.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/pg/wal_segment.h"

enum { STILL_MS = 150, SHORT_MS = 2000, CONNINFO_SIZE = 4096 };

static enum status require_standby(const struct method_call *call, PGconn *connection,
                                   struct error *err)
{
    bool in_recovery = false;

    TRY(postgres_in_recovery(connection, call->deadline_ns, &in_recovery, err));
    if (!in_recovery)
        return error_set(err, STATUS_REFUSED, "PostgreSQL on %s is a primary", call->session->node);
    return STATUS_OK;
}

static enum status alter_system(PGconn *connection, const char *setting, const char *value,
                                int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *sql =
        arena_printf(arena, "ALTER SYSTEM SET %s = %s", setting, quote_literal(arena, value));

    return pg_query(connection, sql, deadline_ns, NULL, err);
}

/* Reload, and wait until a session sees the value. */
static enum status reload_until(PGconn *connection, const char *setting, const char *value,
                                int64_t deadline_ns, struct error *err)
{
    OWNED_BUFFER struct buffer sql = BUFFER(256);
    char seen[4096] = "";

    buffer_printf(&sql, "SELECT current_setting('%s')", setting);
    enum status status = pg_query(connection, "SELECT pg_reload_conf()", deadline_ns, NULL, err);
    while (status == STATUS_OK) {
        status = pg_query_text(connection, buffer_text(&sql), deadline_ns, seen, sizeof seen, err);
        if (status == STATUS_OK && strcmp(seen, value) == 0)
            return STATUS_OK;
        if (status == STATUS_OK && !postgres_wait_turn(deadline_ns))
            status = error_set(err, STATUS_TIMEOUT,
                               "the new value of %s did not take effect after the reload", setting);
    }
    return status;
}

static enum status read_conninfo(PGconn *connection, int64_t deadline_ns,
                                 char conninfo[CONNINFO_SIZE], struct error *err)
{
    return pg_query_text(connection, "SHOW primary_conninfo", deadline_ns, conninfo, CONNINFO_SIZE,
                         err);
}

static enum status set_conninfo(PGconn *connection, const char *conninfo, int64_t deadline_ns,
                                struct error *err)
{
    TRY(alter_system(connection, "primary_conninfo", conninfo, deadline_ns, err));
    return reload_until(connection, "primary_conninfo", conninfo, deadline_ns, err);
}

struct receiver_view {
    bool receiving;
    bool exhausted; /* the startup process waits for WAL: it has replayed all that it has */
    char status[32];
    char receive_lsn[PG_LSN_TEXT_SIZE], replay_lsn[PG_LSN_TEXT_SIZE];
};

static enum status view_receiver(PGconn *connection, int64_t deadline_ns,
                                 struct receiver_view *ret_view, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;
    struct receiver_view view = {0};

    TRY(pg_query(connection,
                 "SELECT (SELECT coalesce(status, 'starting') FROM pg_stat_wal_receiver LIMIT 1),"
                 " EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'walreceiver'),"
                 " pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn(),"
                 " EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup'"
                 " AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream'))",
                 deadline_ns, &result, err));
    snprintf(view.status, sizeof view.status, "%s", PQgetvalue(result, 0, 0));
    view.receiving = PQgetvalue(result, 0, 1)[0] == 't' || view.status[0] != '\0';
    snprintf(view.receive_lsn, sizeof view.receive_lsn, "%s", PQgetvalue(result, 0, 2));
    snprintf(view.replay_lsn, sizeof view.replay_lsn, "%s", PQgetvalue(result, 0, 3));
    view.exhausted = PQgetvalue(result, 0, 4)[0] == 't';
    *ret_view = view;
    return STATUS_OK;
}

/*
 * What was received in this life of the server counts, replayed or not. After a restart nothing
 * was: then only a startup process that waits for WAL has shown all that the standby holds; one
 * that stands still (a delay, a conflict, a pause) has not.
 */
static bool position_known(const struct receiver_view *view)
{
    uint64_t received = pg_lsn_parse(view->receive_lsn);

    return view->exhausted || (received != 0 && received >= pg_lsn_parse(view->replay_lsn));
}

/* No walreceiver, and the end of the standby's WAL has not moved for a while. */
static enum status wait_still(PGconn *connection, int64_t deadline_ns, struct receiver_view *view,
                              struct error *err)
{
    uint64_t before = 0;
    int64_t still_ns = deadline_in_ms(STILL_MS);

    do {
        TRY(view_receiver(connection, deadline_ns, view, err));
        uint64_t position = MAX(pg_lsn_parse(view->receive_lsn), pg_lsn_parse(view->replay_lsn));
        if (view->receiving || !position_known(view) || position != before)
            still_ns = deadline_in_ms(STILL_MS);
        else if (deadline_passed(still_ns))
            return STATUS_OK;
        before = position;
    } while (postgres_wait_turn(deadline_ns));
    if (view->receiving) {
        error_set(err, STATUS_TIMEOUT, "the walreceiver is still running, with status \"%s\"",
                  view->status);
        error_hint(err, "A frozen walreceiver exits when it is thawed.");
        return STATUS_TIMEOUT;
    }
    /* without a position, so that repeated attempts are reported once */
    return error_set(err, STATUS_TIMEOUT, "replay has not reached the end of the standby's WAL");
}

static enum status stop_receiver(const struct method_call *call, PGconn *connection,
                                 json_t **ret_result, struct error *err)
{
    const struct postgres_receiver_request *request = call->request;
    struct receiver_view view = {0};
    OWNED_JSON json_t *state = NULL;
    char current[CONNINFO_SIZE];

    TRY(read_conninfo(connection, call->deadline_ns, current, err));
    TRY(postgres_upstream_save(call->session, current, err));
    TRY(set_conninfo(connection, "", call->deadline_ns, err));
    TRY(wait_still(connection, call->deadline_ns, &view, err));
    TRY(postgres_describe(call->session, request->timeout_ms.value / 2, call->deadline_ns, &state,
                          err));
    *ret_result =
        json_pack("{s:n, s:b, s:s, s:s, s:O, s:O}", "source", "streaming", 0, "receive_lsn",
                  view.receive_lsn, "replay_lsn", view.replay_lsn, "lsn",
                  json_object_get(state, "lsn"), "timeline", json_object_get(state, "timeline"));
    return STATUS_OK;
}

static enum status point_receiver(const struct method_call *call, PGconn *connection,
                                  const char *source, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct session *session = call->session;
    const struct fault_peer *peer = NULL;
    const struct postgres_receiver_request *request = call->request;
    const char *slot = request->slot != NULL ? request->slot : postgres_slot_name(arena, session);
    char current[CONNINFO_SIZE];
    struct receiver_view view = {0};

    TRY(postgres_peer(session, source, &peer, err));
    TRY(read_conninfo(connection, call->deadline_ns, current, err));
    const char *conninfo = postgres_upstream(arena, call, peer, current);
    TRY(postgres_passfile_update(session, conninfo, err));
    TRY(alter_system(connection, "primary_slot_name", slot, call->deadline_ns, err));
    TRY(set_conninfo(connection, conninfo, call->deadline_ns, err));
    TRY(view_receiver(connection, call->deadline_ns, &view, err));
    postgres_upstream_forget(session);
    *ret_result = json_pack("{s:s, s:b, s:s, s:s}", "source", source, "streaming",
                            strcmp(view.status, "streaming") == 0, "receive_lsn", view.receive_lsn,
                            "replay_lsn", view.replay_lsn);
    return STATUS_OK;
}

enum status postgres_receiver(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    const struct postgres_receiver_request *request = call->request;
    const char *source = request->source;
    OWNED_PG PGconn *connection = NULL;
    enum status status =
        postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = require_standby(call, connection, err);
    if (status == STATUS_OK)
        status = source == NULL ? stop_receiver(call, connection, ret_result, err)
                                : point_receiver(call, connection, source, ret_result, err);
    if (status != STATUS_OK)
        return error_context(err, "could not set the upstream server of %s to %s",
                             call->session->node, source != NULL ? source : "none");
    return STATUS_OK;
}

/* --- promote ---------------------------------------------------------------------------------- */

static enum status current_timeline(PGconn *connection, int64_t deadline_ns, uint32_t *ret_timeline,
                                    struct error *err)
{
    char name[32];

    TRY(pg_query_text(connection, "SELECT pg_walfile_name(pg_current_wal_lsn())", deadline_ns, name,
                      sizeof name, err));
    name[8] = '\0';
    *ret_timeline = (uint32_t) strtoul(name, NULL, 16);
    return STATUS_OK;
}

static enum status wait_promoted(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    bool in_recovery = true;
    enum status status;

    do {
        status = postgres_in_recovery(connection, deadline_ns, &in_recovery, err);
        if (status != STATUS_OK || !in_recovery)
            return status;
    } while (postgres_wait_turn(deadline_ns));
    return error_set(err, STATUS_TIMEOUT,
                     "promotion was requested, but the server is still in recovery");
}

/*
 * Sent and not waited for: the server carries it out after we are gone. Until it is done the
 * control file names the old timeline, and pg_rewind from this server would see nothing to do.
 */
static void checkpoint_behind(PGconn *connection)
{
    if (PQsendQuery(connection, "CHECKPOINT") == 1 && PQflush(connection) != 0)
        return;
}

/*
 * A primary that dies while it pads a switched segment has sent the switch, and not the rest. The
 * new timeline then begins with the next segment, and that one is neither copied to it nor marked
 * for the archive by anybody, until a checkpoint wants to remove it: a hole for as long. So it is
 * marked now, as that checkpoint would (XLogArchiveCheckDone).
 */
static enum status mark_last_segment(const struct method_call *call, PGconn *connection,
                                     const struct server_timeline *fork, struct error *err)
{
    static const char unmarked[] =
        "SELECT name FROM pg_ls_waldir() AS wal WHERE current_setting('archive_mode') <> 'off'"
        " AND name = $1::text || substr(pg_walfile_name($2::pg_lsn), 9) AND NOT EXISTS (SELECT FROM"
        " pg_ls_archive_statusdir() AS mark WHERE starts_with(mark.name, wal.name) AND"
        " mark.name !~ 'backup')";
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG_RESULT PGresult *names = NULL;
    char last_byte[PG_LSN_TEXT_SIZE];
    const char *const values[] = {arena_printf(arena, "%08X", (unsigned) fork->timeline),
                                  last_byte};

    pg_lsn_text(fork->lsn - 1, last_byte);
    TRY(pg_query_params(connection, unmarked, 2, values, call->deadline_ns, &names, err));
    if (PQntuples(names) == 0)
        return STATUS_OK;
    const char *marks = postgres_path(arena, call->session, "pg_wal/archive_status");
    if (marks[0] == '\0')
        return error_system(err, "could not find pg_wal/archive_status");
    return postgres_write_file(call->session,
                               arena_printf(arena, "%s/%s.ready", marks, PQgetvalue(names, 0, 0)),
                               "", 0, err);
}

/* A primary ignores the setting, and needs the owner's options when it is a standby again. */
static void restore_conninfo(const struct method_call *call, PGconn *connection)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *saved = postgres_upstream_saved(arena, call->session);
    struct error error = {0};

    unlink(postgres_passfile(arena, call->session)); /* a rejoin writes it again */
    if (saved[0] != '\0' && set_conninfo(connection, saved, call->deadline_ns, &error) != STATUS_OK)
        log_error(&error);
    else
        postgres_upstream_forget(call->session);
}

/* Returns the history of its timeline. */
static struct postgres_history follow_up(struct arena *arena, const struct method_call *call,
                                         PGconn *connection, uint32_t timeline)
{
    const struct postgres_history history = postgres_history(arena, call->session, timeline);
    const struct server_timeline *fork =
        history.count > 0 ? &history.items[history.count - 1] : NULL;
    struct error unmarked = {0}; /* it leads all the same */

    if (fork != NULL && fork->lsn % WAL_SEGMENT_LEAST == 0 &&
        mark_last_segment(call, connection, fork, &unmarked) != STATUS_OK)
        log_error(&unmarked);
    restore_conninfo(call, connection);
    checkpoint_behind(connection);
    return history;
}

enum status postgres_promoted(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    uint32_t timeline = 0;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(current_timeline(connection, call->deadline_ns, &timeline, err));
    follow_up(arena, call, connection, timeline);
    *ret_result = json_object();
    return STATUS_OK;
}

enum status postgres_promote(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct session *session = call->session;
    OWNED_PG PGconn *connection = NULL;
    OWNED_ARENA struct arena *arena = arena_new();
    uint32_t timeline = 0;
    enum status status = postgres_connect(session, NULL, NULL, call->deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = require_standby(call, connection, err);
    if (status == STATUS_OK)
        status = pg_query(connection, "SELECT pg_promote(false)", call->deadline_ns, NULL, err);
    if (status == STATUS_OK)
        status = wait_promoted(connection, call->deadline_ns, err);
    int64_t promoted_ns = clock_boot_ns();
    if (status == STATUS_OK)
        status = current_timeline(connection, call->deadline_ns, &timeline, err);
    if (status != STATUS_OK)
        return error_context(err, "could not promote %s", session->node);
    const struct postgres_history history = follow_up(arena, call, connection, timeline);
    if (history.count == 0)
        return error_set(err, STATUS_FAILED, "%s was promoted, but timeline %u has no history file",
                         session->node, timeline);
    *ret_result = JSON_OF(postgres_promote_reply, .promoted_ns = promoted_ns, .timeline = timeline,
                          .fork_lsn = history.items[history.count - 1].lsn,
                          .history = {history.count, history.items});
    return STATUS_OK;
}
