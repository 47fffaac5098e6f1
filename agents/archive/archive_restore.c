/* SPDX-License-Identifier: MIT */
/*
 * archive.restore: the last backup and the WAL behind it, to its end or to a point, from the
 * archive alone and into a folder on the side; the server runs there for as long as it takes to
 * read which tokens it holds and to examine it. Nobody can reach it but through a socket in that
 * folder, and it dies with this job.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/archive/mount_namespace.h"
#include "agents/archive/private_places.h"
#include "agents/archive/restored_server.h"
#include "agents/archive/restored_tablespaces.h"
#include "agents/archive/scratch.h"
#include "agents/archive/slow_store.h"
#include "agents/archive/trial_view.h"
#include "agents/core/log_quote.h"
#include "agents/postgres/copy/backup_files.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/os/program_output.h"
#include "lib/os/work.h"

enum { TEXT_MAX = 16384, POLL_MS = 50, CLEAN_MS = 20000, STOP_MS = 5000 };
enum { LEAST_ROOM = 32 * 1024 * 1024 }; /* two segments of WAL */

struct restore {
    struct arena *arena;
    const struct archive_restore_request *request;
    const struct session *session; /* that of the restored server */
    int64_t deadline_ns;
    json_t *reply;
    const struct trial_view *view; /* or NULL */
    struct backup_files *files;
};

/* The restored server as the other methods know one. */
static struct session on_the_side(const struct method_call *call, const char *data)
{
    struct session session = *call->session;
    struct session_database *database = &session.database;

    session.node = "restore";
    session.is_database = true;
    session.address = database->data = data;
    database->start = database->stop = NULL;
    database->ssl_root = NULL;
    database->superuser_password_file = database->replication_password_file = NULL;
    return session;
}

static void put_setting(struct buffer *text, const char *name, const char *value)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(text, "%s = %s\n", name, quote_setting(arena, value));
}

/* Without a target it reads all that there is. */
static void put_target(struct buffer *text, const struct restore_target *target)
{
    put_setting(text, "recovery_target_timeline", "latest");
    if (target == NULL)
        return;
    if (target->lsn != NULL)
        put_setting(text, "recovery_target_lsn", target->lsn);
    if (target->time != NULL)
        put_setting(text, "recovery_target_time", target->time);
    put_setting(text, "recovery_target_action", "promote");
}

/*
 * The archive of a busy cluster may grow faster than it is replayed. So it ends for this server
 * after `last_segment`, on any timeline, unless the backup itself needs more.
 */
static const char *restore_command(const struct restore *restore)
{
    enum { NAME_DIGITS = 24, TIMELINE_DIGITS = 8 };
    const struct archive_restore_request *request = restore->request;
    const char *last = request->last_segment;

    if (request->target != NULL || last == NULL || strspn(last, "0123456789ABCDEF") != NAME_DIGITS)
        return request->restore_command;
    return arena_printf(restore->arena,
                        "f=%%f; [ ${#f} = 24 ] && [ $((0x${f#????????} > 0x%.16s)) = 1 ] &&"
                        " grep -q 'LOG:  consistent recovery state' restore.log && exit 1; %s",
                        last + TIMELINE_DIGITS, request->restore_command);
}

static enum status put_file(const struct restore *restore, const char *name, const char *text,
                            struct error *err)
{
    const char *path = arena_printf(restore->arena, "%s/%s", restore->request->data, name);

    return postgres_write_file(restore->session, path, text, strlen(text), err);
}

/*
 * What a backup brings along of its server's settings holds there, not here. A subscription of this
 * copy would take changes from the publisher that are meant for the cluster. The check `restore`
 * states fsync and shared_buffers beside the time.
 */
static enum status configure(const struct restore *restore, struct error *err)
{
    const struct session *session = restore->session;
    struct arena *arena = restore->arena;
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    static const char let_in[] = "local all all trust\n";
    const char *data = session->database.data;

