/* SPDX-License-Identifier: MIT */
#include "lib/rpc/ca_bundle.h"

#include <stdcountof.h>
#include <stdlib.h>
#include <unistd.h>

const char *ca_bundle(void)
{
    static const char *const paths[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",
    };
    const char *chosen = getenv("SSL_CERT_FILE");

    if (chosen != NULL && chosen[0] != '\0')
        return chosen;
    for (size_t i = 0; i < countof(paths); i++)
        if (access(paths[i], R_OK) == 0)
            return paths[i];
    return NULL;
}
