/* SPDX-License-Identifier: MIT */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "topologies/ha/manual/runbook_fork.h"

enum {
    PROBE_TIMEOUT_MS = 2000,
    SILENT_MS = 2000,
    RECOVERY_MS = 10000, /* without a promise */
    RECEIVER_TIMEOUT_MS = 2000,
    SETTLE_TIMEOUT_MS = 5000,
    SETTLE_LOOK_MS = 100,
    CATCH_UP_MS = 5000,
    PROMOTE_TIMEOUT_MS = 10000, /* then progress is polled, and the request repeated */
    SLOTS_TIMEOUT_MS = 5000,
    COMMIT_TIMEOUT_MS = 5000
};

static enum status refuse(struct runbook *runbook, const char *node, const char *reason)
{
    runbook_report_once(runbook, HA_EVENT_OF(refuse, node, .reason = reason), "not promoted: %s",
                        reason);
    return STATUS_OK;
}

/* ---- stop receivers ---- */

/*
 * On all standbys that accept, at once; says by member which ones can acknowledge no more. A
 * cascading standby never could. A delayed one would not stop before it has replayed all its WAL.
 */
static enum status stop_receivers(struct runbook *runbook, const struct ha_state *state,
                                  bool *stopped, struct error *err)
{
    struct cluster_request *requests = arena_array(state->arena, state->count, sizeof *requests);
    size_t *of = arena_array(state->arena, state->count, sizeof *of);
    enum status status = STATUS_OK;
    size_t count = 0;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        if (!member->running || member->primary || member->node == runbook->memory.primary)
            continue;
        stopped[i] = runbook_cascades(runbook, member);
        if (stopped[i] || runbook_is_delayed(runbook, member))
            continue;
        of[count] = i;
        requests[count++] =
            (struct cluster_request){.node = member->node->name,
                                     REQUEST_OF(postgres_receiver, .run = runbook_run(runbook),
                                                .timeout_ms = KNOWN(RECEIVER_TIMEOUT_MS)),
                                     .timeout_ms = RECEIVER_TIMEOUT_MS + ANSWER_MARGIN_MS};
    }
    if (count > 0)
        cluster_call_all(runbook->ha->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        json_decref(requests[i].result);
        stopped[of[i]] = requests[i].status == STATUS_OK;
        if (requests[i].status != STATUS_OK && status == STATUS_OK)
            status = runbook_hold(runbook, requests[i].node, "could not stop the walreceiver",
                                  &requests[i].error, err);
    }
    return status;
}

/* Look until the standbys' positions have come to rest; the last look, and whether they have. */
static enum status settle(struct runbook *runbook, struct arena *arena, struct ha_state *ret_state,
                          bool *ret_settled, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(SETTLE_TIMEOUT_MS);
    struct ha_state before, now;
    bool first = true;

    for (;;) {
        TRY(runbook_poll(runbook, arena, &now, err));
        *ret_state = now;
        *ret_settled = elect_settled(first ? NULL : &before, &now);
        if (*ret_settled || deadline_passed(deadline_ns))
            return STATUS_OK;
        before = now;
        first = false;
        TRY(cluster_pause(runbook->ha->cluster, SETTLE_LOOK_MS, err));
    }
}

static enum status set_source(struct runbook *runbook, const struct topology_node *node,
                              const struct topology_node *source, struct error *err)
{
    return cluster_call(runbook->ha->cluster, node->name,
                        REQUEST_OF(postgres_receiver, .run = runbook_run(runbook),
                                   .timeout_ms = KNOWN(COMMIT_TIMEOUT_MS),
                                   .source = source != NULL ? source->name : NULL, .slot = ""),
                        COMMIT_TIMEOUT_MS + ANSWER_MARGIN_MS, NULL, err);
}

static enum status await_position(struct runbook *runbook, const struct topology_node *node,
                                  uint64_t lsn, struct error *err)
{
    uint64_t reached = 0;

    for (int64_t deadline_ns = deadline_in_ms(CATCH_UP_MS); !deadline_passed(deadline_ns);) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;

        TRY(runbook_poll(runbook, arena, &state, err));
        if (ha_member_of(&state, node)->lsn >= lsn)
            break;
        if (ha_member_of(&state, node)->lsn > reached) {
            reached = ha_member_of(&state, node)->lsn;
            deadline_ns = deadline_in_ms(CATCH_UP_MS);
        }
        TRY(cluster_pause(runbook->ha->cluster, SETTLE_LOOK_MS, err));
    }
    return STATUS_OK;
}

