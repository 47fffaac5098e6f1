/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/engine.h"

#include <assert.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "lib/os/program_output.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/conditions.h"
#include "orchestrator/engine/gameday/gameday.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/record/topology_json.h"
#include "orchestrator/reports/junit.h"

enum { CONNECT_MS = 15000, RESUME_MS = 3000 };
/* Allowed for what no plan gives a length: preflight, failover, recovery and checks. */
enum { UNPLANNED_MS = 10000 };

/* ---- small things ---- */

void engine_phase(struct engine *engine, enum run_phase phase)
{
    assert(phase > engine->phase);
    engine->phase = phase;
    JOURNAL(engine->journal, phase, .phase = phase);
}

void engine_routine_note(struct engine *engine, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    progress_next_is(engine->progress, EVENT_DETAIL);
    journal_note(engine->journal, "%s", text);
}

/* About 10 MiB/s, so that only work that hangs reaches it. An agent gives a job at most a week. */
int64_t engine_data_limit_ms(const struct engine *engine, int64_t base_ms)
{
    enum { MS_PER_GIB = 100000, LONGEST_MS = 6 * 24 * 3600 * 1000 };
    int64_t limit_ms = base_ms + engine->preflight.data_mib / 1024 * MS_PER_GIB;

    return limit_ms < LONGEST_MS ? limit_ms : LONGEST_MS;
}

struct job_limits engine_job_limits(const struct engine *engine, int64_t stall_ms,
                                    int64_t user_limit_ms)
{
    enum { ANSWER_MS = 5000 };
    int64_t limit_ms = user_limit_ms > 0 ? user_limit_ms : engine_data_limit_ms(engine, stall_ms);

    return (struct job_limits){.timeout_ms = KNOWN(limit_ms),
                               .stall_ms = {stall_ms, user_limit_ms == 0},
                               .call_ms = limit_ms + ANSWER_MS};
}

void engine_fail(struct engine *engine, const struct error *reason)
{
    if (engine->method.failed.code == STATUS_OK)
        engine->method.failed = *reason;
}

/* Journals the roles of all members, or those that changed since the last event. */
void engine_journal_members(struct engine *engine, const struct ha_state *state, bool all)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        json_t *event = survey_member_json(member);
        OWNED_JSON json_t *shape = json_copy(event);

        json_object_del(shape, "lsn"); /* these move all the time */
        json_object_del(shape, "reached");
        if (all ||
            !json_equal(shape,
                        values_in((struct values){engine->members}, member->node->name).json)) {
            json_object_set(engine->members, member->node->name, shape);
            journal_event(engine->journal, EVENT_member, event);
        } else {
            json_decref(event);
        }
    }
}

enum status engine_members(struct engine *engine, struct arena *arena, struct ha_state *ret_state,
                           struct error *err)
{
    TRY(ha_await(&engine->ha, arena, ret_state, err));
    engine_journal_members(engine, ret_state, true);
    return STATUS_OK;
}

/* ---- events of the cluster ---- */

/* An emergency stop. The node has undone its faults, and repeats this notification. */
static void on_halted(struct engine *engine, const struct topology_node *node, const json_t *halted)
{
    struct error reason = {0};

    if (engine->stage == STAGE_UNTOUCHED || values_has((struct values){engine->halted}, node->name))
        return; /* the preflight asks by itself */
    json_object_set_new(engine->halted, node->name, json_true());
    owners_halt_reason(node->name, halted, &reason);
    json_t *event = JSON_OF(event_node_halted, .node = node->name, .text = reason.message);
    json_object_update_missing(event, (json_t *) (uintptr_t) halted);
    journal_event(engine->journal, EVENT_node_halted, event);
    engine_abort(engine, &reason);
}

static void on_notification(void *argument, const struct topology_node *node, const char *method,
                            const json_t *params)
{
    struct engine *engine = argument;
    const char *output = values_text((struct values){params}, "output");

    if (strcmp(method, "fault.undone") == 0)
        injections_notified(engine, node, REPLY_OF(engine->arena, fault_undone, params));
    else if (strcmp(method, "node.halted") == 0)
        on_halted(engine, node, params);
    else if (strcmp(method, "job.done") == 0)
        logs_keep_output(engine, node->name, output != NULL ? output : "");
    else if (strcmp(method, "job.progress") == 0)
        progress_work(engine->progress, node->name, values_text((struct values){params}, "text"));
    EACH_PART_WITH (part, engine, notified)
        part->notified(engine, node, method, params);
}

