/* SPDX-License-Identifier: MIT */
/* Opens the ledgers of a run, and puts their timestamps on one clock. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "orchestrator/record/record_loading.h"

static int is_ledger(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return dot != NULL && strcmp(dot, ".ledger") == 0;
}

/* Every client node has a clock of its own; checks compare instants of all of them. */
static enum status set_clock(const struct record *record, struct record_ledger *slot,
                             struct error *err)
{
    const struct ledger *ledger = &slot->ledger;
    int64_t at_ns = 0, client_ns = 0;

    for (size_t i = 0; i < ledger->count && at_ns == 0; i++)
        at_ns = ledger->records[i].done_ns;
    if (record->client == NULL || at_ns == 0 ||
        strcmp(ledger->header.client_node, record->client) == 0)
        return STATUS_OK;
    enum status status = record_client_ns(record, ledger->header.client_node, at_ns, &client_ns,
                                          &slot->error_ns, err);
    return status == STATUS_OK ? ledger_shift(&slot->ledger, client_ns - at_ns, err) : status;
}

static void open_ledger(struct arena *arena, struct record *record, const char *name)
{
    struct record_ledger *slot = &record->ledgers[record->ledger_count++];
    struct error problem = {0};

    slot->path = arena_printf(arena, "ledger/%s", name);
    enum status status = ledger_open(arena_printf(arena, "%s/%s", record->folder, slot->path),
                                     &slot->ledger, &problem);
    if (status == STATUS_OK) {
        status = set_clock(record, slot, &problem);
        if (status != STATUS_OK)
            ledger_close(&slot->ledger);
    }
    if (status != STATUS_OK) {
        *slot = (struct record_ledger){.path = slot->path};
        slot->problem = arena_strdup(arena, problem.message);
    }
}

/* The two worst clocks: one instant may come from each. */
static int64_t ledgers_error(const struct record *record)
{
    const struct record_ledger *worst = record->ledgers;
    int64_t second_ns = 0;

    if (record->ledger_count == 0)
        return 0;
    for (size_t i = 1; i < record->ledger_count; i++)
        if (record->ledgers[i].error_ns > worst->error_ns)
            worst = &record->ledgers[i];
    for (size_t i = 0; i < record->ledger_count; i++)
        if (record->ledgers[i].error_ns > second_ns &&
            strcmp(record->ledgers[i].ledger.header.client_node,
                   worst->ledger.header.client_node) != 0)
            second_ns = record->ledgers[i].error_ns;
    return worst->error_ns + second_ns;
}

enum status record_open_ledgers(struct record *record, struct error *err)
{
    struct arena *arena = record->arena;
    const char *folder = arena_printf(arena, "%s/ledger", record->folder);
    struct dirent **names = NULL;
    int count = scandir(folder, &names, is_ledger, alphasort);

    if (count < 0 && errno == ENOENT)
        return STATUS_OK;
    if (count < 0)
        return error_system(err, "reading %s", folder);
    record->ledgers = arena_array(arena, (size_t) count + 1, sizeof *record->ledgers);
    for (int i = 0; i < count; i++) {
        open_ledger(arena, record, names[i]->d_name);
        free(names[i]);
    }
    free(names);
    record->ledgers_error_ns = ledgers_error(record);
    return STATUS_OK;
}
