/* SPDX-License-Identifier: MIT */
/*
 * The CAs that this host trusts. OpenSSL and libcurl know only the paths of the distribution that
 * built them, and the tarball and `ordeal deploy` take them to others.
 */
#ifndef ORDEAL_LIB_RPC_CA_BUNDLE_H
#define ORDEAL_LIB_RPC_CA_BUNDLE_H

/* $SSL_CERT_FILE, or else the path of the distribution's bundle; NULL if there is none. */
const char *ca_bundle(void);

#endif
