/* SPDX-License-Identifier: MIT */
/*
 * postgres.state: what this node's server is and where it stands, asked from the kernel, the disk
 * and the server itself. A server that is down, frozen or hung is described from outside. The
 * server gets two seconds to answer, or half of the call's timeout_ms.
 */
#include "agents/postgres/postgres_methods.h"

#include <fcntl.h>
#include <glob.h>
#include <stdcountof.h>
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
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/container.h"
#include "lib/pg/conninfo.h"
#include "lib/pg/pg_progress.h"
#include "lib/protocol/kept_copy.h"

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
    "'receiver_wait', (SELECT min(wait_event) FROM pg_stat_activity"
    " WHERE backend_type = 'walreceiver' AND wait_event ILIKE 'libpqwalreceiver%'"
    " AND backend_start < clock_timestamp() - interval '10 seconds'),"
    "'conflict_ms', (SELECT greatest(setting::int, 0) FROM pg_settings"
    " WHERE name = 'max_standby_streaming_delay' AND EXISTS (SELECT FROM pg_stat_activity"
    " WHERE backend_type = 'startup' AND (wait_event LIKE 'RecoveryConflict%'"
    " OR wait_event_type = 'Lock' OR wait_event IN ('BufferPin', 'BufferCleanup')))),"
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

/* Birth time and inode of PG_VERSION: a restart and a rewind keep the file, a rebuild does not. */
const char *postgres_incarnation(struct arena *arena, const struct session *session)
{
    char path[4096];
    struct statx info;

    snprintf(path, sizeof path, "%s/PG_VERSION", session->database.data);
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &info) != 0)
        return NULL;
    int64_t born_s = info.stx_mask & STATX_BTIME ? info.stx_btime.tv_sec : 0;
    unsigned born_ns = info.stx_mask & STATX_BTIME ? info.stx_btime.tv_nsec : 0;
    return arena_printf(arena, "%lld.%09u-%llu", (long long) born_s, born_ns,
                        (unsigned long long) info.stx_ino);
}

