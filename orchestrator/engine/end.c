/* SPDX-License-Identifier: MIT */
/*
 * The end of a run: everything put back, the last event, the report. The same for a run that went
 * its way and for one whose orchestrator died (resume.c).
 */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/reports/report.h"

enum { CLOSE_MS = 5000 };

/* ---- the causes of exit code 5 ---- */

void engine_unclean(struct engine *engine, const char *node, const char *reason)
{
    struct arena *arena = engine->arena;

    LIST_ADD(arena, engine->unclean, .node = node == NULL ? NULL : arena_strdup(arena, node),
             .text = arena_strdup(arena, reason));
}

void engine_note_unclean(struct engine *engine, const char *node, const char *format, ...)
{
    char reason[1024];
    va_list args;

    va_start(args, format);
    utf8_format(reason, sizeof reason, format, args);
    va_end(args);
    journal_note(engine->journal, "%s", reason);
    engine_unclean(engine, node, reason);
}

bool engine_is_clean(const struct engine *engine)
{
    return engine->unclean.count == 0;
}

/* ---- putting back ---- */

/* The exit code of an abort promises a healthy cluster, so a failed recovery overrules it. */
static void recover(struct engine *engine)
{
    struct error error = {0};

    if (recovery_run(engine, &error) == STATUS_OK)
        return;
    const char *text =
        arena_printf(engine->arena, "the cluster did not recover: %s", error.message);
    journal_note(engine->journal, "%s", text);
    if (engine->outcome == OUTCOME_ABORTED)
        engine_unclean(engine, NULL, text);
}

/* A request fails at once while a broken connection is being made again. */
static void await_agents(struct engine *engine)
{
    struct error error = {0};

    if (!engine_hurried(engine) &&
        cluster_wait_connected(engine->cluster, NULL, deadline_in_ms(STATE_MS), &error) !=
            STATUS_OK)
        engine_routine_note(engine, "%s", error.message);
}

static void collect_evidence(struct engine *engine)
{
    assert(!load_is_running(engine));
    engine_phase(engine, PHASE_CHECKS);
    engine_allow_interrupt(engine, true);
    if (!engine_hurried(engine)) {
        run_part_collect(engine, &part_workload);
        run_part_collect(engine, &part_members);
        run_part_collect(engine, &part_url);
        run_part_collect(engine, &part_archive);
        run_part_collect(engine, &part_samples);
    }
    engine_allow_interrupt(engine, false);
    run_part_collect(engine, &part_integrity); /* its jobs must end before the tables are dropped */
}

/* From here on nothing stops before every node is as it was. */
void engine_wind_up(struct engine *engine)
{
    struct error error = {0};

    engine->stage = STAGE_CLEANUP;
    cluster_shield(engine->cluster);
    recover(engine);
    run_part_end(engine, &part_manager);
    run_part_end(engine, &part_samples);
    await_agents(engine);
    run_part_end(engine, &part_archive);
    collect_evidence(engine);
    await_agents(engine);
    run_part_end(engine, &part_tables);
    run_part_end(engine, &part_url);
    run_part_end(engine, &part_leftovers);
    run_parts_check_ended(engine);
    engine_allow_interrupt(engine, true);
    /* on a full disk the room that the journal has freed is for its last event */
    if (!engine_hurried(engine) && journal_failure(engine->journal, &error) == STATUS_OK) {
        run_part_collect(engine, &part_logs);
        run_part_collect(engine, &part_member_errors);
    }
    engine_allow_interrupt(engine, false);
}

/* ---- closing ---- */

static void close_sessions(struct engine *engine)
{
    struct cluster_request requests[64];
    size_t count = 0;

    for (size_t i = 0; i < engine->topology->node_count && count < 64; i++) {
        const char *name = engine->topology->nodes[i].name;

        if (cluster_connected(engine->cluster, name))
            requests[count++] = (struct cluster_request){
                .node = name,
                REQUEST_OF(session_close, .run = engine->run, .purge = true),
                .timeout_ms = CLOSE_MS};
    }
    cluster_call_all(engine->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status != STATUS_OK)
            journal_note(engine->journal, "could not close the session on %s: %s", requests[i].node,
                         requests[i].error.message);
        json_decref(requests[i].result);
    }
}

