/* SPDX-License-Identifier: MIT */
#include "lib/rpc/keyed_hash.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *keyed_hash(struct arena *arena, const char *key, const char *text)
{
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned length = 0;

    if (HMAC(EVP_sha256(), key, (int) strlen(key), (const unsigned char *) text, strlen(text), hash,
             &length) == NULL)
        abort(); /* out of memory, as in an arena */
    char *hex = arena_alloc(arena, 2 * (size_t) length + 1);
    for (size_t i = 0; i < length; i++)
        snprintf(hex + 2 * i, sizeof "ff", "%02x", hash[i]);
    return hex;
}
