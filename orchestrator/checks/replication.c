/* SPDX-License-Identifier: MIT */
/*
 * Redundancy is really back. The primary's view of its standbys is a claim: each standby is asked
 * itself whether its receiver streams, on which timeline and how far, and a commit must have been
 * seen to be acknowledged by the quorum.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/pg/pg.h"
#include "lib/pg/slot_name.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/analysis/ledger/tokens.h"
#include "orchestrator/checks/check.h"
#include "topologies/ha/quorum.h"

struct replication {
    const struct record *record;
    struct arena *arena;
    const struct event_replication *event;
    const char *primary;
    uint32_t timeline;
    bool synchronous; /* the promise counts on a standby */
    size_t standbys, streaming, delayed;
    struct reasons bad, doubtful;
};

static const struct run_standby *standby_of(const struct event_replication *event, const char *node)
{
    EACH (standby, event->standbys)
        if (strcmp(standby->node, node) == 0)
            return standby;
    return NULL;
}

/* Where it really is: a restarted standby forgets what it received but not what it replayed. */
static struct opt_lsn own_position(const struct run_standby *standby)
{
    struct opt_lsn received = standby->own_receive_lsn, replayed = standby->own_replay_lsn;

    return received.known && received.value >= replayed.value ? received : replayed;
}

/* Its WAL receiver starts only when it has replayed what it has, which a run cannot wait for. */
static void note_holding(struct replication *all, const struct run_standby *standby,
                         struct check_result *result)
{
    all->delayed++;
    if (standby->past_fork)
        check_warning(result,
                      "delayed standby %s has received WAL beyond the end of timeline %" PRId64
                      ", and may be unable to follow %s",
                      standby->node, standby->timeline, all->primary);
    else if (!standby->streaming)
        check_warning(result,
                      "delayed standby %s does not stream until it has replayed the WAL that it "
                      "has; its upstream server must retain WAL until then",
                      standby->node);
    check_unjudged(result, "%s: it is a delayed standby", standby->node);
}

static void check_standby(struct replication *all, const char *node, struct check_result *result)
{
    const struct run_standby *standby = standby_of(all->event, node);

    if (standby != NULL && standby->holding) {
        note_holding(all, standby, result);
        return;
    }
    all->standbys++;
    if (standby == NULL) {
        reasons_add(&all->doubtful, "the replication state of %s was not recorded", node);
        return;
    }
    struct opt_lsn lsn = own_position(standby);
    if (!standby->streaming && !lsn.known && strcmp(standby->state, "streaming") == 0)
        reasons_add(&all->doubtful, "%s did not answer, but the primary lists it as streaming",
                    node);
    else if (!standby->streaming)
        reasons_add(&all->bad, "the WAL receiver of %s is not streaming", node);
    else if (all->timeline != 0 && standby->timeline != all->timeline)
        reasons_add(&all->bad, "%s follows timeline %" PRId64 ", but the primary is on timeline %u",
                    node, standby->timeline, all->timeline);
    else if (!lsn.known)
        reasons_add(&all->doubtful, "%s did not report its WAL position", node);
    else if (lsn.value < all->event->lsn)
        reasons_add(&all->bad, "%s is %s behind the primary", node,
                    count_text(all->arena, all->event->lsn - lsn.value, "byte"));
    else
        all->streaming++;
}

static void check_sync_set(struct replication *all)
{
    const char *sync_set = all->event->sync_set;
    struct quorum_set set;
    struct error problem = {0};
    int64_t got = all->event->foreign_sync.value;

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
    EACH (standby, all->event->standbys) {
        const char *sync = standby->sync_state;
        bool counts = strcmp(sync, "sync") == 0 || strcmp(sync, "quorum") == 0;
        if (counts && strcmp(standby->state, "streaming") == 0)
            got++;
    }
    if (got < wanted)
        reasons_add(&all->bad,
                    "only %" PRId64 " of %" PRId64 " synchronous standbys are streaming (%s)", got,
                    wanted, sync_set);
}

