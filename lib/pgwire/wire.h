/* SPDX-License-Identifier: MIT */
/*
 * A PostgreSQL client for storms: thousands of connections from one process, each of which
 * connects, logs in, asks a question and closes at a fraction of what libpq pays for it. Everything
 * else in Ordeal uses libpq (lib/pg/pg.h).
 *
 * What connections of one user have in common is made once (wire_client_new): the context of TLS,
 * the checked certificate, the keys of the password. A connection is a state machine that never
 * waits:
 *
 *     struct wire *wire = wire_open(client, &server, NULL);
 *     epoll_ctl(..., wire_fd(wire), EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET)     once
 *     on every event: switch (wire_advance(wire)) { case WIRE_READY: wire_query(wire, "SELECT 1")
 * ... int fd = wire_part(wire);      close(fd) when the server has closed its end
 *
 * Nothing that a server sends is believed, and no text from here holds a password.
 */
#ifndef ORDEAL_LIB_WIRE_H
#define ORDEAL_LIB_WIRE_H

#include <stdint.h>
#include <sys/socket.h>

#include "lib/base/error.h"
#include "lib/pg/pg_url.h"
#include "lib/pgwire/wire_frame.h"

enum wire_encryption {
    WIRE_PLAIN,
    WIRE_TLS,       /* asked for, as all versions know it; a server without it is an error */
    WIRE_TLS_DIRECT /* at once: PostgreSQL 17 and later */
};

/* The options of libpq that each login must meet anew. All zero: no restriction. */
struct wire_rules {
    char require_auth[80];           /* validated by libpq, which allows each method once */
    bool needs_binding, never_binds; /* channel_binding=require, =disable */
    bool needs_certificate;          /* sslcertmode=require */
    bool checks_peer;                /* requirepeer */
    uid_t peer;
};

struct wire_login {
    const char *user, *password; /* NULL: none */
    const char *database, *application;
    const char *options; /* of the session, "-c name=value ..."; NULL: none */
    enum wire_encryption encryption;
    const char *ssl_root; /* CA file; NULL: the server's certificate is not checked */
    bool mute;            /* asks to be let in, and never says who it is: the server waits */
    bool keepalives;      /* give up on a host that is silent or has rebooted; `url` implies it */
    struct wire_rules rules;
    /* Or NULL. It decides server, password, TLS and rules; the texts must outlive the client. */
    const struct pg_url *url;
    bool pooled; /* with `url`: it may lead to a pooler */
};

struct wire_client;
/* Copies what it needs. With `url` it blocks for one login by libpq. */
enum status wire_client_new(const struct wire_login *login, struct wire_client **ret_client,
                            struct error *err);
void wire_client_free(struct wire_client *client); /* after its connections; NULL is allowed */
/* With `url`: one blocking login, STATUS_UNSUPPORTED if it fails. SIGPIPE stays ignored. */
enum status wire_client_try(struct wire_client *client, struct error *err);
/* A connection failed, or led to a standby: the primary or its password may have changed. */
void wire_client_suspect(struct wire_client *client);
/*
 * Call it before opening connections. With `url`, once a second, it resolves the name and reads the
 * password file again. After a change or a suspicion, it blocks for another login by libpq.
 */
void wire_client_refresh(struct wire_client *client);

/* How far a connection had come. */
enum wire_phase {
    WIRE_CONNECT,      /* no TCP connection yet */
    WIRE_ENCRYPT,      /* TLS */
    WIRE_AUTHENTICATE, /* from the first message on: the server may refuse, or ask who we are */
    WIRE_START,        /* authenticated; the session begins */
    WIRE_SESSION
};
const char *wire_phase_name(enum wire_phase phase); /* "connect" ... */

enum wire_state {
    WIRE_OPENING,
    WIRE_READY, /* for a query */
    WIRE_BUSY,
    WIRE_FAILED /* for good: wire_free() it */
};

struct wire_failure {
    enum wire_phase phase;
    char sqlstate[SQLSTATE_SIZE]; /* empty: the server said nothing, or not so that it counts */
    int errnum;                   /* of the socket, or 0 */
    bool orphaned; /* with 57P01: nobody shut the server down, its postmaster had died */
    char text[200];
};

/* To the last query; an error leaves the session as it is. */
struct wire_answer {
    char sqlstate[SQLSTATE_SIZE]; /* empty: none */
    char message[200];            /* of that error */
    int64_t rows;
    char first[64]; /* first column of the first row, cut to fit; empty for NULL */
};

struct wire;
/*
 * Never NULL; what fails at once shows in wire_advance(). `server`: NULL for that of the client's
 * `url`. `source`: a local address or NULL.
 */
struct wire *wire_open(struct wire_client *client, const struct sockaddr_storage *server,
                       const struct sockaddr_storage *source);
/* The same on a socket that is connected already, and non-blocking; takes it. */
struct wire *wire_adopt(struct wire_client *client, int fd);
int wire_fd(const struct wire *wire); /* -1: none */
/*
 * Go as far as it goes without waiting, and say where it stands. Meant for edge-triggered events:
 * it never leaves something half-read that would bring no event.
 */
enum wire_state wire_advance(struct wire *wire);
enum wire_phase wire_reached(const struct wire *wire);
/* Only when it is ready; goes on in wire_advance(). */
void wire_query(struct wire *wire, const char *sql);
const struct wire_failure *wire_failure(const struct wire *wire);
const struct wire_answer *wire_answer(const struct wire *wire);
/* Does the server follow another one? Of 13 and earlier it is not known: false. */
bool wire_on_standby(const struct wire *wire);
int wire_backend(const struct wire *wire); /* its pid, 0 before the session */
/*
 * Say goodbye and free it. The socket is left: when the server closes first, the port is free at
 * once, instead of a minute later. -1: none.
 */
int wire_part(struct wire *wire);
void wire_free(struct wire *wire); /* closes at once; NULL is allowed */

#endif
