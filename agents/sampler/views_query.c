/* SPDX-License-Identifier: MIT */
/* What PostgreSQL is asked once a second, by version: statements that give one row of JSON. */
#include <stdcountof.h>
#include <string.h>

#include "agents/sampler/views.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/ledger_server.h"

/* A member of a sample: an expression, or a subselect of one value. */
struct part {
    const char *name, *sql;
    int from; /* version of the server, as PQserverVersion() counts; 0: any from 13 on */
};

enum { PG_14 = 140000, PG_16 = 160000, PG_17 = 170000 };

/*
 * A snapshot is as old as the oldest transaction under way. Of holders of one age the cause is who
 * owns that transaction, else who has been there longest.
 */
#define OLDEST_FIRST " ORDER BY held DESC, own IS TRUE DESC, ms DESC NULLS LAST"

/*
 * to_jsonb() of whole rows, so that columns which come and go with versions need no list here. In
 * 17 the checkpointer's counters left bgwriter, in 18 the writes and syncs of wal went into io.
 */
static const struct part parts[] = {
    /* orchestrator/analysis/samples/unflushed.c needs the LSN read before standbys and slots */
    {"server",
     "jsonb_build_object('recovery', pg_is_in_recovery(), 'lsn', CASE WHEN pg_is_in_recovery()"
     " THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END, 'sync_set',"
     " current_setting('synchronous_standby_names'), 'receive_lsn',"
     " CASE WHEN pg_is_in_recovery() THEN pg_last_wal_receive_lsn() END,"
     " 'identity', " LEDGER_SERVER_IDENTITY ", 'session', pg_backend_pid(),"
     " 'reloaded', (date_part('epoch', pg_conf_load_time()) * 1e6)::bigint)",
     0},
    /* those that orchestrator/analysis/outage/phase_settings.c names */
    {"outage_settings",
     "SELECT jsonb_agg(name || ' = ' || value) FROM unnest('{archive_library,checkpoint_timeout,"
     "hot_standby_feedback,max_standby_streaming_delay,max_wal_size,recovery_init_sync_method,"
     "recovery_prefetch,wal_retrieve_retry_interval}'::text[]) name, current_setting(name, true) "
     "value"
     " WHERE value <> ''",
     0},
    {"activity",
     "SELECT jsonb_agg(jsonb_build_array(backend_type, state, wait_event_type, n, wait_event))"
     " FROM (SELECT backend_type, state, wait_event_type, wait_event, count(*) AS n"
     " FROM pg_stat_activity WHERE pid <> pg_backend_pid() GROUP BY 1, 2, 3, 4) a",
     0},
    {"standbys",
     "SELECT jsonb_agg(jsonb_build_object('name', application_name, 'state', state, 'sync',"
     " sync_state, 'sent_lsn', sent_lsn, 'write_lsn', write_lsn, 'flush_lsn', flush_lsn,"
     " 'replay_lsn', replay_lsn, 'write_lag_ms', extract(epoch FROM write_lag) * 1000,"
     " 'flush_lag_ms', extract(epoch FROM flush_lag) * 1000,"
     " 'replay_lag_ms', extract(epoch FROM replay_lag) * 1000, 'pid', pid))"
     " FROM pg_stat_replication",
     0},
    {"receiver",
     "SELECT jsonb_build_object('status', status, 'timeline', received_tli, 'written_lsn',"
     " written_lsn, 'flushed_lsn', flushed_lsn, 'latest_end_lsn', latest_end_lsn, 'silent_ms',"
     " extract(epoch FROM clock_timestamp() - last_msg_receipt_time) * 1000, 'slot', slot_name,"
     " 'sender_host', sender_host) FROM pg_stat_wal_receiver",
     0},
    {"slots",
     "SELECT jsonb_object_agg(slot_name, jsonb_strip_nulls(to_jsonb(s)"
     " - '{slot_name,datoid,plugin}'::text[])) FROM pg_replication_slots s",
     0},
    {"databases",
     "SELECT jsonb_object_agg(datname, to_jsonb(d) - '{datid,datname,stats_reset}'::text[])"
     " FROM (SELECT * FROM pg_stat_database WHERE datname NOT LIKE 'template_'"
     " ORDER BY numbackends DESC, datid LIMIT 4) d",
     0},
    {"slru",
     "SELECT jsonb_object_agg(name, to_jsonb(s) - '{name,stats_reset}'::text[])"
     " FROM pg_stat_slru s",
     0},
    /* pg_ls_archive_statusdir() would call stat() for each segment in pg_wal */
    {"archiver",
     "SELECT to_jsonb(a) - 'stats_reset' || jsonb_build_object('waiting', (SELECT count(*) FROM"
     " pg_ls_dir('pg_wal/archive_status', true, false) name WHERE name LIKE '%.ready'))"
     " || jsonb_strip_nulls(jsonb_build_object('archived_ms_ago', (extract(epoch FROM"
     " greatest(now(), last_archived_time) - last_archived_time) * 1000)::bigint))"
     " FROM pg_stat_archiver a",
     0},
    {"wal", "SELECT to_jsonb(w) - 'stats_reset' FROM pg_stat_wal w", PG_14},
    {"io",
     "SELECT jsonb_object_agg(backend_type || '/' || object || '/' || context,"
     " jsonb_strip_nulls(to_jsonb(i) - '{backend_type,object,context,stats_reset}'::text[]))"
     " FROM pg_stat_io i WHERE coalesce(reads, 0) + coalesce(writes, 0) + coalesce(extends, 0)"
     " + coalesce(hits, 0) + coalesce(fsyncs, 0) > 0",
     PG_16},
    {"bgwriter", "SELECT to_jsonb(b) - 'stats_reset' FROM pg_stat_bgwriter b", 0},
    {"checkpointer", "SELECT to_jsonb(c) - 'stats_reset' FROM pg_stat_checkpointer c", PG_17},
    {"checkpoint",
     "SELECT jsonb_build_object('lsn', checkpoint_lsn, 'redo_lsn', redo_lsn, 'timeline',"
     " timeline_id) FROM pg_control_checkpoint()",
     0},
    {"vacuum", "SELECT jsonb_agg(to_jsonb(v) - 'datid') FROM pg_stat_progress_vacuum v", 0},
    /* who keeps vacuum from removing what has been deleted since: the three oldest */
    {"horizon",
     "SELECT jsonb_build_object('next', pg_snapshot_xmax(pg_current_snapshot())::text::bigint,"
     /* without the counts it never finds anything to do */
     " 'autovacuum', CASE current_setting('track_counts') WHEN 'on' THEN"
     " current_setting('autovacuum') ELSE 'off' END, 'multixacts',"
     " (SELECT max(mxid_age(datminmxid)) FROM pg_database), 'holders',"
     " (SELECT jsonb_agg(jsonb_build_array(kind, name, held, ms)" OLDEST_FIRST ") FROM"
     " (SELECT * FROM (SELECT CASE backend_type WHEN 'walsender' THEN 'standby' ELSE 'session' END"
     " AS kind, coalesce(nullif(application_name, ''), backend_type) || ', pid ' || pid AS name,"
     " greatest(age(backend_xmin), age(backend_xid)) AS held,"
     " age(backend_xid) >= coalesce(age(backend_xmin), 0) AS own,"
     " (extract(epoch FROM clock_timestamp() - xact_start) * 1000)::bigint AS ms"
     " FROM pg_stat_activity WHERE pid <> pg_backend_pid()"
     " AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)" /* others pay no heed to these */
     " UNION ALL SELECT 'prepared transaction', gid, age(transaction), true,"
     " (extract(epoch FROM clock_timestamp() - prepared) * 1000)::bigint FROM pg_prepared_xacts"
     " UNION ALL SELECT 'slot', slot_name, greatest(age(xmin), age(catalog_xmin)), false, NULL"
     " FROM pg_replication_slots) h WHERE held IS NOT NULL" OLDEST_FIRST " LIMIT 3) oldest))",
     0},
};

