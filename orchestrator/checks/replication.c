/* SPDX-License-Identifier: MIT */
/*
 * Redundancy is really back. The primary's view of its standbys is a claim: each standby is asked
 * itself whether its receiver streams, on which timeline and how far, and a commit must have been
 * seen to be acknowledged by the quorum.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/pg/slot_name.h"
#include "orchestrator/analysis/ledger/tokens.h"
#include "topologies/ha/quorum.h"

struct replication {
    const struct record *record;
    struct arena *arena;
    const json_t *event;
    const char *primary;
    uint32_t timeline;
    uint64_t lsn; /* position that every standby must have reached */
    size_t standbys, whole;
    struct reasons bad, doubtful;
};

static const json_t *standby_of(const json_t *event, const char *node)
{
    const json_t *list = json_object_get(event, "standbys");

    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i), "node", ""), node) == 0)
            return json_array_get(list, i);
    return NULL;
}

/* Where it really is: a restarted standby forgets what it received but not what it replayed. */
static bool own_position(const json_t *standby, uint64_t *ret_lsn)
{
    uint64_t received = 0;
    uint64_t replayed = 0;
    bool known = evidence_lsn(json_text(standby, "own_receive_lsn", NULL), &received);

    known = evidence_lsn(json_text(standby, "own_replay_lsn", NULL), &replayed) || known;
    *ret_lsn = received > replayed ? received : replayed;
    return known;
}

static void judge_standby(struct replication *all, const char *node)
{
    const json_t *standby = standby_of(all->event, node);
    uint64_t lsn;

    all->standbys++;
    if (standby == NULL) {
        reasons_add(&all->doubtful, "%s was not asked", node);
    } else if (!json_flag(standby, "streaming", false)) {
        reasons_add(&all->bad, "the receiver of %s does not stream", node);
    } else if ((uint32_t) json_number(standby, "timeline", 0) != all->timeline) {
        reasons_add(&all->bad, "%s follows timeline %lld, the primary is on %u", node,
                    (long long) json_number(standby, "timeline", 0), all->timeline);
    } else if (!own_position(standby, &lsn)) {
        reasons_add(&all->doubtful, "%s gave no position of its own", node);
    } else if (lsn < all->lsn) {
        reasons_add(&all->bad, "%s is %" PRIu64 " bytes behind by its own word", node,
                    all->lsn - lsn);
    } else {
        all->whole++;
    }
}

/* The primary's position: its own when recorded, else the highest that it saw flushed. */
static uint64_t primary_position(const json_t *event)
{
    const json_t *list = json_object_get(event, "standbys");
    uint64_t highest = 0;
    uint64_t lsn;

    if (evidence_lsn(json_text(event, "lsn", NULL), &lsn))
        return lsn;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (evidence_lsn(json_text(json_array_get(list, i), "flush_lsn", NULL), &lsn) &&
            lsn > highest)
            highest = lsn;
    return highest;
}

static void judge_sync_set(struct replication *all)
{
    const json_t *list = json_object_get(all->event, "standbys");
    const char *sync_set = json_text(all->event, "sync_set", "");
    struct quorum_set set;
    struct error problem = {0};
    int64_t got = 0;

    if (quorum_parse(all->arena, sync_set, &set, &problem) != STATUS_OK) {
        reasons_add(&all->doubtful, "%s", problem.message);
        return;
    }
    int64_t wanted = (int64_t) set.k;
    if (wanted == 0) {
        reasons_add(&all->bad, "%s waits for no standby (synchronous_standby_names is empty)",
                    all->primary);
        return;
    }
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *standby = json_array_get(list, i);
        const char *sync = json_text(standby, "sync_state", "");
        bool counts = strcmp(sync, "sync") == 0 || strcmp(sync, "quorum") == 0;
        if (counts && strcmp(json_text(standby, "state", ""), "streaming") == 0)
            got++;
    }
    if (got < wanted)
        reasons_add(&all->bad, "%" PRId64 " of %" PRId64 " synchronous standbys (%s)", got, wanted,
                    sync_set);
}

