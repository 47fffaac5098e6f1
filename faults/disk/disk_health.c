/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_health.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/disk/disk.h"
#include "faults/disk/disk_probe.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

enum {
    /* an access hangs if it is in state D for so long without a break */
    FROZEN_MS = 200, /* where a fault has just made it hang */
    HANGS_MS = 3000, /* elsewhere, since a busy drive also makes it wait */
    PROBE_MS = 5000,
    LOOK_MS = 10
};

const char *disk_health_text(enum disk_health health)
{
    static const char *const texts[] = {[DISK_ANSWERS] = "answers",
                                        [DISK_HANGS] = "takes no writes",
                                        [DISK_FAILS] = "fails every access: Input/output error",
                                        [DISK_READ_ONLY] = "is read-only",
                                        [DISK_NOT_MOUNTED] = "is not mounted"};

    return texts[health];
}

/* ---- a write or a read ---- */

/* The exit code is the errno. */
static int write_nothing(void *argument)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *nobody =
        arena_printf(arena, "%s/ordeal-probe-%d", (const char *) argument, (int) getpid());

    return unlink(nobody) == 0 || errno == ENOENT ? 0 : errno;
}

static int read_block(void *argument)
{
    int64_t latency_ns = 0;

    return disk_probe(argument, "", DISK_READ, &latency_ns);
}

/* Until it has ended or hung for long enough; the time that it hung, 0: it ended. */
static enum status watch(const struct process *child, int64_t hangs_ms, int64_t *ret_hung_ms,
                         struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(PROBE_MS + hangs_ms), since_ns = 0;
    struct pollfd ended = {.fd = child->pidfd, .events = POLLIN};
    struct process_id id;

    *ret_hung_ms = 0;
    if (process_identify(child->pid, &id, NULL) != STATUS_OK)
        return STATUS_OK; /* it has ended */
    while (poll(&ended, 1, LOOK_MS) <= 0) {
        int64_t now_ns = clock_boot_ns();
        if (process_state(id) != 'D')
            since_ns = 0;
        else if (since_ns == 0)
            since_ns = now_ns;
        else if (now_ns - since_ns >= hangs_ms * NS_PER_MS) {
            *ret_hung_ms = (now_ns - since_ns) / NS_PER_MS;
            return STATUS_OK;
        }
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "a test access neither completed nor blocked within %d ms", PROBE_MS);
    }
    return STATUS_OK;
}

/* `ret_problem`: its errno, 0: it went through. A child that hangs is killed and not waited for. */
static enum status try_access(int (*attempt)(void *argument), const char *place, int64_t hangs_ms,
                              int64_t *ret_hung_ms, int *ret_problem, struct error *err)
{
    struct process child;
    int outcome = 0;

    TRY(process_fork(attempt, (void *) (uintptr_t) place, &child, err));
    enum status status = watch(&child, hangs_ms, ret_hung_ms, err);
    if (status != STATUS_OK || *ret_hung_ms > 0) {
        kill(child.pid, SIGKILL);
        close(child.pidfd);
        return status;
    }
    status = process_reap(&child, deadline_in_ms(PROBE_MS), &outcome, err);
    *ret_problem = WEXITSTATUS(outcome);
    return status;
}

enum status disk_try_read(const char *device, int64_t *ret_hung_ms, struct error *err)
{
    int problem = 0;

    return try_access(read_block, device, FROZEN_MS, ret_hung_ms, &problem, err);
}

/* ---- all of it ---- */

/*
 * A dead XFS refuses to open its folder, a dead ext4 to sync it. Some kernels show only
 * in that way that an error has made an ext4 read-only. Returns 0, or the errno.
 */
static int try_sync(const char *point)
{
    OWNED_FD int fd = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 || fsync(fd) != 0 ? errno : 0;
}

static enum disk_health health_after(int write_problem, const char *point)
{
    int sync_problem = write_problem == EIO ? EIO : try_sync(point);

    if (sync_problem == EIO)
        return DISK_FAILS;
    return write_problem == EROFS || sync_problem == EROFS ? DISK_READ_ONLY : DISK_ANSWERS;
}

static enum status examine(const char *point, int64_t hangs_ms, struct disk_state *ret_state,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry mount;
    int64_t hung_ms = 0;
    int problem = 0;
    enum status status = disk_find_mount(arena, point, &mount, err);

    if (status == STATUS_OK && strcmp(mount.point, point) != 0) {
        *ret_state = (struct disk_state){.health = DISK_NOT_MOUNTED};
        return STATUS_OK;
    }
    if (status == STATUS_OK)
        status = try_access(write_nothing, point, hangs_ms, &hung_ms, &problem, err);
    if (status != STATUS_OK)
        return error_context(err, "could not stat %s", point);
    if (problem != 0 && problem != EIO && problem != EROFS) {
        errno = problem;
        return error_system(err, "could not write to %s", point);
    }
    ret_state->hung_ms = hung_ms;
    ret_state->health = hung_ms > 0 ? DISK_HANGS : health_after(problem, point);
    return STATUS_OK;
}

enum status disk_look(const char *point, struct disk_state *ret_state, struct error *err)
{
    return examine(point, HANGS_MS, ret_state, err);
}

enum status disk_look_frozen(const char *point, struct disk_state *ret_state, struct error *err)
{
    return examine(point, FROZEN_MS, ret_state, err);
}