/*
 * A standby that must not be promoted has received more than the chosen one, which streams the rest
 * from it. Otherwise it could never follow the new timeline, and might hold a commit alone.
 */
static enum status catch_up(struct runbook *runbook, const struct election *election,
                            struct error *err)
{
    const struct topology_node *chosen = election->chosen->node, *ahead = election->ahead->node;
    struct error problem = {0};

    runbook_report_once(runbook, HA_EVENT_OF(wait, chosen->name),
                        "streaming the last WAL from %s, which is not to be promoted", ahead->name);
    enum status status = set_source(runbook, chosen, ahead, &problem);
    if (status == STATUS_OK)
        status = await_position(runbook, chosen, election->ahead->lsn, &problem);
    if (status != STATUS_ABORTED)
        status = set_source(runbook, chosen, NULL, &problem);
    if (status == STATUS_OK)
        return STATUS_OK;
    return runbook_hold(runbook, chosen->name, "could not stop the walreceiver", &problem, err);
}

/* ---- elect ---- */

static json_t *election_details(const struct election *election)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_elect_event event = {
        .chosen = election->chosen->node->name,
        .reachable = KNOWN((int64_t) election->heard),
        .safe = KNOWN(election->safe),
        .sync_set = election->set == NULL ? "" : election->set,
        .needed = {(int64_t) election->needed, election->needed != QUORUM_IMPOSSIBLE}};

    for (size_t i = 0; i < election->count; i++) {
        const struct ha_member *member = election->candidates[i].member;

        LIST_ADD(arena, event.candidates, .node = member->node->name, .timeline = member->timeline,
                 .lsn = member->lsn, .vote = election->candidates[i].vote);
    }
    return JSON_FROM(ha_elect_event, &event);
}

static void report_election(struct runbook *runbook, const struct election *election)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(election->chosen->lsn, lsn);
    ha_report_text(runbook->ha, "ha.elect", election->chosen->node->name,
                   election_details(election),
                   "most advanced of %zu candidates, at timeline %u, %s%s%s", election->count,
                   election->chosen->timeline, lsn,
                   election->safe ? "" : "; acknowledged commits may be lost: ", election->reason);
}

/*
 * The synchronous setting must be in place before the promotion: the first commit of the new
 * primary waits already.
 */
static enum status check_own_set(const struct runbook *runbook, const struct ha_member *chosen,
                                 struct arena *arena, struct error *err)
{
    const char *setting = chosen->server.sync_set;
    struct quorum_set set;

    if (!runbook_needs_standby(runbook))
        return STATUS_OK;
    TRY(quorum_parse(arena, setting, &set, err));
    if (set.method == QUORUM_NONE)
        return error_set(err, STATUS_REFUSED,
                         "synchronous_standby_names is empty on %s: it would acknowledge commits "
                         "without a standby",
                         chosen->node->name);
    if (!set.wildcard && quorum_size(&set, chosen->node->application_name) < set.k)
        return error_set(err, STATUS_REFUSED,
                         "synchronous_standby_names on %s is '%s', which lists too few other nodes",
                         chosen->node->name, setting);
    return STATUS_OK;
}

/* ---- promote ---- */

static enum status remember_promoted(struct runbook *runbook, struct arena *arena,
                                     struct error *err)
{
    struct ha_state state;

    TRY(ha_ask(runbook->ha, arena, &state, err));
    const struct ha_member *chosen = ha_member_of(&state, runbook->chosen);
    if (!chosen->primary)
        return STATUS_OK;
    runbook_remember(runbook, &state, chosen);
    runbook->stage = STAGE_OPENING;
    return STATUS_OK;
}

static void report_promoted(struct runbook *runbook, int64_t timeline, const char *fork_lsn)
{
    ha_report_text(runbook->ha,
                   HA_EVENT_OF(promote, runbook->chosen->name, .timeline = timeline,
                               .fork_lsn = fork_lsn, .allow_loss = KNOWN(runbook->allow_loss)),
                   "primary on timeline %lld%s", (long long) timeline,
                   runbook->allow_loss ? ", although acknowledged commits may be lost" : "");
}

static enum status promote(struct runbook *runbook, struct arena *arena, struct error *err)
{
    OWNED_JSON json_t *result = NULL;
    struct error problem = {0};

