/* SPDX-License-Identifier: MIT */
/*
 * Scans every segment since the base backup, after the recovery. The primary switches its segment
 * and gets the time to archive it. The repository is then read directly; if that leaves a doubt, it
 * is read again through the archiver. Last, the archiver's own verification runs.
 */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "orchestrator/engine/parts/archive.h"
#include "topologies/archive/requests.h"

enum {
    SWITCH_MS = 10000,
    DRAIN_MS = 30000, /* without another archived segment */
    BACKLOG_POLL_MS = 5000,
    RETRY_MS = 500,
    SETTLE_MS = 3000 /* what each scan may wait when that time is used up */
};

/* The segments to scan. */
struct range {
    const struct ha_member *primary;
    const char *first;
    char last[WAL_NAME_SIZE];
    int64_t segment_bytes;
    int64_t within_ms;  /* the user's limit for each job, or 0 */
    int64_t drain_ns;   /* until then segments are waited for */
    int64_t waited_ms;  /* for the server to archive them */
    struct values sums; /* of the server's copies; may be empty */
};

bool archive_switch_segment(struct engine *engine, const struct ha_member *primary,
                            char last[WAL_NAME_SIZE])
{
    const struct archive_switch_reply *reply = NULL;
    bool switched = CLUSTER_CALL(engine->arena, engine->cluster, primary->node->name,
                                 archive_switch, SWITCH_MS + ARCHIVE_ANSWER_MS, &reply, NULL,
                                 .run = engine->run, .timeout_ms = KNOWN(SWITCH_MS)) == STATUS_OK;

    archive_name_at(
        primary, switched ? reply->lsn - 1 : primary->lsn - archive_segment_bytes(primary), last);
    return switched;
}

/* What never comes must leave half of the user's limit to read the others. */
static int64_t patience_ns(const struct engine *engine)
{
    int64_t limit_ms = engine->topology->archive.restore_ms;

    return deadline_in_ms(limit_ms > 0 ? MIN(limit_ms / 2, DRAIN_MS) : DRAIN_MS);
}

enum status archive_backlog_after(struct engine *engine, const struct ha_member *primary,
                                  const char *last, int64_t wait_ms, int64_t *ret_count)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_backlog_reply *reply = NULL;
    int64_t timeout_ms = wait_ms + SWITCH_MS;
    uint64_t bytes = archive_segment_bytes(primary), oldest_lsn = 0, last_lsn = 0;
    uint32_t timeline;

    TRY(CLUSTER_CALL(arena, engine->cluster, primary->node->name, archive_backlog,
                     timeout_ms + ARCHIVE_ANSWER_MS, &reply, NULL, .run = engine->run, .last = last,
                     .wait_ms = KNOWN(wait_ms), .timeout_ms = KNOWN(timeout_ms)));
    bool waiting = wal_name_parse(reply->oldest, bytes, &timeline, &oldest_lsn) &&
                   wal_name_parse(last, bytes, &timeline, &last_lsn) && oldest_lsn <= last_lsn;
    *ret_count = waiting ? (int64_t) ((last_lsn - oldest_lsn) / bytes) + 1 : 0;
    return STATUS_OK;
}

/* The position of the oldest segment that waits, if so many through `last` do. */
static uint64_t backlog_lsn(const struct ha_member *primary, const char *last, int64_t count)
{
    uint64_t bytes = archive_segment_bytes(primary), lsn = 0;
    uint32_t timeline;

    return wal_name_parse(last, bytes, &timeline, &lsn) ? lsn + bytes - (uint64_t) count * bytes
                                                        : 0;
}

static void show_backlog(struct engine *engine, const struct ha_member *primary, int64_t left)
{
    char text[80];

    snprintf(text, sizeof text, "waiting for the archiver; segments left: %lld", (long long) left);
    progress_work(engine->progress, primary->node->name, text);
}