static void judge_quorum_wait(struct replication *all)
{
    const json_t *wait = record_last(all->record, "quorum-wait");

    if (wait == NULL)
        reasons_add(&all->doubtful, "no commit was watched while it waited for the quorum");
    else if (!json_flag(wait, "waited", false))
        reasons_add(&all->bad, "a commit on %s did not wait for the quorum",
                    json_text(wait, "node", "?"));
    else if (strcmp(json_text(wait, "node", ""), all->primary) != 0)
        reasons_add(&all->doubtful, "the commit that waited was on %s, the primary is %s",
                    json_text(wait, "node", "?"), all->primary);
}

static bool ha_flag(const struct replication *all, const char *name)
{
    const json_t *topology = json_object_get(all->record->start->head.source.json, "topology");

    return json_is_true(json_object_get(json_object_get(topology, "ha"), name));
}

static const char *application_name(const struct replication *all, const char *name)
{
    const json_t *topology = json_object_get(all->record->start->head.source.json, "topology");
    const json_t *node;
    size_t index;

    json_array_foreach(json_object_get(topology, "nodes"), index, node)
    {
        if (strcmp(json_text(node, "name", ""), name) == 0)
            return json_text(node, "application_name", name);
    }
    return name;
}

/* Is it the slot of a database node other than the one that holds it? */
static bool is_member_slot(const struct replication *all, const char *slot, const char *holder)
{
    const char *const *databases = database_nodes(all->record, all->arena);

    for (size_t i = 0; databases[i] != NULL; i++) {
        const char *member = application_name(all, databases[i]);
        if (strcmp(databases[i], holder) != 0 &&
            strcmp(slot, slot_name_of(all->arena, member)) == 0)
            return true;
    }
    return false;
}

static void judge_slots(struct replication *all, struct check_result *result)
{
    const json_t *slots = json_object_get(all->event, "slots");

    if (!json_is_array(slots))
        check_unjudged(result, "replication slots: their state was not recorded");
    for (size_t i = 0; i < json_array_size(slots); i++) {
        const json_t *slot = json_array_get(slots, i);
        const char *name = json_text(slot, "name", "?");
        if (!is_member_slot(all, name, all->primary))
            check_unjudged(result, "slot %s: of no standby of the topology", name);
        else if (!json_flag(slot, "active", false))
            reasons_add(&all->bad, "slot %s is not active", name);
    }
}

/* First acknowledgement on the final timeline, 0 when there is none. */
static int64_t first_ack(const struct replication *all)
{
    struct walk walk;
    int64_t first_ns = 0;

    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk))
        if (walk.at->kind == LEDGER_OUTCOME && walk.at->class == LEDGER_ACKED &&
            walk.at->timeline == all->timeline && (first_ns == 0 || walk.at->done_ns < first_ns))
            first_ns = walk.at->done_ns;
    return first_ns;
}

/*
 * Our own manager drops what a deposed primary had; others may keep slots on standbys and move them
 * on. Patroni does so for every other member, to have the slots ready after a failover.
 */
static void judge_idle_slots(struct replication *all, struct check_result *result)
{
    const json_t *list = json_object_get(all->event, "standbys");
    bool ours = ha_flag(all, "ordeal_repoints");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *standby = json_array_get(list, i);
        const json_t *slots = json_object_get(standby, "idle_slots");
        const char *node = json_text(standby, "node", "?");
        for (size_t j = 0; j < json_array_size(slots); j++) {
            const json_t *slot = json_array_get(slots, j);
            const char *name = json_text(slot, "name", "?");
            const char *lsn = json_text(slot, "restart_lsn", "?");
            if (ours)
                reasons_add(&all->bad, "nobody uses slot %s on %s: it keeps WAL from %s", name,
                            node, lsn);
            else if (!ha_flag(all, "uses_dcs") || !is_member_slot(all, name, node))
                check_unjudged(result,
                               "slot %s on %s, a standby: nobody uses it, and it keeps WAL from "
                               "%s unless the manager moves it on",
                               name, node, lsn);
        }
    }
}

