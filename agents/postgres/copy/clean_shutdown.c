/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/clean_shutdown.h"

#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

enum { STOP_MS = 20000 };

#define KEEP_ALL_WAL "wal_keep_size=1TB"

static const char *config_option(struct arena *arena, const struct session *session)
{
    const char *config = postgres_stopped_config(arena, session);

    return config != NULL
               ? arena_printf(arena, "--config-file=%s", config)
               : arena_printf(arena, "--config-file=%s/postgresql.conf", session->database.data);
}

static enum status recover_primary(struct arena *arena, const struct session *session,
                                   int64_t deadline_ns, struct error *err)
{
    const char *const argv[] = {postgres_program(arena, session, "postgres"),
                                "--single",
                                "-D",
                                session->database.data,
                                config_option(arena, session),
                                "-c",
                                KEEP_ALL_WAL,
                                "template1",
                                NULL};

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

/*
 * Without standby.signal it would write a checkpoint of its own on the source's timeline, which
 * pg_rewind does not notice. So it runs as a standby without a source until it is consistent.
 */
static enum status recover_standby(struct arena *arena, const struct session *session,
                                   int64_t deadline_ns, struct error *err)
{
    const char *options = arena_printf(arena,
                                       "--options=%s -c listen_addresses= -c primary_conninfo= "
                                       "-c hot_standby=on -c " KEEP_ALL_WAL,
                                       quote_shell(arena, config_option(arena, session)));
    int64_t third_ms = deadline_left_ms(deadline_ns) / 3; /* a rebuild may have to follow */
    enum status status = pg_ctl(arena, session, "start", options, third_ms, err);

    if (status == STATUS_OK)
        status = pg_ctl(arena, session, "stop", "--mode=fast", third_ms, err);
    if (status != STATUS_OK &&
        pg_ctl(arena, session, "stop", "--mode=immediate", STOP_MS, NULL) != STATUS_OK)
        return status; /* it has exited by itself */
    return status;
}

enum status clean_shutdown(const struct session *session, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *signal = arena_printf(arena, "%s/standby.signal", session->database.data);
    struct postgres_control control;
    enum status status = postgres_control(arena, session, deadline_ns, &control, err);

    if (status != STATUS_OK || strncmp(control.state, "shut down", strlen("shut down")) == 0)
        return status;
    status = access(signal, F_OK) == 0 ? recover_standby(arena, session, deadline_ns, err)
                                       : recover_primary(arena, session, deadline_ns, err);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "crash recovery failed");
}