    buffer_printf(&text,
                  "listen_addresses = ''\nport = %d\nhot_standby = off\narchive_mode = off\n"
                  "fsync = off\nshared_buffers = '32MB'\nmax_logical_replication_workers = 0\n",
                  session->database.port);
    put_setting(&text, "unix_socket_directories", quote_identifier(arena, data));
    put_setting(&text, "hba_file", arena_printf(arena, "%s/restore_hba.conf", data));
    restored_server_settings(&text, session, restore->request->libraries, restore->deadline_ns);
    unlink(arena_printf(arena, "%s/standby.signal", data)); /* of a backup taken on a standby */
    put_setting(&text, "restore_command", restore_command(restore));
    put_target(&text, restore->request->target);
    TRY(put_file(restore, "restore.conf", buffer_text(&text), err));
    TRY(put_file(restore, "restore_hba.conf", let_in, err));
    TRY(put_file(restore, "postgresql.auto.conf", "", err));
    return put_file(restore, "recovery.signal", "", err);
}

static bool volume_is_full(const struct restore *restore)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t least = MAX(LEAST_ROOM, restore->view != NULL ? restore->view->reserve_bytes : 0);
    struct statvfs info;

    return (statvfs(restore->request->data, &info) == 0 ||
            statvfs(postgres_parent(arena, restore->session), &info) == 0) &&
           ((info.f_blocks > 0 && (int64_t) info.f_bavail * (int64_t) info.f_frsize < least) ||
            (info.f_files > 0 && info.f_favail == 0));
}

/* Not STATUS_FAILED: it says nothing about the archive. */
static enum status refuse_full_volume(const struct session *session, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    error_set(err, STATUS_REFUSED, "not enough free space in %s for a restore",
              postgres_parent(arena, session));
    error_hint(err, "Set \"archive: scratch\" to a volume with room for all data.");
    return STATUS_REFUSED;
}

struct volume_watch {
    const struct restore *restore;
    int filled; /* an eventfd, which is set before the archiver is killed */
};

/* An archiver may sleep and retry on a full volume. */
static int watch_volume(void *argument)
{
    const struct volume_watch *watch = argument;

    while (!volume_is_full(watch->restore))
        sleep_ms(POLL_MS);
    while (eventfd_write(watch->filled, 1) == 0) /* the archiver may not have started yet */
        scratch_kill_programs(watch->restore->request->data, deadline_in_ms(STOP_MS));
    return 1;
}

static enum status run_archiver(const struct restore *restore, struct error *err)
{
    const struct archive_restore_request *request = restore->request;
    OWNED_FD int filled = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct process watcher = {.pidfd = -1};
    eventfd_t count;

    if (filled < 0)
        return error_system(err, "could not create an eventfd");
    TRY(process_fork(watch_volume, &(struct volume_watch){restore, filled}, &watcher, err));
    enum status status = private_places_run(restore->session, request->places, restore->files->argv,
                                            restore->deadline_ns, err);
    process_kill(&watcher);
    return eventfd_read(filled, &count) == 0 ? refuse_full_volume(restore->session, err) : status;
}

static void put_ms_since(const struct restore *restore, const char *key, int64_t begun_ns)
{
    json_object_set_new(restore->reply, key,
                        json_integer((clock_boot_ns() - begun_ns) / NS_PER_MS));
}

/* The directory must be empty, or an earlier restore would be taken for this one. */
static enum status fetch(const struct restore *restore, struct error *err)
{
    const struct archive_restore_request *request = restore->request;

    work_begin("fetching the base backup", 0, NULL);
    work_follow(getpid());
    TRY(scratch_create(restore->session, request->data, restore->deadline_ns, err));
    TRY(postgres_files_create(restore->session, scratch_annex(restore->arena, request->data), err));
    if (restore->view != NULL)
        TRY(trial_view_mount(restore->view, err));
    TRY(backup_files_check_stored(restore->files, request->argv.items, err));
    int64_t begun_ns = clock_boot_ns();
    if (run_archiver(restore, err) != STATUS_OK)
        return error_context(err, "could not fetch backup %s", restore->files->name);
    put_ms_since(restore, "fetch_ms", begun_ns);
    TRY(backup_files_check_fetched(restore->files, err));
    return restore->view != NULL ? trial_view_relink(restore->view, err) : STATUS_OK;
}