/* The first commit after an instant that was seen to wait, told by events of a name; 0: none. */
static int64_t first_wait(const struct replication *all, const char *event, int64_t from_ns)
{
    int64_t seen_ns;
    int64_t error_ns;
    size_t index = 0;

    for (const json_t *wait; (wait = record_next(all->record, event, &index)) != NULL;)
        if (json_flag(wait, "waited", false) &&
            record_client_ns(all->record, json_text(wait, "node", NULL),
                             json_number(wait, "ack_ns", 0), &seen_ns, &error_ns,
                             NULL) == STATUS_OK &&
            seen_ns >= from_ns)
            return seen_ns;
    return 0;
}

/*
 * From the first acknowledgement after a failover until a commit was seen to wait again. Who opens
 * the endpoint after such a commit tells when that was; else nobody looked before the checks.
 */
static void measure_degraded(struct replication *all, struct check_result *result)
{
    int64_t first_ns = first_ack(all);
    int64_t promoted_ns;

    if (first_ns == 0 ||
        !evidence_instant(all->record, record_last(all->record, "ha.promote"), &promoted_ns))
        return;
    int64_t routed_ns = first_wait(all, "ha.route", promoted_ns);
    int64_t seen_ns = routed_ns != 0 ? routed_ns : first_wait(all, "quorum-wait", promoted_ns);
    if (seen_ns != 0)
        check_detail(result, routed_ns != 0 ? "degraded_ms" : "degraded_at_most_ms",
                     ms_json(seen_ns > first_ns ? seen_ns - first_ns : 0));
}

static void conclude(struct replication *all, struct check_result *result)
{
    if (all->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&all->bad));
    else if (all->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&all->doubtful));
    else if (!tokens_promises_standby(evidence_promise(all->record)))
        check_conclude(result, VERDICT_PASS, "%zu/%zu standbys streaming on timeline %u",
                       all->whole, all->standbys, all->timeline);
    else
        check_conclude(result, VERDICT_PASS,
                       "%zu of %zu standbys stream on timeline %u by their own word, sync set %s, "
                       "a commit was seen to wait for it",
                       all->whole, all->standbys, all->timeline,
                       json_text(all->event, "sync_set", ""));
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct history history = history_find(record);
    const char *const *nodes = database_nodes(record, arena);
    struct replication all = {.record = record,
                              .arena = arena,
                              .event = record_last(record, "replication"),
                              .timeline = history.timeline,
                              .bad.arena = arena,
                              .doubtful.arena = arena};

    (void) params;
    (void) err;
    ret_result->unit = "standbys";
    ret_result->evidence = "journal.ndjson";
    if (all.event == NULL || !history.known || nodes[0] == NULL) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE,
                       "the state of replication after recovery was not recorded");
        return STATUS_OK;
    }
    all.primary = json_text(all.event, "primary", "");
    all.lsn = primary_position(all.event);
    for (size_t i = 0; nodes[i] != NULL; i++)
        if (strcmp(nodes[i], all.primary) != 0)
            judge_standby(&all, nodes[i]);
    if (tokens_promises_standby(evidence_promise(record))) {
        judge_sync_set(&all);
        judge_quorum_wait(&all);
    }
    judge_slots(&all, ret_result);
    judge_idle_slots(&all, ret_result);
    measure_degraded(&all, ret_result);
    ret_result->value = json_integer((json_int_t) all.whole);
    ret_result->bound = json_integer((json_int_t) all.standbys);
    conclude(&all, ret_result);
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_replication = {
    .name = "replication",
    .summary = "every standby streams by its own word, and a commit waits for the quorum",
    .negative_control =
        "tests/calibration/test_calibration_state.c: a receiver that does not stream",
    .params = params,
    .judge = judge,
};