void views_query(int version, struct buffer *query)
{
    const char *separator = "SELECT jsonb_build_object(";

    for (size_t i = 0; i < countof(parts); i++) {
        const struct part *part = &parts[i];
        bool select = strncmp(part->sql, "SELECT", 6) == 0;

        if (version < part->from)
            continue;
        buffer_printf(query, "%s'%s', %s%s%s", separator, part->name, select ? "(" : "", part->sql,
                      select ? ")" : "");
        separator = ", ";
    }
    buffer_puts(query, ")::text");
}

/* These need no privilege and no WAL function, which some services refuse. */
static bool is_public(const struct part *part)
{
    static const char *const names[] = {"activity", "standbys", "databases",
                                        "slru",     "horizon",  NULL};

    return text_is_one_of(part->name, names);
}

enum status views_url_query(PGconn *connection, int64_t deadline_ns, struct buffer *query,
                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    pg_session_local(query, PG_SESSION_CONTROL, PQserverVersion(connection) / 10000);
    buffer_puts(query, "SET LOCAL statement_timeout = 10000;");
    const char *settings = arena_strdup(arena, buffer_text(query));
    buffer_puts(
        query,
        "SELECT jsonb_build_object('server', jsonb_build_object('recovery', pg_is_in_recovery())");
    for (size_t i = 0; i < countof(parts); i++) {
        if (!is_public(&parts[i]))
            continue;
        enum status status =
            pg_query(connection, arena_printf(arena, "%s%s", settings, parts[i].sql), deadline_ns,
                     NULL, err);
        if (status != STATUS_OK && PQtransactionStatus(connection) != PQTRANS_IDLE) {
            buffer_reset(query);
            return status;
        }
        buffer_printf(query, ", '%s', (%s)", parts[i].name,
                      status == STATUS_OK ? parts[i].sql : "NULL");
    }
    buffer_puts(query, ")::text");
    error_clear(err);
    return STATUS_OK;
}

/* A statement of its own: within the other one it would mostly see what that one needs. */
const char *views_contexts_query(int version)
{
    return version < PG_14
               ? NULL
               : "SELECT jsonb_build_object('pid', pg_backend_pid(), 'number', count(*),"
                 " 'total_bytes', sum(total_bytes), 'used_bytes', sum(used_bytes))::text"
                 " FROM pg_backend_memory_contexts";
}
