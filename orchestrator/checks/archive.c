/* SPDX-License-Identifier: MIT */
/*
 * The archive has no hole: from the base backup to the last finished segment each one is there
 * once, whole, of this server, and goes on where the one before it ended, through every failover;
 * and so is the history file of each timeline. By what the objects hold, never by counters.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/record/record_samples.h"

enum { TIMELINE_DIGITS = 8 };

struct object {
    const json_t *line;
    const char *name;
    struct wal_segment segment; /* when it has no problem */
};

struct archive {
    struct arena *arena;
    const json_t *event, *timeline; /* the look at it; where timelines ended */
    uint64_t segment_bytes;
    size_t count, room, judged, segments, compared;
    uint64_t first_lsn;
    struct object *objects;
    struct reasons bad;
};

/* --- what was found --------------------------------------------------------------------------- */

static void add_object(struct archive *archive, json_t *line)
{
    const char *system = json_text(line, "system", "0");
    struct object object = {.line = line, .name = json_text(line, "name", "")};

    object.segment = (struct wal_segment){.timeline = (uint32_t) json_number(line, "timeline", 0),
                                          .lsn = pg_lsn_parse(json_text(line, "lsn", "")),
                                          .size = archive->segment_bytes,
                                          .carried = (uint64_t) json_number(line, "carried", 0),
                                          .owed = (uint64_t) json_number(line, "owed", 0),
                                          .overwritten = json_flag(line, "overwritten", false)};
    sscanf(system, "%" SCNu64, &object.segment.system);
    arena_adopt(archive->arena, line, (void (*)(void *)) json_decref);
    if (archive->count == archive->room) {
        size_t room = archive->room == 0 ? 256 : 2 * archive->room;
        archive->objects = arena_grow(archive->arena, archive->objects, archive->room, room,
                                      sizeof *archive->objects);
        archive->room = room;
    }
    archive->objects[archive->count++] = object;
}

static enum status load(struct archive *archive, const struct record *record, struct error *err)
{
    const char *path = arena_printf(archive->arena, "%s/ledger/archive.jsonl", record->folder);
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *text = NULL;
    size_t size = 0;
    enum status status = STATUS_OK;

    if (file == NULL)
        return error_system(err, "opening %s", path);
    for (ssize_t length; status == STATUS_OK && (length = getline(&text, &size, file)) > 0;) {
        json_t *line = NULL;
        status = json_parse_text(text, (size_t) length, &line, err);
        if (status == STATUS_OK)
            add_object(archive, line);
    }
    return status;
}

static size_t top_folder(const char *path)
{
    const char *slash = strchr(path, '/');

    return slash != NULL ? (size_t) (slash - path) + 1 : 0;
}

/* An archiver may keep what this cluster was before an upgrade, in a folder beside: not our matter.
 */
static void drop_others(struct archive *archive)
{
    const char *first = json_text(archive->event, "first", ""), *home = NULL;
    size_t kept = 0;

    for (size_t i = 0; i < archive->count && home == NULL; i++)
        if (strcmp(archive->objects[i].name, first) == 0)
            home = json_text(archive->objects[i].line, "object", "");
    for (size_t i = 0; i < archive->count; i++) {
        const char *path = json_text(archive->objects[i].line, "object", "");
        if (home == NULL ||
            (top_folder(path) == top_folder(home) && strncmp(path, home, top_folder(home)) == 0))
            archive->objects[kept++] = archive->objects[i];
    }
    archive->count = kept;
}

/* The object of that name; another one beside it is a finding. */
static const struct object *find(struct archive *archive, const char *name)
{
    const struct object *found = NULL;

    for (size_t i = 0; i < archive->count; i++) {
        if (strcmp(archive->objects[i].name, name) != 0)
            continue;
        if (found != NULL)
            reasons_add(&archive->bad, "%s is there twice", name);
        found = &archive->objects[i];
    }
    return found;
}

static const struct object *want(struct archive *archive, const char *name)
{
    const struct object *object = find(archive, name);
    const char *problem = object != NULL ? json_text(object->line, "problem", NULL) : NULL;

    archive->judged++;
    if (object == NULL)
        reasons_add(&archive->bad, "%s is missing", name);
    if (problem != NULL)
        reasons_add(&archive->bad, "%s is damaged: %s", name, problem);
    return problem == NULL ? object : NULL;
}

/* --- what must be there ----------------------------------------------------------------------- */

/* Whole, at its place, and still not what the server wrote: somebody else archives there, too. */
static void compare(struct archive *archive, const struct object *object)
{
    const json_t *sum = json_object_get(json_object_get(archive->event, "server"), object->name);

    if (sum == NULL)
        return;
    archive->compared++;
    if (json_integer_value(sum) != json_number(object->line, "crc", -1))
        reasons_add(&archive->bad, "%s is not what the server has under that name", object->name);
}