/* Whatever its caller makes of the error, the run's evidence is incomplete. */
static void on_invalid_reply(void *argument, const struct error *reason)
{
    engine_abort(argument, reason);
}

static void on_connection(void *argument, const struct topology_node *node, bool connected,
                          const struct error *reason)
{
    struct engine *engine = argument;

    if (connected) {
        engine_routine_note(engine, "connected to %s", node->name);
        EACH_PART_WITH (part, engine, connected)
            part->connected(engine, node);
        injections_connected(engine, node);
    } else {
        journal_note(engine->journal, "lost the connection to %s: %s", node->name, reason->message);
    }
}

static void on_clock(void *argument, const struct topology_node *node, int64_t offset_ns,
                     int64_t error_ns)
{
    struct engine *engine = argument;

    if (engine->resumed)
        return; /* after a reboot of this host, new offsets would not fit the earlier events */
    JOURNAL(engine->journal, clock, .node = node->name, .offset_ns = offset_ns,
            .error_ns = error_ns,
            .wall_ahead_ms = KNOWN(cluster_wall_ahead_ms(engine->cluster, node->name)));
}

static void on_ha_event(void *argument, const char *event, const char *node, json_t *details)
{
    struct engine *engine = argument;
    bool text_only = event_kind_of(event) == EVENT_note || event_kind_of(event) == EVENT_warning;
    json_t *members = text_only ? json_object() : json_pack("{s:s?}", "node", node);

    if (details != NULL) {
        json_object_update_missing(members, details);
        json_decref(details);
    }
    if (event_kind_of(event) == EVENT_ha_rejoin)
        member_errors_note_rejoin(engine, node, values_text((struct values){members}, "how"));
    journal_event(engine->journal, event_kind_of(event), members);
    steps_ha_event(engine, event_kind_of(event));
}

static int64_t on_last_ack(void *argument)
{
    return load_last_ack_ns(argument);
}

static void on_member_progress(void *argument, const char *node, const char *text)
{
    progress_work(((struct engine *) argument)->progress, node, text);
}

static void on_progress_tick(void *argument)
{
    struct engine *engine = argument;
    struct writes writes = load_writes(engine);

    progress_tick(engine->progress, clock_boot_ns(), &writes);
}

/* The first reason stands. */
void engine_outcome(struct engine *engine, enum run_outcome outcome, const struct error *reason)
{
    assert(outcome == OUTCOME_REFUSED || outcome == OUTCOME_ABORTED);
    if (engine_aborted(engine))
        return;
    engine->outcome = outcome;
    engine->reason = *reason;
    hint_add_topology(&engine->reason, engine->topology->file);
}

void engine_abort(struct engine *engine, const struct error *reason)
{
    engine_outcome(engine, OUTCOME_ABORTED, reason);
    cluster_abort(engine->cluster, reason);
}

bool engine_aborted(const struct engine *engine)
{
    return engine->outcome != OUTCOME_COMPLETED;
}

bool engine_hurried(const struct engine *engine)
{
    return engine->signals > 1;
}

bool engine_completed(const struct engine *engine)
{
    return engine->outcome == OUTCOME_COMPLETED;
}

void engine_allow_interrupt(struct engine *engine, bool yes)
{
    assert(engine->stage == (yes ? STAGE_CLEANUP : STAGE_OPTIONAL_CLEANUP));
    engine->stage = yes ? STAGE_OPTIONAL_CLEANUP : STAGE_CLEANUP;
    if (yes && engine_hurried(engine))
        cluster_unshield(engine->cluster);
    else if (!yes)
        cluster_shield(engine->cluster);
}

static void abort_parts(struct engine *engine)
{
    EACH_PART_WITH (part, engine, abort)
        part->abort(engine);
}

static const char *signal_words(const struct engine *engine)
{
    if (engine_hurried(engine))
        return "exiting as soon as all faults are undone";
    return engine->stage >= STAGE_CLEANUP ? "cleanup is already in progress"
                                          : "undoing active faults";
}

