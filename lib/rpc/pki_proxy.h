/* SPDX-License-Identifier: MIT */
/* Proxy certificates (RFC 3820), which the holder of any certificate can issue without the CA. */
#ifndef ORDEAL_LIB_RPC_PKI_PROXY_H
#define ORDEAL_LIB_RPC_PKI_PROXY_H

#include <time.h>

#include "lib/rpc/tls.h"

/* A new Ed25519 key, its certificate, and that of `files` which issued it. The caller frees them.
 */
enum status pki_issue_proxy(const struct tls_files *files, time_t expires, X509 **ret_issuer,
                            X509 **ret_proxy, EVP_PKEY **ret_key, struct error *err);

#endif
