/* SPDX-License-Identifier: MIT */
/*
 * No proof shows that a restore is good. So one member keeps its data, also beyond the run:
 *
 *     all targets consent -> postgres.keep -> copy.kept
 *         -> the others are erased -> the HA driver restores one, and finds it complete
 *         -> the kept member sets its data aside -> copy.released
 *
 * That takes the place of its erase. The preflight has found a place for the copy on every member.
 */
#include "orchestrator/engine/steps/last_copy.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/protocol/kept_copy.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/record/record.h"
#include "orchestrator/scenario/data_risk.h"

enum { KEEP_MS = 20000, BACKLOG_MS = 3000, MEASURE_STALL_MS = 60000 };

struct last_copy {
    const struct topology_node *node, *primary; /* the latter may be NULL */
    uint32_t timeline;
    uint64_t lsn, segment_bytes; /* of the primary, or else of that member */
    const struct postgres_keep_reply *stop;
    bool asked;
};

/* ---- the preflight ---- */

static void check_place(struct engine *engine, const struct step *step, const char *node)
{
    const struct job_limits limits = engine_job_limits(engine, MEASURE_STALL_MS, 0);
    struct error error = {0};

    if (cluster_call(engine->cluster, node,
                     REQUEST_OF(postgres_may_set_aside, .run = engine->run,
                                .timeout_ms = limits.timeout_ms, .stall_ms = limits.stall_ms),
                     limits.call_ms, NULL, &error) != STATUS_OK)
        preflight_refuse(engine, "no-place-for-copy", NULL, error.hint,
                         "step %s could not keep a copy of the data: %s", step->name,
                         error.message);
}

/* Roles change during a run, so any member may be the one that is kept. */
void last_copy_check(struct engine *engine, const struct ha_state *state)
{
    const struct step *first = NULL;

    for (size_t i = 0; archive_needs_trial(engine) && i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];

        if (!risk_needs_restore(step))
            continue;
        if (first != NULL)
            preflight_refuse(engine, "second-copy", NULL, "Make it a scenario of its own.",
                             "step %s may erase the last member again, but the copy from step %s "
                             "would be in the way of a new one",
                             step->name, first->name);
        first = first != NULL ? first : step;
    }
    for (size_t i = 0; first != NULL && i < state->count; i++)
        check_place(engine, first, state->members[i].node->name);
}

/* ---- the choice ---- */

static bool waits(const struct injection *injection)
{
    return injection->deferred && injection->state <= INJECTION_READY;
}

const struct topology_node *last_copy_holder(const struct engine *engine)
{
    EACH_INJECTION (injection, engine)
        if (waits(injection) && (!injection->over || engine->ha.kept.node == injection->node))
            return injection->node;
    return NULL;
}

void last_copy_choose(struct step_run *run, const struct ha_member *member,
                      const struct ha_state *state)
{
    const struct ha_member *primary = ha_primary(state);

    run->last_copy = arena_alloc(run->engine->arena, sizeof *run->last_copy);
    *run->last_copy = (struct last_copy){
        .node = member->node,
        .timeline = MAX(MAX(member->timeline, 1), (uint32_t) member->server.kept_timeline.value),
        .primary = state->primary,
        .lsn = primary != NULL ? primary->lsn : member->lsn,
        .segment_bytes = archive_segment_bytes(primary != NULL ? primary : member)};
}

bool last_copy_is_on(const struct step_run *run, const struct topology_node *node)
{
    return run->last_copy != NULL && run->last_copy->node == node;
}

/* ---- the release ---- */

/* For the cluster, the member has lost its data as by that erase. */
static void replace_erase(struct engine *engine, struct injection *injection)
{
    const struct postgres_keep_reply *stop = injection->run->last_copy->stop;

    injection->deferred = false;
    injection->state = life_cycle_next(injection->state, ON_CANCEL); /* no request is sent */
    JOURNAL(engine->journal, fault_injected, ABOUT(injection), .clock = injection->node->name,
            .params = {injection->params}, .record = {json_own(engine->arena, json_object())},
            .f0_ns = stop->f0_ns, .f1_ns = KNOWN(stop->f1_ns), .effect.state = STATE_ACTIVE,
            .effect.text = "its data was set aside instead, and its data directory is empty");
}

/* `directory` is the run's, or NULL. */
static const char *recover_command(struct arena *arena, const struct topology *topology,
                                   const char *directory, const char *options)
{
    return arena_printf(arena, "`ordeal recover%s%s %s%s%s`", directory != NULL ? " " : "",
                        directory != NULL ? quote_shell(arena, directory) : "", options,
                        topology->file != NULL ? " -t " : "",
                        topology->file != NULL ? quote_shell(arena, topology->file) : "");
}

/* Only with the run's directory may `recover` use production nodes. */
static void journal_release(struct engine *engine, const struct server_copy *copy)
{
    const char *node = engine->ha.kept.node->name;
    const char *directory = engine->options->production ? engine->options->folder : NULL;
    struct arena *arena = engine->arena;

    JOURNAL(engine->journal, copy_released, .node = node, .path = copy->path, .bytes = copy->bytes,
            .text = arena_printf(
                arena, "on %s, %s. When you have checked your data, run %s", node,
                kept_copy_text(arena, copy),
                recover_command(arena, engine->topology, directory, "--discard-copy")));
}

