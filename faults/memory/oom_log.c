/* SPDX-License-Identifier: MIT */
#include "faults/memory/oom_log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/kernel/kmsg.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/container.h"

static enum status open_log(int *ret_fd, struct error *err)
{
    *ret_fd = kmsg_open();
    if (*ret_fd >= 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "could not read the kernel log /dev/kmsg: %s",
              strerror(errno));
    error_hint(err, "The log names the OOM killer's victim. Run the agent as root with CAP_SYSLOG; "
                    "in a container, provide /dev/kmsg.");
    return STATUS_UNSUPPORTED;
}

enum status oom_log_position(int64_t *ret_position, struct error *err)
{
    OWNED_FD int fd = -1;
    struct kmsg_record record = {.sequence = -1};

    TRY(open_log(&fd, err));
    while (kmsg_next(fd, &record))
        continue;
    *ret_position = record.sequence + 1;
    return STATUS_OK;
}

enum place { ELSEWHERE, INSIDE, SHARER, UNKNOWN };

/*
 * ",task_memcg=/a/b,task=...": is it that group or one below it? In a cgroup namespace, the
 * kernel's path has a prefix that we cannot see. Other namespaces can have the same names, but not
 * the same containers.
 */
static enum place place_of_task(const char *text, const char *group)
{
    static const char key[] = ",task_memcg=";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = strstr(text, key);

    if (path == NULL)
        return ELSEWHERE;
    path += sizeof key - 1;
    path = arena_printf(arena, "%.*s/", (int) strcspn(path, ","), path);
    const char *found = strstr(path, arena_printf(arena, "/%s/", group));
    if (found == NULL)
        return ELSEWHERE;
    return found == path || container_cgroup(arena, group) != NULL ? INSIDE : UNKNOWN;
}

/*
 * ",oom_memcg=/a,task_memcg=...": the group whose limit was reached; of the whole host there is
 * none. Is that group above ours?
 */
static bool is_shared(const char *text, const char *group)
{
    static const char key[] = ",oom_memcg=/";
    const char *path = strstr(text, key);

    if (path == NULL)
        return strstr(text, ",global_oom,") != NULL;
    path += sizeof key - 1;
    size_t length = strcspn(path, ",");
    return strncmp(path, group, length) == 0 && group[length] == '/';
}

/* "... Killed process 123 (name) total-vm:1kB, ... oom_score_adj:1000" */
static bool read_kill(const char *text, struct oom_kill *kill)
{
    const char *killed = strstr(text, "Killed process ");
    const char *score = killed == NULL ? NULL : strstr(killed, "oom_score_adj:");
    int pid = 0;

    *kill = (struct oom_kill){0};
    if (score == NULL || sscanf(killed, "Killed process %d (%31[^)])", &pid, kill->task) != 2 ||
        sscanf(score, "oom_score_adj:%d", &kill->score) != 1)
        return false;
    kill->host_pid = pid;
    return true;
}

/*
 * The kernel writes two lines a kill: first where it was ("oom-kill:...,pid=123"), then whom and
 * with what score. It may leave the first one out.
 */
struct reading {
    const struct oom_query *query;
    int placed_pid; /* whom the last first line was about */
    enum place placed;
};

static enum place find_place(const struct oom_query *query, const char *text)
{
    enum place place = place_of_task(text, query->group);

    return place == ELSEWHERE && query->sharers && is_shared(text, query->group) ? SHARER : place;
}

/* True when the line tells of a kill that may be the group's. */
static bool take_line(struct reading *reading, const char *text, struct oom_kill *ret_kill,
                      enum place *ret_place)
{
    const char *pid = strstr(text, ",pid=");

    if (strncmp(text, "oom-kill:", strlen("oom-kill:")) == 0 && pid != NULL &&
        sscanf(pid, ",pid=%d", &reading->placed_pid) == 1) {
        reading->placed = find_place(reading->query, text);
        return false;
    }
    if (!read_kill(text, ret_kill))
        return false;
    *ret_place = ret_kill->host_pid == reading->placed_pid ? reading->placed : UNKNOWN;
    ret_kill->outside = *ret_place == SHARER;
    return *ret_place != ELSEWHERE;
}

/* Those of unknown place that the group's counter knows of, beside those that the log places. */
static int64_t count_unplaced(const struct oom_query *query, const enum place *places, size_t count)
{
    struct cgroup_memory now = {0};

    if (cgroup_memory(query->group, &now, NULL) != STATUS_OK)
        return 0;
    int64_t left = now.oom_kills - query->kills_before;
    for (size_t i = 0; i < count; i++)
        left -= places[i] == INSIDE;
    return left;
}

enum status oom_log_read(struct arena *arena, const struct oom_query *query,
                         struct oom_kill **ret_kills, size_t *ret_count, struct error *err)
{
    OWNED_FD int fd = -1;
    struct reading reading = {.query = query};
    struct kmsg_record record;
    struct oom_kill *kills = NULL, kill;
    enum place *places = NULL, place;
    size_t count = 0, kept = 0;

    TRY(open_log(&fd, err));
    while (kmsg_next(fd, &record)) {
        if (record.sequence < query->position ||
            !take_line(&reading, record.message, &kill, &place))
            continue;
        places = arena_append(arena, places, count, sizeof place, &place);
        kills = arena_append(arena, kills, count++, sizeof kill, &kill);
    }
    int64_t unplaced = count_unplaced(query, places, count);
    for (size_t i = 0; i < count; i++)
        if (places[i] != UNKNOWN || unplaced-- > 0)
            kills[kept++] = kills[i];
    *ret_kills = kills;
    *ret_count = kept;
    return STATUS_OK;
}
