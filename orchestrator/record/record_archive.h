/* SPDX-License-Identifier: MIT */
/* What an agent found in the WAL archive: ledger/archive.jsonl. */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_RECORD_ARCHIVE_H
#define ORDEAL_ORCHESTRATOR_RECORD_RECORD_ARCHIVE_H

#include "orchestrator/record/record.h"

#define SCHEMA_FILE "orchestrator/record/archive.def"
#include "lib/schema/schema_structs.def"

#define RECORD_ARCHIVE_FILE "ledger/archive.jsonl"

struct archive_object {
    struct archive_entry entry;
    size_t line;
    const char *history;            /* of an intact history file, else NULL */
    struct archive_segment segment; /* of an intact segment */
    uint64_t system;                /* segment.system as a number */
};

struct record_archive {
    const char *problem; /* why the file cannot be read, with the line; or NULL */
    size_t count;
    struct archive_object *items; /* in the order of the file */
};

struct record_archive record_archive_load(struct arena *arena, const struct record *record);

#endif
