/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/steps/last_undo.h"

#include <string.h>

#include "lib/base/units.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/result/archive_warnings.h"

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

static bool was_rolled_back(const struct injection *injection)
{
    return values_is_true(injection->undo.numbers, "rolled_back");
}

static void warn_of_wal(struct engine *engine, const struct injection *injection)
{
    const char *node = injection->node->name;
    const char *kept = values_text(injection->undo.numbers, "kept_wal");
    int64_t bytes =
        injection->result != NULL
            ? values_int(injection->result->effect.numbers, "unarchived_wal_bytes").value
            : 0;
    char size[32];

    if (kept != NULL)
        journal_warn(
            engine->journal,
            UNARCHIVED_WAL_WARNING
            "%s has WAL that could not be archived; it is kept in %s. Archive those files, "
            "or take a new base backup",
            node, kept);
    if (bytes > 0)
        journal_warn(engine->journal,
                     UNARCHIVED_WAL_WARNING
                     "a real loss of %s's drive would have left a gap of up to %s in the archive, "
                     "and no restore would reach the present until the next base backup. Take one "
                     "after every failover. With WAL-G, archive_mode = always prevents the gap",
                     node, units_size_text(bytes, size, sizeof size));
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
    warn_of_wal(engine, injection);
    if (was_rolled_back(injection))
        JOURNAL(engine->journal, step_skipped, .step = last->step, .node = node,
                .reason = "no other member was promoted, so it got its old data back, and no "
                          "rebuild was tested");
    else if (injection->run != NULL && injection->state == INJECTION_UNDONE &&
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

bool last_undo_all(struct engine *engine)
{
    bool rolled_back = false;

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
        rolled_back |= was_rolled_back(injection);
    }
    return rolled_back;
}
