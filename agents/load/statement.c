/* SPDX-License-Identifier: MIT */
#include "agents/load/statement.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/ledger.h"
#include "lib/data/random.h"
#include "lib/pg/pg_url.h"

enum { FIXED_SIZE = 2048, ROW_SIZE = 128 }; /* without payload: six numbers and punctuation */

#define WAL_FILE "pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn())"
#define UNTRACKED "pg_catalog.current_setting('track_activities')='off'"
#define LOCK_CLASS "1869767788" /* "ordl": the first key of the advisory locks */

void statement_init(struct statement *statement, struct arena *arena, unsigned rows,
                    unsigned payload)
{
    OWNED_BUFFER struct buffer settings = BUFFER(PG_SESSION_TEXT_MAX);

    pg_session_local(&settings, PG_SESSION_WORKLOAD, 0);
    statement->local_settings = arena_strdup(arena, buffer_text(&settings));
    statement->room = FIXED_SIZE + (size_t) rows * (ROW_SIZE + payload);
    statement->length = 0;
    statement->text = arena_alloc(arena, statement->room);
    statement->schema = "ordeal";
    statement->may_lock = true;
    statement->server = STATEMENT_SERVER("pg_catalog.pg_is_in_recovery()", WAL_FILE) ";";
    statement->in_force = STATEMENT_IN_FORCE("pg_catalog.pg_current_wal_insert_lsn()", WAL_FILE);
}

void statement_use_url(struct statement *statement, const char *schema)
{
    statement->schema = schema;
    statement->server = STATEMENT_SERVER(PG_URL_READ_ONLY, "NULL") ";";
    statement->in_force = STATEMENT_IN_FORCE("NULL", "NULL");
}

void statement_avoid(struct statement *statement, struct arena *arena, const char *hidden)
{
    const char *address = strstr(statement->server, STATEMENT_ADDRESS);

    statement->may_lock = strstr(hidden, "pg_advisory") == NULL;
    if (address != NULL && strstr(hidden, "inet_server_addr") != NULL)
        statement->server =
            arena_printf(arena, "%.*sNULL,NULL%s", (int) (address - statement->server),
                         statement->server, address + strlen(STATEMENT_ADDRESS));
}

static void put(struct statement *statement, const char *text)
{
    size_t length = strlen(text);

    if (length >= statement->room - statement->length)
        abort(); /* statement_init() was told less than is asked for */
    memcpy(statement->text + statement->length, text, length + 1);
    statement->length += length;
}

/* Neighbouring inputs give unrelated outputs. */
static uint64_t mix(uint64_t value)
{
    return random_next(&value);
}

/* Sixteen letters of the alphabet a to p from each 64 bits. */
static void fill_payload(char *payload, unsigned length, uint64_t seed)
{
    for (unsigned i = 0; i < length; seed++) {
        uint64_t bits = mix(seed);
        for (int nibble = 0; nibble < 16 && i < length; nibble++, bits >>= 4)
            payload[i++] = (char) ('a' + (bits & 15));
    }
}

static void put_row(struct statement *statement, uint64_t client, uint64_t seq, unsigned row,
                    unsigned rows, unsigned payload)
{
    if (statement->room - statement->length < ROW_SIZE + (size_t) payload)
        abort();
    /* the payload first, behind the longest head: the digest in the head is made from it */
    char *text = statement->text + statement->length;
    char *made = text + ROW_SIZE - 4;
    fill_payload(made, payload, mix(client << 40 ^ seq) + ((uint64_t) row << 20));
    int64_t digest = ledger_digest(client, seq, row, made, payload);
    int head = snprintf(text, ROW_SIZE - 4, "%s(%" PRIu64 ",%" PRIu64 ",%u,%u,%" PRId64 ",'",
                        row == 1 ? "" : ",", client, seq, row, rows, digest);
    memmove(text + head, made, payload);
    statement->length += (size_t) head + payload;
    put(statement, "')");
}

static void put_mark(struct statement *statement, uint32_t mark)
{
    char text[32];

    snprintf(text, sizeof(text), "/*ordeal %" PRIu32 "*/", mark);
    if (mark != 0)
        put(statement, text);
}