/* One standstill is waited for only once. */
struct archive_wait archive_await(struct engine *engine, const struct ha_member *primary,
                                  const char *last)
{
    int64_t begun_ns = clock_boot_ns(), limit_ms = engine->topology->archive.restore_ms;
    int64_t left = INT64_MAX;
    struct archive_wait wait = {.patience_ns = patience_ns(engine)};
    enum status status = archive_backlog_after(engine, primary, last, 0, &left);

    if (status == STATUS_OK && left > 0 &&
        backlog_lsn(primary, last, left) == archive_of(engine)->stalled_lsn)
        return (struct archive_wait){.patience_ns = begun_ns};
    for (int64_t fewest = left; left > 0 && !deadline_passed(wait.patience_ns);) {
        /* A poll that fails is no progress, and no end either. */
        if (status == STATUS_OK)
            show_backlog(engine, primary, left);
        else if (cluster_pause(engine->cluster, RETRY_MS, NULL) != STATUS_OK)
            break;
        status = archive_backlog_after(
            engine, primary, last, MIN(deadline_left_ms(wait.patience_ns), BACKLOG_POLL_MS), &left);
        wait.ms = (clock_boot_ns() - begun_ns) / NS_PER_MS;
        if (left == 0 || left >= fewest)
            continue;
        fewest = left;
        wait.patience_ns = patience_ns(engine);
        if (limit_ms > 0 && wait.ms >= limit_ms) {
            wait.late_segments = fewest;
            return wait;
        }
    }
    wait.complete = left == 0;
    if (wait.complete && archive_of(engine)->stalled_node == primary->node->name)
        archive_of(engine)->stalled_node = NULL;
    if (status == STATUS_OK && left > 0) {
        archive_of(engine)->stalled_lsn = backlog_lsn(primary, last, left);
        archive_of(engine)->stalled_node = primary->node->name;
        archive_name_at(primary, archive_of(engine)->stalled_lsn, archive_of(engine)->stalled);
        journal_note(engine->journal, "the archiver of %s stands still; segments left: %lld",
                     primary->node->name, (long long) left);
    }
    return wait;
}

void archive_await_backlog(struct engine *engine, const struct ha_member *primary)
{
    char last[WAL_NAME_SIZE];
    int64_t count = 0;

    archive_name_at(primary, primary->lsn - archive_segment_bytes(primary), last);
    if (archive_backlog_after(engine, primary, last, 0, &count) != STATUS_OK || count == 0)
        return;
    archive_of(engine)->late_lsn = backlog_lsn(primary, last, count);
    archive_of(engine)->late_ms = archive_await(engine, primary, last).ms;
}

/* The checksums of the segments that the primary still has; none if it does not answer. */
static struct values sums_of(struct engine *engine, const struct range *range)
{
    const struct job_limits limits = engine_job_limits(engine, ARCHIVE_STALL_MS, range->within_ms);
    const struct archive_wal_reply *reply = NULL;

    if (CLUSTER_CALL(engine->arena, engine->cluster, range->primary->node->name, archive_wal,
                     limits.call_ms, &reply, NULL, .run = engine->run,
                     .segment_bytes = range->segment_bytes, .first = range->first,
                     .last = range->last, .timeout_ms = limits.timeout_ms,
                     .stall_ms = limits.stall_ms) != STATUS_OK)
        return (struct values){0};
    return reply->segments;
}

/* ---- two ways to its content ---- */

uint32_t archive_timeline_at(const struct ha_member *primary, uint64_t end_lsn)
{
    EACH (earlier, primary->server.history)
        if (end_lsn <= earlier->lsn)
            return (uint32_t) earlier->timeline;
    return primary->timeline;
}

/* The segments of each timeline are one item. `files` grows by their number. */
static struct texts names_of(struct arena *arena, const struct range *range, int64_t *files)
{
    const struct ha_member *primary = range->primary;
    const struct server_timeline *history = primary->server.history.items;
    uint64_t bytes = (uint64_t) range->segment_bytes, first = 0, last = 0;
    uint32_t timeline;
    struct texts names = {0};

