/* SPDX-License-Identifier: MIT */
/*
 * postgres.rewind and postgres.rebuild: a node that is not the primary any more becomes its
 * standby. Both leave the server stopped, with the node's own configuration, a standby.signal, the
 * primary as its source and no slots of its own.
 */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/postgres/copy/backup_fetch.h"
#include "agents/postgres/copy/backup_files.h"
#include "agents/postgres/copy/clean_shutdown.h"
#include "agents/postgres/copy/other_files.h"
#include "agents/postgres/copy/own_files.h"
#include "agents/postgres/copy/pending_wal.h"
#include "agents/postgres/copy/replace.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_lock_files.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_slots.h"
#include "agents/postgres/postgres_stopped.h"
#include "agents/postgres/postgres_upstream.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/os/work.h"

enum { SETTINGS_MAX = 1024 * 1024 };

struct rejoin {
    const struct method_call *call;
    const struct session *session;
    struct arena *arena;
    const struct fault_peer *source;
    const char *slot;
    struct data_layout layout;
    const json_t *sizes; /* of the source, as struct replacement has them */
    struct pending_wal wal;
    int64_t stall_ms;        /* of a step that must leave time for another way if it hangs */
    struct texts fetch_argv; /* of a rebuild from the archive */
    struct backup_files files;
};

static enum status wait_slot_free(struct rejoin *rejoin, PGconn *connection, struct error *err)
{
    const char *values[] = {rejoin->slot};
    int64_t deadline_ns = rejoin->call->deadline_ns;

    do {
        OWNED_PG_RESULT PGresult *result = NULL;

        TRY(pg_query_params(
            connection,
            "SELECT active_pid FROM pg_replication_slots WHERE slot_name = $1 AND active", 1,
            values, deadline_ns, &result, err));
        if (PQntuples(result) == 0)
            return STATUS_OK;
    } while (postgres_wait_turn(deadline_ns));
    return error_set(err, STATUS_TIMEOUT, "slot %s is still in use on %s", rejoin->slot,
                     rejoin->source->name);
}

/* PostgreSQL's statistics do not change during an immediate checkpoint. */
static int64_t checkpoint_bytes(void *argument)
{
    enum { ASK_MS = 10000 };
    static const char query[] =
        "SELECT substring(pg_read_file('/proc/' || pid || '/io') FROM 'wchar: ([0-9]+)')"
        " FROM pg_stat_activity WHERE backend_type = 'checkpointer'";
    static int64_t first = -1;
    const struct rejoin *rejoin = argument;
    int64_t deadline_ns = deadline_in_ms(ASK_MS);
    OWNED_PG PGconn *connection = NULL;
    struct error ignored = {0};
    char text[32];

    if (postgres_connect(rejoin->session, rejoin->source->address, NULL, deadline_ns, &connection,
                         &ignored) != STATUS_OK ||
        pg_query_text(connection, query, deadline_ns, text, sizeof text, &ignored) != STATUS_OK)
        return 0;
    int64_t bytes = strtoll(text, NULL, 10);
    first = first < 0 ? bytes : first;
    return bytes - first;
}

/*
 * The source must be a primary, must have our slot before WAL that we need can go, and its control
 * file must name its timeline: pg_rewind compares control files, which lag behind a promotion until
 * the next checkpoint.
 */
static enum status prepare_source(struct rejoin *rejoin, struct error *err)
{
    int64_t deadline_ns = rejoin->call->deadline_ns;
    OWNED_PG PGconn *connection = NULL;
    bool in_recovery = false;

    TRY(postgres_connect(rejoin->session, rejoin->source->address, NULL, deadline_ns, &connection,
                         err));
    TRY(postgres_in_recovery(connection, deadline_ns, &in_recovery, err));
    if (in_recovery)
        return error_set(err, STATUS_REFUSED, "%s is not a primary", rejoin->source->name);
    TRY(postgres_slot_ensure(connection, rejoin->slot, deadline_ns, err));
    TRY(wait_slot_free(rejoin, connection, err));
    work_begin(arena_printf(rejoin->arena, "checkpoint on %s", rejoin->source->name), 0, NULL);
    work_poll(checkpoint_bytes, rejoin);
    enum status status = pg_query(connection, "CHECKPOINT", deadline_ns, NULL, err);
    if (status == STATUS_TIMEOUT) /* a slow source is no reason to rebuild this member */
        return error_set(err, STATUS_EXISTS, "the checkpoint on %s has not ended",
                         rejoin->source->name);
    return status;
}

