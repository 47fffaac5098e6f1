/* SPDX-License-Identifier: MIT */
#include "tests/support/faults/fake_boot.h"

#include <check.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { END_MS = 10000 };

static const char shown[] = "/proc/sys/kernel/random/boot_id", own[] = "/tmp/boot-id";

/* The file that is shown stays the same, since it is mounted. */
static void boot(void)
{
    char id[64];
    OWNED_FD int source = open("/proc/sys/kernel/random/uuid", O_RDONLY | O_CLOEXEC);
    OWNED_FD int target = open(own, O_WRONLY | O_CREAT | O_CLOEXEC, 0444);
    ssize_t length = read(source, id, sizeof id);

    if (length <= 0 || pwrite(target, id, (size_t) length, 0) != length) {
        perror(own);
        abort();
    }
}

void fake_boot_begin(void)
{
    boot();
    if (mount(own, shown, NULL, MS_BIND, NULL) != 0) {
        perror(shown);
        abort();
    }
}

[[noreturn]] static void be_node(const struct fault *fault, const struct fault_context *context,
                                 const json_t *record)
{
    struct fault_context timely = *context;
    struct error err = {0};

    timely.deadline_ns = deadline_in_ms(END_MS);
    if (getpid() == 1) /* else it would be somebody else's restart */
        err.code = fault_call_inject(fault, &timely, record, &err);
    fprintf(stderr, "%s left the node running: %s\n", fault->name, err.message);
    _exit(1);
}

static int wait_for(pid_t pid)
{
    int status = 0;

    return pid > 0 && waitpid(pid, &status, 0) == pid ? status : -1;
}

void fake_boot_inject(const struct fault *fault, const struct fault_context *context,
                      const json_t *record)
{
    pid_t outside = fork();

    if (outside == 0) { /* a process that has left its PID namespace can have no more threads */
        pid_t node = unshare(CLONE_NEWPID) == 0 ? fork() : -1;
        if (node == 0)
            be_node(fault, context, record);
        int status = wait_for(node);
        _exit(WIFSIGNALED(status) && WTERMSIG(status) == SIGHUP ? 0 : 1);
    }
    ck_assert_msg(wait_for(outside) == 0, "%s did not restart the node", fault->name);
    boot();
}
