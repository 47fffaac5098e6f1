/* SPDX-License-Identifier: MIT */
/*
 * archive.restore: the last backup and the WAL behind it, to its end or to a point, from the
 * archive alone and into a folder on the side; the server runs there for as long as it takes to
 * read which tokens it holds and to examine it. Nobody can reach it but through a socket in that
 * folder, and it dies with this job.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/archive/archive_examine.h"
#include "agents/archive/archive_methods.h"
#include "agents/archive/private_places.h"
#include "agents/archive/restored_server.h"
#include "agents/archive/restored_tablespaces.h"
#include "agents/archive/scratch.h"
#include "agents/archive/slow_store.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/os/program_output.h"

enum { TEXT_MAX = 16384, LOOK_MS = 50, CLEAN_MS = 20000, STOP_MS = 5000 };
enum { LEAST_ROOM = 32 * 1024 * 1024 }; /* two segments of WAL */

/* The restored server as the other methods know one. */
static struct session on_the_side(struct arena *arena, const struct method_call *call)
{
    struct session session = *call->session;
    struct session_database *database = &session.database;

    session.node = "restore";
    session.is_database = true;
    database->data = arena_strdup(arena, json_text(call->params, "data", ""));
    session.address = database->data;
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
static void put_target(struct buffer *text, const json_t *target)
{
    const char *lsn = json_text(target, "lsn", NULL), *time = json_text(target, "time", NULL);

    put_setting(text, "recovery_target_timeline", "latest");
    if (lsn != NULL)
        put_setting(text, "recovery_target_lsn", lsn);
    if (time != NULL)
        put_setting(text, "recovery_target_time", time);
    if (lsn != NULL || time != NULL)
        put_setting(text, "recovery_target_action", "promote");
}

/*
 * What a backup brings along of its server's settings holds there, not here. A subscription of this
 * copy would take changes from the publisher that are meant for the cluster.
 */
static enum status configure(const struct method_call *call, const struct session *session,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    static const char let_in[] = "local all all trust\nlocal replication all trust\n";
    const char *data = session->database.data;

    buffer_printf(&text,
                  "listen_addresses = ''\nport = %d\nhot_standby = off\narchive_mode = off\n"
                  "fsync = off\nshared_buffers = '32MB'\nmax_logical_replication_workers = 0\n",
                  session->database.port);
    put_setting(&text, "unix_socket_directories", quote_identifier(arena, data));
    put_setting(&text, "hba_file", arena_printf(arena, "%s/restore_hba.conf", data));
    restored_server_settings(&text, call, session);
    unlink(arena_printf(arena, "%s/standby.signal", data)); /* of a backup taken on a standby */
    put_setting(&text, "restore_command", json_text(call->params, "restore_command", ""));
    put_target(&text, json_object_get(call->params, "target"));
    enum status status = postgres_write_file(session, arena_printf(arena, "%s/restore.conf", data),
                                             buffer_text(&text), text.length, err);
    if (status == STATUS_OK)
        status = postgres_write_file(session, arena_printf(arena, "%s/restore_hba.conf", data),
                                     let_in, strlen(let_in), err);
    if (status == STATUS_OK)
        status = postgres_write_file(session, arena_printf(arena, "%s/postgresql.auto.conf", data),
                                     "", 0, err);
    if (status == STATUS_OK)
        status = postgres_write_file(session, arena_printf(arena, "%s/recovery.signal", data), "",
                                     0, err);
    return status;
}

/* WAL-G leaves these out of a backup if they are symbolic links, and the server needs them. */
static enum status create_omitted(const struct session *session, struct error *err)
{
    static const char *const names[] = {"pg_wal",    "pg_dynshmem",  "pg_notify",   "pg_replslot",
                                        "pg_serial", "pg_snapshots", "pg_stat_tmp", "pg_subtrans"};
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = STATUS_OK;

