/* SPDX-License-Identifier: MIT */
/* What every form of a certificate begins with: all that its signer needs to know. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_FIRST_PAGE_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_FIRST_PAGE_H

#include "orchestrator/certificate/failures.h"

struct page_line {
    const char *label; /* at most 11 characters; "" continues the line before */
    const char *text;
};

struct page_lines {
    size_t count;
    const struct page_line *items;
};

struct promise_line {
    const struct certified_promise *promise;
    const char *verdict; /* "kept", "broken" or "not tested" */
};

struct first_page {
    const char *headline; /* "PASS", "PASS with 4 waivers" ... */
    const char *subject;  /* the cluster, the profile and the dates */
    struct {
        size_t count;
        const struct promise_line *items;
    } promises;
    struct {
        size_t count;
        const struct failure_cells *items;
    } failures;
    struct page_lines gaps;     /* what failed, was waived or was not tested */
    struct page_lines warnings; /* the first ones of the certificate */
    struct page_lines figures;
    size_t drive_lines; /* the last of the figures, for which one screen has no room */
};

struct first_page first_page_of(struct arena *arena, const struct certificate *certificate);

#endif
