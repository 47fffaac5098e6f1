/* SPDX-License-Identifier: MIT */
/*
 * The archive has no hole: from the base backup to the last finished segment each one is there
 * once, whole, of this server, and goes on where the one before it ended, through every failover;
 * and so is the history file of each timeline. By what the objects hold, never by counters.
 *
 * If the primary still has a segment, both copies must be equal up to their last record. When the
 * archive is read through restore_command, a file that the archiver repeatedly fails to fetch while
 * it fetches others is damaged, and other errors are inconclusive. Duplicates are not seen that
 * way, and of other timelines only the next one.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/pg/pg.h"
#include "lib/pg/unpack.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/turns.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/record/record_archive.h"

enum { TIMELINE_DIGITS = 8 };

struct archive {
    struct arena *arena;
    const struct event_archive *event;
    const struct history *history;
    uint64_t segment_bytes, first_lsn, last_lsn;
    struct record_archive objects;
    size_t judged, segments, compared;
    const char *missing; /* the first such file, or NULL */
    struct reasons bad, doubtful;
};

/* --- what was found --------------------------------------------------------------------------- */

static size_t top_folder(const char *path)
{
    const char *slash = strchr(path, '/');

    return slash != NULL ? (size_t) (slash - path) + 1 : 0;
}

/* An archiver may keep the WAL from before an upgrade in another directory. */
static void drop_others(struct archive *archive)
{
    const char *home = NULL;
    size_t kept = 0;

    EACH (object, archive->objects) {
        if (strcmp(object->entry.name, archive->event->first) == 0) {
            home = object->entry.path;
            break;
        }
    }
    if (home == NULL)
        return;
    EACH (object, archive->objects) {
        const char *path = object->entry.path;
        if (top_folder(path) == top_folder(home) && strncmp(path, home, top_folder(home)) == 0)
            archive->objects.items[kept++] = *object;
    }
    archive->objects.count = kept;
}

