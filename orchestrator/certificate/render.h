/* SPDX-License-Identifier: MIT */
/* A certificate for people. Each form reads nothing but certificate.json. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_H

#include "orchestrator/certificate/documents.h"

/* The first page. */
void certificate_brief(const struct certificate *certificate, struct buffer *out);
/* These also have each scenario and every warning. */
void certificate_text(const struct certificate *certificate, struct buffer *out);
void certificate_markdown(const struct certificate *certificate, struct buffer *out);
void certificate_html(const struct certificate *certificate, struct buffer *out);
/* A label, and a text that is wrapped beside it. */
void certificate_line(struct buffer *out, const char *label, const char *text);

#endif
