/* SPDX-License-Identifier: MIT */
#include "topologies/power/redfish.h"

#include <openssl/evp.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/rpc/http.h"
#include "lib/rpc/pem.h"

enum { ANSWER_MAX = 1024 * 1024, REQUEST_MS = 15000, LOOK_MS = 500, PASSWORD_SIZE = 256 };

static const struct word {
    const char *word, *reset, *state;
    const char *during;      /* the state on the way there */
    const char *from;        /* the only state in which it may be asked for; NULL: any */
    const char *other_reset; /* for a controller that does not offer `reset`; or NULL */
} words[] = {
    {"off", "ForceOff", "Off", "PoweringOff", NULL, NULL},
    {"cut", "ForceOff", "Off", "PoweringOff", NULL, NULL},
    {"on", "On", "On", "PoweringOn", "Off", "ForceOn"},
};

/* One power action on one controller. */
struct action {
    const struct redfish *redfish;
    const struct word *word;
    int64_t deadline_ns;
    struct arena *arena;
    const char *pinned_key; /* once it is known that only this verifies the controller */
    bool answered;          /* the controller has answered a request */
    bool sent, accepted;    /* the reset */
    long code;              /* HTTP status of the last request; 0: none */
    bool transient;         /* the last failure may pass */
};

/* ---- one request ---- */

static void free_answer(struct http_answer *answer)
{
    buffer_done(&answer->body);
}

#define OWNED_ANSWER __attribute__((cleanup(free_answer)))

/* Redfish has an object "error", with the cause in a list; some controllers answer with a page. */
static enum status refused(long code, const struct buffer *answer, struct error *err)
{
    OWNED_JSON json_t *json = NULL;
    const char *message = "";

    if (json_parse_text(buffer_text(answer), answer->length, &json, NULL) == STATUS_OK) {
        const json_t *error = json_object_get(json, "error");
        const json_t *cause = json_array_get(json_object_get(error, "@Message.ExtendedInfo"), 0);
        message = json_text(cause, "Message", json_text(error, "message", ""));
    }
    return error_set(err, code == 401 || code == 403 ? STATUS_REFUSED : STATUS_FAILED,
                     "the management controller returned HTTP status %ld%s%s", code,
                     *message != '\0' ? ": " : "", message);
}

/* The key of a certificate file, as http_call takes it; NULL when the file cannot be read. */
static const char *key_pin(struct arena *arena, const char *path)
{
    OWNED_X509 X509 *certificate = NULL;
    unsigned char *key = NULL, hash[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
    unsigned int size = 0;

    if (path == NULL || pem_read_certificate(path, &certificate, NULL) != STATUS_OK)
        return NULL;
    int length = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &key);
    bool hashed =
        length > 0 && EVP_Digest(key, (size_t) length, hash, &size, EVP_sha256(), NULL) == 1;
    OPENSSL_free(key);
    if (!hashed)
        return NULL;
    EVP_EncodeBlock(text, hash, (int) size);
    return arena_printf(arena, "sha256//%s", text);
}

static bool failed_by(const struct http_answer *answer, const char *failure)
{
    return strcmp(answer->failure, failure) == 0;
}

/*
 * A factory certificate seldom names the controller's address. If `ca` is that very certificate,
 * its key identifies the controller instead.
 */
static enum status perform(struct action *action, struct http_call call, struct http_answer *answer,
                           struct error *err)
{
    struct error second = {0};
    enum status status = http_perform(&call, answer, err);

    if (status == STATUS_OK || !failed_by(answer, "certificate") || call.pinned_key != NULL)
        return status;
    call.pinned_key = key_pin(action->arena, call.ca);
    if (call.pinned_key != NULL)
        status = http_perform(&call, answer, &second);
    if (status != STATUS_OK && failed_by(answer, "certificate")) {
        error_hint(err, "Set `ca` to the controller's own certificate, or to the CA of a "
                        "certificate that names its address.");
        return status;
    }
    action->pinned_key = call.pinned_key;
    return status == STATUS_OK ? status : error_set(err, status, "%s", second.message);
}

/* Controllers are busy or silent for a while around a reset. A wrong address is reported at once.
 */
static bool is_transient(const struct action *action, enum status status,
                         const struct http_answer *answer)
{
    long code = answer->status;

    if (status == STATUS_OK)
        return code == 408 || code == 409 || code == 429 || (code >= 500 && code != 501);
    if (status == STATUS_PROTOCOL || failed_by(answer, "certificate"))
        return false;
    return action->answered || status == STATUS_TIMEOUT;
}

/* `body` NULL: GET, else POST. */
static enum status request(struct action *action, const char *url, const char *body,
                           struct http_answer *answer, struct error *err)
{
    const struct redfish *redfish = action->redfish;
    char password[PASSWORD_SIZE];
    int left_ms = deadline_left_ms(action->deadline_ns);
    const struct http_call call = {
        .method = body != NULL ? "POST" : "GET",
        .url = url,
        .tls = true, /* the request carries a password */
        .timeout_ms = MAX(1, MIN(left_ms, REQUEST_MS)),
        .ca = redfish->ca,
        .pinned_key = action->pinned_key,
        .user = redfish->user,
        .password = password,
        .body = body,
    };
    enum status status = pg_password(redfish->password_file, password, sizeof password, err);

