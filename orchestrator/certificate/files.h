/* SPDX-License-Identifier: MIT */
/* The files in the directory of a certificate (docs/certificate.md). */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_FILES_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_FILES_H

#define CERTIFICATE_SCHEMA "ordeal/certificate-1"

#define CERTIFICATE_JSON "certificate.json"
#define CERTIFICATE_SIGNATURE "certificate.sig"
#define CERTIFICATE_HTML "certificate.html"
#define CERTIFICATE_SIGNER "signer.crt"
#define CERTIFICATE_STATE "state.json"
#define CERTIFICATE_RUNS "runs"
#define CERTIFICATE_UNFINISHED "unfinished"

#endif