    if (!wal_name_parse(range->first, bytes, &timeline, &first) ||
        !wal_name_parse(range->last, bytes, &timeline, &last))
        return names;
    for (uint64_t lsn = first; lsn <= last; lsn += bytes) {
        char name[WAL_NAME_SIZE], end[WAL_NAME_SIZE];

        timeline = archive_timeline_at(primary, lsn + bytes);
        wal_name(timeline, lsn, bytes, name);
        for (++*files; lsn < last && archive_timeline_at(primary, lsn + 2 * bytes) == timeline;
             ++*files)
            lsn += bytes;
        wal_name(timeline, lsn, bytes, end);
        LIST_ADD(arena, names, arena_printf(arena, "%s-%s", name, end));
    }
    for (size_t i = 0, count = primary->server.history.count; i < count; i++) {
        int64_t next = i + 1 < count ? history[i + 1].timeline : primary->timeline;
        if (history[i].lsn < first)
            continue;
        ++*files;
        LIST_ADD(arena, names, arena_printf(arena, "%08X.history", (unsigned) next));
    }
    return names;
}

/* restore_command can also read an encrypted archive, or a store that Ordeal does not know. */
static struct archive_scan_request through_archiver(const struct engine *engine,
                                                    const struct range *range)
{
    struct archive_scan_request request = archiver_scan_fetched(engine->arena, engine->topology);

    request.stranger = arena_printf(engine->arena, "%08X.history", range->primary->timeline + 1);
    return request;
}

/* One scan of the archive. */
struct reading {
    const char *node;
    int64_t files; /* that it had to find */
    enum status status;
    struct error error;
    struct archive_scan_reply found;   /* all zero unless the scan succeeded */
    const char *through, *fetch_error; /* for the journal, or NULL */
};

/* `request` says where the archive is; its other members are filled in here. */
static struct reading scan(struct engine *engine, const char *node, const struct range *range,
                           struct archive_scan_request request)
{
    const struct job_limits limits = engine_job_limits(engine, ARCHIVE_STALL_MS, range->within_ms);
    struct reading reading = {.node = node};
    int64_t left_ms = deadline_left_ms(range->drain_ns);
    OWNED_JSON json_t *result = NULL;

    request.run = engine->run;
    request.timeout_ms = limits.timeout_ms;
    request.stall_ms = limits.stall_ms;
    request.segment_bytes = range->segment_bytes;
    request.first = range->first;
    request.names = names_of(engine->arena, range, &reading.files);
    request.wait_ms = MAX(left_ms, SETTLE_MS);
    request.sums = range->sums;
    reading.status = cluster_call(engine->cluster, node, "archive.scan",
                                  JSON_FROM(archive_scan_request, &request), limits.call_ms,
                                  &result, &reading.error);
    if (reading.status == STATUS_OK)
        reading.found = *REPLY_OF(engine->arena, archive_scan, result);
    else if (request.store.count > 0 || request.fetch != NULL)
        archive_clean(engine, node, request.folder);
    return reading;
}

/* Into the run's ledger, before the next scan on that node replaces the file. */
static void collect(struct engine *engine, struct reading *reading)
{
    if (reading->status == STATUS_OK)
        reading->status =
            collect_file(engine, reading->node, reading->found.file, "ledger", &reading->error);
}

static bool is_complete(const struct reading *reading)
{
    return reading->status == STATUS_OK && reading->found.intact == reading->files;
}

/* A place is known to be the archive only by holding some of this run's WAL. */
static bool is_trusted(const struct reading *reading)
{
    return reading->status == STATUS_OK && reading->found.intact > 0;
}

/*
 * Replaces `best` if the archiver on that node gives a better account. Accounts are never merged:
 * halves of the WAL in two places that no single configuration reads are not an archive.
 */