/* The first ends the run in order; the second gives up all that undoes nothing. */
static void on_signal(void *argument, int signal)
{
    struct engine *engine = argument;
    struct error reason = {0};

    engine->signals++;
    if (engine->options->watching && engine->signals == 1 && engine->stage != STAGE_UNTOUCHED) {
        progress_say(engine->progress, "ending the measurement; a second signal aborts");
        return;
    }
    engine->injector.hurried = engine_hurried(engine);
    error_set(&reason, STATUS_ABORTED, "interrupted by %s",
              signal == SIGINT    ? "SIGINT"
              : signal == SIGTERM ? "SIGTERM"
                                  : "SIGHUP");
    JOURNAL(engine->journal, run_interrupted, .died = false);
    journal_note(engine->journal, "%s; %s", reason.message, signal_words(engine));
    engine_outcome(engine, OUTCOME_ABORTED, &reason);
    if (engine->stage != STAGE_UNTOUCHED)
        abort_parts(engine);
    cluster_abort(engine->cluster, &reason);
    if (engine_hurried(engine) && engine->stage == STAGE_OPTIONAL_CLEANUP)
        cluster_unshield(engine->cluster);
}

/* ---- beginning ---- */

/* "20261130-141233-primary-kill-1a2b3c": sortable, readable and unique. */
static void name_run(struct engine *engine)
{
    unsigned char noise[6];
    char wall[WALL_TEXT_SIZE];

    if (getrandom(noise, sizeof noise, 0) != (ssize_t) sizeof noise)
        abort(); /* the kernel has always enough for six bytes */
    clock_wall_text(clock_wall_ns(), wall);
    for (size_t i = 0; i < sizeof noise; i++)
        snprintf(engine->prefix + 2 * i, 3, "%02x", noise[i]);
    snprintf(engine->run, sizeof engine->run, "%.4s%.2s%.2s-%.2s%.2s%.2s-%.40s-%.6s", wall,
             wall + 5, wall + 8, wall + 11, wall + 14, wall + 17, engine->scenario->name,
             engine->prefix);
}

static void journal_start(struct engine *engine)
{
    const struct engine_options *options = engine->options;
    char wall[WALL_TEXT_SIZE];

    clock_wall_text(clock_wall_ns(), wall);
    json_t *start =
        JSON_OF(event_run_start, .version = 1, .ordeal = ordeal_version, .run = engine->run,
                .seed = (int64_t) options->seed, .wall = wall, .strict = options->strict,
                .delay_ms = options->delay_ms, .production = options->production,
                .settings = options->settings, .gameday = options->gameday,
                .certifying = options->certifying,
                .skippable = options->scenario->optional || options->certifying,
                .default_checks = engine->scenario->default_checks, .prefix = engine->prefix);
    schema_with(start, "scenario", scenario_json(engine->scenario));
    schema_with(start, "topology", topology_json(engine->topology, engine->ha.driver));
    schema_with(start, "replays", json_deep_copy(options->replays));
    journal_event(engine->journal, EVENT_run_start, start);
}

struct engine *engine_new(const struct engine_options *options)
{
    struct arena *arena = arena_new();
    struct engine *engine = arena_alloc(arena, sizeof *engine);

    engine->arena = arena;
    engine->options = options;
    engine->topology = options->topology;
    engine->scenario = scenario_resolve(arena, options->scenario, options->topology, NULL);
    engine->limits = limits_of(options->topology, NULL);
    engine->method.random = options->seed;
    engine->members = json_object();
    engine->halted = json_object();
    engine->outcome = OUTCOME_COMPLETED;
    engine->progress =
        progress_new(stderr, &(struct progress_options){.scenario = engine->scenario->name,
                                                        .directory = options->folder,
                                                        .position = options->position,
                                                        .count = options->count,
                                                        .verbose = options->verbose,
                                                        .interactive = options->gameday});
    engine->ha = (struct ha){.driver = ha_of(engine->topology, engine->scenario->manager_must),
                             .topology = engine->topology,
                             .event = on_ha_event,
                             .argument = engine,
                             .last_ack = on_last_ack,
                             .progress = on_member_progress,
                             .damage_found = options->damage != NULL};
    name_run(engine);
    engine->recovery = recovery_new(arena, options->topology->node_count);
    run_parts_new(engine);
    load_new(engine);
    return engine;
}

