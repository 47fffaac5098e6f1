/* SPDX-License-Identifier: MIT */
/*
 * A model of three database nodes and a client for tests of the HA drivers: what each agent would
 * answer to postgres.state, and what the methods of the runbook change. No server, no network.
 */
#ifndef ORDEAL_TESTS_UNIT_HA_MODEL_H
#define ORDEAL_TESTS_UNIT_HA_MODEL_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "tests/support/postgres/state_reply.h"
#include "topologies/ha/quorum.h"
#include "topologies/topology.h"

struct model_node {
    const char *name;
    bool silent;  /* the agent is there no more: lost, or not answering */
    bool running; /* the postmaster exists */
    bool accepting, frozen, standby, erased, paused;
    bool receiving;    /* standby: its walreceiver is on */
    bool half, ruined; /* a copy into its data folder was cut short; it was started so */
    bool cut;          /* network: nothing from or to other nodes, the agent excepted */
    bool bare;         /* the receive position was lost by a restart */
    bool stuck;        /* it never becomes consistent, until it is rebuilt */
    int64_t copy_ms, sync_until_ns, replay_until_ns, checkpoint_ns; /* parts of a crash recovery */
    int orphans;    /* children that outlived the postmaster */
    int room_bytes; /* 0: not known */
    int restoring_ms, hung_writes;
    uint32_t timeline;
    uint64_t lsn;
    const char *source, *incarnation, *sync_set, *level;
    const char *refusal; /* SQLSTATE of every login, or NULL; sessions go on while `accepting` */
    const char *slots[4];
    const char *slot;  /* primary_slot_name; NULL: always its name */
    const char *delay; /* recovery_min_apply_delay: once disconnected, it stays so */
    bool cascades;     /* it streams from a standby, too */
};

static struct model_node model[3];

#define NAMED(text) .name = (text), .application_name = (text)

static const struct topology_node model_nodes[] = {
    {NAMED("n1"), .address = "10.0.0.1", .zone = "a", .roles = ROLE_DATABASE},
    {NAMED("n2"), .address = "10.0.0.2", .zone = "b", .roles = ROLE_DATABASE},
    {NAMED("n3"), .address = "10.0.0.3", .zone = "c", .roles = ROLE_DATABASE},
    {NAMED("c1"), .address = "10.0.0.9", .zone = "a", .roles = ROLE_CLIENT},
    {NAMED("p1"), .address = "10.0.0.254", .zone = "a", .roles = ROLE_POWER},
};

/* NULL for a node without a database. */
static inline struct model_node *model_find(const char *name)
{
    for (size_t i = 0; i < 3; i++)
        if (strcmp(model[i].name, name) == 0)
            return &model[i];
    return NULL;
}

static inline struct model_node *model_at(const char *name)
{
    struct model_node *node = model_find(name);

    if (node == NULL)
        abort();
    return node;
}

/* n1 is primary, n2 and n3 stream from it, each setting names the other two. */
static inline void model_healthy(void)
{
    static const char *const sets[] = {"ANY 1 (n2, n3)", "ANY 1 (n1, n3)", "ANY 1 (n1, n2)"};
    static const char *const names[] = {"n1", "n2", "n3"};
    static const char *const folders[] = {"folder-1", "folder-2", "folder-3"};

    for (size_t i = 0; i < 3; i++)
        model[i] = (struct model_node){.name = names[i],
                                       .running = true,
                                       .accepting = true,
                                       .standby = i > 0,
                                       .receiving = i > 0,
                                       .source = i > 0 ? "n1" : NULL,
                                       .timeline = 1,
                                       .lsn = 0x5000000,
                                       .incarnation = folders[i],
                                       .sync_set = sets[i],
                                       .level = "on"};
    model[0].slots[0] = "n2";
    model[0].slots[1] = "n3";
}

static inline bool model_streams(const struct model_node *node)
{
    const struct model_node *source = node->source == NULL ? NULL : model_at(node->source);

    return source != NULL && node->accepting && node->standby && node->receiving && !node->cut &&
           source->accepting && (!source->standby || node->cascades) && !source->cut &&
           source->timeline == node->timeline;
}

