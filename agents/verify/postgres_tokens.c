/* SPDX-License-Identifier: MIT */
/*
 * postgres.tokens: which tokens this node really holds. The journal table is read twice in one
 * snapshot, by sequential scan and through its index, since a table and an index that disagree are
 * corruption that either one alone would hide. The sequential scan makes the present set.
 *
 * Rows come as binary COPY, so that nothing has to be unescaped, and as they lie: the server sorts
 * them only when some token is not whole.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_schema.h"
#include "agents/postgres/url_server.h"
#include "agents/verify/postgres_present.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"

enum { ATTEMPTS = 5, COLUMNS = 6, STATE_MS = 60000 };

static inline void owned_fold(struct present_fold **fold)
{
    if (*fold != NULL)
        present_fold_free(*fold);
}

#define OWNED_FOLD __attribute__((cleanup(owned_fold)))

/* --- binary COPY ------------------------------------------------------------------------------ */

struct reader {
    struct present_fold *fold;
    bool header_seen, ended;
    int64_t rows;
    const char *at, *end;
};

static bool take_bytes(struct reader *reader, void *target, size_t length)
{
    if ((size_t) (reader->end - reader->at) < length)
        return false;
    memcpy(target, reader->at, length);
    reader->at += length;
    return true;
}

static bool take_i16(struct reader *reader, int *ret_value)
{
    uint16_t raw;

    if (!take_bytes(reader, &raw, sizeof raw))
        return false;
    *ret_value = (int16_t) be16toh(raw);
    return true;
}

static bool take_length(struct reader *reader, int32_t *ret_length)
{
    uint32_t raw;

    if (!take_bytes(reader, &raw, sizeof raw))
        return false;
    *ret_length = (int32_t) be32toh(raw);
    return true;
}

static bool take_bigint(struct reader *reader, uint64_t *ret_value)
{
    int32_t length;
    uint64_t raw;

    if (!take_length(reader, &length) || length != (int32_t) sizeof raw ||
        !take_bytes(reader, &raw, sizeof raw))
        return false;
    *ret_value = be64toh(raw);
    return true;
}

static bool take_smallint(struct reader *reader, int *ret_value)
{
    int32_t length;

    return take_length(reader, &length) && length == 2 && take_i16(reader, ret_value);
}

static bool take_text(struct reader *reader, const char **ret_text, size_t *ret_length)
{
    int32_t length;

    if (!take_length(reader, &length))
        return false;
    *ret_text = NULL;
    *ret_length = 0;
    if (length < 0) /* null */
        return true;
    if (reader->end - reader->at < length)
        return false;
    *ret_text = reader->at;
    *ret_length = (size_t) length;
    reader->at += length;
    return true;
}

/* Signature of eleven bytes, flags, and the length of an extension that nobody uses. */
static bool take_header(struct reader *reader)
{
    static const char signature[] = "PGCOPY\n\377\r\n";
    char found[sizeof signature];
    int32_t flags, extension;

    return take_bytes(reader, found, sizeof found) &&
           memcmp(found, signature, sizeof signature) == 0 && take_length(reader, &flags) &&
           flags == 0 && take_length(reader, &extension) && extension == 0;
}

static bool take_row(struct reader *reader, struct journal_row *row)
{
    uint64_t digest;

    if (!take_bigint(reader, &row->client) || !take_bigint(reader, &row->seq) ||
        !take_smallint(reader, &row->row) || !take_smallint(reader, &row->rows) ||
        !take_bigint(reader, &digest) || !take_text(reader, &row->payload, &row->length))
        return false;
    row->digest = (int64_t) digest;
    return true;
}

static enum status take_message(void *argument, const char *data, size_t length, struct error *err)
{
    struct reader *reader = argument;
    struct journal_row row;
    int columns;

    reader->at = data;
    reader->end = data + length;
    if (!reader->header_seen && !take_header(reader))
        return error_set(err, STATUS_PROTOCOL, "the COPY data is not in binary format");
    reader->header_seen = true;
    while (reader->at < reader->end) {
        if (reader->ended || !take_i16(reader, &columns) || (columns != -1 && columns != COLUMNS))
            return error_set(err, STATUS_PROTOCOL, "could not parse a row of ordeal.journal");
        reader->ended = columns == -1;
        if (reader->ended)
            continue;
        if (!take_row(reader, &row))
            return error_set(err, STATUS_PROTOCOL, "could not parse a row of ordeal.journal");
        if (!present_fold_row(reader->fold, &row))
            return error_set(err, STATUS_FAILED,
                             "the rows of ordeal.journal arrived out of order, or could not be "
                             "written to the file");
        work_reached(++reader->rows);
    }
    return STATUS_OK;
}

/* --- scans ------------------------------------------------------------------------------------ */

