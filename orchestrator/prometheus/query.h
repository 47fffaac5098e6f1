/* SPDX-License-Identifier: MIT */
/* A Prometheus query as a stop condition: its keys in a scenario, and its form in the journal. */
#ifndef ORDEAL_ORCHESTRATOR_PROMETHEUS_QUERY_H
#define ORDEAL_ORCHESTRATOR_PROMETHEUS_QUERY_H

#include "lib/base/buffer.h"
#include "topologies/prometheus_server.h"

/* Of such a stop condition in a scenario; in the journal it is also the name of its probe. */
#define PROMETHEUS_KEY "prometheus"

struct prometheus_query {
    struct prometheus_server server;
    const char *query;
    const char *rule; /* instead: the name of an alerting rule to look up */
    int64_t interval_ms;
    int64_t for_ms;           /* it stops the run once it has fired for so long */
    int64_t no_answer_for_ms; /* and so does a Prometheus that gives no valid answer */
};

extern const struct yaml_field prometheus_query_fields[];

/* Relative paths count from the directory of `file`. */
struct prometheus_query prometheus_query_read(const struct yaml_node *mapping, const char *file,
                                              struct yaml_errors *errors);
/* As the journal records it; and such a record as a scenario file has it. New references. */
json_t *prometheus_query_json(const struct prometheus_query *query);
/* One phrase, for plans. */
void prometheus_query_text(const struct prometheus_query *query, struct buffer *text);

#endif
