/* SPDX-License-Identifier: MIT */
#include "faults/node/sysrq.h"

#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

static const char own_trigger[] = "/proc/sysrq-trigger";

/* The first namespaces of a kernel have these inodes (include/linux/proc_ns.h) on every machine. */
static const struct {
    const char *path, *what;
    ino_t first;
} namespaces[] = {
    {"/proc/self/ns/pid", "processes", 0xEFFFFFFC},
    {"/proc/self/ns/uts", "host name", 0xEFFFFFFE},
    {"/proc/self/ns/ipc", "shared memory", 0xEFFFFFFF},
};

static enum status must_be_machine(struct error *err)
{
    for (size_t i = 0; i < countof(namespaces); i++) {
        struct stat seen;

        if (stat(namespaces[i].path, &seen) != 0)
            return error_system(err, "could not stat %s", namespaces[i].path);
        if (seen.st_ino == namespaces[i].first)
            continue;
        error_set(err, STATUS_UNSUPPORTED,
                  "sysrq would reboot the whole host, and this node is a container on it (it has "
                  "its own namespace for %s)",
                  namespaces[i].what);
        error_hint(err, "Use method: reboot, which reboots only this node.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

enum status sysrq_open(const char *trigger, int *ret_fd, struct error *err)
{
    if (trigger == NULL) {
        TRY(must_be_machine(err));
        trigger = own_trigger;
    }
    *ret_fd = open(trigger, O_WRONLY | O_CLOEXEC);
    if (*ret_fd >= 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "could not write to %s: %s", trigger,
              errno == ENOENT ? "this kernel does not provide it" : "the agent lacks permission");
    error_hint(err, "%s",
               errno == ENOENT ? "Boot a kernel with CONFIG_MAGIC_SYSRQ, or use method: reboot."
                               : "Run the agent as root, with /proc writable.");
    return STATUS_UNSUPPORTED;
}

enum status sysrq_restart(int fd, struct error *err)
{
    return write(fd, "b", 1) == 1 ? STATUS_OK
                                  : error_system(err, "could not request a reboot through sysrq");
}
