/* SPDX-License-Identifier: MIT */
/*
 * How a connection proves who it is: PostgreSQL's requests for authentication in, answers out.
 *
 * Trust, MD5, SCRAM-SHA-256 and SCRAM-SHA-256-PLUS. A password goes over the wire as it stands only
 * when the server asks for it through TLS with a certificate that was checked.
 */
#ifndef ORDEAL_LIB_WIRE_AUTH_H
#define ORDEAL_LIB_WIRE_AUTH_H

#include "lib/base/buffer.h"
#include "lib/pgwire/scram.h"
#include "lib/pgwire/wire.h"
#include "lib/pgwire/wire_tls.h"

/* Of all connections of a user. */
struct wire_secret {
    const char *user, *password; /* NULL: none */
    struct scram_keys *keys;
    struct wire_rules rules;
    bool trusted; /* libpq logs in there, and would send the password in clear text, too */
    bool checked; /* the server's certificate is */
};

/* Of one connection, until the server says that it is satisfied. */
struct wire_auth {
    bool encrypted, sent_certificate;
    bool challenged;       /* the server has asked for a password in some way */
    struct wire_peer peer; /* of TLS */
    enum { AUTH_NONE, AUTH_BEGUN, AUTH_PROVEN, AUTH_VERIFIED } scram;
    struct scram exchange;
};

/* One request ('R'); the answer is appended to `out`. `ret_done`: the server is satisfied. */
enum status wire_auth_answer(struct wire_auth *auth, const struct wire_secret *secret,
                             struct wire_frame request, struct buffer *out, bool *ret_done,
                             struct error *err);
/* A message of the client's. */
void wire_put(struct buffer *out, char type, const void *data, size_t length);

#endif
