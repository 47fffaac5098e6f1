/* SPDX-License-Identifier: MIT */
/*
 * postgres.state: what this node's server is and where it stands, asked from the kernel, the disk
 * and the server itself. A server that is down, frozen or hung is described from outside. The
 * server gets two seconds to answer, or half of the call's timeout_ms.
 */
#include "agents/postgres/postgres_methods.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/postgres/kept_session.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_kept.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/url_server.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/container.h"
#include "lib/pg/conninfo.h"
#include "lib/pg/pg_progress.h"

enum { ASK_MS = 2000, FIRST_TRY_PERCENT = 60, SLOW_MS = 300 };

/* Everything that the server says, in one snapshot; `r` is asked once. */
static const char state_query[] =
    "SELECT json_build_object("
    "'in_recovery', r,"
    "'system_identifier', (SELECT system_identifier::text FROM pg_control_system()),"
    "'receive_lsn', CASE WHEN r THEN pg_last_wal_receive_lsn()::text END,"
    "'replay_lsn', CASE WHEN r THEN pg_last_wal_replay_lsn()::text END,"
    "'replay_paused', CASE WHEN r THEN pg_is_wal_replay_paused() END,"
    "'awaits_wal', EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup'"
    " AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream')),"
    "'replay_wait', (SELECT min(wait_event) FROM pg_stat_activity WHERE backend_type = 'startup'"
    " AND (wait_event_type = 'LWLock' OR wait_event = 'ReplicationSlotsyncShutdown')),"
    "'conflict_ms', (SELECT greatest(setting::int, 0) FROM pg_settings"
    " WHERE name = 'max_standby_streaming_delay' AND EXISTS (SELECT FROM pg_stat_activity"
    " WHERE backend_type = 'startup' AND (wait_event LIKE 'RecoveryConflict%'"
    " OR wait_event_type IN ('Lock', 'BufferPin')))),"
    "'current_lsn', CASE WHEN NOT r THEN pg_current_wal_lsn()::text END,"
    "'time', clock_timestamp()," /* not before the position: see
                                    orchestrator/engine/parts/archive.c */
    "'wal_file', CASE WHEN NOT r THEN pg_walfile_name(pg_current_wal_lsn()) END,"
    "'checkpoint_timeline', (SELECT timeline_id FROM pg_control_checkpoint()),"
    "'recovery_timeline', (SELECT min_recovery_end_timeline FROM pg_control_recovery()),"
    "'segment_bytes', pg_size_bytes(current_setting('wal_segment_size')),"
    /* A role without pg_read_all_stats sees nulls; the preflight then says what it lacks. */
    "'receiver', (SELECT json_build_object('status', coalesce(status, ''),"
    " 'sender_host', sender_host,"
    " 'slot', slot_name, 'timeline', received_tli) FROM pg_stat_wal_receiver LIMIT 1),"
    "'primary_conninfo', current_setting('primary_conninfo'),"
    "'lacks_dbname', r AND current_setting('primary_conninfo') !~ 'dbname|^postgres',"
    "'sync_set', current_setting('synchronous_standby_names'),"
    "'synchronous_commit',"
    " (SELECT reset_val FROM pg_settings WHERE name = 'synchronous_commit'),"
    "'standbys', (SELECT coalesce(json_agg(json_build_object('name', application_name,"
    " 'state', coalesce(state, ''), 'sync_state', coalesce(sync_state, ''),"
    " 'sent_lsn', sent_lsn::text,"
    " 'flush_lsn', flush_lsn::text, 'replay_lsn', replay_lsn::text) ORDER BY application_name),"
    " '[]') FROM pg_stat_replication),"
    "'started', (SELECT extract(epoch FROM min(backend_start))::text FROM pg_stat_activity"
    " WHERE backend_type = 'checkpointer'),"
    "'waiting_backup', (SELECT min(pid) FROM pg_stat_progress_basebackup"
    " WHERE phase = 'waiting for checkpoint to finish'),"
    "'hung_writes', (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"
    " AND lower(wait_event) IN ('datafileextend', 'datafilewrite', 'slruwrite')"
    " AND state_change < clock_timestamp() - interval '1 second'),"
    "'lost_slots', (SELECT json_object_agg(slot_name, true) FROM pg_replication_slots"
    " WHERE wal_status = 'lost'),"
    "'slots', (SELECT coalesce(json_agg(json_build_object('name', slot_name, 'active', active,"
    " 'logical', slot_type = 'logical', 'temporary', temporary,"
    " 'restart_lsn', restart_lsn::text) ORDER BY slot_name), '[]') FROM pg_replication_slots),"
    "'settings', (SELECT json_object_agg(name, reset_val) FROM pg_settings WHERE name IN"
    " ('archive_mode', 'data_checksums', 'fsync', 'full_page_writes', 'hot_standby',"
    " 'archive_timeout', 'cluster_name', 'max_connections', 'max_wal_size',"
    " 'primary_slot_name', 'recovery_min_apply_delay', 'server_version', 'wal_level',"
    " 'wal_log_hints', 'wal_receiver_timeout', 'wal_sender_timeout')))"
    " FROM (SELECT pg_is_in_recovery() AS r) AS recovery";

