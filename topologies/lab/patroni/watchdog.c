/* SPDX-License-Identifier: MIT */
#include "topologies/lab/patroni/patroni.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "topologies/lab/files.h"

enum { DEFAULT_TIMEOUT_S = 60, LONGEST_TIMEOUT_S = 65535 };

struct watchdog {
    struct loop *loop;
    int fd;
    int64_t timeout_s;
    bool in_command; /* between the C and the line end of "Ctimeout=N\n" */
    loop_handle timer;
};

/* Inside a PID namespace this ends the namespace alone, and the supervisor boots the node again. */
static void expire(void *argument)
{
    const struct watchdog *watchdog = argument;

    log_line(LOG_WARNING, "watchdog: no keepalive for %d s, resetting the node",
             (int) watchdog->timeout_s);
    if (getpid() == 1)
        reboot(RB_AUTOBOOT);
}

static void take(struct watchdog *watchdog, char byte)
{
    if (byte == 'C') {
        watchdog->in_command = true;
        watchdog->timeout_s = 0;
    } else if (watchdog->in_command && byte != '\n') {
        if (byte >= '0' && byte <= '9' && watchdog->timeout_s < LONGEST_TIMEOUT_S)
            watchdog->timeout_s = watchdog->timeout_s * 10 + (byte - '0');
    } else { /* V disarms it; anything else is a keepalive */
        watchdog->in_command = false;
        loop_remove(watchdog->loop, watchdog->timer);
        watchdog->timer = byte == 'V'
                              ? 0
                              : loop_at(watchdog->loop, deadline_in_ms(watchdog->timeout_s * 1000),
                                        expire, watchdog);
    }
}

static void on_bytes(void *argument, short)
{
    struct watchdog *watchdog = argument;
    char bytes[64];
    ssize_t length = read(watchdog->fd, bytes, sizeof bytes);

    for (ssize_t i = 0; i < length; i++)
        take(watchdog, bytes[i]);
}

enum status watchdog_start(struct arena *arena, struct loop *loop, struct error *err)
{
    struct watchdog *watchdog = arena_alloc(arena, sizeof *watchdog);
    struct file_owner postgres;

    TRY(files_owner("postgres", &postgres, err));
    if (mkfifo(WATCHDOG_DEVICE, 0600) != 0 ||
        chown(WATCHDOG_DEVICE, postgres.uid, postgres.gid) != 0)
        return error_system(err, "could not create " WATCHDOG_DEVICE);
    /* Open for writing, too: a Patroni that dies leaves the watchdog armed, as with a real one. */
    *watchdog = (struct watchdog){.loop = loop,
                                  .fd = open(WATCHDOG_DEVICE, O_RDWR | O_NONBLOCK | O_CLOEXEC),
                                  .timeout_s = DEFAULT_TIMEOUT_S};
    if (watchdog->fd < 0)
        return error_system(err, "could not open " WATCHDOG_DEVICE);
    loop_watch(loop, watchdog->fd, POLLIN, on_bytes, watchdog);
    return STATUS_OK;
}
