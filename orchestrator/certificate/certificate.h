/* SPDX-License-Identifier: MIT */
/* certificate.json (docs/certificate.md): how it is made, signed and shown. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_CERTIFICATE_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_CERTIFICATE_H

#include "orchestrator/certificate/signature.h"
#include "orchestrator/certificate/state.h"
#include "orchestrator/certificate/verdict.h"

/* With empty `files`. The arena of the state owns it. */
enum status certificate_create(const struct state *state, const struct profile *profile,
                               const struct entries *entries, const struct signer *signer,
                               struct certificate *ret_certificate, struct error *err);
/* Writes the page, sets `files` to the hashes of all that the directory holds then, and signs. */
enum status certificate_issue(const char *directory, struct certificate *certificate,
                              const struct signer *signer, struct error *err);
/* Removes what certificate_issue() wrote, before the evidence changes. */
enum status certificate_withdraw(const char *directory, struct error *err);

/* "2027-03-27T09:30:00Z" */
const char *certificate_time(struct arena *arena, time_t time);

#endif
