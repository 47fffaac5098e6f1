/* SPDX-License-Identifier: MIT */
/*
 * A copy of a cluster keeps the system identifier, so names and times decide.
 *
 * Files from before this cluster's initdb are history, as after a pg_upgrade. Of the others, those
 * on the primary's timeline must lie before its position, and those on an ancestor are its own up
 * to the fork. All the rest is on an abandoned timeline, or on another cluster's. A former primary
 * may archive late, but must restart to become a standby. So what arrived after the last promotion
 * and the last start of a member came from elsewhere.
 */
#include "orchestrator/audit/origin.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/timestamp.h"
#include "lib/pg/wal_segment.h"

enum {
    CLOCK_ERROR_S = 2, /* between the storage and a member, with rounding */
    WATCH_S = 10,
    LONG_WATCH_S = 70, /* the usual archive_timeout, and an upload */
    LATE_S = 60,       /* a file that is later than this is not put down to a wrong clock */
    RECENT_S = 600     /* if it is also this young, WAL keeps arriving */
};

struct decision {
    struct arena *arena;
    const struct origin_evidence *evidence;
    const struct ha_member *primary;
    int64_t created_s, now_s, promoted_s;
    struct opt_int settled_s; /* from then on, no member wrote another timeline */
    struct origin origin;
};

static uint64_t identifier_of(const struct ha_member *primary)
{
    return strtoull(primary->answer.system_identifier, NULL, 10);
}

int64_t origin_created_s(const struct ha_member *primary)
{
    return (int64_t) (identifier_of(primary) >> 32);
}

/* 0 if the archiver does not report it. */
static uint32_t timeline_of(const struct archived_file *file)
{
    uint32_t timeline = 0;

    return sscanf(file->wal, "%8" SCNx32, &timeline) == 1 ? timeline : 0;
}

/* The position that its writer had reached at least; 0 for a history file. */
static uint64_t reach_of(const struct decision *decision, const struct archived_file *file)
{
    uint64_t bytes = (uint64_t) MAX(decision->primary->answer.segment_bytes, WAL_SEGMENT_LEAST);
    uint64_t lsn;
    uint32_t timeline;

    if (!wal_name_parse(file->wal, bytes, &timeline, &lsn))
        return 0;
    return file->backup != NULL ? lsn : lsn + bytes;
}

static bool predates_cluster(const struct decision *decision, uint32_t timeline)
{
    EACH (file, decision->evidence->files)
        if (file->written_s < decision->created_s && timeline_of(file) == timeline)
            return true;
    return false;
}

static int64_t promoted_at(const struct decision *decision)
{
    int64_t at_s = 0;

    EACH (file, decision->evidence->files) /* the oldest dates the promotion */
        if (timeline_of(file) == decision->primary->timeline &&
            (at_s == 0 || file->written_s < at_s))
            at_s = file->written_s;
    return at_s;
}

static struct opt_int settled_at(const struct decision *decision)
{
    const struct ha_state *state = &decision->evidence->state;
    int64_t at_s = decision->promoted_s;

    for (size_t i = 0; i < state->count; i++) {
        const char *started = state->members[i].server.started;

        if (started == NULL)
            return (struct opt_int){0};
        int64_t started_s = strtoll(started, NULL, 10);
        at_s = MAX(at_s, started_s + CLOCK_ERROR_S);
    }
    return (struct opt_int){at_s, true};
}

/* Keeps the worst finding, and of those the newest. */
static void found(struct decision *decision, enum origin_kind kind, int64_t written_s,
                  const char *text)
{
    struct origin *origin = &decision->origin;

    if (kind != ORIGIN_FOREIGN && written_s <= decision->evidence->accepted_s)
        return;
    if (kind > origin->kind || (kind == origin->kind && written_s >= origin->written_s))
        *origin = (struct origin){kind, text, written_s, origin->watch_s};
}

static void found_file(struct decision *decision, enum origin_kind kind,
                       const struct archived_file *file, const char *problem)
{
    found(decision, kind, file->written_s,
          arena_printf(decision->arena, "%s %s %s",
                       file->backup != NULL ? "base backup" : "WAL file",
                       file->backup != NULL ? file->backup : file->wal, problem));
}

static void check_position(struct decision *decision, const struct archived_file *file)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(decision->primary->lsn, lsn);
    if (reach_of(decision, file) > decision->primary->lsn)
        found_file(decision, ORIGIN_FOREIGN, file,
                   arena_printf(decision->arena, "lies beyond the primary's position %s", lsn));
}

static void check_arrival(struct decision *decision, const struct archived_file *file)
{
    int64_t late_s = file->written_s - decision->settled_s.value;
    int64_t quiet_s = MAX(decision->now_s - decision->settled_s.value, 0);
    bool goes_on = late_s > LATE_S && decision->now_s - file->written_s <= RECENT_S;
    /* Only a restart explains it, and a clone has restarts, too. */
    int64_t watch_s = file->written_s - decision->promoted_s > LATE_S ? LONG_WATCH_S : WATCH_S;

    if (!decision->settled_s.known)
        found_file(decision, ORIGIN_UNCHECKED, file,
                   "is on an abandoned timeline, and not all members report when they started");
    else if (late_s > 0)
        found_file(
            decision, goes_on ? ORIGIN_FOREIGN : ORIGIN_UNDECIDED, file,
            arena_printf(decision->arena, "arrived at %s, when no member was on timeline %" PRIu32,
                         timestamp_text(decision->arena, file->written_s), timeline_of(file)));
    else
        decision->origin.watch_s = MAX(watch_s - quiet_s, decision->origin.watch_s);
}