static void check_quorum_wait(struct replication *all)
{
    const struct event_quorum_wait *wait = RECORD_LAST(all->record, quorum_wait);

    if (wait == NULL)
        reasons_add(&all->doubtful, "no test commit was recorded");
    else if (strcmp(wait->node, all->primary) != 0)
        reasons_add(&all->doubtful, "the test commit ran on %s, but the primary is %s", wait->node,
                    all->primary);
    else if (!wait->waited)
        reasons_add(&all->bad, "a test commit on %s did not wait for the quorum", wait->node);
}

/* Is it the slot of a database node other than the one that holds it? */
static bool is_member_slot(const struct replication *all, const char *slot, const char *holder)
{
    EACH (node, all->record->topology->nodes) {
        const char *member = node->application_name != NULL ? node->application_name : node->name;
        if ((node->roles & 1U << NODE_DATABASE) != 0 && strcmp(node->name, holder) != 0 &&
            strcmp(slot, slot_name_of(all->arena, member)) == 0)
            return true;
    }
    return false;
}

/* The standby whose primary_slot_name it is, or NULL. Older journals do not record that setting. */
static const struct run_standby *user_of(const struct replication *all, const char *slot,
                                         const char *holder)
{
    EACH (standby, all->event->standbys) {
        const char *upstream = standby->upstream != NULL ? standby->upstream : all->primary;

        if (standby->slot != NULL && strcmp(standby->slot, slot) == 0 &&
            strcmp(upstream, holder) == 0)
            return standby;
    }
    return NULL;
}

static const struct run_slot *slot_before(const struct replication *all, const char *name,
                                          const char *holder)
{
    RECORD_EACH (all->record, slots, event)
        EACH (slot, event->slots)
            if (strcmp(event->node, holder) == 0 && strcmp(slot->name, name) == 0)
                return slot;
    return NULL;
}

/* Is it the primary_slot_name of a standby, or named after a member? */
static bool is_of_a_member(const struct replication *all, const char *slot, const char *holder)
{
    EACH (standby, all->event->standbys)
        if (standby->slot != NULL && strcmp(standby->slot, slot) == 0)
            return true;
    return is_member_slot(all, slot, holder);
}

/* The run is not to blame for a slot that was idle before it, or that another program uses. */
static bool warn_of_old_slot(const struct replication *all, const struct run_slot *slot,
                             const char *holder, struct check_result *result)
{
    const struct run_slot *before = slot_before(all, slot->name, holder);

    if (slot->active || before == NULL ||
        (before->active && is_of_a_member(all, slot->name, holder)))
        return false;
    check_warning(result, "slot %s on %s is not in use%s; it was %s before the run", slot->name,
                  holder, slot->restart_lsn.known ? " and retains WAL" : "",
                  before->active ? "in use" : "already idle");
    return true;
}

static bool has_slot(const struct replication *all, const char *name, const char *holder)
{
    const struct run_standby *standby = standby_of(all->event, holder);

    if (standby != NULL)
        return texts_has(standby->slots, name);
    EACH (slot, all->event->slots)
        if (strcmp(slot->name, name) == 0)
            return true;
    return false;
}

static void warn_of_lost_slots(const struct replication *all, struct check_result *result)
{
    RECORD_EACH (all->record, slots, event)
        EACH (slot, event->slots)
            if (!is_of_a_member(all, slot->name, event->node) &&
                !has_slot(all, slot->name, event->node) && !has_slot(all, slot->name, all->primary))
                check_warning(result, "slot %s, which %s had before the run, no longer exists",
                              slot->name, event->node);
}

/* The HA manager is configured to keep it on every member, whether or not it has a consumer. */
static bool is_permanent(const struct replication *all, const char *slot)
{
    const struct event_ha_settings *settings = RECORD_LAST(all->record, ha_settings);

    return settings != NULL && values_lists(settings->values, "permanent_slots", slot);
}

