/* SPDX-License-Identifier: MIT */
/*
 * The consumer of the change stream. It confirms a position only when the records up to it are on
 * disk, resumes from the slot's position, and never creates the slot.
 */
#include <endian.h>
#include <poll.h>
#include <sys/queue.h>

#include "agents/consumers/consumers.h"
#include "agents/consumers/pgoutput.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

enum { CONFIRM_MS = 200, POLL_MS = 20, RETRY_MS = 200 };
/* Longer than the default wal_sender_timeout, for which a dead connection can hold the slot. */
enum { STALL_MS = 70000 };

/* A lagging consumer loses these with its connection, and depends on the slot for them. */
struct unprocessed {
    STAILQ_ENTRY(unprocessed) link;
    int64_t due_ns;
    struct change change;
};

STAILQ_HEAD(backlog, unprocessed);

struct stream {
    struct consumer *consumer;
    uint64_t marker_lsn; /* with which it must catch up on this timeline; 0: not known yet */
    int64_t stall_ns;    /* it gives up then, unless it makes progress */
    uint8_t outcome;     /* the flags of the END record */
    bool uses_address;   /* the endpoint's address has been seen to carry a stream */
    struct ledger_record server; /* node and timeline of the last primary */
    uint64_t furthest_lsn;       /* received on that timeline */

    /* Of one connection: */
    struct pg_target target;
    PGconn *connection;
    struct pgoutput decoder;
    struct backlog queue;
    uint64_t processed_lsn;
    int64_t silent_ns;   /* an answer is overdue then; 0: none is awaited */
    int64_t examined_ns; /* the last silent_ns whose cause was looked for */
};

static int64_t patience_ns(const struct stream *stream)
{
    return deadline_in_ms(stream->consumer->request->patience_ms);
}

static void note_progress(struct stream *stream)
{
    stream->stall_ns = deadline_in_ms(STALL_MS + stream->consumer->request->lag_ms.value);
}

static bool is_over(struct stream *stream)
{
    enum consumer_order order = stream->consumer->status->order;

    if (order == CONSUMER_RUN)
        note_progress(stream);
    else if (stream->outcome == 0 && deadline_passed(stream->stall_ns))
        stream->outcome = CONSUMER_STALLED;
    return order == CONSUMER_STOP || stream->outcome != 0;
}

/* ---- a silent server ---- */

/* The timeline of a primary on which the condition holds; else 0, also without an answer. */
static uint32_t timeline_if(struct pg_target target, const char *condition, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    struct error ignored = {0};
    char timeline[16] = "";
    const char *sql = arena_printf(arena,
                                   "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"
                                   " WHERE NOT pg_is_in_recovery() AND %s",
                                   condition);

    target.logical = false;
    if (pg_connect(&target, deadline_ns, &connection, &ignored) != STATUS_OK ||
        pg_query_text(connection, sql, deadline_ns, timeline, sizeof timeline, &ignored) !=
            STATUS_OK)
        return 0;
    return (uint32_t) strtoul(timeline, NULL, 16);
}

static bool is_decoding(const struct stream *stream)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *busy = arena_printf(
        arena,
        "EXISTS (SELECT FROM pg_replication_slots JOIN pg_stat_activity ON pid = active_pid"
        " WHERE slot_name = %s AND coalesce(wait_event_type, '') NOT IN ('Client', 'Activity'))",
        quote_literal(arena, stream->consumer->request->slot));

    return timeline_if(stream->target, busy, stream->silent_ns) == stream->server.timeline;
}

/* The members share the time that is left. */
static bool is_replaced(const struct stream *stream)
{
    const struct session *session = stream->consumer->session;
    struct pg_target target = stream->target;

    target.port = session->database.port;
    for (size_t left = session->endpoint_count; left > 0; left--) {
        int64_t share_ms = deadline_left_ms(stream->silent_ns) / (int64_t) left;

        target.host = session->endpoint[left - 1].address;
        if (timeline_if(target, "true", deadline_in_ms(share_ms)) > stream->server.timeline)
            return true;
    }
    return false;
}

/*
 * A WAL sender does not answer while it spills a large transaction to disk, and only rarely while
 * it filters out its rows. Other connections find that out in the second half of the time for an
 * answer.
 */
static void examine_silence(struct stream *stream)
{
    if (stream->silent_ns == 0 || stream->examined_ns == stream->silent_ns ||
        deadline_left_ms(stream->silent_ns) > stream->consumer->request->patience_ms / 2)
        return;
    int64_t next_ns = patience_ns(stream);

    stream->examined_ns = stream->silent_ns;
    if (is_decoding(stream) && !is_replaced(stream))
        stream->silent_ns = next_ns;
}

