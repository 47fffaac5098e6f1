/* SPDX-License-Identifier: MIT */
#include "lib/pgwire/scram.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NONCE_BYTES = 18, NONCE_SIZE = 25 }; /* as long as libpq's, in base64 */

/* --- base64 ---------------------------------------------------------------------------------- */

#define BASE64_SIZE(bytes) (((bytes) + 2) / 3 * 4 + 1)

static void encode(const uint8_t *data, size_t length, char *text)
{
    EVP_EncodeBlock((unsigned char *) text, data, (int) length);
}

/* Strict: nothing but whole groups of four. */
static bool decode(const char *text, size_t length, uint8_t *data, size_t size, size_t *ret_length)
{
    uint8_t whole[SCRAM_TEXT_MAX];
    size_t padding = 0;

    if (length == 0 || length % 4 != 0 || length > sizeof whole)
        return false;
    while (padding < 2 && text[length - 1 - padding] == '=')
        padding++;
    int decoded = EVP_DecodeBlock(whole, (const unsigned char *) text, (int) length);
    if (decoded < 0 || (size_t) decoded < padding || (size_t) decoded - padding > size)
        return false;
    *ret_length = (size_t) decoded - padding;
    memcpy(data, whole, *ret_length);
    return true;
}

/* --- the first message ----------------------------------------------------------------------- */

enum status scram_begin(struct scram *ret_exchange, const uint8_t *binding, size_t binding_length,
                        struct error *err)
{
    uint8_t random[NONCE_BYTES];
    char nonce[NONCE_SIZE];
    const char *header = binding != NULL ? "p=tls-server-end-point,," : "n,,";

    if (binding_length > SCRAM_BINDING_MAX)
        return error_set(err, STATUS_INTERNAL, "the channel binding hash is too long (%zu bytes)",
                         binding_length);
    if (RAND_bytes(random, sizeof random) != 1)
        return error_set(err, STATUS_FAILED, "could not generate a nonce");
    encode(random, sizeof random, nonce);
    memset(ret_exchange, 0, sizeof *ret_exchange);
    ret_exchange->bare = strlen(header);
    snprintf(ret_exchange->first, sizeof ret_exchange->first, "%sn=,r=%s", header, nonce);
    if (binding != NULL)
        memcpy(ret_exchange->binding, binding, binding_length);
    ret_exchange->binding_length = binding_length;
    return STATUS_OK;
}

/* --- the server's first message -------------------------------------------------------------- */

struct challenge {
    const char *nonce;
    size_t nonce_length;
    uint8_t salt[SCRAM_SALT_MAX];
    size_t salt_length;
    int iterations;
};

/* "X=value" up to the next comma; moves on behind it. */
static bool take(const char **at, const char *end, char name, const char **ret_value,
                 size_t *ret_length)
{
    if (end - *at < 2 || (*at)[0] != name || (*at)[1] != '=')
        return false;
    const char *value = *at + 2;
    const char *comma = memchr(value, ',', (size_t) (end - value));
    *ret_value = value;
    *ret_length = (size_t) ((comma != NULL ? comma : end) - value);
    *at = comma != NULL ? comma + 1 : end;
    return true;
}

static bool read_count(const char *text, size_t length, int *ret_count)
{
    long count = 0;

    if (length == 0 || length > 7)
        return false;
    for (size_t i = 0; i < length; i++) {
        if (text[i] < '0' || text[i] > '9')
            return false;
        count = count * 10 + (text[i] - '0');
    }
    *ret_count = (int) count;
    return count > 0 && count <= SCRAM_ITERATIONS_MAX;
}

/* "r=NONCE,s=SALT,i=ITERATIONS"; the nonce begins with ours and is longer. */
static bool read_challenge(const struct scram *exchange, const char *text, size_t length,
                           struct challenge *ret_challenge)
{
    const char *at = text, *end = text + length, *salt, *count;
    const char *own = strstr(exchange->first + exchange->bare, ",r=") + strlen(",r=");
    size_t salt_length, count_length, own_length = strlen(own);

    return length < SCRAM_TEXT_MAX / 2 && memchr(text, '\0', length) == NULL &&
           take(&at, end, 'r', &ret_challenge->nonce, &ret_challenge->nonce_length) &&
           ret_challenge->nonce_length > own_length &&
           memcmp(ret_challenge->nonce, own, own_length) == 0 &&
           take(&at, end, 's', &salt, &salt_length) &&
           decode(salt, salt_length, ret_challenge->salt, sizeof ret_challenge->salt,
                  &ret_challenge->salt_length) &&
           ret_challenge->salt_length > 0 && take(&at, end, 'i', &count, &count_length) &&
           read_count(count, count_length, &ret_challenge->iterations) && at == end;
}