/* Everybody who streams has everything. */
static inline void model_flow(void)
{
    for (size_t i = 0; i < 3; i++) {
        const struct model_node *source = model[i].source ? model_at(model[i].source) : NULL;

        if (source != NULL && model[i].cascades && source->timeline > model[i].timeline)
            model[i].timeline = source->timeline;
        if (source != NULL && model_streams(&model[i]) && model[i].lsn < source->lsn)
            model[i].lsn = source->lsn;
    }
}

static inline json_t *model_lsn(uint64_t lsn)
{
    char text[PG_LSN_TEXT_SIZE];

    pg_lsn_text(lsn, text);
    return json_string(text);
}

static inline json_t *model_standbys(const struct model_node *node)
{
    json_t *list = json_array();

    for (size_t i = 0; i < 3; i++)
        if (model_streams(&model[i]) && strcmp(model[i].source, node->name) == 0)
            json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "name", model[i].name, "state",
                                                  "streaming", "sync_state", "quorum"));
    return list;
}

static inline json_t *model_slots(const struct model_node *node)
{
    json_t *list = json_array();

    for (size_t i = 0; i < 4 && node->slots[i] != NULL; i++)
        json_array_append_new(list, json_pack("{s:s, s:b}", "name", node->slots[i], "active", 1));
    return list;
}

static inline json_t *model_state(const struct model_node *node)
{
    const struct model_node *source = node->source == NULL ? NULL : model_at(node->source);
    bool receiver = node->standby && node->receiving && source != NULL && source->accepting &&
                    (!source->standby || node->cascades); /* a silent cut leaves it "streaming" */
    json_t *state = json_pack(
        "{s:b, s:i, s:b, s:b, s:b, s:b, s:s, s:I, s:o, s:s, s:s, s:o, s:o, s:[{s:i, s:s}]}",
        "running", node->running, "orphans", node->orphans, "accepting",
        node->accepting && node->refusal == NULL, "frozen", node->frozen, "data_exists",
        !node->erased, "in_recovery", node->standby, "incarnation", node->incarnation, "timeline",
        (json_int_t) node->timeline, "lsn", model_lsn(node->lsn), "sync_set", node->sync_set,
        "synchronous_commit", node->level, "standbys", model_standbys(node), "slots",
        model_slots(node), "history", "timeline", 1, "lsn", "0/5000000");

    json_object_set_new(state, "settings",
                        json_pack("{s:s*, s:s*}", "primary_slot_name",
                                  node->slot != NULL ? node->slot : node->name,
                                  "recovery_min_apply_delay", node->delay));
    json_object_set_new(state, "awaits_wal", json_boolean(node->delay == NULL));
    if (node->room_bytes > 0)
        json_object_set_new(state, "room_bytes", json_integer(node->room_bytes));
    json_object_set_new(state, "hung_writes", json_integer(node->hung_writes));
    if (node->restoring_ms > 0)
        json_object_set_new(state, "restoring_ms", json_integer(node->restoring_ms));
    if (node->refusal != NULL)
        json_object_set_new(state, "refusal", json_string(node->refusal));
    if (node->standby && node->accepting) {
        json_object_set_new(state, "receive_lsn", model_lsn(node->bare ? 0x4000000 : node->lsn));
        json_object_set_new(state, "replay_lsn", model_lsn(node->lsn));
        json_object_set_new(state, "replay_paused", json_boolean(node->paused));
    }
    if (source != NULL)
        json_object_set_new(state, "primary_conninfo_host",
                            json_string(model_nodes[source - model].address));
    if (receiver)
        json_object_set_new(state, "receiver", json_pack("{s:s}", "status", "streaming"));
    return state_reply(state);
}

/* Enough standbys of its set stream from it. */
static inline bool model_acknowledges(const struct model_node *node)
{
    struct arena *arena = arena_new();
    struct quorum_set set;
    size_t there = 0;

    if (quorum_parse(arena, node->sync_set, &set, NULL) == STATUS_OK)
        for (size_t i = 0; i < 3; i++)
            there += model_streams(&model[i]) && strcmp(model[i].source, node->name) == 0 &&
                     quorum_names(&set, model[i].name);
    arena_free(arena);
    return node->accepting && !node->standby && there >= set.k;
}

#endif