static enum status ask_archiver(struct engine *engine, const struct archiver *archiver,
                                const struct range *range, const char *node, struct reading *best,
                                struct error *err)
{
    archive_announce(engine, "reading the archive through the archiver on", node, range->within_ms);
    struct reading other = scan(engine, node, range, through_archiver(engine, range));

    if (other.status != STATUS_OK) {
        *err = other.error;
        return error_context(err, "could not read the archive through %s on %s", archiver->name,
                             node);
    }
    if (is_trusted(best) && best->found.foreign == 0 && other.found.intact <= best->found.intact)
        return STATUS_OK;
    other.through = archiver->name;
    *best = other;
    collect(engine, best);
    return STATUS_OK;
}

/* The archiver has failed, so what was not understood in `best` stays unknown. */
static void note_failure(struct arena *arena, struct reading *best, const struct error *error)
{
    bool all_missing = best->status == STATUS_OK && error->code == STATUS_NOT_FOUND;

    if (best->status == STATUS_OK && best->found.foreign > 0) {
        best->fetch_error = arena_strdup(arena, error->message);
    } else if (!is_trusted(best) && best->found.damaged == 0 && !all_missing) {
        struct error direct = best->error;
        best->error = *error;
        if (best->status != STATUS_OK)
            error_context(&best->error, "%s", direct.message);
        best->status = error->code;
    }
}

/*
 * The primary certainly has an archiver, but perhaps only the key that encrypts. What a readable
 * archive lacks may be in a failover storage, and counts only if the node that restores gets it.
 * An archiver in a container cannot write to the scratch directory.
 */
static void read_through(struct engine *engine, const struct archiver *archiver,
                         const struct range *range, struct reading *best)
{
    const char *primary = range->primary->node->name, *reader = best->node;
    bool in_container = engine->topology->database.container_data != NULL;
    const char *first =
        in_container || (is_trusted(best) && best->found.foreign == 0) ? reader : primary;
    struct error error = {0}, second = {0};
    enum status status = ask_archiver(engine, archiver, range, first, best, &error);
    bool unread = status == STATUS_OK ? best->found.damaged > 0 : status != STATUS_NOT_FOUND;

    if (unread && strcmp(first, reader) != 0 &&
        ask_archiver(engine, archiver, range, reader, best, &second) == STATUS_OK)
        return;
    if (status != STATUS_OK)
        note_failure(engine->arena, best, &error);
}

static json_t *describe(const struct reading *reading, const struct range *range)
{
    const struct archive_scan_reply *found = &reading->found;

    return JSON_OF(event_archive, .file = found->file, .segments = found->segments,
                   .histories = found->histories, .wrong = found->wrong, .foreign = found->foreign,
                   .bytes = found->bytes,
                   .waited_ms = found->waited_ms < 0 ? -1 : found->waited_ms + range->waited_ms,
                   .through = reading->through, .fetch_error = reading->fetch_error,
                   .first = range->first, .last = range->last,
                   .segment_bytes = range->segment_bytes, .server = range->sums);
}

/* The files themselves decide if they are all intact, or if one is certainly damaged. */
static void journal_archive(struct engine *engine, const struct archiver *archiver,
                            const struct range *range)
{
    struct reading best = scan(engine, archive_reader(engine)->name, range,
                               archiver_scan_files(engine->arena, engine->topology));

    collect(engine, &best);
    if (!is_complete(&best) && !(is_trusted(&best) && best.found.damaged > 0))
        read_through(engine, archiver, range, &best);
    archive_journal(engine, EVENT_archive, best.node, best.status,
                    best.status == STATUS_OK ? describe(&best, range) : NULL, &best.error);
}

/* ---- one segment ---- */

/* Never through the primary's own archiver, which would find it wherever it has put it. */
static enum status find_segment(struct engine *engine, const struct range *range, struct error *err)
{
    const char *reader = archive_reader(engine)->name;
    struct reading found =
        scan(engine, reader, range, archiver_scan_files(engine->arena, engine->topology));