void engine_free(struct engine *engine)
{
    program_output_keeper((struct program_keeper){0});
    gameday_free(engine->gameday);
    json_decref(engine->members);
    json_decref(engine->halted);
    journal_close(engine->journal);
    progress_free(engine->progress);
    arena_free(engine->arena);
}

enum status engine_connect(struct engine *engine, struct error *err)
{
    struct cluster_options options = {.run = engine->run,
                                      .production = engine->options->production,
                                      .events = {.notification = on_notification,
                                                 .connection = on_connection,
                                                 .clock = on_clock,
                                                 .heartbeat = injections_heartbeat,
                                                 .invalid_reply = on_invalid_reply},
                                      .argument = engine};
    /* a node that the dead run took away is waited for once it was told to come back */
    int64_t patience_ms =
        engine->resumed && engine->stage != STAGE_UNTOUCHED ? RESUME_MS : CONNECT_MS;
    enum status status = cluster_new(engine->topology, &options, &engine->cluster, err);

    logs_keep_own_output(engine);
    if (status != STATUS_OK)
        return status;
    loop_on_signal(cluster_loop(engine->cluster), SIGINT, on_signal, engine);
    loop_on_signal(cluster_loop(engine->cluster), SIGTERM, on_signal, engine);
    loop_on_signal(cluster_loop(engine->cluster), SIGHUP, on_signal, engine);
    if (progress_is_live(engine->progress))
        loop_every(cluster_loop(engine->cluster), PROGRESS_TICK_MS, on_progress_tick, engine);
    if (engine->gameday != NULL)
        gameday_connected(engine->gameday);
    engine->ha.cluster = engine->cluster;
    return cluster_wait_connected(engine->cluster, NULL, deadline_in_ms(patience_ms), err);
}

/* ---- the run ---- */

static bool clocks_known(void *argument)
{
    struct engine *engine = argument;
    int64_t offset_ns, error_ns;

    for (size_t i = 0; i < engine->topology->node_count; i++)
        if (cluster_clock(engine->cluster, engine->topology->nodes[i].name, &offset_ns, &error_ns,
                          NULL) != STATUS_OK)
            return false;
    return true;
}

int64_t engine_expected_ms(const struct scenario *scenario)
{
    return scenario->baseline_ms + method_planned_ms(scenario) + recovery_load_ms(scenario) +
           UNPLANNED_MS;
}

static void expect_duration(struct engine *engine)
{
    int64_t watch_ms = 0;

    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];

        if (step->action != NULL && step->lack == NULL)
            watch_ms = topology_action(engine->topology, step->action)->watch_ms;
    }
    progress_expect(engine->progress,
                    engine->options->delay_ms + engine_expected_ms(engine->scenario) + watch_ms);
}

enum status engine_preflight(struct engine *engine, struct error *err)
{
    assert(engine->stage == STAGE_UNTOUCHED && engine->journal != NULL);
    journal_start(engine);
    expect_duration(engine);
    engine_phase(engine, PHASE_PREFLIGHT);
    actions_warn_of_owed(engine);
    TRY(fit_topology(engine, err));
    /* a dry run may have the connections of an earlier one */
    enum status status =
        engine->cluster == NULL
            ? engine_connect(engine, err)
            : cluster_wait_connected(engine->cluster, NULL, deadline_in_ms(CONNECT_MS), err);
    if (status != STATUS_OK) {
        preflight_refuse(engine, "connect", NULL, err->hint, "%s", err->message);
        return status;
    }
    TRY(cluster_wait(engine->cluster, clocks_known, engine, deadline_in_ms(CONNECT_MS), err));
    TRY(preflight_run(engine, err));
    TRY(fit_settings(engine, err));
    return stop_queries_check(engine, err);
}

/* Before anything is changed. Every failure here is a refusal, not an abort. */
static enum status begin(struct engine *engine, struct error *err)
{
    TRY(engine_preflight(engine, err));
    EACH_PART_WITH (part, engine, confirm)
        TRY(part->confirm(engine, err));
    return STATUS_OK;
}