static void judge_segments(struct archive *archive)
{
    const struct object *before = NULL;
    uint64_t lsn = 0, last = 0;
    const json_t *history = json_object_get(archive->timeline, "history");
    uint32_t timeline, newest = (uint32_t) json_number(archive->timeline, "timeline", 0);
    struct error error = {0};

    if (!wal_name_parse(json_text(archive->event, "first", ""), archive->segment_bytes, &timeline,
                        &lsn) ||
        !wal_name_parse(json_text(archive->event, "last", ""), archive->segment_bytes, &timeline,
                        &last))
        return;
    archive->first_lsn = lsn;
    for (; lsn <= last; lsn += archive->segment_bytes) {
        char name[WAL_NAME_SIZE];
        wal_name(wal_timeline_at(history, newest, lsn + archive->segment_bytes), lsn,
                 archive->segment_bytes, name);
        const struct object *object = want(archive, name);
        archive->segments++;
        if (object != NULL)
            compare(archive, object);
        if (before != NULL && object != NULL &&
            wal_segment_follows(&before->segment, &object->segment, &error) != STATUS_OK)
            reasons_add(&archive->bad, "%s does not follow %s: %s", name, before->name,
                        error.message);
        before = object;
    }
}

/*
 * Who restores finds the way from one timeline to the next in these files alone. What lies before
 * the backup nobody needs: the archive may be younger than that.
 */
static void judge_histories(struct archive *archive)
{
    const json_t *history = json_object_get(archive->timeline, "history");

    for (size_t i = 0; i < json_array_size(history); i++) {
        const json_t *entry = json_array_get(history, i);
        const json_t *next = json_array_get(history, i + 1);
        if (pg_lsn_parse(json_text(entry, "lsn", "")) < archive->first_lsn)
            continue;
        uint32_t of =
            (uint32_t) json_number(next != NULL ? next : archive->timeline, "timeline", 0);
        const char *name = arena_printf(archive->arena, "%08" PRIX32 ".history", of);
        const struct object *object = want(archive, name);
        if (object != NULL &&
            strstr(json_text(object->line, "history", ""), json_text(entry, "lsn", "?")) == NULL)
            reasons_add(&archive->bad, "%s does not say that timeline %lld ended at %s", name,
                        (long long) json_number(entry, "timeline", 0),
                        json_text(entry, "lsn", "?"));
    }
}

/* Whoever restores follows the newest timeline that has a history there. */
static void judge_strangers(struct archive *archive)
{
    int64_t newest = json_number(archive->timeline, "timeline", 0);

    for (size_t i = 0; i < archive->count; i++) {
        const struct object *object = &archive->objects[i];
        if (json_object_get(object->line, "history") != NULL &&
            strtoll(object->name, NULL, 16) > newest)
            reasons_add(&archive->bad,
                        "%s is of a timeline that this cluster never had, and a restore would "
                        "follow it",
                        object->name);
    }
}

/* --- how it went meanwhile -------------------------------------------------------------------- */

struct course {
    int64_t waiting, failed; /* the most segments at once; attempts, of all servers */
    int64_t counted;         /* failures by the sample before; -1: there was none */
};

/* A server that crashed counts from 0 again. */
static void take_sample(void *argument, int64_t at_ns, const json_t *sample)
{
    struct course *course = argument;
    const json_t *archiver = json_object_get(json_object_get(sample, "views"), "archiver");
    int64_t waiting = json_number(archiver, "waiting", 0);
    int64_t counted = json_number(archiver, "failed_count", course->counted);

    (void) at_ns;
    if (waiting > course->waiting)
        course->waiting = waiting;
    if (course->counted >= 0)
        course->failed += counted >= course->counted ? counted - course->counted : counted;
    course->counted = counted;
}

/* By the servers' own counters: it explains, and never decides. */
static const char *tell_course(const struct record *record, struct arena *arena,
                               struct check_result *result)
{
    struct record_samples *samples = record_samples_load(arena, record);
    struct course course = {0};

    for (const char *const *node = database_nodes(record, arena); *node != NULL; node++) {
        const struct record_stream *stream = record_samples_find(samples, *node, "postgres");
        course.counted = -1;
        if (stream == NULL || stream->problem != NULL ||
            record_samples_read(record, stream, take_sample, &course, NULL) != STATUS_OK)
            check_unjudged(result, "the backlog of %s: there are no samples of it", *node);
    }
    check_detail(result, "most_waiting", json_integer(course.waiting));
    check_detail(result, "failed_attempts", json_integer(course.failed));
    if (course.waiting <= 1 && course.failed == 0)
        return "";
    return arena_printf(arena,
                        "; meanwhile up to %" PRId64 " waited, and %" PRId64 " attempts failed",
                        course.waiting, course.failed);
}

/* --- the check -------------------------------------------------------------------------------- */

