/* SPDX-License-Identifier: MIT */
/*
 * The evidence around an archive, for scenarios that name the checks `archive` or `restore`: a base
 * backup before the load; after it a restore from the archive alone, and a scan of every segment.
 */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/audit/origin.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/scenario/data_risk.h"
#include "topologies/archive/backup_list.h"
#include "topologies/archive/requests.h"
#include "topologies/node_mark.h"

enum { LIST_MS = 30000, BACKLOG_MS = 10000, CLEAN_MS = 20000 };
enum { RESTORE_END_MS = 10000 /* to stop the restored server */ };
enum { RESTORE_STALL_MS = 10 * 60000 /* archivers pause for minutes between retries */ };
enum { RESTORE_CHECKS = 4 /* write, amcheck, pages and checksums */ };
enum { RESTORE_MS = 30 * 60000 };

struct archive_run *archive_of(const struct engine *engine)
{
    return run_part_state(engine, &part_archive);
}

static struct values params_of(const struct engine *engine, const char *check)
{
    return values_in((struct values){engine->scenario->checks}, check);
}

static bool names(const struct engine *engine, const char *check)
{
    return values_has((struct values){engine->scenario->checks}, check);
}

/* False without the check `restore`. */
static bool restore_has(const struct engine *engine, const char *param, const char *value)
{
    const char *given = values_text(params_of(engine, "restore"), param);

    return given != NULL && strcmp(given, value) == 0;
}

static bool is_asked(const struct engine *engine)
{
    return names(engine, "archive") || names(engine, "restore") || archive_needs_trial(engine);
}

/* restore-within, or its default for the size of the data. */
static int64_t archive_restore_ms(const struct engine *engine)
{
    int64_t given_ms = engine->topology->archive.restore_ms;

    return given_ms > 0 ? given_ms : engine_data_limit_ms(engine, RESTORE_MS);
}

/* Of a restored copy: about a second more for each GiB. */
static int64_t removal_ms(const struct engine *engine)
{
    return CLEAN_MS + engine->preflight.data_mib;
}

uint64_t archive_segment_bytes(const struct ha_member *primary)
{
    return (uint64_t) MAX(primary->answer.segment_bytes, WAL_SEGMENT_LEAST);
}

void archive_name_at(const struct ha_member *primary, uint64_t lsn, char name[WAL_NAME_SIZE])
{
    wal_name(primary->timeline, lsn, archive_segment_bytes(primary), name);
}

const struct topology_node *archive_reader(const struct engine *engine)
{
    return archiver_reader(engine->topology);
}

void archive_journal(struct engine *engine, enum event_kind event, const char *node,
                     enum status status, json_t *result, const struct error *error)
{
    json_t *members = json_pack("{s:s}", "node", node);

    if (status == STATUS_OK)
        json_object_update(members, result);
    else
        json_object_set_new(members, "error", json_from_error(error));
    json_decref(result);
    journal_event(engine->journal, event, members);
}

void archive_announce(struct engine *engine, const char *what, const char *node, int64_t within_ms)
{
    char duration[32];

    progress_next_is(engine->progress, EVENT_MILESTONE);
    if (within_ms == 0)
        journal_note(engine->journal, "%s %s", what, node);
    else
        journal_note(engine->journal, "%s %s, within %s", what, node,
                     units_duration_text(within_ms, duration, sizeof duration));
}

enum status archive_ask(struct engine *engine, struct arena *arena, const char *node, json_t *argv,
                        int64_t timeout_ms, const char **ret_text, struct error *err)
{
    return archive_query(engine, arena, node, argv, timeout_ms, timeout_ms, ret_text, err);
}

enum status archive_query(struct engine *engine, struct arena *arena, const char *node,
                          json_t *argv, int64_t stall_ms, int64_t user_limit_ms,
                          const char **ret_text, struct error *err)
{
    const struct archive_ask_reply *reply = NULL;
    const struct job_limits limits = engine_job_limits(engine, stall_ms, user_limit_ms);

    TRY(CLUSTER_CALL(arena, engine->cluster, node, archive_ask, limits.call_ms, &reply, err,
                     .run = engine->run, .argv = texts_of_json(arena, argv),
                     .timeout_ms = limits.timeout_ms, .stall_ms = limits.stall_ms));
    *ret_text = reply->text;
    return STATUS_OK;
}