static void release(void *argument, const struct server_copy *copy)
{
    struct engine *engine = argument;

    journal_release(engine, copy);
    engine->method.copy_holder = engine->ha.kept.node;
    EACH_INJECTION (injection, engine)
        if (waits(injection) && injection->node == engine->ha.kept.node &&
            injection->run->last_copy->stop != NULL)
            replace_erase(engine, injection);
}

/* ---- the stop ---- */

static void cancel_step(struct step_run *run, const struct error *why)
{
    run->engine->method.refused = true;
    EACH_INJECTION (injection, run->engine)
        if (injection->run == run && injection->state == INJECTION_READY)
            injection_fail(injection, ON_CANCEL, why);
}

static void note_kept(struct injection *injection, const struct postgres_keep_reply *reply)
{
    struct engine *engine = injection->run->engine;
    struct ha_kept *kept = &engine->ha.kept;

    if (kept->node == NULL)
        *kept = (struct ha_kept){.node = injection->node,
                                 .least_lsn = kept->least_lsn,
                                 .may_restore = true,
                                 .release = release};
    injection->run->last_copy->stop = reply;
    JOURNAL(engine->journal, copy_kept, .uid = injection->uid, .node = injection->node->name,
            .f0_ns = reply->f0_ns, .f1_ns = reply->f1_ns,
            .text = arena_printf(engine->arena, "%s is stopped, and keeps its data",
                                 injection->node->name));
}

static void on_kept(void *argument, enum status status, const json_t *result,
                    const struct error *error)
{
    struct injection *injection = argument;
    struct step_run *run = injection->run;

    if (run->state != STEP_RUNNING)
        return; /* wound up meanwhile; the recovery starts the member */
    if (status == STATUS_OK)
        note_kept(injection, REPLY_OF(run->engine->arena, postgres_keep, result));
    else
        cancel_step(run, error);
    step_asked(run);
}

/*
 * The restore must get into the last segment that the primary has archived. Without its `backlog`,
 * only the latest complete segment may be missing.
 */
static void require_archived(const struct step_run *run,
                             const struct archive_backlog_reply *backlog)
{
    const struct last_copy *self = run->last_copy;
    struct ha_kept *kept = &run->engine->ha.kept;
    uint64_t bytes = self->segment_bytes, margin = backlog != NULL ? bytes : 2 * bytes;
    uint64_t end = backlog != NULL ? archive_archived_lsn(self->lsn, bytes, backlog)
                                   : self->lsn - self->lsn % bytes;

    if (end > margin)
        kept->least_lsn = MAX(kept->least_lsn, end - margin + 1);
}

static void on_backlog(void *argument, enum status status, const json_t *result,
                       const struct error *)
{
    struct step_run *run = argument;

    if (run->state != STEP_RUNNING)
        return;
    require_archived(
        run, status == STATUS_OK ? REPLY_OF(run->engine->arena, archive_backlog, result) : NULL);
    step_asked(run);
}

bool last_copy_stop(struct step_run *run)
{
    struct engine *engine = run->engine;
    struct last_copy *self = run->last_copy;
    struct injection *deferred = NULL;
    struct error refusal = {0};

    if (self == NULL || self->asked)
        return false;
    EACH_INJECTION (injection, engine) {
        if (injection->run == run && injection->state != INJECTION_READY)
            error_set(&refusal, STATUS_REFUSED, "%s cannot be erased", injection->node->name);
        if (injection->run == run && injection->deferred)
            deferred = injection;
    }
    if (refusal.code != STATUS_OK) {
        cancel_step(run, &refusal);
        return false;
    }
    self->asked = true;
    run->asking = self->primary != NULL ? 2 : 1;
    if (self->primary != NULL)
        cluster_post(
            engine->cluster, self->primary->name,
            REQUEST_OF(archive_backlog, .run = engine->run, .timeout_ms = KNOWN(BACKLOG_MS)),
            BACKLOG_MS + ARCHIVE_ANSWER_MS, on_backlog, run);
    else if (engine->ha.kept.node == NULL)
        require_archived(run, NULL);
    cluster_post(engine->cluster, self->node->name,
                 REQUEST_OF(postgres_keep, .run = engine->run, .timeline = self->timeline,
                            .timeout_ms = KNOWN(KEEP_MS)),
                 KEEP_MS + ARCHIVE_ANSWER_MS, on_kept, deferred);
    return true;
}

/* ---- the end ---- */

