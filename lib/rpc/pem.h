/* SPDX-License-Identifier: MIT */
/* Reads certificates and private keys from PEM files. */
#ifndef ORDEAL_LIB_RPC_PEM_H
#define ORDEAL_LIB_RPC_PEM_H

#include <openssl/x509.h>
#include <stdint.h>

#include "lib/base/error.h"

static inline void owned_x509(X509 **certificate)
{
    X509_free(*certificate);
}

static inline void owned_pkey(EVP_PKEY **key)
{
    EVP_PKEY_free(*key);
}

#define OWNED_X509 __attribute__((cleanup(owned_x509)))
#define OWNED_PKEY __attribute__((cleanup(owned_pkey)))

enum status pem_read_certificate(const char *path, X509 **ret_certificate, struct error *err);
/* Whole days until it expires, rounded down: negative once it has. False: no valid date. */
bool pem_days_left(const X509 *certificate, int64_t *ret_days);
/* Never prompts: a key with a passphrase is an error. */
enum status pem_read_key(const char *path, EVP_PKEY **ret_key, struct error *err);

#endif
