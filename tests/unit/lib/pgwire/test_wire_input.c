/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * What a server sends is input: every message cut at every byte, and wrong in every byte, must
 * leave the client in order. Sanitizers see the rest (make check SAN=address,undefined).
 */
#include <check.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/pgwire/scram.h"
#include "lib/pgwire/wire.h"
#include "lib/pgwire/wire_auth.h"
#include "tests/support/suite.h"

/* A whole session by trust, and then the answer to one query: a row "1" and a NULL. */
static const char session[] = "R\0\0\0\x08\0\0\0\0"
                              "S\0\0\0\x16in_hot_standby\0on\0"
                              "N\0\0\0\x19SNOTICE\0C00000\0Mhey\0\0"
                              "K\0\0\0\x0c\0\0\x04\xd2\0\0\0\x07"
                              "Z\0\0\0\x05I";
static const char answer[] =
    "T\0\0\0\x1c\0\x01one\0\0\0\0\0\0\0\0\0\0\x17\0\x04\xff\xff\xff\xff\0\0"
    "D\0\0\0\x0f\0\x02\0\0\0\x01"
    "1\xff\xff\xff\xff"
    "D\0\0\0\x0f\0\x02\0\0\0\x01"
    "2\xff\xff\xff\xff"
    "C\0\0\0\x0dSELECT 2\0"
    "Z\0\0\0\x05I";
enum { SESSION = sizeof session - 1, ANSWER = sizeof answer - 1 };

/* The whole talk, of which the client is told `length` bytes, and then the end. */
struct talk {
    struct wire_client *client;
    struct wire *wire;
    int server;
};

static struct talk begin(void)
{
    struct wire_login login = {.user = "somebody", .database = "postgres"};
    struct talk talk;
    int ends[2];

    ck_assert_int_eq(wire_client_new(&login, &talk.client, NULL), STATUS_OK);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    talk.wire = wire_adopt(talk.client, ends[0]);
    talk.server = ends[1];
    return talk;
}

static enum wire_state tell(const struct talk *talk, const char *bytes, size_t length)
{
    ck_assert_int_eq(write(talk->server, bytes, length), (ssize_t) length);
    return wire_advance(talk->wire);
}

static void end(struct talk *talk)
{
    wire_free(talk->wire);
    wire_client_free(talk->client);
    close(talk->server);
}

START_TEST(a_session_byte_by_byte)
{
    struct talk talk = begin();

    for (size_t i = 0; i + 1 < SESSION; i++)
        ck_assert_int_eq(tell(&talk, session + i, 1), WIRE_OPENING);
    ck_assert_int_eq(tell(&talk, session + SESSION - 1, 1), WIRE_READY);
    ck_assert(wire_on_standby(talk.wire));
    ck_assert_int_eq(wire_backend(talk.wire), 1234);
    wire_query(talk.wire, "SELECT 1");
    ck_assert_int_eq(wire_advance(talk.wire), WIRE_BUSY);
    for (size_t i = 0; i + 1 < ANSWER; i++)
        ck_assert_int_eq(tell(&talk, answer + i, 1), WIRE_BUSY);
    ck_assert_int_eq(tell(&talk, answer + ANSWER - 1, 1), WIRE_READY);
    ck_assert_int_eq(wire_answer(talk.wire)->rows, 2);
    ck_assert_str_eq(wire_answer(talk.wire)->first, "1");
    end(&talk);
}
END_TEST

START_TEST(a_session_that_breaks_off)
{
    for (size_t length = 0; length < SESSION; length++) {
        struct talk talk = begin();
        if (length > 0)
            ck_assert_int_eq(tell(&talk, session, length), WIRE_OPENING);
        shutdown(talk.server, SHUT_RDWR);
        ck_assert_int_eq(wire_advance(talk.wire), WIRE_FAILED);
        ck_assert_int_ne(wire_failure(talk.wire)->text[0], '\0');
        end(&talk);
    }
}
END_TEST