/* --- keys ------------------------------------------------------------------------------------ */

static bool hmac(const uint8_t key[SCRAM_HASH_SIZE], const char *text, size_t length,
                 uint8_t ret_hash[SCRAM_HASH_SIZE])
{
    return HMAC(EVP_sha256(), key, SCRAM_HASH_SIZE, (const uint8_t *) text, length, ret_hash,
                NULL) != NULL;
}

static bool derive(const char *password, const struct challenge *challenge,
                   struct scram_entry *entry)
{
    uint8_t salted[SCRAM_HASH_SIZE];
    size_t length = strlen(password);

    bool fine =
        length <= INT_MAX &&
        PKCS5_PBKDF2_HMAC(password, (int) length, challenge->salt, (int) challenge->salt_length,
                          challenge->iterations, EVP_sha256(), sizeof salted, salted) == 1 &&
        hmac(salted, "Client Key", strlen("Client Key"), entry->client_key) &&
        hmac(salted, "Server Key", strlen("Server Key"), entry->server_key) &&
        EVP_Digest(entry->client_key, SCRAM_HASH_SIZE, entry->stored_key, NULL, EVP_sha256(),
                   NULL) == 1;
    OPENSSL_cleanse(salted, sizeof salted);
    memcpy(entry->salt, challenge->salt, challenge->salt_length);
    entry->iterations = challenge->iterations;
    entry->salt_length = fine ? challenge->salt_length : 0;
    return fine;
}

static const struct scram_entry *find_keys(struct scram_keys *keys, const char *password,
                                           const struct challenge *challenge)
{
    for (size_t i = 0; i < SCRAM_KEPT; i++) {
        const struct scram_entry *entry = &keys->entries[i];
        if (entry->salt_length == challenge->salt_length &&
            entry->iterations == challenge->iterations &&
            memcmp(entry->salt, challenge->salt, challenge->salt_length) == 0)
            return entry;
    }
    struct scram_entry *entry = &keys->entries[keys->next];
    keys->next = (keys->next + 1) % SCRAM_KEPT;
    keys->derived++;
    return derive(password, challenge, entry) ? entry : NULL;
}

/* The salt is as long as PostgreSQL's. */
enum status scram_secret(const char *password, int iterations, char ret_secret[SCRAM_SECRET_SIZE],
                         struct error *err)
{
    struct challenge challenge = {.salt_length = 16, .iterations = iterations};
    struct scram_entry keys;
    char salt[BASE64_SIZE(16)], stored[BASE64_SIZE(SCRAM_HASH_SIZE)];
    char server[BASE64_SIZE(SCRAM_HASH_SIZE)];

    if (RAND_bytes(challenge.salt, (int) challenge.salt_length) != 1 ||
        !derive(password, &challenge, &keys))
        return error_set(err, STATUS_FAILED, "could not derive the SCRAM keys from the password");
    encode(keys.salt, keys.salt_length, salt);
    encode(keys.stored_key, sizeof keys.stored_key, stored);
    encode(keys.server_key, sizeof keys.server_key, server);
    OPENSSL_cleanse(&keys, sizeof keys);
    snprintf(ret_secret, SCRAM_SECRET_SIZE, "SCRAM-SHA-256$%d:%s$%s:%s", challenge.iterations, salt,
             stored, server);
    return STATUS_OK;
}

bool scram_secret_matches(const char *secret, const char *password)
{
    char count[8], salt[128], stored[64];
    uint8_t key[SCRAM_HASH_SIZE];
    size_t length = 0;
    struct challenge challenge = {0};
    struct scram_entry keys;
    bool matches =
        sscanf(secret, "SCRAM-SHA-256$%7[0-9]:%127[^$]$%63[^:]", count, salt, stored) == 3 &&
        read_count(count, strlen(count), &challenge.iterations) &&
        decode(salt, strlen(salt), challenge.salt, sizeof challenge.salt, &challenge.salt_length) &&
        decode(stored, strlen(stored), key, sizeof key, &length) && length == sizeof key &&
        derive(password, &challenge, &keys) && CRYPTO_memcmp(key, keys.stored_key, length) == 0;

    OPENSSL_cleanse(&keys, sizeof keys);
    return matches;
}

/* --- the final messages ---------------------------------------------------------------------- */