bool archive_clean(struct engine *engine, const char *node, const char *folder)
{
    struct error error = {0};

    if (cluster_call(engine->cluster, node,
                     REQUEST_OF(archive_clean, .run = engine->run, .folder = folder,
                                .timeout_ms = KNOWN(removal_ms(engine))),
                     removal_ms(engine) + ARCHIVE_ANSWER_MS, NULL, &error) == STATUS_OK)
        return true;
    journal_note(engine->journal, "could not remove %s on %s: %s", folder, node, error.message);
    return false;
}

/* ---- before ---- */

static enum status ask_backups(struct engine *engine, const struct archiver *archiver,
                               json_t *backups, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = archiver_use(engine->topology);
    const char *node = archive_reader(engine)->name, *text = NULL;
    int64_t given_ms = engine->topology->archive.backup_ms;
    int64_t within_ms = given_ms <= LIST_MS ? given_ms : 0;

    archive_announce(engine, "listing base backups on", node, within_ms);
    TRY(archive_query(engine, arena, node, archiver_argv(archiver->list, &use), LIST_MS, within_ms,
                      &text, err));
    return backup_list_read(archiver, text, backups, err);
}

static enum status ask_reader(void *argument, struct arena *arena, json_t *argv,
                              const char **ret_text, struct error *err)
{
    struct engine *engine = argument;

    return archive_ask(engine, arena, archive_reader(engine)->name, argv,
                       archive_restore_ms(engine), ret_text, err);
}

static enum status ask_own_backups(struct engine *engine, const struct ha_member *primary,
                                   json_t *own, struct error *err)
{
    const struct archive_use use = archiver_use(engine->topology);
    OWNED_JSON json_t *all = json_array();

    TRY(ask_backups(engine, use.archiver, all, err));
    backup_list_describe(&use, &(struct archiver_asker){ask_reader, engine}, all);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const struct values backup = values_at((struct values){all}, i);
        const char *name = values_text(backup, "name");
        const char *problem = values_is_true(backup, "damaged")
                                  ? "has page checksum errors"
                                  : origin_backup_problem(primary, backup);

        if (problem != NULL)
            journal_note(engine->journal, "base backup %s does not count: it %s", name, problem);
        else
            json_array_append_new(own, JSON_OF(run_backup, .name = name,
                                               .ended_s = values_int(backup, "ended_s").value,
                                               .first = values_text(backup, "first"),
                                               .marked = values_is_true(backup, "marked")));
    }
    return STATUS_OK;
}

/* Before this run adds one of its own; the caller owns them. NULL: the listing failed. */
static json_t *list_backups(struct engine *engine, const struct ha_member *primary)
{
    json_t *backups = json_array();
    struct error error = {0};
    enum status status = ask_own_backups(engine, primary, backups, &error);

    archive_journal(
        engine, EVENT_backups, archive_reader(engine)->name, status,
        schema_with(JSON_OF(event_backups, .now_s = time(NULL)), "backups", json_incref(backups)),
        &error);
    if (status == STATUS_OK)
        return backups;
    journal_note(engine->journal, "%s", error.message);
    json_decref(backups);
    return NULL;
}

/*
 * Fails if the archiver has flagged the backup `chosen`, or the newest one, which a restore takes
 * by default. A sound older backup must not pass for it.
 */
static enum status require_no_damage(struct engine *engine, const char *chosen, struct error *err)
{
    struct archive_use use = archiver_use(engine->topology);
    OWNED_JSON json_t *backups = json_array();

    if (use.archiver->damage_hint == NULL)
        return STATUS_OK;
    if (ask_backups(engine, use.archiver, backups, err) != STATUS_OK) {
        error_context(err, "could not find out whether the newest base backup is damaged");
        return err->code = err->code == STATUS_FAILED ? STATUS_UNREACHABLE : err->code;
    }
    const json_t *newest = archiver_newest(backups, 1);
    for (size_t i = 0; i < json_array_size(backups); i++) {
        const struct values backup = values_at((struct values){backups}, i);

        use.backup = values_text(backup, "name");
        if (!values_is_true(backup, "damaged") ||
            (backup.json != newest && strcmp(use.backup, chosen) != 0))
            continue;
        error_set(err, STATUS_FAILED, "%s found page checksum errors in base backup %s%s",
                  use.archiver->name, use.backup,
                  backup.json == newest ? ", which is the newest" : "");
        error_hint(err, "%s", archiver_text(engine->arena, use.archiver->damage_hint, &use));
        return STATUS_FAILED;
    }
    return STATUS_OK;
}

