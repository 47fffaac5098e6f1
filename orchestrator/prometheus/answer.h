/* SPDX-License-Identifier: MIT */
/* What the response to an instant query means for a stop condition. */
#ifndef ORDEAL_ORCHESTRATOR_PROMETHEUS_ANSWER_H
#define ORDEAL_ORCHESTRATOR_PROMETHEUS_ANSWER_H

#include <jansson.h>
#include <stddef.h>

#include "lib/base/error.h"

struct prometheus_answer {
    bool firing;    /* a vector with a series, as for an alerting rule; or a scalar other than 0 */
    char text[400]; /* what fires: ALERTS{alertname="NoPrimary"} = 1 (and 2 more) */
};

/* STATUS_INVALID when the query is at fault; the message has Prometheus's own. */
enum status prometheus_answer_read(long http_status, const char *body, size_t length,
                                   struct prometheus_answer *ret_answer, struct error *err);
/* The member `data` of any complete response, as a new reference. */
enum status prometheus_data_read(long http_status, const char *body, size_t length,
                                 json_t **ret_data, struct error *err);

#endif
