/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_api.h"

#include <limits.h>
#include <netdb.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"

enum { EXIT_MS = 500, NAMES_MAX = 8 };
enum { HTTP_OK = 200, HTTP_UNAUTHORIZED = 401, HTTP_FORBIDDEN = 403 };

struct request {
    const struct patroni_target *target;
    const char *method, *path, *body;
    int64_t deadline_ns;
};

struct attempt {
    enum status status;
    bool no_listener, wrong_certificate;
    struct patroni_answer answer;
    struct error error;
};

void patroni_answer_done(struct patroni_answer *answer)
{
    json_decref(answer->body);
    answer->body = NULL;
}

/* --- one run of ordeal-http ------------------------------------------------------------------ */

/* Patroni asks for the password only with requests that change something. */
static char *request_text(const struct request *request, const char *address, const char *name)
{
    const struct fault_api *api = request->target->api;
    bool changes = strcmp(request->method, "GET") != 0;
    int left_ms = deadline_left_ms(request->deadline_ns);
    OWNED_JSON json_t *json = json_pack(
        "{s:s, s:s, s:s, s:s*, s:i, s:b, s:i, s:s*, s:s*, s:s*, s:s*, s:s*, s:s*}", "method",
        request->method, "path", request->path, "address", address, "name", name, "port", api->port,
        "tls", api->tls, "timeout_ms", left_ms > 0 ? left_ms : 1, "ca", api->ca, "certificate",
        api->certificate, "key", api->key, "user", changes ? api->user : NULL, "password_file",
        changes ? api->password_file : NULL, "body", request->body);

    return json_dumps(json, JSON_COMPACT);
}

static json_t *body_json(char *text, size_t length)
{
    json_t *json = json_loadb(text, length, 0, NULL);

    if (json != NULL)
        return json;
    for (size_t i = 0; i < length; i++)
        if (text[i] == '\0' || (unsigned char) text[i] > SCHAR_MAX)
            text[i] = '?';
    return json_stringn(text, length);
}

/* Leaves the attempt as it is when the program printed no result. */
static void read_output(struct buffer *output, struct attempt *attempt)
{
    char *end = output->length > 0 ? memchr(output->data, '\n', output->length) : NULL;
    size_t length = end != NULL ? (size_t) (end - output->data) : 0;
    OWNED_JSON json_t *head = end != NULL ? json_loadb(output->data, length, 0, NULL) : NULL;
    const char *failure = json_text(head, "failure", NULL);

    if (failure != NULL) {
        error_clear(&attempt->error);
        attempt->status = json_to_error(json_object_get(head, "error"), &attempt->error);
        attempt->no_listener = strcmp(failure, "connect") == 0;
        attempt->wrong_certificate = strcmp(failure, "certificate") == 0;
    } else if (attempt->status == STATUS_OK && head == NULL)
        attempt->status =
            error_set(&attempt->error, STATUS_PROTOCOL, "ordeal-http returned no result");
    else if (attempt->status == STATUS_OK)
        attempt->answer =
            (struct patroni_answer){.status = (int) json_number(head, "status", 0),
                                    .body = body_json(end + 1, output->length - length - 1)};
}

static struct attempt send_once(const struct request *request, const char *address,
                                const char *name)
{
    struct attempt attempt = {0};
    char program[PATH_MAX];
    const char *const argv[] = {program, NULL};
    OWNED_MEMORY char *input = request_text(request, address, name);
    OWNED_RESULT struct process_result result = {0};
    const struct process_spec spec = {
        .argv = argv,
        .input = input,
        .timeout_ms = (int64_t) deadline_left_ms(request->deadline_ns) + EXIT_MS};

    attempt.status = own_program_beside(program, sizeof program, "ordeal-http", &attempt.error);
    if (attempt.status != STATUS_OK)
        return attempt;
    attempt.status = process_run(&spec, &result, &attempt.error);
    read_output(&result.output, &attempt);
    return attempt;
}

/* --- addresses and names --------------------------------------------------------------------- */

static void add_name(const char **names, const char *name)
{
    size_t i = 0;

    while (names[i] != NULL && strcmp(names[i], name) != 0)
        i++;
    names[i] = name;
}

static void add_host_names(struct arena *arena, const char **names)
{
    const struct addrinfo hints = {.ai_flags = AI_CANONNAME};
    char host[HOST_NAME_MAX + 1] = "";
    struct addrinfo *found = NULL;

    if (gethostname(host, sizeof host - 1) != 0)
        return;
    add_name(names, arena_strdup(arena, host));
    if (getaddrinfo(host, NULL, &hints, &found) != 0)
        return;
    if (found->ai_canonname != NULL)
        add_name(names, arena_strdup(arena, found->ai_canonname));
    freeaddrinfo(found);
}

