/* SPDX-License-Identifier: MIT */
/*
 * The recovery phase. Actions and faults are undone, newest first, and the nodes get the time to
 * boot. The HA driver then brings the members back, or waits for the manager to, and a poll of the
 * members confirms it, and again when the manager can no longer react to a fault. The load goes on
 * for a while on the healthy cluster, and is then ended.
 */
#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/conditions.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/parts/user_loads.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/engine/steps/last_copy.h"
#include "orchestrator/engine/steps/last_undo.h"
#include "orchestrator/engine/stuck_standbys.h"

/* A brownout is over after 10 s of ordinary service: a check that limits it must see them. */
enum { AFTER_LOAD_MS = 3000, BROWNOUT_LOAD_MS = 11000 };
enum { POLL_MS = 200 };
enum { LATE_BEFORE_STOP_MS = 5000, LATE_POLLS = 4 };

struct recovery_run {
    int64_t polled_ns, deadline_ns;
    int64_t confirmed_ns; /* when the last poll began that found the cluster recovered */
    int64_t late_ns;      /* how long late answers have held it up */
    bool *powered_on;     /* for each node */
    bool booted;          /* it had to wait for a boot */
    bool restarted;       /* a stuck standby; the journal keeps the timeout from before that */
    bool again;           /* after a further outage, which does not count as recovery time */
};

struct recovery_run *recovery_new(struct arena *arena, size_t nodes)
{
    struct recovery_run *recovery = arena_alloc(arena, sizeof *recovery);

    recovery->powered_on = arena_array(arena, nodes, sizeof *recovery->powered_on);
    return recovery;
}

/* ---- nodes ---- */

static void say(void *argument, const char *line)
{
    progress_say(argument, line);
}

/*
 * A node that this run took away is back with its fault's undo. One that is silent for another
 * reason is powered on only if Ordeal manages the members: an HA manager may have fenced it,
 * and it would come back as a second primary.
 */
void recovery_power_on(struct engine *engine, const struct topology_node *node)
{
    const struct topology *topology = engine->topology;
    const struct topology_node *power = topology_first(topology, ROLE_POWER);
    struct error error = {0};

    if (!ha_may(engine->ha.driver, HA_POWER_ON) || power == NULL || topology->power.on == NULL ||
        node == power || cluster_connected(engine->cluster, node->name))
        return;
    if (cluster_call(engine->cluster, power->name,
                     REQUEST_OF(power, .run = engine->run, .node = node->name, .word = "on"),
                     POWER_MS, NULL, &error) != STATUS_OK)
        journal_note(engine->journal, "could not power on %s: %s", node->name, error.message);
    engine->recovery->powered_on[node - topology->nodes] = true;
    boots_begin(engine_injector(engine)->boots, node);
}

/* An undo waits for its node, which does not boot by itself if Ordeal has fenced it. */
static void on_boot_awaited(void *argument, const struct topology_node *node, bool waiting)
{
    struct engine *engine = argument;

    if (waiting && !engine->recovery->powered_on[node - engine->topology->nodes])
        recovery_power_on(engine, node);
    engine->recovery->booted = true;
    engine_allow_interrupt(engine, waiting);
}

const struct injector *engine_injector(struct engine *engine)
{
    if (engine->injector.boots == NULL)
        engine->injector =
            (struct injector){.arena = engine->arena,
                              .cluster = engine->cluster,
                              .topology = engine->topology,
                              .boots = boots_new(engine->arena, engine->cluster, engine->topology,
                                                 say, engine->progress),
                              .hurried = engine_hurried(engine),
                              .awaits_boot = on_boot_awaited,
                              .argument = engine};
    return &engine->injector;
}

void recovery_undo_unknown(struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const char *name = engine->topology->nodes[i].name;
        const struct recover_reply *reply;
        struct error error = {0};

        if (!cluster_connected(engine->cluster, name))
            continue;
        if (CLUSTER_CALL(engine->arena, engine->cluster, name, recover, UNDO_MS, &reply, &error,
                         .run = engine->run) != STATUS_OK) {
            journal_note(engine->journal, "could not undo the faults on %s: %s", name,
                         error.message);
            continue;
        }
        EACH (failed, reply->failed)
            engine_note_unclean(engine, name, "could not undo fault %s on %s: %s", failed->uid,
                                name, failed->message);
    }
}

