/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/journal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/data/json_redact.h"
#include "lib/os/process.h"

enum { LINE_MAX_BYTES = 4 * 1024 * 1024, RESERVE_BYTES = 16 * 1024 * 1024 };

/* A caller of journal_sync() that waits for the disk. */
struct waiting {
    struct waiting *next;
    journal_synced *done;
    void *argument;
};

struct journal {
    int events, schedule;
    struct buffer event_lines, schedule_lines; /* not written yet */
    struct loop *loop;                         /* of journal_sync() */
    loop_handle watching;
    struct process syncing;          /* a child that does the fsync; pid 0: none */
    struct waiting *synced, *behind; /* the callers that wait for this fsync, and for the next */
    int reserve; /* room kept for the end of a run on a disk that fills up; -1: none or given up */
    int64_t sequence;
    bool ended; /* by run.end, which only a game day's closing notes follow */
    void (*watch)(void *argument, const json_t *event);
    void *argument;
    struct error failure; /* of the first line that could not be written */
};

static enum status open_file(const char *folder, const char *name, int flags, int *ret_fd,
                             struct error *err)
{
    OWNED_BUFFER struct buffer path = BUFFER(8192);

    buffer_printf(&path, "%s/%s", folder, name);
    int fd = open(buffer_text(&path), flags | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_system(err, "could not %s %s", (flags & O_CREAT) != 0 ? "create" : "open",
                            buffer_text(&path));
    *ret_fd = fd;
    return STATUS_OK;
}

/* Without a name, so that nothing of it stays; a file system that cannot do it has no reserve. */
static int keep_reserve(const char *folder)
{
    int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (fd >= 0 && posix_fallocate(fd, 0, RESERVE_BYTES) != 0) {
        close(fd);
        fd = -1;
    }
    return fd;
}

static enum status open_as(const char *folder, int flags,
                           void (*watch)(void *argument, const json_t *event), void *argument,
                           struct journal **ret_journal, struct error *err)
{
    struct journal *journal = calloc(1, sizeof *journal);

    if (journal == NULL)
        abort(); /* lib/base/arena.h says why */
    journal->events = journal->schedule = journal->reserve = -1;
    journal->event_lines = journal->schedule_lines = BUFFER(LINE_MAX_BYTES);
    journal->watch = watch;
    journal->argument = argument;
    enum status status = open_file(folder, "journal.ndjson", flags, &journal->events, err);
    if (status == STATUS_OK)
        status = open_file(folder, "schedule.txt", flags, &journal->schedule, err);
    if (status != STATUS_OK) {
        journal_close(journal);
        return status;
    }
    journal->reserve = keep_reserve(folder);
    *ret_journal = journal;
    return STATUS_OK;
}

enum status journal_open(const char *folder, void (*watch)(void *argument, const json_t *event),
                         void *argument, struct journal **ret_journal, struct error *err)
{
    return open_as(folder, O_WRONLY | O_CREAT | O_EXCL, watch, argument, ret_journal, err);
}

/* A last line that was cut off would swallow the next one. */
static enum status drop_torn_line(int fd, struct error *err)
{
    off_t end = lseek(fd, 0, SEEK_END);
    char byte;

    while (end > 0 && pread(fd, &byte, 1, end - 1) == 1 && byte != '\n')
        end--;
    if (ftruncate(fd, end) != 0)
        return error_system(err, "could not truncate journal.ndjson to its last complete line");
    return STATUS_OK;
}

enum status journal_reopen(const char *folder, int64_t sequence,
                           void (*watch)(void *argument, const json_t *event), void *argument,
                           struct journal **ret_journal, struct error *err)
{
    struct journal *journal = NULL;
    enum status status = open_as(folder, O_RDWR, watch, argument, &journal, err);

