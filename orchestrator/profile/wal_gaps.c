/* SPDX-License-Identifier: MIT */
/*
 * A restore needs one copy of each segment: that of the newest timeline which had begun before the
 * segment's end. So the old timeline's last segment, which is at most ".partial", is never asked
 * for, and neither is anything of an abandoned timeline.
 */
#include "orchestrator/profile/wal_gaps.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/list.h"
#include "orchestrator/audit/origin.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/record/record.h"

/* ---- the runs ---- */

static bool precedes(struct wal_position a, struct wal_position b)
{
    return a.timeline != b.timeline ? a.timeline < b.timeline : a.lsn < b.lsn;
}

static bool damages_archive(const struct event_fault_inject *event)
{
    const struct fault *fault = fault_find(event->fault);

    return fault != NULL && fault_leaves_gap(fault, event->params.json);
}

bool run_trace_read(struct arena *arena, const char *folder, struct run_trace *ret_trace)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    struct run_trace trace = {.name = arena_strdup(arena, path_base(folder))};
    struct record *record = NULL;
    struct error ignored = {0};

    if (record_load_journal(scratch, folder, &record, &ignored) != STATUS_OK ||
        (RECORD_LAST(record, run_end) != NULL && !RECORD_LAST(record, run_end)->changed))
        return false;
    RECORD_EACH (record, member, member) {
        const struct wal_position at = {(uint32_t) member->timeline, member->lsn};

        if (member->role != MEMBER_PRIMARY)
            continue;
        trace.begin = trace.begin.timeline == 0 ? at : trace.begin;
        trace.end = precedes(trace.end, at) ? at : trace.end;
    }
    RECORD_EACH (record, fault_inject, event)
        trace.damaging |= damages_archive(event);
    RECORD_EACH (record, backup, backup)
        trace.backed_up |= backup->error == NULL && backup->reused == NULL;
    *ret_trace = trace;
    return trace.begin.timeline != 0;
}

/* The last run that began before the primary got there, or NULL. */
static const struct run_trace *run_at(struct run_traces runs, struct wal_position at)
{
    const struct run_trace *found = NULL;

    EACH (run, runs)
        if (precedes(run->begin, at) && (found == NULL || !precedes(run->begin, found->begin)))
            found = run;
    return found;
}

/* ---- the files ---- */

enum { LISTED = 1, BACKUP_BEGINS = 2, BACKUP_ENDED = 4 /* in the segment before */ };

/* A byte of those flags for each segment from `first_lsn` on, and one for the end. */
struct segments {
    uint64_t first_lsn, bytes;
    size_t count;
    unsigned char *flags;
};

static void mark(const struct segments *segments, uint64_t lsn, unsigned char flag)
{
    if (lsn >= segments->first_lsn &&
        (lsn - segments->first_lsn) / segments->bytes <= segments->count)
        segments->flags[(lsn - segments->first_lsn) / segments->bytes] |= flag;
}

/* False if it is no backup of this cluster. It may have begun after `primary` was read. */
static bool backup_begins(const struct ha_member *primary, struct values backup, uint64_t *ret_lsn)
{
    struct ha_member later = *primary;
    uint32_t timeline;

    later.lsn = UINT64_MAX;
    return origin_backup_problem(&later, backup) == NULL &&
           wal_name_parse(values_text(backup, "first"), archive_segment_bytes(primary), &timeline,
                          ret_lsn);
}

static void mark_backups(const struct segments *segments, const struct ha_member *primary,
                         struct values backups)
{
    for (size_t i = 0; i < values_count(backups); i++) {
        uint64_t lsn, end_lsn = (uint64_t) values_int(values_at(backups, i), "end_lsn").value;

        if (!backup_begins(primary, values_at(backups, i), &lsn))
            continue;
        mark(segments, lsn, BACKUP_BEGINS);
        mark(segments, MAX(end_lsn, lsn + 1) - 1 + segments->bytes, BACKUP_ENDED);
    }
}

static void mark_listed(const struct segments *segments, const struct ha_member *primary,
                        const struct listed_range *range)
{
    uint64_t bytes = segments->bytes, end_lsn = segments->first_lsn + segments->count * bytes;
    uint64_t lsn, last_lsn;
    uint32_t timeline;

    if (!wal_name_parse(range->last, bytes, &timeline, &last_lsn) ||
        !wal_name_parse(range->first, bytes, &timeline, &lsn))
        return;
    for (lsn = MAX(lsn, segments->first_lsn); lsn <= last_lsn && lsn < end_lsn; lsn += bytes)
        if (archive_timeline_at(primary, lsn + bytes) == timeline)
            mark(segments, lsn, LISTED);
}

/*
 * Retention can keep a backup with only the WAL that makes it consistent: pgBackRest's
 * repo-retention-archive, and WAL-G's permanent backups. All between two backups is then absent.
 */
static bool has_expired(const struct segments *segments, size_t from, size_t until)
{
    return (segments->flags[from] & BACKUP_ENDED) != 0 &&
           (segments->flags[until] & BACKUP_BEGINS) != 0;
}

