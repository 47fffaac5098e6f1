/* SPDX-License-Identifier: MIT */
/* Loads the present sets of a run, and compares each with the event that names it. */
#include <inttypes.h>
#include <string.h>

#include "orchestrator/record/record_loading.h"

/* An event names the file as the agent did; in a run directory it is in ledger/. */
static enum status load(const struct record *record, const char *file, const char *owner,
                        struct opt_int tokens, struct present *set, struct error *err)
{
    const char *slash = strrchr(file, '/');
    const char *path = arena_printf(record->arena, "%s/ledger/%s", record->folder,
                                    slash == NULL ? file : slash + 1);
    enum status status = present_load(record->arena, path, set, err);

    if (status != STATUS_OK)
        return status;
    if (strcmp(set->run, record->start->run) != 0)
        return error_set(err, STATUS_INVALID, "the present set of %s belongs to run %s", owner,
                         set->run);
    if (tokens.known && set->tokens != (uint64_t) tokens.value)
        return error_set(err, STATUS_INVALID,
                         "the present set of %s has %" PRIu64
                         " transactions, but the journal says %" PRId64,
                         owner, set->tokens, tokens.value);
    return STATUS_OK;
}

static enum status load_of_node(const struct record *record, const struct event_present *event,
                                struct present *set, struct error *err)
{
    const char *node = event->node;
    enum status status =
        load(record, event->file, node, (struct opt_int){event->tokens, true}, set, err);

    if (status != STATUS_OK)
        return status;
    if (strcmp(set->node, node) != 0)
        return error_set(err, STATUS_INVALID, "the present set of %s was read on %s", node,
                         set->node);
    if (set->in_recovery == (event->role == MEMBER_PRIMARY))
        return error_set(err, STATUS_INVALID,
                         "the present set of %s was read %s recovery, but its role was %s", node,
                         set->in_recovery ? "in" : "out of", member_role_words[event->role]);
    if (set->timeline != event->timeline)
        return error_set(err, STATUS_INVALID,
                         "the present set of %s was read on timeline %u, but the journal says "
                         "%" PRId64,
                         node, set->timeline, event->timeline);
    return STATUS_OK;
}

static void reject(struct record *record, struct record_present *present, const struct error *error)
{
    present->set = (struct present){0};
    present->problem = arena_strdup(record->arena, error->message);
    record_defect(record, "%s", error->message);
}

/* A table that could not be read is a finding about the node, and no defect of the record. */
static void read_of_node(struct record *record, const struct event_present *event)
{
    struct record_present *present = &record->present_sets.items[record->present_sets.count++];
    struct error error = {0};

    present->event = event;
    if (event->error != NULL)
        present->problem = arena_printf(record->arena, "could not read the transactions on %s: %s",
                                        event->node, event->error->message);
    else if (load_of_node(record, event, &present->set, &error) != STATUS_OK)
        reject(record, present, &error);
}

static void read_restored(struct record *record, const struct event_restore *event)
{
    struct record_present *present = arena_alloc(record->arena, sizeof *present);
    struct error error = {0};

    record->restored = present;
    if (load(record, event->file, "the restored server", event->tokens, &present->set, &error) !=
        STATUS_OK)
        reject(record, present, &error);
}

void record_read_present_sets(struct record *record)
{
    const struct event_restore *restore = RECORD_LAST(record, restore);
    size_t count = 0;

    RECORD_EACH (record, present, event)
        count++;
    record->present_sets.items =
        arena_array(record->arena, count + 1, sizeof(struct record_present));
    RECORD_EACH (record, present, event)
        read_of_node(record, event);
    if (restore != NULL && restore->error == NULL && restore->file != NULL)
        read_restored(record, restore);
}
