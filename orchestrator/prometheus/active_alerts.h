/* SPDX-License-Identifier: MIT */
/* What Prometheus answers about its alerts and its rules. */
#ifndef ORDEAL_ORCHESTRATOR_PROMETHEUS_ACTIVE_ALERTS_H
#define ORDEAL_ORCHESTRATOR_PROMETHEUS_ACTIVE_ALERTS_H

#include "lib/base/error.h"
#include "lib/schema/schema.h"

enum { ACTIVE_ALERTS_MAX = 500 };

struct active_alert {
    const char *name;
    const json_t *labels; /* the others; they may hold secrets, so show them by labels_text() */
    bool firing;          /* or pending */
    int64_t age_ms;       /* of its last evaluation, by the clock of Prometheus alone */
};

struct active_alerts {
    size_t count;
    const struct active_alert *items;
};

const char *active_alerts_query(struct arena *arena, const char *selector);
enum status active_alerts_read(struct arena *arena, const json_t *data,
                               struct active_alerts *ret_alerts, struct error *err);
/* `data` is that of a request for the rule; "" stands for any. */
bool active_alerts_have_rule(const json_t *data, const char *name);

#endif