/* ---- the cluster ---- */

static void journal_timeout(struct engine *engine, const struct ha_state *state, int64_t began_ns,
                            const struct error *why)
{
    struct arena *arena = state->arena;
    struct event_recovery_timeout event = {
        .ms = (clock_boot_ns() - began_ns) / NS_PER_MS,
        .text = why->message,
        .whose = ha_awaits_answer(state) ? "" : engine->ha.driver->whose};

    if (state->primary_count != 1)
        LIST_ADD(arena, event.missing, .node = "cluster",
                 .text = state->primary_count == 0
                             ? ha_no_primary_text(state)
                             : arena_printf(arena, "%zu nodes are primary", state->primary_count));
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        const char *problem = ha_member_problem(arena, member, ha_primary(state));

        if (problem != NULL)
            LIST_ADD(arena, event.missing, .node = member->node->name, .text = problem,
                     .locked_out = ha_locks_out(member));
    }
    if (event.missing.count == 0)
        LIST_ADD(arena, event.missing, .node = "cluster", .text = why->message);
    member_errors_note(engine, state, &event);
    engine_journal_members(engine, state, true);
    JOURNAL_FROM(engine->journal, recovery_timeout, &event);
}

static void keep_primary(struct engine *engine, const struct ha_state *state)
{
    if (state->primary == NULL)
        return;
    memset(engine->final_primary, 0, sizeof engine->final_primary);
    memcpy(engine->final_primary, state->primary->name,
           strnlen(state->primary->name, sizeof engine->final_primary - 1));
}

static void journal_recovered(struct engine *engine, int64_t began_ns, int64_t polled_ns)
{
    int64_t now_ns = clock_boot_ns();
    int64_t ms = (now_ns - began_ns) / NS_PER_MS;
    int64_t resolution_ms =
        (now_ns - polled_ns) / NS_PER_MS + pace_poll_ms(engine->ha.pace, POLL_MS);

    JOURNAL(engine->journal, recovered, .ms = ms, .resolution_ms = resolution_ms);
}

/* Both ends of a replication connection that is dead may still report it as streaming. */
static bool is_recovered(const struct engine *engine, const struct ha_state *state,
                         uint64_t *mark_lsn, struct error *why)
{
    if (!ha_healthy(state, why)) {
        *mark_lsn = 0;
        return false;
    }
    if (!ha_caught_up(state, mark_lsn, why))
        return false;
    if (engine->resumed || !load_stalled(engine))
        return true;
    if (state->count == 1)
        error_set(why, STATUS_FAILED, "a primary answers, but acknowledges no write");
    else
        error_set(why, STATUS_FAILED,
                  "no write through the endpoint is acknowledged, although %s is primary and its "
                  "standbys are streaming",
                  state->primary->name);
    return false;
}

/* Stops the load when late answers hold the recovery up, and gives the members time to answer. */
static bool relieve_late_members(void *argument, const struct ha_state *state)
{
    struct engine *engine = argument;
    int64_t waited_ns = clock_boot_ns() - engine->recovery->polled_ns;
    const struct ha_member *late = state->members;

    engine->recovery->polled_ns += waited_ns;
    if (!ha_awaits_answer(state) || engine_hurried(engine) || !load_is_running(engine))
        return false;
    engine->recovery->late_ns += waited_ns;
    /* with rare polls, a single late answer would reach the limit */
    if (engine->recovery->late_ns <
            LATE_POLLS * pace_poll_ms(engine->ha.pace, LATE_BEFORE_STOP_MS / LATE_POLLS) *
                NS_PER_MS &&
        !ha_wait_over(&engine->ha, engine->recovery->deadline_ns))
        return false;
    while (!ha_late(late))
        late++;
    JOURNAL(engine->journal, load_reduced, .stopped = true,
            .text = arena_printf(engine->arena,
                                 "Ordeal stopped its load early: %s did not answer in time "
                                 "during the recovery, and the load may be too much for it",
                                 late->node->name));
    stated_load_stop(engine);
    run_part_end(engine, &part_user_loads);
    run_part_end(engine, &part_workload);
    int64_t answered_ns = deadline_in_ms(HA_LATE_MS);
    if (engine->recovery->deadline_ns < answered_ns)
        engine->recovery->deadline_ns = answered_ns;
    return true;
}

