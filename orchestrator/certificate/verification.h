/* SPDX-License-Identifier: MIT */
/* `ordeal verify`: is a certificate genuine and valid, and is its evidence unchanged? */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_VERIFICATION_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_VERIFICATION_H

#include <time.h>

#include "orchestrator/certificate/documents.h"

/*
 * The arena owns the certificate. Nothing of it is read before its signature has been checked.
 * Unless `withheld` is NULL, logs may be missing, and become the keys of that object.
 */
enum status verification_run(struct arena *arena, const char *directory, const char *ca_file,
                             time_t now, json_t *withheld, struct certificate *ret_certificate,
                             struct error *err);

#endif
