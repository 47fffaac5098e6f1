/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/walk.h"

#include <string.h>

#include "lib/data/ledger_prefetch.h"
#include "lib/data/list.h"

enum { FIRST_TABLE = 256 };

static unsigned walks;

unsigned walk_count(void)
{
    return walks;
}

void walk_begin(struct walk *walk, const struct record *record, struct arena *arena)
{
    walks++;
    *walk = (struct walk){.record = record, .arena = arena, .last_slot = SIZE_MAX};
    walk->table_size = FIRST_TABLE;
    walk->table = arena_array(arena, walk->table_size, sizeof *walk->table);
}

uint16_t walk_node(struct walk *walk, const char *name)
{
    for (size_t i = 0; i < walk->node_count; i++)
        if (strcmp(walk->nodes[i], name) == 0)
            return (uint16_t) i;
    if (walk->node_count == WALK_NODES_MAX) /* more nodes than any topology has: keep them apart */
        return WALK_NODES_MAX - 1;
    walk->nodes[walk->node_count] = name;
    return (uint16_t) walk->node_count++;
}

/* Place of a client in the table: its slot + 1, or the empty place where it belongs. */
static size_t place_of(const struct walk *walk, uint32_t client)
{
    size_t mask = walk->table_size - 1;
    size_t place = (client * UINT32_C(2654435761)) & mask;

    while (walk->table[place] != 0 && walk->clients.items[walk->table[place] - 1].id != client)
        place = (place + 1) & mask;
    return place;
}

size_t walk_slot(const struct walk *walk, uint32_t client)
{
    uint32_t entry = walk->table[place_of(walk, client)];

    return entry == 0 ? SIZE_MAX : entry - 1;
}

static void grow_table(struct walk *walk)
{
    walk->table_size *= 2;
    walk->table = arena_array(walk->arena, walk->table_size, sizeof *walk->table);
    for (size_t i = 0; i < walk->clients.count; i++)
        walk->table[place_of(walk, walk->clients.items[i].id)] = (uint32_t) i + 1;
}

static size_t add_client(struct walk *walk, uint32_t client)
{
    if (walk->clients.count * 2 >= walk->table_size)
        grow_table(walk);
    size_t slot = walk->clients.count;
    LIST_ADD(walk->arena, walk->clients, .id = client, .file = walk->file);
    if (walk->at->flags <= LEDGER_DIRECT) /* before its first session, too, it is what it is */
        walk->clients.items[slot].role = (enum ledger_role) walk->at->flags;
    walk->table[place_of(walk, client)] = (uint32_t) slot + 1;
    return slot;
}

static size_t slot_of(struct walk *walk, uint32_t client)
{
    if (client == walk->last_id && walk->last_slot != SIZE_MAX)
        return walk->last_slot;
    size_t slot = walk_slot(walk, client);
    if (slot == SIZE_MAX)
        slot = add_client(walk, client);
    walk->last_id = client;
    walk->last_slot = slot;
    return slot;
}

bool walk_node_is_known(const struct walk *walk, uint16_t node)
{
    return strcmp(walk->nodes[node], LEDGER_UNKNOWN_NODE) != 0;
}

static int unknown_index(const struct ledger_header *header)
{
    for (uint32_t i = 0; i < header->node_count && i < LEDGER_NODES_MAX; i++)
        if (strcmp(header->nodes[i], LEDGER_UNKNOWN_NODE) == 0)
            return (int) i;
    return -1;
}

static void open_file(struct walk *walk)
{
    const struct ledger_header *header = &walk->record->ledgers[walk->file].ledger.header;

    for (uint32_t i = 0; i < header->node_count && i < LEDGER_NODES_MAX; i++)
        walk->map[i] = walk_node(walk, header->nodes[i]);
    walk->unknown = unknown_index(header);
}

/* After a restart, the endpoint may reach a server before a direct probe has identified it. */
static void identify_node(struct walk *walk)
{
    const struct ledger_record *at = walk->at;

    if (at->kind != LEDGER_SESSION) {
        if (walk->client->connected)
            walk->node = walk->client->node;
        return;
    }
    EACH (server, walk->record->servers)
        if (server->identity == at->lsn)
            walk->node = walk_node(walk, server->node);
}

static void follow_session(struct walk *walk)
{
    const struct ledger_record *at = walk->at;
    struct walk_client *client = walk->client;

    if (at->kind == LEDGER_SESSION) {
        client->role = (enum ledger_role) at->flags;
        client->level = (enum ledger_level) at->class;
        client->node = walk->node;
        client->timeline = at->timeline;
        client->server = at->lsn;
        client->sync_set =
            at->seq <= LEDGER_SYNC_FILE_LOST ? (enum ledger_sync_set) at->seq : LEDGER_SYNC_UNKNOWN;
        client->connected = true;
    } else if (at->kind == LEDGER_SESSION_END) {
        client->connected = false;
    }
}

/* Releases the records that were read, and finds the next ones. False after the last. */
static bool next_block(struct walk *walk)
{
    for (; walk->file < walk->record->ledger_count; walk->file++) {
        const struct ledger *ledger = &walk->record->ledgers[walk->file].ledger;
        size_t left = ledger->count - walk->next;

        ledger_release(ledger, walk->next);
        if (left > 0) {
            if (walk->next == 0)
                open_file(walk);
            walk->block_end = walk->next + (left < LEDGER_BLOCK ? left : LEDGER_BLOCK);
            return true;
        }
        walk->next = walk->block_end = 0;
    }
    return false;
}

/* 0 stands for no timestamp. */
static int64_t shift(int64_t ns, int64_t by_ns)
{
    return ns == 0 ? 0 : ns + by_ns;
}

static void read_record(struct walk *walk)
{
    const struct record_ledger *file = &walk->record->ledgers[walk->file];
    const struct ledger_record *stored = &file->ledger.records[walk->next++];

    ledger_prefetch(stored, walk->block_end - walk->next);
    walk->at = stored;
    if (file->shift_ns == 0)
        return;
    walk->shifted = *stored;
    walk->shifted.scheduled_ns = shift(stored->scheduled_ns, file->shift_ns);
    walk->shifted.sent_ns = shift(stored->sent_ns, file->shift_ns);
    walk->shifted.done_ns = shift(stored->done_ns, file->shift_ns);
    walk->at = &walk->shifted;
}

bool walk_next(struct walk *walk)
{
    if (walk->next == walk->block_end && !next_block(walk))
        return false;
    read_record(walk);
    walk->node = walk->map[walk->at->node];
    if (walk->at->kind == LEDGER_BEAT || walk->at->kind == LEDGER_END || walk->at->client == 0) {
        walk->slot = SIZE_MAX;
        walk->client = NULL;
        return true;
    }
    walk->slot = slot_of(walk, walk->at->client);
    walk->client = &walk->clients.items[walk->slot];
    if (walk->client->file != walk->file)
        walk->shared++;
    if (walk->at->node == walk->unknown)
        identify_node(walk);
    follow_session(walk);
    return true;
}
