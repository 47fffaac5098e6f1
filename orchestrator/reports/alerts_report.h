/* SPDX-License-Identifier: MIT */
/* What Prometheus saw of each fault, as text and as `alerts` of result.json. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_ALERTS_REPORT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_ALERTS_REPORT_H

#include "orchestrator/reports/text.h"

/* A line for each fault. */
struct texts alert_lines(struct arena *arena, const struct result *result);
void text_alerts(const struct text *text, size_t most);
json_t *alerts_json(const struct result *result);
json_t *time_to_alert_json(const struct alert_response *response); /* which may be NULL */

#endif