static void set(json_t *object, const char *key, json_t *value)
{
    json_object_set_new(object, key, value);
}

/* Birth time and inode of PG_VERSION: a restart and a rewind keep the file, a rebuild does not. */
json_t *postgres_incarnation(const struct session *session)
{
    char path[4096];
    struct statx info;

    snprintf(path, sizeof path, "%s/PG_VERSION", session->database.data);
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &info) != 0)
        return NULL;
    int64_t born_s = info.stx_mask & STATX_BTIME ? info.stx_btime.tv_sec : 0;
    unsigned born_ns = info.stx_mask & STATX_BTIME ? info.stx_btime.tv_nsec : 0;
    return json_sprintf("%lld.%09u-%llu", (long long) born_s, born_ns,
                        (unsigned long long) info.stx_ino);
}

/* WAL and tablespaces may be on drives of their own. NULL unless all have a birth time. */
static json_t *birth_times(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = "";
    struct statx info;
    const char *const *paths =
        container_server_paths(arena, session->database.data, session->database.container_data,
                               "{PG_VERSION,pg_wal,pg_tblspc/*}");

    if (paths[0] == NULL)
        return NULL;
    for (size_t i = 0; paths[i] != NULL && text != NULL; i++)
        text = statx(AT_FDCWD, paths[i], 0, STATX_BTIME, &info) == 0 &&
                       (info.stx_mask & STATX_BTIME) != 0
                   ? arena_printf(arena, "%s%s%lld.%09u", text, i > 0 ? " " : "",
                                  (long long) info.stx_btime.tv_sec, info.stx_btime.tv_nsec)
                   : NULL;
    return text != NULL ? json_string(text) : NULL;
}

static bool in_frozen_group(struct process_id id)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;
    bool frozen = false;

    return cgroup_of(arena, id.pid, &group, NULL) == STATUS_OK && group[0] != '\0' &&
           cgroup_frozen(group, &frozen, NULL) == STATUS_OK && frozen;
}

/*
 * A startup process has no other child than its restore_command, or that for the recovery's end.
 * It ends the walreceiver before it runs either.
 */
static json_t *restoring_ms(const struct pg_processes *processes)
{
    const struct pg_process *startup = NULL;
    struct process_id command;

    for (size_t i = 0; i < processes->count; i++) {
        if (processes->items[i].class == PG_WALRECEIVER)
            return json_null();
        if (processes->items[i].class == PG_STARTUP)
            startup = &processes->items[i];
    }
    if (startup == NULL || !process_child(startup->id, &command))
        return json_null();
    return json_integer(process_age_ms(command));
}

static void describe_start(const struct pg_processes *processes, json_t *state)
{
    const struct pg_start_progress start = pg_start_progress(processes);

    set(state, "recovering",
        start.recovering[0] != '\0' ? json_string(start.recovering) : json_null());
    set(state, "written_bytes", json_integer(start.written_bytes));
    set(state, "syncing_cpu_ns", json_integer(start.syncing_cpu_ns));
}

static void describe_repair(const struct session *session, json_t *state)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct proc_work work = {0};
    const char *what = pg_repair_progress(postgres_inner_data(session), &work);

    set(state, "unarchived",
        json_integer(pg_unarchived_count(postgres_path(arena, session, "pg_wal/archive_status"))));
    if (what != NULL)
        set(state, "repair",
            json_pack("{s:s, s:I, s:I}", "what", what, "bytes", (json_int_t) work.bytes,
                      "syncing_cpu_ns", (json_int_t) work.sync_cpu_ns));
}

