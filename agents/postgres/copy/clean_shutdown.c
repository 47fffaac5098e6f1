/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/clean_shutdown.h"

#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/os/work.h"
#include "lib/pg/pg_progress.h"

enum { STOP_MS = 20000, LAUNCH_MS = 5000, POLL_MS = 200, MIB = 1024 * 1024 };
enum { TIMELINE_DIGITS = 8 }; /* a segment is looked for on each timeline */

#define KEEP_ALL_WAL "wal_keep_size=1TB"

static enum status recover_primary(struct arena *arena, const struct session *session,
                                   int64_t deadline_ns, struct error *err)
{
    const char *const argv[] = {postgres_program(arena, session, "postgres"),
                                "--single",
                                "-D",
                                session->database.data,
                                postgres_stopped_config_option(arena, session),
                                "-c",
                                KEEP_ALL_WAL,
                                "template1",
                                NULL};

    work_follow(getpid());
    return postgres_run(session, argv, NULL, deadline_ns, NULL, err);
}

static enum status pg_ctl(struct arena *arena, const struct session *session, const char *action,
                          const char *option, int64_t timeout_ms, struct error *err)
{
    const char *const argv[] = {postgres_program(arena, session, "pg_ctl"),
                                action,
                                "--wait",
                                arena_printf(arena, "--timeout=%d", (int) (timeout_ms / 1000) + 1),
                                "-D",
                                session->database.data,
                                option,
                                NULL};
    const struct process_spec spec = {.argv = argv,
                                      .user = session->database.owner,
                                      .timeout_ms = timeout_ms + 1,
                                      .service = true};

    return process_run(&spec, NULL, err);
}

/* Its I/O is no measure: a standby that lacks WAL may restore the same segment again and again. */
static bool has_advanced(const struct session *session, struct pg_start_progress *last,
                         int *segments)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes processes = {0};

    if (pg_processes_list(arena, session->database.data, &processes, NULL) != STATUS_OK)
        return false;
    const struct pg_start_progress now = pg_start_progress(&processes);
    int order = now.recovering[0] != '\0'
                    ? strcmp(now.recovering + TIMELINE_DIGITS, last->recovering + TIMELINE_DIGITS)
                    : 0;
    bool replays = order > 0 || (order < 0 && *segments == 1); /* from checkpoint to redo point */
    bool works = now.syncing_cpu_ns > last->syncing_cpu_ns ||
                 now.written_bytes / MIB > last->written_bytes / MIB;

    *segments += replays;
    if (replays)
        *last = now;
    last->syncing_cpu_ns = now.syncing_cpu_ns;
    last->written_bytes = now.written_bytes;
    if (replays || works)
        work_begin(arena_printf(arena, "crash recovery %s", now.recovering), 0, NULL);
    return replays || works;
}

/* As pg_ctl does, by the eighth line of postmaster.pid. */
static enum status await_consistent(struct arena *arena, const struct session *session,
                                    int64_t stall_ms, int64_t deadline_ns, struct error *err)
{
    const char *path = arena_printf(arena, "%s/postmaster.pid", session->database.data);
    int64_t stalled_ns = deadline_within_ms(deadline_ns, stall_ms - LAUNCH_MS);
    struct pg_start_progress last = {0};
    char line[16];
    int segments = 0;

    has_advanced(session, &last, &segments);
    while (pg_postmaster(session->database.data) != 0 && wait_more(stalled_ns, POLL_MS)) {
        if (postgres_file_line(path, 8, line, sizeof line) && strncmp(line, "ready", 5) == 0)
            return STATUS_OK;
        if (has_advanced(session, &last, &segments))
            stalled_ns = deadline_within_ms(deadline_ns, stall_ms);
    }
    return error_set(err, STATUS_FAILED, "the standby did not reach a consistent state");
}

/*
 * Without standby.signal it would write a checkpoint of its own on the source's timeline, which
 * pg_rewind does not notice. So it runs as a standby without a source until it is consistent.
 */
static enum status recover_standby(struct arena *arena, const struct session *session,
                                   int64_t stall_ms, int64_t deadline_ns, struct error *err)
{
    const char *options =
        arena_printf(arena,
                     "--options=%s -c listen_addresses= -c primary_conninfo= "
                     "-c hot_standby=on -c " KEEP_ALL_WAL,
                     quote_shell(arena, postgres_stopped_config_option(arena, session)));
    enum status status = pg_ctl(arena, session, "start", options, LAUNCH_MS, err);

    if (status == STATUS_TIMEOUT)
        status = await_consistent(arena, session, stall_ms, deadline_ns, err);
    if (status == STATUS_OK) {
        work_follow(pg_postmaster(session->database.data));
        status = pg_ctl(arena, session, "stop", "--mode=fast", deadline_left_ms(deadline_ns), err);
    }
    if (status != STATUS_OK &&
        pg_ctl(arena, session, "stop", "--mode=immediate", STOP_MS, NULL) != STATUS_OK)
        return status; /* it has exited by itself */
    return status;
}

enum status clean_shutdown(const struct session *session, int64_t stall_ms, int64_t deadline_ns,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *signal = arena_printf(arena, "%s/standby.signal", session->database.data);
    struct postgres_control control;
    enum status status = postgres_control(arena, session, deadline_ns, &control, err);

    if (status != STATUS_OK || strncmp(control.state, "shut down", strlen("shut down")) == 0)
        return status;
    work_begin("crash recovery", 0, NULL);
    status = access(signal, F_OK) == 0 ? recover_standby(arena, session, stall_ms, deadline_ns, err)
                                       : recover_primary(arena, session, deadline_ns, err);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "crash recovery failed");
}