static void journal_version(struct engine *engine, const struct archiver *archiver)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = archiver_use(engine->topology);
    const char *said = NULL;

    if (archive_ask(engine, arena, archive_reader(engine)->name,
                    archiver_argv(archiver->version, &use), LIST_MS, &said, NULL) != STATUS_OK)
        said = "";
    JOURNAL(engine->journal, archiver, .name = archiver->name,
            .version = archiver_version(arena, said), .files = engine->topology->archive.files);
}

/* A member of the newest backup (rank 1) or an older one; NULL if there are not so many. */
static const char *backup_text(const json_t *backups, size_t rank, const char *key)
{
    return values_text((struct values){archiver_newest(backups, rank)}, key);
}

/* Chooses the backups from before the run at which the scan and the restore begin. */
static enum status take_earlier(struct engine *engine, const json_t *backups,
                                char first[WAL_NAME_SIZE], struct error *err)
{
    size_t looked = (size_t) values_int(params_of(engine, "archive"), "earlier").value;
    size_t wanted = looked == 0 && restore_has(engine, "from", "earlier") ? 1 : looked;
    struct archive_run *archive = archive_of(engine);
    const char *chosen = archive->earlier.name;

    if (wanted == 0)
        return STATUS_OK;
    if (backups == NULL)
        return error_set(err, STATUS_UNREACHABLE, "could not list the earlier base backups");
    if (looked == 0 && chosen != NULL) { /* if it is damaged, `backups` lacks it */
        snprintf(archive->oldest, sizeof archive->oldest, "%s", chosen);
        snprintf(archive->backup, sizeof archive->backup, "%s", chosen);
        return STATUS_OK;
    }
    if (json_array_size(backups) < wanted) {
        error_set(err, STATUS_NOT_FOUND,
                  "the checks need %zu base backups from before the run, but %zu were found",
                  wanted, json_array_size(backups));
        error_hint(err,
                   "Take a base backup, or remove `earlier` from the archive and restore checks.");
        return STATUS_NOT_FOUND;
    }
    const struct values oldest = {archiver_newest(backups, wanted)};
    bool is_older =
        chosen != NULL && archive->earlier.ended_s < values_int(oldest, "ended_s").value;
    snprintf(archive->oldest, sizeof archive->oldest, "%s",
             is_older ? chosen : values_text(oldest, "name"));
    if (restore_has(engine, "from", "earlier"))
        snprintf(archive->backup, sizeof archive->backup, "%s",
                 chosen != NULL ? chosen : backup_text(backups, 1, "name"));
    if (looked == 0)
        return STATUS_OK;
    const char *begin = backup_text(backups, looked, "first");
    if (strlen(begin) != WAL_NAME_SIZE - 1)
        return error_set(err, STATUS_PROTOCOL,
                         "the archiver does not report the first WAL segment of its backups");
    memcpy(first, begin, WAL_NAME_SIZE);
    return STATUS_OK;
}

static bool is_among(const json_t *backups, const char *name)
{
    for (size_t i = 0; i < json_array_size(backups); i++)
        if (strcmp(values_text(values_at((struct values){backups}, i), "name"), name) == 0)
            return true;
    return false;
}

/*
 * The restore needs the name of this very backup. A later one, such as a scheduled backup, may
 * begin after the recovery target, and an earlier one would hide that this one was lost.
 */
static enum status keep_name(struct engine *engine, const struct archiver *archiver,
                             struct ha_member primary, const json_t *earlier, struct error *err)
{
    OWNED_JSON json_t *backups = json_array();

    primary.lsn = UINT64_MAX; /* it was read before the backup began */
    TRY(require_no_damage(engine, "", err));
    TRY(ask_own_backups(engine, &primary, backups, err));
    const char *name = backup_text(backups, 1, "name");
    if (name == NULL || is_among(earlier, name))
        return error_set(err, STATUS_FAILED,
                         "%s reported a successful base backup, but lists no new complete backup",
                         archiver->name);
    snprintf(archive_of(engine)->backup, sizeof archive_of(engine)->backup, "%s", name);
    return STATUS_OK;
}

