/* SPDX-License-Identifier: MIT */
#include "lib/rpc/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "lib/base/owned.h"

enum status pem_read_certificate(const char *path, X509 **ret_certificate, struct error *err)
{
    OWNED_FILE FILE *file = fopen(path, "re");

    if (file == NULL)
        return error_system(err, "could not open certificate %s", path);
    X509 *certificate = PEM_read_X509(file, NULL, NULL, NULL);
    if (certificate == NULL) {
        ERR_clear_error();
        return error_set(err, STATUS_INVALID, "%s does not contain a certificate", path);
    }
    *ret_certificate = certificate;
    return STATUS_OK;
}

enum status pem_read_key(const char *path, EVP_PKEY **ret_key, struct error *err)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    char no_passphrase[] = "";

    if (file == NULL)
        return error_system(err, "could not open key %s", path);
    EVP_PKEY *key = PEM_read_PrivateKey(file, NULL, NULL, no_passphrase);
    if (key == NULL) {
        ERR_clear_error();
        return error_set(err, STATUS_INVALID,
                         "%s does not contain a private key without a passphrase", path);
    }
    *ret_key = key;
    return STATUS_OK;
}

bool pem_days_left(const X509 *certificate, int64_t *ret_days)
{
    int days = 0, seconds = 0;

    if (certificate == NULL ||
        ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate)) != 1)
        return false;
    *ret_days = seconds <= 0 ? days - 1 : days;
    return true;
}
