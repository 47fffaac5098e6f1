/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/steps/last_undo.h"

#include <string.h>

#include "orchestrator/base/hint.h"
#include "orchestrator/engine/parts/parts.h"

struct last_undo {
    struct last_undo *next;
    struct injection *injection;
    const char *step;
};

bool last_undo_defers(struct engine *engine, struct injection *injection, const char *step)
{
    if (injection->fault == NULL || !injection->fault->undone_last ||
        !life_cycle_was_sent(injection->state))
        return false;
    struct last_undo *last = arena_alloc(engine->arena, sizeof *last);
    *last = (struct last_undo){engine->method.last_undos, injection, step};
    engine->method.last_undos = last;
    return true;
}

/* The injection of a step writes its own events; that of a resumed run has no step. */
static void journal_outcome(struct engine *engine, const struct last_undo *last)
{
    const struct injection *injection = last->injection;
    const char *node = injection->node->name;

    if (injection->run == NULL && injection->state == INJECTION_UNDONE)
        injection_journal_undone(engine, injection, last->step, injection->fault->name);
    if (injection->run == NULL && injection->state == INJECTION_NOT_BEGUN)
        JOURNAL(engine->journal, fault_failed, .uid = injection->uid, .step = last->step,
                .fault = injection->fault->name, .node = node,
                .error = journal_error(&injection->error));
    if (injection->run != NULL && injection->state == INJECTION_UNDONE &&
        strcmp(injection->undo.by, "agent") != 0)
        journal_warn(engine->journal,
                     "the guardian of %s has put the files back early (%s), so the rebuild may "
                     "have used them",
                     node, injection->undo.by);
    if (values_int(injection->undo.numbers, "displaced_files").value > 0)
        journal_warn(engine->journal, "on %s, %s", node, injection->undo.text);
}

/*
 * The member may have gone down since the recovery, and one attempt may be too short to delete a
 * large member's old data.
 */
static enum status undo(struct engine *engine, struct injection *injection, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(engine->scenario->recovery_ms);
    enum status status = injection_undo_until(injection, 0, err);
    struct error ignored = {0}; /* the undo says what is missing */

    if (status == STATUS_OK || !engine->recovered || engine_hurried(engine) ||
        !manager_has_begun(engine) ||
        engine->ha.driver->recover(&engine->ha, deadline_ns, &ignored) != STATUS_OK)
        return status;
    return injection_undo_until(injection, deadline_ns, err);
}

void last_undo_all(struct engine *engine)
{
    for (const struct last_undo *last = engine->method.last_undos; last != NULL;
         last = last->next) {
        struct injection *injection = last->injection;
        struct error error = {0};

        if (undo(engine, injection, &error) == STATUS_OK)
            journal_outcome(engine, last);
        else
            engine_note_unclean(engine, injection->node->name, "could not undo %s on %s: %s",
                                injection->uid, injection->node->name,
                                error_with_hint(engine->arena, &error));
    }
}
