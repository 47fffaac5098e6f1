/* SPDX-License-Identifier: MIT */
/*
 * ordeal-http: one HTTP request for ordeald or ordeal, which do not link libcurl themselves.
 *
 * The request is a JSON object on stdin (http_request.h), so that no secret is in the arguments.
 * The first line of the output is {"status": N}, followed by the body as it came; or it is
 * {"failure", "error"}, and the exit code is 1.
 */
#include <curl/curl.h>
#include <stdio.h>

#include "agents/http/http_request.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { EXIT_USAGE = 2 };

static enum status serve(struct http_answer *answer, struct error *err)
{
    json_error_t problem;
    OWNED_JSON json_t *json = json_loadf(stdin, 0, &problem);
    struct http_request request;

    /* the parser's message would quote the input */
    if (json == NULL)
        return error_set(err, STATUS_INVALID, "the request is not JSON (byte %d)",
                         problem.position);
    enum status status = http_request_read(json, &request, err);
    return status == STATUS_OK ? http_request_send(&request, answer, err) : status;
}

static bool print(enum status status, const struct http_answer *answer, const struct error *err)
{
    OWNED_JSON json_t *head =
        status == STATUS_OK
            ? json_pack("{s:i}", "status", (int) answer->status)
            : json_pack("{s:s, s:o}", "failure", answer->failure, "error", json_from_error(err));
    size_t length = status == STATUS_OK ? answer->body.length : 0;

    return json_dumpf(head, stdout, JSON_COMPACT) == 0 && putchar('\n') != EOF &&
           fwrite(buffer_text(&answer->body), 1, length, stdout) == length && fflush(stdout) == 0;
}

int main(int argc, char **argv)
{
    struct http_answer answer = {.body = BUFFER(HTTP_ANSWER_MAX), .failure = "other"};
    struct error err = {0};

    if (argc != 1) {
        fprintf(stderr, "usage: %s < REQUEST.json\nordeald and ordeal run this program.\n",
                argv[0]);
        return EXIT_USAGE;
    }
    curl_global_init(CURL_GLOBAL_DEFAULT);
    enum status status = serve(&answer, &err);
    curl_global_cleanup();
    bool printed = print(status, &answer, &err);
    buffer_done(&answer.body);
    return status == STATUS_OK && printed ? EXIT_SUCCESS : EXIT_FAILURE;
}