    if (cluster_call(runbook->ha->cluster, runbook->chosen->name,
                     REQUEST_OF(postgres_promote, .run = runbook_run(runbook),
                                .timeout_ms = KNOWN(PROMOTE_TIMEOUT_MS)),
                     PROMOTE_TIMEOUT_MS + ANSWER_MARGIN_MS, &result, &problem) != STATUS_OK)
        return runbook_hold(runbook, runbook->chosen->name,
                            problem.code == STATUS_TIMEOUT ? "waiting for the promotion"
                                                           : "promotion failed",
                            &problem, err);
    const struct postgres_promote_reply *reply = REPLY_OF(arena, postgres_promote, result);
    char fork_lsn[PG_LSN_TEXT_SIZE];
    pg_lsn_text(reply->fork_lsn, fork_lsn);
    report_promoted(runbook, reply->timeline, fork_lsn);
    return remember_promoted(runbook, arena, err);
}

/* The promotion that was asked for has happened, but its answer was lost or the server crashed. */
static enum status note_promoted(struct runbook *runbook, const struct ha_state *state,
                                 const struct ha_member *chosen, struct error *err)
{
    struct error problem = {0};

    if (cluster_call(runbook->ha->cluster, chosen->node->name,
                     REQUEST_OF(postgres_promoted, .run = runbook_run(runbook),
                                .timeout_ms = KNOWN(COMMIT_TIMEOUT_MS)),
                     COMMIT_TIMEOUT_MS + ANSWER_MARGIN_MS, NULL, &problem) != STATUS_OK)
        return runbook_hold(runbook, chosen->node->name, "could not complete the promotion",
                            &problem, err);
    report_promoted(runbook, chosen->timeline, chosen->fork_lsn);
    runbook_remember(runbook, state, chosen);
    runbook->stage = STAGE_OPENING;
    return STATUS_OK;
}

/* ---- open ---- */

/* A cascading standby follows the primary only while its own upstream server is down. */
static bool follows_primary(struct runbook *runbook, const struct ha_member *member)
{
    const struct place *place = &runbook_care(runbook, member->node)->place;

    if (member->node == runbook->memory.primary || place->archive_only)
        return false;
    if (runbook_upstream(runbook, member->node) == runbook->memory.primary)
        return true;
    return member->running && !place->delayed && !runbook_cascades(runbook, member);
}

static json_t *slot_params(struct runbook *runbook, const struct ha_state *state)
{
    struct texts ensure = {.items = schema_no_items};

    for (size_t i = 0; i < state->count; i++) {
        const char *slot =
            runbook_slot_on(runbook, state->arena, state->members[i].node, runbook->memory.primary);

        if (slot[0] != '\0' && follows_primary(runbook, &state->members[i]))
            LIST_ADD(state->arena, ensure, slot);
    }
    return JSON_OF(postgres_slots_request, .run = runbook_run(runbook),
                   .timeout_ms = KNOWN(SLOTS_TIMEOUT_MS), .ensure = ensure);
}

static json_t *follow_params(struct runbook *runbook, struct arena *arena,
                             const struct topology_node *node)
{
    const struct topology_node *primary = runbook->memory.primary;

    return JSON_OF(postgres_receiver_request, .run = runbook_run(runbook),
                   .timeout_ms = KNOWN(COMMIT_TIMEOUT_MS), .source = primary->name,
                   .slot = runbook_slot_on(runbook, arena, node, primary));
}

/*
 * One commit on the new primary, begun first, and the others pointed to it, so that the commit
 * finds no standby yet and is seen to wait.
 */
static size_t commit_and_point(struct runbook *runbook, const struct ha_state *state,
                               struct cluster_request *requests)
{
    size_t count = 0;

    requests[count++] =
        (struct cluster_request){.node = runbook->memory.primary->name,
                                 REQUEST_OF(postgres_quorum_wait, .run = runbook_run(runbook),
                                            .timeout_ms = KNOWN(COMMIT_TIMEOUT_MS)),
                                 .timeout_ms = COMMIT_TIMEOUT_MS + ANSWER_MARGIN_MS};
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].running && !state->members[i].primary &&
            follows_primary(runbook, &state->members[i]))
            requests[count++] = (struct cluster_request){
                .node = state->members[i].node->name,
                .method = "postgres.receiver",
                .params = follow_params(runbook, state->arena, state->members[i].node),
                .timeout_ms = COMMIT_TIMEOUT_MS + ANSWER_MARGIN_MS};
    cluster_call_all(runbook->ha->cluster, requests, count);
    return count;
}