/* Patroni also keeps and advances a slot on the primary for a member that streams from a standby.
 */
static bool may_idle_on_primary(const struct replication *all, const char *slot)
{
    EACH (standby, all->event->standbys)
        if (standby->slot != NULL && strcmp(standby->slot, slot) == 0)
            return standby->upstream != NULL && all->record->topology->ha.uses_dcs;
    return is_permanent(all, slot);
}

static void check_primary_slot(struct replication *all, const struct run_slot *slot,
                               struct check_result *result)
{
    const struct run_standby *user = user_of(all, slot->name, all->primary);

    if (may_idle_on_primary(all, slot->name))
        return;
    if (user != NULL ? user->holding : warn_of_old_slot(all, slot, all->primary, result))
        return;
    if (user == NULL && !is_member_slot(all, slot->name, all->primary))
        check_unjudged(result, "slot %s: it belongs to no standby of the topology", slot->name);
    else if (!slot->active)
        reasons_add(&all->bad, "slot %s is not active", slot->name);
}

static void check_slots(struct replication *all, struct check_result *result)
{
    if (all->event->slots.items == NULL)
        check_unjudged(result, "replication slots: their state was not recorded");
    EACH (slot, all->event->slots)
        check_primary_slot(all, slot, result);
    warn_of_lost_slots(all, result);
}

/*
 * Our own manager drops what a deposed primary had; others may keep slots on standbys and move them
 * on. Patroni does so for every other member, to have the slots ready after a failover.
 */
static void check_idle_slot(struct replication *all, const char *node, const struct run_slot *slot,
                            struct check_result *result)
{
    const struct run_ha *ha = &all->record->topology->ha;
    const struct run_standby *user = user_of(all, slot->name, node);
    bool managed =
        is_permanent(all, slot->name) || (ha->uses_dcs && is_member_slot(all, slot->name, node));
    char lsn[PG_LSN_TEXT_SIZE] = "an unknown LSN";

    if ((user != NULL && user->holding) || (!managed && warn_of_old_slot(all, slot, node, result)))
        return;
    if (slot->restart_lsn.known)
        pg_lsn_text(slot->restart_lsn.value, lsn);
    if (ha->ordeal_repoints)
        reasons_add(&all->bad, "unused slot %s on %s retains WAL from %s", slot->name, node, lsn);
    else if (!managed)
        check_unjudged(result,
                       "unused slot %s on standby %s: it retains WAL from %s unless the HA manager "
                       "advances it",
                       slot->name, node, lsn);
}

/* The time of a test commit that waited, on the clock of the run, if it is not before `from_ns`. */
static struct opt_int wait_time(const struct record *record, const char *node, bool waited,
                                struct opt_int ack_ns, int64_t from_ns)
{
    struct opt_int time = {0};
    int64_t error_ns;

    time.known =
        waited && ack_ns.known &&
        record_client_ns(record, node, ack_ns.value, &time.value, &error_ns, NULL) == STATUS_OK &&
        time.value >= from_ns;
    return time;
}

/*
 * From the first acknowledgement after a failover until a commit was seen to wait again. A manager
 * that opens the endpoint after such a commit tells when that was; otherwise only the test commit
 * after the recovery gives an upper limit.
 */
static void measure_degraded(const struct record *record, int64_t first_ns,
                             struct check_result *result)
{
    const struct event_ha_promote *promotion = RECORD_LAST(record, ha_promote);
    struct opt_int promoted_ns = {0}, seen_ns = {0};