static enum status take_backup(struct engine *engine, const struct archiver *archiver,
                               const struct ha_member *primary, const json_t *earlier,
                               int64_t *ret_took_ms, struct error *err)
{
    const char *node = primary->node->name;
    const struct archive_use use = archiver_use(topology_on(engine->arena, engine->topology, node));
    int64_t within_ms = engine->topology->archive.backup_ms;
    const struct texts argv = texts_of_json(engine->arena, archiver_argv(archiver->backup, &use));
    const struct archive_backup_reply *reply = NULL;
    /* The program may be a wrapper that runs the backup on another host, and shows no progress. */
    const struct job_limits limits =
        engine_job_limits(engine, engine_data_limit_ms(engine, ARCHIVE_STALL_MS), within_ms);

    archive_announce(engine, "taking a base backup of", node, within_ms);
    enum status status =
        CLUSTER_CALL(engine->arena, engine->cluster, node, archive_backup, limits.call_ms, &reply,
                     err, .run = engine->run, .argv = argv, .busy = KNOWN(archiver->busy),
                     .full = archive_needs_trial(engine), .timeout_ms = limits.timeout_ms,
                     .stall_ms = limits.stall_ms);
    if (status == STATUS_FAILED && archiver->advise != NULL)
        archiver->advise(err);
    if (status != STATUS_OK)
        return status;
    *ret_took_ms = reply->took_ms;
    if (restore_has(engine, "from", "own"))
        return keep_name(engine, archiver, *primary, earlier, err);
    if (archive_needs_trial(engine)) /* the trial, and then the cluster, restore the newest */
        TRY(require_no_damage(engine, "", err));
    return STATUS_OK;
}

/* It depends on a backup, or may damage the newest one. */
static bool needs_own_backup(const struct step *step)
{
    return risk_erases(step) || (step->kind == STEP_FAULT && step->fault->cost == COST_ARCHIVE);
}

/* Each one stays in the user's archive, and counts toward its retention. */
bool archive_takes_backup(const struct engine *engine)
{
    bool wanted = !restore_has(engine, "from", "earlier");

    if (engine->topology->archive.tool == NULL || !is_asked(engine))
        return false;
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        wanted |= needs_own_backup(&engine->scenario->steps[i]);
    return archive_needs_trial(engine) || (wanted && !engine->options->backed_up);
}

/*
 * The newest backup leaves the least WAL to replay. The run's tables reach the archive first, as
 * they would at the end of a backup.
 */
static enum status reuse_backup(struct engine *engine, const struct ha_member *primary,
                                const json_t *earlier, const char **ret_name, struct error *err)
{
    struct archive_run *archive = archive_of(engine);
    const char *name =
        restore_has(engine, "from", "earlier") ? archive->backup : backup_text(earlier, 1, "name");
    char last[WAL_NAME_SIZE];

    if (earlier == NULL)
        return error_set(err, STATUS_UNREACHABLE, "could not list the earlier base backups");
    if (name == NULL) {
        error_set(err, STATUS_NOT_FOUND,
                  "the base backup of an earlier run is gone or unusable, and there is no other");
        error_hint(err, "Ordeal takes only one for several runs. Take a base backup.");
        return STATUS_NOT_FOUND;
    }
    if (archive_switch_segment(engine, primary, last))
        archive_await(engine, primary, last);
    if (restore_has(engine, "from", "own"))
        snprintf(archive->backup, sizeof archive->backup, "%s", name);
    if (archive->oldest[0] == '\0') /* with `from: earlier` it is set */
        snprintf(archive->oldest, sizeof archive->oldest, "%s", name);
    progress_next_is(engine->progress, EVENT_MILESTONE);
    journal_note(engine->journal, "using base backup %s", name);
    *ret_name = name;
    return STATUS_OK;
}

static enum status back_up(struct engine *engine, const struct archiver *archiver,
                           const struct ha_member *primary, const json_t *earlier,
                           const char first[WAL_NAME_SIZE], struct error *err)
{
    const char *node = primary->node->name, *timeout_s = primary->answer.settings.archive_timeout;
    struct event_backup event = {.first = first,
                                 .cluster_backup = archive_of(engine)->earlier.name};
    enum status status = archive_takes_backup(engine)
                             ? take_backup(engine, archiver, primary, earlier, &event.took_ms, err)
                             : reuse_backup(engine, primary, earlier, &event.reused, err);

    if (status == STATUS_OK) /* without a backup, the archive is not read at the end */
        memcpy(archive_of(engine)->first, first, WAL_NAME_SIZE);
    if (timeout_s != NULL)
        event.archive_timeout_ms = (struct opt_int){1000 * strtoll(timeout_s, NULL, 10), true};
    archive_journal(engine, EVENT_backup, node, status, JSON_FROM(event_backup, &event), err);
    return status;
}

