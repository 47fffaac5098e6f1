/* SPDX-License-Identifier: MIT */
/* certificate.json (docs/certificate.md): how it is made, signed and shown. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_CERTIFICATE_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_CERTIFICATE_H

#include "orchestrator/certificate/signature.h"
#include "orchestrator/certificate/state.h"
#include "orchestrator/certificate/verdict.h"

/* All of it but `files`; the caller owns it. */
json_t *certificate_json(const struct state *state, const struct profile *profile,
                         const struct entries *entries, const struct signer *signer);
/* Writes the page, adds `files` with the hashes of all that the directory holds then, and signs. */
MUST_CHECK enum status certificate_issue(const char *directory, json_t *certificate,
                                         const struct signer *signer, struct error *err);
/* Removes what certificate_issue() wrote, before the evidence changes. */
MUST_CHECK enum status certificate_withdraw(const char *directory, struct error *err);

/* "2027-03-27T09:30:00Z" */
const char *certificate_time(struct arena *arena, time_t time);

#endif