/* What a certificate of this member may name, up to NULL; its address comes first. */
static const char *const *certificate_names(struct arena *arena,
                                            const struct patroni_target *target)
{
    const char **names = arena_array(arena, NAMES_MAX, sizeof *names);

    add_name(names, target->member->address);
    add_name(names, target->member->name);
    if (target->member->application_name != NULL)
        add_name(names, target->member->application_name);
    if (target->local) {
        add_host_names(arena, names);
        add_name(names, "localhost");
        add_name(names, "127.0.0.1");
    }
    return names;
}

static struct attempt send_to(const struct request *request, const char *address)
{
    struct attempt first = send_once(request, address, request->target->member->address);

    if (!first.wrong_certificate)
        return first;
    OWNED_ARENA struct arena *arena = arena_new();
    for (const char *const *name = certificate_names(arena, request->target) + 1; *name != NULL;
         name++) {
        struct attempt next = send_once(request, address, *name);
        if (!next.wrong_certificate && next.status != STATUS_INVALID)
            return next;
    }
    error_hint(&first.error, "The certificate must be signed by the topology's ha.ca and name the "
                             "node's address or host name.");
    return first;
}

static bool is_refused(const struct attempt *attempt)
{
    return attempt->no_listener || attempt->answer.status == HTTP_FORBIDDEN;
}

/* Where nodes share a host and differ in their loopback address, 127.0.0.1 may be another one. */
static bool may_use_loopback(const struct patroni_target *target)
{
    const char *address = target->member->address;

    return target->local && strncmp(address, "127.", 4) != 0 && strcmp(address, "::1") != 0;
}

static struct attempt send_anywhere(const struct request *request)
{
    struct attempt first = send_to(request, request->target->member->address);

    if (!is_refused(&first) || !may_use_loopback(request->target))
        return first;
    struct attempt second = send_to(request, "localhost");
    patroni_answer_done(second.no_listener ? &second.answer : &first.answer);
    return second.no_listener ? first : second;
}

/* --- requests -------------------------------------------------------------------------------- */

enum status patroni_request(const struct patroni_target *target, const char *method,
                            const char *path, const json_t *body, int64_t deadline_ns,
                            struct patroni_answer *ret_answer, struct error *err)
{
    OWNED_MEMORY char *text = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    const struct request request = {target, method, path, text, deadline_ns};

    if (target->api->port == 0) {
        error_set(err, STATUS_UNSUPPORTED, "the topology's HA manager has no REST API");
        error_hint(err, "Set ha.manager to patroni.");
        return STATUS_UNSUPPORTED;
    }
    struct attempt attempt = send_anywhere(&request);
    if (attempt.status == STATUS_OK) {
        *ret_answer = attempt.answer;
        return STATUS_OK;
    }
    error_context(&attempt.error, "%s %s of Patroni on %s", method, path, target->member->name);
    if (err != NULL)
        *err = attempt.error;
    return attempt.status;
}

enum status patroni_unexpected(const struct patroni_target *target, const char *request,
                               const struct patroni_answer *answer, struct error *err)
{
    bool denied = answer->status == HTTP_UNAUTHORIZED || answer->status == HTTP_FORBIDDEN;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = json_is_string(answer->body)
                           ? redact_text(arena, json_string_value(answer->body), NULL)
                           : "";
    int length = text[0] == '<' ? 0 : (int) strcspn(text, "\r\n"); /* not an HTML error page */
    enum status status = denied ? STATUS_REFUSED : STATUS_FAILED;

    error_set(err, status, "Patroni on %s answered %s with HTTP %d%s%.*s", target->member->name,
              request, answer->status, length > 0 ? ": " : "", length, text);
    if (denied)
        error_hint(err, "Set user and password-file in the topology's section ha to Patroni's "
                        "restapi.authentication. With restapi.verify_client also set certificate "
                        "and key; restapi.allowlist must include the database nodes.");
    return status;
}

enum status patroni_get_object(const struct patroni_target *target, const char *path,
                               int64_t deadline_ns, json_t **ret_body, struct error *err)
{
    OWNED_ANSWER struct patroni_answer answer = {0};

    TRY(patroni_request(target, "GET", path, NULL, deadline_ns, &answer, err));
    if (answer.status != HTTP_OK || !json_is_object(answer.body))
        return patroni_unexpected(target, path, &answer, err);
    *ret_body = json_incref(answer.body);
    return STATUS_OK;
}

enum status patroni_get_config(const struct patroni_target *target, int64_t deadline_ns,
                               json_t **ret_config, json_t **ret_cluster, struct error *err)
{
    OWNED_JSON json_t *cluster = NULL;

    TRY(patroni_get_object(target, "/cluster", deadline_ns, &cluster, err));
    TRY(patroni_get_object(target, "/config", deadline_ns, ret_config, err));
    if (ret_cluster != NULL)
        *ret_cluster = json_incref(cluster);
    return STATUS_OK;
}
