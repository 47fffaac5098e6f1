/* SPDX-License-Identifier: MIT */
/*
 * Ed25519 signatures that chain to the deployment's CA. Each has a key of its own, which exists
 * only in memory. The orchestrator's key vouches for it with a proxy certificate (RFC 3820), so the
 * CA's key is not needed (orchestrator/README.md).
 */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_SIGNATURE_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_SIGNATURE_H

#include <time.h>

#include "lib/base/arena.h"
#include "lib/rpc/tls.h"

enum { SIGNATURE_BYTES = 64 };

struct signer {
    EVP_PKEY *key;
    const char *pem;  /* the proxy certificate, then the orchestrator's */
    const char *name; /* the orchestrator's CN */
    const char *ca_sha256;
    time_t expires; /* the earliest end of validity in the chain */
};

/* `files` are the orchestrator's. Fails unless its signatures verify. The arena owns the signer. */
enum status signer_create(struct arena *arena, const struct tls_files *files, time_t expires,
                          struct signer *ret_signer, struct error *err);
enum status signer_sign(const struct signer *signer, const char *text, size_t length,
                        unsigned char ret_signature[SIGNATURE_BYTES], struct error *err);

/*
 * Reads a signer's `pem`; its key is then the public one. STATUS_REFUSED unless an orchestrator of
 * that CA has vouched for it. Whether it has expired is left to the caller.
 */
enum status signer_read(struct arena *arena, const char *pem, const char *ca_file,
                        struct signer *ret_signer, struct error *err);
bool signer_has_signed(const struct signer *signer, const struct buffer *text,
                       const struct buffer *signature);

#endif