static void add_segments(struct arena *arena, const struct segments *segments,
                         const struct ha_member *primary, struct missing_wal *missing)
{
    for (size_t from = 0, until = 0; from < segments->count; from = ++until) {
        while (until < segments->count && (segments->flags[until] & LISTED) == 0)
            until++;
        for (size_t i = from; i < until && !has_expired(segments, from, until); i++) {
            uint64_t lsn = segments->first_lsn + i * segments->bytes;
            struct missing_file file = {
                .at = {archive_timeline_at(primary, lsn + segments->bytes), lsn}};

            wal_name(file.at.timeline, lsn, segments->bytes, file.name);
            *LIST_ADD(arena, *missing) = file;
        }
    }
}

static void add_histories(struct arena *arena, const struct ha_member *primary, uint64_t end_lsn,
                          struct values listed, struct missing_wal *missing)
{
    const struct server_timeline *history = primary->server.history.items;

    for (size_t i = 0, count = primary->server.history.count; i < count; i++) {
        struct missing_file file = {.at = {(uint32_t) history[i].timeline, history[i].lsn},
                                    .is_history = true};

        snprintf(file.name, sizeof file.name, "%08X.history",
                 i + 1 < count ? (uint32_t) history[i + 1].timeline : primary->timeline);
        if (file.at.lsn >= missing->first_lsn && file.at.lsn < end_lsn &&
            !values_has(listed, arena_strndup(arena, file.name, strcspn(file.name, "."))))
            *LIST_ADD(arena, *missing) = file;
    }
}

struct missing_wal missing_wal_find(struct arena *arena, const struct ha_member *primary,
                                    uint64_t end_lsn, struct values backups,
                                    struct listed_ranges listed)
{
    struct missing_wal missing = {.first_lsn = UINT64_MAX};
    OWNED_JSON json_t *histories = json_object();
    uint64_t lsn;

    for (size_t i = 0; i < values_count(backups); i++) {
        if (!backup_begins(primary, values_at(backups, i), &lsn))
            continue;
        missing.first_lsn = lsn < end_lsn ? MIN(missing.first_lsn, lsn) : missing.first_lsn;
        missing.newest_lsn = MAX(missing.newest_lsn, lsn);
    }
    if (missing.first_lsn == UINT64_MAX)
        return missing;
    struct segments segments = {missing.first_lsn, archive_segment_bytes(primary), 0, NULL};
    segments.count = (end_lsn - segments.first_lsn) / segments.bytes;
    segments.flags = arena_alloc(arena, segments.count + 1);
    mark_backups(&segments, primary, backups);
    EACH (range, listed) {
        mark_listed(&segments, primary, range);
        if (strchr(range->first, '.') != NULL)
            json_object_set_new(histories,
                                arena_strndup(arena, range->first, strcspn(range->first, ".")),
                                json_true());
    }
    add_segments(arena, &segments, primary, &missing);
    add_histories(arena, primary, end_lsn, (struct values){histories}, &missing);
    return missing;
}

/* ---- the gaps ---- */

size_t missing_wal_gap(const struct missing_wal *missing, const struct ha_member *primary,
                       size_t index)
{
    const struct missing_file *first = &missing->items[index], *next = first + 1;

    while (next < missing->items + missing->count && !next->is_history &&
           next->at.timeline == first->at.timeline && next->filled_by == first->filled_by &&
           next->at.lsn == next[-1].at.lsn + archive_segment_bytes(primary))
        next++;
    return (size_t) (next - first);
}

/* The primary's position when it had completed that segment. */
static struct wal_position completed(const struct missing_file *segment, uint64_t bytes)
{
    return (struct wal_position){segment->at.timeline, segment->at.lsn + bytes};
}

static bool is_damaged(const struct run_trace *run, struct wal_position at)
{
    return run != NULL && run->damaging && !precedes(run->end, at);
}

/*
 * A segment is due in the archive when it is complete. But a gap that reaches the end of its
 * timeline is the backlog that the failover has lost, whichever run wrote it. A fault that damages
 * the archive also meets the backlog of the runs before it.
 */
struct wal_gap missing_wal_judge(const struct missing_wal *missing, const struct ha_member *primary,
                                 struct run_traces runs, size_t index)
{
    uint64_t bytes = archive_segment_bytes(primary);
    size_t count = missing_wal_gap(missing, primary, index);
    const struct missing_file *first = &missing->items[index], *last = first + count - 1;
    uint32_t timeline = first->at.timeline;
    bool at_fork =
        last->is_history || archive_timeline_at(primary, last->at.lsn + 2 * bytes) != timeline;
    const struct wal_position fork = {timeline, UINT64_MAX};
    struct wal_position at = last->is_history ? fork : completed(last, bytes);

    if (!is_damaged(run_at(runs, at), at))
        at = at_fork ? fork : completed(first, bytes);
    const struct run_trace *run = run_at(runs, at);
    bool after = run != NULL && precedes(run->end, at);
    enum gap_state state = WAL_GAP_LOST;
    if (first->filled_by != NULL)
        state = WAL_GAP_FILLED;
    else if (is_damaged(run, at))
        state = WAL_GAP_DELIBERATE;
    else if (run == NULL && missing->newest_lsn > last->at.lsn)
        state = WAL_GAP_BYPASSED;
    return (struct wal_gap){.state = state,
                            .first = first->name,
                            .last = last->name,
                            .files = (int64_t) count,
                            .run = run != NULL ? run->name : NULL,
                            .after = after,
                            .node = first->filled_by};
}
