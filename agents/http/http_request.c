/* SPDX-License-Identifier: MIT */
#include "agents/http/http_request.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

enum { PASSWORD_SIZE = 256, TOKEN_SIZE = 8192, PORT_MAX = 65535 };

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static enum status check_target(const struct http_request *request, struct error *err)
{
    const char *const hosts[] = {request->address, request->name};

    if (request->path == NULL || request->address == NULL)
        return error_set(err, STATUS_INVALID, "give either url, or address, port and path");
    for (size_t i = 0; i < 2; i++)
        if (hosts[i] != NULL && !text_consists_of(hosts[i], LETTERS_AND_DIGITS ".-_:"))
            return error_set(err, STATUS_INVALID, "'%s' is not a host name or address", hosts[i]);
    if (request->path[0] != '/' || !text_consists_of(request->path, LETTERS_AND_DIGITS "/-_"))
        return error_set(err, STATUS_INVALID, "'%s' is not a plain absolute path", request->path);
    if (request->port < 1 || request->port > PORT_MAX)
        return error_set(err, STATUS_INVALID, "port %d is not between 1 and %d", request->port,
                         PORT_MAX);
    return STATUS_OK;
}

static enum status check_request(const struct http_request *request, struct error *err)
{
    if (!text_consists_of(request->method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
        return error_set(err, STATUS_INVALID, "'%s' is not an HTTP method", request->method);
    if (request->timeout_ms < 1)
        return error_set(err, STATUS_INVALID, "timeout_ms must be at least 1");
    if ((request->user == NULL) != (request->password_file == NULL))
        return error_set(err, STATUS_INVALID, "give both user and password_file, or neither");
    if (request->url != NULL && request->address == NULL && request->path == NULL)
        return STATUS_OK;
    if (request->url != NULL)
        return error_set(err, STATUS_INVALID, "give either url, or address, port and path");
    return check_target(request, err);
}

enum status http_request_read(const json_t *json, struct http_request *ret_request,
                              struct error *err)
{
    struct http_request request = {0};

    TRY(json_read(json, "request", err,
                  "{s:s, s?s, s?s, s?s, s?s, s?i, s?b, s:i, s?s, s?s, s?s, s?s, s?s, s?s, s?s !}",
                  "method", &request.method, "url", &request.url, "path", &request.path, "address",
                  &request.address, "name", &request.name, "port", &request.port, "tls",
                  &request.tls, "timeout_ms", &request.timeout_ms, "ca", &request.ca, "certificate",
                  &request.certificate, "key", &request.key, "user", &request.user, "password_file",
                  &request.password_file, "token_file", &request.token_file, "body",
                  &request.body));
    TRY(check_request(&request, err));
    *ret_request = request;
    return STATUS_OK;
}

static const char *host_and_port(struct arena *arena, const char *host, int port)
{
    return strchr(host, ':') != NULL ? arena_printf(arena, "[%s]:%d", host, port)
                                     : arena_printf(arena, "%s:%d", host, port);
}

static void set_target(struct arena *arena, const struct http_request *request,
                       struct http_call *call)
{
    const char *name = request->name != NULL ? request->name : request->address;

    if (request->url != NULL) {
        call->url = request->url;
        call->tls = strncmp(request->url, "https://", 8) == 0;
        return;
    }
    call->url = arena_printf(arena, "%s://%s%s", request->tls ? "https" : "http",
                             host_and_port(arena, name, request->port), request->path);
    call->tls = request->tls;
    call->connect_to = host_and_port(arena, request->address, request->port);
}

enum status http_request_send(const struct http_request *request, struct http_answer *answer,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char password[PASSWORD_SIZE] = "", token[TOKEN_SIZE] = "";
    struct http_call call = {
        .method = request->method,
        .timeout_ms = request->timeout_ms,
        .ca = request->ca,
        .certificate = request->certificate,
        .key = request->key,
        .user = request->user,
        .password = password,
        .token = request->token_file != NULL ? token : NULL,
        .body = request->body,
    };
    enum status status = STATUS_OK;

    set_target(arena, request, &call);
    answer->failure = "other";
    if (request->user != NULL)
        status = pg_password(request->password_file, password, sizeof password, err);
    if (status == STATUS_OK && request->token_file != NULL)
        status = pg_password(request->token_file, token, sizeof token, err);
    if (status == STATUS_OK)
        status = http_perform(&call, answer, err);
    explicit_bzero(password, sizeof password);
    explicit_bzero(token, sizeof token);
    return status;
}