/*
 * A copy does not help a server that cannot start with its configuration. From PostgreSQL 15 on,
 * one trial loads the preloaded libraries, and the other allocates the shared memory.
 */
static enum status require_configuration(const struct rejoin *rejoin, struct error *err)
{
    const struct session *session = rejoin->session;
    const char *program = postgres_program(rejoin->arena, session, "postgres"),
               *data = session->database.data;
    const char *const trials[][6] = {{program, "-D", data, "-C", "shared_memory_size"},
                                     {program, "--check", "-D", data}};
    static const char *const signs[] = {"could not access file",
                                        "could not load library",
                                        "contains errors",
                                        "shared memory",
                                        "wal_level",
                                        " must be "};

    for (size_t i = 0; i < countof(trials); i++) {
        OWNED_RESULT struct process_result result = {0};
        const char *fatal = postgres_run(session, trials[i], NULL, rejoin->call->deadline_ns,
                                         &result, NULL) == STATUS_FAILED
                                ? strstr(buffer_text(&result.errors), "FATAL:  ")
                                : NULL;

        for (size_t j = 0; fatal != NULL && j < countof(signs); j++)
            if (strstr(fatal, signs[j]) != NULL && strstr(fatal, "pre-existing") == NULL)
                return error_set(
                    err, STATUS_REFUSED,
                    "it cannot start with its configuration, so it is left as it is: %.*s",
                    (int) strcspn(fatal, "\n"), fatal);
    }
    return STATUS_OK;
}

static enum status begin(struct rejoin *rejoin, const char *source, struct opt_int stall_ms,
                         int *ret_lock, struct error *err)
{
    rejoin->stall_ms =
        (stall_ms.known ? stall_ms.value : deadline_left_ms(rejoin->call->deadline_ns)) / 3;
    TRY(postgres_require_host(rejoin->session, err));
    if (postgres_is_blocked(rejoin->session)) {
        error_set(err, STATUS_EXISTS, "its erase allows no rebuild yet");
        return STATUS_EXISTS;
    }
    TRY(postgres_files_lock(rejoin->session, rejoin->call->deadline_ns, ret_lock, err));
    TRY(postgres_require_stopped(rejoin->session, err));
    TRY(postgres_lock_files_clear(rejoin->session, rejoin->call->deadline_ns, err));
    TRY(require_configuration(rejoin, err));
    TRY(postgres_peer(rejoin->session, source, &rejoin->source, err));
    if (strcmp(source, rejoin->session->node) == 0)
        return error_set(err, STATUS_INVALID, "%s cannot replicate from itself", source);
    rejoin->slot = postgres_slot_name(rejoin->arena, rejoin->session);
    TRY(postgres_files_parents(rejoin->arena, rejoin->session, err));
    TRY(pending_wal_save(rejoin->arena, rejoin->session,
                         (struct wal_push){.stall_ms = rejoin->stall_ms}, rejoin->call->deadline_ns,
                         &rejoin->wal, err));
    TRY(prepare_source(rejoin, err));
    work_begin("preparing the copy", 0, NULL);
    work_follow(getpid());
    TRY(data_layout_read(rejoin->arena, rejoin->session, &rejoin->layout, err));
    TRY(other_files_put_back(&rejoin->layout, err));
    return own_files_keep(&rejoin->layout, err);
}

static enum status finish(struct rejoin *rejoin, struct error *err)
{
    int64_t deadline_ns = rejoin->call->deadline_ns;

    TRY(own_files_restore(&rejoin->layout, err));
    const char *own =
        postgres_stopped_setting(rejoin->arena, rejoin->session, "primary_conninfo", deadline_ns);
    const char *conninfo = postgres_upstream(rejoin->arena, rejoin->call, rejoin->source, own);
    TRY(postgres_passfile_update(rejoin->session, conninfo, err));
    TRY(postgres_files_make_standby(rejoin->arena, rejoin->session, conninfo, deadline_ns, err));
    postgres_upstream_forget(rejoin->session);
    return STATUS_OK;
}

/* The last part of what a program said goes into the detail. */
static enum status run(struct rejoin *rejoin, const char *const *argv, const char *password_file,
                       struct error *err)
{
    enum { TAIL = 900 };
    OWNED_RESULT struct process_result result = {0};
    enum status status =
        postgres_run(rejoin->session, argv, password_file, rejoin->call->deadline_ns, &result, err);

