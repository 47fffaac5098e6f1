/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/signature.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "lib/rpc/pem.h"
#include "lib/rpc/pki_proxy.h"
#include "orchestrator/certificate/manifest.h"

static void release_bio(void *bio)
{
    BIO_free(bio);
}

static void release_certificates(void *certificates)
{
    sk_X509_pop_free(certificates, X509_free);
}

static void release_key(void *key)
{
    EVP_PKEY_free(key);
}

static void release_store(void *store)
{
    X509_STORE_free(store);
}

static void release_context(void *context)
{
    X509_STORE_CTX_free(context);
}

static void *adopted(struct arena *arena, void *object, void (*release)(void *object))
{
    if (object != NULL)
        arena_adopt(arena, object, release);
    return object;
}

/* ---- the chain ---- */

static STACK_OF(X509) * certificates_in(struct arena *arena, const char *pem)
{
    BIO *bio = adopted(arena, BIO_new_mem_buf(pem, -1), release_bio);
    STACK_OF(X509) *certificates = adopted(arena, sk_X509_new_null(), release_certificates);
    char no_passphrase[] = "";

    for (X509 *one; (one = PEM_read_bio_X509(bio, NULL, NULL, no_passphrase)) != NULL;)
        if (sk_X509_push(certificates, one) <= 0)
            X509_free(one);
    ERR_clear_error();
    return certificates;
}

static enum status read_ca(struct arena *arena, const char *file, X509_STORE **ret_store,
                           struct error *err)
{
    OWNED_X509 X509 *first = NULL; /* for its error messages */
    enum status status = pem_read_certificate(file, &first, err);

    *ret_store = adopted(arena, X509_STORE_new(), release_store);
    if (status == STATUS_OK && (*ret_store == NULL || X509_STORE_load_file(*ret_store, file) != 1))
        return tls_error(NULL, 0, err, "could not read the CA's certificate");
    return status;
}

static enum status build_chain(struct arena *arena, STACK_OF(X509) * certificates,
                               const char *ca_file, STACK_OF(X509) * *ret_chain, struct error *err)
{
    X509_STORE *store = NULL;
    enum status status = read_ca(arena, ca_file, &store, err);
    X509_STORE_CTX *context = adopted(arena, X509_STORE_CTX_new(), release_context);

    if (status != STATUS_OK)
        return status;
    if (context == NULL ||
        X509_STORE_CTX_init(context, store, sk_X509_value(certificates, 0), certificates) != 1)
        return tls_error(NULL, 0, err, "could not check the signer");
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_ALLOW_PROXY_CERTS | X509_V_FLAG_NO_CHECK_TIME);
    if (X509_verify_cert(context) == 1) {
        *ret_chain = X509_STORE_CTX_get0_chain(context);
        return STATUS_OK;
    }
    ERR_clear_error();
    return error_set(err, STATUS_REFUSED, "the signer does not belong to the CA %s: %s", ca_file,
                     X509_verify_cert_error_string(X509_STORE_CTX_get_error(context)));
}

static const char *subject_field(struct arena *arena, const X509 *certificate, int nid)
{
    char text[256] = "";

    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), nid, text, sizeof text);
    return arena_strdup(arena, text);
}

/* The keys of agents and servers lie on the nodes under test, and must not vouch for them. */
static enum status check_roles(struct arena *arena, STACK_OF(X509) * chain, struct error *err)
{
    X509 *proxy = sk_X509_value(chain, 0), *issuer = sk_X509_value(chain, 1);

    if (sk_X509_num(chain) < 3 || (X509_get_extension_flags(proxy) & EXFLAG_PROXY) == 0 ||
        (X509_get_extension_flags(issuer) & EXFLAG_PROXY) != 0 ||
        EVP_PKEY_get_base_id(X509_get0_pubkey(proxy)) != EVP_PKEY_ED25519)
        return error_set(err, STATUS_REFUSED, "the signer has no Ed25519 proxy certificate");
    if (strcmp(subject_field(arena, issuer, NID_organizationalUnitName), "orchestrator") != 0)
        return error_set(err, STATUS_REFUSED, "the signer %s is not an orchestrator",
                         subject_field(arena, issuer, NID_commonName));
    return STATUS_OK;
}