    for (size_t i = 0; i < sizeof names / sizeof names[0] && status == STATUS_OK; i++)
        status = postgres_files_create(
            session, arena_printf(arena, "%s/%s", session->database.data, names[i]), err);
    return status;
}

/* A folder must be empty, or an earlier restore would be taken for this one. */
static enum status fetch(const struct method_call *call, const struct session *session,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *argv = json_argv(arena, json_object_get(call->params, "argv"));
    const char *data = session->database.data;
    enum status status = scratch_create(session, data, call->deadline_ns, err);

    if (status == STATUS_OK)
        status = postgres_files_create(session, scratch_annex(arena, data), err);
    if (status == STATUS_OK)
        status = private_places_run(session, json_object_get(call->params, "places"), argv,
                                    call->deadline_ns, err);
    if (status != STATUS_OK)
        return error_context(err, "could not fetch the latest backup");
    status = restored_tablespaces_relocate(session, err);
    return status == STATUS_OK ? create_omitted(session, err) : status;
}

static const char *end_of_log(struct arena *arena, const struct session *session)
{
    const char *argv[] = {"tail", "-c", "65536",
                          arena_printf(arena, "%s/restore.log", session->database.data), NULL};
    OWNED_RESULT struct process_result result = {0};
    enum status status =
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = CLEAN_MS}, &result, NULL);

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
    program_explain("", output, &error);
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
    program_explain("", log, err);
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

/* Until it has read the archive to its end and takes writes on a timeline of its own. */
static enum status await(const struct session *session, struct process *server, int64_t deadline_ns,
                         struct error *err)
{
    for (;;) {
        OWNED_PG PGconn *connection = NULL;
        int ended = 0;
        if (is_ready(session)) /* a refusal now will last, such as for a locale that is missing */
            return postgres_connect(session, NULL, NULL, deadline_ns, &connection, err);
        if (process_reap(server, clock_boot_ns(), &ended, NULL) == STATUS_OK)
            return explain(session, err);
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "the restored server is still in recovery");
        poll(NULL, 0, LOOK_MS); /* the pace of asking */
    }
}

static enum status read_it(const struct method_call *call, const struct session *session,
                           json_t **ret_result, struct error *err)
{
    struct method_call asked = *call;
    OWNED_JSON json_t *tokens = NULL, *state = NULL;
    OWNED_JSON json_t *params = json_pack("{s:b}", "index", false); /* that is for amcheck */

    asked.session = session;
    asked.params = params;
    enum status status = postgres_tokens(&asked, &tokens, err);
    if (status == STATUS_NOT_FOUND) { /* the archive ends before this run's tables were made */
        error_clear(err);
        status = STATUS_OK;
    }
    if (status == STATUS_OK)
        status = postgres_state(&asked, &state, err);
    if (status == STATUS_OK)
        *ret_result = json_pack("{s:O*, s:O*, s:O, s:O}", "file", json_object_get(tokens, "file"),
                                "tokens", json_object_get(tokens, "tokens"), "timeline",
                                json_object_get(state, "timeline"), "history",
                                json_object_get(state, "history"));
    return status;
}

/* In order where there is time for it: shared memory goes only with a server that ends so. */
static void stop(struct process *server)
{
    static const int signals[] = {SIGINT, SIGQUIT};
    int ended = 0;

    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        if (kill(server->pid, signals[i]) == 0 &&
            process_reap(server, deadline_in_ms(STOP_MS), &ended, NULL) == STATUS_OK)
            return;
    process_kill(server);
}

