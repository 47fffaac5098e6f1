/* SPDX-License-Identifier: MIT */
/*
 * A pause with `wait-for`. It ends when its probe holds, at its time limit, or by the guard. The
 * next fault takes a while, and a checkpoint that ends meanwhile turns the worst moment into the
 * best. So the WAL to replay is projected a little ahead, and followed until that fault is there.
 *
 * That wait begins with a checkpoint, so that the load fills the very next checkpoint cycle.
 */
#include <math.h>
#include <sys/param.h>

#include "orchestrator/engine/parts/stated_load.h"

enum { LEAD_S = 3, LEAD_PERCENT_MAX = 25, REPLAY_DELAY_MIN_MS = 1000 };

struct wait {
    double value;           /* NAN: unknown */
    struct backlog backlog; /* when that was measured */
    const char *ended_by;   /* NULL while it waits */
    bool checkpointing, overtaken, journaled;
};

static double replay_delay_s(const struct engine *engine)
{
    int64_t ms = engine->topology->load.replay_delay_ms;

    if (ms == 0)
        ms = MAX(REPLAY_DELAY_MIN_MS,
                 MIN(stated_load_of(engine)->standby_delay_ms, REPLAY_DELAY_MAX_MS));
    return (double) ms / 1000;
}

static double held_s(const struct backlog *backlog)
{
    return (double) (backlog->at_ns - backlog->replayed_ns) / NS_PER_SECOND;
}

static bool holds(const struct step_run *run, const struct ha_state *state, int lead_s,
                  double *ret_value)
{
    struct probe_view view = load_view(run->engine, state);

    if (run->step->wait.probe->backlog != 0) {
        const struct backlog *backlog = &stated_load_of(run->engine)->backlog;
        double percent = backlog_worst_bytes(backlog) / 100;

        view.redo_percent = backlog_redo_bytes(backlog) / percent +
                            MIN(lead_s * backlog->recent_rate / percent, LEAD_PERCENT_MAX);
        view.replay_percent = 100 * held_s(backlog) / replay_delay_s(run->engine);
    }
    return probe_holds(&run->step->wait, &view, ret_value);
}

static void measure(struct step_run *run, const struct ha_state *state)
{
    holds(run, state, 0, &run->wait->value);
    if (stated_load_is_measured(run->engine))
        run->wait->backlog = stated_load_of(run->engine)->backlog;
}

/* ---- the outcome ---- */

static const char *value_text(const struct step_run *run)
{
    struct arena *arena = run->engine->arena;
    const struct probe *probe = run->step->wait.probe;
    const struct backlog *backlog = &run->wait->backlog;
    double value = run->wait->value;

    if (isnan(value))
        return arena_printf(arena, "%s is unknown", probe->name);
    if (probe->backlog == BACKLOG_REDO)
        return arena_printf(arena, "%.0f MiB of WAL to replay, %.0f%% of the worst case (%.0f MiB)",
                            backlog_redo_bytes(backlog) / 0x1p20, value,
                            backlog_worst_bytes(backlog) / 0x1p20);
    if (probe->backlog == BACKLOG_REPLAY)
        return arena_printf(arena, "replay %.0f s behind, %.0f%% of the worst case (%.0f s)",
                            held_s(backlog), value, replay_delay_s(run->engine));
    return arena_printf(arena, "%s is %.10g %s", probe->name, value, probe->unit);
}

/* A backlog that falls short is still a test, with a warning. Any other condition must be met. */
static void journal_wait(struct step_run *run)
{
    struct wait *wait = run->wait;
    bool met = wait->ended_by[0] == '\0';
    bool usable = met || (run->step->wait.probe->backlog != 0 && wait->value > 0);

    wait->journaled = true;
    JOURNAL(run->engine->journal, step_waited, .step = run->step->name,
            .probe = run->step->wait.probe->name, .value = {wait->value, !isnan(wait->value)},
            .met = met, .ok = usable && !wait->overtaken,
            .text = arena_printf(run->engine->arena, "%s%s%s", value_text(run), wait->ended_by,
                                 wait->overtaken ? "; a checkpoint ended before the fault" : ""));
}

static void end_wait(struct step_run *run, const char *by)
{
    loop_remove(cluster_loop(run->engine->cluster), run->timer);
    run->wait->ended_by = by;
    if (run->step->wait.probe->backlog != 0) {
        stated_load_evaluate(run->engine);
        stated_load_of(run->engine)->judged = &run[1]; /* the fault that it has waited for */
    }
    if (run->step->wait.probe->backlog != BACKLOG_REDO)
        journal_wait(run);
    step_ended(run);
}

static void follow_redo(struct step_run *run)
{
    const struct backlog *now = &stated_load_of(run->engine)->backlog,
                         *before = &run->wait->backlog;

    if (run->index + 1 == run->engine->scenario->step_count || run[1].effective_ns != 0 ||
        run[1].state == STEP_ENDED || now->restarts != before->restarts) {
        journal_wait(run);
        return;
    }
    run->wait->overtaken |= now->last.redo_lsn != before->last.redo_lsn;
    measure(run, NULL);
}

/* ---- waiting ---- */

static void on_limit(void *argument)
{
    end_wait(argument, "; the time limit ended the wait");
}

static void on_checkpoint(void *argument, enum status status, const json_t *,
                          const struct error *error)
{
    struct step_run *run = argument;

    run->wait->checkpointing = false;
    if (status == STATUS_OK || run->state != STEP_RUNNING)
        return;
    stated_load_of(run->engine)->backlog.from_lsn = 0;
    journal_warn(run->engine->journal, "step %s could not begin with a checkpoint: %s",
                 run->step->name, error->message);
}

static void request_checkpoint(struct step_run *run)
{
    struct stated_load *load = stated_load_of(run->engine);

    if (load->primary == NULL)
        return;
    load->backlog.from_lsn = load->backlog.last.lsn;
    load->backlog.peak_bytes = 0;
    run->wait->checkpointing = true;
    cluster_post(run->engine->cluster, load->primary,
                 REQUEST_OF(postgres_checkpoint, .run = run->engine->run), run->step->pause_ms,
                 on_checkpoint, run);
}

static bool awaits_checkpoint(const struct step_run *run)
{
    const struct wait *wait = run->wait;

    return run->step->wait.probe->backlog == BACKLOG_REDO &&
           (wait->checkpointing || wait->backlog.last.redo_lsn < wait->backlog.from_lsn);
}

void wait_begin(struct step_run *run)
{
    run->wait = arena_alloc(run->engine->arena, sizeof *run->wait);
    measure(run, NULL);
    run->timer = loop_at(cluster_loop(run->engine->cluster), deadline_in_ms(run->step->pause_ms),
                         on_limit, run);
    if (run->step->wait.probe->backlog == BACKLOG_REDO)
        request_checkpoint(run);
}

static void poll_wait(struct step_run *run, const struct ha_state *state)
{
    double ahead;

    measure(run, state);
    if (!awaits_checkpoint(run) && holds(run, state, LEAD_S, &ahead))
        end_wait(run, "");
    else if (run->step->wait.probe->backlog != 0 && stated_load_of(run->engine)->guard != NULL)
        end_wait(run, "; the guard ended the wait");
}

void waits_poll(struct engine *engine, const struct ha_state *state)
{
    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++) {
        struct step_run *run = &engine->method.steps[i];

        if (run->wait == NULL || run->wait->journaled)
            continue;
        if (run->wait->ended_by != NULL)
            follow_redo(run);
        else if (run->state == STEP_RUNNING &&
                 (state != NULL || !run->step->wait.probe->needs_state))
            poll_wait(run, state);
    }
}
