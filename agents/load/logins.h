/* SPDX-License-Identifier: MIT */
/*
 * The logins that a worker has in progress on one host. Each costs the server a process and a TLS
 * handshake, also after its client has left, so their number is bounded and they are waited for.
 */
#ifndef ORDEAL_AGENTS_LOAD_LOGINS_H
#define ORDEAL_AGENTS_LOAD_LOGINS_H

#include <stddef.h>
#include <stdint.h>

struct logins {
    size_t count;
    int64_t waiting_ns; /* since when the host has answered none of them; 0: it has owed none */
    bool not_ready;     /* it is starting up or shutting down, */
    int64_t next_ns;    /* and is left alone until then */
};

enum login_turn {
    LOGIN_NOW,
    LOGIN_SOON,      /* other logins come first */
    LOGIN_NOT_READY, /* likewise, and the host has just refused one */
    LOGIN_HANGS      /* others have waited for longer than the timeout */
};

enum login_end { LOGIN_ANSWERED, LOGIN_REFUSED_NOT_READY, LOGIN_UNANSWERED };

/* For a worker with so many persistent clients. */
enum login_turn logins_turn(const struct logins *logins, size_t clients, int64_t timeout_ms,
                            int64_t now_ns);
/* Has the host left them all unanswered for longer than the timeout? */
bool logins_hang(const struct logins *logins, int64_t timeout_ms, int64_t now_ns);
/* The host has answered a step of one, and the worker has computed its reply. */
void logins_progress(struct logins *logins, int64_t now_ns);
void logins_begin(struct logins *logins, int64_t now_ns);
void logins_end(struct logins *logins, enum login_end end, int64_t begun_ns, int64_t now_ns);

#endif
