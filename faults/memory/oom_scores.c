/* SPDX-License-Identifier: MIT */
#include "faults/memory/oom_scores.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "faults/common/process_set.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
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

static void add(json_t *listed, struct process_id id, int value, int prior)
{
    json_array_append_new(listed,
                          json_pack("{s:i, s:I, s:i, s:i}", "pid", (int) id.pid, "start_ticks",
                                    (json_int_t) id.start_ticks, "value", value, "prior", prior));
}

/* Whoever has 0 before and after needs no line: there may be thousands. */
static enum status add_others(const char *group, struct process_id chosen, json_t *listed,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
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
            add(listed, id, score > 0 ? 0 : NEVER, score);
    }
    return status;
}

enum status oom_scores_record(const char *group, struct process_id chosen, json_t **ret_scores,
                              struct error *err)
{
    OWNED_JSON json_t *listed = json_array();
    char boot_id[BOOT_ID_SIZE];
    int prior = 0;

    TRY(clock_boot_id(boot_id, err));
    TRY(add_others(group, chosen, listed, err));
    TRY(read_score(chosen, &prior, err));
    add(listed, chosen, OOM_SCORE_CHOSEN, prior);
    *ret_scores =
        json_pack("{s:s, s:s, s:O}", "group", group, "boot_id", boot_id, "processes", listed);
    return STATUS_OK;
}

static enum status write_listed(const json_t *scores, const char *which, struct error *err)
{
    const json_t *listed = json_object_get(scores, "processes"), *one;
    enum status status = STATUS_OK;
    size_t i;

    if (json_array_size(listed) == 0)
        return error_set(err, STATUS_INVALID, "record: no OOM scores");
    json_array_foreach(listed, i, one)
    {
        status = write_score(process_id_from_json(one), (int) json_number(one, which, 0), err);
        if (status == STATUS_NOT_FOUND)
            status = STATUS_OK;
        if (status != STATUS_OK)
            break;
    }
    return status;
}

/* --- whom the kernel is not to take at all --------------------------------------------------- */

/* By the record, it had the score before, or is the chosen one and has that one's. */
static bool had(const json_t *scores, struct process_id id, int score)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(scores, "processes"), i, one)
    {
        if (process_id_from_json(one).pid == id.pid &&
            process_id_from_json(one).start_ticks == id.start_ticks)
            return json_number(one, "prior", 0) == score || score == OOM_SCORE_CHOSEN;
    }
    return false;
}

/* Members of the group with one score get another; how many did. */
static size_t change_members(const json_t *scores, int from, int to)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0, changed = 0;

    if (cgroup_members_in(arena, "memory", json_text(scores, "group", ""), &pids, &count, NULL) !=
        STATUS_OK)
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

void oom_scores_spare_children(const json_t *scores)
{
    const json_t *listed = json_object_get(scores, "processes");
    const json_t *chosen = json_array_get(listed, json_array_size(listed) - 1);

    change_members(scores, OOM_SCORE_CHOSEN, (int) json_number(chosen, "prior", 0));
}

/* A fork() that is under way has copied the score, but its child is not in the group yet. */
static void await_fork(struct process_id parent, int64_t deadline_ns)
{
    char state;

    do
        state = process_state(parent);
    while ((state == 'R' || state == 'D') && wait_more(deadline_ns, 1));
}

/* A child that was born meanwhile has its parent's score. Nobody of another boot lives. */
static enum status release(const json_t *scores, struct process_id postmaster, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(FORK_MS);
    bool same_boot = false;
    enum status status = clock_is_this_boot(json_text(scores, "boot_id", ""), &same_boot, err);

    for (int passes = 0; same_boot && passes <= PASSES; passes++) {
        await_fork(postmaster, deadline_ns);
        oom_scores_spare_children(scores);
        if (change_members(scores, NEVER, 0) == 0)
            break;
    }
    return status;
}

enum status oom_scores_apply(const json_t *scores, struct error *err)
{
    enum status status = write_listed(scores, "value", err);

    if (status == STATUS_OK)
        change_members(scores, 0, NEVER); /* without the privilege they keep 0 */
    KILL_POINT("inside-inject");
    return status;
}

enum status oom_scores_restore(const json_t *scores, struct process_id postmaster,
                               struct error *err)
{
    enum status status = write_listed(scores, "prior", err);
    enum status released = release(scores, postmaster, status == STATUS_OK ? err : NULL);

    KILL_POINT("inside-undo");
    return status == STATUS_OK ? released : status;
}