/* The checks need a base backup, and without one a fault might erase the data for good. */
static enum status ensure_backup(struct engine *engine, struct error *err)
{
    const char *tool = engine->topology->archive.tool;
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    char first[WAL_NAME_SIZE];

    if (tool == NULL || !(is_asked(engine) || names(engine, "backup")))
        return STATUS_OK;
    const struct archiver *archiver = archiver_find(tool);
    journal_version(engine, archiver);
    TRY(engine_members(engine, arena, &state, err));
    const struct ha_member *primary = ha_primary(&state);
    OWNED_JSON json_t *earlier = list_backups(engine, primary);
    if (!is_asked(engine))
        return STATUS_OK;
    if (primary == NULL)
        return error_set(err, STATUS_FAILED, "there is no single primary to back up");
    archive_name_at(primary, primary->lsn, first);
    if (archiver_require_progress(engine, primary, err) != STATUS_OK ||
        take_earlier(engine, earlier, first, err) != STATUS_OK ||
        back_up(engine, archiver, primary, earlier, first, err) != STATUS_OK)
        return error_context(err, "no fault was injected");
    return STATUS_OK;
}

static void note_load_position(struct engine *engine)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct error error = {0};

    if (engine_members(engine, arena, &state, &error) == STATUS_OK && ha_primary(&state) != NULL)
        archive_of(engine)->load_lsn = ha_primary(&state)->lsn;
}

static enum status archive_begin(struct engine *engine, struct error *err)
{
    TRY(ensure_backup(engine, err));
    TRY(archive_try_restore(engine, err));
    if (restore_has(engine, "at", "end"))
        note_load_position(engine);
    return STATUS_OK;
}

/* ---- during ---- */

/*
 * A point in time that is worth going back to: in the middle of a fault that holds, right behind
 * the failover after one that does not.
 */
void archive_note_target(struct engine *engine, const struct ha_state *state, size_t faults)
{
    const struct ha_member *primary = ha_primary(state);
    struct archive_run *point = archive_of(engine);

    if (primary == NULL || faults <= point->faults)
        return;
    point->faults = faults;
    point->timeline = primary->timeline;
    point->lsn = primary->server.lsn;
    snprintf(point->time, sizeof point->time, "%s", primary->answer.time);
}

/* ---- after ---- */

/* Of a primary that was cut off and replaced, only what lies before the fork can be restored. */
static uint64_t reachable(const struct archive_run *point, const struct ha_member *primary)
{
    EACH (earlier, primary->server.history)
        if (earlier->timeline == point->timeline && earlier->lsn < point->lsn)
            return earlier->lsn;
    return point->lsn;
}

/* `target` stays zeroed for a restore to the end of the archive. */
static enum status find_target(const struct engine *engine, const struct ha_member *primary,
                               struct restore_target *target, struct error *err)
{
    const struct archive_run *point = archive_of(engine);
    char *at = arena_alloc(engine->arena, PG_LSN_TEXT_SIZE);

    if (restore_has(engine, "at", "end"))
        return STATUS_OK;
    if (point->time[0] == '\0')
        return error_set(
            err, STATUS_NOT_FOUND,
            "no primary was seen after the last fault started, so there is no recovery target");
    /* The restore must reach `at`. With a time as its target, it stops before the first later
       commit, and that time was read after the position. */
    pg_lsn_text(reachable(point, primary), at);
    *target = restore_has(engine, "at", "time")
                  ? (struct restore_target){.time = point->time, .at = at}
                  : (struct restore_target){.lsn = at, .at = at};
    return STATUS_OK;
}

/* Every finished segment before the oldest one that waits. */
uint64_t archive_archived_lsn(uint64_t lsn, uint64_t segment_bytes,
                              const struct archive_backlog_reply *backlog)
{
    uint64_t finished = lsn - lsn % segment_bytes, waiting;
    uint32_t timeline;

    return wal_name_parse(backlog->oldest, segment_bytes, &timeline, &waiting)
               ? MIN(waiting, finished)
               : finished;
}