static void journal_end(struct engine *engine)
{
    const struct preflight *preflight = &engine->preflight;
    const struct error *reason = &engine->reason;

    JOURNAL(engine->journal, run_end, .outcome = engine->outcome, .clean = engine_is_clean(engine),
            .unclean = {engine->unclean.count, engine->unclean.items},
            .changed = engine->stage != STAGE_UNTOUCHED,
            .unsupported =
                preflight->refusals > 0 && preflight->refusals == preflight->refusals_of_scenario,
            .reason = reason->message[0] != '\0' ? reason->message : NULL,
            .hint = reason->hint[0] != '\0' ? reason->hint : NULL);
}

/* An undo may have found no record, and the reply to fault.inject have come after the recovery. */
static void check_no_fault_active(struct engine *engine)
{
    EACH_INJECTION (injection, engine)
        if (engine_is_clean(engine) && life_cycle_may_be_active(injection->state))
            engine_note_unclean(engine, injection->node->name,
                                "%s may still be active on %s: it began after its undo",
                                injection->uid, injection->node->name);
}

/* Writes the last event, and closes all connections. */
void engine_close(struct engine *engine)
{
    struct error error = {0};

    if (engine->cluster != NULL) {
        cluster_shield(engine->cluster);
        close_sessions(engine);
    }
    check_no_fault_active(engine);
    if (engine->stage != STAGE_UNTOUCHED && engine_is_clean(engine) &&
        journal_failure(engine->journal, &error) != STATUS_OK)
        engine_outcome(engine, OUTCOME_ABORTED, &error);
    journal_end(engine);
    progress_end(engine->progress);
    journal_leave_loop(engine->journal);
    cluster_free(engine->cluster);
    engine->cluster = NULL;
}

/* ---- the report ---- */

static int code_of(const struct engine *engine)
{
    if (!engine_is_clean(engine))
        return EXIT_NOT_RECOVERED;
    if (engine->outcome == OUTCOME_REFUSED)
        return EXIT_REFUSED;
    return engine->outcome == OUTCOME_ABORTED ? EXIT_ABORTED : EXIT_PASS;
}

/* The engine may know more than a journal that could not be written to its end. */
static enum status report(const struct engine *engine, struct result *result, struct error *err)
{
    const struct engine_options *options = engine->options;
    const struct report_format *format = options->json      ? &report_json
                                         : options->verbose ? &report_full
                                                            : &report_summary;

    if (!engine_is_clean(engine) && result->verdict != RUN_NOT_RECOVERED)
        result_overrule(result, RUN_NOT_RECOVERED, engine->unclean.items[0].text);
    if (options->take_result != NULL)
        options->take_result(options->argument, result);
    return report_deliver(result, options->quiet ? NULL : format, err);
}

/* Only under the built-in failover does nothing else bring the members back. */
static void advise_repair(struct arena *arena, const struct engine *engine)
{
    if (engine->stage != STAGE_UNTOUCHED && !engine->recovered && engine->ha.kept.node == NULL &&
        engine->ha.driver->resume != NULL)
        fprintf(stderr, "ordeal: to repair the members, run `ordeal recover %s`\n",
                quote_shell(arena, engine->options->folder));
}

int engine_report(const struct engine *engine)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct result *result = NULL;
    struct error error = {0};
    int exit_code = code_of(engine);

    /* a refusal by the preflight has been printed with its hint already */
    if (engine->reason.message[0] != '\0' &&
        strcmp(engine->reason.message, engine->preflight.refusal.message) != 0) {
        fprintf(stderr, "ordeal: %s: %s\n", run_outcome_words[engine->outcome],
                engine->reason.message);
        if (engine->reason.hint[0] != '\0')
            fprintf(stderr, "  hint: %s\n", engine->reason.hint);
    }
    advise_repair(arena, engine);
    enum status status = result_evaluate(arena, engine->options->folder, &result, &error);
    if (status == STATUS_OK)
        status = report(engine, result, &error);
    if (status == STATUS_OK)
        return result->exit_code;
    command_fail(&error);
    return exit_code == EXIT_PASS ? EXIT_INTERNAL : exit_code;
}