static enum status work(struct engine *engine, struct error *err)
{
    assert(engine->stage == STAGE_WORKING && engine->preflight.refusals == 0);
    expect_duration(engine); /* again: the preflight has resolved the named durations */
    engine_phase(engine, PHASE_PREPARE);
    EACH_PART_WITH (part, engine, begin)
        TRY(part->begin(engine, err));
    TRY(load_baseline(engine, err));
    TRY(user_loads_working(engine, err));
    return method_run(engine, err);
}

static void conduct(struct engine *engine)
{
    struct error error = {0};
    enum status status = begin(engine, &error);

    if (status != STATUS_OK) {
        engine_outcome(engine, status == STATUS_ABORTED ? OUTCOME_ABORTED : OUTCOME_REFUSED,
                       &error);
    } else {
        engine->stage = STAGE_WORKING;
        stop_queries_begin(engine);
        if (work(engine, &error) != STATUS_OK) {
            engine_outcome(engine, OUTCOME_ABORTED, &error);
            abort_parts(engine);
        }
        stop_queries_end(engine);
        engine_wind_up(engine);
    }
    engine_close(engine);
    if (engine->gameday != NULL)
        gameday_close(engine->gameday);
}

/* ---- signals outside the loop ---- */

static sigset_t ending_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGHUP);
    return set;
}

bool engine_take_signal(int64_t timeout_ms)
{
    const sigset_t set = ending_signals();
    const struct timespec timeout = {timeout_ms / 1000, timeout_ms % 1000 * NS_PER_MS};

    return sigtimedwait(&set, NULL, &timeout) > 0;
}

void engine_block_signals(void)
{
    const sigset_t set = ending_signals();

    sigprocmask(SIG_BLOCK, &set, NULL);
}

bool engine_take_signals(void)
{
    bool any = false;

    while (engine_take_signal(0))
        any = true;
    return any;
}

/* Every fault step that it has was skipped: nothing was sent, nothing failed. */
static bool all_skipped(const struct engine *engine)
{
    EACH_INJECTION (injection, engine)
        if (injection->state != INJECTION_SKIPPED)
            return false;
    return engine->method.skipped && !engine->method.refused && engine->method.switchovers == 0 &&
           engine->method.actions == NULL && engine_completed(engine);
}

/*
 * It ended so only for lack of a power driver, or of a step that a node supports.
 * A verdict that says more than "could not be done" stands: fail, aborted, not recovered.
 */
bool engine_unsupported(const struct engine *engine, int exit_code)
{
    if (exit_code == EXIT_REFUSED)
        return engine->preflight.refused_lack ||
               (engine->scenario->where_possible && engine->preflight.refusals > 0 &&
                engine->preflight.refusals == engine->preflight.refusals_of_scenario);
    return exit_code == EXIT_INCONCLUSIVE && all_skipped(engine);
}

static enum status run_blocked(const struct engine_options *options,
                               struct engine_result *ret_result, struct error *err)
{
    junit_write_unfinished(options->folder, options->scenario->name, "the run did not finish");
    struct engine *engine = engine_new(options);
    enum status status = options->gameday ? gameday_new(engine, err) : STATUS_OK;

    if (status == STATUS_OK)
        status =
            journal_open(options->folder, progress_event, engine->progress, &engine->journal, err);
    if (status != STATUS_OK) {
        engine_free(engine);
        return status;
    }
    conduct(engine);
    journal_close(engine->journal);
    engine->journal = NULL;
    int exit_code = engine_report(engine);
    *ret_result = (struct engine_result){.exit_code = exit_code,
                                         .interrupted = engine->signals > 0,
                                         .unsupported = engine_unsupported(engine, exit_code),
                                         .too_risky = engine->preflight.too_risky};
    engine_free(engine);
    return STATUS_OK;
}

/* Signals are deferred before the first event and after the last, so that each one is reported. */
enum status engine_run(const struct engine_options *options, struct engine_result *ret_result,
                       struct error *err)
{
    const sigset_t set = ending_signals();
    sigset_t before;

    sigprocmask(SIG_BLOCK, &set, &before);
    enum status status = run_blocked(options, ret_result, err);
    /* after a signal the report is finished all the same: everything is undone by then */
    if (engine_take_signals() && status == STATUS_OK)
        ret_result->interrupted = true;
    sigprocmask(SIG_SETMASK, &before, NULL);
    return status;
}
