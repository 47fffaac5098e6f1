/* SPDX-License-Identifier: MIT */
#include "agents/http/http_request.h"

#include <curl/curl.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

enum { PASSWORD_SIZE = 256, PORT_MAX = 65535 };

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static void close_curl(CURL **curl)
{
    curl_easy_cleanup(*curl);
}

static void close_list(struct curl_slist **list)
{
    curl_slist_free_all(*list);
}

#define OWNED_CURL __attribute__((cleanup(close_curl)))
#define OWNED_LIST __attribute__((cleanup(close_list)))

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

static enum status check_request(const struct http_request *request, struct error *err)
{
    const char *const hosts[] = {request->address, request->name};

    for (size_t i = 0; i < 2; i++)
        if (hosts[i] != NULL && !consists_of(hosts[i], LETTERS_AND_DIGITS ".-_:"))
            return error_set(err, STATUS_INVALID, "'%s' is not a host name or address", hosts[i]);
    if (!consists_of(request->method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
        return error_set(err, STATUS_INVALID, "'%s' is not an HTTP method", request->method);
    if (request->path[0] != '/' || !consists_of(request->path, LETTERS_AND_DIGITS "/-_"))
        return error_set(err, STATUS_INVALID, "'%s' is not a plain absolute path", request->path);
    if (request->port < 1 || request->port > PORT_MAX)
        return error_set(err, STATUS_INVALID, "port %d is not between 1 and %d", request->port,
                         PORT_MAX);
    if (request->timeout_ms < 1)
        return error_set(err, STATUS_INVALID, "timeout_ms must be at least 1");
    if ((request->user == NULL) != (request->password_file == NULL))
        return error_set(err, STATUS_INVALID, "give both user and password_file, or neither");
    return STATUS_OK;
}

enum status http_request_read(const json_t *json, struct http_request *ret_request,
                              struct error *err)
{
    struct http_request request = {0};
    enum status status = json_read(
        json, "request", err, "{s:s, s:s, s:s, s?s, s:i, s?b, s:i, s?s, s?s, s?s, s?s, s?s, s?s !}",
        "method", &request.method, "path", &request.path, "address", &request.address, "name",
        &request.name, "port", &request.port, "tls", &request.tls, "timeout_ms",
        &request.timeout_ms, "ca", &request.ca, "certificate", &request.certificate, "key",
        &request.key, "user", &request.user, "password_file", &request.password_file, "body",
        &request.body);

    if (status == STATUS_OK)
        status = check_request(&request, err);
    if (status == STATUS_OK)
        *ret_request = request;
    return status;
}

static size_t take_part(char *data, size_t size, size_t count, void *argument)
{
    struct buffer *body = argument;

    buffer_append(body, data, size * count);
    return body->overflow ? 0 : size * count;
}

static enum status authenticate(CURL *curl, const struct http_request *request, struct error *err)
{
    char password[PASSWORD_SIZE];
    enum status status = pg_password(request->password_file, password, sizeof password, err);

    if (status == STATUS_OK) {
        curl_easy_setopt(curl, CURLOPT_USERNAME, request->user);
        curl_easy_setopt(curl, CURLOPT_PASSWORD, password);
    }
    explicit_bzero(password, sizeof password);
    return status;
}

static void set_tls(CURL *curl, const struct http_request *request)
{
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 1L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 2L);
    if (request->ca != NULL) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, request->ca);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
    curl_easy_setopt(curl, CURLOPT_SSLCERT, request->certificate);
    curl_easy_setopt(curl, CURLOPT_SSLKEY, request->key);
}

static void set_transfer(CURL *curl, const struct http_request *request, struct buffer *body)
{
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 0L);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long) request->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_part);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, body);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    if (request->body != NULL)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);
}

static const char *host_and_port(struct arena *arena, const char *host, int port)
{
    return strchr(host, ':') != NULL ? arena_printf(arena, "[%s]:%d", host, port)
                                     : arena_printf(arena, "%s:%d", host, port);
}

static enum status failed(CURLcode result, const char *problem, struct http_answer *answer,
                          struct error *err)
{
    if (result == CURLE_COULDNT_CONNECT || result == CURLE_COULDNT_RESOLVE_HOST)
        answer->failure = "connect";
    else if (result == CURLE_PEER_FAILED_VERIFICATION)
        answer->failure = "certificate";
    if (answer->body.overflow)
        return error_set(err, STATUS_PROTOCOL, "the response is longer than %d bytes",
                         HTTP_ANSWER_MAX);
    return error_set(err, result == CURLE_OPERATION_TIMEDOUT ? STATUS_TIMEOUT : STATUS_UNREACHABLE,
                     "%s", problem[0] != '\0' ? problem : curl_easy_strerror(result));
}

enum status http_request_send(const struct http_request *request, struct http_answer *answer,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = request->name != NULL ? request->name : request->address;
    OWNED_LIST struct curl_slist *headers =
        curl_slist_append(curl_slist_append(NULL, "Content-Type: application/json"), "Expect:");
    OWNED_LIST struct curl_slist *route = curl_slist_append(
        NULL, arena_printf(arena, "::%s", host_and_port(arena, request->address, request->port)));
    char problem[CURL_ERROR_SIZE] = "";
    OWNED_CURL CURL *curl = curl_easy_init();

    answer->failure = "other";
    if (curl == NULL || headers == NULL || route == NULL)
        return error_set(err, STATUS_FAILED, "could not initialize libcurl");
    enum status status = request->user != NULL ? authenticate(curl, request, err) : STATUS_OK;
    if (status != STATUS_OK)
        return status;
    set_tls(curl, request);
    set_transfer(curl, request, &answer->body);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, problem);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_CONNECT_TO, route);
    curl_easy_setopt(curl, CURLOPT_URL,
                     arena_printf(arena, "%s://%s%s", request->tls ? "https" : "http",
                                  host_and_port(arena, name, request->port), request->path));
    CURLcode result = curl_easy_perform(curl);
    if (result != CURLE_OK)
        return failed(result, problem, answer, err);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer->status);
    return STATUS_OK;
}