static enum status take_requests(struct runbook *runbook, struct cluster_request *requests,
                                 size_t count, json_t **ret_commit, struct error *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count; i++) {
        if (i == 0 && requests[i].status == STATUS_OK)
            *ret_commit = requests[i].result;
        else
            json_decref(requests[i].result);
        if (requests[i].status != STATUS_OK && status == STATUS_OK)
            status = runbook_hold(runbook, requests[i].node,
                                  i == 0 ? "no commit acknowledged by the quorum yet"
                                         : "not following the new primary yet",
                                  &requests[i].error, err);
    }
    return status;
}

static enum status report_followers(struct runbook *runbook, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    TRY(runbook_poll(runbook, arena, &state, err));
    for (size_t i = 0; i < state.count; i++)
        if (state.members[i].streaming && state.members[i].timeline == runbook->memory.timeline)
            ha_report_text(runbook->ha,
                           HA_EVENT_OF(rejoin, state.members[i].node->name, .how = "streaming"),
                           "streaming from %s",
                           state.members[i].cascading ? state.members[i].upstream->node->name
                                                      : runbook->memory.primary->name);
    return STATUS_OK;
}

static enum status open_after_commit(struct runbook *runbook,
                                     const struct postgres_quorum_wait_reply *commit,
                                     struct error *err)
{
    const struct topology_node *primary = runbook->memory.primary;
    struct error problem = {0};

    if (runbook_judge_commit(runbook, commit, &problem) != STATUS_OK ||
        runbook_open_endpoint(runbook, primary, &problem) != STATUS_OK)
        return runbook_hold(runbook, primary->name, "the endpoint stays closed", &problem, err);
    runbook->stage = STAGE_CALM;
    ha_report_text(runbook->ha,
                   HA_EVENT_OF(route, primary->name, .waited = KNOWN(commit->waited),
                               .ack_ns = KNOWN(commit->ack_ns.value)),
                   "the endpoint now routes to this node; synchronous commit verified");
    return report_followers(runbook, err);
}

static enum status open_new_primary(struct runbook *runbook, const struct ha_state *state,
                                    struct error *err)
{
    const char *primary = runbook->memory.primary->name;
    struct cluster_request *requests =
        arena_array(state->arena, state->count + 1, sizeof *requests);
    OWNED_JSON json_t *commit = NULL;
    struct error problem = {0};

    if (cluster_call(runbook->ha->cluster, primary, "postgres.slots", slot_params(runbook, state),
                     SLOTS_TIMEOUT_MS + ANSWER_MARGIN_MS, NULL, &problem) != STATUS_OK)
        return runbook_hold(runbook, primary, "could not create replication slots for the standbys",
                            &problem, err);
    runbook_note_fork(runbook, state);
    size_t count = commit_and_point(runbook, state, requests);

    TRY(take_requests(runbook, requests, count, &commit, err));
    if (commit == NULL)
        return STATUS_OK;
    return open_after_commit(runbook, REPLY_OF(state->arena, postgres_quorum_wait, commit), err);
}

/* ---- the failover ---- */

static enum status promote_chosen(struct runbook *runbook, const struct election *election,
                                  struct arena *arena, struct error *err)
{
    struct ha_state state;

    report_election(runbook, election);
    runbook->chosen = election->chosen->node;
    runbook->allow_loss = !election->safe;
    runbook->stage = STAGE_PROMOTING;
    runbook_care(runbook, runbook->memory.primary)->patient.deposed = true;
    runbook_note(runbook);
    TRY(promote(runbook, arena, err));
    if (runbook->stage != STAGE_OPENING)
        return STATUS_OK;
    TRY(runbook_poll(runbook, arena, &state, err));
    return open_new_primary(runbook, &state, err);
}

static enum status elect_and_promote(struct runbook *runbook, const bool *stopped, bool fenced,
                                     struct error *err)
{
    const char *old = runbook->memory.primary->name;
    OWNED_ARENA struct arena *arena = arena_new();
    struct election election;
    struct ha_state state;
    struct error problem = {0};
    bool settled;

