/* SPDX-License-Identifier: MIT */
#include "topologies/power/redfish.h"

#include <poll.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/rpc/http.h"

enum { ANSWER_MAX = 1024 * 1024, REQUEST_MS = 15000, LOOK_MS = 500, PASSWORD_SIZE = 256 };

static const struct word {
    const char *word, *reset, *state;
    const char *from; /* the only state in which it may be asked for; NULL: any */
} words[] = {
    {"off", "ForceOff", "Off", NULL},
    {"cut", "ForceOff", "Off", NULL},
    {"on", "On", "On", "Off"},
};

/* ---- one request ---- */

static void free_answer(struct http_answer *answer)
{
    buffer_done(&answer->body);
}

#define OWNED_ANSWER __attribute__((cleanup(free_answer)))

/* Redfish has an object "error" with a message in it; some controllers answer with a page. */
static enum status refused(long code, const struct buffer *answer, struct error *err)
{
    OWNED_JSON json_t *json = NULL;
    const char *message = "";

    if (json_parse_text(buffer_text(answer), answer->length, &json, NULL) == STATUS_OK)
        message = json_text(json_object_get(json, "error"), "message", "");
    return error_set(err, code == 401 || code == 403 ? STATUS_REFUSED : STATUS_FAILED,
                     "the management controller returned HTTP status %ld%s%.200s", code,
                     *message != '\0' ? ": " : "", message);
}

/* `body` NULL: GET, else POST. */
static enum status request(const struct redfish *redfish, const char *url, const char *body,
                           int64_t deadline_ns, struct http_answer *answer, struct error *err)
{
    char password[PASSWORD_SIZE];
    int left_ms = deadline_left_ms(deadline_ns);
    const struct http_call call = {
        .method = body != NULL ? "POST" : "GET",
        .url = url,
        .tls = true, /* the request carries a password */
        .timeout_ms = left_ms < 1            ? 1
                      : left_ms < REQUEST_MS ? left_ms
                                             : REQUEST_MS,
        .ca = redfish->ca,
        .user = redfish->user,
        .password = password,
        .body = body,
    };
    enum status status = pg_password(redfish->password_file, password, sizeof password, err);

    if (status == STATUS_OK && http_perform(&call, answer, err) != STATUS_OK)
        status = error_context(err, "%s", url);
    explicit_bzero(password, sizeof password);
    if (status != STATUS_OK || (answer->status >= 200 && answer->status < 300))
        return status;
    return refused(answer->status, &answer->body, err);
}

/* ---- power ---- */

static enum status read_system(const struct redfish *redfish, int64_t deadline_ns,
                               json_t **ret_system, struct error *err)
{
    OWNED_ANSWER struct http_answer answer = {.body = BUFFER(ANSWER_MAX)};
    OWNED_JSON json_t *system = NULL;
    enum status status = request(redfish, redfish->system, NULL, deadline_ns, &answer, err);

    if (status == STATUS_OK)
        status = json_parse_text(buffer_text(&answer.body), answer.body.length, &system, err);
    if (status != STATUS_OK)
        return status;
    if (*json_text(system, "PowerState", "") == '\0')
        return error_set(err, STATUS_PROTOCOL, "%s has no PowerState", redfish->system);
    *ret_system = json_incref(system);
    return STATUS_OK;
}

/* The system says where its reset is, as a path on the same controller. */
static const char *reset_url(struct arena *arena, const struct redfish *redfish,
                             const json_t *system)
{
    const json_t *reset =
        json_object_get(json_object_get(system, "Actions"), "#ComputerSystem.Reset");
    const char *target = json_text(reset, "target", "");
    size_t origin = strlen("https://");

    if (*target != '/')
        return arena_printf(arena, "%s/Actions/ComputerSystem.Reset", redfish->system);
    origin += strcspn(redfish->system + origin, "/");
    return arena_printf(arena, "%.*s%s", (int) origin, redfish->system, target);
}

static enum status reset(const struct redfish *redfish, const json_t *system, const char *type,
                         int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_ANSWER struct http_answer answer = {.body = BUFFER(ANSWER_MAX)};

    return request(redfish, reset_url(arena, redfish, system),
                   arena_printf(arena, "{\"ResetType\": \"%s\"}", type), deadline_ns, &answer, err);
}

/* Asked for once; a machine that is on its way to Off is not yet asked to come back. */
static enum status reach(const struct redfish *redfish, const struct word *word,
                         int64_t deadline_ns, struct error *err)
{
    for (bool asked = false;;) {
        OWNED_JSON json_t *system = NULL;
        enum status status = read_system(redfish, deadline_ns, &system, err);
        const char *state = json_text(system, "PowerState", "");

        if (status != STATUS_OK || strcmp(state, word->state) == 0)
            return status;
        if (!asked && (word->from == NULL || strcmp(state, word->from) == 0)) {
            status = reset(redfish, system, word->reset, deadline_ns, err);
            if (status != STATUS_OK)
                return status;
            asked = true;
        }
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "the power state is still %s, not %s", state,
                             word->state);
        poll(NULL, 0, LOOK_MS);
    }
}

enum status redfish_power(const struct redfish *redfish, const char *word, int64_t deadline_ns,
                          struct error *err)
{
    size_t i = 0, count = sizeof words / sizeof words[0];

    while (i < count && strcmp(words[i].word, word) != 0)
        i++;
    if (i == count)
        return error_set(err, STATUS_USAGE, "unknown power action \"%s\": use off, cut or on",
                         word);
    return reach(redfish, &words[i], deadline_ns, err) == STATUS_OK
               ? STATUS_OK
               : error_context(err, "power %s of %s", word, redfish->name);
}
