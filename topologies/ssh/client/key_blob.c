/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/client/key_blob.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <libssh2.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdcountof.h>
#include <string.h>

enum { RSA_SHA2_VERSION = 0x010b00 };

struct blob blob_decode(struct arena *arena, const char *text, size_t length)
{
    unsigned char *data = arena_alloc(arena, length + 1);
    EVP_ENCODE_CTX *context = EVP_ENCODE_CTX_new();
    int head = 0, tail = 0;

    if (context == NULL)
        return (struct blob){0};
    EVP_DecodeInit(context);
    bool decoded =
        EVP_DecodeUpdate(context, data, &head, (const unsigned char *) text, (int) length) >= 0 &&
        EVP_DecodeFinal(context, data + head, &tail) >= 0;
    EVP_ENCODE_CTX_free(context);
    return (struct blob){data, decoded ? (size_t) head + (size_t) tail : 0};
}

const char *blob_encode(struct arena *arena, struct blob blob)
{
    unsigned char *text = arena_alloc(arena, (blob.length / 3 + 1) * 4 + 1);

    EVP_EncodeBlock(text, blob.data, (int) blob.length);
    return (const char *) text;
}

bool blob_equal(struct blob a, struct blob b)
{
    return a.length > 0 && a.length == b.length && memcmp(a.data, b.data, a.length) == 0;
}

struct blob blob_take(struct blob *from)
{
    struct blob taken = {.data = (const unsigned char *) ""};
    uint32_t length = 0;

    if (from->length < sizeof length)
        return taken;
    memcpy(&length, from->data, sizeof length);
    if (ntohl(length) > from->length - sizeof length)
        return taken;
    taken = (struct blob){from->data + sizeof length, ntohl(length)};
    *from = (struct blob){taken.data + taken.length, from->length - sizeof length - taken.length};
    return taken;
}

const char *blob_type(struct arena *arena, struct blob blob)
{
    struct blob type = blob_take(&blob);

    for (size_t i = 0; i < type.length; i++)
        if (!isgraph(type.data[i]))
            return "";
    return arena_strndup(arena, (const char *) type.data, type.length);
}

const char *blob_fingerprint(struct arena *arena, struct blob key)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    const char *text =
        blob_encode(arena, (struct blob){SHA256(key.data, key.length, digest), sizeof digest});

    return arena_printf(arena, "%s SHA256:%.*s", blob_type(arena, key), (int) strcspn(text, "="),
                        text);
}

bool key_type_is_supported(const char *type)
{
    static const char *const types[] = {"ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384",
                                        "ecdsa-sha2-nistp521"};

    for (size_t i = 0; i < countof(types); i++)
        if (strcmp(type, types[i]) == 0)
            return true;
    return strcmp(type, "ssh-rsa") == 0 && libssh2_version(RSA_SHA2_VERSION) != NULL;
}
