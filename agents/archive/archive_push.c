/* SPDX-License-Identifier: MIT */
/* archive.push: fills a WAL gap from the pg_wal of a running member. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/postgres/copy/pending_wal.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"
#include "lib/pg/pg_entries.h"
#include "lib/pg/wal_segment.h"

enum { SEGMENT_MOST = 1 << 30 };

/* A recycled segment has a future name, and a standby may have received only a part of one. */
static bool is_complete(const struct session *session, const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = postgres_path(arena, session, arena_printf(arena, "pg_wal/%s", name));
    OWNED_FD int fd = pg_is_wal_entry(name) ? open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
    struct wal_segment segment;
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0 || info.st_size == 0 || info.st_size > SEGMENT_MOST)
        return false;
    size_t bytes = (size_t) info.st_size;
    unsigned char *content = arena_alloc(arena, bytes);
    return NAME_MATCHES(name, "*.history") ||
           (read(fd, content, bytes) == (ssize_t) bytes &&
            wal_segment_check(name, content, bytes, &segment, NULL) == STATUS_OK);
}

/* Patroni can give a member its archive_command only while it is the primary. */
static bool has_command(struct arena *arena, const struct method_call *call)
{
    return postgres_stopped_setting(arena, call->session, "archive_command",
                                    call->deadline_ns)[0] != '\0';
}

enum status archive_push(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct archive_push_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t postmaster = pg_postmaster(call->session->database.data);
    struct texts pushed = {.items = schema_no_items};

    if (postmaster == 0)
        return error_set(err, STATUS_REFUSED, "PostgreSQL is not running on %s",
                         call->session->node);
    const struct wal_push push = {.stall_ms = INT64_MAX,
                                  .env = process_environment(arena, postmaster),
                                  .never_overwrites = true};
    work_begin("archiving WAL", (int64_t) request->names.count, "files");
    EACH (name, request->names) {
        if (!is_complete(call->session, *name))
            continue;
        if (!pending_wal_push(call->session, push, *name, call->deadline_ns)) {
            if (pushed.count == 0 && has_command(arena, call))
                return error_set(err, STATUS_FAILED, "archive_command fails or hangs on %s", *name);
            break;
        }
        LIST_ADD(arena, pushed, *name);
        work_reached((int64_t) pushed.count);
    }
    *ret_result = JSON_OF(archive_push_reply, .pushed = pushed);
    return STATUS_OK;
}
