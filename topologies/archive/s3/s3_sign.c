/* SPDX-License-Identifier: MIT */
#include "topologies/archive/s3/s3_sign.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>

#define ALGORITHM "AWS4-HMAC-SHA256"
#define SHA256_OF_NOTHING "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

enum { DIGEST = SHA256_DIGEST_LENGTH, HEADERS_MAX = 4 };

struct signing {
    struct arena *arena;
    char time[sizeof "20130524T000000Z"];
    const char *names;     /* of the signed headers: "a;b" */
    const char *canonical; /* the same with their values: "a:1\nb:2\n" */
    const char **lines;
    size_t count;
};

/* Headers must be added in the order of their names. */
static void add_header(struct signing *signing, const char *name, const char *value)
{
    struct arena *arena = signing->arena;

    signing->names =
        arena_printf(arena, "%s%s%s", signing->names, signing->count > 0 ? ";" : "", name);
    signing->canonical = arena_printf(arena, "%s%s:%s\n", signing->canonical, name, value);
    signing->lines[signing->count++] = arena_printf(arena, "%s: %s", name, value);
}

/* Clients leave the default port out of the Host header, and proxies remove it. */
static const char *host_header(struct arena *arena, const char *host, size_t length, bool tls)
{
    const char *usual = tls ? ":443" : ":80";
    size_t port = strlen(usual);
    bool has_usual = length > port && memcmp(host + length - port, usual, port) == 0;

    return arena_strndup(arena, host, has_usual ? length - port : length);
}

static const char *canonical_request(struct signing *signing, const struct s3_message *message,
                                     bool tls)
{
    const char *host = message->url + strlen(tls ? "https://" : "http://");
    const char *path = host + strcspn(host, "/");
    const char *query = path + strcspn(path, "?");
    const char *payload = message->has_body ? "UNSIGNED-PAYLOAD" : SHA256_OF_NOTHING;

    add_header(signing, "host", host_header(signing->arena, host, (size_t) (path - host), tls));
    add_header(signing, "x-amz-content-sha256", payload);
    if (message->copy_source != NULL)
        add_header(signing, "x-amz-copy-source", message->copy_source);
    add_header(signing, "x-amz-date", signing->time);
    return arena_printf(signing->arena, "%s\n%.*s\n%s\n%s\n%s\n%s", message->method,
                        (int) (query - path), path, query + (*query == '?'), signing->canonical,
                        signing->names, payload);
}

/* The HMAC of each text is the key for the next. */
static const char *chain_hmac(struct arena *arena, const struct s3_place *place,
                              const char *const *texts)
{
    unsigned char key[sizeof "AWS4" + sizeof place->secret], next[DIGEST] = {0};
    int length = snprintf((char *) key, sizeof key, "AWS4%s", place->secret);

    for (; *texts != NULL; texts++, length = DIGEST) {
        if (HMAC(EVP_sha256(), key, length, (const unsigned char *) *texts, strlen(*texts), next,
                 NULL) == NULL)
            break;
        memcpy(key, next, DIGEST);
    }
    const char *signature = *texts == NULL ? arena_hex(arena, next, DIGEST) : NULL;
    explicit_bzero(key, sizeof key);
    explicit_bzero(next, sizeof next);
    return signature;
}

static const char *authorization(const struct signing *signing, const struct s3_place *place,
                                 const char *request)
{
    struct arena *arena = signing->arena;
    const char *day = arena_strndup(arena, signing->time, strcspn(signing->time, "T"));
    const char *scope = arena_printf(arena, "%s/%s/s3/aws4_request", day, place->region);
    unsigned char digest[DIGEST];

    if (SHA256((const unsigned char *) request, strlen(request), digest) == NULL)
        return NULL;
    const char *text = arena_printf(arena, ALGORITHM "\n%s\n%s\n%s", signing->time, scope,
                                    arena_hex(arena, digest, DIGEST));
    const char *signature = chain_hmac(
        arena, place, (const char *[]){day, place->region, "s3", "aws4_request", text, NULL});
    if (signature == NULL)
        return NULL;
    return arena_printf(
        arena, "Authorization: " ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
        place->key, scope, signing->names, signature);
}

const char *const *s3_sign(struct arena *arena, const struct s3_place *place,
                           const struct s3_message *message)
{
    struct signing signing = {.arena = arena,
                              .names = "",
                              .canonical = "",
                              .lines = arena_array(arena, HEADERS_MAX + 2, sizeof(char *))};
    struct tm parts;

    if (gmtime_r(&message->time, &parts) == NULL ||
        strftime(signing.time, sizeof signing.time, "%Y%m%dT%H%M%SZ", &parts) == 0)
        return NULL;
    const char *request = canonical_request(&signing, message, place->tls);
    signing.lines[signing.count] = authorization(&signing, place, request);
    return signing.lines[signing.count] != NULL ? signing.lines : NULL;
}
