/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/archive_report.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

#define SCHEMA_FILE "orchestrator/profile/archive_report.def"
#include "lib/schema/schema_tables.def"

enum { MOST_GAPS_SHOWN = 10 };

static const char report_file[] = "archive.json";

enum status archive_report_load(struct arena *arena, const char *folder,
                                struct archive_report *ret_report, struct error *err)
{
    const char *path = arena_printf(arena, "%s/%s", folder, report_file);
    OWNED_JSON json_t *json = NULL;

    *ret_report = (struct archive_report){0};
    if (file_is_absent(path))
        return STATUS_OK;
    TRY(json_read_file(path, &json, err));
    TRY(schema_load(arena, archive_report_schema(), json, path, false, ret_report, err));
    if (strcmp(ret_report->schema, ARCHIVE_REPORT_SCHEMA) != 0)
        return error_set(err, STATUS_USAGE, "%s does not have the format " ARCHIVE_REPORT_SCHEMA,
                         path);
    return STATUS_OK;
}

enum status archive_report_save(const char *folder, const struct archive_report *report,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *json = JSON_FROM(archive_report, report);

    return json_write_file(arena_printf(arena, "%s/%s", folder, report_file), json, err);
}

/* ---- in words ---- */

static const char *consequence(struct arena *arena, const struct wal_gap *gap)
{
    switch (gap->state) {
    case WAL_GAP_FILLED:
        return arena_printf(arena,
                            "the cluster left it open, and Ordeal filled it from pg_wal of %s",
                            gap->node != NULL ? gap->node : "a member");
    case WAL_GAP_DELIBERATE:
        return "that run damages the archive on purpose, so take a base backup";
    case WAL_GAP_BYPASSED:
        return "only the base backups after it can be restored up to the present";
    default:
        return "no member could fill it, and no restore passes it, so take a base backup";
    }
}

static const char *gap_text(struct arena *arena, const struct wal_gap *gap)
{
    const char *files = gap->files == 1 ? gap->first
                                        : arena_printf(arena, "%" PRId64 " segments, %s to %s",
                                                       gap->files, gap->first, gap->last);

    return arena_printf(arena, "a WAL gap in the archive (%s) arose %s %s; %s", files,
                        gap->run == NULL ? "before"
                        : gap->after     ? "after"
                                         : "in",
                        gap->run != NULL ? gap->run : "the first run", consequence(arena, gap));
}

static const struct wal_gap *first_loss(const struct archive_report *report)
{
    EACH (gap, report->gaps)
        if (gap->state == WAL_GAP_LOST)
            return gap;
    return NULL;
}

bool archive_report_fails(const struct archive_report *report)
{
    return first_loss(report) != NULL;
}

const char *archive_report_failure(struct arena *arena, const struct archive_report *report)
{
    return first_loss(report) != NULL ? gap_text(arena, first_loss(report)) : NULL;
}

struct texts archive_report_warnings(struct arena *arena, const struct archive_report *report)
{
    struct texts lines = {0};
    const struct wal_gap *loss = first_loss(report);
    size_t others = 0;

    EACH (gap, report->gaps)
        if (gap != loss && others++ < MOST_GAPS_SHOWN)
            LIST_ADD(arena, lines, gap_text(arena, gap));
    if (others > MOST_GAPS_SHOWN)
        LIST_ADD(arena, lines,
                 arena_printf(arena, "%s lists %zu more WAL gaps", report_file,
                              others - MOST_GAPS_SHOWN));
    if (report->pending)
        LIST_ADD(arena, lines, "not checked for WAL gaps: the archive, since the runs ended early");
    EACH (text, report->unchecked)
        LIST_ADD(arena, lines, arena_printf(arena, "not checked for WAL gaps: %s", *text));
    return lines;
}

const char *archive_report_complete(struct arena *arena, const struct archive_report *report)
{
    EACH (gap, report->gaps)
        if (gap->state != WAL_GAP_FILLED)
            return NULL;
    if (report->first == NULL || report->last == NULL)
        return NULL;
    return arena_printf(arena, "the archive %shas no WAL gap from %s to %s",
                        report->gaps.count > 0 ? "now " : "", report->first, report->last);
}

struct texts archive_report_lines(struct arena *arena, const struct archive_report *report)
{
    const struct texts warnings = archive_report_warnings(arena, report);
    const char *verdict = first_loss(report) != NULL ? archive_report_failure(arena, report)
                                                     : archive_report_complete(arena, report);
    struct texts lines = {0};

    if (verdict != NULL)
        LIST_ADD(arena, lines, verdict);
    EACH (warning, warnings)
        LIST_ADD(arena, lines, *warning);
    return lines;
}
