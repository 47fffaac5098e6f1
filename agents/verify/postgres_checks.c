/* SPDX-License-Identifier: MIT */
#include "agents/verify/postgres_checks.h"

#include <time.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/work.h"
#include "lib/pg/pg_processes.h"

enum { CHECKPOINT_MAX_MS = 3600 * 1000 };

struct cpu_watch {
    clockid_t clock;
    int64_t until_ns;
};

static int64_t cpu_ms(void *argument)
{
    const struct cpu_watch *watch = argument;
    struct timespec used;

    if (deadline_passed(watch->until_ns) || clock_gettime(watch->clock, &used) != 0)
        return 0;
    return used.tv_sec * 1000 + used.tv_nsec / NS_PER_MS;
}

void postgres_work_of(const char *what, pid_t pid, int64_t at_most_ms)
{
    static struct cpu_watch watch; /* lasts as long as the stage */

    watch.until_ns = deadline_in_ms(at_most_ms);
    work_begin(what, 0, "ms of CPU time");
    if (pid > 0 && clock_getcpuclockid(pid, &watch.clock) == 0)
        work_poll(cpu_ms, &watch);
}

/* 0 if there is none. */
static pid_t checkpointer(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes processes = {0};

    if (pg_processes_list(arena, session->database.data, &processes, NULL) != STATUS_OK)
        return 0;
    EACH (process, processes)
        if (process->class == PG_CHECKPOINTER)
            return process->id.pid;
    return 0;
}

enum status postgres_run_checkpoint(const struct method_call *call, PGconn *connection,
                                    struct error *err)
{
    postgres_work_of("waiting for a checkpoint", checkpointer(call->session), CHECKPOINT_MAX_MS);
    return pg_query(connection, "CHECKPOINT", call->deadline_ns, NULL, err);
}

enum status postgres_checkpoint(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(postgres_run_checkpoint(call, connection, err));
    return postgres_query_json(connection,
                               "SELECT json_build_object('lsn', pg_current_wal_flush_lsn())",
                               call->deadline_ns, ret_result, err);
}