/* Its stderr is its log, which so has the errors of a server that cannot even start. */
static enum status start(const struct session *session, const char *const *argv,
                         struct process *ret_server, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/restore.log", session->database.data);

    unlink(path);
    OWNED_FD int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    OWNED_FD int log = open(path, O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    uid_t uid = 0;
    gid_t gid = 0;
    enum status status = postgres_owner(session, &uid, &gid, err);

    if (status != STATUS_OK)
        return status;
    if (input < 0 || log < 0 || fchown(log, uid, gid) != 0)
        return error_system(err, "could not create %s", path);
    return process_start_filtered(
        &(struct process_spec){.argv = argv, .user = session->database.owner},
        (const int[]){input, log, log}, restored_tablespaces_filter(), ret_server, err);
}

static enum status examine(const struct method_call *call, const struct session *session,
                           json_t *result, struct error *err)
{
    struct method_call asked = *call;
    json_t *list = json_array();

    asked.session = session;
    json_object_set_new(result, "examined", list);
    return archive_examine_running(&asked, list, err);
}

static enum status run_it(const struct method_call *call, const struct session *session,
                          json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data = session->database.data;
    const char *argv[] = {postgres_program(arena, session, "postgres"),
                          "-D",
                          data,
                          "-c",
                          arena_printf(arena, "config_file=%s/restore.conf", data),
                          NULL};
    struct process server = {.pidfd = -1};
    int64_t begun_ns = clock_boot_ns();
    enum status status = start(session, argv, &server, err);

    if (status != STATUS_OK)
        return status;
    status = await(session, &server, call->deadline_ns, err);
    int64_t recovered_ns = clock_boot_ns();
    bool wanted = json_flag(call->params, "examine", false);
    if (status == STATUS_OK)
        status = read_it(call, session, ret_result, err);
    if (status == STATUS_OK)
        quote_archiver(session, *ret_result);
    if (status == STATUS_OK && wanted)
        status = examine(call, session, *ret_result, err);
    if (server.pidfd >= 0)
        stop(&server);
    if (status != STATUS_OK)
        return status;
    if (wanted) {
        struct method_call asked = *call;
        asked.session = session;
        archive_examine_ended(&asked, json_object_get(*ret_result, "examined"));
    }
    json_object_set_new(*ret_result, "recovery_ms",
                        json_integer((recovered_ns - begun_ns) / NS_PER_MS));
    return STATUS_OK;
}

static enum status restore(const struct method_call *call, const struct session *session,
                           json_t **ret_result, struct error *err)
{
    int64_t begun_ns = clock_boot_ns();
    enum status status = fetch(call, session, err);
    int64_t fetched_ns = clock_boot_ns();

    if (status == STATUS_OK)
        status = configure(call, session, err);
    if (status == STATUS_OK)
        status = run_it(call, session, ret_result, err);
    if (status == STATUS_OK)
        json_object_set_new(*ret_result, "fetch_ms",
                            json_integer((fetched_ns - begun_ns) / NS_PER_MS));
    return status;
}

static enum status restore_at_rate(const struct method_call *call, const struct session *session,
                                   json_t **ret_result, struct error *err)
{
    int64_t rate = json_number(call->params, "rate", 0);
    struct slow_store store;

    if (rate <= 0)
        return restore(call, session, ret_result, err);
    enum status status = slow_store_begin(session, rate, call->deadline_ns, &store, err);
    if (status == STATUS_OK)
        status = restore(call, session, ret_result, err);
    int64_t bytes = slow_store_end(&store);
    if (status == STATUS_OK)
        json_object_set_new(*ret_result, "slowed_bytes", json_integer(bytes));
    return status;
}

/* Programs say that in many words; a volume without room decides nothing about an archive. */
static enum status judge_room(const struct session *session, enum status status, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *parent = postgres_parent(arena, session);
    struct statvfs info;

    if (status != STATUS_FAILED || statvfs(parent, &info) != 0 ||
        (int64_t) info.f_bavail * (int64_t) info.f_frsize >= LEAST_ROOM)
        return status;
    return error_set(err, STATUS_REFUSED, "not enough free space in %s for a restore", parent);
}

/* The copy of all data goes whatever happens, in what is left of the time after `within_ms`. */
enum status archive_restore(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct session session = on_the_side(arena, call);
    struct method_call before_the_end = *call;
    struct error removal = {0};

    before_the_end.deadline_ns =
        deadline_in_ms(json_number(call->params, "within_ms", deadline_left_ms(call->deadline_ns)));
    enum status status = restore_at_rate(&before_the_end, &session, ret_result, err);
    status = judge_room(&session, status, err);
    if (scratch_remove(&session, session.database.data, call->deadline_ns, &removal) != STATUS_OK) {
        log_error(&removal);
        if (status == STATUS_OK && err != NULL)
            *err = removal;
        status = status == STATUS_OK ? removal.code : status;
    }
    return status == STATUS_OK
               ? STATUS_OK
               : error_context(err, "could not restore the backup on %s", call->session->node);
}