#define COLUMN_NAMES "client, seq, row, rows, digest, payload"
#define AS_THEY_LIE "journal (" COLUMN_NAMES ")" /* COPY reads the heap, with no plan */
#define IN_ORDER "(SELECT " COLUMN_NAMES " FROM journal ORDER BY client, seq)"

/* A way to get the rows in order. */
struct scan {
    const char *settings, *node_type; /* node_type: what the plan must contain */
};

static const struct scan sorted = {
    "SET LOCAL enable_seqscan = on; SET LOCAL enable_indexscan = off;"
    "SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = on",
    "Seq Scan on journal",
};
static const struct scan by_index = {
    "SET LOCAL enable_seqscan = off; SET LOCAL enable_indexscan = on;"
    "SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off",
    "Index Scan using journal_client_seq",
};

/* The planner is asked, not trusted: two scans of the same kind would always agree. */
static enum status require_plan(PGconn *connection, const struct scan *scan, int64_t deadline_ns,
                                struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;
    enum status status =
        pg_query(connection, "EXPLAIN (COSTS off) " IN_ORDER, deadline_ns, &result, err);

    for (int i = 0; status == STATUS_OK && i < PQntuples(result); i++)
        if (strstr(PQgetvalue(result, i, 0), scan->node_type) != NULL)
            return STATUS_OK;
    if (status != STATUS_OK)
        return status;
    return error_set(err, STATUS_DATABASE, "the query plan for ordeal.journal does not use \"%s\"",
                     scan->node_type);
}

static enum status copy_rows(PGconn *connection, const char *source, int64_t deadline_ns,
                             struct present_fold *fold, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct reader reader = {.fold = fold};

    TRY(pg_copy_out(connection, arena_printf(arena, "COPY %s TO STDOUT (FORMAT binary)", source),
                    deadline_ns, take_message, &reader, err));
    if (!reader.ended)
        return error_set(err, STATUS_PROTOCOL, "the COPY data of ordeal.journal has no trailer");
    if (!present_fold_end(fold))
        return error_system(err, "could not write the list of commits present on this node");
    return STATUS_OK;
}

static enum status run_scan(PGconn *connection, const struct scan *scan, int64_t deadline_ns,
                            struct present_fold *fold, struct error *err)
{
    TRY(pg_query(connection, scan->settings, deadline_ns, NULL, err));
    TRY(require_plan(connection, scan, deadline_ns, err));
    return copy_rows(connection, IN_ORDER, deadline_ns, fold, err);
}

/* --- the file --------------------------------------------------------------------------------- */

static bool write_text(void *argument, const char *text)
{
    return fputs(text, argument) >= 0;
}

/* What a standby has received and not replayed cannot be read there: its position is the replayed.
 */
static enum status write_header(FILE *file, const struct session *session, const json_t *state,
                                struct error *err)
{
    bool in_recovery = json_flag(state, "in_recovery", false);
    const char *lsn = json_text(state, in_recovery ? "replay_lsn" : "lsn", "0/0");
    int written =
        fprintf(file,
                "ordeal-present-1 run=%s node=%s system=%s timeline=%lld recovery=%s"
                " lsn=%s\n",
                session->run, session->node, json_text(state, "system_identifier", "unknown"),
                (long long) json_number(state, "timeline", 0), in_recovery ? "yes" : "no", lsn);

    return written > 0
               ? STATUS_OK
               : error_system(err, "could not write the list of commits present on this node");
}

static enum status finish_file(FILE *file, uint64_t tokens, struct error *err)
{
    if (fprintf(file, "end tokens=%llu\n", (unsigned long long) tokens) < 0 || fflush(file) != 0 ||
        fsync(fileno(file)) != 0)
        return error_system(err, "could not write the list of commits present on this node");
    return STATUS_OK;
}

/* From here on "journal" is the table of this run: that of another one would look like losses. */
static enum status enter_schema(PGconn *connection, const char *run, int64_t deadline_ns,
                                struct error *err)
{
    char name[POSTGRES_SCHEMA_SIZE], sql[POSTGRES_SCHEMA_SIZE + 32];

    TRY(postgres_schema_of(connection, run, deadline_ns, name, err));
    TRY(postgres_schema_check_owner(connection, name, deadline_ns, err));
    snprintf(sql, sizeof sql, "SET LOCAL search_path = %s", name);
    return pg_query(connection, sql, deadline_ns, NULL, err);
}

struct reading {
    const struct session *session;
    int64_t deadline_ns;
    bool compare_index;
    uint64_t tokens, rows, odd; /* of the sequential scan */
    bool agree;
};

static enum status read_heap(PGconn *connection, const struct reading *reading, FILE *file,
                             struct present_fold **ret_fold, struct error *err)
{
    int64_t deadline_ns = reading->deadline_ns;

