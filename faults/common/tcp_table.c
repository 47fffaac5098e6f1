/* SPDX-License-Identifier: MIT */
#include "faults/common/tcp_table.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>

#include "faults/common/tcp_probe.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"

enum { LOCAL = 1, REMOTE = 2, STATE = 3, UID = 7, INODE = 9, FIELDS, WORD_DIGITS = 8 };

static struct in6_addr mapped(uint32_t ipv4)
{
    struct in6_addr address = {0};

    address.s6_addr32[2] = htonl(0xffff);
    address.s6_addr32[3] = ipv4;
    return address;
}

/* proc_net_tcp(5): one or four 32-bit words in hexadecimal, as they lie in memory, and ":PORT". */
static int parse_end(const char *text, struct in6_addr *ret_address)
{
    size_t digits = strcspn(text, ":");

    for (size_t i = 0; i < 4 && i < digits / WORD_DIGITS; i++) {
        char word[WORD_DIGITS + 1] = "";
        memcpy(word, text + i * WORD_DIGITS, WORD_DIGITS);
        ret_address->s6_addr32[i] = (uint32_t) strtoul(word, NULL, 16);
    }
    if (digits == WORD_DIGITS)
        *ret_address = mapped(ret_address->s6_addr32[0]);
    return text[digits] == ':' ? (int) strtol(text + digits + 1, NULL, 16) : 0;
}

static bool parse_line(char *line, struct tcp_socket *ret_socket)
{
    const char *fields[FIELDS];
    char *rest = NULL;

    for (size_t i = 0; i < FIELDS; i++) {
        fields[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
        if (fields[i] == NULL)
            return false;
    }
    long state = strtol(fields[STATE], NULL, 16);
    *ret_socket = (struct tcp_socket){.listening = state == TCP_LISTEN,
                                      .uid = (uid_t) strtoul(fields[UID], NULL, 10),
                                      .inode = strtoul(fields[INODE], NULL, 10)};
    ret_socket->local_port = parse_end(fields[LOCAL], &ret_socket->local);
    ret_socket->remote_port = parse_end(fields[REMOTE], &ret_socket->remote);
    return state == TCP_LISTEN || state == TCP_ESTABLISHED;
}

static enum status read_file(struct arena *arena, pid_t network, bool ipv6, struct tcp_table *table,
                             struct error *err)
{
    const char *process = network == 0 ? "self" : arena_printf(arena, "%d", (int) network);
    const char *path = arena_printf(arena, "/proc/%s/net/tcp%s", process, ipv6 ? "6" : "");
    OWNED_FILE FILE *file = fopen(path, "re");
    struct tcp_socket socket;
    char line[512];

    /* a container may have ended, and a kernel may lack IPv6 */
    if (file == NULL && (errno != ENOENT || (network == 0 && !ipv6)))
        return error_system(err, "could not open %s", path);
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        if (!parse_line(line, &socket))
            continue;
        socket.network = network;
        *LIST_ADD(arena, *table) = socket;
    }
    return STATUS_OK;
}

enum status tcp_table_read_all(struct arena *arena, struct networks networks,
                               struct tcp_table *ret_table, struct error *err)
{
    *ret_table = (struct tcp_table){0};
    for (size_t i = 0; i < networks.count; i++) {
        TRY(read_file(arena, networks.items[i], false, ret_table, err));
        TRY(read_file(arena, networks.items[i], true, ret_table, err));
    }
    return STATUS_OK;
}

enum status tcp_table_read(struct arena *arena, struct tcp_table *ret_table, struct error *err)
{
    return tcp_table_read_all(arena, OWN_NETWORK, ret_table, err);
}

bool tcp_socket_leads_to(const struct tcp_socket *socket, const char *address)
{
    struct in6_addr parsed;
    struct in_addr ipv4;

    if (inet_pton(AF_INET, address, &ipv4) == 1)
        parsed = mapped(ipv4.s_addr);
    else if (inet_pton(AF_INET6, address, &parsed) != 1)
        return false;
    return IN6_ARE_ADDR_EQUAL(&parsed, &socket->remote);
}

static void address_text(const struct in6_addr *address, char text[INET6_ADDRSTRLEN])
{
    if (IN6_IS_ADDR_V4MAPPED(address))
        inet_ntop(AF_INET, &address->s6_addr32[3], text, INET6_ADDRSTRLEN);
    else
        inet_ntop(AF_INET6, address, text, INET6_ADDRSTRLEN);
}

void tcp_socket_remote_text(const struct tcp_socket *socket, char text[INET6_ADDRSTRLEN])
{
    address_text(&socket->remote, text);
}

void tcp_socket_local_text(const struct tcp_socket *socket, char text[INET6_ADDRSTRLEN])
{
    address_text(&socket->local, text);
}

bool tcp_socket_is_local(const struct tcp_socket *socket)
{
    char remote[INET6_ADDRSTRLEN];

    tcp_socket_remote_text(socket, remote);
    return IN6_ARE_ADDR_EQUAL(&socket->local, &socket->remote) || tcp_address_is_loopback(remote);
}

bool tcp_socket_is_among(const struct tcp_socket *socket, const json_t *files)
{
    char target[48];

    snprintf(target, sizeof target, "socket:[%lu]", socket->inode);
    return json_object_get(files, target) != NULL;
}
