/* SPDX-License-Identifier: MIT */
/* The request that ordeal-http reads: its JSON form, its checks, and sending it. */
#ifndef ORDEAL_AGENTS_HTTP_HTTP_REQUEST_H
#define ORDEAL_AGENTS_HTTP_HTTP_REQUEST_H

#include <jansson.h>

#include "lib/rpc/http.h"

/* Less than what process_run() keeps of a program's output. */
enum { HTTP_ANSWER_MAX = 960 * 1024 };

struct http_request {
    const char *method;
    const char *url; /* NULL: it follows from the next five */
    const char *path;
    const char *address; /* where to connect */
    const char *name;    /* what the server's certificate must name; NULL: the address */
    int port, tls, timeout_ms;
    const char *ca, *certificate, *key, *user, *password_file, *token_file; /* or NULL */
    const char *body;                                                       /* JSON text, or NULL */
};

/* The texts stay those of `json`. */
enum status http_request_read(const json_t *json, struct http_request *ret_request,
                              struct error *err);
/* Any HTTP status is STATUS_OK. */
enum status http_request_send(const struct http_request *request, struct http_answer *answer,
                              struct error *err);

#endif
