/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/request.h"

#include <ctype.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"

enum { TIMEOUT_MS = 10000, OUTPUT_BYTES = 1 << 20 };

/* ---- asking ---- */

static json_t *request_json(const struct prometheus_query *query)
{
    OWNED_BUFFER struct buffer url = BUFFER(65536);
    int64_t timeout_ms = query->no_answer_for_ms / 2;
    const char *text = query->rule != NULL ? query->rule : query->query;

    /* Prometheus before 2.45 ignores both filters, and lists all rules. */
    buffer_printf(&url, "%s/api/v1/%s%s", query->server.url,
                  query->rule != NULL ? "rules?type=alert&exclude_alerts=true" : "query?query=",
                  query->rule != NULL && text[0] != '\0' ? "&rule_name%5B%5D=" : "");
    for (const unsigned char *at = (const unsigned char *) text; *at != '\0'; at++)
        buffer_printf(&url, isalnum(*at) ? "%c" : "%%%02X", *at);
    return json_pack("{s:s, s:s, s:i, s:s*, s:s*, s:s*, s:s*}", "method", "GET", "url",
                     buffer_text(&url), "timeout_ms",
                     timeout_ms < TIMEOUT_MS ? (int) timeout_ms : TIMEOUT_MS, "ca",
                     query->server.ca, "user", query->server.user, "password_file",
                     query->server.password_file, "token_file", query->server.token_file);
}

/* Files in memory instead of pipes: neither side ever waits for the other. */
static enum status start_helper(struct prometheus_request *request,
                                const struct prometheus_query *query, struct error *err)
{
    OWNED_JSON json_t *json = request_json(query);
    OWNED_FD int input = memfd_create("request", MFD_CLOEXEC);
    OWNED_FD int output = memfd_create("response", MFD_CLOEXEC);
    char program[PATH_MAX];
    const struct process_spec spec = {.argv = (const char *const[]){program, NULL}};

    if (input < 0 || output < 0 || json_dumpfd(json, input, JSON_COMPACT) != 0 ||
        lseek(input, 0, SEEK_SET) != 0)
        return error_system(err, "could not prepare the request");
    TRY(own_program_beside(program, sizeof program, "ordeal-http", err));
    TRY(process_start_on(&spec, (const int[]){input, output, output}, &request->helper, err));
    request->output = take_fd(&output);
    return STATUS_OK;
}

/* ---- the answer ---- */

static enum status read_failure(const json_t *head, struct error *err)
{
    const char *failure = json_text(head, "failure", "");
    enum status status = json_to_error(json_object_get(head, "error"), err);

    if (strcmp(failure, "certificate") == 0)
        error_hint(err, "Name the certificate of the server's CA in `ca`.");
    else if (strcmp(failure, "connect") == 0)
        error_hint(err, "Prometheus must be reachable from this host, without a proxy.");
    else if (status == STATUS_PROTOCOL)
        error_hint(err, "Make the query return fewer series, for example with topk(10, ...).");
    return status;
}

/* The helper prints a line of JSON, and then the body. */
static enum status read_output(struct prometheus_request *request, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    off_t size = lseek(request->output, 0, SEEK_END);
    size_t length = size > 0 && size <= OUTPUT_BYTES ? (size_t) size : 0;
    char *text = arena_alloc(arena, length + 1);

    if (pread(request->output, text, length, 0) != (ssize_t) length)
        return error_system(err, "could not read the output of ordeal-http");
    const char *body = strchr(text, '\n');
    OWNED_JSON json_t *head =
        body == NULL ? NULL : json_loadb(text, (size_t) (body - text), 0, NULL);
    if (head == NULL)
        return error_set(err, STATUS_PROTOCOL, "ordeal-http returned no result: %s", text);
    if (json_object_get(head, "failure") != NULL)
        return read_failure(head, err);
    long http_status = (long) json_number(head, "status", 0);
    length -= (size_t) (body - text);
    if (request->take == NULL)
        return prometheus_answer_read(http_status, body, length, &request->answer, err);
    OWNED_JSON json_t *data = NULL;
    TRY(prometheus_data_read(http_status, body, length, &data, err));
    return request->take(request->argument, data, err);
}

static void finish(struct prometheus_request *request, enum status status)
{
    prometheus_cancel(request);
    request->error.code = status;
    if (request->done != NULL)
        request->done(request->argument);
}

static void on_helper_ended(void *argument, short)
{
    struct prometheus_request *request = argument;

    finish(request, read_output(request, &request->error));
}

void prometheus_ask(struct prometheus_request *request, struct loop *loop,
                    const struct prometheus_query *query)
{
    error_clear(&request->error);
    enum status status = start_helper(request, query, &request->error);

    if (status != STATUS_OK) {
        finish(request, status);
        return;
    }
    request->pending = true;
    request->loop = loop;
    request->watch = loop_watch(loop, request->helper.pidfd, POLLIN, on_helper_ended, request);
}

void prometheus_cancel(struct prometheus_request *request)
{
    if (!request->pending)
        return;
    request->pending = false;
    loop_remove(request->loop, request->watch);
    process_kill(&request->helper);
    close(request->output);
}
