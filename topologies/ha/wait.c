/* SPDX-License-Identifier: MIT */
/*
 * A member has a few measures of progress, such as its replay position or the bytes that pg_rewind
 * has copied. Two rules keep a wait finite. First, only a measure's highest value so far counts, so
 * a server that crashes at the same record again and again makes no progress. Second, WAL counts
 * only up to where the primary was when the member was first seen to replay. A standby that arrives
 * there gets a new target only if its lag has shrunk by a tenth.
 */
#include "topologies/ha/wait.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/ha/ha.h"

enum { MIB = 1024 * 1024, SEGMENT_BYTES = 16 * MIB, SEGMENT_NAME_LENGTH = 24, MEASURES_MAX = 3 };

struct tracked_member {
    struct ha_marks server, repairs; /* progress of a repair resets the former */
    uint64_t target_lsn, lag;        /* 0: no target yet; the lag when it was set */
    int64_t backup_pid, backups; /* that have waited for a checkpoint here: the last, how many */
    int64_t checkpoint_bytes;
};

struct ha_wait {
    struct ha *ha;
    struct ha_wait *outer;
    int64_t stall_ms, progress_ns, conflict_ms;
    struct tracked_member nodes[]; /* as in the topology */
};

/* ---- measures ---- */

struct measure {
    const char *name;
    uint64_t value;
    const char *amount; /* for the status line, or NULL */
    bool of_process;    /* begins at 0 with each start */
    bool of_repair;     /* by the HA manager, while the server is down */
    bool steps_back;    /* once: recovery reads the checkpoint record before its redo point */
    bool endless;       /* grows for as long as the primary writes */
};

struct measures {
    struct measure items[MEASURES_MAX];
    size_t count;
    uint64_t replayed_lsn; /* 0: the member replays nothing */
};

static void add(struct measures *all, struct measure measure)
{
    all->items[all->count++] = measure;
}

static const char *mib_text(struct arena *arena, uint64_t bytes, const char *suffix)
{
    return arena_printf(arena, "%" PRIu64 " MiB%s", bytes / MIB, suffix);
}

static uint64_t segment_lsn(const char *name, int64_t segment_bytes)
{
    uint64_t halves = strtoull(name + 8, NULL, 16);

    return (halves >> 32 << 32) + (uint32_t) halves * (uint64_t) segment_bytes;
}

static bool has_control_state(const struct postgres_state_reply *server, const char *state)
{
    return server->control_state != NULL && strcmp(server->control_state, state) == 0;
}

static void measure_start(struct arena *arena, const struct postgres_state_reply *server,
                          int64_t segment_bytes, struct measures *all)
{
    bool standby = has_control_state(server, "in archive recovery");
    bool titled = server->recovering != NULL && strlen(server->recovering) == SEGMENT_NAME_LENGTH;
    uint64_t lsn = titled ? segment_lsn(server->recovering, segment_bytes) : server->lsn;
    uint64_t written = (uint64_t) server->written_bytes.value;

    all->replayed_lsn = standby ? lsn : 0;
    add(all, (struct measure){"syncing files", (uint64_t) server->syncing_cpu_ns.value,
                              .of_process = true});
    add(all,
        (struct measure){
            "writing pages", written / MIB,
            mib_text(arena, written,
                     titled ? arena_printf(arena, ", redo at %s", server->recovering) : ""),
            .of_process = true, .endless = standby || has_control_state(server, "in production")});
    if (titled)
        add(all, (struct measure){"recovering", lsn, server->recovering, .steps_back = true,
                                  .endless = standby});
}

static void measure_repair(struct arena *arena, const struct postgres_state_reply *server,
                           struct measures *all)
{
    const struct server_repair *repair = server->repair;

    if (server->unarchived.known)
        add(all, (struct measure){
                     "archiving WAL", UINT64_MAX - (uint64_t) server->unarchived.value,
                     arena_printf(arena, "%" PRId64 " files left", server->unarchived.value),
                     .of_repair = true});
    if (server->blocked)
        add(all, (struct measure){"deleting the old data",
                                  (uint64_t) server->room_bytes.value / MIB, .of_repair = true});
    if (repair == NULL || server->blocked)
        return;
    add(all, (struct measure){arena_printf(arena, "%.20s, listing or syncing files", repair->what),
                              (uint64_t) repair->syncing_cpu_ns, .of_repair = true});
    add(all,
        (struct measure){repair->what, (uint64_t) repair->bytes / MIB,
                         mib_text(arena, (uint64_t) repair->bytes, " of I/O"), .of_repair = true});
}

