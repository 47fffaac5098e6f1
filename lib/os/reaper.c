/* SPDX-License-Identifier: MIT */
#include "lib/os/reaper.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/kernel/proc.h"
#include "lib/os/own_process.h"
#include "lib/os/title.h"

enum { KILL_GRACE_S = 2 };

/* Returns the program's wait status. */
static int await_program(pid_t program, const sigset_t *signals)
{
    for (;;) {
        int number = sigwaitinfo(signals, NULL), wait_status = 0;

        if (number > 0 && number != SIGCHLD)
            kill(-program, number);
        for (pid_t pid; (pid = waitpid(-1, &wait_status, WNOHANG)) > 0;)
            if (pid == program)
                return wait_status;
    }
}

static bool has_children(void)
{
    pid_t pid;

    do
        pid = waitpid(-1, NULL, WNOHANG);
    while (pid > 0);
    return pid == 0;
}

/* waitpid() returns 0 only for a running child, whose pid cannot be reused before it is reaped. */
static void kill_children(void)
{
    OWNED_DIR DIR *proc = proc_open();

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (waitpid(pid, NULL, WNOHANG) == 0)
            kill(pid, SIGKILL);
}

/* One generation after the other. A process that hangs in the kernel is left with its SIGKILL. */
static void kill_descendants(void)
{
    sigset_t ended;

    sigemptyset(&ended);
    sigaddset(&ended, SIGCHLD);
    while (has_children()) {
        kill_children();
        if (sigtimedwait(&ended, NULL, &(struct timespec){.tv_sec = KILL_GRACE_S}) < 0)
            return;
    }
}

[[noreturn]] static void end_with(int wait_status)
{
    if (WIFSIGNALED(wait_status)) {
        sigset_t others;

        sigfillset(&others);
        sigdelset(&others, WTERMSIG(wait_status));
        sigprocmask(SIG_SETMASK, &others, NULL);
        raise(WTERMSIG(wait_status));
    }
    _exit(WEXITSTATUS(wait_status));
}

[[noreturn]] static void reap(pid_t program, int lifeline, const sigset_t *signals)
{
    prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L); /* it has the agent's memory, and may raise SIGSEGV */
    title_set("ordeal-reaper");             /* so that `killall ordeald` spares it */
    dup2(lifeline, 0);
    own_descriptors_close(1U, UINT_MAX, CLOSE_NOW);
    int wait_status = await_program(program, signals);
    kill_descendants();
    end_with(wait_status);
}

/* The caller has its own copy of the parent's end until exec, so no earlier death is missed. */
static bool tie_group(int lifeline)
{
    return setpgid(0, 0) == 0 && fcntl(lifeline, F_SETOWN, -getpid()) == 0 &&
           fcntl(lifeline, F_SETSIG, SIGKILL) == 0 && fcntl(lifeline, F_SETFL, O_ASYNC) == 0;
}

pid_t reaper_insert(int lifeline)
{
    pid_t reaper = getpid();
    sigset_t all, before;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    pid_t program = prctl(PR_SET_CHILD_SUBREAPER, 1L, 0L, 0L, 0L) == 0 ? fork() : -1;
    if (program > 0)
        reap(program, lifeline, &all);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return program == 0 && tie_group(lifeline) ? reaper : -1;
}
