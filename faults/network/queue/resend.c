/* SPDX-License-Identifier: MIT */
#include "faults/network/queue/resend.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/socket.h>

#include "faults/network/packet_queue.h"
#include "lib/base/owned.h"

enum { SENDERS_MAX = 256, SOCKET_BYTES = 256 << 20, LOOPBACK_INDEX = 1 };

static struct sender {
    int family, fd;
    struct packet_origin origin;
} senders[SENDERS_MAX];
static size_t sender_count;

/* Netfilter takes the owner of a socket from the file system ids that it was created with. */
static int open_as(int family, uid_t uid)
{
    uid_t own_uid = (uid_t) setfsuid(uid);
    gid_t own_gid = (gid_t) setfsgid(QUEUE_GROUP);
    int fd = socket(family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_RAW);
    bool in_group = setfsgid(own_gid) == QUEUE_GROUP;

    setfsuid(own_uid);
    if (in_group || fd < 0)
        return fd;
    close(fd);
    errno = EPERM;
    return -1;
}

static int open_sender(int family, const struct packet_origin *origin)
{
    OWNED_FD int fd = open_as(family, origin->uid);
    int bytes = SOCKET_BYTES;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_MARK, &origin->mark, sizeof origin->mark) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &origin->priority, sizeof origin->priority) != 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof bytes) != 0)
        setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
    return take_fd(&fd);
}

enum status resend_check(struct error *err)
{
    OWNED_FD int fd = open_sender(AF_INET, &(struct packet_origin){0});

    return fd >= 0 ? STATUS_OK
                   : error_system(err, "could not open a raw socket, which needs CAP_NET_RAW and "
                                       "CAP_SETGID");
}

static int family_of(const uint8_t *data)
{
    return data[0] >> 4 == 6 ? AF_INET6 : AF_INET;
}

static bool is_tcp(const struct packet *packet)
{
    if (packet->data == NULL || packet->length < sizeof(struct ip6_hdr))
        return false;
    size_t protocol = family_of(packet->data) == AF_INET6 ? offsetof(struct ip6_hdr, ip6_nxt)
                                                          : offsetof(struct iphdr, protocol);
    return packet->data[protocol] == IPPROTO_TCP;
}

int resend_socket(const struct packet *packet)
{
    if (!is_tcp(packet) || packet->arrived_by != 0)
        return -1;
    struct sender wanted = {.family = family_of(packet->data), .origin = packet->origin};
    for (size_t i = 0; i < sender_count; i++)
        if (senders[i].family == wanted.family &&
            memcmp(&senders[i].origin, &wanted.origin, sizeof wanted.origin) == 0)
            return senders[i].fd;
    if (sender_count == SENDERS_MAX)
        return -1;
    wanted.fd = open_sender(wanted.family, &wanted.origin);
    senders[sender_count++] = wanted;
    return wanted.fd;
}

/* The kernel routes by these, not by the header. */
struct addresses {
    union {
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } destination;
    alignas(struct cmsghdr) char source[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

static void put_source(struct msghdr *message, int level, int type, const void *info, size_t size)
{
    struct cmsghdr *header = message->msg_control;

    *header = (struct cmsghdr){.cmsg_len = CMSG_LEN(size), .cmsg_level = level, .cmsg_type = type};
    memcpy(CMSG_DATA(header), info, size);
    message->msg_controllen = CMSG_SPACE(size);
}

static void address_v4(const uint8_t *data, uint32_t device, struct sockaddr_in *to,
                       struct msghdr *message)
{
    struct iphdr header;

    memcpy(&header, data, sizeof header);
    *to = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = header.daddr};
    const struct in_pktinfo info = {.ipi_spec_dst.s_addr = header.saddr,
                                    .ipi_ifindex = (int) device};
    put_source(message, IPPROTO_IP, IP_PKTINFO, &info, sizeof info);
}

static void address_v6(const uint8_t *data, uint32_t device, struct sockaddr_in6 *to,
                       struct msghdr *message)
{
    struct ip6_hdr header;

    memcpy(&header, data, sizeof header);
    *to = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_addr = header.ip6_dst};
    const struct in6_pktinfo info = {.ipi6_addr = header.ip6_src, .ipi6_ifindex = device};
    put_source(message, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof info);
}

bool resend(int socket, uint32_t device, const uint8_t *data, size_t length)
{
    struct addresses addresses = {0};
    struct iovec content = {.iov_base = (void *) (uintptr_t) data, .iov_len = length};
    struct msghdr message = {.msg_name = &addresses.destination,
                             .msg_namelen = sizeof addresses.destination,
                             .msg_iov = &content,
                             .msg_iovlen = 1,
                             .msg_control = addresses.source};

    if (device == LOOPBACK_INDEX) /* the routes to local addresses name other devices */
        device = 0;
    if (family_of(data) == AF_INET6)
        address_v6(data, device, &addresses.destination.v6, &message);
    else
        address_v4(data, device, &addresses.destination.v4, &message);
    return sendmsg(socket, &message, 0) >= 0;
}
