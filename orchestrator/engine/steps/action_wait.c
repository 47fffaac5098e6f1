/* SPDX-License-Identifier: MIT */
/*
 * An action may only submit a request. The service then begins at a time of its own, and may
 * interrupt the writes more than once. The promise limits the outages, not these waits.
 */
#include <string.h>
#include <sys/param.h>

#include "lib/base/units.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/engine/steps/action.h"

enum { POLL_MS = 100, WATCH_LIMIT_MS = 600000 };
enum { OUTAGE_MS = 500 }; /* the default of blind-after, and the period of load.status */

void action_note_write(struct engine *engine, uint32_t timeline)
{
    struct action_wait *wait = &engine->method.action_wait;
    int64_t ack_ns = load_last_ack_ns(engine);
    int64_t usual_ms =
        pace_silence_ms(engine->ha.pace,
                        values_int((struct values){engine->scenario->probes}, "interval_ms").value);

    if (ack_ns - wait->ack_ns > (usual_ms + OUTAGE_MS) * NS_PER_MS || timeline > wait->timeline)
        wait->resumed_ns = ack_ns;
    wait->ack_ns = ack_ns;
    wait->timeline = MAX(wait->timeline, timeline);
}

/* ---- until the failover begins ---- */

static bool primary_restarted(const struct engine *engine)
{
    const char *before = engine->method.action_wait.started;
    const struct topology_node *former = load_former_writer(engine);

    if (before == NULL || former == NULL)
        return false;
    const char *now =
        values_text(values_in((struct values){engine->members}, former->name), "started");
    return now != NULL && strcmp(now, before) != 0;
}

static int64_t begin_limit_ms(const struct engine *engine)
{
    return topology_action(engine->topology, engine->method.action_wait.request->step->action)
        ->begin_ms;
}

int64_t action_failover_deadline_ns(const struct engine *engine, int64_t usual_ns)
{
    const struct action_wait *wait = &engine->method.action_wait;

    if (wait->request == NULL || load_moved(engine))
        return usual_ns;
    if (load_stalled(engine))
        return MAX(usual_ns, wait->ack_ns + engine->limits.failover_ms * NS_PER_MS);
    if (primary_restarted(engine)) /* the service has acted, and the watch follows */
        return 0;
    return wait->request->ended_ns + begin_limit_ms(engine) * NS_PER_MS;
}

bool action_explain_no_failover(struct engine *engine)
{
    char limit[32];

    if (engine->method.action_wait.request == NULL || load_stalled(engine))
        return false;
    if (!primary_restarted(engine))
        journal_warn(engine->journal,
                     "no failover began within %s of the action; "
                     "--wait-for-failover sets that time",
                     units_duration_text(begin_limit_ms(engine), limit, sizeof limit));
    return true;
}

/* ---- after the writes are back ---- */

static int64_t quiet_ms(const struct engine *engine)
{
    const struct action_wait *wait = &engine->method.action_wait;

    if (load_stalled(engine))
        return 0;
    return MAX(wait->ack_ns - MAX(wait->resumed_ns, wait->ended_ns), 0) / NS_PER_MS;
}

static bool is_watching(const struct engine *engine)
{
    return engine->method.action_wait.last != NULL &&
           engine->method.action_wait.last->watch_ms > 0 && !engine_aborted(engine) &&
           load_is_running(engine) && !load_has_exited(engine);
}

bool action_watch(struct engine *engine)
{
    struct action_wait *wait = &engine->method.action_wait;
    const struct topology_action *action = wait->last;
    int64_t resumed_ns = wait->resumed_ns;
    struct error error = {0};

    if (!is_watching(engine))
        return false;
    if (wait->limit_ns == 0)
        wait->limit_ns =
            deadline_in_ms(action->watch_limit_ms > 0 ? action->watch_limit_ms
                                                      : MAX(WATCH_LIMIT_MS, 2 * action->watch_ms));
    progress_activity(engine->progress, "watching for further outages");
    while (is_watching(engine) && quiet_ms(engine) < action->watch_ms &&
           !deadline_passed(wait->limit_ns) &&
           cluster_pause(engine->cluster, POLL_MS, &error) == STATUS_OK)
        if (load_stalled(engine) || wait->resumed_ns != resumed_ns)
            return true;
    wait->cut_short = is_watching(engine) && quiet_ms(engine) < action->watch_ms;
    return false;
}

void action_watch_end(struct engine *engine)
{
    const struct action_wait *wait = &engine->method.action_wait;

    if (wait->last == NULL || engine_aborted(engine) || !load_is_running(engine))
        return;
    JOURNAL(engine->journal, action_watched, .ms = (clock_boot_ns() - wait->ended_ns) / NS_PER_MS,
            .quiet_ms = quiet_ms(engine));
    if (wait->cut_short)
        journal_warn(engine->journal,
                     "the writes had not settled at --watch-limit, so more outages may "
                     "have followed");
}