/* Every byte of the talk becomes each of these; the client may go on, wait or fail. */
START_TEST(a_session_with_a_wrong_byte)
{
    static const unsigned char wrong[] = {0x00, 0x01, 0x7f, 0x80, 0xff, 'E', 'R', 'Z', 'D'};
    char bytes[SESSION + ANSWER];
    int failed = 0;

    for (size_t at = 0; at < sizeof bytes; at++)
        for (size_t i = 0; i < sizeof wrong; i++) {
            struct talk talk = begin();
            memcpy(bytes, session, SESSION);
            memcpy(bytes + SESSION, answer, ANSWER);
            bytes[at] = (char) wrong[i];
            if (tell(&talk, bytes, SESSION) == WIRE_READY) {
                wire_query(talk.wire, "SELECT 1");
                wire_advance(talk.wire);
            }
            enum wire_state state = tell(&talk, bytes + SESSION, ANSWER);
            shutdown(talk.server, SHUT_RDWR);
            if (state != WIRE_FAILED)
                ck_assert_int_eq(wire_advance(talk.wire), WIRE_FAILED);
            failed += state == WIRE_FAILED;
            ck_assert_int_ne(wire_failure(talk.wire)->text[0], '\0');
            end(&talk);
        }
    ck_assert_int_gt(failed, 100);
}
END_TEST

START_TEST(a_fork_that_failed_for_lack_of_memory)
{
    static const char old[] =
        "Ecould not fork new process for connection: Cannot allocate memory\n";
    struct talk talk = begin();

    ck_assert_int_eq(tell(&talk, old, sizeof old), WIRE_FAILED);
    ck_assert_str_eq(wire_failure(talk.wire)->text, "the server could not fork: out of memory");
    end(&talk);
}
END_TEST

START_TEST(a_message_longer_than_any)
{
    struct talk talk = begin();

    ck_assert_int_eq(tell(&talk, "S\x7f\xff\xff\xff", 5), WIRE_FAILED);
    ck_assert_str_eq(wire_failure(talk.wire)->text,
                     "the server sent data that is not a PostgreSQL protocol message");
    end(&talk);
}
END_TEST

START_TEST(an_error_says_its_code_and_no_control_characters)
{
    static const char refused[] =
        "E\0\0\0\x2eSF\0VFATAL\0C53300\0Mtoo \x1b[31mmany\x07 clients\0\0";
    struct talk talk = begin();

    ck_assert_int_eq(tell(&talk, refused, sizeof refused - 1), WIRE_FAILED);
    ck_assert_str_eq(wire_failure(talk.wire)->sqlstate, "53300");
    ck_assert_str_eq(wire_failure(talk.wire)->text, "too  [31mmany  clients");
    ck_assert_int_eq(wire_failure(talk.wire)->phase, WIRE_AUTHENTICATE);
    end(&talk);
}
END_TEST

/* The same code, from another place in the server. */
START_TEST(a_server_that_died_was_not_shut_down)
{
    static const char died[] = "E\0\0\0\x29SF\0VFATAL\0C57P01\0Mgone\0Rsecure_read\0\0";
    static const char ended[] = "E\0\0\0\x2fSF\0VFATAL\0C57P01\0Mgone\0RProcessInterrupts\0\0";
    struct talk talk = begin();

    ck_assert_int_eq(tell(&talk, died, sizeof died - 1), WIRE_FAILED);
    ck_assert(wire_failure(talk.wire)->orphaned);
    end(&talk);
    talk = begin();
    ck_assert_int_eq(tell(&talk, ended, sizeof ended - 1), WIRE_FAILED);
    ck_assert_str_eq(wire_failure(talk.wire)->sqlstate, "57P01");
    ck_assert(!wire_failure(talk.wire)->orphaned);
    end(&talk);
}
END_TEST

/* --- TLS from the first byte ----------------------------------------------------------------- */

static int choose_postgresql(SSL *, const unsigned char **ret_name, unsigned char *ret_length,
                             const unsigned char *offered, unsigned int length, void *)
{
    static const unsigned char name[] = "\x0apostgresql";

    return SSL_select_next_proto((unsigned char **) (uintptr_t) ret_name, ret_length, name,
                                 sizeof name - 1, offered, length) == OPENSSL_NPN_NEGOTIATED
               ? SSL_TLSEXT_ERR_OK
               : SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* As PostgreSQL 17 answers there, or as somebody who only speaks TLS. */
static SSL_CTX *server_context(bool is_postgresql)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();

    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
    X509_set_pubkey(certificate, key);
    ck_assert_int_gt(X509_sign(certificate, key, EVP_sha256()), 0);
    ck_assert_int_eq(SSL_CTX_use_certificate(context, certificate), 1);
    ck_assert_int_eq(SSL_CTX_use_PrivateKey(context, key), 1);
    if (is_postgresql)
        SSL_CTX_set_alpn_select_cb(context, choose_postgresql, NULL);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return context;
}

/* Both ends in turns; what the client says in the end. */
static enum wire_state connect_directly(bool is_postgresql, char text[200])
{
    struct wire_login login = {
        .user = "somebody", .database = "postgres", .encryption = WIRE_TLS_DIRECT};
    SSL_CTX *context = server_context(is_postgresql);
    SSL *server = SSL_new(context);
    struct wire_client *client = NULL;
    enum wire_state state = WIRE_OPENING;
    bool told = false;
    char startup[256];
    int ends[2];

