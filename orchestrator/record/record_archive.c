/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/record_archive.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/schema/schema_text.h"

#define SCHEMA_FILE "orchestrator/record/archive.def"
#include "lib/schema/schema_tables.def"

/* This and the next function return the problem of the line, or NULL. */
static const char *read_segment(struct arena *arena, const char *text,
                                struct archive_object *object)
{
    const char *problem = schema_read_text(archive_segment_schema(), text, arena, &object->segment);
    char *end = NULL;

    if (problem != NULL)
        return problem;
    object->system = strtoull(object->segment.system, &end, 10);
    return end == object->segment.system || *end != '\0' ? "\"system\" is not a number" : NULL;
}

static const char *read_object(struct arena *arena, const char *text, struct archive_object *object)
{
    const char *problem = schema_read_text(archive_entry_schema(), text, arena, &object->entry);
    struct archive_history file = {0};

    if (problem != NULL || object->entry.problem != NULL)
        return problem;
    if (strstr(object->entry.name, ".history") == NULL)
        return read_segment(arena, text, object);
    problem = schema_read_text(archive_history_schema(), text, arena, &file);
    object->history = file.history;
    return problem;
}

struct record_archive record_archive_load(struct arena *arena, const struct record *record)
{
    OWNED_FILE FILE *file =
        fopen(arena_printf(arena, "%s/" RECORD_ARCHIVE_FILE, record->folder), "re");
    OWNED_MEMORY char *text = NULL;
    struct record_archive archive = {0};
    size_t size = 0;

    while (file != NULL && archive.problem == NULL && getline(&text, &size, file) > 0) {
        struct archive_object object = {.line = archive.count + 1};
        const char *problem = read_object(arena, text, &object);

        if (problem != NULL)
            archive.problem =
                arena_printf(arena, RECORD_ARCHIVE_FILE " line %zu: %s", object.line, problem);
        *LIST_ADD(arena, archive) = object;
    }
    if (file == NULL || ferror(file))
        archive.problem =
            arena_printf(arena, "could not read " RECORD_ARCHIVE_FILE ": %s", strerror(errno));
    return archive;
}
