/* SPDX-License-Identifier: MIT */
/*
 * After the recovery: every segment since the base backup is looked at, and its archiver is asked
 * what it thinks of them.
 */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "orchestrator/engine/engine_archive_inside.h"
#include "orchestrator/engine/engine_state.h"

enum {
    SWITCH_MS = 10000,
    DRAIN_MS = 30000 /* until the last finished segment has come */
};

/* What is looked at: the names of its segments, and on whose word. */
struct range {
    const struct ha_member *primary;
    const char *first;
    char last[WAL_NAME_SIZE];
    int64_t segment_bytes;
    int64_t within_ms; /* for each look */
};

/*
 * The last segment that is finished: the one that is being written is, as it is, so that all of the
 * run is looked at. 0: the server was not there to do it.
 */
static uint64_t finish_segment(struct engine *engine, const struct ha_member *primary)
{
    OWNED_JSON json_t *result = NULL;

    if (cluster_call(engine->cluster, primary->node->name, "archive.switch",
                     json_pack("{s:s, s:i}", "run", engine->run, "timeout_ms", (int) SWITCH_MS),
                     SWITCH_MS + ARCHIVE_ANSWER_MS, &result, NULL) != STATUS_OK)
        return 0;
    return pg_lsn_parse(json_text(result, "lsn", ""));
}

/* The server's own copies, as far as it still has them: NULL where it does not answer. */
static json_t *sums_of(struct engine *engine, const struct range *range)
{
    OWNED_JSON json_t *result = NULL;
    json_t *params =
        json_pack("{s:s, s:I, s:I, s:s, s:s}", "run", engine->run, "timeout_ms",
                  (json_int_t) range->within_ms, "segment_bytes", (json_int_t) range->segment_bytes,
                  "first", range->first, "last", range->last);

    if (cluster_call(engine->cluster, range->primary->node->name, "archive.wal", params,
                     range->within_ms + ARCHIVE_ANSWER_MS, &result, NULL) != STATUS_OK)
        return NULL;
    return json_incref(json_object_get(result, "segments"));
}

/* ---- two ways to its content ---- */

/* Its files: in a folder that the reading node sees, or copied there from a bucket. */
static json_t *by_itself(const struct engine *engine, const struct archiver *archiver)
{
    const struct topology *topology = engine->topology;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = archiver_use(topology);
    const char *below = archiver_text(arena, archiver->wal_folder, &use);

    if (topology->archive.files != NULL)
        return json_pack("{s:s}", "folder",
                         arena_printf(arena, "%s/%s", topology->archive.files, below));
    return json_pack("{s:s, s:[s, s, s]}", "folder",
                     arena_printf(arena, "%s/ordeal-archived", archive_scratch(topology)), "store",
                     archiver->name, topology->archive.config, below);
}

static json_t *names_of(const struct range *range)
{
    const json_t *history = json_object_get(range->primary->state, "history"), *entry;
    uint64_t bytes = (uint64_t) range->segment_bytes, first = 0, last = 0;
    uint32_t timeline;
    json_t *names = json_array();
    size_t i;

    if (!wal_name_parse(range->first, bytes, &timeline, &first) ||
        !wal_name_parse(range->last, bytes, &timeline, &last))
        return names;
    for (uint64_t lsn = first; lsn <= last; lsn += bytes) {
        char name[WAL_NAME_SIZE];
        wal_name(wal_timeline_at(history, range->primary->timeline, lsn + bytes), lsn, bytes, name);
        json_array_append_new(names, json_string(name));
    }
    json_array_foreach(history, i, entry)
    {
        const json_t *next = json_array_get(history, i + 1);
        int64_t of = next != NULL ? json_number(next, "timeline", 0) : range->primary->timeline;
        if (pg_lsn_parse(json_text(entry, "lsn", "")) >= first)
            json_array_append_new(names, json_sprintf("%08X.history", (unsigned) of));
    }
    return names;
}

/* Encrypted, or in a store that only its archiver knows: as a server gets it that is restored. */
static json_t *through_archiver(const struct engine *engine, const struct archiver *archiver,
                                const struct range *range)
{
    const struct topology *topology = engine->topology;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = archiver_use(topology);

    return json_pack("{s:s, s:s, s:i, s:s}", "folder",
                     arena_printf(arena, "%s/ordeal-archived", archive_scratch(topology)), "fetch",
                     archiver_command(arena, archiver->restore_command, &use), "missing",
                     archiver->missing, "stranger",
                     arena_printf(arena, "%08X.history", range->primary->timeline + 1));
}