    if (status == STATUS_OK)
        status = drop_torn_line(journal->events, err);
    if (status != STATUS_OK) {
        journal_close(journal);
        return status;
    }
    journal->sequence = sequence;
    *ret_journal = journal;
    return STATUS_OK;
}

static void forget(struct waiting *list)
{
    while (list != NULL) {
        struct waiting *next = list->next;

        free(list);
        list = next;
    }
}

void journal_leave_loop(struct journal *journal)
{
    if (journal->syncing.pid != 0) {
        loop_remove(journal->loop, journal->watching);
        process_kill(&journal->syncing);
    }
    forget(journal->synced);
    forget(journal->behind);
    journal->syncing = (struct process){0};
    journal->synced = journal->behind = NULL;
    journal->loop = NULL;
}

void journal_close(struct journal *journal)
{
    if (journal == NULL)
        return;
    if (journal->events >= 0) {
        fsync(journal->events);
        close(journal->events);
    }
    if (journal->schedule >= 0) {
        fsync(journal->schedule);
        close(journal->schedule);
    }
    if (journal->reserve >= 0)
        close(journal->reserve);
    journal_leave_loop(journal);
    buffer_done(&journal->event_lines);
    buffer_done(&journal->schedule_lines);
    free(journal);
}

/* Whole or not at all: half a line in the middle would make the journal unreadable. */
static bool append(int fd, struct buffer *lines)
{
    off_t before = lseek(fd, 0, SEEK_END);
    ssize_t written = write(fd, buffer_text(lines), lines->length);

    if (written == (ssize_t) lines->length) {
        buffer_reset(lines);
        return true;
    }
    int errnum = written < 0 ? errno : ENOSPC;
    if (written > 0 && ftruncate(fd, before) != 0)
        errnum = errno;
    errno = errnum;
    return false;
}

/*
 * The first failure ends the run; the reserve holds what is still to be said about its end. Lines
 * that do not fit are written with the next one: `ordeal recover` refuses a journal with a gap.
 */
static void write_lines(struct journal *journal, int fd, const char *what, struct buffer *lines)
{
    if (append(fd, lines))
        return;
    if (journal->failure.code == STATUS_OK) {
        error_system(&journal->failure, "could not write %s", what);
        error_hint(&journal->failure, "Is the disk under the run directory full?");
    }
    if (journal->reserve < 0)
        return;
    close(journal->reserve);
    journal->reserve = -1;
    if (!append(fd, lines))
        error_detail(&journal->failure, "the reserved space was not enough: lines may be missing");
}

static void report_mismatch(void *name, enum schema_problem, const char *key, const char *text)
{
    fprintf(stderr, "ordeal: internal error: journal event %s: \"%s\" %s\n", (const char *) name,
            key, text);
}

static void verify(const struct event_type *type, const json_t *members)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct schema_reader reader = {arena, report_mismatch, arena_strdup(arena, type->name)};

    schema_read(type->schema(), members, arena_alloc(arena, type->schema()->size), &reader);
}

static char *redact_all(struct arena *arena, const char *text)
{
    return redact_text(arena, text, NULL);
}

/* Takes `members`. Every string loses its secrets, unless it is under one of these keys. */
static json_t *redacted(json_t *members)
{
    static const char *const kept[] = {
        /* the user's own input, which a replay, `recover` or a resumed certification reads back */
        "scenario", "topology", "params", "settings", "replays", "undo",
        /* names, which are compared */
        "name", "path", "sync_set", "sync_sets",
        /* Ordeal's advice, which shows how to set a password, but has none */
        "hint", "fix", "remedy", "repair", "durability_advice", "failover_advice", NULL};
    OWNED_JSON json_t *given = members;

    return json_redacted(given, (struct json_redaction){redact_all, kept});
}

void journal_event(struct journal *journal, enum event_kind kind, json_t *members)
{
    assert(kind < EVENT_KINDS);
    /* such as a late heartbeat, while the connections are being closed */
    if (journal->ended && kind != EVENT_operator_note) {
        json_decref(members);
        return;
    }
    journal->ended = journal->ended || kind == EVENT_run_end;
    OWNED_JSON json_t *object =
        json_pack("{s:I, s:I, s:s}", "seq", (json_int_t) ++journal->sequence, "t",
                  (json_int_t) clock_boot_ns(), "event", event_types[kind].name);

    verify(&event_types[kind], members);

    if (members != NULL)
        json_object_update_missing_new(object, redacted(members));
    OWNED_MEMORY char *text = json_dumps(object, JSON_COMPACT | JSON_REAL_PRECISION(12));
    if (text == NULL)
        abort(); /* no memory, or an event that is no JSON: a bug */
    buffer_printf(&journal->event_lines, "%s\n", text);
    write_lines(journal, journal->events, "journal.ndjson", &journal->event_lines);
    if (journal->watch != NULL)
        journal->watch(journal->argument, object);
}

void journal_note(struct journal *journal, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    JOURNAL(journal, note, .text = text);
}

void journal_warn(struct journal *journal, const char *format, ...)
{
    OWNED_MEMORY char *text = NULL;
    va_list args;

    va_start(args, format);
    int length = vasprintf(&text, format, args);
    va_end(args);
    if (length < 0)
        abort(); /* out of memory */
    JOURNAL(journal, warning, .text = text);
}

struct run_error journal_error(const struct error *error)
{
    return (struct run_error){.code = status_name(error->code),
                              .message = error->message,
                              .detail = error->detail[0] != '\0' ? error->detail : NULL,
                              .hint = error->hint[0] != '\0' ? error->hint : NULL};
}

void journal_schedule(struct journal *journal, int64_t offset_ms, const char *step,
                      const char *action, const char *fault, const char *node, const json_t *params)
{
    OWNED_MEMORY char *text =
        json_dumps(params, JSON_COMPACT | JSON_SORT_KEYS | JSON_REAL_PRECISION(12));

    buffer_printf(&journal->schedule_lines, "%" PRId64 " %s %s %s %s %s\n", offset_ms, step, action,
                  fault, node, text != NULL ? text : "{}");
    write_lines(journal, journal->schedule, "schedule.txt", &journal->schedule_lines);
}

