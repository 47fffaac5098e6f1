/* SPDX-License-Identifier: MIT */
#include "faults/process/freeze.h"

#include <signal.h>
#include <string.h>

#include "faults/common/process_set.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"

enum { SETTLE_MS = 2 };

/* --- who is meant now ------------------------------------------------------------------------ */

/*
 * A process of that data directory that is not in the record: does it belong to the server of the
 * record? When that postmaster is dead, only its orphans do. What a manager has started since has
 * no process title (a postmaster, `postgres --single`) or a parent in the same directory.
 */
static bool belongs(const struct freeze *freeze, const struct pg_processes *now,
                    struct process_id id)
{
    if (freeze->has_postmaster && process_alive(freeze->postmaster))
        return process_parent(id) == freeze->postmaster.pid;
    pid_t parent = process_parent(id);
    enum pg_class class;
    for (size_t i = 0; i < now->count; i++)
        if (now->items[i].id.pid == parent)
            return false;
    /* a child that was frozen right after its fork has no title yet */
    return pg_process_class(id.pid, &class) || freeze_is_stopped(id);
}

bool freeze_is_stopped(struct process_id id)
{
    return process_state(id) == 'T';
}

/* Those of the record that live, and for a tree those that were born since. */
enum status freeze_targets(struct arena *arena, const struct freeze *freeze,
                           struct pg_processes *ret_targets, struct error *err)
{
    struct pg_processes now = {0}, targets = {0};

    if (freeze->tree)
        TRY(pg_processes_list(arena, freeze->data_directory, &now, err));
    targets.items = arena_array(arena, freeze->recorded.count + now.count, sizeof *targets.items);
    for (size_t i = 0; i < freeze->recorded.count; i++)
        if (process_alive(freeze->recorded.items[i].id))
            targets.items[targets.count++] = freeze->recorded.items[i];
    for (size_t i = 0; i < now.count; i++)
        if (!process_set_has(&freeze->recorded, now.items[i].id) &&
            now.items[i].class != PG_POSTMASTER && belongs(freeze, &now, now.items[i].id))
            targets.items[targets.count++] = now.items[i];
    *ret_targets = targets;
    return STATUS_OK;
}

/* Children of a running postmaster may be born at any time: those are not waited for. */
bool freeze_counts(const struct freeze *freeze, struct process_id id)
{
    return strcmp(freeze->process, PROCESS_EVERYTHING) == 0 ||
           process_set_has(&freeze->recorded, id);
}

/* --- freezing -------------------------------------------------------------------------------- */

/* One way of freezing: is that process at rest, and what to do about it. */
struct way {
    enum status (*is_done)(struct arena *arena, const struct freeze *freeze, struct process_id id,
                           bool *ret_done, struct error *err);
    enum status (*apply)(const struct freeze *freeze, struct process_id id, struct error *err);
};

static enum status stopped_is_done(struct arena *, const struct freeze *, struct process_id id,
                                   bool *ret_done, struct error *)
{
    *ret_done = freeze_is_stopped(id);
    return STATUS_OK;
}

static enum status stop(const struct freeze *, struct process_id id, struct error *err)
{
    return process_signal(id, SIGSTOP, err);
}

enum status freeze_is_inside(struct arena *arena, const struct freeze *freeze, struct process_id id,
                             bool *ret_inside, struct error *err)
{
    const char *group = NULL;

    TRY(cgroup_of(arena, id.pid, &group, err));
    *ret_inside = strcmp(group, freeze->group) == 0;
    return STATUS_OK;
}

/* Signal 0 refuses what must never be frozen. */
static enum status move(const struct freeze *freeze, struct process_id id, struct error *err)
{
    enum status status = process_signal(id, 0, err);

    if (status == STATUS_OK)
        status = cgroup_join_in("freezer", freeze->group, id.pid, err);
    return status == STATUS_SYSTEM && !process_alive(id) ? STATUS_NOT_FOUND : status;
}

static const struct way way_signal = {stopped_is_done, stop};
static const struct way way_cgroup = {freeze_is_inside, move};

/* Freezes each target that still runs, and returns the last of them. */
static enum status apply_once(struct arena *arena, const struct freeze *freeze,
                              const struct way *way, struct process_id *ret_last,
                              size_t *ret_pending, struct error *err)
{
    struct pg_processes targets = {0};
    enum status status = freeze_targets(arena, freeze, &targets, err);

    *ret_pending = 0;
    if (status == STATUS_OK && targets.count == 0)
        return error_set(err, STATUS_NOT_FOUND, "the processes to freeze have exited");
    for (size_t i = 0; i < targets.count && status == STATUS_OK; i++) {
        struct process_id id = targets.items[i].id;
        bool done = false;
        status = way->is_done(arena, freeze, id, &done, err);
        if (status == STATUS_OK && !done) {
            *ret_pending += freeze_counts(freeze, id);
            *ret_last = id;
            status = way->apply(freeze, id, err);
            KILL_POINT("inside-inject");
        }
        if (status == STATUS_NOT_FOUND) /* it ended meanwhile */
            status = STATUS_OK;
    }
    return status;
}

