/* SPDX-License-Identifier: MIT */
/*
 * What makes a run a game day: the dialog with the operator, the gate before its steps, and the
 * live page. One timer of the loop drives all three.
 */
#include <inttypes.h>
#include <unistd.h>

#include "orchestrator/engine/control/gate.h"
#include "orchestrator/gameday/live_page.h"

enum { TICK_MS = 50, REFRESH_MS = 1000, SUSPENDED_MS = 5000 /* the length of a lease */ };

struct exercise {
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
    struct exercise *exercise = argument;

    journal_event(exercise->engine->journal, EVENT_operator_note,
                  json_pack("{s:s, s:o*}", "text", text, "comment", comment ? json_true() : NULL));
    exercise->refresh_ns = 0;
}

static void on_decision(void *argument, enum decision decision, const char *why)
{
    struct exercise *exercise = argument;
    const struct engine *engine = exercise->engine;

    if (engine->stage >= STAGE_CLEANUP || engine->cluster == NULL || engine_aborted(engine))
        dialog_say(exercise->dialog, "No further step starts: the run is already ending.");
    else
        gate_decide(&exercise->gate, decision, why);
    exercise->refresh_ns = 0;
}

/* ---- the live page ---- */

static void journal_status(struct engine *engine)
{
    struct probe_view view = load_view(engine, NULL);
    int64_t errors = 0;

    for (size_t i = 0; i < engine->load_count; i++)
        errors += engine->loads[i].errors;
    json_t *status = json_pack("{s:f, s:I, s:I}", "rate", view.rate, "errors", (json_int_t) errors,
                               "silent_ms", (json_int_t) view.silent_ms);
    if (view.p99_us > 0) {
        json_object_set_new(status, "p50_us", json_integer(engine->loads[0].p50_us));
        json_object_set_new(status, "p99_us", json_integer(view.p99_us));
    }
    if (engine->standbys != NULL && engine->stage < STAGE_CLEANUP)
        json_object_set(status, "standbys", engine->standbys);
    journal_event(engine->journal, EVENT_load_status, status);
}

static void follow_writes(struct exercise *exercise)
{
    struct writes writes = load_writes(exercise->engine);

    if (writes.state == WRITES_UNAVAILABLE && exercise->writes != WRITES_UNAVAILABLE)
        progress_say(exercise->engine->progress, "writes are unavailable");
    if (writes.state == WRITES_AVAILABLE && exercise->writes == WRITES_UNAVAILABLE)
        progress_say(exercise->engine->progress, "writes are available again");
    if (writes.state != exercise->writes)
        exercise->refresh_ns = 0;
    exercise->writes = writes.state;
}

static void refresh_page(struct exercise *exercise)
{
    if (!deadline_passed(exercise->refresh_ns))
        return;
    exercise->refresh_ns = deadline_in_ms(REFRESH_MS);
    if (exercise->writes == WRITES_AVAILABLE || exercise->writes == WRITES_UNAVAILABLE)
        journal_status(exercise->engine);
    if (exercise->page_lost || live_page_refresh(&exercise->page))
        return;
    exercise->page_lost = true;
    dialog_say(exercise->dialog, "The live page is no longer updated: its process has exited.");
}

/* ---- the timer ---- */

/* Meanwhile leases have expired, and neither the runbook nor a stop condition has run. */
static void notice_suspension(struct exercise *exercise)
{
    struct engine *engine = exercise->engine;
    int64_t now_ns = clock_boot_ns(), away_ms = (now_ns - exercise->ticked_ns) / NS_PER_MS;
    struct error reason = {0};

    exercise->ticked_ns = now_ns;
    if (away_ms < SUSPENDED_MS || engine->stage == STAGE_UNTOUCHED || engine->stopping)
        return;
    error_set(&reason, STATUS_ABORTED, "ordeal was suspended for %" PRId64 " s", away_ms / 1000);
    error_hint(&reason, "The agents undo all faults when ordeal is silent for %d s.",
               SUSPENDED_MS / 1000);
    journal_note(engine->journal, "%s", reason.message);
    engine_abort(engine, &reason);
}

static void on_tick(void *argument)
{
    struct exercise *exercise = argument;

    notice_suspension(exercise);
    if (engine_aborted(exercise->engine) || exercise->engine->stage >= STAGE_CLEANUP)
        gate_end(&exercise->gate);
    gate_poll(&exercise->gate);
    if (!gate_is_starting(&exercise->gate))
        dialog_resume(exercise->dialog);
    dialog_poll(exercise->dialog);
    follow_writes(exercise);
    refresh_page(exercise);
}

/* ---- the course of the run ---- */

enum status exercise_new(struct engine *engine, struct error *err)
{
    struct exercise *exercise = arena_alloc(engine->arena, sizeof *exercise);
    enum status status = live_page_start(&exercise->page, engine->options->folder, err);

    if (status != STATUS_OK)
        return error_context(err, "could not start the live page");
    exercise->engine = engine;
    exercise->dialog =
        dialog_new(STDIN_FILENO, stderr, (struct dialog_events){on_note, on_decision, exercise});
    exercise->gate = (struct gate){.engine = engine, .dialog = exercise->dialog};
    engine->exercise = exercise;
    return STATUS_OK;
}

void exercise_connected(struct exercise *exercise)
{
    exercise->ticked_ns = clock_boot_ns();
    loop_every(cluster_loop(exercise->engine->cluster), TICK_MS, on_tick, exercise);
}

void exercise_ask(struct exercise *exercise)
{
    gate_begin(&exercise->gate);
}

bool exercise_may_start(const struct engine *engine)
{
    return engine->exercise->gate.state == GATE_DECIDED;
}

void exercise_start(struct exercise *exercise)
{
    gate_release(&exercise->gate);
}

/* The run has ended and holds no node, so this wait costs nothing. */
void exercise_close(struct exercise *exercise)
{
    const struct engine *engine = exercise->engine;

    gate_end(&exercise->gate);
    dialog_resume(exercise->dialog);
    dialog_poll(exercise->dialog);
    exercise->writes = WRITES_NO_WORKLOAD;
    if (engine->method_ns != 0 && engine->clean && engine->signals == 0)
        dialog_ask_closing_notes(exercise->dialog);
    while (!dialog_is_done(exercise->dialog) && !engine_take_signal(TICK_MS)) {
        dialog_poll(exercise->dialog);
        refresh_page(exercise);
    }
    live_page_stop(&exercise->page);
}

void exercise_free(struct exercise *exercise)
{
    if (exercise == NULL)
        return;
    live_page_stop(&exercise->page);
    dialog_free(exercise->dialog);
}
