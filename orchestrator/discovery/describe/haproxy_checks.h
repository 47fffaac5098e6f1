/* SPDX-License-Identifier: MIT */
/* The health check settings in HAProxy's configuration. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_HAPROXY_CHECKS_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_HAPROXY_CHECKS_H

#include <stdint.h>

#include "orchestrator/discovery/text_list.h"

struct haproxy_checks {

    /* The largest values among the servers behind the port; 0 when none is checked. */
    int64_t inter_ms, fastinter_ms, rise;
};

struct haproxy_checks haproxy_checks_read(struct arena *arena, const struct text_list *lines,
                                          int64_t port);

#endif
