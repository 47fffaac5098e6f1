/* SPDX-License-Identifier: MIT */
#include "lib/rpc/keyed_hash.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/file.h"

const char *keyed_hash(struct arena *arena, const char *key, const char *text)
{
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned length = 0;

    if (HMAC(EVP_sha256(), key, (int) strlen(key), (const unsigned char *) text, strlen(text), hash,
             &length) == NULL)
        abort(); /* out of memory, as in an arena */
    return arena_hex(arena, hash, length);
}

const char *keyed_hash_key(struct arena *arena, const char *private_key_file)
{
    enum { KEY_BYTES = 16384 };
    char *text = arena_alloc(arena, KEY_BYTES);

    /* Issued certificates depend on these words. */
    return private_key_file != NULL && file_read_text(private_key_file, text, KEY_BYTES) > 0
               ? keyed_hash(arena, text, "descriptions of members")
               : NULL;
}

const char *keyed_hash_key_id(struct arena *arena, const char *key)
{
    return arena_printf(arena, "%.16s", keyed_hash(arena, "id", key));
}
