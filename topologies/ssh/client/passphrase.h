/* SPDX-License-Identifier: MIT */
/* The passphrases that the orchestrator holds; see SSH_PASSPHRASES_VARIABLE. */
#ifndef ORDEAL_TOPOLOGIES_SSH_PASSPHRASE_H
#define ORDEAL_TOPOLOGIES_SSH_PASSPHRASE_H

#include "lib/base/arena.h"

/* NULL if there is none for that key. */
const char *passphrase_find(struct arena *arena, const char *key);
/* Logs that the key had to be decrypted, and whether there was a passphrase. */
void passphrase_log(const char *key, const char *passphrase);
/* Acts as SSH_ASKPASS, and answers only questions for a passphrase. Returns the exit code. */
int passphrase_answer(struct arena *arena, const char *prompt);

#endif