    work_begin("reading the workload's table", 0, "rows");
    *ret_fold = present_fold_new_unsorted(write_text, file);
    TRY(copy_rows(connection, AS_THEY_LIE, deadline_ns, *ret_fold, err));
    if (!present_fold_gave_up(*ret_fold))
        return STATUS_OK;
    present_fold_free(*ret_fold);
    *ret_fold = present_fold_new(write_text, file);
    work_begin("sorting the workload's table", 0, "rows");
    if (reading->session->url == NULL) /* no row arrives until all are sorted */
        work_follow(pg_host_pid(reading->session->database.data, PQbackendPID(connection)));
    return run_scan(connection, &sorted, deadline_ns, *ret_fold, err);
}

static enum status read_both(PGconn *connection, struct reading *reading, FILE *file,
                             struct error *err)
{
    int64_t deadline_ns = reading->deadline_ns;
    OWNED_FOLD struct present_fold *heap = NULL;
    OWNED_FOLD struct present_fold *index = present_fold_new(NULL, NULL);

    const char *begin = "BEGIN ISOLATION LEVEL REPEATABLE READ";
    TRY(reading->session->url != NULL
            ? url_server_begin_on_primary(connection, begin, deadline_ns, err)
            : pg_query(connection, begin, deadline_ns, NULL, err));
    TRY(pg_query(connection,
                 "SET TRANSACTION READ ONLY;"
                 "SET LOCAL statement_timeout = 0; SET LOCAL role = none;" /* behind a pooler */
                 "SET LOCAL max_parallel_workers_per_gather = 0; SET LOCAL work_mem = '32MB'",
                 deadline_ns, NULL, err));
    enum status status = enter_schema(connection, reading->session->run, deadline_ns, err);
    /* a copy of the disk that is older than the run has none of its commits */
    reading->agree = status == STATUS_NOT_FOUND && reading->session->url != NULL;
    if (status != STATUS_OK)
        return reading->agree ? STATUS_OK : status;
    TRY(read_heap(connection, reading, file, &heap, err));
    if (reading->compare_index) {
        work_begin("reading the workload's index", (int64_t) present_fold_rows(heap), "rows");
        TRY(run_scan(connection, &by_index, deadline_ns, index, err));
    }
    reading->tokens = present_fold_tokens(heap);
    reading->rows = present_fold_rows(heap);
    reading->odd = present_fold_odd(heap);
    reading->agree = reading->compare_index && reading->rows == present_fold_rows(index) &&
                     present_fold_sum(heap) == present_fold_sum(index);
    return pg_query(connection, "COMMIT", deadline_ns, NULL, err);
}

static enum status write_present(struct reading *reading, const char *path, struct error *err)
{
    const struct session *session = reading->session;
    int64_t deadline_ns = reading->deadline_ns;
    OWNED_JSON json_t *state = NULL;
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_describe(session, MIN(deadline_left_ms(deadline_ns) / 2, STATE_MS), deadline_ns,
                          &state, err));
    if (!json_flag(state, "accepting", false))
        return error_set(err, STATUS_UNREACHABLE, "PostgreSQL is not responding: %s",
                         json_text(state, "error", "the server is down"));
    OWNED_FILE FILE *file = fopen(path, "we");
    if (file == NULL)
        return error_system(err, "could not create %s", path);
    TRY(postgres_connect(session, NULL, session->database.workload_database, deadline_ns,
                         &connection, err));
    TRY(write_header(file, session, state, err));
    TRY(read_both(connection, reading, file, err));
    return finish_file(file, reading->tokens, err);
}

enum status postgres_read_tokens(const struct session *session, bool compare_index,
                                 int64_t deadline_ns, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = arena_printf(arena, "present-%s.tokens", session->node);
    const char *path = arena_printf(arena, "%s/%s", session->spool, name);
    const char *begun = arena_printf(arena, "%s.part", path);
    struct reading reading = {
        .session = session, .deadline_ns = deadline_ns, .compare_index = compare_index};
    enum status status = write_present(&reading, begun, err);

    /* A standby cancels readers that stand in the way of replay (40001): read again. */
    for (int i = 1; i < ATTEMPTS && status == STATUS_DATABASE && strcmp(err->detail, "40001") == 0;
         i++)
        status = write_present(&reading, begun, err);
    if (status == STATUS_OK && rename(begun, path) != 0)
        status = error_system(err, "could not rename %s", begun);
    if (status != STATUS_OK) {
        unlink(begun);
        return error_context(err, "could not read the workload's table on %s", session->node);
    }
    *ret_result = JSON_OF(postgres_tokens_reply, .file = name, .tokens = (int64_t) reading.tokens,
                          .rows = (int64_t) reading.rows, .odd = (int64_t) reading.odd,
                          .agree = reading.agree);
    return STATUS_OK;
}
