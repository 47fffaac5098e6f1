/* SPDX-License-Identifier: MIT */
/* The files in the directory of a certificate, and the structs of documents.def. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_DOCUMENTS_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_DOCUMENTS_H

#include "orchestrator/analysis/samples/conditions.h"
#include "orchestrator/record/events.h"
#include "orchestrator/result/service.h"

#define CERTIFICATE_SCHEMA "ordeal/certificate-1"

#define CERTIFICATE_JSON "certificate.json"
#define CERTIFICATE_SIGNATURE "certificate.sig"
#define CERTIFICATE_HTML "certificate.html"
#define CERTIFICATE_MARKDOWN "certificate.md"
#define CERTIFICATE_SIGNER "signer.crt"
#define CERTIFICATE_STATE "state.json"
#define CERTIFICATE_RUNS "runs"
#define CERTIFICATE_UNFINISHED "unfinished"

#define DOCUMENT(name, ...) OBJECT(name, json_t *source; __VA_ARGS__)
#define SCHEMA_FILE "orchestrator/certificate/documents.def"
#include "lib/schema/schema_structs.def"
#include "orchestrator/audit/wal_times.h"
#undef DOCUMENT

/* The error names the first member that is missing or mistyped. The arena keeps `json`. */
enum status certificate_load(struct arena *arena, json_t *json, struct certificate *ret_certificate,
                             struct error *err);
enum status saved_state_load(struct arena *arena, const json_t *json, struct saved_state *ret_state,
                             struct error *err);
/* The scenario with the longest RTO that it has not imposed itself, or NULL. */
const struct certified_scenario *certificate_longest(const struct certificate *certificate);
/* The one with the longest time until redundancy was back, or NULL. */
const struct certified_scenario *certificate_slowest_rebuild(const struct certificate *certificate);
enum load_level certified_load(const struct certified_scenario *scenario);
int certificate_exit_code(const struct certificate *certificate);

#endif
