/* SPDX-License-Identifier: MIT */
/* The listening and established TCP sockets of network namespaces, from /proc. */
#ifndef ORDEAL_FAULTS_TCP_TABLE_H
#define ORDEAL_FAULTS_TCP_TABLE_H

#include <jansson.h>
#include <netinet/in.h>
#include <sys/types.h>

#include "faults/common/networks.h"
#include "lib/base/arena.h"
#include "lib/base/error.h"

struct tcp_socket {
    struct in6_addr local, remote; /* IPv4 as mapped addresses */
    int local_port, remote_port;
    bool listening; /* else established */
    uid_t uid;
    unsigned long inode;
    pid_t network; /* see networks.h */
};

struct tcp_table {
    size_t count;
    struct tcp_socket *items;
};

/* Of the caller's namespace. */
enum status tcp_table_read(struct arena *arena, struct tcp_table *ret_table, struct error *err);
enum status tcp_table_read_all(struct arena *arena, struct networks networks,
                               struct tcp_table *ret_table, struct error *err);
/* Is `address` (numeric, IPv4 or IPv6) the remote end? */
bool tcp_socket_leads_to(const struct tcp_socket *socket, const char *address);
void tcp_socket_remote_text(const struct tcp_socket *socket, char text[INET6_ADDRSTRLEN]);
void tcp_socket_local_text(const struct tcp_socket *socket, char text[INET6_ADDRSTRLEN]);
/* Are both ends in its namespace? */
bool tcp_socket_is_local(const struct tcp_socket *socket);
/* `files` is from daemon_open_files(). */
bool tcp_socket_is_among(const struct tcp_socket *socket, const json_t *files);

#endif
