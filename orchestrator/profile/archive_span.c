/* SPDX-License-Identifier: MIT */
/*
 * Only WAL that the primary takes for archived is judged, so an archiver that is behind causes no
 * gap. A file counts as missing if two listings lack it, and restore_command does not find it
 * either. The second listing has the backups from after the first, so what retention removes in the
 * meantime is no gap. Between the two, the members push what they still have.
 */
#include "orchestrator/profile/archive_span.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/origin_facts.h"
#include "orchestrator/engine/parts/archive.h"
#include "topologies/archive/requests.h"

enum { ASK_MS = 30000 };

struct checking {
    struct archive_span *span;
    struct engine *engine;
    struct arena *arena; /* the engine's */
    bool final;
    struct ha_state state;
    const struct ha_member *primary;
    uint64_t end_lsn; /* of what it has archived */
    const char *lister;
};

static void not_checked(const struct checking *self, const char *text)
{
    if (self->final)
        LIST_ADD(self->span->arena, self->span->report.unchecked,
                 arena_strdup(self->span->arena, text));
}

/* ---- the primary ---- */

static enum status find_primary(struct checking *self, struct error *err)
{
    TRY(ha_await(&self->engine->ha, self->arena, &self->state, err));
    self->primary = ha_primary(&self->state);
    if (self->primary == NULL)
        return error_set(err, STATUS_FAILED, "%s", ha_no_primary_text(&self->state));
    if (self->primary->timeline > 1 && self->primary->server.history.count == 0)
        return error_set(err, STATUS_FAILED, "%s has no timeline history file",
                         self->primary->node->name);
    if (origin_require_archiving(&self->state, err) != STATUS_OK)
        return error_set(err, STATUS_FAILED, "archive_mode is off on %s",
                         self->primary->node->name);
    return STATUS_OK;
}

static enum status find_end(struct checking *self, struct error *err)
{
    const struct archive_backlog_reply *backlog = NULL;
    char last[WAL_NAME_SIZE] = "";
    uint64_t last_lsn = 0;
    uint32_t timeline;

    TRY(find_primary(self, err));
    if (self->final) {
        archive_switch_segment(self->engine, self->primary, last);
        archive_await(self->engine, self->primary, last);
        TRY(find_primary(self, err));
    }
    const char *node = self->primary->node->name;
    uint64_t bytes = archive_segment_bytes(self->primary);
    TRY(CLUSTER_CALL(self->arena, self->engine->cluster, node, archive_backlog,
                     ASK_MS + ARCHIVE_ANSWER_MS, &backlog, err, .run = self->engine->run,
                     .timeout_ms = KNOWN(ASK_MS)));
    self->end_lsn = archive_archived_lsn(self->primary->lsn, bytes, backlog);
    if (backlog->oldest[0] != '\0' && wal_name_parse(last, bytes, &timeline, &last_lsn) &&
        self->end_lsn <= last_lsn)
        not_checked(self, arena_printf(self->arena, "%s to %s, which %s has not archived yet",
                                       backlog->oldest, last, node));
    return STATUS_OK;
}

/* ---- the listing ---- */

static enum status list_wal(const struct checking *self, json_t *argv, struct listed_ranges *listed,
                            struct error *err)
{
    const struct archive_list_reply *reply = NULL;
    int64_t limit_ms = MAX(self->engine->topology->archive.restore_ms, ARCHIVE_STALL_MS);

    TRY(CLUSTER_CALL(self->arena, self->engine->cluster, self->lister, archive_list,
                     limit_ms + ARCHIVE_ANSWER_MS, &reply, err, .run = self->engine->run,
                     .timeout_ms = KNOWN(limit_ms), .argv = texts_of_json(self->arena, argv),
                     .segment_bytes = KNOWN((int64_t) archive_segment_bytes(self->primary))));
    EACH (range, reply->ranges)
        LIST_ADD(self->arena, *listed, range->first, range->last);
    return STATUS_OK;
}

/* A restore takes each file from any repository that has it. */
static enum status list_repositories(const struct checking *self,
                                     struct archive_repositories repositories,
                                     struct listed_ranges *listed, struct error *err)
{
    struct archive_use use = archiver_use(self->engine->topology);

