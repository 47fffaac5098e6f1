/* SPDX-License-Identifier: MIT */
/* A reader: asks one host, again and again, for the newest transactions of some clients. */
#include "agents/consumers/consumers.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

#define UNDEFINED_TABLE "42P01"

enum { OUTAGE_WAIT_MS = 30000 };

struct reader {
    struct consumer *consumer;
    struct pg_target target;
    const char *query;
    PGconn *connection;
    struct ledger_record record; /* of the attempt in progress */
    int owed;                    /* answers that it still needs to end an outage of the endpoint */
    int64_t deadline_ns;         /* for those, once it is told to stop */
};

/* A standby that is far behind may have the table of an earlier run. */
static const char *query_of(struct arena *arena, const struct session *session)
{
    OWNED_BUFFER struct buffer settings = BUFFER(PG_SESSION_TEXT_MAX);

    pg_session_local(&settings, PG_SESSION_WORKLOAD, 0);
    return arena_printf(
        arena,
        "%sSET LOCAL enable_sort = off; SET LOCAL jit = off;"
        "SELECT (SELECT seq FROM ordeal.journal WHERE client = number AND (SELECT"
        " obj_description('ordeal'::regnamespace, 'pg_namespace')) = %s ORDER BY seq DESC LIMIT 1),"
        " pg_is_in_recovery(), host(inet_server_addr()) FROM generate_series(1, %d) AS number",
        buffer_text(&settings),
        quote_literal(arena, arena_printf(arena, POSTGRES_SCHEMA_MARK "%s", session->run)),
        READ_CLIENTS);
}

/* Without a result, the server is a standby that has not replayed the creation of the table. */
static void add_answer(struct reader *reader, const PGresult *result)
{
    struct ledger_record record = reader->record;

    record.flags = result == NULL || PQgetvalue(result, 0, 1)[0] == 't' ? READ_ON_STANDBY : 0;
    if (result != NULL && record.node == 0)
        record.node = consumer_file_node(reader->consumer, PQgetvalue(result, 0, 2));
    for (int i = 0; i < READ_CLIENTS; i++) {
        record.client = (uint32_t) i + 1;
        record.seq = result == NULL ? 0 : strtoull(PQgetvalue(result, i, 0), NULL, 10);
        consumer_file_add(reader->consumer, record);
    }
    reader->consumer->status->working = true;
}

static enum status read_once(struct reader *reader, struct error *err)
{
    int64_t patience_ms = reader->consumer->request->patience_ms;
    OWNED_PG_RESULT PGresult *result = NULL;

    reader->record.sent_ns = clock_boot_ns();
    if (reader->connection == NULL) {
        TRY(pg_connect(&reader->target, deadline_in_ms(patience_ms), &reader->connection, err));
        reader->record.lsn++;
        reader->record.sent_ns = clock_boot_ns();
    }
    enum status status =
        pg_query(reader->connection, reader->query, deadline_in_ms(patience_ms), &result, err);
    if (status != STATUS_OK && strcmp(err->detail, UNDEFINED_TABLE) != 0)
        return status;
    if (result != NULL && (PQntuples(result) != READ_CLIENTS || PQnfields(result) != 3))
        return error_set(err, STATUS_PROTOCOL, "the answer does not fit the query");
    add_answer(reader, result);
    return STATUS_OK;
}

/* A proxy needs some time to use a member that has just recovered. */
static bool goes_on(struct reader *reader)
{
    const struct consumer_status *status = reader->consumer->status;

    if (status->order == CONSUMER_RUN)
        return true;
    if (reader->deadline_ns == 0)
        reader->deadline_ns = deadline_in_ms(OUTAGE_WAIT_MS);
    return status->order == CONSUMER_CATCH_UP && status->working && reader->owed > 0 &&
           !deadline_passed(reader->deadline_ns);
}

enum status reader_run(struct consumer *consumer, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct reader_spec *spec = consumer->reader;
    const struct fault_peer *peer = session_peer(consumer->session, spec->host);
    const char *address = peer != NULL ? peer->address : spec->host;
    struct reader reader = {.consumer = consumer,
                            .target = session_target(consumer->session, address, SESSION_WORKLOAD),
                            .query = query_of(arena, consumer->session),
                            .record.kind = LEDGER_READ};

    bool direct = peer != NULL && spec->port == reader.target.port;
    if (direct)
        reader.record.node = consumer_file_node(consumer, address);
    reader.target.port = (int) spec->port;
    reader.target.application = "ordeal-reader";
    reader.target.pooled = true;
    while (goes_on(&reader)) {
        struct error error = {0};
        enum status status = read_once(&reader, &error);

        if (!direct && (status != STATUS_OK ||
                        clock_boot_ns() - reader.record.sent_ns >= READ_SLOW_MS * NS_PER_MS))
            reader.owed = READ_STEADY;
        if (status == STATUS_OK && reader.owed > 0)
            reader.owed--;
        if (status != STATUS_OK)
            consumer_file_add_error(consumer, reader.record, &error);
        if (status != STATUS_OK || spec->reconnects) {
            PQfinish(reader.connection);
            reader.connection = NULL;
        }
        sleep_ms(reader.connection == NULL ? READ_NEW_INTERVAL_MS : READ_INTERVAL_MS);
    }
    PQfinish(reader.connection);
    consumer_file_add(consumer, (struct ledger_record){.kind = LEDGER_END});
    return consumer_file_sync(consumer, err);
}
