/* SPDX-License-Identifier: MIT */
/*
 * TLS of many connections to the same few PostgreSQL servers, by one OpenSSL context.
 *
 * What libpq pays for on each connection is paid once: the CA file is read once, and a certificate
 * that was held against it is remembered for a minute, with the hash that SCRAM binds itself to.
 * Without a CA file no certificate is checked, as with sslmode=require.
 */
#ifndef ORDEAL_LIB_WIRE_TLS_H
#define ORDEAL_LIB_WIRE_TLS_H

#include <openssl/ssl.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

struct wire_tls;

enum { WIRE_BINDING_MAX = 64 };

/* What a handshake tells of the server. */
struct wire_peer {
    uint8_t binding[WIRE_BINDING_MAX]; /* tls-server-end-point, RFC 5929 */
    size_t binding_length;             /* 0: its certificate has no such hash (Ed25519) */
};

enum status wire_tls_new(const char *ssl_root, struct wire_tls **ret_tls, struct error *err);
/*
 * From now on it uses the version, server name and client certificate of that established
 * connection, and accepts only the server certificates of such models.
 */
enum status wire_tls_imitate(struct wire_tls *tls, SSL *model, struct error *err);
void wire_tls_free(struct wire_tls *tls); /* NULL is allowed */
/*
 * A client on a connected socket; SSL_connect() it. `peer` is filled by then, and must live until
 * then. NULL: no memory.
 */
SSL *wire_tls_start(struct wire_tls *tls, int fd, struct wire_peer *peer);
/* Why the last call on this thread failed, in one line. */
void wire_tls_reason(const SSL *ssl, char *text, size_t size);

#endif