static bool standbys_archive(const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++) {
        const char *mode = values_text(state->members[i].server.settings, "archive_mode");

        if (mode != NULL && strcmp(mode, "always") == 0)
            return true;
    }
    return false;
}

/*
 * A standby that follows a promotion may keep the old timeline's last, incomplete segment. Once it
 * is promoted itself, the checkpoint that would remove that file has it archived. If the fork is at
 * the start of a segment, the promoted server keeps an unused file of that name, too. With
 * archive_mode = always, a standby archives that segment whenever it learns of the promotion.
 */
static bool is_in_history(const struct decision *decision, const struct archived_file *file)
{
    uint64_t bytes = (uint64_t) MAX(decision->primary->answer.segment_bytes, WAL_SEGMENT_LEAST);
    size_t later_promotions = decision->primary->server.history.count;
    uint32_t timeline = timeline_of(file);

    EACH (ancestor, decision->primary->server.history) {
        bool with_last = (--later_promotions > 0 || ancestor->lsn % bytes == 0 ||
                          standbys_archive(&decision->evidence->state)) &&
                         file->backup == NULL;

        if (ancestor->timeline == timeline)
            return reach_of(decision, file) <=
                   (with_last ? roundup(ancestor->lsn + 1, bytes) : ancestor->lsn);
    }
    return false;
}

static void check_file(struct decision *decision, const struct archived_file *file)
{
    uint32_t timeline = timeline_of(file), current = decision->primary->timeline;

    if (timeline == 0 || file->written_s < decision->created_s || is_in_history(decision, file))
        return;
    if (timeline != current)
        check_arrival(decision, file);
    if (timeline < current)
        return;
    /* The old cluster runs on between initdb and pg_upgrade, which then continues its position. */
    if (timeline == current || predates_cluster(decision, timeline))
        check_position(decision, file);
    else
        found_file(decision, ORIGIN_UNDECIDED, file,
                   arena_printf(decision->arena,
                                "is on timeline %" PRIu32 ", but the primary is on %" PRIu32,
                                timeline, current));
}

static bool has_backup_ahead(const struct decision *decision, int64_t written_s)
{
    EACH (file, decision->evidence->files)
        if (file->backup != NULL && file->written_s == written_s)
            return reach_of(decision, file) > decision->primary->lsn;
    return false;
}

/* pg_upgrade can also keep the major version, but then the old backups lie behind the primary. */
static void check_system(struct decision *decision)
{
    const struct origin_evidence *evidence = decision->evidence;
    int64_t written_s = evidence->system.written_s;

    if (evidence->system.name == NULL || evidence->system.version < evidence->version ||
        evidence->system.identifier == identifier_of(decision->primary))
        return;
    bool is_older = written_s < decision->created_s;
    if (is_older && !has_backup_ahead(decision, written_s))
        return;
    found(decision, is_older ? ORIGIN_UNDECIDED : ORIGIN_FOREIGN, written_s,
          arena_printf(decision->arena, "%s has system identifier %" PRIu64 ", not %" PRIu64,
                       evidence->system.name, evidence->system.identifier,
                       identifier_of(decision->primary)));
}

struct origin origin_decide(struct arena *arena, const struct origin_evidence *evidence)
{
    struct decision decision = {
        .arena = arena, .evidence = evidence, .primary = ha_primary(&evidence->state)};

    decision.created_s = origin_created_s(decision.primary);
    if (timestamp_parse(decision.primary->answer.time, &decision.now_s))
        decision.promoted_s = promoted_at(&decision);
    decision.settled_s = settled_at(&decision);
    EACH (file, evidence->files)
        check_file(&decision, file);
    check_system(&decision);
    return decision.origin;
}

const char *origin_backup_problem(const struct ha_member *primary, struct values backup)
{
    const char *system = values_text(backup, "system");
    const struct archived_file file = {.wal = values_text(backup, "first"),
                                       .backup = values_text(backup, "name")};
    uint32_t timeline = timeline_of(&file);

    if (primary == NULL)
        return NULL;
    if (system != NULL && strtoull(system, NULL, 10) != identifier_of(primary))
        return "has another system identifier, as from before an upgrade";
    uint64_t start = reach_of(&(struct decision){.primary = primary}, &file);
    if (timeline == 0 || timeline == primary->timeline)
        return start > primary->lsn ? "begins beyond the primary's position" : NULL;
    if (timeline < primary->timeline && primary->server.history.count == 0)
        return NULL; /* its history file is missing */
    EACH (ancestor, primary->server.history)
        if (ancestor->timeline == timeline && start < ancestor->lsn &&
            (uint64_t) values_int(backup, "end_lsn").value <= ancestor->lsn)
            return NULL;
    return "lies outside the primary's timeline history";
}

json_t *origin_own_backups(const struct ha_member *primary, const json_t *backups)
{
    json_t *own = json_array();

    for (size_t i = 0; i < json_array_size(backups); i++) {
        const struct values backup = values_at((struct values){backups}, i);

        if (origin_backup_problem(primary, backup) == NULL)
            json_array_append_new(own, values_json(backup));
    }
    return own;
}