    TRY(settle(runbook, arena, &state, &settled, err));
    elect_best(&runbook->memory, &state, stopped, fenced, &election);
    if (settled && election.ahead != NULL) {
        TRY(catch_up(runbook, &election, err));
        TRY(settle(runbook, arena, &state, &settled, err));
        elect_best(&runbook->memory, &state, stopped, fenced, &election);
    }
    if (!settled)
        return refuse(runbook, old, "the WAL positions of the standbys are still changing");
    if (election.chosen == NULL || (!election.safe && !runbook->ha->topology->ha.allow_loss))
        return refuse(runbook, old, election.reason);
    elect_prefer(&election, runbook->switchover.to);
    if (check_own_set(runbook, election.chosen, arena, &problem) != STATUS_OK)
        return refuse(runbook, election.chosen->node->name, problem.message);
    return promote_chosen(runbook, &election, arena, err);
}

enum status runbook_replace_primary(struct runbook *runbook, const struct ha_state *state,
                                    bool fenced, struct error *err)
{
    bool *stopped = arena_array(state->arena, state->count, sizeof *stopped);

    TRY(stop_receivers(runbook, state, stopped, err));
    return elect_and_promote(runbook, stopped, fenced, err);
}

/* From fencing to the open endpoint, as far as it goes now. `state` is the look that decided. */
static enum status runbook_fail_over(struct runbook *runbook, const struct ha_state *state,
                                     const struct ha_member *primary, const char *why,
                                     struct error *err)
{
    const char *declared = runbook->ha->topology->ha.fence;
    struct error problem = {0};
    struct fencing fencing;

    enum status status = runbook_close_endpoint(runbook, &problem);
    if (status != STATUS_OK)
        status = runbook_hold(runbook, primary->node->name, "could not close the endpoint",
                              &problem, err);
    if (status == STATUS_OK)
        status = runbook_fence_and_report(runbook, primary->node, why, &fencing, err);
    if (status != STATUS_OK)
        return status;
    if (!fencing.fenced && declared != NULL && strcmp(declared, "none") != 0)
        return refuse(runbook, primary->node->name, fencing.text);
    return runbook_replace_primary(runbook, state, fencing.fenced, err);
}

enum status runbook_fail_over_further(struct runbook *runbook, const struct ha_state *state,
                                      struct error *err)
{
    const struct ha_member *chosen = ha_member_of(state, runbook->chosen);
    enum status status = STATUS_OK;

    if (runbook->stage == STAGE_PROMOTING) {
        if (chosen->primary)
            status = note_promoted(runbook, state, chosen, err);
        else if (chosen->running)
            status = promote(runbook, state->arena, err);
        else
            return refuse(runbook, chosen->node->name,
                          "promotion was requested, but its outcome is unknown");
    }
    if (status != STATUS_OK || runbook->stage != STAGE_OPENING)
        return status;
    if (!ha_member_of(state, runbook->memory.primary)->running)
        return runbook_act(runbook, state, true, err);
    return open_new_primary(runbook, state, err);
}

/* ---- act on a decision ---- */

/* Without synchronous standbys, a primary that is cut off from everybody commits all the same. */
static enum status await_any_standby(struct runbook *runbook, const struct ha_state *before,
                                     struct facts *facts, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(PROBE_TIMEOUT_MS);
    enum status status = STATUS_OK;

    while (status == STATUS_OK) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state now;

        status = runbook_poll(runbook, arena, &now, err);
        if (status != STATUS_OK || !decide_unheard(&runbook->memory, before, &now))
            break;
        if (deadline_passed(deadline_ns)) {
            facts->probe = PROBE_UNHEARD;
            break;
        }
        status = cluster_pause(runbook->ha->cluster, SETTLE_LOOK_MS, err);
    }
    return status;
}

static bool lacks_slot(enum status status, const struct error *problem)
{
    return status == STATUS_DATABASE && strcmp(problem->detail, "53300") == 0;
}

/* Clients that are about to be refused hold even the reserved slots, each for a moment. */
static enum status try_commit(struct runbook *runbook, json_t **ret_result, struct error *problem)
{
    for (int64_t deadline_ns = deadline_in_ms(PROBE_TIMEOUT_MS);;) {
        enum status status =
            cluster_call(runbook->ha->cluster, runbook->memory.primary->name,
                         REQUEST_OF(postgres_quorum_wait, .run = runbook_run(runbook),
                                    .timeout_ms = KNOWN(PROBE_TIMEOUT_MS)),
                         PROBE_TIMEOUT_MS + ANSWER_MARGIN_MS, ret_result, problem);

        if (!lacks_slot(status, problem) || deadline_passed(deadline_ns))
            return status;
        TRY(cluster_pause(runbook->ha->cluster, SETTLE_LOOK_MS, problem));
    }
}

