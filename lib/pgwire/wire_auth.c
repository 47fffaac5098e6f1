/* SPDX-License-Identifier: MIT */
#include "lib/pgwire/wire_auth.h"

#include <arpa/inet.h>
#include <string.h>

/* Requests of the server's, by their codes. */
enum {
    REQUEST_OK = 0,
    REQUEST_CLEARTEXT = 3,
    REQUEST_MD5 = 5,
    REQUEST_SASL = 10,
    REQUEST_SASL_CONTINUE = 11,
    REQUEST_SASL_FINAL = 12
};

static const char plain[] = "SCRAM-SHA-256", plus[] = "SCRAM-SHA-256-PLUS";

static void put_length(struct buffer *out, size_t length)
{
    uint32_t wire = htonl((uint32_t) length);

    buffer_append(out, &wire, sizeof wire);
}

void wire_put(struct buffer *out, char type, const void *data, size_t length)
{
    buffer_append(out, &type, 1);
    put_length(out, length + sizeof(uint32_t));
    buffer_append(out, data, length);
}

/* A list of names, ended by an empty one. */
static bool read_mechanisms(struct wire_frame *request, bool *ret_plain, bool *ret_plus)
{
    const char *name = "";

    do {
        if (!wire_frame_text(request, &name))
            return false;
        *ret_plain = *ret_plain || strcmp(name, plain) == 0;
        *ret_plus = *ret_plus || strcmp(name, plus) == 0;
    } while (name[0] != '\0');
    return true;
}

/* With a binding wherever both sides can. */
static enum status begin_scram(struct wire_auth *auth, const struct wire_rules *rules,
                               struct wire_frame *request, struct buffer *out, struct error *err)
{
    bool has_plain = false, has_plus = false;

    if (auth->scram != AUTH_NONE || !read_mechanisms(request, &has_plain, &has_plus))
        return error_set(err, STATUS_PROTOCOL, "malformed SASL authentication request");
    bool binds =
        has_plus && auth->encrypted && auth->peer.binding_length > 0 && !rules->never_binds;
    if (!binds && rules->needs_binding)
        return error_set(err, STATUS_REFUSED,
                         "channel_binding=require, but the server offers none");
    if (!binds && !has_plain)
        return error_set(err, STATUS_UNSUPPORTED,
                         "the server requires a SASL mechanism other than SCRAM");
    TRY(scram_begin(&auth->exchange, binds ? auth->peer.binding : NULL,
                    binds ? auth->peer.binding_length : 0, err));
    const char *name = binds ? plus : plain;
    size_t name_size = strlen(name) + 1, length = strlen(auth->exchange.first);
    buffer_append(out, "p", 1);
    put_length(out, sizeof(uint32_t) + name_size + sizeof(uint32_t) + length);
    buffer_append(out, name, name_size);
    put_length(out, length);
    buffer_append(out, auth->exchange.first, length);
    auth->scram = AUTH_BEGUN;
    return STATUS_OK;
}

static enum status continue_scram(struct wire_auth *auth, const struct wire_secret *secret,
                                  const struct wire_frame *request, struct buffer *out,
                                  struct error *err)
{
    if (auth->scram != AUTH_BEGUN)
        return error_set(err, STATUS_PROTOCOL, "unexpected SCRAM challenge");
    TRY(scram_continue(&auth->exchange, secret->keys, secret->password,
                       (const char *) request->data, request->length, err));
    wire_put(out, 'p', auth->exchange.final, strlen(auth->exchange.final));
    auth->scram = AUTH_PROVEN;
    return STATUS_OK;
}

static enum status end_scram(struct wire_auth *auth, const struct wire_frame *request,
                             struct error *err)
{
    if (auth->scram != AUTH_PROVEN)
        return error_set(err, STATUS_PROTOCOL, "unexpected SCRAM signature");
    TRY(scram_verify(&auth->exchange, (const char *) request->data, request->length, err));
    auth->scram = AUTH_VERIFIED;
    return STATUS_OK;
}

