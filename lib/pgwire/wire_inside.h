/* SPDX-License-Identifier: MIT */
/*
 * What the files of lib/pgwire/wire.h share, and nobody else: a client and a connection from
 * inside.
 */
#ifndef ORDEAL_LIB_WIRE_INSIDE_H
#define ORDEAL_LIB_WIRE_INSIDE_H

#include <netinet/in.h>

#include "lib/pgwire/wire.h"
#include "lib/pgwire/wire_auth.h"

enum {
    OUT_MAX = 256 * 1024, /* a query is ours */
    IN_MAX = 2 * WIRE_FRAME_MAX,
    CHUNK_SIZE = 17 * 1024 /* a record of TLS at once */
};

struct wire_client {
    struct wire_tls *tls; /* NULL: always plain */
    enum wire_encryption encryption;
    bool mute, keepalives;
    char *user, *password;
    struct scram_keys keys;
    struct wire_secret secret;
    struct buffer startup;
    uint8_t chunk[CHUNK_SIZE]; /* what was just read, of whichever connection */

    /* With a connection string. */
    struct wire_login login;
    struct sockaddr_storage server;
    const char *name; /* that resolved to `address`, or NULL */
    char address[INET6_ADDRSTRLEN];
    bool suspect;
    int64_t refresh_ns;
};

enum step { STEP_BEGIN, STEP_ASKED, STEP_SHAKE, STEP_TALK };

struct wire {
    struct wire_client *client;
    int fd;
    SSL *ssl;
    enum step step;
    enum wire_phase phase;
    enum wire_state state;
    bool on_standby;
    int backend;
    struct wire_auth *auth; /* until it is authenticated */
    struct buffer in, out;  /* half a message; what the socket did not take yet */
    struct wire_failure failure;
    struct wire_answer answer;
};

/* Password, encryption and startup message of the next connections. */
enum status wire_client_set(struct wire_client *client, const struct wire_login *login,
                            struct error *err);
/* The same and the server, as libpq finds them for the connection string now. */
enum status wire_client_imitate(struct wire_client *client, struct error *err);
/* The user at the other end of a Unix socket. */
bool wire_socket_user(int fd, uid_t *ret_user);
/* For good; the first reason counts. */
void wire_fail(struct wire *wire, int errnum, const char *text);
/* Every whole message of `data`; how many bytes they had. */
size_t wire_take(struct wire *wire, const uint8_t *data, size_t size);
/* What follows an E that answers a new connection. Fails it if that is in the old format. */
void wire_take_old_error(struct wire *wire, const uint8_t *data, size_t size);

#endif