/* ---- the first event, amended ---- */

static enum status copy_amended(const char *path, int fd, const char *member, const json_t *value,
                                struct error *err)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *line = NULL;
    OWNED_JSON json_t *start = NULL;
    size_t size = 0;
    ssize_t length = file != NULL ? getline(&line, &size, file) : -1;

    if (length <= 0)
        return error_system(err, "could not read %s", path);
    TRY(json_parse_text(line, (size_t) length, &start, err));
    json_object_set_new(start, member, json_deep_copy(value));
    bool written = json_dumpfd(start, fd, JSON_COMPACT | JSON_REAL_PRECISION(12)) == 0 &&
                   write(fd, "\n", 1) == 1;
    while (written && (length = getline(&line, &size, file)) > 0)
        written = write(fd, line, (size_t) length) == length;
    if (!written || ferror(file) || fdatasync(fd) != 0)
        return error_system(err, "could not copy %s", path);
    return STATUS_OK;
}

enum status journal_amend_start(struct journal *journal, const char *folder, const char *member,
                                const json_t *value, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/journal.ndjson", folder);
    const char *next = arena_printf(arena, "%s.new", path);
    OWNED_FD int directory = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = -1;

    TRY(open_file(folder, "journal.ndjson.new", O_WRONLY | O_CREAT | O_EXCL, &fd, err));
    enum status status = copy_amended(path, fd, member, value, err);
    if (status == STATUS_OK && rename(next, path) != 0)
        status = error_system(err, "could not rename %s", next);
    if (status != STATUS_OK) {
        close(fd);
        unlink(next);
        return status;
    }
    close(journal->events);
    journal->events = fd;
    return directory >= 0 && fsync(directory) == 0 ? STATUS_OK
                                                   : error_system(err, "could not sync %s", folder);
}

/* ---- durable ---- */

/* In the child: the exit status tells errno. */
static int sync_events(void *argument)
{
    const struct journal *journal = argument;

    return fdatasync(journal->events) == 0 ? 0 : errno;
}

static void fail_syncing(struct journal *journal, const struct error *reason)
{
    if (journal->failure.code == STATUS_OK)
        journal->failure = *reason;
}

static void call_waiters(struct journal *journal)
{
    struct waiting *list = journal->synced;
    const struct error *reason = journal->failure.code != STATUS_OK ? &journal->failure : NULL;

    journal->synced = NULL;
    for (const struct waiting *waiting = list; waiting != NULL; waiting = waiting->next)
        waiting->done(waiting->argument, reason);
    forget(list);
}

static void begin_syncing(struct journal *journal);

static void on_synced(void *argument, short)
{
    struct journal *journal = argument;
    struct error error = {0};
    int wait = 0;

    loop_remove(journal->loop, journal->watching);
    if (process_reap(&journal->syncing, clock_boot_ns(), &wait, &error) != STATUS_OK) {
        fail_syncing(journal, &error);
    } else if (!WIFEXITED(wait) || WEXITSTATUS(wait) != 0) {
        errno = WIFEXITED(wait) ? WEXITSTATUS(wait) : EINTR;
        error_system(&error, "could not sync journal.ndjson");
        fail_syncing(journal, &error);
    }
    journal->syncing = (struct process){0};
    call_waiters(journal);
    if (journal->behind != NULL && journal->syncing.pid == 0)
        begin_syncing(journal);
}

static void on_refused(void *argument)
{
    struct journal *journal = argument;

    call_waiters(journal);
}

static void begin_syncing(struct journal *journal)
{
    struct error error = {0};

    journal->synced = journal->behind;
    journal->behind = NULL;
    if (process_fork(sync_events, journal, &journal->syncing, &error) == STATUS_OK) {
        journal->watching =
            loop_watch(journal->loop, journal->syncing.pidfd, POLLIN, on_synced, journal);
        return;
    }
    fail_syncing(journal, &error);
    journal->syncing = (struct process){0};
    loop_at(journal->loop, clock_boot_ns(), on_refused, journal);
}

void journal_sync(struct journal *journal, struct loop *loop, journal_synced *done, void *argument)
{
    struct waiting *waiting = calloc(1, sizeof *waiting);

    if (waiting == NULL)
        abort();
    *waiting = (struct waiting){.next = journal->behind, .done = done, .argument = argument};
    journal->behind = waiting;
    journal->loop = loop;
    if (journal->syncing.pid == 0 && journal->synced == NULL)
        begin_syncing(journal);
}

enum status journal_failure(const struct journal *journal, struct error *err)
{
    if (journal->failure.code != STATUS_OK && err != NULL)
        *err = journal->failure;
    return journal->failure.code;
}
