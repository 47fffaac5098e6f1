/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_LIB_RPC_KEYED_HASH_H
#define ORDEAL_LIB_RPC_KEYED_HASH_H

#include "lib/base/arena.h"

/* HMAC-SHA-256 in hexadecimal. Without the key, it does not help to guess the text. */
const char *keyed_hash(struct arena *arena, const char *key, const char *text);
/* The key for all digests of secrets, from the orchestrator's private key; NULL if unreadable. */
const char *keyed_hash_key(struct arena *arena, const char *private_key_file);
/* 16 digits that tell keys apart, and may be stored. */
const char *keyed_hash_key_id(struct arena *arena, const char *key);

#endif
