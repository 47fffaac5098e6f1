/* SPDX-License-Identifier: MIT */
/*
 * The client's side of SCRAM-SHA-256 (RFC 5802, RFC 7677) as PostgreSQL speaks it, made for many
 * connections of one user.
 *
 * Nearly all of its cost is the key derivation, thousands of hashes for the one salt that a user
 * has. So the keys are kept: the first connection derives them, every other one needs two hashes
 * more. Both sides prove that they know them; a server that cannot is not talked to.
 *
 *     scram_begin(&exchange, binding, binding_length, err)     exchange.first goes to the server
 *     scram_continue(&exchange, &keys, password, text, length, err)   exchange.final, too
 *     scram_verify(&exchange, text, length, err)               is it the server that we mean?
 *
 * A password is used as it stands: one beyond ASCII that SASLprep would change is refused by the
 * server.
 */
#ifndef ORDEAL_LIB_SCRAM_H
#define ORDEAL_LIB_SCRAM_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    SCRAM_HASH_SIZE = 32,
    SCRAM_SALT_MAX = 64,
    SCRAM_TEXT_MAX = 512,           /* of one message; PostgreSQL's have some 100 */
    SCRAM_BINDING_MAX = 64,         /* hash of a certificate */
    SCRAM_KEPT = 4,                 /* servers of one cluster share the salt; others have theirs */
    SCRAM_ITERATIONS = 4096,        /* what RFC 7677 asks for, and PostgreSQL takes by itself */
    SCRAM_ITERATIONS_MAX = 1000000, /* a server could keep us busy for ever */
};

struct scram_keys {
    struct scram_entry {
        uint8_t salt[SCRAM_SALT_MAX];
        size_t salt_length; /* 0: free */
        int iterations;
        uint8_t client_key[SCRAM_HASH_SIZE], stored_key[SCRAM_HASH_SIZE];
        uint8_t server_key[SCRAM_HASH_SIZE];
    } entries[SCRAM_KEPT];
    size_t next;
    uint64_t derived; /* how often that was necessary */
};

struct scram {
    char first[SCRAM_TEXT_MAX], final[SCRAM_TEXT_MAX];
    size_t bare; /* where "n=,r=..." begins in `first` */
    uint8_t binding[SCRAM_BINDING_MAX];
    size_t binding_length;
    uint8_t server_signature[SCRAM_HASH_SIZE];
    bool keyed;
};

/* With a binding (the hash of the server's certificate) it is SCRAM-SHA-256-PLUS; NULL: without. */
enum status scram_begin(struct scram *ret_exchange, const uint8_t *binding, size_t binding_length,
                        struct error *err);
/* The server's first message, as it came: not ended by a NUL. */
enum status scram_continue(struct scram *exchange, struct scram_keys *keys, const char *password,
                           const char *text, size_t length, struct error *err);
/* Its final one. */
enum status scram_verify(const struct scram *exchange, const char *text, size_t length,
                         struct error *err);

/*
 * What a server keeps of a password, with a new salt: "SCRAM-SHA-256$4096:SALT$STORED:SERVER", as
 * PostgreSQL and PgBouncer write it. Who has only that cannot log in with it. Each iteration makes
 * a guess dearer, and each login of a client that keeps no keys as well.
 */
enum { SCRAM_SECRET_SIZE = 160 };
enum status scram_secret(const char *password, int iterations, char ret_secret[SCRAM_SECRET_SIZE],
                         struct error *err);
/* Whether `secret` has that form and was made from this password. */
bool scram_secret_matches(const char *secret, const char *password);

/* The answer to a request for MD5, "md5" and 32 digits. */
enum { MD5_ANSWER_SIZE = 36 };
enum status md5_answer(const char *user, const char *password, const uint8_t salt[4],
                       char ret_answer[MD5_ANSWER_SIZE], struct error *err);

#endif