static struct measures measure_member(struct arena *arena, const struct ha_member *member,
                                      const struct ha_member *primary)
{
    struct measures all = {0};

    if (member->running && !member->primary && !member->delayed) {
        uint64_t end = MAX(member->lsn, primary != NULL ? primary->lsn : 0);

        all.replayed_lsn = member->server.replay_lsn.value;
        add(&all,
            (struct measure){"replaying WAL", all.replayed_lsn,
                             mib_text(arena, end - all.replayed_lsn, " left"), .endless = true});
    } else if (!member->running && member->server.running) {
        measure_start(arena, &member->server,
                      primary != NULL ? primary->answer.segment_bytes : SEGMENT_BYTES, &all);
    } else {
        measure_repair(arena, &member->server, &all);
    }
    return all;
}

/* A new mark has the value 0. Names beyond the table's size share its last one. */
static struct ha_mark *find_mark(struct ha_marks *marks, const char *name, bool *ret_new)
{
    struct ha_mark *mark = marks->items, *last = mark + countof(marks->items) - 1;

    while (mark < last && mark->name[0] != '\0' && strcmp(mark->name, name) != 0)
        mark++;
    *ret_new = mark->name[0] == '\0';
    snprintf(mark->name, sizeof mark->name, "%s", name);
    return mark;
}

static bool move_mark(struct ha_mark *mark, const struct measure *measure)
{
    bool may_fall = measure->steps_back && !mark->changed;

    if (measure->value == mark->value || (measure->value < mark->value && !may_fall))
        return false;
    mark->changed = mark->value != 0;
    mark->value = measure->value;
    return true;
}

bool ha_member_works(struct ha_marks *marks, const struct ha_member *member)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct measures all = measure_member(arena, member, NULL);
    bool works = false, is_new;

    EACH (measure, all) {
        struct ha_mark *mark = find_mark(marks, measure->name, &is_new);

        works = move_mark(mark, measure) || works;
        if (measure->of_process)
            mark->value = measure->value;
    }
    return works;
}

/* ---- a wait ---- */

struct ha_wait *ha_wait_begin(struct ha *ha, int64_t stall_ms)
{
    struct ha_wait *wait = calloc(1, sizeof *wait + ha->topology->node_count * sizeof *wait->nodes);

    if (wait == NULL)
        abort(); /* as an arena does */
    wait->ha = ha;
    wait->outer = ha->wait;
    /* A manager takes its next step in its next cycle. */
    wait->stall_ms = stall_ms > 0 ? stall_ms + 2 * ha->settings.cycle_ms : 0;
    wait->progress_ns = ha->wait != NULL ? ha->wait->progress_ns : 0;
    ha->wait = wait;
    return wait;
}

void ha_wait_end(struct ha_wait **wait)
{
    (*wait)->ha->wait = (*wait)->outer;
    free(*wait);
}

/* A primary may write although it, or its agent, does not answer. */
static bool may_be_written(const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (!member->reachable || member->primary || member->streaming ||
            (member->server.running && has_control_state(&member->server, "in production")))
            return true;
    }
    return false;
}

/* Without a known primary, the target is what the standby has received. */
static bool is_behind_target(struct tracked_member *tracked, const struct ha_state *state,
                             const struct ha_member *member, uint64_t replayed_lsn)
{
    const struct ha_member *primary = ha_primary(state);
    uint64_t end = primary != NULL ? primary->lsn : member->lsn;
    uint64_t lag = end > replayed_lsn ? end - replayed_lsn : 0;

    if (replayed_lsn == 0)
        return false;
    if (!may_be_written(state))
        return true; /* it replays what is in pg_wal or in the archive */
    if (tracked->target_lsn == 0 || (replayed_lsn >= tracked->target_lsn &&
                                     lag > HA_REPLAY_LAG_MAX && lag < tracked->lag / 10 * 9)) {
        tracked->target_lsn = end;
        tracked->lag = lag;
    }
    return replayed_lsn < tracked->target_lsn;
}

