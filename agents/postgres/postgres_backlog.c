/* SPDX-License-Identifier: MIT */
/* postgres.backlog: how much WAL is left to replay, and how much more there is room for. */
#include <sys/statvfs.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/os/container.h"

enum { ASK_MS = 2000 };

#define SETTING(name) "(SELECT setting::bigint FROM pg_settings WHERE name = '" name "')"

/* clang-format off */
#define QUERY(wal_bytes)                                                                           \
    "SELECT json_build_object('primary', NOT pg_is_in_recovery(), 'lsn', lsn::text,"               \
    " 'wal_bytes', " wal_bytes ","                                                                 \
    " 'redo_lsn', (SELECT redo_lsn::text FROM pg_control_checkpoint()),"                           \
    " 'replay_lsn', (SELECT max(replay_lsn)::text FROM pg_stat_replication"                        \
    " WHERE lower(application_name) IN (%s)),"                                                     \
    " 'checkpointer', (SELECT min(pid) FROM pg_stat_activity WHERE backend_type = 'checkpointer'),"\
    " 'slot_room', (SELECT min(greatest(0, keep * 1048576 - (lsn - restart_lsn)))"                 \
    " FROM pg_replication_slots, " SETTING("max_slot_wal_keep_size") " AS setting (keep)"          \
    " WHERE keep >= 0 AND wal_status <> 'lost' AND restart_lsn IS NOT NULL),"                      \
    " 'waiting', (SELECT count(*) FROM pg_ls_archive_statusdir() WHERE right(name, 5) = 'ready')," \
    " 'segment_bytes', " SETTING("wal_segment_size") ","                                           \
    " 'max_wal_bytes', " SETTING("max_wal_size") " * 1048576,"                                     \
    " 'checkpoint_ms', " SETTING("checkpoint_timeout") " * 1000,"                                  \
    " 'standby_delay_ms', nullif(" SETTING("max_standby_streaming_delay") ", -1),"                 \
    " 'completion', current_setting('checkpoint_completion_target')::numeric(4, 3))"               \
    " FROM (SELECT CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(),"         \
    " pg_last_wal_replay_lsn()) ELSE pg_current_wal_lsn() END AS lsn) AS here"
/* clang-format on */

/* No scenario holds the replay of a standby outside the topology. */
static const char *member_names(struct arena *arena, const struct session *session)
{
    const char *names = "NULL";

    for (size_t i = 0; i < session->peer_count; i++)
        names = arena_printf(arena, "%s, lower(%s)", names,
                             quote_literal(arena, session->peers[i].application_name));
    return names;
}

static json_t *ask_server(struct arena *arena, const struct method_call *call)
{
    int64_t deadline_ns = postgres_deadline(call->deadline_ns, ASK_MS);
    OWNED_PG PGconn *connection = NULL;
    struct error ignored = {0};
    json_t *answer = NULL;

    if (postgres_connect(call->session, NULL, NULL, deadline_ns, &connection, &ignored) !=
        STATUS_OK)
        return NULL;
    const char *sql = arena_printf(arena,
                                   PQserverVersion(connection) >= 140000
                                       ? QUERY("(SELECT wal_bytes FROM pg_stat_wal)")
                                       : QUERY("NULL"),
                                   member_names(arena, call->session));
    return postgres_query_json(connection, sql, deadline_ns, &answer, &ignored) == STATUS_OK
               ? answer
               : NULL;
}

static void add_volume(json_t *volumes, const char *path)
{
    struct statvfs info;

    if (path != NULL && statvfs(path, &info) == 0 && info.f_blocks > 0)
        json_array_append_new(volumes,
                              JSON_OF(preflight_volume, .path = path,
                                      .free_bytes = (int64_t) (info.f_bavail * info.f_frsize),
                                      .total_bytes = (int64_t) (info.f_blocks * info.f_frsize)));
}

enum status postgres_backlog(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data = call->session->database.data;

    if (data == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "this node has no data directory");
    json_t *server = ask_server(arena, call), *volumes = json_array();
    add_volume(volumes, data);
    add_volume(volumes, postgres_path(arena, call->session, "pg_wal"));
    const char *archive = json_text(call->session->archive, "files", NULL);
    if (archive != NULL)
        add_volume(volumes, postgres_path(arena, call->session, archive));
    for (const char *const *space = container_server_paths(
             arena, data, call->session->database.container_data, "pg_tblspc/*");
         *space != NULL; space++)
        add_volume(volumes, *space);
    *ret_result = json_pack("{s:o, s:o?}", "volumes", volumes, "server", server);
    return STATUS_OK;
}