/* The check recovery still counts the time. A timeout that the user wrote is never extended. */
static struct ha_wait *begin_wait(struct engine *engine)
{
    bool fixed = !engine->resumed && engine->scenario->recovery.name == LIMIT_NONE;

    return ha_wait_begin(&engine->ha, fixed ? 0 : HA_STALL_MS);
}

/* Then writes cannot return. */
static bool lost_schema(const struct ha_state *state, struct error *why)
{
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL || primary->server.reached == NULL || primary->server.reached->has_schema)
        return false;
    error_set(why, STATUS_FAILED, "the primary does not have the run's schema");
    return true;
}

/* The driver says that it is done; the poll that follows decides. `overdue`: why the driver gave
 * up, which may be more than one poll shows. */
static enum status confirm(struct engine *engine, int64_t began_ns, const struct error *overdue,
                           struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = begin_wait(engine); /* for the primary's position now */

    for (uint64_t mark_lsn = 0;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;
        struct error why = {0};
        int64_t polled_ns = clock_boot_ns();

        TRY(engine->ha.driver->state(&engine->ha, arena, &state, err));
        keep_primary(engine, &state);
        bool recovered = is_recovered(engine, &state, &mark_lsn, &why);
        bool refused = overdue != NULL && overdue->code == STATUS_CONFLICT;
        if (refused || (recovered && overdue != NULL)) {
            why = *overdue;
        } else if (recovered) {
            engine->recovery->confirmed_ns = polled_ns;
            engine_journal_members(engine, &state, true);
            if (!engine->recovery->again)
                journal_recovered(engine, began_ns, polled_ns);
            return STATUS_OK;
        }
        if (relieve_late_members(engine, &state))
            overdue = NULL;
        if (refused || lost_schema(&state, &why) ||
            ha_wait_over(&engine->ha, engine->recovery->deadline_ns) || engine_hurried(engine)) {
            if (!engine->recovery->restarted)
                journal_timeout(engine, &state, began_ns, &why);
            return error_set(err, STATUS_TIMEOUT, "%s", why.message);
        }
        TRY(cluster_pause(engine->cluster, POLL_MS, err));
    }
}

static enum status recover_cluster(struct engine *engine, int64_t began_ns, struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = begin_wait(engine);
    int64_t deadline_ns = 0;
    struct error error = {0};
    enum status status = STATUS_OK;

    /* Not from began_ns: a slow undo would leave the driver no time to start the members. */
    engine->recovery->deadline_ns = deadline_in_ms(engine->scenario->recovery_ms);
    engine->recovery->polled_ns = clock_boot_ns();
    engine->ha.recovery_waits = relieve_late_members;
    /* once more if the deadline has moved */
    while (manager_has_begun(engine) && deadline_ns != engine->recovery->deadline_ns) {
        deadline_ns = engine->recovery->deadline_ns;
        status = engine->ha.driver->recover(&engine->ha, deadline_ns, &error);
        if (status != STATUS_TIMEOUT)
            break;
    }
    if (status != STATUS_OK)
        journal_note(engine->journal, "HA manager %s: %s", engine->ha.driver->name, error.message);
    if (engine->ha.kept.node != NULL) /* nothing will change by waiting */
        return error_set(err, STATUS_FAILED, "%s",
                         status != STATUS_OK ? error.message : "the restore did not finish");
    bool overdue =
        status == STATUS_CONFLICT || (status == STATUS_TIMEOUT && deadline_passed(deadline_ns));
    return confirm(engine, began_ns, overdue ? &error : NULL, err);
}

