/* SPDX-License-Identifier: MIT */
/* "Not tested" on certificate.html, from messages that were written for a terminal. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_GAPS_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_GAPS_H

#include "orchestrator/certificate/documents.h"

void certificate_gaps_html(const struct certificate *certificate, struct buffer *out);
/* Escapes the message, and shows what it has in backquotes as code. */
void certificate_message_html(struct buffer *out, const char *message);

#endif