/* Where the primary stands, and up to where it takes its WAL for archived. */
static json_t *server_before(struct engine *engine, const struct ha_member *primary)
{
    uint64_t bytes = archive_segment_bytes(primary);
    const struct archive_run *self = archive_of(engine);
    const struct archive_backlog_reply *backlog = NULL;
    enum status status = CLUSTER_CALL(engine->arena, engine->cluster, primary->node->name,
                                      archive_backlog, BACKLOG_MS + ARCHIVE_ANSWER_MS, &backlog,
                                      NULL, .run = engine->run, .timeout_ms = KNOWN(BACKLOG_MS));

    uint64_t archived =
        status == STATUS_OK ? archive_archived_lsn(primary->lsn, bytes, backlog) : 0;
    bool late = self->late_lsn != 0;
    uint64_t late_lsn = late ? self->late_lsn : self->unfinished_lsn;
    return JSON_OF(event_restore, .late_lsn = {late_lsn, late_lsn != 0},
                   .late_ms = {self->late_ms, late}, .switched = self->traffic.next_switch_ns != 0,
                   .server_lsn = primary->lsn, .segment_bytes = (int64_t) bytes,
                   .archived_lsn = {archived, status == STATUS_OK});
}

/* WAL-G fetches what there is of a file that is still being archived, which ends a recovery. */
static bool met_partial_file(enum status status, const struct error *error)
{
    return status == STATUS_FAILED && strstr(error->message, "has wrong size") != NULL;
}

/* The reply with which a restore succeeded must have all that was asked for. */
static enum status archive_check_restored(const struct archive_restore_reply *reply, bool examined,
                                          bool slowed, struct error *err)
{
    const char *missing = reply->file == NULL && reply->tokens.known           ? "file"
                          : reply->file != NULL && !reply->tokens.known        ? "tokens"
                          : examined && reply->examined.count < RESTORE_CHECKS ? "examined"
                          : slowed && !reply->slowed_bytes.known               ? "slowed_bytes"
                                                                               : NULL;

    if (missing != NULL)
        return error_set(err, STATUS_PROTOCOL, "archive.restore: invalid reply: \"%s\" is missing",
                         missing);
    return STATUS_OK;
}

static enum status ask_restore(struct engine *engine, const struct ha_member *primary,
                               const struct archive_use *use, const struct restore_target *target,
                               const struct archive_restore_reply **ret_reply, struct error *err)
{
    const char *node = archive_reader(engine)->name;
    const struct values check = params_of(engine, "restore");
    /* where a fixed limit applies, the removal of the copy comes on top of it */
    int64_t timeout_ms = archive_restore_ms(engine) + RESTORE_END_MS + removal_ms(engine);
    struct archive_restore_request request = archiver_restore(engine->arena, engine->topology, use);
    OWNED_JSON json_t *result = NULL;
    char last[WAL_NAME_SIZE];

    /* The replay includes the segment after the primary's, since a record may continue there. */
    archive_name_at(primary, primary->lsn + archive_segment_bytes(primary), last);
    request.run = engine->run;
    request.timeout_ms = (struct opt_int){timeout_ms, true};
    request.stall_ms =
        engine_job_limits(engine, RESTORE_STALL_MS, engine->topology->archive.restore_ms).stall_ms;
    request.within_ms = archive_restore_ms(engine);
    request.target = target->at != NULL ? target : NULL;
    request.last_segment = last;
    request.examine = values_is_true(check, "examine");
    request.scope = values_text(check, "scope");
    request.rate = values_int(check, "rate");
    OWNED_JSON json_t *params = JSON_FROM(archive_restore_request, &request);
    TRY(archiver_fetch_aside(use, &(struct archiver_asker){ask_reader, engine}, params, err));
    TRY(cluster_call(engine->cluster, node, "archive.restore", json_incref(params),
                     timeout_ms + ARCHIVE_ANSWER_MS, &result, err));
    *ret_reply = REPLY_OF(engine->arena, archive_restore, result);
    return archive_check_restored(*ret_reply, request.examine, request.rate.known, err);
}