/* "c=" and the header of the first message with the binding behind it, "r=" and the whole nonce. */
static void write_unproven(struct scram *exchange, const struct challenge *challenge)
{
    uint8_t bound[SCRAM_BINDING_MAX + 32];
    char text[4 * sizeof bound / 3 + 8];

    memcpy(bound, exchange->first, exchange->bare);
    memcpy(bound + exchange->bare, exchange->binding, exchange->binding_length);
    encode(bound, exchange->bare + exchange->binding_length, text);
    snprintf(exchange->final, sizeof exchange->final, "c=%s,r=%.*s", text,
             (int) challenge->nonce_length, challenge->nonce);
}

static bool prove(struct scram *exchange, const struct scram_entry *keys, const char *text,
                  size_t length)
{
    char message[3 * SCRAM_TEXT_MAX];
    uint8_t signature[SCRAM_HASH_SIZE];
    char proof[2 * SCRAM_HASH_SIZE];
    size_t end = strlen(exchange->final);

    int said = snprintf(message, sizeof message, "%s,%.*s,%s", exchange->first + exchange->bare,
                        (int) length, text, exchange->final);
    if (said < 0 || (size_t) said >= sizeof message ||
        !hmac(keys->stored_key, message, (size_t) said, signature) ||
        !hmac(keys->server_key, message, (size_t) said, exchange->server_signature))
        return false;
    for (size_t i = 0; i < sizeof signature; i++)
        signature[i] ^= keys->client_key[i];
    encode(signature, sizeof signature, proof);
    int more = snprintf(exchange->final + end, sizeof exchange->final - end, ",p=%s", proof);
    return more > 0 && (size_t) more < sizeof exchange->final - end;
}

enum status scram_continue(struct scram *exchange, struct scram_keys *keys, const char *password,
                           const char *text, size_t length, struct error *err)
{
    struct challenge challenge = {0};

    if (!read_challenge(exchange, text, length, &challenge))
        return error_set(err, STATUS_PROTOCOL, "malformed SCRAM challenge");
    const struct scram_entry *entry = find_keys(keys, password, &challenge);
    if (entry == NULL)
        return error_set(err, STATUS_FAILED, "could not derive the SCRAM keys from the password");
    write_unproven(exchange, &challenge);
    if (!prove(exchange, entry, text, length))
        return error_set(err, STATUS_PROTOCOL, "the SCRAM exchange is too long");
    exchange->keyed = true;
    return STATUS_OK;
}

enum status scram_verify(const struct scram *exchange, const char *text, size_t length,
                         struct error *err)
{
    const char *at = text, *signature;
    uint8_t given[SCRAM_HASH_SIZE];
    size_t signature_length, given_length = 0;

    if (!exchange->keyed || !take(&at, text + length, 'v', &signature, &signature_length) ||
        !decode(signature, signature_length, given, sizeof given, &given_length) ||
        given_length != sizeof given)
        return error_set(err, STATUS_PROTOCOL, "malformed SCRAM signature");
    if (CRYPTO_memcmp(given, exchange->server_signature, sizeof given) != 0)
        return error_set(err, STATUS_PROTOCOL, "the server's SCRAM signature is incorrect");
    return STATUS_OK;
}

/* --- md5 ------------------------------------------------------------------------------------- */

/* Hexadecimal digits of the hash of both. */
static bool md5_text(const void *one, size_t one_length, const void *other, size_t other_length,
                     char ret_text[33])
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    unsigned int length = 0;
    EVP_MD_CTX *context = EVP_MD_CTX_new();

    bool fine = context != NULL && EVP_DigestInit_ex(context, EVP_md5(), NULL) == 1 &&
                EVP_DigestUpdate(context, one, one_length) == 1 &&
                EVP_DigestUpdate(context, other, other_length) == 1 &&
                EVP_DigestFinal_ex(context, hash, &length) == 1 && length == 16;
    EVP_MD_CTX_free(context);
    for (size_t i = 0; fine && i < length; i++)
        snprintf(ret_text + 2 * i, 3, "%02x", hash[i]);
    return fine;
}

enum status md5_answer(const char *user, const char *password, const uint8_t salt[4],
                       char ret_answer[MD5_ANSWER_SIZE], struct error *err)
{
    char inner[33], outer[33];

    if (!md5_text(password, strlen(password), user, strlen(user), inner) ||
        !md5_text(inner, strlen(inner), salt, 4, outer))
        return error_set(err, STATUS_UNSUPPORTED, "this OpenSSL does not support MD5");
    snprintf(ret_answer, MD5_ANSWER_SIZE, "md5%s", outer);
    return STATUS_OK;
}
