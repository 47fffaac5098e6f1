/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_LIB_RPC_KEYED_HASH_H
#define ORDEAL_LIB_RPC_KEYED_HASH_H

#include "lib/base/arena.h"

/* HMAC-SHA-256 in hexadecimal. Without the key, it does not help to guess the text. */
const char *keyed_hash(struct arena *arena, const char *key, const char *text);

#endif