/* False, and nothing is journaled, if `may_repeat` and it may have overtaken the archiver. */
static bool try_restore(struct engine *engine, const struct ha_member *primary, bool may_repeat)
{
    const char *node = archive_reader(engine)->name;
    const struct archive_restore_reply *reply = NULL;
    struct error error = {0};
    struct restore_target target = {0};
    OWNED_JSON json_t *server = server_before(engine, primary);
    const struct archive_use use =
        archiver_use_aside(engine->arena, engine->topology, archive_of(engine)->backup);
    enum status status = find_target(engine, primary, &target, &error);

    archive_announce(engine, "restoring a backup on", node, engine->topology->archive.restore_ms);
    if (status == STATUS_OK)
        status = ask_restore(engine, primary, &use, &target, &reply, &error);
    if (status != STATUS_OK)
        archive_clean(engine, node, use.data);
    if (may_repeat && met_partial_file(status, &error))
        return false;
    struct error damage = {0};
    enum status flagged = require_no_damage(engine, archive_of(engine)->backup, &damage);
    if (flagged == STATUS_FAILED || (flagged != STATUS_OK && status == STATUS_OK)) {
        status = flagged;
        error = damage;
    }
    /* STATUS_FAILED would say that the restore failed, not the copy of its result */
    if (status == STATUS_OK && reply != NULL && reply->file != NULL &&
        collect_file(engine, node, reply->file, "ledger", &error) != STATUS_OK)
        status = error.code = STATUS_UNREACHABLE;
    json_t *result =
        status == STATUS_OK && reply != NULL ? values_json(reply->source) : json_object();
    json_object_update_missing(result, server);
    if (target.at != NULL)
        schema_with(result, "target", JSON_FROM(restore_target, &target));
    archive_journal(engine, EVENT_restore, node, status, result, &error);
    return true;
}

static void restore(struct engine *engine, const struct ha_member *primary)
{
    char last[WAL_NAME_SIZE];

    if (try_restore(engine, primary, true))
        return;
    journal_note(engine->journal, "the restore met an incomplete WAL file; repeating it once the "
                                  "server has archived its backlog");
    archive_name_at(primary, primary->lsn, last);
    archive_await(engine, primary, last);
    try_restore(engine, primary, false);
}

/*
 * If the load has not completed a segment, the archive has none of its commits to compare. The
 * segment is then switched, and counts as lost in the RPO all the same.
 */
static void archive_first_commits(struct engine *engine, const struct ha_member *primary)
{
    uint64_t segment_lsn = primary->lsn - primary->lsn % archive_segment_bytes(primary);
    char last[WAL_NAME_SIZE];

    if (segment_lsn > archive_of(engine)->load_lsn)
        return;
    archive_of(engine)->unfinished_lsn = segment_lsn;
    if (archive_switch_segment(engine, primary, last))
        archive_await(engine, primary, last);
}

/* The owner's retention goes on during a run: what it removes is no WAL gap. */
static bool has_expired(struct engine *engine, const struct archiver *archiver)
{
    const char *oldest = archive_of(engine)->oldest, *node = archive_reader(engine)->name;
    OWNED_JSON json_t *backups = json_array();
    struct error error = {0};

    if (oldest[0] == '\0' || ask_backups(engine, archiver, backups, NULL) != STATUS_OK ||
        is_among(backups, oldest))
        return false;
    error_set(&error, STATUS_NOT_FOUND, "base backup %s was removed during the run", oldest);
    archive_journal(engine, EVENT_archive, node, error.code, NULL, &error);
    archive_journal(engine, EVENT_restore, node, error.code, NULL, &error);
    return true;
}

static void restore_and_read(struct engine *engine, const struct ha_member *primary)
{
    const char *first = archive_of(engine)->first;

    if (first[0] == '\0')
        return;
    const struct archiver *archiver = archiver_find(engine->topology->archive.tool);
    if (has_expired(engine, archiver))
        return;
    bool to_a_point = names(engine, "restore") && !restore_has(engine, "at", "end");
    /* To its end: what the archive lacks now is what a disaster costs. */
    if (names(engine, "restore") && !to_a_point) {
        archive_await_backlog(engine, primary);
        archive_first_commits(engine, primary);
        restore(engine, primary);
    }
    if (names(engine, "archive") || to_a_point)
        archive_read(engine, archiver, primary);
    /* To a point: once all that was finished has had its time to come. */
    if (to_a_point)
        restore(engine, primary);
}

static void archive_collect(struct engine *engine)
{
    const struct ha_member *primary = members_compared_primary(engine);

    if (primary == NULL || archive_reader(engine) == NULL)
        return;
    restore_and_read(engine, primary);
    archiver_try(engine, primary); /* last, since its switch would shorten the archive's RPO */
}

const struct run_part part_archive = {
    .size = sizeof(struct archive_run),
    .check = archive_check,
    .begin = archive_begin,
    .resume = archive_resume_trial,
    .end = archive_end_trial,
    .collect = archive_collect,
};
