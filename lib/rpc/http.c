/* SPDX-License-Identifier: MIT */
#include "lib/rpc/http.h"

#include <curl/curl.h>

#include "lib/base/owned.h"
#include "lib/rpc/ca_bundle.h"
#include "lib/rpc/curl.h"

static void set_tls(CURL *curl, const struct http_call *call)
{
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 1L);
    bool pinned = call->pinned_key != NULL &&
                  curl_easy_setopt(curl, CURLOPT_PINNEDPUBLICKEY, call->pinned_key) == CURLE_OK;
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, pinned ? 0L : 2L);
    curl_easy_setopt(curl, CURLOPT_CAINFO, call->ca != NULL ? call->ca : ca_bundle());
    if (call->ca != NULL)
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(curl, CURLOPT_SSLCERT, call->certificate);
    curl_easy_setopt(curl, CURLOPT_SSLKEY, call->key);
}

static void set_transfer(CURL *curl, const struct http_call *call, struct buffer *body)
{
    curl_easy_setopt(curl, CURLOPT_URL, call->url);
    http_allow_only(curl, call->tls);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 0L);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long) call->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, http_take_part);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, body);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call->method);
    if (call->user != NULL) {
        curl_easy_setopt(curl, CURLOPT_USERNAME, call->user);
        curl_easy_setopt(curl, CURLOPT_PASSWORD, call->password);
    }
    if (call->token != NULL) {
        curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, call->token);
    }
    if (call->body != NULL)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, call->body);
}

static enum status failed(CURLcode result, const char *problem, struct http_answer *answer,
                          struct error *err)
{
    if (result == CURLE_COULDNT_CONNECT || result == CURLE_COULDNT_RESOLVE_HOST)
        answer->failure = "connect";
    else if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_PINNEDPUBKEYNOTMATCH)
        answer->failure = "certificate";
    if (answer->body.overflow)
        return error_set(err, STATUS_PROTOCOL, "the response is longer than %zu bytes",
                         answer->body.maximum);
    return error_set(err, result == CURLE_OPERATION_TIMEDOUT ? STATUS_TIMEOUT : STATUS_UNREACHABLE,
                     "%s", problem[0] != '\0' ? problem : curl_easy_strerror(result));
}

enum status http_perform(const struct http_call *call, struct http_answer *answer,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_LIST struct curl_slist *headers =
        curl_slist_append(curl_slist_append(NULL, "Content-Type: application/json"), "Expect:");
    OWNED_LIST struct curl_slist *route =
        call->connect_to == NULL
            ? NULL
            : curl_slist_append(NULL, arena_printf(arena, "::%s", call->connect_to));
    char problem[CURL_ERROR_SIZE] = "";
    OWNED_CURL CURL *curl = curl_easy_init();

    answer->failure = "other";
    if (curl == NULL || headers == NULL || (route == NULL && call->connect_to != NULL))
        return error_set(err, STATUS_FAILED, "could not initialize libcurl");
    set_tls(curl, call);
    set_transfer(curl, call, &answer->body);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, problem);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_CONNECT_TO, route);
    CURLcode result = curl_easy_perform(curl);
    if (result != CURLE_OK)
        return failed(result, problem, answer, err);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer->status);
    return STATUS_OK;
}
