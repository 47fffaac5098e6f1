/* SPDX-License-Identifier: MIT */
#include "lib/pgwire/wire_tls.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"

/* A cluster has a handful of servers; a longer list only means that some are checked again. */
enum { KNOWN = 8 };
static constexpr int64_t KNOWN_NS = 60 * NS_PER_SECOND;

/* PostgreSQL's own default comes first: another one would cost both sides a second round. */
static const char groups[] = "P-256:X25519:P-384:P-521";
/* OpenSSL rejects the whole list if it lacks one of them, as it may lack X25519 in FIPS mode. */
static const char fips_groups[] = "P-256:P-384:P-521";
/* Asked for by PostgreSQL 17 and later, and passed over by others (length, name). */
static const unsigned char protocols[] = "\x0apostgresql";

struct certificate {
    uint8_t *leaf; /* as it came; NULL: free */
    int length;
    int64_t checked_ns;
    struct wire_peer peer;
};

struct wire_tls {
    SSL_CTX *context;
    bool checks, pinned; /* pinned: only the known certificates are accepted */
    char server_name[TLSEXT_MAXLEN_host_name + 1];
    size_t next;
    struct certificate known[KNOWN];
};

/* --- certificates ---------------------------------------------------------------------------- */

/* RFC 5929, 4.1: the hash of its own signature, but never MD5 or SHA-1. */
static void bind_to(const X509 *leaf, struct wire_peer *peer)
{
    int digest = NID_undef;
    unsigned int length = 0;

    peer->binding_length = 0;
    if (X509_get_signature_info((X509 *) (uintptr_t) leaf, &digest, NULL, NULL, NULL) != 1 ||
        digest == NID_undef)
        return;
    const EVP_MD *hash =
        digest == NID_md5 || digest == NID_sha1 ? EVP_sha256() : EVP_get_digestbynid(digest);
    if (hash != NULL && EVP_MD_get_size(hash) <= WIRE_BINDING_MAX &&
        X509_digest(leaf, hash, peer->binding, &length) == 1)
        peer->binding_length = length;
}

static const struct certificate *find(const struct wire_tls *tls, const uint8_t *leaf, int length)
{
    int64_t now_ns = clock_boot_ns();

    for (size_t i = 0; i < KNOWN; i++) {
        const struct certificate *known = &tls->known[i];
        if (known->leaf != NULL && known->length == length &&
            (tls->pinned || now_ns - known->checked_ns < KNOWN_NS) &&
            memcmp(known->leaf, leaf, (size_t) length) == 0)
            return known;
    }
    return NULL;
}

/* Takes `leaf`. */
static const struct certificate *remember(struct wire_tls *tls, const X509 *certificate,
                                          uint8_t *leaf, int length)
{
    struct certificate *known = &tls->known[tls->next];

    tls->next = (tls->next + 1) % KNOWN;
    OPENSSL_free(known->leaf);
    *known = (struct certificate){.leaf = leaf, .length = length, .checked_ns = clock_boot_ns()};
    bind_to(certificate, &known->peer);
    return known;
}

/* Instead of OpenSSL's own, which builds the chain each time and also when nobody asks for it. */
static int verify(X509_STORE_CTX *store, void *argument)
{
    struct wire_tls *tls = argument;
    X509 *certificate = X509_STORE_CTX_get0_cert(store);
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct wire_peer *peer = SSL_get_app_data(ssl);
    uint8_t *leaf = NULL;
    int length = i2d_X509(certificate, &leaf);

    if (length <= 0)
        return 0;
    const struct certificate *known = find(tls, leaf, length);
    if (known != NULL)
        OPENSSL_free(leaf);
    else if (tls->pinned || (tls->checks && X509_verify_cert(store) != 1)) {
        if (tls->pinned)
            X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_UNTRUSTED);
        OPENSSL_free(leaf);
        return 0;
    } else
        known = remember(tls, certificate, leaf, length);
    *peer = known->peer;
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

/* --- the context ----------------------------------------------------------------------------- */

static enum status configure(struct wire_tls *tls, const char *ssl_root, struct error *err)
{
    SSL_CTX *context = tls->context;

