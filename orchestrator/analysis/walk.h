/* SPDX-License-Identifier: MIT */
/*
 * All ledgers of a run, record by record, each with the session that it belongs to.
 *
 *     struct walk walk;
 *     walk_begin(&walk, record, arena);
 *     while (walk_next(&walk))
 *         if (walk.at->kind == LEDGER_OUTCOME && walk.client->role == LEDGER_DIRECT) ...
 *
 * A ledger names nodes by an index of its own; `walk.node` is one of `walk.nodes` for all of them.
 * Through an endpoint address that may be LEDGER_UNKNOWN_NODE, unless some session of the run has
 * identified the same server, earlier or later.
 * Files come one after the other, each in the order of writing. No memory is used per record.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_WALK_H
#define ORDEAL_ORCHESTRATOR_CHECKS_WALK_H

#include "lib/data/ledger_server.h"
#include "lib/data/list.h"
#include "orchestrator/record/record.h"

enum { WALK_NODES_MAX = 64 };

struct walk_client {
    uint32_t id;
    size_t file; /* the ledger that it first appeared in */
    enum ledger_role role;
    enum ledger_level level;       /* of its session; unknown before the first one */
    uint16_t node;                 /* of its session, index in walk.nodes */
    uint32_t timeline;             /* of its session, 0 unknown */
    uint64_t server;               /* identity of its session's server, 0 unknown */
    enum ledger_sync_set sync_set; /* as its latest transaction read it */
    bool connected;
};

struct walk {
    const struct record *record;
    struct arena *arena;
    size_t node_count;
    const char *nodes[WALK_NODES_MAX];
    LIST_OF(struct walk_client) clients; /* moves when it grows: keep slots, not pointers */
    uint32_t *table;                     /* slot + 1 by hash of the client's number */
    size_t table_size;
    uint64_t shared; /* records of a client that stands in two files */

    size_t file;
    size_t next, block_end; /* indexes of records in that file */
    int unknown;            /* the file's index of LEDGER_UNKNOWN_NODE, or -1 */
    uint16_t map[LEDGER_NODES_MAX];
    uint32_t last_id;
    size_t last_slot;

    struct ledger_record shifted; /* `at`, when its file has another clock than the run */

    const struct ledger_record *at; /* on the clock of the run; valid until the next call */
    size_t slot;                    /* of the client, SIZE_MAX for records of the worker itself */
    struct walk_client *client;     /* NULL likewise */
    uint16_t node;                  /* of the record */
};

void walk_begin(struct walk *walk, const struct record *record, struct arena *arena);
bool walk_next(struct walk *walk);
/* How many walks this process has begun, for the test of the number of passes. */
unsigned walk_count(void);
/* SIZE_MAX for a client that no record has named so far. */
size_t walk_slot(const struct walk *walk, uint32_t client);
/* Index of a node by name, added when it is new. */
uint16_t walk_node(struct walk *walk, const char *name);
/* False for LEDGER_UNKNOWN_NODE, which may be any node, or none. */
bool walk_node_is_known(const struct walk *walk, uint16_t node);

/* Of a client's record: its own timeline, or else that of its session. */
static inline uint32_t walk_timeline(const struct walk *walk)
{
    return walk->at->timeline != 0 ? walk->at->timeline : walk->client->timeline;
}

#endif