    if (promotion != NULL)
        promoted_ns = record_time(record, &promotion->head);
    if (!promoted_ns.known || record->ledgers_damaged)
        return;
    RECORD_EACH (record, ha_route, route)
        if (!seen_ns.known)
            seen_ns = wait_time(record, route->node, route->waited.value, route->ack_ns,
                                promoted_ns.value);
    const char *name = seen_ns.known ? "degraded_ms" : "degraded_at_most_ms";
    RECORD_EACH (record, quorum_wait, wait)
        if (!seen_ns.known)
            seen_ns = wait_time(record, wait->node, wait->waited, wait->ack_ns, promoted_ns.value);
    if (seen_ns.known)
        check_detail(result, name,
                     ms_json(seen_ns.value > first_ns ? seen_ns.value - first_ns : 0));
}

static void conclude(struct replication *all, struct check_result *result)
{
    result->value = json_integer((json_int_t) all->streaming);
    result->bound = json_integer((json_int_t) all->standbys);
    if (all->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&all->bad));
    else if (all->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&all->doubtful));
    else if (all->standbys + all->delayed == 0 && !all->synchronous)
        check_conclude(result, VERDICT_SKIPPED, "the topology has no standby");
    else
        check_conclude(
            result, VERDICT_PASS, "%zu/%zu standbys streaming on timeline %u%s%s%s", all->streaming,
            all->standbys, all->timeline,
            all->delayed > 0 ? arena_printf(all->arena, ", and %zu delayed", all->delayed) : "",
            all->synchronous ? "; commits wait for " : "",
            all->synchronous ? all->event->sync_set : "");
}

static void check_state(struct replication *all, const char *const *nodes,
                        struct check_result *result)
{
    if (all->event->lsn == 0)
        reasons_add(&all->doubtful, "the WAL position of %s is unknown", all->primary);
    for (size_t i = 0; nodes[i] != NULL; i++)
        if (strcmp(nodes[i], all->primary) != 0)
            check_standby(all, nodes[i], result);
    if (all->synchronous) {
        check_sync_set(all);
        check_quorum_wait(all);
    }
    check_slots(all, result);
    EACH (standby, all->event->standbys)
        EACH (slot, standby->idle_slots)
            check_idle_slot(all, standby->node, slot, result);
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *)
{
    const struct record *record = analysis->record;
    const char *const *nodes = database_nodes(record, analysis->arena);
    struct replication all = {.record = record,
                              .arena = analysis->arena,
                              .event = RECORD_LAST(record, replication),
                              .timeline = analysis->history.known ? analysis->history.timeline : 0,
                              .synchronous =
                                  tokens_promises_standby(record->topology->promise.durability),
                              .bad.arena = analysis->arena,
                              .doubtful.arena = analysis->arena};

    result->unit = "standbys";
    result->evidence = "journal.ndjson";
    if (all.event == NULL || nodes[0] == NULL) {
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       "the state of replication after recovery was not recorded");
        return STATUS_OK;
    }
    all.primary = all.event->primary;
    if (!analysis->history.known)
        reasons_add(&all.doubtful, "the timeline of the final primary was not recorded");
    check_state(&all, nodes, result);
    const struct tokens *tokens = tokens_of(analysis);
    EACH (timeline, tokens->timelines)
        if (timeline->timeline == all.timeline)
            measure_degraded(record, timeline->first_ack_ns, result);
    conclude(&all, result);
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_replication = {
    .name = "replication",
    .summary = "every standby is streaming, and commits wait for the quorum",
    .method = "After the recovery, each standby must stream on the primary's timeline and reach a "
              "position read from the primary. If the promise needs standbys, a test commit must "
              "wait for them.",
    .details =
        "A standby that uses a slot must stream through it. A delayed standby need not stream.",
    .advice = "Read the standby's log, and check its primary_conninfo, its slot and the new "
              "primary's synchronous_standby_names.",
    .negative_control =
        "tests/calibration/test_calibration_state.c: a receiver that does not stream",
    .params = params,
    .limitation =
        "Later failures are not seen, nor is a standby that acknowledges WAL without storing it.",
    .needs_agents = true,
    .evaluate = evaluate,
};
