/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_local.h"

#include <fcntl.h>
#include <limits.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/postgres/url_server.h"
#include "faults/common/local_server.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/container_data.h"
#include "lib/os/owner.h"
#include "lib/pg/conninfo.h"
#include "lib/pg/slot_name.h"

enum { TURN_MS = 10, PASSWORD_SIZE = 512, CONNINFO_MAX = 4096, COMMAND_MAX = 8192 };

enum status postgres_connect(const struct session *session, const char *address,
                             const char *database, int64_t deadline_ns, PGconn **ret_connection,
                             struct error *err)
{
    struct pg_target target =
        session_target(session, address != NULL ? address : session->address, SESSION_SUPERUSER);
    OWNED_PG PGconn *connection = NULL;

    if (session->url != NULL)
        return url_server_connect(session, deadline_ns, ret_connection, err);
    if (database != NULL)
        target.database = database;
    target.application = "ordeal-control";
    TRY(pg_connect(&target, deadline_ns, &connection, err));
    TRY(pg_query(connection, "SET synchronous_commit = local", deadline_ns, NULL, err));
    *ret_connection = connection;
    connection = NULL;
    return STATUS_OK;
}

enum status postgres_query_json(PGconn *connection, const char *sql, int64_t deadline_ns,
                                json_t **ret_json, struct error *err)
{
    return local_server_json_query(connection, sql, 0, NULL, deadline_ns, ret_json, err);
}

enum status postgres_in_recovery(PGconn *connection, int64_t deadline_ns, bool *ret_in_recovery,
                                 struct error *err)
{
    char text[8];

    TRY(pg_query_text(connection, "SELECT pg_is_in_recovery()", deadline_ns, text, sizeof text,
                      err));
    *ret_in_recovery = text[0] == 't';
    return STATUS_OK;
}

bool postgres_wait_turn(int64_t deadline_ns)
{
    return wait_more(deadline_ns, TURN_MS);
}

int64_t postgres_deadline(int64_t deadline_ns, int64_t ms)
{
    int64_t limit_ns = deadline_in_ms(ms);

    return limit_ns < deadline_ns ? limit_ns : deadline_ns;
}

const char *postgres_program(struct arena *arena, const struct session *session, const char *name)
{
    return arena_printf(arena, "%s/%s", session->database.bin, name);
}

enum status postgres_run(const struct session *session, const char *const *argv,
                         const char *password_file, int64_t deadline_ns,
                         struct process_result *ret_result, struct error *err)
{
    return postgres_run_spec(session, (struct process_spec){.argv = argv}, password_file,
                             deadline_ns, ret_result, err);
}

enum status postgres_run_spec(const struct session *session, struct process_spec spec,
                              const char *password_file, int64_t deadline_ns,
                              struct process_result *ret_result, struct error *err)
{
    char variable[sizeof "PGPASSWORD=" + PASSWORD_SIZE] = "PGPASSWORD=";
    OWNED_BUFFER struct buffer options = BUFFER(PG_SESSION_TEXT_MAX);

    buffer_puts(&options, "PGOPTIONS=");
    pg_session_options(&options, PG_SESSION_PROGRAM, session->database.version);
    OWNED_ARENA struct arena *arena = arena_new();
    const char *own[] = {"LC_ALL=C", "PGAPPNAME=ordeal-control", buffer_text(&options),
                         password_file != NULL ? variable : NULL, NULL};
    struct texts env = {0};

    for (size_t i = 0; spec.env != NULL && spec.env[i] != NULL; i++)
        LIST_ADD(arena, env, spec.env[i]);
    for (size_t i = 0; i < countof(own); i++)
        LIST_ADD(arena, env, own[i]);
    int left_ms = deadline_left_ms(deadline_ns);

    if (left_ms == 0)
        return error_set(err, STATUS_TIMEOUT, "the deadline passed before %s could be run",
                         spec.argv[0]);
    if (password_file != NULL)
        TRY(pg_password(password_file, variable + strlen(variable), PASSWORD_SIZE, err));
    spec.env = env.items;
    spec.user = session->database.owner;
    spec.timeout_ms = left_ms;
    spec.container =
        container_for_programs(session->database.data, session->database.container_data);
    enum status status = process_run(&spec, ret_result, err);
    explicit_bzero(variable, sizeof variable);
    return status;
}

const char *postgres_command(struct arena *arena, const char *command, const char *path,
                             const char *name)
{
    OWNED_BUFFER struct buffer text = BUFFER(COMMAND_MAX);

    for (; *command != '\0'; command++) {
        char word = command[0] == '%' ? command[1] : '\0';
        if (word != 'p' && word != 'f' && word != '%') {
            buffer_append(&text, command, 1);
            continue;
        }
        buffer_puts(&text, word == 'p' ? path : word == 'f' ? name : "%");
        command++;
    }
    return arena_strdup(arena, buffer_text(&text));
}

const char *postgres_inner_data(const struct session *session)
{
    return container_inner_data(session->database.data, session->database.container_data);
}

