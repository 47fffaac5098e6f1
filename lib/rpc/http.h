/* SPDX-License-Identifier: MIT */
/*
 * One HTTP request with libcurl: no proxy, no redirect, a size limit on the response, and TLS
 * always verified. Only helper programs use it: ordeal and ordeald are not linked with libcurl.
 */
#ifndef ORDEAL_LIB_RPC_HTTP_H
#define ORDEAL_LIB_RPC_HTTP_H

#include "lib/base/buffer.h"
#include "lib/base/error.h"

struct http_call {
    const char *method, *url;
    bool tls;               /* the URL must be https if true, http if false */
    const char *connect_to; /* "HOST:PORT" to use instead of the URL's; or NULL */
    int timeout_ms;         /* at least 1 */
    const char *ca;         /* the only CA to trust; NULL: the system's */
    const char *pinned_key; /* "sha256//BASE64" of the server's key, checked instead of its name */
    const char *certificate, *key, *user, *password; /* or NULL */
    const char *token;                               /* a bearer token, or NULL */
    const char *body;                                /* JSON text, or NULL */
};

struct http_answer {
    long status;
    struct buffer body; /* the caller sets its maximum */
    /* After an error: "connect" and "certificate" mean that nothing was sent; else "other". */
    const char *failure;
};

/* Any HTTP status is STATUS_OK. */
enum status http_perform(const struct http_call *call, struct http_answer *answer,
                         struct error *err);

#endif