    action->transient = false;
    if (status != STATUS_OK)
        return status;
    status = perform(action, call, answer, err);
    explicit_bzero(password, sizeof password);
    action->code = answer->status;
    action->transient = is_transient(action, status, answer);
    if (status != STATUS_OK)
        return error_context(err, "%s", url);
    action->answered = true;
    return answer->status / 100 == 2 ? STATUS_OK : refused(answer->status, &answer->body, err);
}

/* ---- power ---- */

static enum status read_system(struct action *action, json_t **ret_system, struct error *err)
{
    OWNED_ANSWER struct http_answer answer = {.body = BUFFER(ANSWER_MAX)};
    OWNED_JSON json_t *system = NULL;

    TRY(request(action, action->redfish->system, NULL, &answer, err));
    TRY(json_parse_text(buffer_text(&answer.body), answer.body.length, &system, err));
    if (*json_text(system, "PowerState", "") == '\0') {
        action->transient = action->sent; /* it is null while the controller does not know */
        return error_set(err, STATUS_PROTOCOL, "%s has no PowerState", action->redfish->system);
    }
    *ret_system = json_incref(system);
    return STATUS_OK;
}

static const json_t *reset_action(const json_t *system)
{
    return json_object_get(json_object_get(system, "Actions"), "#ComputerSystem.Reset");
}

/* The system says where its reset is, as a path on the same controller. */
static const char *reset_url(struct arena *arena, const struct redfish *redfish,
                             const json_t *system)
{
    const char *target = json_text(reset_action(system), "target", "");
    size_t origin = strlen("https://");

    if (*target != '/')
        return arena_printf(arena, "%s/Actions/ComputerSystem.Reset", redfish->system);
    origin += strcspn(redfish->system + origin, "/");
    return arena_printf(arena, "%.*s%s", (int) origin, redfish->system, target);
}

static enum status send_reset(struct action *action, const json_t *system, const char *type,
                              struct error *err)
{
    OWNED_ANSWER struct http_answer answer = {.body = BUFFER(ANSWER_MAX)};

    action->sent = true;
    return request(action, reset_url(action->arena, action->redfish, system),
                   arena_printf(action->arena, "{\"ResetType\": \"%s\"}", type), &answer, err);
}

static bool offers(const json_t *system, const char *type)
{
    return json_lists(json_object_get(reset_action(system), "ResetType@Redfish.AllowableValues"),
                      type);
}

/* Not every controller lists its types; it answers 400 to one that it lacks. */
static enum status reset(struct action *action, const json_t *system, struct error *err)
{
    const char *usual = action->word->reset, *other = action->word->other_reset;

    if (other != NULL && offers(system, other) && !offers(system, usual))
        return send_reset(action, system, other, err);
    enum status status = send_reset(action, system, usual, err);
    if (status != STATUS_OK && other != NULL && action->code == 400 &&
        send_reset(action, system, other, NULL) == STATUS_OK)
        return STATUS_OK;
    return status;
}

/*
 * A reset whose answer was lost is sent again only if nothing shows that it arrived. A machine that
 * is on its way to Off is not yet asked to come back.
 */
static bool needs_reset(const struct action *action, const char *state)
{
    const struct word *word = action->word;

    if (action->accepted || (action->sent && strcmp(state, word->during) == 0))
        return false;
    return word->from == NULL || strcmp(state, word->from) == 0;
}

/* STATUS_OK when the machine is in the wanted state. */
static enum status advance(struct action *action, struct error *err)
{
    OWNED_JSON json_t *system = NULL;

    TRY(read_system(action, &system, err));
    const char *state = json_text(system, "PowerState", "");
    if (strcmp(state, action->word->state) == 0)
        return STATUS_OK;
    if (needs_reset(action, state)) {
        TRY(reset(action, system, err));
        action->accepted = true;
    }
    action->transient = true;
    return error_set(err, STATUS_TIMEOUT, "the power state is still %s, not %s", state,
                     action->word->state);
}

/* The caller may end this program before the deadline, so each new problem is printed at once. */
static enum status reach(struct action *action, struct error *err)
{
    for (struct error before = {0};; before = *err) {
        enum status status = advance(action, err);

        if (status == STATUS_OK || !action->transient || deadline_passed(action->deadline_ns))
            return status;
        if (action->code / 100 != 2 && strcmp(before.message, err->message) != 0)
            fprintf(stderr, "ordeal-redfish: %s; trying again\n", err->message);
        sleep_ms(LOOK_MS);
    }
}

enum status redfish_power(const struct redfish *redfish, const char *word, int64_t deadline_ns,
                          struct error *err)
{
    size_t i = 0, count = countof(words);

    while (i < count && strcmp(words[i].word, word) != 0)
        i++;
    if (i == count)
        return error_set(err, STATUS_USAGE, "unknown power action \"%s\": use off, cut or on",
                         word);
    OWNED_ARENA struct arena *arena = arena_new();
    struct action action = {
        .redfish = redfish, .word = &words[i], .deadline_ns = deadline_ns, .arena = arena};
    return reach(&action, err) == STATUS_OK
               ? STATUS_OK
               : error_context(err, "power %s of %s", word, redfish->name);
}