/* `params` say where; the node's answer, and its file in the run's ledger. Takes them. */
static enum status scan(struct engine *engine, const char *node, const struct range *range,
                        json_t *params, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    /* what never comes must leave the time to read the others */
    int64_t wait_ms = range->within_ms / 2 < DRAIN_MS ? range->within_ms / 2 : DRAIN_MS;
    const char *folder = arena_strdup(arena, json_text(params, "folder", ""));
    bool copied =
        json_object_get(params, "store") != NULL || json_object_get(params, "fetch") != NULL;

    json_object_update_new(params,
                           json_pack("{s:s, s:I, s:I, s:s, s:o, s:I}", "run", engine->run,
                                     "timeout_ms", (json_int_t) range->within_ms, "segment_bytes",
                                     (json_int_t) range->segment_bytes, "first", range->first,
                                     "names", names_of(range), "wait_ms", (json_int_t) wait_ms));
    enum status status = cluster_call(engine->cluster, node, "archive.scan", params,
                                      range->within_ms + ARCHIVE_ANSWER_MS, ret_result, err);

    if (status == STATUS_OK)
        return collect_file(engine, node, json_text(*ret_result, "file", ""), "ledger", err);
    if (copied)
        archive_clean(engine, node, folder);
    return status;
}

/* Not a word of it: it is encrypted. */
static bool is_foreign(const json_t *result)
{
    int64_t segments = json_number(result, "segments", 0);

    return segments > 0 && json_number(result, "foreign", 0) == segments;
}

/* What cannot be read by itself is read through its archiver, on the primary, which has one. */
static void journal_archive(struct engine *engine, const struct archiver *archiver,
                            const struct range *range)
{
    const char *node = archive_reader(engine)->name;
    json_t *result = NULL, *other = NULL;
    struct error error = {0};
    enum status status = scan(engine, node, range, by_itself(engine, archiver), &result, &error);

    if (status != STATUS_OK || is_foreign(result)) {
        const char *primary = range->primary->node->name;
        archive_announce(engine, "reading the archive through the archiver on", primary,
                         range->within_ms);
        if (scan(engine, primary, range, through_archiver(engine, archiver, range), &other, NULL) ==
            STATUS_OK) {
            json_object_set_new(other, "through", json_string(archiver->name));
            json_decref(result);
            result = other;
            other = NULL;
            node = primary;
            status = STATUS_OK;
        }
        json_decref(other);
    }
    if (status == STATUS_OK)
        json_object_update_new(result, json_pack("{s:s, s:s, s:I, s:o*}", "first", range->first,
                                                 "last", range->last, "segment_bytes",
                                                 (json_int_t) range->segment_bytes, "server",
                                                 sums_of(engine, range)));
    archive_journal(engine, EVENT_archive, node, status, result, &error);
}

/* ---- its own word ---- */

static void journal_verify(struct engine *engine, const struct archiver *archiver,
                           const struct range *range)
{
    const char *node = range->primary->node->name;
    const struct archive_use use = archiver_use(engine->topology);
    OWNED_JSON json_t *answer = NULL;
    json_t *complaints = json_array();
    struct error error = {0};

    archive_announce(engine, "running the archiver's verification on", node, range->within_ms);
    enum status status = archive_ask(engine, node, archiver_argv(archiver->verify, &use),
                                     range->within_ms, &answer, &error);
    if (status == STATUS_OK)
        status = archiver->read_verify(json_text(answer, "text", ""), complaints, &error);
    archive_journal(engine, EVENT_verify, node, status,
                    json_pack("{s:s, s:o}", "archiver", archiver->name, "complaints", complaints),
                    &error);
}

void archive_read(struct engine *engine, const struct archiver *archiver,
                  const struct ha_member *primary)
{
    struct range range = {.primary = primary,
                          .first = engine->archive.first,
                          .within_ms = engine->topology->archive.restore_ms,
                          .segment_bytes =
                              json_number(primary->state, "segment_bytes", WAL_SEGMENT_LEAST)};
    uint64_t finished = finish_segment(engine, primary);

    archive_name_at(primary,
                    finished > 0 ? finished - 1 : primary->lsn - (uint64_t) range.segment_bytes,
                    range.last);
    archive_announce(engine, "reading the archive on", archive_reader(engine)->name,
                     range.within_ms);
    journal_archive(engine, archiver, &range);
    journal_verify(engine, archiver, &range);
}
