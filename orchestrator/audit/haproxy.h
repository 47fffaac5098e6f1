/* SPDX-License-Identifier: MIT */
/* The servers behind a port in HAProxy's configuration, as lib/os/daemon_config.sh prints it. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_HAPROXY_H
#define ORDEAL_ORCHESTRATOR_AUDIT_HAPROXY_H

#include <stdint.h>

#include "lib/data/texts.h"

struct haproxy_checks {

    /* The largest values among the servers behind the port; 0 when none is checked. */
    int64_t inter_ms, fastinter_ms, rise;
    struct texts hosts, disabled; /* of the servers that get connections, and of the others */
};

struct haproxy_checks haproxy_checks_read(struct arena *arena, const struct texts *lines,
                                          int64_t port);
/* Each line with its section, as in "listen primary: timeout check 3s". */
struct texts haproxy_with_sections(struct arena *arena, const struct texts *lines);

#endif
