/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_lock_files.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

/* A zombie counts as existing for PostgreSQL, and some inits reap only after seconds. */
static enum status wait_reaped(pid_t pid, int64_t deadline_ns, struct error *err)
{
    struct process_id id;

    while (pid > 1 && kill(pid, 0) == 0 && process_identify(pid, &id, NULL) != STATUS_OK)
        if (!postgres_wait_turn(deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "the old postmaster %d has exited, but its parent has not reaped it",
                             (int) pid);
    return STATUS_OK;
}

/*
 * A postmaster enters its data directory before it creates a lock file, so it is found if it is
 * alive. If it is not, no other can replace the file before it is removed: they all refuse it.
 */
static enum status remove_unwritten(const struct session *session, const char *path,
                                    struct error *err)
{
    TRY(postgres_require_stopped(session, err));
    if (unlink(path) != 0 && errno != ENOENT)
        return error_system(err, "could not remove the empty lock file %s", path);
    log_line(LOG_WARNING, "removed the empty lock file %s", path);
    return STATUS_OK;
}

static enum status clear(const struct session *session, const char *path, int64_t deadline_ns,
                         struct error *err)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    char text[32] = "";

    if (fd < 0 || read(fd, text, sizeof text - 1) < 0)
        return STATUS_OK; /* if it is there and cannot be read, PostgreSQL says so */
    if (text[0] == '\0')  /* empty, or zeros after a power failure */
        return remove_unwritten(session, path, err);
    const char *digits = text + (text[0] == '-'); /* negative in single-user mode */
    return wait_reaped((pid_t) strtol(digits, NULL, 10), deadline_ns, err);
}

/* A relative directory lies in the data directory. An abstract socket ("@") has no lock file. */
static const char *socket_lock(struct arena *arena, const struct session *session,
                               const char *directory)
{
    if (directory[0] == '\0' || directory[0] == '@')
        return NULL;
    if (directory[0] != '/')
        directory = arena_printf(arena, "%s/%s", session->database.data, directory);
    return arena_printf(arena, "%s/.s.PGSQL.%d.lock", directory, session->database.port);
}

enum status postgres_lock_files_clear(const struct session *session, int64_t deadline_ns,
                                      struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *setting =
        postgres_stopped_setting(arena, session, "unix_socket_directories", deadline_ns);
    const char *path = arena_printf(arena, "%s/postmaster.pid", session->database.data);
    enum status status = clear(session, path, deadline_ns, err);

    for (const char *const *directory = quote_split_list(arena, setting, false);
         status == STATUS_OK && *directory != NULL; directory++)
        if ((path = socket_lock(arena, session, *directory)) != NULL)
            status = clear(session, path, deadline_ns, err);
    return status;
}