/* ---- streaming ---- */

static void enqueue(struct stream *stream)
{
    struct unprocessed *item = malloc(sizeof *item);

    if (item == NULL)
        abort();
    item->due_ns = deadline_in_ms(stream->consumer->request->lag_ms.value);
    item->change = stream->decoder.change;
    STAILQ_INSERT_TAIL(&stream->queue, item, link);
    if (item->change.lsn > stream->furthest_lsn) {
        stream->furthest_lsn = item->change.lsn;
        note_progress(stream);
    }
}

static struct change dequeue(struct stream *stream)
{
    struct unprocessed *item = STAILQ_FIRST(&stream->queue);
    struct change change = item->change;

    STAILQ_REMOVE_HEAD(&stream->queue, link);
    free(item);
    return change;
}

static void process(struct stream *stream)
{
    while (!STAILQ_EMPTY(&stream->queue) && deadline_passed(STAILQ_FIRST(&stream->queue)->due_ns)) {
        struct change change = dequeue(stream);

        stream->processed_lsn = MAX(stream->processed_lsn, change.lsn);
        if (change.client != 0 || change.torn)
            consumer_file_add(stream->consumer,
                              (struct ledger_record){.kind = LEDGER_READ,
                                                     .flags = change.torn ? CHANGE_TORN : 0,
                                                     .client = change.client,
                                                     .seq = change.seq,
                                                     .lsn = change.lsn,
                                                     .node = stream->server.node,
                                                     .timeline = stream->server.timeline});
    }
}

static enum status receive(struct stream *stream, struct error *err)
{
    char *message = NULL;
    int length;

    poll(&(struct pollfd){.fd = PQsocket(stream->connection), .events = POLLIN}, 1, POLL_MS);
    bool alive = PQconsumeInput(stream->connection);
    while ((length = PQgetCopyData(stream->connection, &message, true)) > 0) {
        enum pgoutput_result result = pgoutput_take(&stream->decoder, message, (size_t) length);

        PQfreemem(message);
        stream->silent_ns = 0;
        if (result == PGOUTPUT_INVALID)
            return error_set(err, STATUS_PROTOCOL, "received an invalid pgoutput message");
        if (result == PGOUTPUT_CHANGE)
            enqueue(stream);
    }
    process(stream);
    if (length < 0 || !alive)
        return pg_stream_error(stream->connection, err);
    if (stream->silent_ns != 0 && deadline_passed(stream->silent_ns))
        return error_set(err, STATUS_TIMEOUT, "the server does not answer");
    examine_silence(stream);
    return STATUS_OK;
}

/* A standby status update, which asks for an answer. */
static enum status confirm(struct stream *stream, struct error *err)
{
    uint64_t lsn = htobe64(stream->processed_lsn);
    char message[1 + 4 * sizeof lsn + 1] = "r";

    TRY(consumer_file_sync(stream->consumer, err));
    for (size_t i = 0; i < 3; i++) /* written, flushed, applied */
        memcpy(message + 1 + i * sizeof lsn, &lsn, sizeof lsn);
    message[sizeof message - 1] = 1;
    if (PQputCopyData(stream->connection, message, sizeof message) != 1 ||
        PQflush(stream->connection) != 0)
        return pg_stream_error(stream->connection, err);
    if (stream->silent_ns == 0)
        stream->silent_ns = patience_ns(stream);
    return STATUS_OK;
}

/* The commit of this transaction follows all those of the load, and flushes them. */
static enum status commit_marker(struct stream *stream, struct error *err)
{
    struct pg_target target = stream->target;
    OWNED_PG PGconn *connection = NULL;
    char lsn[PG_LSN_TEXT_SIZE];

    target.logical = false;
    TRY(pg_connect(&target, patience_ns(stream), &connection, err));
    TRY(pg_query_text(connection,
                      "SET LOCAL synchronous_commit = local;"
                      "SELECT pg_current_wal_insert_lsn(), txid_current()",
                      patience_ns(stream), lsn, sizeof lsn, err));
    stream->marker_lsn = pg_lsn_parse(lsn);
    return STATUS_OK;
}