    if (status != STATUS_OK) {
        const char *text = buffer_text(&result.errors);
        size_t length = result.errors.length;
        error_detail(err, "%s", length > TAIL ? text + length - TAIL : text);
    }
    return status;
}

/* --- rewind ----------------------------------------------------------------------------------- */

/* pg_rewind deletes whatever the source does not have. */
static enum status require_rewindable(const struct rejoin *rejoin, struct error *err)
{
    const char *obstacle = json_string_value(json_array_get(rejoin->layout.obstacles, 0));

    if (postgres_half_restored(rejoin->session))
        return error_set(err, STATUS_REFUSED, "the data directory holds an incomplete copy");
    if (obstacle != NULL)
        return error_set(err, STATUS_REFUSED, "%s", obstacle);
    if (rejoin->layout.shared != NULL)
        return error_set(err, STATUS_REFUSED, "pg_rewind would delete or fail on %s",
                         rejoin->layout.shared);
    return data_layout_prepare(&rejoin->layout, err);
}

static enum status run_pg_rewind(struct rejoin *rejoin, struct error *err)
{
    const char *conninfo = postgres_conninfo(rejoin->arena, rejoin->session, rejoin->source,
                                             SESSION_SUPERUSER, "ordeal-rewind", NULL);
    const char *restore = postgres_stopped_setting(rejoin->arena, rejoin->session,
                                                   "restore_command", rejoin->call->deadline_ns);
    const char *const argv[] = {postgres_program(rejoin->arena, rejoin->session, "pg_rewind"),
                                "-D",
                                rejoin->session->database.data,
                                arena_printf(rejoin->arena, "--source-server=%s", conninfo),
                                restore[0] != '\0' ? "--restore-target-wal" : NULL,
                                NULL};

    /* WAL-G would prefetch into pg_wal while pg_rewind works on it. This process is the job's. */
    setenv("WALG_DOWNLOAD_CONCURRENCY", "1", 1);
    return run(rejoin, argv, rejoin->session->database.superuser_password_file, err);
}

/* Before PostgreSQL 15, pg_rewind looks for the configuration only in the data directory. */
static enum status run_with_config(struct rejoin *rejoin, const char *config, struct error *err)
{
    const char *path = tree_path(rejoin->arena, rejoin->layout.data, "postgresql.conf");
    const char *text =
        arena_printf(rejoin->arena, "include %s\n", quote_setting(rejoin->arena, config));
    enum status status = postgres_write_file(rejoin->session, path, text, strlen(text), err);

    if (status == STATUS_OK)
        status = run_pg_rewind(rejoin, err);
    unlink(path);
    return status;
}

static enum status run_rewind(struct rejoin *rejoin, struct error *err)
{
    const char *config = postgres_stopped_config(rejoin->arena, rejoin->session);

    TRY(require_rewindable(rejoin, err));
    TRY(clean_shutdown(rejoin->session, rejoin->stall_ms, rejoin->call->deadline_ns, err));
    work_begin("pg_rewind", 0, NULL);
    work_follow(getpid());
    enum status status = other_files_set_aside(&rejoin->layout, err);
    if (status == STATUS_OK)
        status = own_files_make_plain(&rejoin->layout, err);
    if (status == STATUS_OK)
        status = config != NULL ? run_with_config(rejoin, config, err) : run_pg_rewind(rejoin, err);
    TRY(other_files_put_back(&rejoin->layout, err));
    return status;
}

static json_t *answer(const struct rejoin *rejoin, const char *how)
{
    return JSON_OF(postgres_rebuild_reply, .how = how, .from = rejoin->source->name,
                   .slot = rejoin->slot, .done_ns = clock_boot_ns(), .kept_in = rejoin->wal.kept_in,
                   .archived = rejoin->wal.archived, .not_archived = rejoin->wal.left);
}

static enum status explain(const struct rejoin *rejoin, const char *verb, struct error *err)
{
    if (rejoin->wal.kept_in != NULL)
        return error_context(err, "could not %s %s, whose unarchived WAL is kept in %s", verb,
                             rejoin->session->node, rejoin->wal.kept_in);
    return error_context(err, "could not %s %s", verb, rejoin->session->node);
}

