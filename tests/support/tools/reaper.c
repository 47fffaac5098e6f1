/* SPDX-License-Identifier: MIT */
/*
 * usage: reaper COMMAND...
 *
 * Runs the command, and reaps its orphans. The first process of a container may never do that, and
 * PostgreSQL does not start while its killed postmaster is a zombie.
 */
#include <err.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    int status = 0;

    if (argc < 2)
        errx(2, "usage: reaper COMMAND...");
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
        err(1, "could not become a subreaper");
    pid_t command = fork();
    if (command == 0)
        execvp(argv[1], argv + 1);
    if (command <= 0)
        err(127, "could not start %s", argv[1]);
    /* The command gets these through its process group, and needs a reaper while it cleans up. */
    signal(SIGHUP, SIG_IGN);
    signal(SIGINT, SIG_IGN);
    signal(SIGTERM, SIG_IGN);
    for (pid_t ended; (ended = wait(&status)) != command;)
        if (ended < 0)
            err(1, "could not wait for %s", argv[1]);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