/* WAL-G leaves these out of a backup if they are symbolic links, and the server needs them. */
static enum status create_omitted(const struct restore *restore, struct error *err)
{
    static const char *const names[] = {"pg_wal",    "pg_dynshmem",  "pg_notify",   "pg_replslot",
                                        "pg_serial", "pg_snapshots", "pg_stat_tmp", "pg_subtrans"};

    for (size_t i = 0; i < countof(names); i++)
        TRY(postgres_files_create(
            restore->session,
            arena_printf(restore->arena, "%s/%s", restore->request->data, names[i]), err));
    return STATUS_OK;
}

static const char *end_of_log(struct arena *arena, const struct session *session)
{
    const char *argv[] = {"tail", "-c", "65536",
                          arena_printf(arena, "%s/restore.log", session->database.data), NULL};
    OWNED_RESULT struct process_result result = {0};
    enum status status = process_run(&(struct process_spec){.argv = argv,
                                                            .user = session->database.owner,
                                                            .timeout_ms = CLEAN_MS},
                                     &result, NULL);

    return status == STATUS_OK ? arena_strdup(arena, buffer_text(&result.output)) : "";
}

/* PostgreSQL takes any failure of restore_command for the end of the archive. */
static void quote_archiver(const struct session *session, json_t *result)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *output = restored_server_last_fetch(arena, end_of_log(arena, session));
    struct error error = {0};

    if (output[0] == '\0')
        return;
    error_set(&error, STATUS_FAILED, "restore_command said");
    log_quote(session, output, false, &error);
    json_object_set_new(result, "archiver_error", json_lossy_string(error.message));
}

/* The end of its log says why it did not come up. */
static enum status explain(const struct session *session, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *log = end_of_log(arena, session);
    const char *advice = restored_server_advice(log);
    enum status code = advice != NULL ? STATUS_UNSUPPORTED : STATUS_FAILED;

    error_set(err, code, "the restored server exited during recovery");
    log_quote(session, log, false, err);
    if (advice != NULL)
        error_hint(err, "%s", advice);
    return code;
}

/* By its own word: each login that it refuses is a line in the log, which is to say why it failed.
 */
static bool is_ready(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char word[16] = "";
    enum { STATUS_LINE = 8 };

    return postgres_file_line(arena_printf(arena, "%s/postmaster.pid", session->database.data),
                              STATUS_LINE, word, sizeof word) &&
           strncmp(word, "ready", 5) == 0;
}

/* How many files the log reports as restored since the last call. */
static int64_t newly_restored(FILE *log)
{
    char line[1024];
    int64_t count = 0;

    clearerr(log);
    while (fgets(line, sizeof line, log) != NULL)
        count += strstr(line, "LOG:  restored log file") != NULL;
    return count;
}

/* Until it has read the archive to its end and takes writes on a timeline of its own. */
static enum status await(const struct restore *restore, struct process *server, struct error *err)
{
    struct arena *arena = restore->arena;
    const struct session *session = restore->session;
    int64_t deadline_ns = restore->deadline_ns;
    const char *path = arena_printf(arena, "%s/restore.log", session->database.data);
    OWNED_FILE FILE *log = fopen(path, "re");

    if (log == NULL)
        return error_system(err, "could not open %s", path);
    work_begin("replaying the archive", 0, "WAL files");
    for (int64_t restored = 0;; restored += newly_restored(log)) {
        OWNED_PG PGconn *connection = NULL;
        int ended = 0;

        work_reached(restored);
        if (volume_is_full(restore))
            return refuse_full_volume(session, err);
        if (is_ready(session)) /* a refusal now will last, such as for a locale that is missing */
            return postgres_connect(session, NULL, NULL, deadline_ns, &connection, err);
        if (process_reap(server, clock_boot_ns(), &ended, NULL) == STATUS_OK)
            return explain(session, err);
        if (!wait_more(deadline_ns, POLL_MS))
            return error_set(err, STATUS_TIMEOUT, "the restored server is still in recovery");
    }
}