static enum status follow(struct stream *stream, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct consumer *consumer = stream->consumer;
    const char *slot = quote_identifier(arena, consumer->request->slot);

    TRY(pg_stream_start(stream->connection,
                        arena_printf(arena,
                                     "START_REPLICATION SLOT %s LOGICAL 0/0"
                                     " (proto_version '1', publication_names %s)",
                                     slot, quote_literal(arena, slot)),
                        patience_ns(stream), err));
    consumer_file_add(consumer, stream->server);
    consumer->status->working = true;
    consumer->status->problem[0] = '\0';
    stream->uses_address = stream->target.host == consumer->session->endpoint_address;
    while (!is_over(stream)) {
        if (consumer->status->order == CONSUMER_CATCH_UP && stream->marker_lsn == 0)
            TRY(commit_marker(stream, err));
        for (int64_t due_ns = deadline_in_ms(CONFIRM_MS); !deadline_passed(due_ns);)
            TRY(receive(stream, err));
        TRY(confirm(stream, err));
        if (stream->marker_lsn != 0 && stream->processed_lsn >= stream->marker_lsn)
            stream->outcome = CONSUMER_CAUGHT_UP;
    }
    return STATUS_OK;
}

/* ---- finding the primary ---- */

/* The endpoint's address comes first. A pooler there may refuse replication connections. */
static struct pg_target target_of(const struct stream *stream, size_t attempt)
{
    const struct session *session = stream->consumer->session;
    size_t addresses = session->endpoint_address != NULL;
    size_t index = stream->uses_address ? 0 : attempt % (addresses + session->endpoint_count);
    struct pg_target target =
        session_target(session,
                       index < addresses ? session->endpoint_address
                                         : session->endpoint[index - addresses].address,
                       SESSION_SUPERUSER);

    if (index < addresses && session->endpoint_port != 0)
        target.port = session->endpoint_port;
    target.database = session->database.workload_database;
    target.application = "ordeal-consumer";
    target.logical = true;
    return target;
}

/* STATUS_NOT_FOUND for a standby, and for a primary that has been replaced. */
static enum status connect_to_primary(struct stream *stream, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    TRY(pg_connect(&stream->target, patience_ns(stream), &stream->connection, err));
    TRY(pg_query(stream->connection,
                 "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8), host(inet_server_addr())"
                 " WHERE NOT pg_is_in_recovery()",
                 patience_ns(stream), &result, err));
    uint32_t timeline =
        PQntuples(result) == 1 ? (uint32_t) strtoul(PQgetvalue(result, 0, 0), NULL, 16) : 0;
    if (timeline == 0 || timeline < stream->server.timeline)
        return error_set(err, STATUS_NOT_FOUND, "%s is not the primary", stream->target.host);
    if (timeline > stream->server.timeline)
        stream->marker_lsn = stream->furthest_lsn = 0;
    stream->server.timeline = timeline;
    stream->server.node = consumer_file_node(stream->consumer, PQgetvalue(result, 0, 1));
    return STATUS_OK;
}

static void disconnect(struct stream *stream)
{
    PQfinish(stream->connection);
    stream->connection = NULL;
    stream->decoder = (struct pgoutput){0};
    stream->processed_lsn = 0;
    stream->silent_ns = 0;
    stream->consumer->status->working = false;
    while (!STAILQ_EMPTY(&stream->queue))
        dequeue(stream);
}

static void try_target(struct stream *stream)
{
    struct consumer *consumer = stream->consumer;
    struct error error = {0};
    enum status status = connect_to_primary(stream, &error);

    if (status == STATUS_OK && follow(stream, &error) != STATUS_OK) {
        consumer_file_add_error(consumer, stream->server, &error);
        if (consumer->status->order == CONSUMER_CATCH_UP && consumer_slot_is_lost(error.detail))
            stream->outcome = CONSUMER_STALLED;
    } else if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        consumer_complain(consumer, &error);
    }
    disconnect(stream);
}

enum status change_stream_run(struct consumer *consumer, struct error *err)
{
    struct stream stream = {.consumer = consumer, .server.kind = LEDGER_SESSION};

    STAILQ_INIT(&stream.queue);
    note_progress(&stream);
    for (size_t attempt = 0; !is_over(&stream); attempt++) {
        sleep_ms(attempt == 0 ? 0 : RETRY_MS);
        stream.target = target_of(&stream, attempt);
        try_target(&stream);
        TRY(consumer_file_sync(consumer, err));
    }
    stream.server.kind = LEDGER_END;
    stream.server.flags = stream.outcome;
    consumer_file_add(consumer, stream.server);
    return consumer_file_sync(consumer, err);
}
