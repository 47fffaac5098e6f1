/* SPDX-License-Identifier: MIT */
/*
 * What TCP says about a host: the way in which a fault of the network, of a node or of its
 * PostgreSQL is seen from outside the injector.
 *
 * Four answers are told apart, since they mean different things: the peer's program accepted, its
 * kernel answered with a reset (alive, nobody listens), something between said that it cannot be
 * reached, or nobody said anything. A timeout begins when the request is sent, so that a stall of
 * the caller is not taken for silence.
 */
#ifndef ORDEAL_FAULTS_TCP_PROBE_H
#define ORDEAL_FAULTS_TCP_PROBE_H

#include <stddef.h>
#include <sys/types.h>

#include "lib/base/error.h"

enum tcp_outcome { TCP_SILENT, TCP_UNREACHABLE, TCP_REFUSED, TCP_CONNECTED };

/* A refusal also shows that the host is up. */
static inline bool tcp_answered(enum tcp_outcome outcome)
{
    return outcome == TCP_CONNECTED || outcome == TCP_REFUSED;
}

struct tcp_probe {
    const char *address; /* IPv4 or IPv6 in numbers */
    int port;
    enum tcp_outcome outcome; /* filled */
    pid_t network;            /* from where to call; see networks.h */
};

/* All at the same time. */
enum status tcp_probe_all(struct tcp_probe *probes, size_t count, int timeout_ms,
                          struct error *err);
enum status tcp_probe(const char *address, int port, int timeout_ms, enum tcp_outcome *ret_outcome,
                      struct error *err);
/* Keeps the connection, which does not block. *ret_fd is -1 for any other outcome. */
enum status tcp_probe_open(struct tcp_probe *probe, int timeout_ms, int *ret_fd, struct error *err);
/*
 * Does a PostgreSQL answer there? Connects and asks whether TLS is on offer, which a postmaster
 * answers with one byte before any authentication. *ret_answered is false when the connection or
 * the byte does not come within timeout_ms, which applies to each.
 */
enum status tcp_probe_postgres(const char *address, int port, int timeout_ms,
                               enum tcp_outcome *ret_outcome, bool *ret_answered,
                               struct error *err);
/* "silent", "unreachable", "refused", "connected" */
const char *tcp_outcome_name(enum tcp_outcome outcome);
/* Is the text an address in numbers, and of which family (AF_INET, AF_INET6; 0: it is none)? */
int tcp_address_family(const char *address);
bool tcp_address_is_loopback(const char *address);

#endif