static enum status read_content(const struct restore *restore, struct error *err)
{
    OWNED_JSON json_t *tokens = NULL, *described = NULL;
    enum status status =
        restore->view != NULL
            ? STATUS_OK
            : postgres_read_tokens(restore->session, false, restore->deadline_ns, &tokens, err);

    if (status != STATUS_NOT_FOUND) /* the archive may end before this run's tables were made */
        TRY(status);
    error_clear(err);
    TRY(postgres_describe(restore->session, deadline_left_ms(restore->deadline_ns),
                          restore->deadline_ns, &described, err));
    const struct postgres_state_reply *state = REPLY_OF(restore->arena, postgres_state, described);
    if (!state->accepting) /* pg_controldata may still have the timeline of the backup */
        return error_set(err, STATUS_UNREACHABLE,
                         "the restored server did not report its timeline");
    json_object_update_new(restore->reply, json_pack("{s:O*, s:O*, s:I, s:o}", "file",
                                                     json_object_get(tokens, "file"), "tokens",
                                                     json_object_get(tokens, "tokens"), "timeline",
                                                     (json_int_t) state->timeline.value, "history",
                                                     values_member_json(state->source, "history")));
    return STATUS_OK;
}

/* In order where there is time for it: shared memory goes only with a server that ends so. */
static void stop(struct process *server)
{
    static const int signals[] = {SIGINT, SIGQUIT};
    int ended = 0;

    for (size_t i = 0; i < countof(signals); i++)
        if (kill(server->pid, signals[i]) == 0 &&
            process_reap(server, deadline_in_ms(STOP_MS), &ended, NULL) == STATUS_OK)
            return;
    process_kill(server);
}

/* Its stderr is its log, which so has the errors of a server that cannot even start. */
static enum status start(const struct restore *restore, struct process *ret_server,
                         struct error *err)
{
    struct arena *arena = restore->arena;
    const struct session *session = restore->session;
    const char *data = session->database.data, *path = arena_printf(arena, "%s/restore.log", data);
    const char *argv[] = {postgres_program(arena, session, "postgres"),
                          "-D",
                          data,
                          "-c",
                          arena_printf(arena, "config_file=%s/restore.conf", data),
                          NULL};

    unlink(path);
    OWNED_FD int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    OWNED_FD int log = open(path, O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    uid_t uid = 0;
    gid_t gid = 0;

    TRY(postgres_owner(session, &uid, &gid, err));
    if (input < 0 || log < 0 || fchown(log, uid, gid) != 0)
        return error_system(err, "could not create %s", path);
    return process_start_filtered(
        &(struct process_spec){.argv = argv,
                               .env = restore->view != NULL ? restore->view->environment : NULL,
                               .user = session->database.owner},
        (const int[]){input, log, log}, restored_tablespaces_filter(), ret_server, err);
}

/* --- checks of the restored server ------------------------------------------------------------ */

static void add_check(const struct restore *restore, json_t *check)
{
    json_array_append_new(json_object_get(restore->reply, "examined"), check);
}

static void add_result(const struct restore *restore, const char *method, int64_t count,
                       struct texts problems)
{
    add_check(restore, JSON_OF(restore_check, .method = method, .ok = problems.count == 0,
                               .count = count, .problems = problems));
}

static void add_error(const struct restore *restore, const char *method, struct error *error)
{
    add_check(restore, json_pack("{s:s, s:o}", "method", method, "error", json_from_error(error)));
    error_clear(error);
}

static void add_omission(const struct restore *restore, const char *method, const char *text)
{
    struct error error = {0};

    error_set(&error, STATUS_UNSUPPORTED, "%s", text);
    add_error(restore, method, &error);
}

/* Unlike the other checks, this one fails the restore: a server that takes no writes is not back.
 */
static enum status write_once(const struct restore *restore, struct error *err)
{
    /* no DDL: libraries that watch it are not loaded */
    static const char sql[] = "SELECT lo_unlink(lo_create(0))";
    OWNED_PG PGconn *connection = NULL;