    ck_assert_int_eq(wire_client_new(&login, &client, NULL), STATUS_OK);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    struct wire *wire = wire_adopt(client, ends[0]);
    SSL_set_fd(server, ends[1]);
    for (int turn = 0; turn < 20 && state == WIRE_OPENING; turn++) {
        state = wire_advance(wire);
        if (!told && SSL_accept(server) == 1 && SSL_read(server, startup, sizeof startup) > 0)
            told = SSL_write(server, session, SESSION) == SESSION;
    }
    snprintf(text, 200, "%s", wire_failure(wire)->text);
    wire_free(wire);
    wire_client_free(client);
    SSL_free(server);
    SSL_CTX_free(context);
    close(ends[1]);
    return state;
}

START_TEST(tls_without_asking_first)
{
    char text[200];

    ck_assert_msg(connect_directly(true, text) == WIRE_READY, "%s", text);
    ck_assert_int_eq(connect_directly(false, text), WIRE_FAILED);
    ck_assert_ptr_nonnull(strstr(text, "not PostgreSQL 17"));
}
END_TEST

/* --- authentication -------------------------------------------------------------------------- */

/* RFC 7677, 3. */
static const char first[] = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
static const char challenge[] =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
static const char final[] = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                            "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
static const char verifier[] = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

static struct scram exchange_of_rfc(void)
{
    struct scram exchange = {.bare = 3};

    memcpy(exchange.first, first, sizeof first);
    return exchange;
}

/* Its end is there before the client looks for an answer: TLS failed, and not the connection. */
START_TEST(a_server_that_hangs_up_on_tls)
{
    struct wire_login login = {
        .user = "somebody", .database = "postgres", .encryption = WIRE_TLS_DIRECT};
    struct wire_client *client = NULL;
    int ends[2];

    ck_assert_int_eq(wire_client_new(&login, &client, NULL), STATUS_OK);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    ck_assert_int_eq(shutdown(ends[1], SHUT_WR), 0);
    struct wire *wire = wire_adopt(client, ends[0]);
    ck_assert_int_eq(wire_advance(wire), WIRE_FAILED);
    ck_assert_str_eq(wire_phase_name(wire_failure(wire)->phase), "encrypt");
    wire_free(wire);
    wire_client_free(client);
    close(ends[1]);
}
END_TEST

START_TEST(the_exchange_of_the_rfc)
{
    struct scram_keys keys = {0};

    for (int time = 0; time < 3; time++) {
        struct scram exchange = exchange_of_rfc();
        ck_assert_int_eq(
            scram_continue(&exchange, &keys, "pencil", challenge, strlen(challenge), NULL),
            STATUS_OK);
        ck_assert_str_eq(exchange.final, final);
        ck_assert_int_eq(scram_verify(&exchange, verifier, strlen(verifier), NULL), STATUS_OK);
    }
    ck_assert_uint_eq(keys.derived, 1);
}
END_TEST

START_TEST(a_wrong_challenge_is_refused_or_proves_nothing)
{
    char text[sizeof challenge];

    for (size_t at = 0; at < strlen(challenge); at++) {
        struct scram_keys keys = {0};
        struct scram exchange = exchange_of_rfc();
        memcpy(text, challenge, sizeof text);
        text[at] = text[at] == ',' ? 'x' : ',';
        if (scram_continue(&exchange, &keys, "pencil", text, strlen(text), NULL) == STATUS_OK)
            ck_assert_int_ne(scram_verify(&exchange, verifier, strlen(verifier), NULL), STATUS_OK);
        exchange = exchange_of_rfc();
        ck_assert_msg(scram_continue(&exchange, &keys, "pencil", challenge, at, NULL) !=
                              STATUS_OK ||
                          at >= strlen(challenge) - 3,
                      "%.*s", (int) at, challenge);
    }
}
END_TEST

START_TEST(a_wrong_signature_is_refused)
{
    struct scram_keys keys = {0};
    struct scram exchange = exchange_of_rfc();
    char text[sizeof verifier];

    ck_assert_int_eq(scram_verify(&exchange, verifier, strlen(verifier), NULL), STATUS_PROTOCOL);
    ck_assert_int_eq(scram_continue(&exchange, &keys, "pencil", challenge, strlen(challenge), NULL),
                     STATUS_OK);
    for (size_t at = 0; at < strlen(verifier); at++) {
        memcpy(text, verifier, sizeof text);
        text[at] = text[at] == 'A' ? 'B' : 'A';
        ck_assert_int_eq(scram_verify(&exchange, text, strlen(text), NULL), STATUS_PROTOCOL);
        ck_assert_int_eq(scram_verify(&exchange, verifier, at, NULL), STATUS_PROTOCOL);
    }
}
END_TEST

