/* SPDX-License-Identifier: MIT */
/* `ordeal certify`: runs what is left of a profile, and issues the certificate. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_CERTIFICATION_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_CERTIFICATION_H

#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/waivers.h"
#include "orchestrator/profile/sequence.h"

struct certification_options {
    const struct topology *topology;
    const struct profile *profile;
    const char *directory;
    const char *session; /* a run ID, for examining the cluster */
    struct waivers waivers;
    int64_t days; /* of validity, from the first start */
    bool production, risk_all_data;
    bool retry; /* scenarios that have neither passed nor failed run again */
    struct sequence_options runs;
    /* STATUS_REFUSED if an orchestrator is still connected; gets `runs.argument`. */
    enum status (*require_idle)(void *argument, const char *run, struct error *err);
    /* Follows the preview if a scenario will run; an error ends the certification. Likewise. */
    enum status (*confirm)(void *argument, struct error *err);
};

/*
 * The arena owns the certificate. An error means that none was issued, and that the same call
 * resumes. `ret_exit_code` is set then, too. Leaves SIGINT, SIGTERM and SIGHUP blocked.
 */
enum status certification_run(struct arena *arena, const struct certification_options *options,
                              struct certificate *ret_certificate, int *ret_exit_code,
                              struct error *err);

#endif