    if (postgres_connect(restore->session, NULL, NULL, restore->deadline_ns, &connection, err) ==
            STATUS_OK &&
        pg_query(connection, sql, restore->deadline_ns, NULL, err) == STATUS_OK)
        return STATUS_OK;
    if (err->code == STATUS_DATABASE)
        err->code = STATUS_FAILED;
    return error_context(err, "could not write to the restored server");
}

/* One reading gives two results, since a server without checksums has only the first. */
static void check_pages(const struct restore *restore)
{
    const struct method_call call = {.session = restore->session,
                                     .deadline_ns = restore->deadline_ns};
    OWNED_JSON json_t *json = NULL;
    struct error error = {0};

    if (postgres_pages(&call, &json, &error) != STATUS_OK) {
        add_error(restore, "pages", &error);
        add_omission(restore, "checksums", "the pages were not read");
        return;
    }
    const struct postgres_pages_reply *pages = REPLY_OF(restore->arena, postgres_pages, json);
    add_result(restore, "pages", pages->blocks, pages->problems);
    if (pages->checksums)
        add_result(restore, "checksums", pages->blocks, pages->problems);
    else
        add_omission(restore, "checksums", "the cluster has no data checksums");
}

static struct amcheck_scope scope_of(const struct restore *restore)
{
    const char *given = restore->request->scope;
    bool all = given != NULL && strcmp(given, "all") == 0;
    const char *database =
        given != NULL && !all ? given : restore->session->database.workload_database;

    return (struct amcheck_scope){.database = database != NULL ? database : "postgres",
                                  .all_databases = all,
                                  .restored = true};
}

static enum status check_running(const struct restore *restore, struct error *err)
{
    OWNED_JSON json_t *json = NULL;
    struct error error = {0};

    TRY(write_once(restore, err));
    json_object_set_new(restore->reply, "examined", json_array());
    add_result(restore, "write", 1, (struct texts){0});
    if (postgres_check_relations(restore->session, scope_of(restore), restore->deadline_ns, &json,
                                 &error) != STATUS_OK) {
        add_error(restore, "amcheck", &error);
        check_pages(restore);
        return STATUS_OK;
    }
    const struct postgres_amcheck_reply *amcheck = REPLY_OF(restore->arena, postgres_amcheck, json);
    add_result(restore, "amcheck", amcheck->relations, amcheck->problems);
    json_object_set_new(restore->reply, "unchecked_databases",
                        values_member_json(amcheck->source, "unchecked_databases"));
    check_pages(restore);
    EACH (omitted, amcheck->omitted)
        add_omission(restore, "amcheck", *omitted);
    return STATUS_OK;
}

/* --- the whole restore ------------------------------------------------------------------------ */

/* Like a missing file of the backup, this fails the restore. */
static enum status check_relation_files(const struct restore *restore, struct error *err)
{
    const struct method_call call = {.session = restore->session,
                                     .deadline_ns = restore->deadline_ns};
    struct backup_files *files = restore->files;
    OWNED_JSON json_t *json = NULL;

    TRY(postgres_relation_files(&call, &json, err));
    const struct postgres_relation_files_reply *found =
        REPLY_OF(restore->arena, postgres_relation_files, json);
    if (found->problems.count > 0)
        return error_set(err, STATUS_FAILED, "backup %s is incomplete: %s%s", files->name,
                         found->problems.items[0],
                         found->problems.count > 1 ? ", and more is missing" : "");
    json_t *unchecked = json_array();
    EACH (text, files->unchecked)
        json_array_append_new(unchecked, json_lossy_string(*text));
    EACH (text, found->unchecked)
        json_array_append_new(unchecked, json_string(*text));
    json_object_set_new(restore->reply, "unchecked", unchecked);
    return STATUS_OK;
}

/* Before an erase, a damaged page or an unreadable file fails the restore, too. */
static enum status require_sound_pages(const struct restore *restore, struct error *err)
{
    const struct method_call call = {.session = restore->session,
                                     .deadline_ns = restore->deadline_ns};
    OWNED_JSON json_t *json = NULL;

    TRY(postgres_pages(&call, &json, err));
    const struct postgres_pages_reply *pages = REPLY_OF(restore->arena, postgres_pages, json);
    if (pages->problems.count > 0)
        return error_set(err, STATUS_FAILED, "backup %s is damaged: %s", restore->files->name,
                         pages->problems.items[0]);
    json_object_set_new(restore->reply, "blocks", json_integer(pages->blocks));
    return STATUS_OK;
}

static enum status use_server(const struct restore *restore, struct process *server,
                              struct error *err)
{
    int64_t begun_ns = clock_boot_ns();