/* The driver finds out whether the member is still kept. */
void last_copy_resume(struct engine *engine, const struct record *record)
{
    const struct event_copy_kept *kept = RECORD_LAST(record, copy_kept);
    const struct event_copy_released *released = RECORD_LAST(record, copy_released);
    const struct event_ha_restore *restore = RECORD_LAST(record, ha_restore);

    if (kept == NULL)
        return;
    if (released != NULL && released->head.seq > kept->head.seq) {
        engine->method.copy_holder = topology_node(engine->topology, kept->node);
        engine->ha.kept.is_aside = true;
        if (RECORD_LAST(record, recovered) != NULL ||
            (restore != NULL && restore->head.seq < released->head.seq))
            return; /* otherwise the restore of a single member was never found complete */
    }
    RECORD_EACH (record, fault_inject, sent) /* of a run of 1.3 */
        if (strcmp(sent->uid, kept->uid) == 0)
            return;
    engine->ha.kept.node = topology_node(engine->topology, kept->node);
    engine->ha.kept.release = release;
    if (restore != NULL && restore->head.seq > kept->head.seq)
        engine->ha.kept.restored = topology_node(engine->topology, restore->node);
}

const char *last_copy_advice(struct arena *arena, const struct topology *topology,
                             const struct ha_state *state, const struct ha_member *kept,
                             const char *directory)
{
    const struct ha_member *other = ha_other_data(state, kept);
    const char *node = kept->node->name;
    const char *command = recover_command(
        arena, topology, directory,
        arena_printf(arena, "--start-from %s%s", node, other != NULL ? " --risk-all-data" : ""));

    if (other == NULL)
        return arena_printf(arena,
                            "%s holds the last copy of the data. To make it the primary, and to "
                            "replace the data of the other members with it, run %s",
                            node, command);
    return arena_printf(arena,
                        "%s is stopped with the data from before an erase, but %s may have newer "
                        "data. If it has, make %s its standby. Only if you have found that it has "
                        "not, run %s",
                        node, other->node->name, node, command);
}

/* A member that does not answer is unreachable in the result. */
static struct ha_state ask_members(struct engine *engine)
{
    struct ha_state state;

    return ha_ask(&engine->ha, engine->arena, &state, NULL) == STATUS_OK
               ? state
               : ha_list_members(engine->topology, engine->arena);
}

/* Without a mark, the advice only becomes more cautious. */
static void mark(struct engine *engine, const struct topology_node *node, uint32_t timeline)
{
    struct error error = {0};

    if (ha_keep_member(engine->cluster, node, timeline, &error) != STATUS_OK)
        engine_routine_note(engine, "could not mark the data of %s: %s", node->name, error.message);
}

/* Only a run that has lasted until now knows that nobody else has used the two members. */
static void give_up_restore(struct engine *engine, const struct ha_member *member)
{
    const struct ha_kept *kept = &engine->ha.kept;
    struct error error = {0};

    if (!kept->is_aside && member->reachable && member->server.kept_timeline.value == 0)
        mark(engine, kept->node, MAX(member->timeline, 1)); /* it has run since a reboot */
    if (kept->restored == NULL)
        return;
    if (ha_kill_server(engine->cluster, kept->restored, &error) == STATUS_OK)
        mark(engine, kept->restored, 0);
    else
        engine_note_unclean(engine, kept->restored->name, "could not stop the restored server: %s",
                            error.message);
}

static void leave_kept(struct engine *engine, const struct error *why)
{
    const struct ha_kept *kept = &engine->ha.kept;
    struct ha_state state = ask_members(engine);
    const struct ha_member *member = ha_member_of(&state, kept->node);

    if (!kept->is_aside && member->erased && member->server.kept_copy != NULL) {
        release(engine, member->server.kept_copy); /* the reply was lost */
        return;
    }
    if (kept->may_restore && !kept->complete) {
        give_up_restore(engine, member);
        state = ask_members(engine);
        member = ha_member_of(&state, kept->node);
    }
    if (kept->is_aside)
        return;
    const char *advice =
        member->server.kept_timeline.value > 0 || !member->reachable
            ? last_copy_advice(engine->arena, engine->topology, &state, member,
                               engine->options->folder)
            : arena_printf(engine->arena,
                           "The run had kept the data of %s, but a server has run on it since. "
                           "Compare the members, and start the one with the newest data",
                           kept->node->name);
    LIST_ADD(engine->arena, engine->unclean, .node = kept->node->name, .kept = true,
             .text = arena_printf(engine->arena, "%s. %s", why->message, advice));
}

static void offer_copy(struct engine *engine, const struct error *why)
{
    struct arena *arena = engine->arena;
    const char *node = engine->method.copy_holder->name;
    const char *options = arena_printf(arena, "--start-from %s --risk-all-data", node);

    LIST_ADD(arena, engine->unclean, .node = node, .kept = true,
             .text = arena_printf(
                 arena, "%s. To give up the restored data for the copy on %s, run %s", why->message,
                 node, recover_command(arena, engine->topology, engine->options->folder, options)));
}

void last_copy_end(struct engine *engine, const struct error *why)
{
    const struct error error = {.code = STATUS_FAILED,
                                .message = "it had the last copy of the data"};

    if (engine->ha.kept.node != NULL)
        leave_kept(engine, why);
    if (engine->method.copy_holder != NULL && !engine->recovered)
        offer_copy(engine, why);
    EACH_INJECTION (injection, engine)
        if (injection->deferred && injection->state == INJECTION_READY)
            injection_fail(injection, ON_CANCEL, &error);
}