    if (repositories.count == 0 || repositories.items[0].is_all)
        return list_wal(self, archiver_argv(use.archiver->list_wal, &use), listed, err);
    EACH (repository, repositories) {
        use.repository = repository->key;
        use.directory = repository->directory;
        TRY(list_wal(self, archiver_argv(use.archiver->list_repository, &use), listed, err));
    }
    return STATUS_OK;
}

static enum status find_missing(const struct checking *self, struct missing_wal *ret_missing,
                                struct error *err)
{
    struct archive_repositories repositories = {0};
    struct listed_ranges listed = {0};
    const struct fact backups =
        facts_backups_on(facts_new(self->arena, &self->engine->ha), self->lister, &repositories);

    if (backups.state != FACT_KNOWN)
        return error_set(err, STATUS_UNREACHABLE, "%s could not list the base backups: %s",
                         self->lister, backups.problem);
    if (list_repositories(self, repositories, &listed, err) != STATUS_OK)
        return error_context(err, "%s could not list the WAL", self->lister);
    *ret_missing = missing_wal_find(self->arena, self->primary, self->end_lsn,
                                    (struct values){backups.json}, listed);
    if (ret_missing->first_lsn == UINT64_MAX)
        return error_set(err, STATUS_NOT_FOUND, "no base backup of this cluster needs its WAL");
    return STATUS_OK;
}

/* A listing may omit what a restore finds, as in one of WAL-G's failover storages. */
static bool can_fetch(const struct checking *self, const char *name)
{
    struct engine *engine = self->engine;
    bool on_reader = engine->topology->database.container_data != NULL;
    const char *node = on_reader ? archive_reader(engine)->name : self->lister;
    struct archive_scan_request request = archiver_scan_fetched(self->arena, engine->topology);
    char first[WAL_NAME_SIZE];

    archive_name_at(self->primary, 0, first);
    request.run = engine->run;
    request.timeout_ms = (struct opt_int){ARCHIVE_STALL_MS, true};
    request.segment_bytes = (int64_t) archive_segment_bytes(self->primary);
    request.first = strchr(name, '.') != NULL ? first : name;
    LIST_ADD(self->arena, request.names, name);
    enum status status = cluster_call(engine->cluster, node, "archive.scan",
                                      JSON_FROM(archive_scan_request, &request),
                                      ARCHIVE_STALL_MS + ARCHIVE_ANSWER_MS, NULL, NULL);
    if (status == STATUS_TIMEOUT)
        archive_clean(engine, node, request.folder);
    return status == STATUS_OK;
}

static void drop_unlisted(const struct checking *self, struct missing_wal *missing)
{
    const char *example = NULL;
    size_t kept = 0;

    for (size_t i = 0, count; i < missing->count; i += count) {
        count = missing_wal_gap(missing, self->primary, i);
        if (can_fetch(self, missing->items[i].name)) {
            example = arena_strdup(self->arena, missing->items[i].name);
            continue;
        }
        memmove(&missing->items[kept], &missing->items[i], count * sizeof *missing->items);
        kept += count;
    }
    if (example != NULL)
        not_checked(self, arena_printf(self->arena,
                                       "%zu files that the listing omits, although the archiver "
                                       "can fetch %s",
                                       missing->count - kept, example));
    missing->count = kept;
}

/* ---- filling ---- */

/* The agent skips what it lacks, and a recycled or partial file that has such a name. */
static void fill_from(const struct checking *self, const struct ha_member *member,
                      const struct missing_wal *missing)
{
    const char *node = member->node->name;
    const struct job_limits limits = engine_job_limits(self->engine, ARCHIVE_STALL_MS, 0);
    const struct archive_push_reply *reply = NULL;
    struct texts names = {0};
    struct error error = {0};

    EACH (file, *missing)
        if (file->filled_by == NULL)
            LIST_ADD(self->arena, names, file->name);
    if (names.count == 0)
        return;
    if (CLUSTER_CALL(self->arena, self->engine->cluster, node, archive_push, limits.call_ms, &reply,
                     &error, .run = self->engine->run, .names = names,
                     .timeout_ms = limits.timeout_ms, .stall_ms = limits.stall_ms) != STATUS_OK) {
        if (error.code != STATUS_ABORTED)
            progress_say(self->engine->progress,
                         arena_printf(self->arena, "warning: could not archive WAL of %s: %s", node,
                                      error.message));
        return;
    }
    size_t next = 0; /* the reply keeps the order */
    EACH (file, *missing) {
        if (next == reply->pushed.count || strcmp(reply->pushed.items[next], file->name) != 0)
            continue;
        file->filled_by = node;
        next++;
    }
}

