/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/record.h"

#include <stdarg.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "orchestrator/record/record_loading.h"

enum status record_load_journal(struct arena *arena, const char *folder, struct record **ret_record,
                                struct error *err)
{
    struct record *record = arena_alloc(arena, sizeof *record);

    record->arena = arena;
    record->folder = arena_strdup(arena, folder);
    TRY(record_read_journal(record, err));
    const struct event_load_start *load = RECORD_LAST(record, load_start);
    record->client = load == NULL ? NULL : load->node;
    record_index_clocks(record);
    *ret_record = record;
    return STATUS_OK;
}

enum status record_load(struct arena *arena, const char *folder, struct record **ret_record,
                        struct error *err)
{
    struct record *record = NULL;

    TRY(record_load_journal(arena, folder, &record, err));
    record_check_structure(record);
    TRY(record_open_ledgers(record, err));
    record_check_ledgers(record);
    record_read_present_sets(record);
    *ret_record = record;
    return STATUS_OK;
}

void record_close(struct record *record)
{
    if (record == NULL)
        return;
    for (size_t i = 0; i < record->ledger_count; i++)
        if (record->ledgers[i].problem == NULL)
            ledger_close(&record->ledgers[i].ledger);
    record->ledger_count = 0;
}

enum status record_require_intact(const struct record *record, struct error *err)
{
    if (!record->events_lost && !record->plan_unknown)
        return STATUS_OK;
    return error_set(err, STATUS_REFUSED, "the run in %s is damaged: %s", record->folder,
                     record->defects[0]);
}

void record_defect(struct record *record, const char *format, ...)
{
    char text[256];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    if (record->defect_count < RECORD_DEFECTS_KEPT)
        record->defects[record->defect_count] = arena_strdup(record->arena, text);
    record->defect_count++;
}

const char *record_sysctl(const struct record *record, const char *node, const char *name)
{
    const char *path = arena_printf(record->arena, "%s/nodes/%s-before.json", record->folder, node);
    OWNED_JSON json_t *fingerprint = NULL;

    if (json_read_file(path, &fingerprint, NULL) != STATUS_OK)
        return NULL;
    const char *value = json_text(json_object_get(fingerprint, "sysctls"), name, NULL);
    return value != NULL ? arena_strdup(record->arena, value) : NULL;
}
