/* SPDX-License-Identifier: MIT */
/* The figures of a certificate in words, the same in each of its forms. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_FIGURE_TEXT_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_FIGURE_TEXT_H

#include "orchestrator/certificate/documents.h"

/* "28.3 s": without the digits that are finer than the resolution. */
const char *seconds_text(struct arena *arena, double ms, double resolution_ms);
/* The resolution itself, rounded up to the same digits. */
const char *resolution_text(struct arena *arena, double resolution_ms);
/* These four give "-" for NULL. */
const char *rto_text(struct arena *arena, const struct certified_rto *rto);
const char *rate_back_text(struct arena *arena, const struct service_figures *service);
const char *p99_back_text(struct arena *arena, const struct service_figures *service);
const char *loss_text(struct arena *arena, const struct certified_loss *loss);
/* What rto_text() does not say, in sentences; or NULL. */
const char *rto_remark(struct arena *arena, const struct certified_rto *rto);
/* Of a scenario, in the word that the reports of its run have. */
const char *verdict_text(enum test_verdict verdict);
const char *waiting_text(const struct certified_rto *rto);            /* ", only for ..." or "" */
const char *activity_text(const struct certified_scenario *scenario); /* "under load" ... */
const char *member_row_text(struct arena *arena, const struct certified_member *member);
/* Of a scenario that has a note. */
const char *note_text(struct arena *arena, const struct certified_scenario *scenario);
/* "inconclusive (REASON)", of a member of `unfinished`. */
const char *attempt_text(struct arena *arena, struct values attempt);

#endif
