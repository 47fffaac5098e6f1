/* SPDX-License-Identifier: MIT */
/*
 * postgres.verify: the server takes a base backup, for which it reads every file and verifies the
 * checksum of every page. The backup is discarded, so it needs no space: from PostgreSQL 15 on by
 * the server, and before that here. pg_basebackup cannot do this without waiting for the archiver.
 * Invalid checksums are the result; an error says that the files could not be examined.
 */
#include "agents/verify/postgres_checks.h"

#include <endian.h>
#include <string.h>
#include <time.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/work.h"
#include "lib/pg/pg_processes.h"

#define DATA_CORRUPTED "XX001"

enum { BLOCK_BYTES = 8192, CHECKPOINT_MAX_MS = 3600 * 1000 };

void postgres_problem_lines(json_t *problems, const char *text, const char *word)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t wanted = strlen(word);

    for (const char *line = redact_text(arena, text, NULL); *line != '\0';) {
        size_t length = strcspn(line, "\n");
        if (length > 0 && memmem(line, length, word, wanted) != NULL &&
            json_array_size(problems) < POSTGRES_PROBLEMS_MAX)
            json_array_append_new(problems, json_lossy_string(arena_strndup(arena, line, length)));
        line += length + (line[length] == '\n' ? 1 : 0);
    }
}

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

struct backup {
    bool server_discards, reading;
    uint64_t bytes;
};

/* A server that discards the data still sends 'p' with the number of bytes so far. */
static enum status count_bytes(void *argument, const char *data, size_t length, struct error *err)
{
    struct backup *backup = argument;
    uint64_t total;

    (void) err;
    if (!backup->reading)
        work_begin("verifying page checksums", 0, NULL);
    backup->reading = true;
    if (!backup->server_discards) {
        backup->bytes += length;
    } else if (length == 1 + sizeof total && data[0] == 'p') {
        memcpy(&total, data + 1, sizeof total);
        backup->bytes = be64toh(total);
    }
    work_reached((int64_t) backup->bytes);
    return STATUS_OK;
}

/* The warnings name the damaged blocks; the final error does not. They may be translated. */
static void keep_warning(void *warnings, const PGresult *notice)
{
    const char *message = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY);
    const char *sqlstate = PQresultErrorField(notice, PG_DIAG_SQLSTATE);
    const char *function = PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
    bool is_notice = sqlstate != NULL && strcmp(sqlstate, "00000") == 0;
    bool skips_special_file = function != NULL && strcmp(function, "sendDir") == 0;

    if (message != NULL && !is_notice && !skips_special_file)
        postgres_problem_lines(warnings, message, "");
}

static enum status take_backup(const struct method_call *call, struct backup *backup,
                               json_t *problems, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    struct error failure = {0};

    TRY(postgres_connect_replication(call->session, call->session->address, "ordeal-verify",
                                     call->deadline_ns, &connection, err));
    postgres_work_of("waiting for a checkpoint", checkpointer(call->session), CHECKPOINT_MAX_MS);
    PQsetNoticeReceiver(connection, keep_warning, problems);
    backup->server_discards = PQserverVersion(connection) >= 150000;
    const char *command = backup->server_discards
                              ? "BASE_BACKUP (TARGET 'blackhole', CHECKPOINT 'fast', WAIT false)"
                              : "BASE_BACKUP FAST NOWAIT";
    enum status status =
        pg_copy_out(connection, command, call->deadline_ns, count_bytes, backup, &failure);
    if (status == STATUS_DATABASE && strcmp(failure.detail, DATA_CORRUPTED) == 0) {
        postgres_problem_lines(problems, failure.message, "");
        return STATUS_OK;
    }
    json_array_clear(problems); /* only that error makes a warning a finding */
    if (status != STATUS_OK && err != NULL)
        *err = failure;
    return status;
}

enum status postgres_verify(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_JSON json_t *problems = json_array();
    struct backup backup = {0};

    if (take_backup(call, &backup, problems, err) != STATUS_OK)
        return error_context(err, "could not verify a base backup of %s", call->session->node);
    const char *first = json_string_value(json_array_get(problems, 0));
    *ret_result =
        json_pack("{s:I, s:b, s:s?, s:O}", "files", (json_int_t) (backup.bytes / BLOCK_BYTES), "ok",
                  first == NULL, "text", first, "problems", problems);
    return STATUS_OK;
}

enum status postgres_checkpoint(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    postgres_work_of("waiting for a checkpoint", checkpointer(call->session), CHECKPOINT_MAX_MS);
    TRY(pg_query(connection, "CHECKPOINT", call->deadline_ns, NULL, err));
    return postgres_query_json(connection,
                               "SELECT json_build_object('lsn', pg_current_wal_flush_lsn())",
                               call->deadline_ns, ret_result, err);
}