static enum status describe_processes(const struct session *session, json_t *state,
                                      bool *ret_may_answer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes processes = {0};

    TRY(pg_processes_list(arena, session->database.data, &processes, err));
    const struct pg_process *postmaster = postgres_postmaster(&processes);
    char letter = postmaster != NULL ? process_state(postmaster->id) : 0;
    bool frozen =
        letter == 'T' || letter == 't' || (postmaster != NULL && in_frozen_group(postmaster->id));
    set(state, "running", json_boolean(postmaster != NULL));
    set(state, "frozen", json_boolean(frozen));
    set(state, "orphans", json_integer(postmaster != NULL ? 0 : (json_int_t) processes.count));
    describe_start(&processes, state);
    set(state, "restoring_ms", restoring_ms(&processes));
    set(state, "pid", postmaster != NULL ? json_integer(postmaster->id.pid) : json_null());
    set(state, "start_ticks",
        postmaster != NULL ? json_integer((json_int_t) postmaster->id.start_ticks) : json_null());
    if (frozen)
        set(state, "error", json_sprintf("postmaster %d is frozen", (int) postmaster->id.pid));
    *ret_may_answer = postmaster != NULL && !frozen;
    return STATUS_OK;
}

/* The eighth line of postmaster.pid is "standby" only in a recovery with hot_standby = off. */
static bool is_warm_standby(const struct session *session)
{
    char path[4096], status[16];

    snprintf(path, sizeof path, "%s/postmaster.pid", session->database.data);
    return postgres_file_line(path, 8, status, sizeof status) && strcmp(status, "standby ") == 0;
}

/* The node's own address first, as clients come; the socket when the network is what is broken. */
static enum status log_in_and_ask(const struct session *session, int64_t deadline_ns,
                                  json_t **ret_answer, struct error *err)
{
    char folder[1024];
    OWNED_PG PGconn *connection = NULL;
    struct error ignored;
    int64_t first_ns =
        deadline_in_ms((int64_t) deadline_left_ms(deadline_ns) * FIRST_TRY_PERCENT / 100);
    enum status status = postgres_connect(session, NULL, NULL, first_ns, &connection, err);

    if (status == STATUS_UNREACHABLE && postgres_socket_folder(session, folder, sizeof folder) &&
        postgres_connect(session, folder, NULL, deadline_ns, &connection, &ignored) == STATUS_OK)
        status = STATUS_OK;
    if (status != STATUS_OK)
        return status;
    status = postgres_query_json(connection, state_query, deadline_ns, ret_answer, err);
    if (status == STATUS_DATABASE && !deadline_passed(deadline_ns))
        /* promoted between two of its functions */
        status = postgres_query_json(connection, state_query, deadline_ns, ret_answer, err);
    return status;
}

static enum status ask(const struct session *session, int64_t deadline_ns, json_t **ret_answer,
                       struct error *err)
{
    enum status status = kept_session_ask(session, deadline_ns, ret_answer, err);
    int64_t slow_ns = deadline_in_ms(SLOW_MS);

    if (status != STATUS_NOT_FOUND)
        return status;
    status = log_in_and_ask(session, deadline_ns, ret_answer, err);
    if (deadline_passed(slow_ns))
        kept_session_request(session);
    return status;
}

void postgres_state_before(const struct method_call *call)
{
    if (call->session->url == NULL)
        kept_session_start(call->session, state_query);
}

static json_t *conninfo_host(const char *conninfo)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *options = conninfo_parse(arena, conninfo);

    if (conninfo[0] == '\0')
        return json_null();
    return json_lossy_string(json_text(options, "host", json_text(options, "hostaddr", "")));
}

static void set_position(const struct session *session, json_t *state, const json_t *answer)
{
    uint64_t receive = pg_lsn_parse(json_text(answer, "receive_lsn", NULL));
    uint64_t replay = pg_lsn_parse(json_text(answer, "replay_lsn", NULL));
    uint64_t lsn = receive > replay ? receive : replay;
    char text[PG_LSN_TEXT_SIZE];
    uint32_t timeline = 0;

    if (json_flag(answer, "in_recovery", false)) {
        int64_t control = MAX(json_number(answer, "checkpoint_timeline", 0),
                              json_number(answer, "recovery_timeline", 0));
        int64_t received = json_number(json_object_get(answer, "receiver"), "timeline", 0);
        int64_t stored = postgres_segment_timeline(
            session, lsn, (uint64_t) json_number(answer, "segment_bytes", 0));
        timeline = (uint32_t) MAX(control, MAX(received, stored));
    } else {
        char digits[9] = "";
        snprintf(digits, sizeof digits, "%s", json_text(answer, "wal_file", ""));
        timeline = (uint32_t) strtoul(digits, NULL, 16);
        lsn = pg_lsn_parse(json_text(answer, "current_lsn", NULL));
    }
    pg_lsn_text(lsn, text);
    set(state, "lsn", json_string(text));
    set(state, "timeline", json_integer(timeline));
    set(state, "history", postgres_history(session, timeline));
}