enum status postgres_rewind(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct postgres_rewind_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct rejoin rejoin = {.call = call, .session = call->session, .arena = arena};
    OWNED_FD int lock = -1;
    enum status status = begin(&rejoin, request->source, request->stall_ms, &lock, err);

    if (status == STATUS_OK)
        status = run_rewind(&rejoin, err);
    if (status == STATUS_OK)
        status = finish(&rejoin, err);
    if (status != STATUS_OK)
        return explain(&rejoin, "rewind", err);
    *ret_result = answer(&rejoin, "rewind");
    return STATUS_OK;
}

/* --- rebuild ---------------------------------------------------------------------------------- */

static enum status ask_sizes(struct rejoin *rejoin, struct error *err)
{
    static const char query[] =
        "SELECT json_build_object("
        "'data_bytes', coalesce(sum(bytes) FILTER (WHERE location !~ '^/'), 0)::bigint,"
        "'wal_bytes', (SELECT coalesce(sum(size), 0)::bigint FROM pg_ls_waldir()),"
        "'tablespaces', json_object_agg(oid, json_build_object('location', location,"
        " 'bytes', bytes)) FILTER (WHERE location ~ '^/'))"
        " FROM (SELECT oid, pg_tablespace_location(oid) AS location,"
        " pg_tablespace_size(oid) AS bytes FROM pg_tablespace) AS tablespaces";
    int64_t deadline_ns = rejoin->call->deadline_ns;
    OWNED_PG PGconn *connection = NULL;
    json_t *sizes = NULL;

    TRY(postgres_connect(rejoin->session, rejoin->source->address, NULL, deadline_ns, &connection,
                         err));
    TRY(postgres_query_json(connection, query, deadline_ns, &sizes, err));
    rejoin->sizes = json_own(rejoin->arena, sizes);
    return STATUS_OK;
}

/* pg_basebackup needs two WAL senders, and pg_hba.conf must let it in. */
static enum status require_senders(const struct rejoin *rejoin, struct error *err)
{
    OWNED_PG PGconn *first = NULL;
    OWNED_PG PGconn *second = NULL;

    for (int i = 0; i < 2; i++)
        if (postgres_connect_replication(rejoin->session, rejoin->source->address, "ordeal-rebuild",
                                         rejoin->call->deadline_ns, i == 0 ? &first : &second,
                                         err) != STATUS_OK)
            return error_context(err, "could not open two replication connections to %s",
                                 rejoin->source->name);
    return STATUS_OK;
}

/* One side of --tablespace-mapping. */
static const char *escape_equals(struct arena *arena, const char *path)
{
    const char *at = strchr(path, '=');

    return at == NULL ? path
                      : arena_printf(arena, "%.*s\\=%s", (int) (at - path), path,
                                     escape_equals(arena, at + 1));
}

static size_t add_mappings(const struct rejoin *rejoin, const char **argv)
{
    struct arena *arena = rejoin->arena;
    size_t count = 0;
    const char *oid;
    json_t *tablespace;

    json_object_foreach(json_object_get(rejoin->sizes, "tablespaces"), oid, tablespace)
    {
        argv[count++] =
            arena_printf(arena, "--tablespace-mapping=%s=%s",
                         escape_equals(arena, json_text(tablespace, "location", "")),
                         escape_equals(arena, replace_tablespace_staging(&rejoin->layout, oid)));
    }
    return count;
}

static enum status run_basebackup(void *argument, struct error *err)
{
    struct rejoin *rejoin = argument;
    struct arena *arena = rejoin->arena;
    const struct session_database *database = &rejoin->session->database;
    const char *wal = replace_wal_staging(&rejoin->layout);
    const char *const fixed[] = {
        postgres_program(arena, rejoin->session, "pg_basebackup"),
        arena_printf(arena, "--pgdata=%s", replace_staging(&rejoin->layout)),
        "--dbname",
        postgres_conninfo(arena, rejoin->session, rejoin->source, SESSION_REPLICATION,
                          "ordeal-rebuild", NULL),
        "--wal-method=stream",
        "--checkpoint=fast",
        arena_printf(arena, "--slot=%s", rejoin->slot),
        "--no-password"};
    size_t count = countof(fixed);
    const char **argv =
        arena_array(arena, count + json_object_size(rejoin->layout.tablespaces) + 2, sizeof *argv);