static enum status answer_md5(const struct wire_secret *secret, struct wire_frame *request,
                              struct buffer *out, struct error *err)
{
    char answer[MD5_ANSWER_SIZE];
    const uint8_t *salt = NULL;

    if (!wire_frame_bytes(request, 4, &salt))
        return error_set(err, STATUS_PROTOCOL, "the MD5 authentication request has no salt");
    TRY(md5_answer(secret->user, secret->password, salt, answer, err));
    wire_put(out, 'p', answer, sizeof answer);
    return STATUS_OK;
}

static enum status answer_cleartext(const struct wire_auth *auth, const struct wire_secret *secret,
                                    struct buffer *out, struct error *err)
{
    if (!secret->trusted && (!auth->encrypted || !secret->checked))
        return error_set(
            err, STATUS_REFUSED,
            "the server requests a cleartext password, but its identity has not been verified");
    wire_put(out, 'p', secret->password, strlen(secret->password) + 1);
    return STATUS_OK;
}

/* A server that was to prove itself must not leave that out. */
static enum status accept_end(const struct wire_auth *auth, bool *ret_done, struct error *err)
{
    if (auth->scram != AUTH_NONE && auth->scram != AUTH_VERIFIED)
        return error_set(err, STATUS_PROTOCOL, "the server did not complete the SCRAM exchange");
    *ret_done = true;
    return STATUS_OK;
}

/* The method that a request begins, as require_auth names it; or NULL. */
static const char *method_of(const struct wire_auth *auth, int32_t code)
{
    switch (code) {
    case REQUEST_OK:
        return auth->challenged ? NULL : "none";
    case REQUEST_CLEARTEXT:
        return "password";
    case REQUEST_MD5:
        return "md5";
    case REQUEST_SASL:
        return "scram-sha-256";
    default:
        return NULL;
    }
}

/* In require_auth, either all methods are negated or none, and no name contains another. */
static enum status check_rules(const struct wire_auth *auth, const struct wire_rules *rules,
                               int32_t code, struct error *err)
{
    const char *method = method_of(auth, code), *list = rules->require_auth;

    if (code == REQUEST_OK && rules->needs_certificate && !auth->sent_certificate)
        return error_set(err, STATUS_REFUSED,
                         "sslcertmode=require, but the login used no client certificate");
    if (method == NULL)
        return STATUS_OK;
    if (list[0] != '\0' && (strstr(list, method) != NULL) == (list[0] == '!'))
        return error_set(err, STATUS_REFUSED, "require_auth=%s, but the server's method is %s",
                         list, method);
    if (rules->needs_binding && code != REQUEST_SASL)
        return error_set(err, STATUS_REFUSED,
                         "channel_binding=require, but the server's method is %s", method);
    return STATUS_OK;
}

enum status wire_auth_answer(struct wire_auth *auth, const struct wire_secret *secret,
                             struct wire_frame request, struct buffer *out, bool *ret_done,
                             struct error *err)
{
    int32_t code = -1;

    if (!wire_frame_int32(&request, &code))
        return error_set(err, STATUS_PROTOCOL, "the authentication request has no type code");
    TRY(check_rules(auth, &secret->rules, code, err));
    auth->challenged |= code != REQUEST_OK;
    if (code != REQUEST_OK && secret->password == NULL)
        return error_set(err, STATUS_INVALID,
                         "the server requests a password, but none is configured");
    switch (code) {
    case REQUEST_OK:
        return accept_end(auth, ret_done, err);
    case REQUEST_CLEARTEXT:
        return answer_cleartext(auth, secret, out, err);
    case REQUEST_MD5:
        return answer_md5(secret, &request, out, err);
    case REQUEST_SASL:
        return begin_scram(auth, &secret->rules, &request, out, err);
    case REQUEST_SASL_CONTINUE:
        return continue_scram(auth, secret, &request, out, err);
    case REQUEST_SASL_FINAL:
        return end_scram(auth, &request, err);
    default:
        return error_set(err, STATUS_UNSUPPORTED,
                         "the server requests unsupported authentication method %d", (int) code);
    }
}
