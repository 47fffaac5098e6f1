/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_sources.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"

static socklen_t size_of(const struct sockaddr *address)
{
    return address->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

/* Without the port. */
static bool is_same(const struct sockaddr *one, const struct sockaddr *other)
{
    if (one->sa_family != other->sa_family)
        return false;
    if (one->sa_family == AF_INET6)
        return memcmp(&((const struct sockaddr_in6 *) (const void *) one)->sin6_addr,
                      &((const struct sockaddr_in6 *) (const void *) other)->sin6_addr,
                      sizeof(struct in6_addr)) == 0;
    return ((const struct sockaddr_in *) (const void *) one)->sin_addr.s_addr ==
           ((const struct sockaddr_in *) (const void *) other)->sin_addr.s_addr;
}

/* A datagram socket that is connected sends nothing, and knows its own address. */
static bool find_own(const struct sockaddr_storage *server, struct sockaddr_storage *ret_own)
{
    const struct sockaddr *to = (const struct sockaddr *) server;
    OWNED_FD int fd = socket(server->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof *ret_own;

    memset(ret_own, 0, sizeof *ret_own);
    return fd >= 0 && connect(fd, to, size_of(to)) == 0 &&
           getsockname(fd, (struct sockaddr *) ret_own, &size) == 0;
}

static const char *device_of(const struct ifaddrs *all, const struct sockaddr *address)
{
    for (const struct ifaddrs *entry = all; entry != NULL; entry = entry->ifa_next)
        if (entry->ifa_addr != NULL && is_same(entry->ifa_addr, address))
            return entry->ifa_name;
    return NULL;
}

static void add(const struct sockaddr *address, struct sockaddr_storage *sources, size_t *count)
{
    struct sockaddr_storage *source = &sources[(*count)++];

    memset(source, 0, sizeof *source);
    memcpy(source, address, size_of(address));
    /* the port is chosen by the kernel; it stands at the same place in both families */
    ((struct sockaddr_in *) (void *) source)->sin_port = 0;
}

size_t storm_sources(const struct sockaddr_storage *server, struct sockaddr_storage *ret_sources,
                     size_t most)
{
    struct sockaddr_storage own;
    struct ifaddrs *all = NULL;
    size_t count = 0;

    if (most == 0 || !find_own(server, &own))
        return 0;
    const struct sockaddr *first = (const struct sockaddr *) &own;
    add(first, ret_sources, &count);
    if (getifaddrs(&all) != 0)
        return count;
    const char *device = device_of(all, first);
    for (const struct ifaddrs *entry = all; entry != NULL && count < most; entry = entry->ifa_next)
        if (device != NULL && entry->ifa_addr != NULL && strcmp(entry->ifa_name, device) == 0 &&
            entry->ifa_addr->sa_family == first->sa_family && !is_same(entry->ifa_addr, first))
            add(entry->ifa_addr, ret_sources, &count);
    freeifaddrs(all);
    return count;
}

/* Those that the kernel chooses from, by ip(7); 0: not known. */
static size_t ports_of_an_address(void)
{
    OWNED_FILE FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
    unsigned first = 0, last = 0;

    return file != NULL && fscanf(file, "%u %u", &first, &last) == 2 && last >= first
               ? last - first + 1
               : 0;
}

enum status storm_has_ports(const struct sockaddr_storage *server, size_t clients,
                            struct error *err)
{
    struct sockaddr_storage sources[STORM_SOURCES_MAX];
    size_t addresses = storm_sources(server, sources, STORM_SOURCES_MAX);
    size_t each = ports_of_an_address();

    if (addresses * each == 0 || addresses * each >= clients)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "%zu connections to one server need as many local ports, but this node has %zu: %zu "
              "for each of %zu addresses",
              clients, addresses * each, each, addresses);
    error_hint(err, "Add addresses to the network device, widen net.ipv4.ip_local_port_range, or "
                    "use fewer clients.");
    return STATUS_UNSUPPORTED;
}
