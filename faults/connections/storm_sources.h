/* SPDX-License-Identifier: MIT */
/*
 * Local addresses from which a server can be reached: each has some 28,000 ports for it, and a
 * storm may want more.
 */
#ifndef ORDEAL_FAULTS_STORM_SOURCES_H
#define ORDEAL_FAULTS_STORM_SOURCES_H

#include <stddef.h>
#include <sys/socket.h>

#include "lib/base/error.h"

enum { STORM_SOURCES_MAX = 64 };

/*
 * The one that the kernel would take comes first, then the others of its network device. How many;
 * 0 when there is no way to the server.
 */
size_t storm_sources(const struct sockaddr_storage *server, struct sockaddr_storage *ret_sources,
                     size_t most);
/*
 * Have these addresses as many ports for that server? STATUS_UNSUPPORTED: no. What cannot be found
 * out is no reason to refuse.
 */
enum status storm_has_ports(const struct sockaddr_storage *server, size_t clients,
                            struct error *err);

#endif