/* Repeats until no target runs, which finds the children forked before the postmaster stopped. */
static enum status apply_way(const struct freeze *freeze, const struct way *way,
                             int64_t deadline_ns, struct error *err)
{
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct process_id last = {0};
        size_t pending = 0;
        TRY(apply_once(arena, freeze, way, &last, &pending, err));
        if (pending == 0)
            return STATUS_OK;
        if (!wait_more(deadline_ns, SETTLE_MS))
            return error_set(err, STATUS_TIMEOUT, "process %d is in state %c and does not stop",
                             (int) last.pid, process_state(last));
    }
}

enum status freeze_apply(const struct freeze *freeze, int64_t deadline_ns, struct error *err)
{
    if (freeze->group == NULL)
        return apply_way(freeze, &way_signal, deadline_ns, err);
    TRY(cgroup_create_in("freezer", freeze->group, err));
    TRY(apply_way(freeze, &way_cgroup, deadline_ns, err));
    return cgroup_freeze(freeze->group, true, deadline_ns, err);
}

/* --- thawing --------------------------------------------------------------------------------- */

/*
 * One that is in the kernel (state D) or was not scheduled since has its SIGSTOP still pending and
 * would stop later: SIGCONT takes that back, so everybody gets one whatever the state.
 */
static enum status wake_all(struct arena *arena, const struct freeze *freeze, struct error *err)
{
    struct pg_processes targets = {0};
    enum status status = freeze_targets(arena, freeze, &targets, err);

    for (size_t i = 0; i < targets.count && status == STATUS_OK; i++) {
        status = process_signal(targets.items[i].id, SIGCONT, err);
        KILL_POINT("inside-undo");
        if (status == STATUS_NOT_FOUND)
            status = STATUS_OK;
    }
    return status;
}

/* Of those who are not in the record only the stopped ones are meant. */
static enum status wake_once(struct arena *arena, const struct freeze *freeze,
                             struct process_id *ret_last, size_t *ret_stopped, struct error *err)
{
    struct pg_processes targets = {0};
    enum status status = freeze_targets(arena, freeze, &targets, err);

    *ret_stopped = 0;
    for (size_t i = 0; i < targets.count && status == STATUS_OK; i++) {
        if (!freeze_is_stopped(targets.items[i].id))
            continue;
        *ret_last = targets.items[i].id;
        (*ret_stopped)++;
        status = process_signal(targets.items[i].id, SIGCONT, err);
        if (status == STATUS_NOT_FOUND)
            status = STATUS_OK;
    }
    return status;
}

static enum status wake(const struct freeze *freeze, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *first = arena_new();
    enum status signalled = wake_all(first, freeze, err);

    if (signalled != STATUS_OK)
        return signalled;
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct process_id last = {0};
        size_t stopped = 0;
        TRY(wake_once(arena, freeze, &last, &stopped, err));
        if (stopped == 0)
            return STATUS_OK;
        if (!wait_more(deadline_ns, SETTLE_MS))
            return error_set(err, STATUS_TIMEOUT, "process %d is still stopped after SIGCONT",
                             (int) last.pid);
    }
}

/* Everybody out, also children that were born in the group, until it is empty. */
static enum status move_home(const struct freeze *freeze, int64_t deadline_ns, struct error *err)
{
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        pid_t *pids = NULL;
        size_t count = 0;
        struct process_id id;
        enum status status = cgroup_members_in(arena, "freezer", freeze->group, &pids, &count, err);
        if (status != STATUS_OK || count == 0)
            return status;
        for (size_t i = 0; i < count && status == STATUS_OK; i++) {
            status = cgroup_join_in("freezer", freeze->home, pids[i], err);
            if (status != STATUS_OK && process_identify(pids[i], &id, NULL) != STATUS_OK)
                status = STATUS_OK; /* it ended meanwhile */
        }
        if (status != STATUS_OK)
            return status;
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "%zu processes remain in cgroup %s", count,
                             freeze->group);
    }
}

/* Below a paused container nothing thaws. The processes are moved home, and resume with it. */
static enum status thaw(const struct freeze *freeze, int64_t deadline_ns, struct error *err)
{
    bool paused = false;

    if (freeze->home != NULL && cgroup_frozen(freeze->home, &paused, NULL) == STATUS_OK && paused)
        return STATUS_OK;
    return cgroup_freeze(freeze->group, false, deadline_ns, err);
}

static enum status dissolve_group(const struct freeze *freeze, int64_t deadline_ns,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0;
    enum status status = cgroup_members_in(arena, "freezer", freeze->group, &pids, &count, err);

    if (status == STATUS_OK)
        status = thaw(freeze, deadline_ns, err);
    KILL_POINT("inside-undo");
    if (freeze->home == NULL)
        return error_set(err, STATUS_INVALID, "record: no original cgroup");
    if (status == STATUS_OK)
        status = move_home(freeze, deadline_ns, err);
    if (status == STATUS_OK)
        status = cgroup_remove(freeze->group, deadline_ns, err);
    if (cgroup_members_in(arena, "freezer", freeze->group, &pids, &count, NULL) != STATUS_NOT_FOUND)
        return status;
    error_clear(err); /* never made, or removed, as by an engine that waited for the thaw */
    return STATUS_OK;
}

enum status freeze_release(const struct freeze *freeze, int64_t deadline_ns, struct error *err)
{
    return freeze->group == NULL ? wake(freeze, deadline_ns, err)
                                 : dissolve_group(freeze, deadline_ns, err);
}