static enum status probe_primary(struct runbook *runbook, const struct ha_state *state,
                                 struct facts *facts, struct error *err)
{
    OWNED_JSON json_t *result = NULL;
    struct error problem = {0};

    enum status status = try_commit(runbook, &result, &problem);
    facts->no_slot = lacks_slot(status, &problem);
    if (status == STATUS_ABORTED) {
        if (err != NULL)
            *err = problem;
        return status;
    }
    const struct postgres_quorum_wait_reply *commit =
        REPLY_OF(state->arena, postgres_quorum_wait, result);
    if (status == STATUS_OK)
        status = runbook_judge_commit(runbook, commit, &problem);
    snprintf(facts->event, sizeof facts->event, "%s", commit != NULL ? commit->event : "");
    facts->probe = status == STATUS_OK ? PROBE_ACKNOWLEDGED : PROBE_STUCK;
    status = status == STATUS_OK && facts->allow_loss
                 ? await_any_standby(runbook, state, facts, err)
                 : STATUS_OK;
    facts->writes_again = runbook_sees_writes(runbook, 0);
    return status;
}

/* The endpoint was closed for a failover that is not called for any more. */
static enum status wait_or_reopen(struct runbook *runbook, const struct facts *facts,
                                  const struct ruling *ruling, struct error *err)
{
    const struct topology_node *node = ruling->node->node;
    struct error problem = {0};

    runbook_report_once(runbook, HA_EVENT_OF(wait, node->name), "%s", ruling->text);
    if (facts->probe != PROBE_ACKNOWLEDGED || runbook->routed == node)
        return STATUS_OK;
    if (runbook_open_endpoint(runbook, node, &problem) != STATUS_OK)
        return runbook_hold(runbook, node->name, "the endpoint stays closed", &problem, err);
    ha_report_text(runbook->ha, HA_EVENT_OF(route, node->name),
                   "the endpoint routes to this node again");
    return STATUS_OK;
}

/*
 * A server that recovers from a crash comes back by itself, and how long that takes grows with its
 * files and its WAL: replacing it is for when the promise would be broken otherwise.
 */
static int64_t recovery_ms(const struct runbook *runbook)
{
    int64_t promised_ms = runbook->ha->topology->promise.failover_ms;

    return promised_ms > 0 ? promised_ms / 3 : RECOVERY_MS;
}

enum status runbook_act(struct runbook *runbook, const struct ha_state *state, bool writes_known,
                        struct error *err)
{
    /* a primary that is slow to answer is slow to commit as well */
    int64_t grace_ms = ha_late(ha_member_of(state, runbook->memory.primary)) ? SILENT_MS : 0;
    struct facts facts = {.silent_ms = SILENT_MS,
                          .recovery_ms = recovery_ms(runbook),
                          .writes_known = writes_known,
                          .writes_again = runbook_sees_writes(runbook, grace_ms),
                          .allow_loss = runbook->ha->topology->ha.allow_loss};
    struct fencing fencing;
    struct ruling ruling;

    if (runbook->starting_ns > 0)
        facts.starting_ms = (clock_boot_ns() - runbook->starting_ns) / NS_PER_MS;
    if (decide_interrupted(&runbook->memory, state))
        runbook->interrupted_ns = clock_boot_ns();
    facts.reconnecting = runbook->interrupted_ns > 0 &&
                         !deadline_passed(runbook->interrupted_ns + facts.recovery_ms * NS_PER_MS);
    decide_failover(&runbook->memory, state, &facts, &ruling);
    if (ruling.decision == DECIDE_PROBE) {
        TRY(probe_primary(runbook, state, &facts, err));
        decide_failover(&runbook->memory, state, &facts, &ruling);
    }
    switch (ruling.decision) {
    case DECIDE_WAIT:
    case DECIDE_PROBE:
        return wait_or_reopen(runbook, &facts, &ruling, err);
    case DECIDE_FENCE:
        runbook_care(runbook, ruling.node->node)->patient.deposed = true;
        return runbook_fence_and_report(runbook, ruling.node->node, ruling.text, &fencing, err);
    case DECIDE_REFUSE:
        runbook_report_once(runbook,
                            HA_EVENT_OF(refuse, ruling.node->node->name, .reason = ruling.text),
                            "%s", ruling.text);
        return STATUS_OK;
    case DECIDE_FAIL_OVER:
        return runbook_fail_over(runbook, state, ruling.node, ruling.text, err);
    }
    return STATUS_OK;
}