    if (!is_complete(&found))
        found = scan(engine, reader, range, through_archiver(engine, range));
    if (is_complete(&found))
        return STATUS_OK;
    if (found.status != STATUS_OK && found.status != STATUS_NOT_FOUND)
        return error_set(err, found.status == STATUS_ABORTED ? STATUS_ABORTED : STATUS_UNREACHABLE,
                         "the archive could not be read: %s", found.error.message);
    if (found.found.foreign > 0)
        return error_set(err, STATUS_UNSUPPORTED, "%s cannot decode %s", reader, range->last);
    return error_set(err, STATUS_FAILED,
                     "%s counts as archived, but the cluster's archive lacks it; correct "
                     "archive_command and the archiver's settings on %s, and take a base backup",
                     range->last, range->primary->node->name);
}

enum status archive_try_segment(struct engine *engine, const struct ha_member *primary,
                                struct error *err)
{
    struct range range = {.primary = primary,
                          .within_ms = engine->topology->archive.restore_ms,
                          .segment_bytes = (int64_t) archive_segment_bytes(primary)};

    range.first = range.last;
    if (!archive_switch_segment(engine, primary, range.last))
        return error_set(err, STATUS_UNREACHABLE, "the WAL segment could not be switched");
    const struct archive_wait wait = archive_await(engine, primary, range.last);
    if (wait.complete)
        return engine->topology->archive.tool != NULL ? find_segment(engine, &range, err)
                                                      : STATUS_OK;
    if (wait.late_segments > 0 || archive_of(engine)->stalled_lsn == 0)
        return error_set(err, STATUS_TIMEOUT, "the archiver was not seen to reach %s", range.last);
    return error_set(err, STATUS_FAILED,
                     "the archiver stands still before %s; see the errors of archive_command in "
                     "the log of %s",
                     range.last, primary->node->name);
}

/* ---- the archiver's verification ---- */

static void journal_verify(struct engine *engine, const struct archiver *archiver,
                           const struct range *range)
{
    const char *node = range->primary->node->name;
    const struct archive_use use = archiver_use(engine->topology);
    const char *text = NULL;
    json_t *complaints = json_array();
    struct error error = {0};

    archive_announce(engine, "running the archiver's verification on", node, range->within_ms);
    enum status status =
        archive_query(engine, engine->arena, node, archiver_argv(archiver->verify, &use),
                      ARCHIVE_STALL_MS, range->within_ms, &text, &error);
    if (status == STATUS_OK)
        status = archiver->read_verify(text, complaints, &error);
    archive_journal(
        engine, EVENT_verify, node, status,
        schema_with(JSON_OF(event_verify, .archiver = archiver->name), "complaints", complaints),
        &error);
}

void archive_read(struct engine *engine, const struct archiver *archiver,
                  const struct ha_member *primary)
{
    struct range range = {.primary = primary,
                          .first = archive_of(engine)->first,
                          .within_ms = engine->topology->archive.restore_ms,
                          .segment_bytes = (int64_t) archive_segment_bytes(primary)};

    archive_switch_segment(engine, primary, range.last);
    archive_announce(engine, "reading the archive on", archive_reader(engine)->name,
                     range.within_ms);
    range.sums = sums_of(engine, &range);
    struct archive_wait wait = archive_await(engine, primary, range.last);
    if (wait.late_segments > 0) {
        struct error late = {0};

        error_set(&late, STATUS_TIMEOUT,
                  "the archiver works, but was still %d segments behind after %.1f s; raise "
                  "archive.restore-within",
                  (int) wait.late_segments, (double) wait.ms / 1000);
        archive_journal(engine, EVENT_archive, primary->node->name, late.code, NULL, &late);
        return;
    }
    range.drain_ns = wait.patience_ns;
    range.waited_ms = wait.ms;
    journal_archive(engine, archiver, &range);
    if (archiver->verify != NULL)
        journal_verify(engine, archiver, &range);
}
