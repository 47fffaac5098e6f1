/* SPDX-License-Identifier: MIT */
/*
 * What HAProxy's files, as lib/os/daemon_config.sh prints them, suggest about an endpoint. HAProxy
 * may not have loaded them, and conditions and rules are not evaluated, so this decides nothing.
 */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_HAPROXY_H
#define ORDEAL_ORCHESTRATOR_AUDIT_HAPROXY_H

#include <stdint.h>

#include "lib/data/texts.h"

struct haproxy_checks {
    /*
     * The largest values among the servers behind the port; 0 when none is checked. The first is
     * the interval for a server that is down, as a standby is until its promotion.
     */
    int64_t inter_ms, fastinter_ms, rise;
    const char *backend; /* NULL if none binds the port, or several may be meant */
    struct texts hosts;  /* of its servers */
};

/* `address` may be NULL. */
struct haproxy_checks haproxy_checks_read(struct arena *arena, const struct texts *lines,
                                          const char *address, int64_t port);
/* Each line with its section, as in "listen primary: timeout check 3s". */
struct texts haproxy_with_sections(struct arena *arena, const struct texts *lines);

#endif