    if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
        (SSL_CTX_set1_groups_list(context, groups) != 1 &&
         SSL_CTX_set1_groups_list(context, fips_groups) != 1) ||
        SSL_CTX_set_alpn_protos(context, protocols, sizeof protocols - 1) != 0)
        return error_set(err, STATUS_INTERNAL, "OpenSSL rejected the TLS client settings");
    /* small buffers and few system calls, since there are thousands of connections */
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_cert_verify_callback(context, verify, tls);
    SSL_CTX_set_verify(context, tls->checks ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
    if (tls->checks && SSL_CTX_load_verify_locations(context, ssl_root, NULL) != 1)
        return error_set(err, STATUS_INVALID, "%s does not contain a CA certificate", ssl_root);
    return STATUS_OK;
}

enum status wire_tls_new(const char *ssl_root, struct wire_tls **ret_tls, struct error *err)
{
    struct wire_tls *tls = calloc(1, sizeof *tls);

    if (tls == NULL || (tls->context = SSL_CTX_new(TLS_client_method())) == NULL)
        abort();
    tls->checks = ssl_root != NULL;
    enum status status = configure(tls, ssl_root, err);
    ERR_clear_error();
    if (status != STATUS_OK) {
        wire_tls_free(tls);
        return status;
    }
    *ret_tls = tls;
    return STATUS_OK;
}

/* OpenSSL completes the client's chain from the CA file. */
static bool copy_identity(SSL_CTX *context, SSL *model)
{
    X509 *own = SSL_get_certificate(model);
    STACK_OF(X509) *chain = NULL;

    SSL_CTX_set1_cert_store(context, SSL_CTX_get_cert_store(SSL_get_SSL_CTX(model)));
    return own == NULL ||
           (SSL_get0_chain_certs(model, &chain) == 1 &&
            SSL_CTX_use_cert_and_key(context, own, SSL_get_privatekey(model), chain, 1) == 1);
}

enum status wire_tls_imitate(struct wire_tls *tls, SSL *model, struct error *err)
{
    const STACK_OF(X509) *chain = model != NULL ? SSL_get_peer_cert_chain(model) : NULL;
    X509 *certificate = sk_X509_value(chain, 0);
    uint8_t *leaf = NULL;

    if (certificate == NULL || !copy_identity(tls->context, model) ||
        SSL_CTX_set_min_proto_version(tls->context, SSL_version(model)) != 1 ||
        SSL_CTX_set_max_proto_version(tls->context, SSL_version(model)) != 1)
        return error_set(err, STATUS_UNSUPPORTED, "could not copy the TLS settings of libpq");
    const char *name = SSL_get_servername(model, TLSEXT_NAMETYPE_host_name);
    snprintf(tls->server_name, sizeof tls->server_name, "%s", name != NULL ? name : "");
    tls->pinned = true;
    SSL_CTX_set_verify(tls->context, SSL_VERIFY_PEER, NULL);
    int length = i2d_X509(certificate, &leaf);
    if (length > 0 && find(tls, leaf, length) == NULL)
        remember(tls, certificate, leaf, length);
    else
        OPENSSL_free(leaf);
    return STATUS_OK;
}

void wire_tls_free(struct wire_tls *tls)
{
    if (tls == NULL)
        return;
    for (size_t i = 0; i < KNOWN; i++)
        OPENSSL_free(tls->known[i].leaf);
    SSL_CTX_free(tls->context);
    free(tls);
}

SSL *wire_tls_start(struct wire_tls *tls, int fd, struct wire_peer *peer)
{
    SSL *ssl = SSL_new(tls->context);

    if (ssl == NULL || SSL_set_fd(ssl, fd) != 1 ||
        (tls->server_name[0] != '\0' && SSL_set_tlsext_host_name(ssl, tls->server_name) != 1)) {
        SSL_free(ssl);
        return NULL;
    }
    SSL_set_app_data(ssl, peer);
    return ssl;
}

void wire_tls_reason(const SSL *ssl, char *text, size_t size)
{
    long verified = SSL_get_verify_result(ssl);
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    if (verified != X509_V_OK)
        snprintf(text, size, "could not verify the server's certificate: %s",
                 X509_verify_cert_error_string(verified));
    else
        snprintf(text, size, "%s", reason != NULL ? reason : "TLS failed");
    ERR_clear_error();
}
