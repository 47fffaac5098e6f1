/* SPDX-License-Identifier: MIT */
/* CURLOPT_PROTOCOLS_STR came with libcurl 7.85, which deprecated the option that it replaces. */
#ifndef ORDEAL_LIB_RPC_CURL_PROTOCOLS_H
#define ORDEAL_LIB_RPC_CURL_PROTOCOLS_H

#include <curl/curl.h>
#include <stdbool.h>

/* Allows either https or http, and no other protocol. */
static inline void http_allow_only(CURL *curl, bool tls)
{
#if LIBCURL_VERSION_NUM >= 0x075500
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, tls ? "https" : "http");
#else
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long) (tls ? CURLPROTO_HTTPS : CURLPROTO_HTTP));
#endif
}

#endif