const char *postgres_path(struct arena *arena, const struct session *session, const char *path)
{
    const char *found = container_server_path(arena, session->database.data,
                                              session->database.container_data, path);

    return found != NULL ? found : "";
}

const char *postgres_parent(struct arena *arena, const struct session *session)
{
    char *path = arena_strdup(arena, session->database.data);
    size_t length = strlen(path);

    while (length > 1 && path[length - 1] == '/')
        path[--length] = '\0';
    char *slash = strrchr(path, '/');
    if (slash == NULL || slash == path)
        return "/";
    *slash = '\0';
    return path;
}

/* A restored server is no node of the session. */
static const char *application_name(const struct session *session)
{
    const struct fault_peer *own = session_peer(session, session->node);

    return own != NULL ? own->application_name : session->node;
}

const char *postgres_slot_name(struct arena *arena, const struct session *session)
{
    return slot_name_of(arena, application_name(session));
}

enum status postgres_peer(const struct session *session, const char *name,
                          const struct fault_peer **ret_peer, struct error *err)
{
    const struct fault_peer *peer = session_peer(session, name);

    if (peer == NULL)
        return error_set(err, STATUS_NOT_FOUND, "unknown node \"%s\"", name);
    *ret_peer = peer;
    return STATUS_OK;
}

/* --- files ------------------------------------------------------------------------------------ */

enum status postgres_owner(const struct session *session, uid_t *ret_uid, gid_t *ret_gid,
                           struct error *err)
{
    const struct passwd *entry = owner_account(session->database.owner);

    if (entry == NULL)
        return error_set(err, STATUS_NOT_FOUND, "user %s does not exist on this host",
                         session->database.owner);
    *ret_uid = entry->pw_uid;
    *ret_gid = entry->pw_gid;
    return STATUS_OK;
}

static enum status write_whole(int fd, const char *text, size_t length)
{
    return file_write_all(fd, text, length) && fsync(fd) == 0 ? STATUS_OK : STATUS_SYSTEM;
}

enum status postgres_write_file(const struct session *session, const char *path, const char *text,
                                size_t length, struct error *err)
{
    char temporary[PATH_MAX];
    uid_t uid = 0;
    gid_t gid = 0;

    enum status status = postgres_owner(session, &uid, &gid, err);
    if (status != STATUS_OK)
        return status;
    if (snprintf(temporary, sizeof temporary, "%s.ordeal", path) >= (int) sizeof temporary)
        return error_set(err, STATUS_INVALID, "path too long: %s", path);
    /* the folder belongs to another user: never follow what that user may have put there */
    unlink(temporary);
    OWNED_FD int fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_system(err, "could not create %s", temporary);
    if (fchown(fd, uid, gid) != 0 || write_whole(fd, text, length) != STATUS_OK ||
        rename(temporary, path) != 0) {
        status = error_system(err, "could not write %s", path);
        unlink(temporary);
    }
    return status;
}

static enum status write_passfile(const struct session *session, const char *path, const char *user,
                                  const char *password_file, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char password[PASSWORD_SIZE];

    TRY(pg_password(password_file, password, sizeof password, err));
    char *field = (char *) (uintptr_t) quote_passfile(arena, password);
    char *line = arena_printf(arena, "*:*:*:%s:%s\n", quote_passfile(arena, user), field);
    enum status status = postgres_write_file(session, path, line, strlen(line), err);
    explicit_bzero(line, strlen(line));
    explicit_bzero(field, strlen(field));
    explicit_bzero(password, sizeof password);
    return status;
}

const char *postgres_passfile(struct arena *arena, const struct session *session)
{
    return arena_printf(arena, "%s/ordeal-%s.pgpass", postgres_parent(arena, session),
                        session->node);
}

enum status postgres_passfile_update(const struct session *session, const char *conninfo,
                                     struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct session_database *database = &session->database;
    const json_t *options = conninfo_parse(arena, conninfo);
    const char *path = postgres_passfile(arena, session), *user = json_text(options, "user", "");
    const char *file = NULL;

    if (strcmp(path_base(json_text(options, "passfile", "")), path_base(path)) != 0) {
        unlink(path); /* a read-only file system must not stop a failover */
        return STATUS_OK;
    }
    if (database->replication != NULL && strcmp(user, database->replication) == 0)
        file = database->replication_password_file;
    if (file == NULL && database->superuser != NULL && strcmp(user, database->superuser) == 0)
        file = database->superuser_password_file;
    return file != NULL ? write_passfile(session, path, user, file, err) : STATUS_OK;
}

enum status postgres_connect_replication(const struct session *session, const char *host,
                                         const char *application, int64_t deadline_ns,
                                         PGconn **ret_connection, struct error *err)
{
    struct pg_target target = session_target(
        session, host,
        session->database.replication != NULL ? SESSION_REPLICATION : SESSION_SUPERUSER);

    target.replication = true;
    target.application = application;
    return pg_connect(&target, deadline_ns, ret_connection, err);
}

