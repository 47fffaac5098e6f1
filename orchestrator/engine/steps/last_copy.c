/* SPDX-License-Identifier: MIT */
/*
 * No proof shows that the next restore will work. So one member keeps its data until it has:
 *
 *     all targets consent -> postgres.keep -> copy.kept -> the others are erased
 *         -> the HA driver restores one, and finds it complete -> the kept member is erased
 *
 * That last erase is the step's own injection, which is only sent late.
 */
#include "orchestrator/engine/steps/last_copy.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/record/record.h"

enum { KEEP_MS = 20000, BACKLOG_MS = 3000 };

struct last_copy {
    const struct topology_node *node, *primary; /* the latter may be NULL */
    uint32_t timeline;
    uint64_t lsn, segment_bytes; /* of the primary, or else of that member */
    bool asked;
};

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

/* ---- the late erase ---- */

static void on_durable(void *argument, const struct error *error)
{
    struct injection *injection = argument;

    if (injection->state != INJECTION_READY || engine_aborted(injection->run->engine))
        return;
    if (error != NULL)
        injection_fail(injection, ON_CANCEL, error);
    else
        injection_send(injection, 0, 0);
}

static bool is_settled(void *argument)
{
    const struct injection *injection = argument;

    if (injection->state == INJECTION_READY)
        return engine_aborted(injection->run->engine);
    return injection->state != INJECTION_SENT && injection->state != INJECTION_UNDOING;
}

/* An aborted run injects nothing more; the driver then rewinds or rebuilds the member. */
static void erase_kept(void *argument)
{
    struct engine *engine = argument;

    EACH_INJECTION (injection, engine) {
        if (!waits(injection) || injection->node != engine->ha.kept.node || engine_aborted(engine))
            continue;
        progress_next_is(engine->progress, EVENT_MILESTONE);
        journal_note(engine->journal, "the restored primary is complete; erasing %s",
                     injection->node->name);
        JOURNAL(engine->journal, fault_inject, ABOUT(injection), .params = {injection->params});
        journal_sync(engine->journal, cluster_loop(engine->cluster), on_durable, injection);
        if (cluster_wait(engine->cluster, is_settled, injection, INT64_MAX, NULL) != STATUS_OK)
            return;
    }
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
        *kept = (struct ha_kept){
            .node = injection->node, .least_lsn = kept->least_lsn, .erase = erase_kept};
    JOURNAL(engine->journal, copy_kept, .uid = injection->uid, .node = injection->node->name,
            .f0_ns = reply->f0_ns, .f1_ns = reply->f1_ns,
            .text = arena_printf(engine->arena,
                                 "%s is stopped, and keeps its data until the restore is complete",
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
                       const struct error *error)
{
    struct step_run *run = argument;

    (void) error;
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
    self->asked = true;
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
    const struct event_ha_restore *restore = RECORD_LAST(record, ha_restore);

    if (kept == NULL)
        return;
    RECORD_EACH (record, fault_inject, sent)
        if (strcmp(sent->uid, kept->uid) == 0)
            return;
    engine->ha.kept.node = topology_node(engine->topology, kept->node);
    if (restore != NULL && restore->head.seq > kept->head.seq)
        engine->ha.kept.restored = topology_node(engine->topology, restore->node);
}

const char *last_copy_advice(struct arena *arena, const struct topology *topology, const char *node,
                             const char *directory)
{
    return arena_printf(
        arena,
        "%s holds the last copy of the data. To make it the primary, and to replace the data of "
        "the other members with it, run `ordeal recover%s%s --start-from %s%s%s`",
        node, directory != NULL ? " " : "", directory != NULL ? quote_shell(arena, directory) : "",
        node, topology->file != NULL ? " -t " : "",
        topology->file != NULL ? quote_shell(arena, topology->file) : "");
}

void last_copy_end(struct engine *engine, const struct error *why)
{
    const struct ha_kept *kept = &engine->ha.kept;
    struct error error = {.code = STATUS_FAILED, .message = "it had the last copy of the data"};

    EACH_INJECTION (injection, engine)
        if (injection->deferred && injection->state == INJECTION_READY)
            injection_fail(injection, ON_CANCEL, &error);
    if (kept->node == NULL)
        return;
    LIST_ADD(engine->arena, engine->unclean, .node = kept->node->name, .kept = true,
             .text = arena_printf(engine->arena, "%s. %s", why->message,
                                  last_copy_advice(engine->arena, engine->topology,
                                                   kept->node->name, engine->options->folder)));
    if (kept->restored != NULL &&
        ha_kill_server(engine->cluster, kept->restored, &error) != STATUS_OK)
        engine_note_unclean(engine, kept->restored->name, "could not stop the restored server: %s",
                            error.message);
}
