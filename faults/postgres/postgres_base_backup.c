/* SPDX-License-Identifier: MIT */
/* postgres.base-backup: the server sends a base backup, which is discarded. It needs no archive. */
#include <unistd.h>

#include "faults/common/burden.h"
#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { SETTLE_MS = 2000, POLL_MS = 20, MARGIN_MS = 15000 /* of inject()'s deadline */ };
enum { BOARD_STATE, BOARD_BYTES, BOARD_ERROR /* a text */ };
enum state { STARTING, STREAMING, ENDED, DISCONNECTED };

PARAMS(DEFAULT(DURATION, takes, "1h", .minimum = 1000, .maximum = 86400000,
               .help = "time for the whole backup, which sets its rate"));

RECORD(REQUIRED(A(burden), burden, UNDO_NEEDS), REQUIRED(INT, takes_s));

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    TRY(needs_local_server(context, err));
    return burden_supported(context, BURDEN_NODE, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    record->takes_s = params->takes / 1000;
    return burden_record(context, BURDEN_NODE, &record->burden, err);
}

struct job {
    const struct fault_context *context;
    const char *command;
};

static enum state stream(const struct job *job, struct burden_board *board, struct error *err)
{
    const struct fault_database *database = job->context->database;
    const struct fault_login *login =
        database->replication.user != NULL ? &database->replication : &database->superuser;
    const struct pg_target target = {.host = context_address(job->context, job->context->node),
                                     .port = database->port,
                                     .user = login->user,
                                     .password_file = login->password_file,
                                     .sslmode = database->ssl_root != NULL ? "verify-ca" : NULL,
                                     .ssl_root = database->ssl_root,
                                     .application = "ordeal-backup",
                                     .replication = true};
    OWNED_PG PGconn *connection = NULL;

    if (pg_connect(&target, job->context->deadline_ns, &connection, err) != STATUS_OK ||
        !PQsendQuery(connection, job->command))
        return ENDED;
    while (PQstatus(connection) == CONNECTION_OK) {
        OWNED_PG_RESULT PGresult *result = PQgetResult(connection);
        char *data = NULL;

        if (PQresultStatus(result) == PGRES_FATAL_ERROR) /* also after the last result */
            break;
        if (PQresultStatus(result) != PGRES_COPY_OUT)
            continue;
        board->numbers[BOARD_STATE] = STREAMING;
        for (int length; (length = PQgetCopyData(connection, &data, 0)) > 0; PQfreemem(data))
            board->numbers[BOARD_BYTES] += length;
    }
    error_set(err, STATUS_FAILED, "%s", PQerrorMessage(connection));
    return PQstatus(connection) == CONNECTION_OK ? ENDED : DISCONNECTED;
}

/* It stays until the undo, since the board lives no longer than it does. */
static int back_up(void *argument, struct burden_board *board)
{
    struct error error = {0};
    enum state state = stream(argument, board, &error);

    burden_put_text(&board->numbers[BOARD_ERROR], error.message);
    board->numbers[BOARD_STATE] = state;
    while (pause() < 0)
        continue;
    return 0;
}

static enum status command_of(struct arena *arena, const struct undo_record *record,
                              struct job *job, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    const char *sql = arena_printf(arena,
                                   "SELECT least(1048576, greatest(32, sum(pg_database_size(oid))"
                                   " / 1024 / %lld))::int FROM pg_database",
                                   (long long) record->takes_s);
    char rate[16]; /* kB/s, within the server's limits */

    TRY(local_server_open(job->context, &connection, err));
    TRY(pg_query_text(connection, sql, job->context->deadline_ns, rate, sizeof rate, err));
    job->command = arena_printf(arena,
                                PQserverVersion(connection) >= 150000
                                    ? "BASE_BACKUP (CHECKPOINT 'fast', WAIT false, MAX_RATE %s)"
                                    : "BASE_BACKUP FAST NOWAIT MAX_RATE %s",
                                rate);
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct burden *burden = &record->burden;
    struct job job = {.context = context};
    int64_t board[BURDEN_NUMBERS] = {0};

    TRY(command_of(arena, record, &job, err));
    TRY(burden_start(burden, "postgres.base-backup", back_up, &job, context->deadline_ns, err));
    do
        TRY(burden_read_board(burden, board, err));
    while (board[BOARD_STATE] == STARTING &&
           wait_more(context->deadline_ns - MARGIN_MS * NS_PER_MS, POLL_MS));
    if (board[BOARD_STATE] > STREAMING)
        return error_set(err, STATUS_FAILED, "could not start a base backup: %s",
                         burden_text(arena, &board[BOARD_ERROR]));
    return STATUS_OK;
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t board[BURDEN_NUMBERS] = {0};
    enum status status = burden_read_board(&record->burden, board, err);
    double mib = (double) board[BOARD_BYTES] / 0x1p20;

    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    if (status == STATUS_NOT_FOUND)
        observation_set(ret_observation, EFFECT_ABSENT, NULL, "no base backup is running");
    else if (board[BOARD_STATE] == DISCONNECTED)
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", true),
                        "the base backup lost its server after %.1f MiB", mib);
    else if (board[BOARD_STATE] == ENDED)
        observation_set(ret_observation, EFFECT_PARTIAL, NULL,
                        "the base backup ended after %.1f MiB %s", mib,
                        burden_text(arena, &board[BOARD_ERROR]));
    else
        observation_set(ret_observation,
                        board[BOARD_STATE] == STREAMING ? EFFECT_ACTIVE : EFFECT_PARTIAL, NULL,
                        "the base backup has sent %.1f MiB", mib);
    return STATUS_OK;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return burden_end(&record->burden, context->deadline_ns, err);
}

const struct fault fault_postgres_base_backup = {
    .abi = FAULT_ABI,
    .name = "postgres.base-backup",
    .summary = "keep a base backup running, and discard it",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "a running base backup in the fault's cgroup",
    .loses = "nothing",
    .excludes = "base-backup",
    FAULT_TABLES,
    .manual = {.effect = "The server takes a fast checkpoint, and sends its files at 32 kB/s to 1 "
                         "GB/s. Nothing is stored.",
               .verified = "It is active from the end of the checkpoint to the end of the backup.",
               .requires =
                   "A free WAL sender, and a replication login from the node to its own address.",
               .models = "a nightly backup, the copy for a new standby"},
    .example = {.target = "n1", .hold_ms = 5000},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};
