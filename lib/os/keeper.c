/* SPDX-License-Identifier: MIT */
#include "lib/os/keeper.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/os/program_output.h"

static void detach(int socket, const struct keeper *earlier)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setsid();
    prctl(PR_SET_NAME, "ordeal-keeper"); /* so that `killall ordeal` spares it */
    program_output_keeper((struct program_keeper){0});
    int held = earlier != NULL && earlier->pid != 0
                   ? fcntl(earlier->socket, F_DUPFD, KEEPER_SOCKET + 1)
                   : -1;
    dup2(socket, KEEPER_SOCKET);
    if (held >= 0)
        dup2(held, KEEPER_SOCKET + 1);
    closefrom(KEEPER_SOCKET + 1 + (held >= 0));
    for (int fd = 0; fd < KEEPER_SOCKET; fd++) {
        close(fd);
        if (open("/dev/null", O_RDWR) != fd)
            _exit(1);
    }
}

enum status keeper_start(void (*run)(void *argument), void *argument, const struct keeper *earlier,
                         struct keeper *ret_keeper, struct error *err)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return error_system(err, "could not create a socket pair");
    pid_t pid = fork();
    if (pid == 0) {
        detach(ends[1], earlier);
        run(argument);
        _exit(0);
    }
    enum status status = pid > 0 ? STATUS_OK : error_system(err, "could not fork");
    close(ends[1]);
    if (status == STATUS_OK)
        *ret_keeper = (struct keeper){pid, ends[0]};
    else
        close(ends[0]);
    return status;
}

enum status keeper_hear(const struct keeper *keeper, struct error *err)
{
    if (recv(keeper->socket, err, sizeof *err, 0) != (ssize_t) sizeof *err)
        return error_set(err, STATUS_SYSTEM, "process %d (ordeal-keeper) was killed",
                         (int) keeper->pid);
    return err->code;
}

void keeper_dismiss(const struct keeper *keeper)
{
    shutdown(keeper->socket, SHUT_WR);
}

void keeper_end(struct keeper *keeper)
{
    if (keeper->pid == 0)
        return;
    keeper_dismiss(keeper);
    waitpid(keeper->pid, NULL, 0);
    close(keeper->socket);
    keeper->pid = 0;
}

void keeper_tell(enum status status, const struct error *error)
{
    struct error outcome = *error;

    outcome.code = status;
    send(KEEPER_SOCKET, &outcome, sizeof outcome, MSG_NOSIGNAL);
}

bool keeper_is_dismissed(int fd, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = KEEPER_SOCKET, .events = POLLIN}, {.fd = fd, .events = POLLIN}};

    return poll(fds, 2, timeout_ms) > 0 && fds[0].revents != 0;
}
