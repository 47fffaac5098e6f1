/* SPDX-License-Identifier: MIT */
/*
 * Children and other processes.
 *
 * Other programs start here: an argv array (never a shell), close-on-exec descriptors, a process
 * group of its own, death with the parent unless it is told to stay, a deadline and a bounded reap.
 * Code that needs other rules calls fork() itself: the guardian, the supervisor, the lab, host name
 * lookups and the helper processes of faults. Another process is named by pid and start time and
 * signalled through a pidfd, so that a reused pid is never hit.
 *
 *     const char *argv[] = {"nft", "list", "tables", NULL};
 *     OWNED_RESULT struct process_result result = {0};
 *     if (process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, &result, err)) ...
 */
#ifndef ORDEAL_LIB_PROCESS_H
#define ORDEAL_LIB_PROCESS_H

#include <linux/filter.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "lib/base/error.h"

struct process_spec {
    const char *const *argv; /* NULL-terminated; argv[0] is looked up in PATH */
    const char *const *env;  /* NULL-terminated "NAME=value" additions, or NULL */
    const char *user;        /* run as this user and its groups with its HOME, or NULL */
    gid_t group;             /* not 0: its primary group; the user's own becomes supplementary */
    const char *directory;   /* working directory, or NULL for "/" */
    const char *cgroup;      /* group to join in every hierarchy (lib/os/cgroup.h), or NULL */
    const char *input;       /* text for stdin, or NULL for /dev/null */
    int64_t timeout_ms;      /* process_run() only: SIGTERM to the group then, SIGKILL 1 s later;
                                one that hangs in the kernel is left alone 2 s after that */
    bool service;            /* start what outlives us: no death with the parent, a session of its
                                own, default oom_score_adj, stdout and stderr to /dev/null */
    bool inherit_output;     /* stdout and stderr are the parent's, nothing is captured */
    /*
     * Not 0: run in this container (lib/os/container.h), with its user, environment and paths;
     * `user` is ignored. Reap the child at once, or the container cannot finish stopping.
     */
    pid_t container;
    /*
     * Optional (lib/os/sandbox.h). `container` is then any process whose user and files the program
     * gets, also one of the host, and `env` is the whole environment.
     */
    const struct sandbox *sandbox;
    /* Optional, process_run() only: gets each new piece of stderr. False counts as the deadline. */
    bool (*watch_errors)(void *argument, const char *text);
    void *argument;
};

struct process_result {
    int exit_code; /* -1 when a signal ended it */
    int signal;    /* 0 when it exited */
    bool timed_out;
    struct buffer output, errors; /* at most 16 MiB and 1 MiB */
};

void process_result_done(struct process_result *result);
#define OWNED_RESULT __attribute__((cleanup(process_result_done)))

/*
 * Run to the end. STATUS_OK says that it ran and exited 0; STATUS_FAILED that it ended otherwise
 * (message: program, exit code, last line of its stderr); STATUS_TIMEOUT that the deadline passed.
 * `ret_result` is filled in all these cases and may be NULL. If it is not, a program that exited 0
 * but printed more than `output` holds gives STATUS_PROTOCOL.
 */
enum status process_run(const struct process_spec *spec, struct process_result *ret_result,
                        struct error *err);

struct process {
    pid_t pid;    /* of the program or of its reaper */
    int pidfd;    /* readable when it has ended; owned by the caller */
    int lifeline; /* to its reaper, or 0; closed when it is reaped */
};

/*
 * From now on, each program that this process or its forked children start has a reaper
 * (lib/os/reaper.h), unless it is a service. What it has started then ends with it.
 */
void process_use_reapers(void);

/* Start and return at once; the caller waits on pidfd and reaps with process_reap(). */
enum status process_start(const struct process_spec *spec, struct process *ret_process,
                          struct error *err);
/* The same, with these descriptors as its stdin, stdout and stderr. The caller keeps them. */
enum status process_start_on(const struct process_spec *spec, const int fds[3],
                             struct process *ret_process, struct error *err);
/* The same with a seccomp(2) filter. Without CAP_SYS_ADMIN, the child cannot gain privileges. */
enum status process_start_filtered(const struct process_spec *spec, const int fds[3],
                                   const struct sock_fprog *filter, struct process *ret_process,
                                   struct error *err);
/*
 * Fork a child of this program that runs `run(argument)` and exits with its value; it dies with
 * its parent and has a process group of its own. Descriptors are inherited.
 */
enum status process_fork(int (*run)(void *), void *argument, struct process *ret_process,
                         struct error *err);
/* Wait until the deadline and reap; STATUS_TIMEOUT leaves it running. */
enum status process_reap(struct process *process, int64_t deadline_ns, int *ret_wait,
                         struct error *err);
/* SIGKILL its process group. Do not use kill() for that: it would hit only the reaper. */
void process_abort(const struct process *process);
/* The same, and reap; safe on {.pidfd = -1}. */
void process_kill(struct process *process);

/* A process of anybody's, exactly: start time in clock ticks since boot (proc(5), stat field 22).
 */
struct process_id {
    pid_t pid;
    uint64_t start_ticks;
};

/* STATUS_NOT_FOUND when there is no such process or it is a zombie. */
enum status process_identify(pid_t pid, struct process_id *ret_id, struct error *err);
/* True when that very process exists and is not a zombie. */
bool process_alive(struct process_id id);
/* State letter of proc(5) ('R', 'S', 'D', 'T', 'Z' ...), 0 when it is gone. */
char process_state(struct process_id id);
/* The parent's pid, 0 when the process is gone. */
pid_t process_parent(struct process_id id);
/* One of its children that is alive; false when it has none. Looks at every process of the host. */
bool process_child(struct process_id parent, struct process_id *ret_child);
/* The `start_ticks` of a process that is started now. */
uint64_t process_ticks_now(void);
/* Since it was started, to a clock tick. */
int64_t process_age_ms(struct process_id id);
/*
 * True when a SIGKILL has come to it and the kernel holds it in a wait that nothing interrupts (a
 * disk that does not answer): it runs no instruction of its own any more, and ends with the wait.
 */
bool process_doomed(struct process_id id);
/*
 * Signal that very process. STATUS_NOT_FOUND when it is gone; STATUS_REFUSED for pid 1, this
 * process and its ancestors.
 */
enum status process_signal(struct process_id id, int signal, struct error *err);
/* Wait until that very process has ended. */
enum status process_wait_gone(struct process_id id, int64_t deadline_ns, struct error *err);
/* The "NAME=value" with which it was started, up to NULL; none if they cannot be read. */
const char **process_environment(struct arena *arena, pid_t pid);
/*
 * Sends SIGKILL to each process that was started with `mark`, "NAME=value", in its environment.
 * That finds descendants that have left their process group or outlived their parent. Returns how
 * many.
 */
size_t process_kill_marked(const char *mark);

#endif