    TRY(start(restore, server, err));
    TRY(await(restore, server, err));
    put_ms_since(restore, "recovery_ms", begun_ns);
    TRY(check_relation_files(restore, err));
    TRY(read_content(restore, err));
    quote_archiver(restore->session, restore->reply);
    if (restore->view != NULL)
        return require_sound_pages(restore, err);
    return restore->request->examine ? check_running(restore, err) : STATUS_OK;
}

static enum status run(const struct restore *restore, struct error *err)
{
    struct process server = {.pidfd = -1};

    TRY(fetch(restore, err));
    TRY(restored_tablespaces_relocate(restore->session, err));
    TRY(create_omitted(restore, err));
    if (restore->view != NULL)
        TRY(wal_fetch_histories_of_backup(restore->session, restore->view->fetch,
                                          restore->deadline_ns, err));
    TRY(configure(restore, err));
    enum status status = use_server(restore, &server, err);
    if (server.pidfd >= 0)
        stop(&server);
    if (status == STATUS_OK && restore->request->stall_ms.known &&
        deadline_passed(restore->deadline_ns))
        return error_set(err, STATUS_TIMEOUT, "the restored server could not be examined");
    return status;
}

static enum status run_slowly(const struct restore *restore, struct error *err)
{
    struct slow_store store;
    enum status status = slow_store_begin(restore->session, restore->request->rate.value,
                                          restore->deadline_ns, &store, err);

    if (status == STATUS_OK)
        status = run(restore, err);
    json_object_set_new(restore->reply, "slowed_bytes", json_integer(slow_store_end(&store)));
    return status;
}

static enum status run_in_view(const struct restore *restore, struct error *err)
{
    struct mount_namespace outer;

    if (!mount_namespace_enter(&outer))
        return error_system(err, "could not create a mount namespace");
    enum status status = run(restore, err);
    return mount_namespace_leave(&outer) ? status
                                         : error_system(err, "could not leave the mount namespace");
}

/* After a stall the job's deadline has passed; what remains then is left to archive.clean. */
static enum status remove_copy(const struct session *session, int64_t deadline_ns,
                               struct error *err)
{
    work_begin("removing the restored copy", 0, NULL);
    work_follow(getpid());
    return scratch_remove(session, session->database.data,
                          deadline_passed(deadline_ns) ? deadline_in_ms(STOP_MS) : deadline_ns,
                          err);
}

/* The copy of all data goes whatever happens, in what is left of the time after `within_ms`. */
enum status archive_restore_in(const struct method_call *call, const struct trial_view *view,
                               json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_restore_request *request = call->request;
    const struct session session = on_the_side(call, request->data);
    int64_t deadline_ns =
        request->stall_ms.value > 0 ? call->deadline_ns : deadline_in_ms(request->within_ms);
    struct backup_files files = {.arena = arena, .session = &session, .deadline_ns = deadline_ns};
    const struct restore restore = {
        arena, request, &session, deadline_ns, json_own(arena, json_object()), view, &files};
    struct error removal = {0};
    enum status status = view != NULL              ? run_in_view(&restore, err)
                         : request->rate.value > 0 ? run_slowly(&restore, err)
                                                   : run(&restore, err);

    if (status == STATUS_FAILED && volume_is_full(&restore))
        status = refuse_full_volume(&session, err);
    if (remove_copy(&session, call->deadline_ns, &removal) != STATUS_OK) {
        log_error(&removal);
        if (status == STATUS_OK) {
            *err = removal;
            status = removal.code;
        }
    }
    if (status != STATUS_OK)
        return error_context(err, "could not restore the backup on %s", call->session->node);
    *ret_result = json_incref(restore.reply);
    return STATUS_OK;
}

enum status archive_restore(const struct method_call *call, json_t **ret_result, struct error *err)
{
    return archive_restore_in(call, NULL, ret_result, err);
}