static const char *find_unknown(const struct record *record, const struct archive *archive)
{
    const json_t *backup = record_last(record, "backup");
    const json_t *error = json_object_get(backup, "error");

    if (error == NULL)
        error = json_object_get(archive->event, "error");
    if (error != NULL)
        return json_text(error, "message", "?");
    if (backup == NULL)
        return "the topology has no archive, or no base backup was made";
    if (archive->event == NULL || archive->timeline == NULL)
        return "nobody has looked into it";
    return NULL;
}

/* One that is encrypted is not damaged, and nothing in it can be judged. */
static bool is_foreign(const struct archive *archive)
{
    size_t segments = 0, foreign = 0;

    for (size_t i = 0; i < archive->count; i++) {
        segments += json_object_get(archive->objects[i].line, "history") == NULL;
        foreign += json_flag(archive->objects[i].line, "foreign", false);
    }
    return foreign > 0 && foreign == segments;
}

static const char *first_problem(const struct archive *archive)
{
    for (size_t i = 0; i < archive->count; i++)
        if (json_flag(archive->objects[i].line, "foreign", false))
            return json_text(archive->objects[i].line, "problem", "?");
    return "?";
}

/* Is a complaint about segments that were judged here? */
static bool is_refuted(const struct archive *archive, const json_t *complaint)
{
    const char *first = json_text(archive->event, "first", ""), *from;

    from = json_text(complaint, "first", "");
    return archive->bad.count == 0 && strlen(from) == strlen(first) &&
           strcmp(from + TIMELINE_DIGITS, first + TIMELINE_DIGITS) >= 0;
}

/* What the archiver itself thinks of it: evidence, and never the verdict. */
static const char *own_word(const struct record *record, const struct archive *archive)
{
    const json_t *event = record_last(record, "verify"), *complaint;
    const json_t *complaints = json_object_get(event, "complaints");
    const char *name = json_text(event, "archiver", "?"), *text = "";
    size_t i;

    if (complaints == NULL)
        return event == NULL ? "" : "; its archiver could not be asked";
    if (json_array_size(complaints) == 0)
        return arena_printf(archive->arena, "; %s itself %s", name,
                            archive->bad.count == 0 ? "agrees" : "sees nothing wrong");
    json_array_foreach(complaints, i, complaint)
    {
        text = arena_printf(archive->arena, "%s; %s itself says: %s%s", text, name,
                            json_text(complaint, "text", "?"),
                            is_refuted(archive, complaint) ? ", but they are there" : "");
    }
    return text;
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct archive archive = {.arena = arena,
                              .event = record_last(record, "archive"),
                              .timeline = record_last(record, "timeline"),
                              .bad.arena = arena};
    const char *unknown = find_unknown(record, &archive);

    (void) params;
    ret_result->unit = "objects";
    ret_result->evidence = "ledger/archive.jsonl";
    if (unknown != NULL) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE, "%s", unknown);
        return STATUS_OK;
    }
    archive.segment_bytes = (uint64_t) json_number(archive.event, "segment_bytes", 1 << 24);
    enum status status = load(&archive, record, err);
    if (status != STATUS_OK)
        return status;
    if (is_foreign(&archive)) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE, "nothing in it can be read: %s",
                       first_problem(&archive));
        return STATUS_OK;
    }
    drop_others(&archive);
    judge_segments(&archive);
    judge_histories(&archive);
    judge_strangers(&archive);
    if (json_object_get(archive.event, "server") == NULL)
        check_unjudged(ret_result, "whether it is what the server wrote: that did not answer");
    ret_result->value = json_integer((json_int_t) archive.judged);
    check_detail(ret_result, "compared", json_integer((json_int_t) archive.compared));
    check_detail(ret_result, "drained_ms",
                 json_integer(json_number(archive.event, "waited_ms", -1)));
    const char *word = arena_printf(arena, "%s%s", tell_course(record, arena, ret_result),
                                    own_word(record, &archive));
    if (archive.bad.count > 0)
        check_conclude(ret_result, VERDICT_FAIL, "%s%s", reasons_text(&archive.bad), word);
    else if (archive.segments == 0)
        check_conclude(ret_result, VERDICT_INCONCLUSIVE, "no segment was finished during the run");
    else
        check_conclude(ret_result, VERDICT_PASS,
                       "%zu objects from %s on are there and whole%s; the last one was waited for "
                       "%.1f s%s",
                       archive.judged, json_text(archive.event, "first", ""),
                       json_object_get(archive.event, "through") != NULL ? ", as its archiver reads"
                                                                         : "",
                       (double) json_number(archive.event, "waited_ms", 0) / 1000, word);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "earlier",
     .type = PARAM_INTEGER,
     .fallback = "0",
     .maximum = 100000,
     .help = "so many base backups from before the run are wanted, too, with all WAL since"},
    {.name = NULL}};

const struct check check_archive = {
    .name = "archive",
    .summary = "every segment and history file since the base backup is in the archive, and whole",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_archive.c: a_segment_that_is_missing",
    .params = params,
    .by_name = true,
    .judge = judge,
};
