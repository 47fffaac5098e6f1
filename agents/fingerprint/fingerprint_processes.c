/* SPDX-License-Identifier: MIT */
/* Processes that stand still, and helpers of ours that nobody waits for any more. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agents/fingerprint/fingerprint.h"
#include "lib/base/owned.h"
#include "lib/kernel/proc.h"

enum { ANCESTORS_MAX = 64 };

static bool same_link(pid_t pid, const char *name)
{
    char own[PATH_MAX], other[PATH_MAX];

    return proc_link(PROC_SELF, name, own) && proc_link(pid, name, other) &&
           strcmp(own, other) == 0;
}

/* Our agent, its jobs and workers are no residue: they have this process's parent above them. */
static bool belongs_to_agent(struct proc_stat process)
{
    pid_t agent = getppid();

    for (int i = 0; i < ANCESTORS_MAX; i++) {
        if (process.pid == agent)
            return true;
        if (process.parent <= 1 || !proc_stat(process.parent, &process))
            return false;
    }
    return false;
}

/* Nor is the supervisor, which is above the agent. */
static bool is_above_agent(pid_t pid)
{
    struct proc_stat process = {.parent = getppid()};

    for (int i = 0; i < ANCESTORS_MAX && process.parent != pid; i++)
        if (!proc_stat(process.parent, &process))
            return false;
    return process.parent == pid;
}

static void add(json_t *found, const struct proc_stat *process, const char *kind)
{
    char key[128], status[4096], tracer[16] = "";

    if (process->state == 't') {
        proc_read(process->pid, "status", status, sizeof status);
        const char *line = strstr(status, "\nTracerPid:");
        if (line == NULL || sscanf(line, " TracerPid: %15s", tracer) != 1)
            snprintf(tracer, sizeof tracer, "0");
    }
    snprintf(key, sizeof key, "%d started %" PRIu64, (int) process->pid, process->start_ticks);
    fingerprint_add(found, key,
                    json_pack("{s:s, s:s, s:i, s:s}", "name", process->name, "kind", kind, "_pid",
                              (int) process->pid, "_tracer", tracer));
}

static void look_at(pid_t pid, json_t *found)
{
    struct proc_stat process;

    if (!proc_stat(pid, &process))
        return;
    /* a helper of another agent on this host has a parent of its own */
    if (process.state == 'T')
        add(found, &process, "stopped");
    else if (process.state == 't')
        add(found, &process, "traced");
    else if (process.state != 'Z' && process.parent == 1 && same_link(pid, "exe") &&
             !belongs_to_agent(process) && !is_above_agent(pid))
        add(found, &process, "orphan");
}

/* An ordinary user's agent shares its host, and signals only the processes of its own server. */
static bool is_in_reach(const struct session *session, pid_t pid)
{
    char directory[PATH_MAX], data[PATH_MAX];

    return geteuid() == 0 ||
           (session != NULL && session->is_database && proc_link(pid, "cwd", directory) &&
            realpath(session->database.data, data) != NULL && strcmp(directory, data) == 0);
}

/*
 * A node that serves a database may hold it in a container, whose processes it sees. A node that
 * does not leaves the processes of other PID namespaces to their own agents.
 */
enum status fingerprint_processes(const struct method_call *call, json_t *fingerprint,
                                  struct error *err)
{
    OWNED_DIR DIR *proc = proc_open();
    json_t *found = fingerprint_of(fingerprint, "processes");
    bool own_only = call->session == NULL || !call->session->is_database;

    if (proc == NULL)
        return error_system(err, "could not open /proc");
    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if ((!own_only || same_link(pid, "ns/pid")) && is_in_reach(call->session, pid))
            look_at(pid, found);
    return STATUS_OK;
}
