/* SPDX-License-Identifier: MIT */
/* Compares the ledger files with what the journal says about them. */
#include <inttypes.h>
#include <string.h>

#include "orchestrator/record/record_loading.h"

static void add_damage(struct record *record, const char *text)
{
    LIST_ADD(record->arena, record->ledger_problems, text);
    record->ledgers_damaged = true;
    record_defect(record, "%s", text);
}

/* A run that ended early may not have collected its ledgers, and does not pass anyway. */
static void add_absence(struct record *record, const char *text)
{
    const struct event_run_end *end = RECORD_LAST(record, run_end);

    if (end != NULL && end->outcome == OUTCOME_COMPLETED) {
        add_damage(record, text);
        return;
    }
    LIST_ADD(record->arena, record->ledger_problems, text);
    record->ledgers_damaged = true;
}

static bool is_named(const struct record_ledger *file, const char *name)
{
    return strcmp(file->path + strlen("ledger/"), name) == 0;
}

static bool exists(const struct record *record, const char *name)
{
    for (size_t i = 0; i < record->ledger_count; i++)
        if (is_named(&record->ledgers[i], name))
            return true;
    return false;
}

static void check_all_exist(struct record *record, const struct event_load_end *end)
{
    size_t before = record->ledger_problems.count;

    EACH (worker, end->ledgers)
        if (!exists(record, worker->file))
            add_absence(record, arena_printf(record->arena, "ledger/%s is missing", worker->file));
    if (record->ledger_problems.count == before && end->workers > (int64_t) record->ledger_count)
        add_absence(record,
                    arena_printf(record->arena, "only %zu of %" PRId64 " ledgers were found",
                                 record->ledger_count, end->workers));
}

/* Was its worker reported dead, so that a file without an end is expected? */
static bool reported_dead(const struct event_load_end *end, const struct record_ledger *file)
{
    EACH (worker, end->ledgers)
        if (is_named(file, worker->file))
            return !worker->complete;
    return end->ledgers.count == 0 && !end->complete;
}

static void check_file(struct record *record, const struct event_load_end *end,
                       const struct record_ledger *file)
{
    const struct ledger *ledger = &file->ledger;
    bool must_end = end != NULL && !reported_dead(end, file);

    if (file->problem != NULL)
        add_damage(record,
                   arena_printf(record->arena, "could not use %s: %s", file->path, file->problem));
    else if (ledger->damaged)
        add_damage(record, arena_printf(record->arena, "%s is damaged at record %zu", file->path,
                                        ledger->count));
    else if (must_end && (ledger->torn_tail || !ledger->ended))
        add_absence(record, arena_printf(record->arena,
                                         "%s is cut off at record %zu, but its worker was not "
                                         "reported dead",
                                         file->path, ledger->count));
}

void record_check_ledgers(struct record *record)
{
    const struct event_load_end *end = RECORD_LAST(record, load_end);

    if (end == NULL)
        LIST_ADD(record->arena, record->ledger_problems, "the end of the load was not recorded");
    else
        check_all_exist(record, end);
    RECORD_EACH (record, ledger_missing, missing)
        add_absence(record, arena_printf(record->arena, "could not copy ledgers from %s (%s): %s",
                                         missing->node, missing->file, missing->text));
    for (size_t i = 0; i < record->ledger_count; i++)
        check_file(record, end, &record->ledgers[i]);
}