static void put_number(struct statement *statement, uint32_t number)
{
    char text[16];

    snprintf(text, sizeof(text), "%" PRIu32, number);
    put(statement, text);
}

/* Without track_activities nobody sees the mark; a lock, held until the commit ends, stands in. */
static void put_lock(struct statement *statement, uint32_t mark)
{
    if (mark == 0 || !statement->may_lock)
        return;
    put(statement, "SELECT pg_catalog.pg_advisory_xact_lock_shared(" LOCK_CLASS ",");
    put_number(statement, mark & INT32_MAX);
    put(statement, ")WHERE " UNTRACKED ";");
}

/* Even for one query: RDS Proxy pins a session for SET LOCAL outside a transaction block. */
static void put_begin(struct statement *statement, struct statement_style style)
{
    if (style.rollback_first)
        put(statement, "ROLLBACK;");
    put(statement, "BEGIN;");
    if (style.pooled)
        put(statement, statement->local_settings);
}

const char *statement_insert(struct statement *statement, struct statement_style style,
                             uint64_t client, uint64_t seq, unsigned rows, unsigned payload)
{
    statement->length = 0;
    put_mark(statement, style.mark);
    put_begin(statement, style);
    if (style.pooled)
        put(statement, statement->server);
    put_lock(statement, style.mark);
    put(statement, "INSERT INTO ");
    put(statement, statement->schema);
    put(statement, ".journal(client,seq,row,rows,digest,payload)VALUES");
    for (unsigned row = 1; row <= rows; row++)
        put_row(statement, client, seq, row, rows, payload);
    put(statement, statement->in_force);
    if (style.count_configured)
        put(statement, STATEMENT_CONFIGURED);
    return statement->text;
}

const char *statement_recheck(struct statement *statement, struct statement_style style)
{
    statement->length = 0;
    put_mark(statement, style.mark);
    put(statement, statement->in_force);
    put(statement, STATEMENT_CONFIGURED);
    return statement->text;
}

const char *statement_commit(struct statement *statement, struct statement_style style)
{
    statement->length = 0;
    put_mark(statement, style.mark);
    put(statement, "COMMIT");
    return statement->text;
}

const char *statement_server(struct statement *statement, struct statement_style style)
{
    statement->length = 0;
    put_begin(statement, style);
    put(statement, statement->server);
    put(statement, "COMMIT");
    return statement->text;
}

const char *statement_backlog(struct statement *statement, struct statement_style style)
{
    statement->length = 0;
    put_begin(statement, style);
    put(statement,
        "SELECT pg_catalog.count(*)+(SELECT pg_catalog.count(*)FROM pg_catalog.pg_locks"
        " WHERE " UNTRACKED " AND locktype='advisory' AND classid=" LOCK_CLASS " AND objid=");
    put_number(statement, style.mark & INT32_MAX);
    put(statement, ")FROM pg_catalog.pg_stat_get_activity(NULL)"
                   "WHERE state='active' AND pg_catalog.starts_with(query,'");
    put_mark(statement, style.mark);
    put(statement, "');COMMIT");
    return statement->text;
}

const char *statement_read(struct statement *statement, struct statement_style style,
                           const uint64_t clients[2], const uint64_t seqs[2])
{
    int length = snprintf(
        statement->text, statement->room,
        "BEGIN;%s%sSELECT client,seq FROM %s.journal WHERE(client,seq)IN((%" PRIu64 ",%" PRIu64
        "),(%" PRIu64 ",%" PRIu64 "))GROUP BY client,seq;COMMIT",
        style.pooled ? statement->local_settings : "", style.pooled ? statement->server : "",
        statement->schema, clients[0], seqs[0], clients[1], seqs[1]);

    statement->length = (size_t) length;
    return statement->text;
}

uint32_t statement_timeline(const char *walfile)
{
    char digits[9] = "";
    char *end;

    if (strlen(walfile) != 24)
        return 0;
    memcpy(digits, walfile, 8);
    unsigned long timeline = strtoul(digits, &end, 16);
    return *end == '\0' ? (uint32_t) timeline : 0;
}
