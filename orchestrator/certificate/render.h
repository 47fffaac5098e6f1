/* SPDX-License-Identifier: MIT */
/* A certificate for people. Both forms read nothing but certificate.json. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_H

#include "orchestrator/certificate/documents.h"

#define NEARLY_IDLE_TEXT "the cluster was nearly idle, and an outage under load can be much longer"

/* The verdict, a table of the scenarios, and what was not tested. */
void certificate_text(const struct certificate *certificate, struct buffer *out);
/* Only the verdict, the longest RTO with its conditions, and what was not tested. */
void certificate_brief(const struct certificate *certificate, struct buffer *out);
void certificate_html(const struct certificate *certificate, struct buffer *out);
/* A label, and a text that is wrapped beside it. */
void certificate_line(struct buffer *out, const char *label, const char *text);

/* "2.013 s", "no outage"; "-" for NULL. */
const char *rto_text(struct arena *arena, const struct certified_rto *rto);
/* "0 commits", "312 commits, 1.020 s"; "-" for NULL. */
const char *rate_back_text(struct arena *arena, const struct service_figures *service);
const char *p99_back_text(struct arena *arena, const struct service_figures *service);
const char *waiting_text(const struct certified_rto *rto);            /* ", only for ..." or "" */
const char *activity_text(const struct certified_scenario *scenario); /* "under load" ... */
const char *loss_text(struct arena *arena, const struct certified_loss *loss);
/* Of a scenario that has a note. */
const char *member_row_text(struct arena *arena, const struct certified_member *member);
const char *note_text(struct arena *arena, const struct certified_scenario *scenario);
/* "inconclusive (REASON)", of a member of `unfinished`. */
const char *attempt_text(struct arena *arena, struct values attempt);

#endif