static void add_keyword(struct buffer *text, const char *keyword, const char *value)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (value != NULL)
        buffer_printf(text, "%s%s=%s", text->length == 0 ? "" : " ", keyword,
                      quote_conninfo(arena, value));
}

/* Unlike PGOPTIONS, which any program gets, these also keep the superuser in its own role. */
static const char *control_options(struct arena *arena, const struct session *session)
{
    OWNED_BUFFER struct buffer text = BUFFER(PG_SESSION_TEXT_MAX);

    pg_session_options(&text, PG_SESSION_CONTROL, session->database.version);
    return arena_strdup(arena, buffer_text(&text));
}

const char *postgres_conninfo(struct arena *arena, const struct session *session,
                              const struct fault_peer *peer, enum session_user user,
                              const char *application, const char *passfile)
{
    const struct session_database *database = &session->database;
    bool replication = user == SESSION_REPLICATION && database->replication != NULL;
    OWNED_BUFFER struct buffer text = BUFFER(CONNINFO_MAX);
    char port[16];

    snprintf(port, sizeof port, "%d", database->port);
    add_keyword(&text, "host", peer->address);
    add_keyword(&text, "port", port);
    add_keyword(&text, "user", replication ? database->replication : database->superuser);
    if (user == SESSION_SUPERUSER)
        add_keyword(&text, "dbname", "postgres");
    if (user == SESSION_SUPERUSER)
        add_keyword(&text, "options", control_options(arena, session));
    add_keyword(&text, "passfile", passfile);
    add_keyword(&text, "application_name",
                application != NULL ? application : application_name(session));
    add_keyword(&text, "sslmode", database->ssl_root != NULL ? "verify-ca" : "prefer");
    add_keyword(&text, "sslrootcert", database->ssl_root);
    /* a source that vanishes without a word is given up after five seconds */
    add_keyword(&text, "keepalives_idle", "2");
    add_keyword(&text, "keepalives_interval", "1");
    add_keyword(&text, "keepalives_count", "3");
    add_keyword(&text, "tcp_user_timeout", "5000");
    return arena_strdup(arena, buffer_text(&text));
}

/* --- processes -------------------------------------------------------------------------------- */

const struct pg_process *postgres_postmaster(const struct pg_processes *processes)
{
    if (processes->count == 0 || processes->items[0].class != PG_POSTMASTER)
        return NULL;
    return &processes->items[0];
}

/* Without the topology's key, a stopped container shows only in an owner without a name. */
enum status postgres_require_host(const struct session *session, struct error *err)
{
    const struct session_database *database = &session->database;
    pid_t postmaster = pg_postmaster(database->data), inner = container_inner_pid(postmaster);

    if (database->container_data != NULL || (inner != 0 && inner != postmaster) ||
        container_of(database->data) != 0)
        error_set(err, STATUS_REFUSED, "the server in %s belongs to a container", database->data);
    else if (database->owner != NULL && database->owner[0] == '#')
        error_set(err, STATUS_REFUSED, "the owner of %s, uid %s, is not a user of this host",
                  database->data, database->owner + 1);
    else
        return STATUS_OK;
    error_hint(err,
               "Only its HA manager may start, stop, rewind or rebuild a server in a container.");
    return STATUS_REFUSED;
}

enum status postgres_require_stopped(const struct session *session, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes processes = {0};

    TRY(pg_processes_list(arena, session->database.data, &processes, err));
    if (processes.count == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "PostgreSQL is running in %s: %s, pid %d",
              session->database.data, pg_class_name(processes.items[0].class),
              (int) processes.items[0].id.pid);
    error_hint(err, "Stop or fence it first.");
    return STATUS_REFUSED;
}

bool postgres_file_line(const char *path, int number, char *line, size_t size)
{
    char text[65536];
    OWNED_FD int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    ssize_t length = fd < 0 ? -1 : read(fd, text, sizeof text - 1);

    if (length <= 0)
        return false;
    text[length] = '\0';
    const char *at = text;
    while (--number > 0 && (at = strchr(at, '\n')) != NULL)
        at++;
    if (at == NULL || *at == '\0')
        return false;
    size_t end = strcspn(at, "\n");
    if (end >= size)
        return false;
    memcpy(line, at, end);
    line[end] = '\0';
    return true;
}

bool postgres_socket_folder(const struct session *session, char *folder, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = arena_printf(arena, ".s.PGSQL.%d", session->database.port);
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/postmaster.pid", session->database.data);
    if (!postgres_file_line(path, 5, folder, size) || folder[0] != '/')
        return false;
    const char *found = postgres_path(arena, session, arena_printf(arena, "%s/%s", folder, name));
    return strcmp(path_base(found), name) == 0 &&
           snprintf(folder, size, "%.*s", (int) (path_base(found) - found - 1), found) < (int) size;
}

bool postgres_is_stopping(const struct session *session)
{
    char path[PATH_MAX], status[64];

    snprintf(path, sizeof path, "%s/postmaster.pid", session->database.data);
    return postgres_file_line(path, 8, status, sizeof status) && strcmp(status, "stopping") == 0;
}
