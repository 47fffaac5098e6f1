/* SPDX-License-Identifier: MIT */
/*
 * The texts that a client sends, built in one buffer that is made once a worker.
 *
 * A transaction takes two round trips: begin and insert, then COMMIT. The first answers with the
 * position and the timeline that it wrote to and with the durability in force, so that an outcome
 * is placed exactly, also on a connection that was made before its node was promoted or before a
 * setting was changed.
 */
#ifndef ORDEAL_AGENTS_LOAD_STATEMENT_H
#define ORDEAL_AGENTS_LOAD_STATEMENT_H

#include <libpq-fe.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/data/ledger_server.h"

struct statement {
    char *text;
    size_t room, length;
    const char *local_settings; /* with which a transaction begins behind a pooler */
    const char *schema;
    bool may_lock;
    const char *server, *in_force; /* STATEMENT_SERVER and STATEMENT_IN_FORCE */
    long most_configured;          /* the highest IN_FORCE_CONFIGURED so far */
    uint64_t counted_server;       /* the last one that has sent that column */
};

#define STATEMENT_ADDRESS "pg_catalog.inet_server_addr(),pg_catalog.inet_server_port()"
/* Which server this is and what it does: asked before a connection is used. */
#define STATEMENT_SERVER(read_only, wal_file)                                                      \
    "SELECT" LEDGER_SERVER_IDENTITY "," STATEMENT_ADDRESS "," read_only ","                        \
    "CASE WHEN NOT pg_catalog.pg_is_in_recovery()THEN"                                             \
    " " wal_file " END,"                                                                           \
    "pg_catalog.current_setting('synchronous_commit'),"                                            \
    "pg_catalog.current_setting('synchronous_standby_names')"
enum {
    SERVER_IDENTITY,
    SERVER_ADDRESS,
    SERVER_PORT,
    SERVER_IN_RECOVERY,
    SERVER_WAL_FILE,
    SERVER_LEVEL,
    SERVER_SYNC_SET,
    SERVER_FIELDS
};

/*
 * What is in force for the COMMIT that follows. Triggers may set it for their transaction alone, at
 * the end of their statement or, when deferred, at the commit itself: those are made to run first.
 */
#define STATEMENT_IN_FORCE(lsn, wal_file)                                                          \
    ";SET CONSTRAINTS ALL IMMEDIATE;SELECT " lsn "," wal_file ","                                  \
    "pg_catalog.current_setting('synchronous_commit'),"                                            \
    "pg_catalog.current_setting('client_min_messages'),"                                           \
    "pg_catalog.current_setting('synchronous_standby_names')"
/*
 * A further column, which counts how many of three settings that initdb writes are not at their
 * built-in defaults. pg_settings has their source, but it is slow, and a role may be denied it.
 * Parsing this costs the server almost half as much as the rest of a transaction, so a CASE around
 * it would save nothing: it is sent only where it is needed.
 */
#define STATEMENT_CONFIGURED                                                                       \
    ",(pg_catalog.current_setting('log_timezone')<>'GMT')::int+"                                   \
    "(pg_catalog.current_setting('lc_messages')<>'')::int+"                                        \
    "(pg_catalog.current_setting('default_text_search_config')<>'pg_catalog.simple')::int"
enum {
    IN_FORCE_LSN,
    IN_FORCE_WAL_FILE,
    IN_FORCE_LEVEL,
    IN_FORCE_MESSAGES,
    IN_FORCE_SYNC_SET,
    IN_FORCE_CONFIGURED,
    IN_FORCE_FIELDS
};

struct statement_style {
    bool rollback_first; /* the connection is in a failed transaction block */
    /*
     * Behind a pooler each transaction may run in another session, on another server: it makes its
     * own settings and starts with STATEMENT_SERVER.
     */
    bool pooled;
    bool count_configured; /* add STATEMENT_CONFIGURED */
    uint32_t mark; /* a leading comment by which statement_backlog() finds a write; 0: none */
};

/* For transactions of at most `rows` rows with `payload` bytes each. */
void statement_init(struct statement *statement, struct arena *arena, unsigned rows,
                    unsigned payload);
/* Through a connection string: the run has its own schema, and calls no WAL function. */
void statement_use_url(struct statement *statement, const char *schema);
/* Rows are numbered from 1; their payload follows from client, token and row alone. */
const char *statement_insert(struct statement *statement, struct statement_style style,
                             uint64_t client, uint64_t seq, unsigned rows, unsigned payload);
/* Asks again what is in force, with STATEMENT_CONFIGURED. */
const char *statement_recheck(struct statement *statement, struct statement_style style);
const char *statement_commit(struct statement *statement, struct statement_style style);
const char *statement_server(struct statement *statement, struct statement_style style);
/* Counts the writes with the style's mark that the server is still executing. */
const char *statement_backlog(struct statement *statement, struct statement_style style);
/* Two tokens to read back; a token of client 0 is none. */
const char *statement_read(struct statement *statement, struct statement_style style,
                           const uint64_t clients[2], const uint64_t seqs[2]);
/* Timeline in the first eight digits of a WAL file's name; 0 when it is none. */
uint32_t statement_timeline(const char *walfile);
/* Does without the functions that `hidden` names. */
void statement_avoid(struct statement *statement, struct arena *arena, const char *hidden);

#endif