/* One request of the server's. */
static enum status ask(struct wire_auth *auth, const struct wire_secret *secret, const char *bytes,
                       size_t length, struct error *err)
{
    OWNED_BUFFER struct buffer out = BUFFER(4096);
    struct wire_frame request = {.type = 'R', .data = (const uint8_t *) bytes, .length = length};
    bool done = false;
    enum status status = wire_auth_answer(auth, secret, request, &out, &done, err);

    ck_assert(status == STATUS_OK || !done);
    return status;
}

START_TEST(a_password_is_not_given_away)
{
    struct scram_keys keys = {0};
    struct wire_secret secret = {.user = "user", .password = "pencil", .keys = &keys};
    struct wire_auth auth = {0};
    struct error err;

    ck_assert_int_eq(ask(&auth, &secret, "\0\0\0\x03", 4, &err), STATUS_REFUSED);
    auth.encrypted = true; /* by whom? */
    ck_assert_int_eq(ask(&auth, &secret, "\0\0\0\x03", 4, &err), STATUS_REFUSED);
    ck_assert_ptr_null(strstr(err.message, "pencil"));
    secret.checked = true;
    ck_assert_int_eq(ask(&auth, &secret, "\0\0\0\x03", 4, &err), STATUS_OK);
}
END_TEST

START_TEST(it_binds_itself_to_the_certificate_where_both_can)
{
    static const char mechanisms[] = "\0\0\0\x0aSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0";
    struct scram_keys keys = {0};
    struct wire_secret secret = {.user = "user", .password = "pencil", .keys = &keys};
    struct wire_auth bound = {.encrypted = true, .peer = {.binding_length = 32}};
    struct wire_auth without_hash = {.encrypted = true}, plain = {0};

    ck_assert_int_eq(ask(&bound, &secret, mechanisms, sizeof mechanisms, NULL), STATUS_OK);
    ck_assert_uint_eq(bound.exchange.binding_length, 32);
    ck_assert_int_eq(strncmp(bound.exchange.first, "p=tls-server-end-point,,n=,r=", 29), 0);
    ck_assert_int_eq(ask(&without_hash, &secret, mechanisms, sizeof mechanisms, NULL), STATUS_OK);
    ck_assert_int_eq(strncmp(without_hash.exchange.first, "n,,", 3), 0);
    ck_assert_int_eq(ask(&plain, &secret, mechanisms, sizeof mechanisms, NULL), STATUS_OK);
    ck_assert_int_eq(strncmp(plain.exchange.first, "n,,", 3), 0);
}
END_TEST

START_TEST(a_server_must_prove_itself)
{
    static const char mechanisms[] = "\0\0\0\x0aSCRAM-SHA-256\0";
    struct scram_keys keys = {0};
    struct wire_secret secret = {.user = "user", .password = "pencil", .keys = &keys};
    struct wire_auth auth = {0};

    for (size_t length = 0; length < sizeof mechanisms; length++) {
        struct wire_auth cut = {0};
        ck_assert_int_ne(ask(&cut, &secret, mechanisms, length, NULL), STATUS_OK);
    }
    ck_assert_int_eq(ask(&auth, &secret, mechanisms, sizeof mechanisms, NULL), STATUS_OK);
    ck_assert_int_eq(ask(&auth, &secret, "\0\0\0\0", 4, NULL), STATUS_PROTOCOL);
    ck_assert_int_eq(ask(&auth, &secret, "\0\0\0\x0cv=", 6, NULL), STATUS_PROTOCOL);
}
END_TEST

TEST_MAIN("wire, input", 20, NULL, NULL, a_session_byte_by_byte, a_session_that_breaks_off,
          a_session_with_a_wrong_byte, a_fork_that_failed_for_lack_of_memory,
          a_message_longer_than_any, an_error_says_its_code_and_no_control_characters,
          a_server_that_died_was_not_shut_down, tls_without_asking_first,
          a_server_that_hangs_up_on_tls, the_exchange_of_the_rfc,
          a_wrong_challenge_is_refused_or_proves_nothing, a_wrong_signature_is_refused,
          a_password_is_not_given_away, it_binds_itself_to_the_certificate_where_both_can,
          a_server_must_prove_itself)