static void take_answer(const struct session *session, json_t *state, json_t *answer)
{
    static const char *const inner[] = {"current_lsn", "wal_file", "checkpoint_timeline",
                                        "recovery_timeline", "primary_conninfo"};

    set(state, "accepting", json_true());
    set(state, "primary_conninfo_host", conninfo_host(json_text(answer, "primary_conninfo", "")));
    set_position(session, state, answer);
    for (size_t i = 0; i < sizeof inner / sizeof inner[0]; i++)
        json_object_del(answer, inner[i]);
    json_object_update(state, answer);
}

/* What the server can still write beside its data; null when the volume does not say. */
static json_t *room(const struct session *session)
{
    struct statvfs info;

    return statvfs(session->database.data, &info) == 0
               ? json_integer((json_int_t) info.f_bavail * (json_int_t) info.f_frsize)
               : json_null();
}

/* A volume that answers nothing has not lost its files for that. */
static bool file_exists(const struct session *session, const char *name)
{
    char path[4096];

    snprintf(path, sizeof path, "%s/%s", session->database.data, name);
    return !file_is_absent(path);
}

/* The server does not answer: what its control file says. */
static void describe_disk(const struct session *session, json_t *state, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct postgres_control control;
    struct error err = {0};
    char text[PG_LSN_TEXT_SIZE];

    set(state, "in_recovery", json_boolean(file_exists(session, "standby.signal")));
    set(state, "warm_standby",
        json_boolean(json_flag(state, "running", false) && json_flag(state, "in_recovery", false) &&
                     is_warm_standby(session)));
    if (postgres_control(arena, session, deadline_ns, &control, &err) != STATUS_OK) {
        if (json_is_null(json_object_get(state, "error")))
            set(state, "error", json_string(err.message));
        return;
    }
    pg_lsn_text(control.lsn, text);
    set(state, "system_identifier", json_string(control.system_identifier));
    set(state, "timeline", json_integer(control.timeline));
    set(state, "lsn", json_string(text));
    set(state, "control_state", json_string(control.state));
    set(state, "history", postgres_history(session, control.timeline));
}

static void describe_kept(const struct session *session, json_t *state)
{
    const struct opt_int timeline = postgres_kept_timeline(session);
    json_t *copy = postgres_kept_copy(session);

    set(state, "kept_timeline", json_integer(timeline.value));
    if (timeline.known && timeline.value == 0)
        set(state, "unconfirmed", json_true());
    if (copy != NULL)
        set(state, "kept_copy", copy);
}

/* Every member, so that a reader finds them all whatever is known. */
static json_t *blank_state(void)
{
    return json_pack(
        "{s:b, s:n, s:n, s:n, s:n, s:s, s:n, s:n, s:n, s:n, s:s, s:n, s:[], s:[], s:[],"
        " s:{}, s:n, s:n, s:n}",
        "accepting", 0, "system_identifier", "in_recovery", "incarnation", "timeline", "lsn", "0/0",
        "receive_lsn", "replay_lsn", "receiver", "primary_conninfo_host", "sync_set", "",
        "synchronous_commit", "standbys", "slots", "history", "settings", "error", "refusal",
        "time");
}

enum status postgres_describe(const struct session *session, int64_t ask_ms, int64_t deadline_ns,
                              json_t **ret_result, struct error *err)
{
    int64_t answer_ns = postgres_deadline(deadline_ns, MAX(ASK_MS, ask_ms));
    OWNED_JSON json_t *state = blank_state();
    OWNED_JSON json_t *answer = NULL;
    struct error why = {0};
    bool may_answer = false;

    if (session->url != NULL) {
        url_server_describe(session, answer_ns, state);
        *ret_result = json_incref(state);
        return STATUS_OK;
    }
    TRY(describe_processes(session, state, &may_answer, err));
    bool exists = file_exists(session, "PG_VERSION") && !postgres_half_restored(session);
    set(state, "data_exists", json_boolean(exists));
    describe_kept(session, state);
    set(state, "room_bytes", room(session));
    if (exists)
        set(state, "incarnation", postgres_incarnation(session));
    set(state, "birth_times", birth_times(session));
    if (may_answer && ask(session, answer_ns, &answer, &why) == STATUS_OK) {
        take_answer(session, state, answer);
    } else {
        /* looked at again: it may have been frozen or have ended since */
        set(state, "error", why.message[0] != '\0' ? json_lossy_string(why.message) : json_null());
        set(state, "refusal", why.detail[0] != '\0' ? json_string(why.detail) : json_null());
        TRY(describe_processes(session, state, &may_answer, err));
        if (!json_flag(state, "running", false))
            describe_repair(session, state);
        if (exists)
            describe_disk(session, state, postgres_deadline(deadline_ns, ASK_MS));
    }
    set(state, "at_ns", json_integer(clock_boot_ns()));
    *ret_result = json_incref(state);
    return STATUS_OK;
}