/* ---- the whole ---- */

/* Leaves the files that were filled, and those that `still` has. */
static void keep_confirmed(struct missing_wal *missing, const struct missing_wal *still)
{
    OWNED_JSON json_t *names = json_object();
    size_t kept = 0;

    EACH (file, *still)
        json_object_set_new(names, file->name, json_true());
    EACH (file, *missing) {
        bool lacking = json_object_del(names, file->name) == 0;

        if (lacking)
            file->filled_by = NULL;
        if (lacking || file->filled_by != NULL)
            missing->items[kept++] = *file;
    }
    missing->count = kept;
}

static bool is_reported(const struct archive_report *report, size_t earlier,
                        const struct wal_gap *gap)
{
    for (size_t i = 0; i < earlier; i++)
        if (report->gaps.items[i].state == gap->state &&
            strcmp(report->gaps.items[i].first, gap->first) == 0)
            return true;
    return false;
}

static void report_gaps(const struct checking *self, const struct missing_wal *missing)
{
    struct archive_span *span = self->span;
    size_t earlier = span->report.gaps.count;

    for (size_t i = 0; i < missing->count;) {
        const struct wal_gap gap = missing_wal_judge(missing, self->primary, span->runs, i);

        i += (size_t) gap.files;
        if ((self->final || gap.state == WAL_GAP_FILLED) &&
            !is_reported(&span->report, earlier, &gap))
            LIST_ADD(span->arena, span->report.gaps, gap.state,
                     arena_strdup(span->arena, gap.first), arena_strdup(span->arena, gap.last),
                     gap.files, gap.run, gap.after, gap.node);
    }
}

static const char *segment_name(const struct checking *self, uint64_t lsn)
{
    uint64_t bytes = archive_segment_bytes(self->primary);
    char *name = arena_alloc(self->span->arena, WAL_NAME_SIZE);

    wal_name(archive_timeline_at(self->primary, lsn + bytes), lsn, bytes, name);
    return name;
}

/* The node that restores has the view that counts, if it has the settings of the members. */
static const char *choose_lister(const struct checking *self)
{
    const struct topology *topology = self->engine->topology;

    return topology->database.container_data == NULL && !topology->archive.list_only
               ? archive_reader(self->engine)->name
               : self->primary->node->name;
}

static enum status examine(struct checking *self, struct error *err)
{
    struct missing_wal missing = {0}, still = {0};

    TRY(find_end(self, err));
    self->lister = choose_lister(self);
    TRY(find_missing(self, &missing, err));
    drop_unlisted(self, &missing);
    fill_from(self, self->primary, &missing);
    for (size_t i = 0; i < self->state.count; i++)
        if (self->state.members[i].running && &self->state.members[i] != self->primary)
            fill_from(self, &self->state.members[i], &missing);
    enum status status = missing.count > 0 ? find_missing(self, &still, err) : STATUS_OK;
    missing.newest_lsn = MAX(missing.newest_lsn, still.newest_lsn);
    keep_confirmed(&missing, &still);
    report_gaps(self, &missing);
    if (status == STATUS_OK && self->final) {
        self->span->report.first = segment_name(self, MAX(missing.first_lsn, still.first_lsn));
        self->span->report.last =
            segment_name(self, self->end_lsn - archive_segment_bytes(self->primary));
    }
    return status;
}

