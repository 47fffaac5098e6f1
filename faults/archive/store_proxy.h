/* SPDX-License-Identifier: MIT */
/*
 * A proxy for HTTP between an archiver and its store that does not pass everything on as it is.
 *
 * It listens on the loopback, and asks the host that a request names. What is signed of a request
 * (its method, path, host and x-amz-* headers) goes on as it came, so that the store takes it. Each
 * connection is for one request, in a process of its own. It dies with the burden that it is.
 */
#ifndef ORDEAL_FAULTS_STORE_PROXY_H
#define ORDEAL_FAULTS_STORE_PROXY_H

#include "faults/common/burden.h"

enum proxy_kind {
    PROXY_SLOW,  /* later, and not faster than `rate` */
    PROXY_ERROR, /* the store's answer is `code`; it is not even asked */
    PROXY_CUT,   /* half of what is sent arrives, and the connection ends */
    PROXY_DAMAGE /* one byte of what is sent arrives as another one */
};

struct store_proxy {
    int port;       /* on 127.0.0.1 */
    bool sealed;    /* the archiver speaks TLS, and takes any certificate */
    int store_port; /* where a request names none */
    bool store_tls; /* the store does */
    const char *ca; /* file against which its certificate is held; NULL: the system's */
    enum proxy_kind kind;
    int code;
    double percent; /* of the requests */
    int64_t delay_ms;
    int64_t rate; /* bytes a second, of all connections together; 0: as fast as they come */
};

/* Numbers of the board. */
enum {
    PROXY_READY, /* 1: it listens; below 0: an errno, and it has ended */
    PROXY_REQUESTS,
    PROXY_HIT,    /* of them, by what it does */
    PROXY_BYTES,  /* that went either way */
    PROXY_FREE_NS /* for the rate: when the next byte may go */
};

/* For burden_start(); `argument` is a struct store_proxy. */
int store_proxy_run(void *argument, struct burden_board *board);

#endif
