/* SPDX-License-Identifier: MIT */
/* What the users of libcurl share. */
#ifndef ORDEAL_LIB_RPC_CURL_H
#define ORDEAL_LIB_RPC_CURL_H

#include <curl/curl.h>

#include "lib/base/buffer.h"

static inline void owned_curl(CURL **curl)
{
    curl_easy_cleanup(*curl);
}

static inline void owned_curl_list(struct curl_slist **list)
{
    curl_slist_free_all(*list);
}

#define OWNED_CURL __attribute__((cleanup(owned_curl)))
#define OWNED_LIST __attribute__((cleanup(owned_curl_list)))

/* A CURLOPT_WRITEFUNCTION that appends to a buffer. */
static inline size_t http_take_part(char *data, size_t size, size_t count, void *argument)
{
    struct buffer *body = argument;

    buffer_append(body, data, size * count);
    return body->overflow ? 0 : size * count;
}

/*
 * Allows either https or http, and no other protocol. CURLOPT_PROTOCOLS_STR came with libcurl 7.85,
 * which deprecated the option that it replaces.
 */
static inline void http_allow_only(CURL *curl, bool tls)
{
#if LIBCURL_VERSION_NUM >= 0x075500
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, tls ? "https" : "http");
#else
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long) (tls ? CURLPROTO_HTTPS : CURLPROTO_HTTP));
#endif
}

#endif