/* With the engine of a run that does nothing, and whose journal is not kept. */
static enum status connect_and_examine(struct archive_span *span, struct engine_options options,
                                       bool final, struct error *err)
{
    struct scenario named = *options.scenario;
    struct error problem = {0};

    named.name = "archive-check";
    options.scenario = &named;
    options.count = 0;
    options.folder = arena_printf(span->arena, "%s/.archive", span->folder);
    file_remove_tree(options.folder); /* of one that was killed */
    if (mkdir(options.folder, 0700) != 0)
        return error_system(err, "could not create %s", options.folder);
    struct engine *engine = engine_new(&options);
    struct checking self = {.span = span, .engine = engine, .arena = engine->arena, .final = final};
    progress_end(engine->progress); /* without phases, there is no status line */
    enum status status = journal_open(options.folder, NULL, NULL, &engine->journal, err);
    if (status == STATUS_OK) {
        bool connected = engine_connect(engine, &problem) == STATUS_OK;

        /* A node that does not answer is named by the first request that needs it. */
        if ((!connected && engine->cluster == NULL) || examine(&self, &problem) != STATUS_OK)
            not_checked(&self, arena_printf(self.arena, "the archive, since %s", problem.message));
        engine_close(engine);
    }
    if (engine->signals > 0)
        status = error_set(err, STATUS_ABORTED, "interrupted");
    engine_free(engine);
    file_remove_tree(options.folder);
    return status;
}

static bool has_archive(const struct topology *topology)
{
    return archiver_use(topology).archiver != NULL && archiver_reader(topology) != NULL;
}

/* Like a run that has failed, what the runs have caused stays when the archive is checked again. */
static enum status begin_report(struct archive_span *span, struct error *err)
{
    const struct archive_report earlier = span->report;

    span->report = (struct archive_report){.schema = ARCHIVE_REPORT_SCHEMA, .pending = true};
    EACH (gap, earlier.gaps)
        if (gap->state == WAL_GAP_FILLED || (gap->state == WAL_GAP_LOST && gap->run != NULL))
            LIST_ADD(span->arena, span->report.gaps, gap->state, gap->first, gap->last, gap->files,
                     gap->run, gap->after, gap->node);
    return archive_report_save(span->folder, &span->report, err);
}

static enum status check(struct archive_span *span, const struct engine_options *options,
                         bool final, struct error *err)
{
    enum status status = connect_and_examine(span, *options, final, err);

    if (status != STATUS_OK) {
        span->report.first = span->report.last = NULL;
        span->report.unchecked = (struct texts){0};
    }
    span->report.pending = !final || status != STATUS_OK;
    TRY(archive_report_save(span->folder, &span->report, err));
    return status;
}

void archive_span_recall(struct archive_span *span, const char *run_folder)
{
    struct run_trace trace;

    if (!run_trace_read(span->arena, run_folder, &trace))
        return;
    LIST_ADD(span->arena, span->runs, trace.name, trace.begin, trace.end, trace.damaging,
             trace.backed_up);
    span->backed_up |= trace.backed_up;
    span->failed_over |= trace.end.timeline != trace.begin.timeline;
}

enum status archive_span_add(struct archive_span *span, const struct engine_options *options,
                             const char *run_folder, struct error *err)
{
    size_t before = span->runs.count;

    if (has_archive(options->topology))
        archive_span_recall(span, run_folder);
    return span->runs.count > before ? begin_report(span, err) : STATUS_OK;
}

enum status archive_span_fill(struct archive_span *span, const struct engine_options *options,
                              struct error *err)
{
    bool restores = values_has((struct values){options->scenario->checks}, "restore");

    if (!has_archive(options->topology) || span->runs.count == 0 ||
        !(span->failed_over || restores))
        return STATUS_OK;
    span->failed_over = false;
    TRY(begin_report(span, err));
    return check(span, options, false, err);
}

/* If every run was refused, the archive may even be another cluster's. */
enum status archive_span_check(struct archive_span *span, const struct engine_options *options,
                               struct error *err)
{
    if (!has_archive(options->topology) || span->runs.count == 0)
        return STATUS_OK;
    fprintf(stderr, "checking the archive for WAL gaps\n");
    TRY(begin_report(span, err));
    return check(span, options, true, err);
}
