/* SPDX-License-Identifier: MIT */
/*
 * The follower appends new lines to one file, and then replaces the mark with one that lists them
 * as "parts" and has the positions behind them. logs.collect reads the rest from the log itself, so
 * the follower may end at any time, or find that the copy is full. It holds no file of the log
 * open between two polls, because a fault may unmount the volume.
 */
#include "agents/logs/follower.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sendfile.h>

#include "agents/logs/files.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/pg/pg_processes.h"

#define MARK "%s/postgresql.mark"
#define COPY "%s/.postgresql.copy" /* not filtered: file.read refuses a name with a leading dot */

enum { POLL_MS = 100, SAVE_MS = 1000, MARK_MS = 5000, STOP_MS = 100 };
enum { REST_FACTOR = 100, REST_MAX_MS = 2000 }; /* about 1% of a CPU, also with many files */
enum { COPY_BYTES = 64 * 1024 * 1024, PARTS_MAX = 1000 };

struct copy {
    int fd;
    json_t *mark;
    bool unsaved, failed;
};

const char *log_follower_data(struct arena *arena, const struct session *session,
                              const json_t *mark)
{
    const char *pattern;
    const json_t *written;

    json_object_foreach(json_object_get(mark, "files"), pattern, written)
    {
        if (log_is_inside(arena, pattern, session->database.data))
            return session->database.data;
    }
    return NULL;
}

static struct log_part part_of(const json_t *listed, int fd)
{
    return (struct log_part){json_text(listed, "path", ""), fd, json_number(listed, "from", 0),
                             json_number(listed, "to", 0)};
}

void log_follower_read(const struct session *session, const json_t *mark, struct excerpt *excerpt)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = open(arena_printf(arena, COPY, session->spool), O_RDONLY | O_CLOEXEC);
    const json_t *parts = json_object_get(mark, "parts");
    int64_t offset = 0;

    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *listed = json_array_get(parts, i);
        struct log_part part = part_of(listed, fd);

        if (part.to == 0)
            excerpt_note(excerpt, "%s", part.path);
        else
            log_copy_to_excerpt(excerpt, part, offset,
                                json_is_true(json_object_get(listed, "csv")));
        offset += part.to - part.from;
    }
}

/* --- the child -------------------------------------------------------------------------------- */

static void list_part(json_t *parts, struct log_part part)
{
    json_t *last = json_array_get(parts, json_array_size(parts) - 1);
    struct log_part before = part_of(last, -1);

    if (before.to == part.from && strcmp(before.path, part.path) == 0)
        json_object_set_new(last, "to", json_integer(part.to));
    else
        json_array_append_new(
            parts, json_pack("{s:o, s:I, s:I, s:b}", "path", json_lossy_string(part.path), "from",
                             (json_int_t) part.from, "to", (json_int_t) part.to, "csv",
                             part.fd >= 0 && log_file_is_csv(part.path, part.fd)));
}

static void take(void *argument, struct log_part part)
{
    struct copy *copy = argument;
    json_t *parts = json_object_get(copy->mark, "parts");
    int64_t copied = json_number(copy->mark, "copied", 0), length = part.to - part.from;
    off_t offset = part.from;

    copy->failed = copy->failed || copied + length > COPY_BYTES ||
                   json_array_size(parts) >= PARTS_MAX || lseek(copy->fd, copied, SEEK_SET) < 0 ||
                   (length > 0 && sendfile(copy->fd, part.fd, &offset, (size_t) length) != length);
    list_part(parts, part);
    json_object_set_new(copy->mark, "copied", json_integer(copied + length));
    copy->unsaved = true;
}

/* The files may be missing or unreadable for a while: such a poll leaves the mark as it was. */
static void poll_files(const struct log_access *allowed, const char *data, struct copy *copy)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *before = json_deep_copy(copy->mark);
    struct log_access access = *allowed;

    access.arena = arena;
    copy->failed = false;
    if (log_files_read(&(struct log_reader){&access, data, true, take, copy}, copy->mark, NULL) !=
            STATUS_OK ||
        copy->failed) {
        json_object_clear(copy->mark);
        json_object_update(copy->mark, before);
    }
}

static enum status copy_forever(const struct log_access *access, const struct session *session,
                                json_t *mark, struct error *err)
{
    const char *path = arena_printf(access->arena, COPY, session->spool);
    const char *mark_path = arena_printf(access->arena, MARK, session->spool);
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    struct copy copy = {.fd = fd, .mark = mark};

    if (fd < 0)
        return error_system(err, "could not create %s", path);
    if (json_object_get(mark, "parts") == NULL)
        json_object_set_new(mark, "parts", json_array());
    for (int64_t save_ns = 0;;) {
        int64_t cpu_ns = clock_process_cpu_ns();

        poll_files(access, session->database.data, &copy);
        int64_t rest_ms = (clock_process_cpu_ns() - cpu_ns) * REST_FACTOR / NS_PER_MS;
        if (copy.unsaved &&
            (deadline_passed(save_ns) || pg_postmaster(session->database.data) == 0)) {
            copy.unsaved =
                fdatasync(fd) != 0 || json_write_file(mark_path, mark, NULL) != STATUS_OK;
            save_ns = deadline_in_ms(SAVE_MS);
        }
        sleep_ms(MAX(POLL_MS, MIN(rest_ms, REST_MAX_MS)));
    }
}

static int follow(void *argument)
{
    const struct agent *agent = argument;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *mark = NULL;
    const char *path = arena_printf(arena, MARK, agent->session->spool);
    int64_t deadline_ns = deadline_in_ms(MARK_MS);
    struct log_access access;
    struct error err = {0};

    own_descriptors_close(3U, UINT_MAX, CLOSE_NOW);
    while (json_read_file(path, &mark, NULL) != STATUS_OK)
        if (!wait_more(deadline_ns, POLL_MS))
            return 1;
    if (log_follower_data(arena, agent->session, mark) != NULL &&
        (log_access_init(arena, agent->session, agent->options->state, &agent->options->files,
                         &access, &err) != STATUS_OK ||
         copy_forever(&access, agent->session, mark, &err) != STATUS_OK))
        log_line(LOG_WARNING, "could not follow the server's log: %s", err.message);
    return 0;
}

/* --- the agent -------------------------------------------------------------------------------- */

/* One that hangs on its volume is reaped when it ends, which may be during a later run. */
struct child {
    struct process process;
    struct loop *loop;
    loop_handle watch;
};

static struct child *current;

static void reap(void *argument, short)
{
    struct child *child = argument;

    loop_remove(child->loop, child->watch);
    process_kill(&child->process);
    if (current == child)
        current = NULL;
    free(child);
}

void log_follower_start(struct agent *agent)
{
    struct process process;
    struct error err = {0};

    if (current != NULL || !agent->session->is_database)
        return;
    if (process_fork(follow, agent, &process, &err) != STATUS_OK) {
        log_line(LOG_WARNING, "could not follow the server's log: %s", err.message);
        return;
    }
    current = malloc(sizeof *current);
    if (current == NULL)
        abort();
    *current = (struct child){process, agent->loop,
                              loop_watch(agent->loop, process.pidfd, POLLIN, reap, current)};
}

void log_follower_resume(struct agent *agent)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (access(arena_printf(arena, MARK, agent->session->spool), F_OK) == 0)
        log_follower_start(agent);
}

void log_follower_stop(void)
{
    if (current == NULL)
        return;
    kill(current->process.pid, SIGKILL);
    if (poll(&(struct pollfd){.fd = current->process.pidfd, .events = POLLIN}, 1, STOP_MS) > 0)
        reap(current, 0);
    current = NULL;
}
