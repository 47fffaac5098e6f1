/* SPDX-License-Identifier: MIT */
#include "faults/common/networks.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <sched.h>
#include <string.h>

#include "faults/common/daemons.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"
#include "lib/os/container.h"

static bool is_in_another(const struct networks *known, pid_t pid)
{
    char its[PATH_MAX], other[PATH_MAX];

    if (!proc_link(pid, "ns/net", its))
        return false;
    for (size_t i = 0; i < known->count; i++)
        if (proc_link(i == 0 ? PROC_SELF : known->items[i], "ns/net", other) &&
            strcmp(its, other) == 0)
            return false;
    return true;
}

/* Spares a host without containers the search for each daemon. */
static bool has_others(const struct networks *known)
{
    OWNED_DIR DIR *proc = proc_open();

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (is_in_another(known, pid) && container_holds(pid))
            return true;
    return false;
}

static void add(struct arena *arena, struct networks *networks, pid_t pid)
{
    if (is_in_another(networks, pid))
        LIST_ADD(arena, *networks, pid);
}

struct networks networks_find(struct arena *arena, const char *manager, const char *data_directory)
{
    const char *const names[] = {"etcd", "consul", "haproxy", "pgbouncer", manager, NULL};
    struct networks networks = {0};

    LIST_ADD(arena, networks, 0);
    if (!has_others(&networks))
        return networks;
    add(arena, &networks, container_of(data_directory));
    for (const char *const *name = names; *name != NULL; name++) {
        struct daemon_processes found = {0};

        if (daemon_find(arena, *name, &found, NULL) == STATUS_OK)
            for (size_t i = 0; i < found.count; i++)
                add(arena, &networks, found.items[i].pid);
    }
    return networks;
}

int networks_socket(pid_t network, int family, int type)
{
    char path[48];

    if (network == 0)
        return socket(family, type, 0);
    snprintf(path, sizeof path, "/proc/%d/ns/net", (int) network);
    OWNED_FD int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    OWNED_FD int other = open(path, O_RDONLY | O_CLOEXEC);
    if (own < 0 || other < 0 || setns(other, CLONE_NEWNET) != 0)
        return -1;
    int fd = socket(family, type, 0);
    if (setns(own, CLONE_NEWNET) != 0)
        abort(); /* an undo from there would miss the host's rules */
    return fd;
}

const char *networks_device_of(struct arena *arena, const char *address)
{
    struct ifaddrs *all = NULL;
    char text[NI_MAXHOST];
    const char *device = NULL;

    if (address == NULL || getifaddrs(&all) != 0)
        return NULL;
    for (const struct ifaddrs *entry = all; entry != NULL; entry = entry->ifa_next)
        if (entry->ifa_addr != NULL &&
            getnameinfo(entry->ifa_addr, sizeof(struct sockaddr_in6), text, sizeof text, NULL, 0,
                        NI_NUMERICHOST) == 0 &&
            strcmp(text, address) == 0)
            device = arena_strndup(arena, entry->ifa_name, strcspn(entry->ifa_name, ":"));
    freeifaddrs(all);
    return device;
}
