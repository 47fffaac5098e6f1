/* SPDX-License-Identifier: MIT */
#include "faults/connections/memory_watch.h"

#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/os/title.h"
#include "lib/pg/pg_url.h"

enum { LOOK_MS = 10000 };

struct child {
    struct server_watch server;
    int fd;
};

static int look(void *argument)
{
    struct child *child = argument;
    char word = 0;

    signal(SIGPIPE, SIG_IGN);
    title_set("ordeal storm, watching");
    while (recv(child->fd, &word, 1, 0) == 1) {
        struct memory_sight sight = {.begun_ns = clock_boot_ns()};
        /* only a superuser may read the files of the server's kernel */
        sight.in = pg_url_inherited() == NULL &&
                   server_memory_read(&child->server, deadline_in_ms(LOOK_MS), &sight.memory);
        if (send(child->fd, &sight, sizeof sight, MSG_NOSIGNAL) < 0)
            break;
    }
    return 0;
}

enum status memory_watch_start(struct memory_watch *watch, struct error *err)
{
    struct process process;
    int ends[2];

    /* each message is whole, or not there */
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return error_system(err, "could not create a socket to a child process");
    struct child child = {.server = watch->server, .fd = ends[1]};
    enum status status = process_fork(look, &child, &process, err);
    close(ends[1]);
    if (status != STATUS_OK) {
        close(ends[0]);
        return status;
    }
    watch->fd = ends[0];
    return STATUS_OK;
}

bool memory_watch_ask(struct memory_watch *watch)
{
    if (watch->asked)
        return false;
    watch->asked = send(watch->fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1;
    return true;
}

bool memory_watch_take(struct memory_watch *watch, struct memory_sight *ret_sight)
{
    if (!watch->asked ||
        recv(watch->fd, ret_sight, sizeof *ret_sight, MSG_DONTWAIT) != (ssize_t) sizeof *ret_sight)
        return false;
    watch->asked = false;
    return true;
}