void recovery_reach_nodes(struct engine *engine)
{
    struct error error = {0};

    for (size_t i = 0; i < engine->topology->node_count; i++)
        recovery_power_on(engine, &engine->topology->nodes[i]);
    engine_allow_interrupt(engine, true);
    if (boots_await(engine_injector(engine)->boots, NULL, &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message);
    engine_allow_interrupt(engine, false);
}

static bool all_connected(const struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count; i++)
        if (!cluster_connected(engine->cluster, engine->topology->nodes[i].name))
            return false;
    return true;
}

/* Returns when the recovery began: now, or when the last node had booted. */
static int64_t undo_everything(struct engine *engine, bool keep_settings)
{
    int64_t began_ns = clock_boot_ns();
    bool booting = !all_connected(engine);

    injections_undo_all(engine);
    switchovers_end(engine);
    booting = booting || engine->recovery->booted || !all_connected(engine);
    units_release(engine, NULL);
    recovery_reach_nodes(engine);
    if (booting && all_connected(engine))
        began_ns = clock_boot_ns();
    if (!keep_settings)
        run_part_end(engine, &part_settings);
    /* It would also undo those settings, the consumer's slots, an erase and the stated load. */
    if (!keep_settings && !consumers_have_slots(engine) && engine->method.last_undos == NULL &&
        (!stated_load_is_measured(engine) || !engine_is_clean(engine)))
        recovery_undo_unknown(engine);
    return began_ns;
}

int64_t recovery_load_ms(const struct scenario *scenario)
{
    const json_t *checks = scenario->checks;
    bool percentiles = values_has((struct values){checks}, "failover-time.brownout-max") ||
                       check_needing(checks, CHECK_NEEDS_LONG_LOAD) != NULL;

    return percentiles ? BROWNOUT_LOAD_MS : AFTER_LOAD_MS;
}

static enum status await_user_loads(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state = {0};

    if (user_loads_first(engine) == NULL)
        return STATUS_OK;
    TRY(engine_members(engine, arena, &state, err));
    const char *primary = state.primary != NULL ? state.primary->name : NULL;
    TRY(user_loads_await(engine, primary, err));
    EACH_USER_LOAD (load, engine)
        JOURNAL(engine->journal, user_loads_back, .node = load->failure != NULL ? primary : NULL,
                .failure = load->failure, .doubt = load->doubt);
    return STATUS_OK;
}

/* A run that was aborted measures nothing more on the cluster that is back. */
static enum status load_the_recovered(struct engine *engine, struct error *err)
{
    if (engine_aborted(engine) || !load_is_running(engine))
        return STATUS_OK;
    int64_t recovered_ns = clock_boot_ns();
    user_loads_mark(engine);
    enum status status = load_watch_failures(engine, recovery_load_ms(engine->scenario), err);
    JOURNAL(engine->journal, calm_end);
    if (status == STATUS_OK)
        status = await_user_loads(engine, err);
    if (status == STATUS_OK)
        status = archiver_watch(engine, err);
    if (status == STATUS_OK)
        status = alerts_await_end(engine, recovered_ns, err);
    return status == STATUS_OK ? service_await(engine, err)
                               : status; /* it judges the last seconds */
}

/* Until then the manager may react to a fault or an action; 0: it will not. */
static int64_t reaction_end_ns(const struct engine *engine)
{
    int64_t fault_ns = method_faults_injected(engine) > 0 ? engine->method.changed_ns : 0;
    int64_t ended_ns = MAX(fault_ns, engine->method.action_wait.ended_ns);
    int64_t reaction_ns = engine->ha.settings.reaction_ms * NS_PER_MS;

    return ended_ns == 0 || reaction_ns == 0 ? 0 : ended_ns + reaction_ns;
}

/*
 * A request to the DCS that began during a fault can still time out after the undo, and the manager
 * then demotes a primary that looked healthy. Any fault can delay one, if only by a busy host.
 */
static enum status await_late_reaction(struct engine *engine, struct error *err)
{
    int64_t until_ns = reaction_end_ns(engine);