static time_t end_of(const X509 *certificate)
{
    struct tm end = {0};

    return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1 ? timegm(&end) : 0;
}

static time_t earliest_end(STACK_OF(X509) * chain)
{
    time_t earliest = end_of(sk_X509_value(chain, 0));

    for (int i = 1; i < sk_X509_num(chain); i++)
        if (end_of(sk_X509_value(chain, i)) < earliest)
            earliest = end_of(sk_X509_value(chain, i));
    return earliest;
}

/* As `ordeal pki show` prints it. */
static const char *fingerprint(struct arena *arena, const X509 *certificate)
{
    unsigned char *der = NULL;
    int length = i2d_X509(certificate, &der);
    const char *sha256 = sha256_of_bytes(arena, der, length > 0 ? (size_t) length : 0);

    OPENSSL_free(der);
    return sha256;
}

enum status signer_read(struct arena *arena, const char *pem, const char *ca_file,
                        struct signer *ret_signer, struct error *err)
{
    STACK_OF(X509) *certificates = certificates_in(arena, pem), *chain = NULL;

    if (sk_X509_num(certificates) < 1)
        return error_set(err, STATUS_REFUSED, "the signer's certificate cannot be read");
    TRY(build_chain(arena, certificates, ca_file, &chain, err));
    TRY(check_roles(arena, chain, err));
    *ret_signer = (struct signer){
        .key = X509_get0_pubkey(sk_X509_value(chain, 0)),
        .pem = pem,
        .name = subject_field(arena, sk_X509_value(chain, 1), NID_commonName),
        .ca_sha256 = fingerprint(arena, sk_X509_value(chain, sk_X509_num(chain) - 1)),
        .expires = earliest_end(chain)};
    return STATUS_OK;
}

/* ---- signing ---- */

/* Written from the parsed certificates, since the orchestrator's file may also hold its key. */
static const char *pem_of(struct arena *arena, X509 *proxy, X509 *issuer)
{
    BIO *bio = adopted(arena, BIO_new(BIO_s_mem()), release_bio);
    char *data = NULL;

    if (bio == NULL || PEM_write_bio_X509(bio, proxy) != 1 || PEM_write_bio_X509(bio, issuer) != 1)
        return "";
    long length = BIO_get_mem_data(bio, &data);
    return arena_strndup(arena, data, (size_t) length);
}

enum status signer_create(struct arena *arena, const struct tls_files *files, time_t expires,
                          struct signer *ret_signer, struct error *err)
{
    OWNED_X509 X509 *issuer = NULL;
    OWNED_X509 X509 *proxy = NULL;
    EVP_PKEY *key = NULL;
    enum status status = pki_issue_proxy(files, expires, &issuer, &proxy, &key, err);

    adopted(arena, key, release_key);
    if (status == STATUS_OK)
        status = signer_read(arena, pem_of(arena, proxy, issuer), files->ca, ret_signer, err);
    if (status != STATUS_OK) {
        error_context(err, "could not sign with %s", files->certificate);
        return status;
    }
    ret_signer->key = key;
    return STATUS_OK;
}

enum status signer_sign(const struct signer *signer, const char *text, size_t length,
                        unsigned char ret_signature[SIGNATURE_BYTES], struct error *err)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    size_t size = SIGNATURE_BYTES;
    bool done =
        context != NULL && EVP_DigestSignInit(context, NULL, NULL, NULL, signer->key) == 1 &&
        EVP_DigestSign(context, ret_signature, &size, (const unsigned char *) text, length) == 1;

    EVP_MD_CTX_free(context);
    return done ? STATUS_OK : tls_error(NULL, 0, err, "could not sign the certificate");
}

bool signer_has_signed(const struct signer *signer, const struct buffer *text,
                       const struct buffer *signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool valid =
        context != NULL && EVP_DigestVerifyInit(context, NULL, NULL, NULL, signer->key) == 1 &&
        EVP_DigestVerify(context, (const unsigned char *) buffer_text(signature), signature->length,
                         (const unsigned char *) buffer_text(text), text->length) == 1;

    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return valid;
}