static void forget_server(struct tracked_member *tracked)
{
    *tracked = (struct tracked_member){.repairs = tracked->repairs};
}

static void observe_member(struct ha *ha, const struct ha_state *state,
                           const struct ha_member *member)
{
    struct tracked_member *tracked = &ha->wait->nodes[member->node - ha->topology->nodes];
    const struct measures all = measure_member(state->arena, member, ha_primary(state));
    bool behind = is_behind_target(tracked, state, member, all.replayed_lsn), is_new;

    EACH (measure, all) {
        struct ha_mark *mark = find_mark(measure->of_repair ? &tracked->repairs : &tracked->server,
                                         measure->name, &is_new);

        if (!move_mark(mark, measure) || is_new || (measure->endless && !behind))
            continue;
        ha->wait->progress_ns = clock_boot_ns();
        if (measure->of_repair)
            forget_server(tracked);
        if (ha->progress != NULL)
            ha->progress(ha->argument, member->node->name,
                         measure->amount == NULL ? measure->name
                                                 : arena_printf(state->arena, "%s, %s",
                                                                measure->name, measure->amount));
    }
}

/*
 * By default, pg_basebackup is idle until a spread checkpoint has ended on its source. Only the
 * first few count: an HA manager may repeat a failing one forever.
 */
static void observe_checkpoint(struct ha *ha, const struct ha_member *member)
{
    enum { BACKUPS_MAX = 3 };
    struct tracked_member *tracked = &ha->wait->nodes[member->node - ha->topology->nodes];
    const struct postgres_state_reply *server = &member->server;

    if (!server->waiting_backup.known || server->written_bytes.value == tracked->checkpoint_bytes)
        return;
    tracked->checkpoint_bytes = server->written_bytes.value;
    tracked->backups += server->waiting_backup.value != tracked->backup_pid;
    tracked->backup_pid = server->waiting_backup.value;
    if (tracked->backups > BACKUPS_MAX)
        return;
    ha->wait->progress_ns = clock_boot_ns();
    if (ha->progress != NULL)
        ha->progress(ha->argument, member->node->name, "writing the checkpoint for a base backup");
}

void ha_wait_observe(struct ha *ha, const struct ha_state *state)
{
    if (ha->wait == NULL)
        return;
    ha->wait->conflict_ms = 0;
    for (size_t i = 0; i < state->count; i++) {
        observe_member(ha, state, &state->members[i]);
        observe_checkpoint(ha, &state->members[i]);
        ha->wait->conflict_ms =
            MAX(ha->wait->conflict_ms, state->members[i].server.conflict_ms.value);
    }
}

void ha_wait_step(struct ha *ha, const struct topology_node *node, const char *name)
{
    bool is_new;

    if (ha->wait == NULL)
        return;
    struct tracked_member *tracked = &ha->wait->nodes[node - ha->topology->nodes];
    find_mark(&tracked->repairs, name, &is_new);
    if (!is_new)
        return;
    forget_server(tracked);
    ha->wait->progress_ns = clock_boot_ns();
}

bool ha_wait_extends(const struct ha *ha)
{
    return ha->wait != NULL && ha->wait->stall_ms > 0;
}

/* PostgreSQL itself ends a recovery conflict after max_standby_streaming_delay. */
int64_t ha_wait_deadline(const struct ha *ha, int64_t deadline_ns)
{
    if (!ha_wait_extends(ha) || deadline_ns == INT64_MAX)
        return deadline_ns;
    if (ha->wait->progress_ns != 0)
        deadline_ns = MAX(deadline_ns, ha->wait->progress_ns + ha->wait->stall_ms * NS_PER_MS);
    return deadline_ns + ha->wait->conflict_ms * NS_PER_MS;
}

bool ha_wait_over(const struct ha *ha, int64_t deadline_ns)
{
    return deadline_passed(ha_wait_deadline(ha, deadline_ns));
}
