/* SPDX-License-Identifier: MIT */
/*
 * What makes a run a game day: the dialog with the operator, the gate before its steps, and the
 * live page. One timer of the loop drives all three.
 */
#include <inttypes.h>
#include <unistd.h>

#include "orchestrator/engine/gameday/gameday.h"
#include "orchestrator/engine/gameday/gate.h"
#include "orchestrator/gameday/live_page.h"

enum { TICK_MS = 50, REFRESH_MS = 1000, SUSPENDED_MS = 5000 /* the length of a lease */ };

struct gameday_run {
    struct engine *engine;
    struct dialog *dialog;
    struct gate gate;
    struct live_page page;
    bool page_lost;
    enum writes_state writes;
    int64_t ticked_ns, refresh_ns;
};

/* ---- the operator ---- */

static void on_note(void *argument, const char *text, bool comment)
{
    struct gameday_run *gameday = argument;

    JOURNAL(gameday->engine->journal, operator_note, .text = text, .comment = comment);
    gameday->refresh_ns = 0;
}

static void on_decision(void *argument, enum decision decision, const char *why)
{
    struct gameday_run *gameday = argument;
    const struct engine *engine = gameday->engine;

    if (engine->stage >= STAGE_CLEANUP || engine->cluster == NULL || engine_aborted(engine))
        dialog_say(gameday->dialog, "No further step starts: the run is already ending.");
    else
        gate_decide(&gameday->gate, decision, why);
    gameday->refresh_ns = 0;
}

/* ---- the live page ---- */

static void follow_writes(struct gameday_run *gameday)
{
    struct writes writes = load_writes(gameday->engine);

    if (writes.state == WRITES_UNAVAILABLE && gameday->writes != WRITES_UNAVAILABLE)
        progress_say(gameday->engine->progress, "writes are unavailable");
    if (writes.state == WRITES_AVAILABLE && gameday->writes == WRITES_UNAVAILABLE)
        progress_say(gameday->engine->progress, "writes are available again");
    if (writes.state != gameday->writes)
        gameday->refresh_ns = 0;
    gameday->writes = writes.state;
}

static void refresh_page(struct gameday_run *gameday)
{
    if (!deadline_passed(gameday->refresh_ns))
        return;
    gameday->refresh_ns = deadline_in_ms(REFRESH_MS);
    if (gameday->writes == WRITES_AVAILABLE || gameday->writes == WRITES_UNAVAILABLE)
        load_journal_status(gameday->engine);
    if (gameday->page_lost || live_page_refresh(&gameday->page))
        return;
    gameday->page_lost = true;
    dialog_say(gameday->dialog, "The live page is no longer updated: its process has exited.");
}

/* ---- the timer ---- */

/* Meanwhile leases have expired, and neither the runbook nor a stop condition has run. */
static void notice_suspension(struct gameday_run *gameday)
{
    struct engine *engine = gameday->engine;
    int64_t now_ns = clock_boot_ns(), away_ms = (now_ns - gameday->ticked_ns) / NS_PER_MS;
    struct error reason = {0};

    gameday->ticked_ns = now_ns;
    if (away_ms < SUSPENDED_MS || engine->stage == STAGE_UNTOUCHED || load_is_stopping(engine))
        return;
    error_set(&reason, STATUS_ABORTED, "ordeal was suspended for %" PRId64 " s", away_ms / 1000);
    error_hint(&reason, "The agents undo all faults when ordeal is silent for %d s.",
               SUSPENDED_MS / 1000);
    journal_note(engine->journal, "%s", reason.message);
    engine_abort(engine, &reason);
}

static void on_tick(void *argument)
{
    struct gameday_run *gameday = argument;

    notice_suspension(gameday);
    if (engine_aborted(gameday->engine) || gameday->engine->stage >= STAGE_CLEANUP)
        gate_end(&gameday->gate);
    gate_poll(&gameday->gate);
    if (!gate_is_starting(&gameday->gate))
        dialog_resume(gameday->dialog);
    dialog_poll(gameday->dialog);
    follow_writes(gameday);
    refresh_page(gameday);
}

/* ---- the course of the run ---- */

enum status gameday_new(struct engine *engine, struct error *err)
{
    struct gameday_run *gameday = arena_alloc(engine->arena, sizeof *gameday);
    enum status status = live_page_start(&gameday->page, engine->options->folder, err);

    if (status != STATUS_OK)
        return error_context(err, "could not start the live page");
    gameday->engine = engine;
    gameday->dialog =
        dialog_new(STDIN_FILENO, stderr, (struct dialog_events){on_note, on_decision, gameday});
    gameday->gate = (struct gate){.engine = engine, .dialog = gameday->dialog};
    engine->gameday = gameday;
    return STATUS_OK;
}

void gameday_connected(struct gameday_run *gameday)
{
    gameday->ticked_ns = clock_boot_ns();
    loop_every(cluster_loop(gameday->engine->cluster), TICK_MS, on_tick, gameday);
}

void gameday_ask(struct gameday_run *gameday)
{
    gate_begin(&gameday->gate);
}

bool gameday_may_start(const struct engine *engine)
{
    return engine->gameday->gate.state == GATE_DECIDED;
}

void gameday_start(struct gameday_run *gameday)
{
    gate_release(&gameday->gate);
}

/* The run has ended and holds no node, so this wait costs nothing. */
void gameday_close(struct gameday_run *gameday)
{
    const struct engine *engine = gameday->engine;

    gate_end(&gameday->gate);
    dialog_resume(gameday->dialog);
    dialog_poll(gameday->dialog);
    gameday->writes = WRITES_NO_WORKLOAD;
    if (engine->method.started_ns != 0 && engine_is_clean(engine) && engine->signals == 0)
        dialog_ask_closing_notes(gameday->dialog);
    while (!dialog_is_done(gameday->dialog) && !engine_take_signal(TICK_MS)) {
        dialog_poll(gameday->dialog);
        refresh_page(gameday);
    }
    live_page_stop(&gameday->page);
}

void gameday_free(struct gameday_run *gameday)
{
    if (gameday == NULL)
        return;
    live_page_stop(&gameday->page);
    dialog_free(gameday->dialog);
}
