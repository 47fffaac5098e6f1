/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_files.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/buffer.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/protocol/kept_copy.h"

enum { FILE_MAX = 4 * 1024 * 1024 };

/* Of the folder around it, since the data folder itself is replaced. */
enum status postgres_files_lock(const struct session *session, int64_t deadline_ns, int *ret_fd,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *parent = postgres_parent(arena, session);
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    *ret_fd = fd;
    if (fd < 0)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not open %s", parent);
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return error_system(err, "could not lock %s", parent);
        if (!postgres_wait_turn(deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "another copy or start of PostgreSQL on %s is still in progress",
                             session->node);
    }
    return STATUS_OK;
}

const char *postgres_files_marker(struct arena *arena, const struct session *session)
{
    const char *data = session->database.data;
    size_t length = strlen(data);

    while (length > 1 && data[length - 1] == '/')
        length--;
    return arena_printf(arena, "%.*s.ordeal-restoring", (int) length, data);
}

bool postgres_half_restored(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return access(postgres_files_marker(arena, session), F_OK) == 0;
}

bool postgres_is_blocked(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data = session->database.data;

    return directory_is_blocked(data) ||
           directory_is_blocked(arena_printf(arena, "%s/pg_wal", data));
}

static enum status read_file(const char *path, struct buffer *text, struct error *err)
{
    char chunk[16384];
    OWNED_FD int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    ssize_t length = -1;

    while (fd >= 0 && (length = read(fd, chunk, sizeof chunk)) > 0)
        buffer_append(text, chunk, (size_t) length);
    if (fd < 0 || length < 0)
        return error_system(err, "could not read %s", path);
    if (text->overflow)
        return error_set(err, STATUS_INVALID, "%s is larger than %d bytes", path, FILE_MAX);
    return STATUS_OK;
}

/* The parent may belong to root: folders are made here and given away. */
enum status postgres_files_create(const struct session *session, const char *path,
                                  struct error *err)
{
    uid_t uid = 0;
    gid_t gid = 0;

    TRY(postgres_owner(session, &uid, &gid, err));
    if ((mkdir(path, 0700) != 0 && errno != EEXIST) || lchown(path, uid, gid) != 0)
        return error_system(err, "could not create %s", path);
    return STATUS_OK;
}

/* As packages make them: the owner's, to be entered by all. */
static enum status create_parent(const char *path, uid_t uid, gid_t gid, struct error *err)
{
    if (mkdir(path, 0755) != 0)
        return errno == EEXIST ? STATUS_OK : error_system(err, "could not create %s", path);
    OWNED_FD int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, 0755) != 0 || fchown(fd, uid, gid) != 0)
        return error_system(err, "could not change the owner of %s", path);
    return STATUS_OK;
}

enum status postgres_files_parents(struct arena *arena, const struct session *session,
                                   struct error *err)
{
    return postgres_files_create_all(arena, session, postgres_parent(arena, session), err);
}

enum status postgres_files_create_all(struct arena *arena, const struct session *session,
                                      const char *parent, struct error *err)
{
    uid_t uid = 0;
    gid_t gid = 0;
    enum status status = postgres_owner(session, &uid, &gid, err);

    for (size_t i = 1; status == STATUS_OK && parent[i - 1] != '\0'; i++)
        if (parent[i] == '/' || parent[i] == '\0')
            status = create_parent(arena_strndup(arena, parent, i), uid, gid, err);
    return status;
}

/* --- a standby -------------------------------------------------------------------------------- */

static bool sets(const char *line, const char *name)
{
    size_t length = strlen(name);

    line += strspn(line, " \t");
    return strncasecmp(line, name, length) == 0 &&
           (isspace((unsigned char) line[length]) || line[length] == '=');
}

static void add_setting(struct buffer *text, const char *name, const char *value)
{
    buffer_printf(text, "%s = '", name);
    for (const char *at = value; *at != '\0'; at++)
        buffer_printf(text, *at == '\'' || *at == '\\' ? "%c%c" : "%c", *at, *at);
    buffer_puts(text, "'\n");
}

/* The server is down: the file that ALTER SYSTEM keeps is written by hand, other lines stay. */
static enum status write_auto_conf(struct arena *arena, const struct session *session,
                                   const char *conninfo, struct error *err)
{
    OWNED_BUFFER struct buffer old = BUFFER(FILE_MAX);
    OWNED_BUFFER struct buffer text = BUFFER(FILE_MAX);
    const char *path = arena_printf(arena, "%s/postgresql.auto.conf", session->database.data);

    if (!file_is_absent(path) && read_file(path, &old, err) != STATUS_OK)
        return error_context(err, "could not read the settings of %s", session->node);
    for (const char *line = buffer_text(&old); *line != '\0';) {
        size_t length = strcspn(line, "\n");
        if (!sets(line, "primary_conninfo") && !sets(line, "primary_slot_name")) {
            buffer_append(&text, line, length);
            buffer_puts(&text, "\n");
        }
        line += length + (line[length] == '\n' ? 1 : 0);
    }
    add_setting(&text, "primary_conninfo", conninfo);
    add_setting(&text, "primary_slot_name", postgres_slot_name(arena, session));
    if (text.overflow)
        return error_set(err, STATUS_INVALID, "%s is larger than %d bytes", path, FILE_MAX);
    return postgres_write_file(session, path, buffer_text(&text), text.length, err);
}

enum status postgres_files_make_standby(struct arena *arena, const struct session *session,
                                        const char *conninfo, int64_t deadline_ns,
                                        struct error *err)
{
    const char *data = session->database.data;
    enum status status = write_auto_conf(arena, session, conninfo, err);

    if (status == STATUS_OK)
        status = postgres_write_file(session, arena_printf(arena, "%s/standby.signal", data), "", 0,
                                     err);
    if (status == STATUS_OK && unlink(arena_printf(arena, "%s/recovery.signal", data)) != 0 &&
        errno != ENOENT)
        status = error_system(err, "could not remove recovery.signal on %s", data);
    /* slots that it had as a primary would keep WAL for ever; a stopped server forgets them so */
    if (status == STATUS_OK)
        status = postgres_files_empty(session, arena_printf(arena, "%s/pg_replslot/", data),
                                      deadline_ns, err);
    return status;
}

/* --- removal ---------------------------------------------------------------------------------- */

/* As the owner: it can point links wherever it likes, and root must not follow them. */
enum status postgres_files_empty(const struct session *session, const char *path,
                                 int64_t deadline_ns, struct error *err)
{
    const char *argv[] = {"find", path, "-mindepth", "1", "-xdev", "-delete", NULL};

    if (access(path, F_OK) != 0)
        return STATUS_OK;
    return postgres_run(session, argv, NULL, deadline_ns, NULL, err);
}

enum status postgres_files_remove(const struct session *session, const char *path,
                                  int64_t deadline_ns, struct error *err)
{
    enum status status = postgres_files_empty(session, path, deadline_ns, err);

    if (status == STATUS_OK && rmdir(path) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", path);
    return status;
}
