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
    int64_t within_ms; /* the user's limit for each job, or 0 */
    int64_t drain_ns;  /* until then segments are waited for */
    int64_t waited_ms; /* for the server to archive them */
    json_t *sums;      /* of the server's copies, or NULL */
};

bool archive_switch_segment(struct engine *engine, const struct ha_member *primary,
                            char last[WAL_NAME_SIZE])
{
    const struct archive_switch_reply *reply = NULL;
    bool switched =
        CLUSTER_CALL(engine->arena, engine->cluster, primary->node->name, archive_switch,
                     json_pack("{s:s, s:i}", "run", engine->run, "timeout_ms", (int) SWITCH_MS),
                     SWITCH_MS + ARCHIVE_ANSWER_MS, &reply, NULL) == STATUS_OK;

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

/* How many segments through `last` are not archived after a wait of up to `wait_ms`. */
static enum status backlog_after(struct engine *engine, const struct ha_member *primary,
                                 const char *last, int64_t wait_ms, int64_t *ret_count)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_backlog_reply *reply = NULL;
    int64_t timeout_ms = wait_ms + SWITCH_MS;
    uint64_t bytes = archive_segment_bytes(primary), oldest_lsn = 0, last_lsn = 0;
    uint32_t timeline;
    json_t *params = json_pack("{s:s, s:s, s:I, s:I}", "run", engine->run, "last", last, "wait_ms",
                               (json_int_t) wait_ms, "timeout_ms", (json_int_t) timeout_ms);

    TRY(CLUSTER_CALL(arena, engine->cluster, primary->node->name, archive_backlog, params,
                     timeout_ms + ARCHIVE_ANSWER_MS, &reply, NULL));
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
    enum status status = backlog_after(engine, primary, last, 0, &left);

    if (status == STATUS_OK && left > 0 &&
        backlog_lsn(primary, last, left) == archive_of(engine)->stalled_lsn)
        return (struct archive_wait){.patience_ns = begun_ns};
    for (int64_t fewest = left; left > 0 && !deadline_passed(wait.patience_ns);) {
        /* A poll that fails is no progress, and no end either. */
        if (status == STATUS_OK)
            show_backlog(engine, primary, left);
        else if (cluster_pause(engine->cluster, RETRY_MS, NULL) != STATUS_OK)
            break;
        status = backlog_after(engine, primary, last,
                               MIN(deadline_left_ms(wait.patience_ns), BACKLOG_POLL_MS), &left);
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
    if (status == STATUS_OK && left > 0) {
        archive_of(engine)->stalled_lsn = backlog_lsn(primary, last, left);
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
    if (backlog_after(engine, primary, last, 0, &count) != STATUS_OK || count == 0)
        return;
    archive_of(engine)->late_lsn = backlog_lsn(primary, last, count);
    archive_of(engine)->late_ms = archive_await(engine, primary, last).ms;
}

/* The server's own copies, as far as it still has them: NULL where it does not answer. */
static json_t *sums_of(struct engine *engine, const struct range *range)
{
    const struct archive_wal_reply *reply = NULL;
    json_t *params =
        json_pack("{s:s, s:I, s:s, s:s}", "run", engine->run, "segment_bytes",
                  (json_int_t) range->segment_bytes, "first", range->first, "last", range->last);
    int64_t timeout_ms = engine_limit_job(engine, params, ARCHIVE_STALL_MS, range->within_ms);

    if (CLUSTER_CALL(engine->arena, engine->cluster, range->primary->node->name, archive_wal,
                     params, timeout_ms, &reply, NULL) != STATUS_OK)
        return NULL;
    return values_json(reply->segments);
}

/* ---- two ways to its content ---- */

/* Whose copy of a segment that ends there counts: the newest timeline that had begun before. */
static uint32_t timeline_at(const struct ha_member *primary, uint64_t end_lsn)
{
    EACH (earlier, primary->server.history)
        if (end_lsn <= earlier->lsn)
            return (uint32_t) earlier->timeline;
    return primary->timeline;
}

/* With `ranges`, the segments of each timeline are one item. `files` grows by their number. */
static json_t *names_of(const struct range *range, bool ranges, int64_t *files)
{
    const struct ha_member *primary = range->primary;
    const struct server_timeline *history = primary->server.history.items;
    uint64_t bytes = (uint64_t) range->segment_bytes, first = 0, last = 0;
    uint32_t timeline;
    json_t *names = json_array();

    if (!wal_name_parse(range->first, bytes, &timeline, &first) ||
        !wal_name_parse(range->last, bytes, &timeline, &last))
        return names;
    for (uint64_t lsn = first; lsn <= last; lsn += bytes) {
        char name[WAL_NAME_SIZE], end[WAL_NAME_SIZE];

        timeline = timeline_at(primary, lsn + bytes);
        wal_name(timeline, lsn, bytes, name);
        for (++*files; ranges && lsn < last && timeline_at(primary, lsn + 2 * bytes) == timeline;
             ++*files)
            lsn += bytes;
        wal_name(timeline, lsn, bytes, end);
        json_array_append_new(names, ranges ? json_sprintf("%s-%s", name, end) : json_string(name));
    }
    for (size_t i = 0, count = primary->server.history.count; i < count; i++) {
        int64_t next = i + 1 < count ? history[i + 1].timeline : primary->timeline;
        if (history[i].lsn < first)
            continue;
        ++*files;
        json_array_append_new(names, json_sprintf("%08X.history", (unsigned) next));
    }
    return names;
}

/* Encrypted, or in a store that only its archiver knows: as a server gets it that is restored. */
static json_t *through_archiver(const struct engine *engine, const struct range *range)
{
    json_t *params = archiver_scan_fetched(engine->topology);

    json_object_set_new(params, "stranger",
                        json_sprintf("%08X.history", range->primary->timeline + 1));
    return params;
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

/* `params` say where. Takes them. */
static struct reading scan(struct engine *engine, const char *node, const struct range *range,
                           json_t *params)
{
    const struct archive_scan_reply *reply = NULL;
    struct reading reading = {.node = node};
    int64_t left_ms = deadline_left_ms(range->drain_ns);
    const struct values place = {params};
    const char *folder = arena_strdup(engine->arena, values_text(place, "folder"));
    bool copied = values_has(place, "store") || values_has(place, "fetch");
    json_t *names =
        names_of(range, cluster_reports_progress(engine->cluster, node), &reading.files);
    int64_t timeout_ms = engine_limit_job(engine, params, ARCHIVE_STALL_MS, range->within_ms);

    json_object_update_new(
        params, json_pack("{s:s, s:I, s:s, s:o, s:O*, s:I}", "run", engine->run, "segment_bytes",
                          (json_int_t) range->segment_bytes, "first", range->first, "names", names,
                          "sums", range->sums, "wait_ms", (json_int_t) MAX(left_ms, SETTLE_MS)));
    reading.status = CLUSTER_CALL(engine->arena, engine->cluster, node, archive_scan, params,
                                  timeout_ms, &reply, &reading.error);
    if (reading.status == STATUS_OK)
        reading.found = *reply;
    else if (copied)
        archive_clean(engine, node, folder);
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
 */
static void read_through(struct engine *engine, const struct archiver *archiver,
                         const struct range *range, struct reading *best)
{
    const char *primary = range->primary->node->name, *reader = best->node;
    const char *first = is_trusted(best) && best->found.foreign == 0 ? reader : primary;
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
    json_t *result = values_json(reading->found.source);
    int64_t waited_ms = reading->found.waited_ms;

    json_object_del(result, "intact");
    json_object_del(result, "damaged");
    json_object_update_new(
        result,
        json_pack("{s:s*, s:s*, s:s, s:s, s:I, s:I, s:O*}", "through", reading->through,
                  "fetch_error", reading->fetch_error, "first", range->first, "last", range->last,
                  "segment_bytes", (json_int_t) range->segment_bytes, "waited_ms",
                  (json_int_t) (waited_ms < 0 ? -1 : waited_ms + range->waited_ms), "server",
                  range->sums));
    return result;
}

/* The files themselves decide if they are all intact, or if one is certainly damaged. */
static void journal_archive(struct engine *engine, const struct archiver *archiver,
                            const struct range *range)
{
    struct reading best =
        scan(engine, archive_reader(engine)->name, range, archiver_scan_files(engine->topology));

    collect(engine, &best);
    if (!is_complete(&best) && !(is_trusted(&best) && best.found.damaged > 0))
        read_through(engine, archiver, range, &best);
    archive_journal(engine, EVENT_archive, best.node, best.status,
                    best.status == STATUS_OK ? describe(&best, range) : NULL, &best.error);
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
    archive_journal(engine, EVENT_verify, node, status,
                    json_pack("{s:s, s:o}", "archiver", archiver->name, "complaints", complaints),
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
    OWNED_JSON json_t *sums = sums_of(engine, &range);
    range.sums = sums;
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