    if (engine->recovery->confirmed_ns >= until_ns)
        return STATUS_OK;
    if (!deadline_passed(until_ns)) {
        journal_note(engine->journal, "waiting %.1f s, because %s may still react to the fault",
                     (double) deadline_left_ms(until_ns) / 1000, engine->ha.driver->whose);
        TRY(cluster_pause(engine->cluster, deadline_left_ms(until_ns), err));
    }
    engine->recovery->again = true;
    return recover_cluster(engine, clock_boot_ns(), err);
}

/* After a second signal one poll says whether the cluster is back. */
static enum status await_recovery(struct engine *engine, int64_t began_ns, struct error *err)
{
    struct error error = {0};

    engine_allow_interrupt(engine, true);
    enum status status = recover_cluster(engine, began_ns, err);
    if (status == STATUS_OK && !engine_aborted(engine))
        status = await_late_reaction(engine, err);
    while (status == STATUS_OK && action_watch(engine)) {
        engine->recovery->again = true;
        status = recover_cluster(engine, clock_boot_ns(), err);
    }
    if (status == STATUS_OK)
        status = load_the_recovered(engine, err);
    if (!engine_hurried(engine) && !load_is_stopping(engine) && engine->ha.kept.node == NULL &&
        steady_state(engine, STEADY_AFTER, deadline_in_ms(STEADY_MS), &error) != STATUS_OK)
        journal_note(engine->journal, "steady state: %s", error.message);
    engine_allow_interrupt(engine, false);
    return engine_hurried(engine) ? confirm(engine, began_ns, NULL, err) : status;
}

/* An aborted run has ended its load first. */
static enum status await_reaction_after_abort(struct engine *engine, struct error *err)
{
    if (!engine_aborted(engine) || engine_hurried(engine))
        return STATUS_OK;
    engine_allow_interrupt(engine, true);
    enum status status = await_late_reaction(engine, err);
    engine_allow_interrupt(engine, false);
    return engine_hurried(engine) ? confirm(engine, clock_boot_ns(), NULL, err) : status;
}

/* The recovery has failed, and that stays in the journal. But the cluster is not left down. */
static enum status recover_again(struct engine *engine, struct error *err)
{
    engine->recovery->again = true;
    engine_allow_interrupt(engine, true);
    enum status status = recover_cluster(engine, clock_boot_ns(), err);
    engine_allow_interrupt(engine, false);
    return status;
}

enum status recovery_run(struct engine *engine, struct error *err)
{
    assert(engine->stage == STAGE_CLEANUP);
    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++)
        assert(engine->method.steps[i].state == STEP_ENDED);
    engine_phase(engine, PHASE_RECOVERY);
    if (engine_aborted(engine))
        stated_load_stop(engine);
    stated_load_method_ended(engine);
    actions_undo(engine); /* first: the undo of a fault may need the server */
    bool keep_settings = settings_pace_recovery(engine);
    int64_t began_ns = undo_everything(engine, keep_settings);
    if (engine_aborted(engine)) /* nothing more is measured, and they may slow the recovery */
        run_part_end(engine, &part_user_loads);
    enum status status = await_recovery(engine, began_ns, err);
    engine->recovered = status == STATUS_OK;
    last_copy_end(engine, err);
    action_watch_end(engine);
    run_part_end(engine, &part_units);
    run_part_end(engine, &part_user_loads);
    run_part_end(engine, &part_workload); /* what follows would count against the service */
    takeover_examine_rebuilt(engine);
    if (last_undo_all(engine) && status != STATUS_OK && !engine_hurried(engine))
        status = recover_again(engine, err);
    injections_end(engine);
    if (keep_settings)
        run_part_end(engine, &part_settings);
    run_part_end(engine, &part_stated_load);
    run_part_end(engine, &part_consumers);
    if (keep_settings)
        recovery_undo_unknown(engine);
    run_part_end(engine, &part_alerts);
    if (status == STATUS_TIMEOUT && engine->options->certifying && !engine_aborted(engine) &&
        stuck_standbys_restart(engine)) {
        engine->recovery->restarted = true;
        status = recover_again(engine, err);
        engine->recovered = status == STATUS_OK;
    }
    return status == STATUS_OK ? await_reaction_after_abort(engine, err) : status;
}