static int by_name(const void *left, const void *right)
{
    const struct archive_object *a = left, *b = right;
    int order = strcmp(a->entry.name, b->entry.name);

    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

static size_t stem_length(const char *path)
{
    return strlen(path) - unpack_suffix(path);
}

/* Nodes with different compression methods store the same file under different suffixes. */
static bool is_recompressed(const struct archive_object *a, const struct archive_object *b)
{
    const char *first = a->entry.path, *second = b->entry.path;

    if (strcmp(first, second) == 0 || stem_length(first) != stem_length(second) ||
        strncmp(first, second, stem_length(first)) != 0)
        return false;
    if (a->entry.foreign || b->entry.foreign) /* not known, which is reported as such */
        return true;
    if (a->entry.problem != NULL || b->entry.problem != NULL)
        return false;
    return a->history != NULL && b->history != NULL ? strcmp(a->history, b->history) == 0
                                                    : a->segment.crc == b->segment.crc;
}

static void doubt(struct archive *archive, const struct archive_object *object)
{
    reasons_add(&archive->doubtful, "%s could not be read: %s", object->entry.name,
                object->entry.problem);
}

static void judge_twin(struct archive *archive, const struct archive_object *twin,
                       const struct archive_object *object)
{
    if (!is_recompressed(twin, object))
        reasons_add(&archive->bad, "%s was archived more than once", object->entry.name);
    else if (twin->entry.foreign)
        doubt(archive, twin);
}

/* The last object with that name; another one is a finding. The objects are sorted. */
static const struct archive_object *find(struct archive *archive, const char *name)
{
    const struct archive_object *objects = archive->objects.items;
    size_t low = 0, high = archive->objects.count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (strcmp(objects[middle].entry.name, name) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == 0 || strcmp(objects[low - 1].entry.name, name) != 0)
        return NULL;
    for (size_t i = low - 1; i > 0 && strcmp(objects[i - 1].entry.name, name) == 0; i--)
        judge_twin(archive, &objects[i - 1], &objects[low - 1]);
    return &objects[low - 1];
}

static const struct archive_object *want(struct archive *archive, const char *name)
{
    const struct archive_object *object = find(archive, name);
    const char *problem = object != NULL ? object->entry.problem : NULL;

    archive->judged++;
    if (object == NULL && archive->missing == NULL)
        archive->missing = arena_strdup(archive->arena, name);
    if (object == NULL)
        reasons_add(&archive->bad, "%s is missing", name);
    if (problem != NULL && object->entry.foreign)
        doubt(archive, object);
    else if (problem != NULL)
        reasons_add(&archive->bad, "%s is damaged: %s", name, problem);
    return problem == NULL ? object : NULL;
}

/* --- what must be there ----------------------------------------------------------------------- */

/* An intact segment may still be that of another server that archives to the same place. */
static void compare(struct archive *archive, const struct archive_object *object)
{
    const char *name = object->entry.name;
    struct opt_int sum = values_int(archive->event->server, name);

    archive->compared += sum.known;
    if (sum.known && sum.value != object->segment.crc)
        reasons_add(&archive->bad, "%s differs from the primary's copy", name);
    if (!sum.known && values_has(archive->event->server, name))
        reasons_add(&archive->doubtful, "the primary's checksum of %s is not a number", name);
}

static struct wal_segment segment_of(const struct archive *archive,
                                     const struct archive_object *object)
{
    return (struct wal_segment){.timeline = (uint32_t) object->segment.timeline,
                                .lsn = object->segment.lsn,
                                .size = archive->segment_bytes,
                                .system = object->system,
                                .carried = (uint64_t) object->segment.carried,
                                .owed = (uint64_t) object->segment.owed,
                                .overwritten = object->segment.overwritten};
}

static void judge_continuation(struct archive *archive, const struct archive_object *before,
                               const struct archive_object *object)
{
    struct wal_segment first = segment_of(archive, before), second = segment_of(archive, object);
    struct error error = {0};

    if (wal_segment_follows(&first, &second, &error) != STATUS_OK)
        reasons_add(&archive->bad, "%s does not follow %s: %s", object->entry.name,
                    before->entry.name, error.message);
}

/* The timeline whose copy of a segment counts: the newest that began before the segment's end. */
static uint32_t timeline_at(const struct history *history, uint64_t end_lsn)
{
    EACH (ancestor, *history)
        if (end_lsn <= ancestor->lsn)
            return (uint32_t) ancestor->timeline;
    return history->timeline;
}

static void judge_segments(struct archive *archive)
{
    const struct archive_object *before = NULL;
    uint64_t bytes = archive->segment_bytes;

    for (uint64_t lsn = archive->first_lsn; lsn <= archive->last_lsn; lsn += bytes) {
        char name[WAL_NAME_SIZE];
        wal_name(timeline_at(archive->history, lsn + bytes), lsn, bytes, name);
        const struct archive_object *object = want(archive, name);
        archive->segments++;
        if (object != NULL)
            compare(archive, object);
        if (before != NULL && object != NULL)
            judge_continuation(archive, before, object);
        before = object;
    }
}

/* The lines of a history file are "TIMELINE<tab>LSN<tab>REASON". */
static bool lists_end(const char *text, const struct run_timeline_end *end)
{
    for (const char *line = text; line != NULL; line = strchr(line + 1, '\n')) {
        char *rest = NULL, lsn[PG_LSN_TEXT_SIZE];

        if (strtoll(line, &rest, 10) == end->timeline && rest != line) {
            rest += strspn(rest, " \t");
            snprintf(lsn, sizeof lsn, "%.*s", (int) strcspn(rest, " \t\n"), rest);
            return pg_lsn_parse(lsn) == end->lsn;
        }
        if (*line == '\0')
            break;
    }
    return false;
}

/*
 * A restore gets from one timeline to the next by these files alone. It needs none from before the
 * base backup, and the archive may be younger than those.
 */
static void judge_histories(struct archive *archive)
{
    const struct history *history = archive->history;

    for (size_t i = 0; i < history->count; i++) {
        const struct run_timeline_end *end = &history->items[i];
        uint32_t next = i + 1 < history->count ? (uint32_t) end[1].timeline : history->timeline;
        char lsn[PG_LSN_TEXT_SIZE];

        if (end->lsn < archive->first_lsn)
            continue;
        const char *name = arena_printf(archive->arena, "%08" PRIX32 ".history", next);
        const struct archive_object *object = want(archive, name);
        pg_lsn_text(end->lsn, lsn);
        if (object != NULL && !lists_end(object->history, end))
            reasons_add(&archive->bad, "%s does not say that timeline %" PRId64 " ended at %s",
                        name, end->timeline, lsn);
    }
}

/* A restore follows the newest timeline that has a history file. */
static void judge_strangers(struct archive *archive)
{
    EACH (object, archive->objects)
        if (strstr(object->entry.name, ".history") != NULL &&
            strtoll(object->entry.name, NULL, 16) > archive->history->timeline)
            reasons_add(&archive->bad,
                        "%s belongs to a timeline that this cluster never had; a restore would "
                        "follow it",
                        object->entry.name);
}

/* --- the backlog during the run --------------------------------------------------------------- */

struct backlog {
    struct opt_int waiting; /* the most segments at once */
    struct opt_int failed;  /* attempts, of all servers */
};

/* The counter of a server that crashed starts at 0 again. */
static void take_archiver(struct backlog *backlog, const struct sample_archiver *now,
                          struct opt_int *previous)
{
    if (now->waiting.known && now->waiting.value >= backlog->waiting.value)
        backlog->waiting = now->waiting;
    if (!now->failed_count.known)
        return;
    int64_t count = now->failed_count.value;
    backlog->failed.known = true;
    if (previous->known)
        backlog->failed.value += count >= previous->value ? count - previous->value : count;
    *previous = now->failed_count;
}

static struct backlog find_backlog(struct analysis *analysis, struct check_result *result)
{
    const char *const *nodes = database_nodes(analysis->record, analysis->arena);
    struct backlog backlog = {0};

    for (; *nodes != NULL; nodes++) {
        struct sample_cursor at =
            samples_of_views(analysis, "archive", *nodes, INT64_MIN, INT64_MAX);
        struct opt_int previous = {0};

        while (samples_next(&at))
            if (at.postgres->views.archiver != NULL)
                take_archiver(&backlog, at.postgres->views.archiver, &previous);
        if (at.problem != NULL)
            check_unjudged(result, "archive backlog of %s: %s", *nodes, at.problem);
    }
    return backlog;
}

/* By the servers' own counters, which never decide the verdict. */
static const char *report_backlog(struct analysis *analysis, struct check_result *result)
{
    struct backlog backlog = find_backlog(analysis, result);
    const char *text = "";

    check_detail(result, "most_waiting",
                 backlog.waiting.known ? json_integer(backlog.waiting.value) : json_null());
    check_detail(result, "failed_attempts",
                 backlog.failed.known ? json_integer(backlog.failed.value) : json_null());
    if (backlog.waiting.value > 1)
        text = arena_printf(analysis->arena, "; peak backlog %" PRId64 " segments",
                            backlog.waiting.value);
    if (backlog.failed.value > 0)
        text = arena_printf(analysis->arena, "%s; failed archive attempts: %" PRId64, text,
                            backlog.failed.value);
    return text;
}

/* --- the check -------------------------------------------------------------------------------- */

static bool give_up(struct archive *archive, const char *reason)
{
    reasons_add(&archive->doubtful, "%s", reason);
    return false;
}

static bool read_range(const struct record *record, struct archive *archive)
{
    const struct event_backup *backup = RECORD_LAST(record, backup);
    const struct event_archive *event = archive->event;
    uint32_t timeline;

    if (backup != NULL && backup->error != NULL)
        return give_up(archive, backup->error->message);
    if (event != NULL && event->error != NULL)
        return give_up(archive, event->error->message);
    if (backup == NULL)
        return give_up(archive, "the topology has no archive, or no base backup was taken");
    if (event == NULL)
        return give_up(archive, "the archive was not read");
    if (!archive->history->known)
        return give_up(archive, "the timeline history of the final primary was not recorded");
    archive->segment_bytes = (uint64_t) event->segment_bytes;
    if (event->segment_bytes < WAL_SEGMENT_LEAST ||
        !wal_name_parse(event->first, archive->segment_bytes, &timeline, &archive->first_lsn) ||
        !wal_name_parse(event->last, archive->segment_bytes, &timeline, &archive->last_lsn))
        return give_up(archive, "the journal has no valid range of WAL segments for the archive");
    return true;
}

/* An encrypted archive is not damaged. NULL unless that is all there is. */
static const char *foreign_text(const struct archive *archive)
{
    const char *problem = NULL;

    EACH (object, archive->objects) {
        if (object->history == NULL && !object->entry.foreign)
            return NULL;
        if (problem == NULL)
            problem = object->entry.problem;
    }
    return problem == NULL
               ? NULL
               : arena_printf(archive->arena, "no file in the archive is readable: %s", problem);
}

static bool read_objects(const struct record *record, struct archive *archive)
{
    int64_t listed = archive->event->segments + archive->event->histories;

    archive->objects = record_archive_load(archive->arena, record);
    if (archive->objects.problem != NULL)
        return give_up(archive, archive->objects.problem);
    if ((int64_t) archive->objects.count < listed)
        return give_up(archive, arena_printf(archive->arena,
                                             RECORD_ARCHIVE_FILE
                                             " is incomplete: it has %zu of %" PRId64 " lines",
                                             archive->objects.count, listed));
    const char *foreign = foreign_text(archive);
    if (foreign != NULL)
        give_up(archive, foreign);
    if (archive->event->fetch_error != NULL)
        give_up(archive, archive->event->fetch_error);
    return foreign == NULL;
}

/* Is a complaint about segments that were found intact here? */
static bool is_refuted(const struct archive *archive, const struct run_complaint *complaint)
{
    const char *first = archive->event->first;

    return archive->bad.count == 0 && complaint->first != NULL &&
           strlen(complaint->first) == strlen(first) &&
           strcmp(complaint->first + TIMELINE_DIGITS, first + TIMELINE_DIGITS) >= 0;
}

/* The archiver's own verification, which never decides the verdict. */
static const char *verification_text(const struct record *record, const struct archive *archive)
{
    const struct event_verify *event = RECORD_LAST(record, verify);
    const char *text = "";

    if (event == NULL)
        return "";
    if (event->error != NULL)
        return "; the archiver's own verification could not be run";
    if (event->complaints.count == 0)
        return arena_printf(archive->arena, "; %s %s", event->archiver,
                            archive->bad.count == 0 ? "agrees" : "reports no problem");
    EACH (complaint, event->complaints)
        text = arena_printf(archive->arena, "%s; %s reports: %s%s", text, event->archiver,
                            complaint->text,
                            is_refuted(archive, complaint) ? " (Ordeal found them intact)" : "");
    return text;
}

/* Who should have archived the first missing file, and what is known against that member. */
static const char *blame_text(const struct record *record, const struct archive *archive)
{
    if (archive->missing == NULL || RECORD_LAST(record, archiver_blocked) != NULL)
        return "";
    const char *node = turn_on_timeline(
        record,
        strtoll(arena_strndup(archive->arena, archive->missing, TIMELINE_DIGITS), NULL, 16));
    if (node == NULL)
        return "";
    RECORD_EACH (record, member_unfit, finding)
        if (strcmp(finding->node, node) == 0 && strstr(finding->text, "archiver's") != NULL)
            return arena_printf(archive->arena, "; on %s, %.*s", node,
                                (int) strcspn(finding->text, ";"), finding->text);
    return arena_printf(archive->arena, "; %s was the primary then, so check its archive_command",
                        node);
}

static void conclude(const struct archive *archive, const char *notes, struct check_result *result)
{
    const struct event_archive *event = archive->event;
    const char *wait = event->waited_ms <= 0
                           ? ""
                           : arena_printf(archive->arena, "; waited %.1f s for the last segment",
                                          (double) event->waited_ms / 1000);

    if (archive->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s%s", reasons_text(&archive->bad), notes);
    else if (archive->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&archive->doubtful));
    else if (archive->segments == 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "no WAL segment was completed during the run");
    else
        check_conclude(result, VERDICT_PASS, "all %zu files since %s are archived and intact%s%s%s",
                       archive->judged, event->first,
                       event->through != NULL ? " (read through the archiver)" : "", wait, notes);
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *)
{
    const struct record *record = analysis->record;
    struct archive archive = {.arena = analysis->arena,
                              .event = RECORD_LAST(record, archive),
                              .history = &analysis->history,
                              .bad.arena = analysis->arena,
                              .doubtful.arena = analysis->arena};

    result->unit = "objects";
    result->evidence = RECORD_ARCHIVE_FILE;
    if (!read_range(record, &archive) || !read_objects(record, &archive)) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&archive.doubtful));
        return STATUS_OK;
    }
    drop_others(&archive);
    if (archive.objects.count > 1)
        qsort(archive.objects.items, archive.objects.count, sizeof *archive.objects.items, by_name);
    judge_segments(&archive);
    judge_histories(&archive);
    judge_strangers(&archive);
    if (archive.event->server.json == NULL)
        check_unjudged(
            result, "whether the segments match the primary's copies: the primary did not answer");
    result->value = json_integer((json_int_t) archive.judged);
    check_detail(result, "compared", json_integer((json_int_t) archive.compared));
    check_detail(result, "drained_ms", json_integer(archive.event->waited_ms));
    conclude(&archive,
             arena_printf(archive.arena, "%s%s%s", blame_text(record, &archive),
                          report_backlog(analysis, result), verification_text(record, &archive)),
             result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "earlier",
     .type = PARAM_INTEGER,
     .fallback = "0",
     .maximum = 100000,
     .help = "number of base backups from before the run whose WAL must also be complete"},
    {.name = NULL}};

const struct check check_archive = {
    .name = "archive",
    .summary = "every WAL segment and history file since the base backup is archived and intact",
    .method = "After a final WAL switch, every file in the archive is decompressed, and its page "
              "headers and record checksums are verified.",
    .details = "From the run's base backup, or else from its start, each segment and history file "
               "must exist once and belong to this cluster.",
    .advice = "Take a base backup now, since no restore can pass a gap. Then check that "
              "archive_command reports its errors.",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_archive.c: a_segment_that_is_missing",
    .params = params,
    .by_name = true,
    .limitation = "Base backups are not read. To test one, add the restore check to the scenario.",
    .example = "earlier=1",
    .finds_damage = true,
    .needs = CHECK_NEEDS_ARCHIVE,
    .needs_agents = true,
    .evaluate = evaluate,
};