    memcpy(argv, fixed, sizeof fixed);
    count += add_mappings(rejoin, argv + count);
    argv[count] = wal != NULL ? arena_printf(arena, "--waldir=%s", wal) : NULL;
    return run(rejoin, argv,
               database->replication != NULL ? database->replication_password_file
                                             : database->superuser_password_file,
               err);
}

/* A backup may be older than a setting, or have been made while a fault had changed one. */
static enum status take_settings(const struct rejoin *rejoin, const char *target, struct error *err)
{
    static const char question[] = "SELECT pg_read_file('postgresql.auto.conf', 0, 1000000, true)";
    const char *path = arena_printf(rejoin->arena, "%s/postgresql.auto.conf", target);
    char *text = arena_alloc(rejoin->arena, SETTINGS_MAX);
    int64_t deadline_ns = rejoin->call->deadline_ns;
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_connect(rejoin->session, rejoin->source->address, NULL, deadline_ns, &connection,
                         err));
    TRY(pg_query_text(connection, question, deadline_ns, text, SETTINGS_MAX, err));
    return postgres_write_file(rejoin->session, path, text, strlen(text), err);
}

/*
 * From the archive: its last backup. What the primary has written since then is streamed, and what
 * it does not have any more comes by restore_command.
 */
static enum status run_fetch(void *argument, struct error *err)
{
    struct rejoin *rejoin = argument;

    TRY(backup_fetch(rejoin->session, rejoin->files.argv, FETCH_ALL_RETRIES,
                     rejoin->call->deadline_ns, err));
    TRY(backup_files_check_fetched(&rejoin->files, err));
    return take_settings(rejoin, replace_staging(&rejoin->layout), err);
}

static enum status check_backup(struct rejoin *rejoin, struct error *err)
{
    rejoin->files = (struct backup_files){.arena = rejoin->arena,
                                          .session = rejoin->session,
                                          .deadline_ns = rejoin->call->deadline_ns};
    TRY(backup_files_check_stored(&rejoin->files,
                                  replace_fetch_argv(&rejoin->layout, rejoin->fetch_argv), err));
    EACH (text, rejoin->files.unchecked)
        work_warn(*text);
    return STATUS_OK;
}

/* Earlier versions made their copy beside the data directory. */
static enum status remove_leftovers(const struct rejoin *rejoin, struct error *err)
{
    static const char *const endings[] = {"ordeal-new", "ordeal-old"};
    enum status status = STATUS_OK;

    for (size_t i = 0; status == STATUS_OK && i < countof(endings); i++) {
        const char *path =
            arena_printf(rejoin->arena, "%s.%s", rejoin->session->database.data, endings[i]);

        if (tree_type(path) == S_IFDIR)
            status = postgres_files_remove(rejoin->session, path, rejoin->call->deadline_ns, err);
    }
    return status;
}

static enum status run_rebuild(struct rejoin *rejoin, bool keep_old, struct error *err)
{
    bool from_archive = rejoin->fetch_argv.count > 0;

    work_begin(from_archive ? "restoring the latest backup" : "pg_basebackup", 0, NULL);
    work_follow(getpid());
    TRY(ask_sizes(rejoin, err));
    TRY(require_senders(rejoin, err));
    TRY(remove_leftovers(rejoin, err));
    if (from_archive)
        TRY(check_backup(rejoin, err));
    const struct replacement replacement = {.layout = &rejoin->layout,
                                            .source = rejoin->sizes,
                                            .from_archive = from_archive,
                                            .keep_old = keep_old,
                                            .copy = from_archive ? run_fetch : run_basebackup,
                                            .argument = rejoin};
    return replace_data(&replacement, err);
}

enum status postgres_rebuild(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct postgres_rebuild_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct rejoin rejoin = {
        .call = call, .session = call->session, .arena = arena, .fetch_argv = request->argv};
    OWNED_FD int lock = -1;
    enum status status = begin(&rejoin, request->source, request->stall_ms, &lock, err);

    if (status == STATUS_OK)
        status = run_rebuild(&rejoin, request->keep_old && !request->stall_ms.known, err);
    if (status == STATUS_OK)
        status = finish(&rejoin, err);
    if (status == STATUS_OK)
        status = replace_finish(call->session, err);
    if (status != STATUS_OK)
        return explain(&rejoin, "rebuild", err);
    *ret_result = answer(&rejoin, request->argv.count > 0 ? "archive" : "rebuild");
    return STATUS_OK;
}