/* WAL and tablespaces may be on drives of their own. NULL unless all have a birth time. */
static const char *birth_times(struct arena *arena, const struct session *session)
{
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
    return text;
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
static struct opt_int restoring_ms(const struct pg_processes *processes)
{
    const struct pg_process *startup = NULL;
    struct process_id command;

    for (size_t i = 0; i < processes->count; i++) {
        if (processes->items[i].class == PG_WALRECEIVER)
            return (struct opt_int){0};
        if (processes->items[i].class == PG_STARTUP)
            startup = &processes->items[i];
    }
    if (startup == NULL || !process_child(startup->id, &command))
        return (struct opt_int){0};
    return (struct opt_int) KNOWN(process_age_ms(command));
}

/* Of the old data directory, while an erase saves its WAL. */
static const char *archive_status(struct arena *arena, const struct session *session)
{
    const char *data = path_resolved(arena, session->database.data);
    const char *found = postgres_path(arena, session, "pg_wal/archive_status");
    glob_t paths;

    for (const char *top = data; directory_is_blocked(data) && strlen(top) > 1;) {
        top = arena_strndup(arena, top, (size_t) (strrchr(top, '/') - top));
        if (glob(arena_printf(arena, "%s/" SET_ASIDE_PREFIX "*/files%s/pg_wal/archive_status", top,
                              data + strlen(top)),
                 0, NULL, &paths) != 0)
            continue;
        found = arena_strdup(arena, paths.gl_pathv[0]);
        globfree(&paths);
    }
    return found;
}

static void describe_repair(struct arena *arena, const struct session *session,
                            struct postgres_state_reply *state)
{
    struct server_repair *repair = arena_alloc(arena, sizeof *repair);
    struct proc_work work = {0};
    const char *what = pg_repair_progress(postgres_inner_data(session), &work);

    *repair = (struct server_repair){what, (int64_t) work.bytes, (int64_t) work.sync_cpu_ns};
    state->repair = what != NULL ? repair : NULL;
    state->unarchived = (struct opt_int) KNOWN(pg_unarchived_count(archive_status(arena, session)));
}

static enum status describe_processes(struct arena *arena, const struct session *session,
                                      struct postgres_state_reply *state, struct error *err)
{
    struct pg_processes processes = {0};

    TRY(pg_processes_list(arena, session->database.data, &processes, err));
    const struct pg_process *postmaster = postgres_postmaster(&processes);
    const struct pg_start_progress start = pg_start_progress(&processes);
    const struct process_id id = postmaster != NULL ? postmaster->id : (struct process_id){0};
    char letter = postmaster != NULL ? process_state(id) : 0;
    state->running = postmaster != NULL;
    state->frozen = letter == 'T' || letter == 't' || (state->running && in_frozen_group(id));
    state->pid = (struct opt_int){id.pid, state->running};
    state->start_ticks = (struct opt_int){(int64_t) id.start_ticks, state->running};
    state->orphans = state->running ? 0 : (int64_t) processes.count;
    state->recovering = start.recovering[0] != '\0' ? arena_strdup(arena, start.recovering) : NULL;
    state->written_bytes = (struct opt_int) KNOWN(start.written_bytes);
    state->syncing_cpu_ns = (struct opt_int) KNOWN(start.syncing_cpu_ns);
    state->restoring_ms = restoring_ms(&processes);
    if (state->frozen)
        state->error = arena_printf(arena, "postmaster %d is frozen", (int) id.pid);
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

static const char *conninfo_host(struct arena *arena, const char *conninfo)
{
    const json_t *options = conninfo_parse(arena, conninfo);

    if (conninfo[0] == '\0')
        return NULL;
    return json_text(options, "host", json_text(options, "hostaddr", ""));
}

static void set_position(const struct session *session, struct postgres_state_reply *state,
                         const json_t *answer)
{
    uint64_t receive = pg_lsn_parse(json_text(answer, "receive_lsn", NULL));
    uint64_t replay = pg_lsn_parse(json_text(answer, "replay_lsn", NULL));
    uint64_t lsn = receive > replay ? receive : replay;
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
    state->lsn = lsn;
    state->timeline = (struct opt_int) KNOWN(timeline);
}

/* Leaves in `answer` only what goes into the reply as it is. */
static void take_answer(struct arena *arena, const struct session *session,
                        struct postgres_state_reply *state, json_t *answer)
{
    static const char *const inner[] = {"current_lsn", "wal_file", "checkpoint_timeline",
                                        "recovery_timeline", "primary_conninfo"};

    state->accepting = true;
    state->primary_conninfo_host = conninfo_host(arena, json_text(answer, "primary_conninfo", ""));
    set_position(session, state, answer);
    for (size_t i = 0; i < countof(inner); i++)
        json_object_del(answer, inner[i]);
}

/* What the server can still write beside its data; unknown when the volume does not say. */
static struct opt_int room(const struct session *session)
{
    struct statvfs info;

    if (statvfs(session->database.data, &info) != 0)
        return (struct opt_int){0};
    return (struct opt_int) KNOWN((int64_t) (info.f_bavail * info.f_frsize));
}

/* A volume that answers nothing has not lost its files for that. */
static bool file_exists(const struct session *session, const char *name)
{
    char path[4096];

    snprintf(path, sizeof path, "%s/%s", session->database.data, name);
    return !file_is_absent(path);
}

/* The server does not answer: what its control file says. */
static void describe_disk(struct arena *arena, const struct session *session,
                          struct postgres_state_reply *state, int64_t deadline_ns)
{
    struct postgres_control control;
    struct error err = {0};

    state->in_recovery = file_exists(session, "standby.signal");
    state->warm_standby = state->running && state->in_recovery && is_warm_standby(session);
    if (postgres_control(arena, session, deadline_ns, &control, &err) != STATUS_OK) {
        if (state->error == NULL)
            state->error = arena_strdup(arena, err.message);
        return;
    }
    state->system_identifier = control.system_identifier;
    state->timeline = (struct opt_int) KNOWN(control.timeline);
    state->lsn = control.lsn;
    state->control_state = control.state;
}

static void describe_data(struct arena *arena, const struct session *session,
                          struct postgres_state_reply *state)
{
    state->data_exists = file_exists(session, "PG_VERSION") && !postgres_half_restored(session);
    state->blocked = postgres_is_blocked(session);
    const struct opt_int kept = postgres_kept_timeline(session);
    state->kept_timeline = (struct opt_int) KNOWN(kept.value);
    state->unconfirmed = kept.known && kept.value == 0;
    state->kept_copy = postgres_kept_copy(arena, session);
    state->room_bytes = room(session);
    state->incarnation = state->data_exists ? postgres_incarnation(arena, session) : NULL;
    state->birth_times = birth_times(arena, session);
}

enum status postgres_describe(const struct session *session, int64_t ask_ms, int64_t deadline_ns,
                              json_t **ret_result, struct error *err)
{
    int64_t answer_ns = postgres_deadline(deadline_ns, MAX(ASK_MS, ask_ms));
    OWNED_ARENA struct arena *arena = arena_new();
    struct postgres_state_reply state = {.sync_set = ""};
    OWNED_JSON json_t *answer = NULL;
    struct error why = {0};

    if (session->url != NULL) {
        *ret_result = url_server_describe(session, answer_ns);
        return STATUS_OK;
    }
    TRY(describe_processes(arena, session, &state, err));
    describe_data(arena, session, &state);
    if (state.running && !state.frozen && ask(session, answer_ns, &answer, &why) == STATUS_OK) {
        take_answer(arena, session, &state, answer);
    } else {
        state.error = why.message[0] != '\0' ? why.message : NULL;
        state.refusal = why.detail[0] != '\0' ? why.detail : NULL;
        /* It may have been frozen or have ended since. */
        TRY(describe_processes(arena, session, &state, err));
        if (!state.running)
            describe_repair(arena, session, &state);
        if (state.data_exists)
            describe_disk(arena, session, &state, postgres_deadline(deadline_ns, ASK_MS));
    }
    const struct postgres_history history =
        postgres_history(arena, session, (uint32_t) state.timeline.value);
    state.history = (typeof(state.history)){history.count, history.items};
    state.at_ns = clock_boot_ns();
    *ret_result = JSON_FROM(postgres_state_reply, &state);
    if (state.accepting)
        json_object_update(*ret_result, answer);
    else if (!state.data_exists) /* the struct's flag cannot be unknown */
        schema_with(*ret_result, "in_recovery", json_null());
    return STATUS_OK;
}
