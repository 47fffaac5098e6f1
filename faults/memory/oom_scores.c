/* SPDX-License-Identifier: MIT */
#include "faults/memory/oom_scores.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "faults/common/process_set.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/os/cgroup.h"

enum { NEVER = -1000, PASSES = 10 }; /* OOM_SCORE_ADJ_MIN of linux/oom.h */
enum { FORK_MS = 250 };

/* The identity is checked after the file is open, so that it is that very process's. */
static enum status open_score(struct process_id id, int flags, int *ret_fd, struct error *err)
{
    char path[48];

    snprintf(path, sizeof path, "/proc/%d/oom_score_adj", (int) id.pid);
    OWNED_FD int fd = open(path, flags | O_CLOEXEC);
    if (!process_alive(id))
        return error_set(err, STATUS_NOT_FOUND, "process %d has exited", (int) id.pid);
    if (fd < 0)
        return error_system(err, "could not open %s", path);
    *ret_fd = take_fd(&fd);
    return STATUS_OK;
}

static enum status read_score(struct process_id id, int *ret_score, struct error *err)
{
    OWNED_FD int fd = -1;
    char text[16] = "";

    TRY(open_score(id, O_RDONLY, &fd, err));
    assert(fd >= 0);
    if (read(fd, text, sizeof text - 1) <= 0)
        return error_set(err, STATUS_NOT_FOUND, "process %d has exited", (int) id.pid);
    *ret_score = (int) strtol(text, NULL, 10);
    return STATUS_OK;
}

static enum status write_score(struct process_id id, int score, struct error *err)
{
    OWNED_FD int fd = -1;
    char text[16];

    TRY(open_score(id, O_WRONLY, &fd, err));
    assert(fd >= 0);
    int length = snprintf(text, sizeof text, "%d", score);
    if (write(fd, text, (size_t) length) == length)
        return STATUS_OK;
    if (errno == ESRCH)
        return error_set(err, STATUS_NOT_FOUND, "process %d has exited", (int) id.pid);
    error_system(err, "could not set the OOM score of process %d to %d", (int) id.pid, score);
    if (errno == EACCES)
        error_hint(err, "Give the agent CAP_SYS_RESOURCE, which is required to lower the score.");
    return STATUS_SYSTEM;
}

/* --- the record ------------------------------------------------------------------------------ */

static void add(struct arena *arena, struct oom_scores *scores, struct process_id id, int value,
                int prior)
{
    const struct oom_score score = {.id = recorded_id_of(id), .value = value, .prior = prior};

    *LIST_ADD(arena, scores->processes) = score;
}

/* A process with the score 0 before and after is not listed: there may be thousands. */
static enum status add_others(struct arena *arena, const char *group, struct process_id chosen,
                              struct oom_scores *scores, struct error *err)
{
    pid_t *pids = NULL;
    size_t count = 0;
    enum status status = cgroup_members_in(arena, "memory", group, &pids, &count, err);

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        struct process_id id;
        int score = 0;
        status = process_identify(pids[i], &id, err);
        if (status == STATUS_OK)
            status = read_score(id, &score, err);
        if (status == STATUS_NOT_FOUND) /* it ended meanwhile */
            status = STATUS_OK;
        else if (status == STATUS_OK && id.pid != chosen.pid && (score > 0 || score == NEVER))
            add(arena, scores, id, score > 0 ? 0 : NEVER, score);
    }
    return status;
}

enum status oom_scores_record(struct arena *arena, const char *group, struct process_id chosen,
                              struct oom_scores *scores, struct error *err)
{
    char boot_id[BOOT_ID_SIZE];
    int prior = 0;

    TRY(clock_boot_id(boot_id, err));
    *scores = (struct oom_scores){.group = group, .boot_id = arena_strdup(arena, boot_id)};
    TRY(add_others(arena, group, chosen, scores, err));
    TRY(read_score(chosen, &prior, err));
    add(arena, scores, chosen, OOM_SCORE_CHOSEN, prior);
    return STATUS_OK;
}

static enum status write_listed(const struct oom_scores *scores, bool prior, struct error *err)
{
    EACH (one, scores->processes) {
        if (one->damaged)
            continue;
        enum status status =
            write_score(process_id_of(&one->id), (int) (prior ? one->prior : one->value), err);
        if (status != STATUS_NOT_FOUND)
            TRY(status);
    }
    return STATUS_OK;
}

/* --- whom the kernel is not to take at all --------------------------------------------------- */

/* By the record, it had the score before, or is the chosen one and has that one's. */
static bool had(const struct oom_scores *scores, struct process_id id, int score)
{
    EACH (one, scores->processes)
        if (one->id.pid == id.pid && process_id_of(&one->id).start_ticks == id.start_ticks)
            return one->prior == score || score == OOM_SCORE_CHOSEN;
    return false;
}

/* Members of the group with one score get another; how many did. */
static size_t change_members(const struct oom_scores *scores, int from, int to)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0, changed = 0;

    if (cgroup_members_in(arena, "memory", scores->group, &pids, &count, NULL) != STATUS_OK)
        return 0; /* a group that is gone has none */
    for (size_t i = 0; i < count; i++) {
        struct process_id id;
        int score = 0;
        if (process_identify(pids[i], &id, NULL) == STATUS_OK &&
            read_score(id, &score, NULL) == STATUS_OK && score == from &&
            !(to != NEVER && had(scores, id, from)) && write_score(id, to, NULL) == STATUS_OK)
            changed++;
    }
    return changed;
}

void oom_scores_spare_children(const struct oom_scores *scores)
{
    const struct oom_score *chosen = &scores->processes.items[scores->processes.count - 1];

    change_members(scores, OOM_SCORE_CHOSEN, (int) chosen->prior);
}

/* A fork() that is under way has copied the score, but its child is not in the group yet. */
static void await_fork(struct process_id parent, int64_t deadline_ns)
{
    char state;

    do
        state = process_state(parent);
    while ((state == 'R' || state == 'D') && wait_more(deadline_ns, 1));
}

/* Only a complete list tells which processes had the fault's scores before. */
static bool is_complete(const struct oom_scores *scores)
{
    for (size_t i = 0; i < scores->processes.count; i++)
        if (scores->processes.items[i].damaged)
            return false;
    return scores->processes.count > 0 && scores->group[0] != '\0';
}

/* A child forked meanwhile has its parent's score. No process survives a boot. */
static enum status release(const struct oom_scores *scores, struct process_id postmaster,
                           struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(FORK_MS);
    bool same_boot = false;
    enum status status = clock_is_this_boot(scores->boot_id, &same_boot, err);

    for (int passes = 0; same_boot && is_complete(scores) && passes <= PASSES; passes++) {
        if (postmaster.pid != 0)
            await_fork(postmaster, deadline_ns);
        oom_scores_spare_children(scores);
        if (change_members(scores, NEVER, 0) == 0)
            break;
    }
    return status;
}

enum status oom_scores_apply(const struct oom_scores *scores, struct error *err)
{
    enum status status = write_listed(scores, false, err);

    if (status == STATUS_OK)
        change_members(scores, 0, NEVER); /* without the privilege they keep 0 */
    KILL_POINT("inside-inject");
    return status;
}

enum status oom_scores_restore(const struct oom_scores *scores, struct process_id postmaster,
                               struct error *err)
{
    enum status status = write_listed(scores, true, err);
    enum status released = release(scores, postmaster, status == STATUS_OK ? err : NULL);

    KILL_POINT("inside-undo");
    return status == STATUS_OK ? released : status;
}
