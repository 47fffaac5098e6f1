/* SPDX-License-Identifier: MIT */
/* Keeps the keys of a PKI directory out of git. */
#ifndef ORDEAL_LIB_RPC_PKI_IGNORE_H
#define ORDEAL_LIB_RPC_PKI_IGNORE_H

#include "lib/base/error.h"

/* Adds a rule to the directory's .gitignore, unless it is there. Writing a key does this first. */
enum status pki_ignore_keys(const char *folder, struct error *err);

#endif
