/* SPDX-License-Identifier: MIT */
/*
 * The passphrases of keys, in a file in memory that ordeal-ssh reads. They last as long as the
 * process, so that a command that connects many times asks once.
 */
#ifndef ORDEAL_TOPOLOGIES_SSH_PASSPHRASES_H
#define ORDEAL_TOPOLOGIES_SSH_PASSPHRASES_H

#include <stddef.h>

#include "lib/base/error.h"

/* Creates the file at the first call, with the passphrase from the environment. */
enum status passphrases_open(const char **ret_path, struct error *err);
/* How many have been typed. */
size_t passphrases_count(void);
/*
 * Asks on the terminal, unless it has asked about this key or the environment had a passphrase.
 * Returns the count just after this key's was typed, or 0 if none was.
 */
size_t passphrases_ask(const char *key);

#endif
