/* SPDX-License-Identifier: MIT */
/* The warnings of a certificate, in the order of what they would cost. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_WARNINGS_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_WARNINGS_H

#include "orchestrator/certificate/verdict.h"

/*
 * The members warnings, urgent_warnings and notes of certificate.json; the caller owns them.
 * `saved` has the findings of the examinations.
 */
json_t *warnings_json(struct arena *arena, const struct entries *entries, struct texts saved);

#endif
