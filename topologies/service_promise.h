/* SPDX-License-Identifier: MIT */
/* What a topology or a lab file promises about the service under and after a fault. */
#ifndef ORDEAL_TOPOLOGIES_SERVICE_PROMISE_H
#define ORDEAL_TOPOLOGIES_SERVICE_PROMISE_H

#include "lib/data/yaml.h"

enum { SERVICE_RATE_PERCENT = 90, SERVICE_WITHIN_MS = 60000 }; /* unless others are stated */

struct service_promise {
    const struct yaml_node *stated; /* `promise.service`; NULL: the next three are 0 */
    double rate_percent;
    int64_t p99_ms; /* 0: no promise */
    int64_t within_ms;
    double logins;             /* a second; 0: no promise */
    int64_t recovery_ms;       /* until all members are back; 0: no promise */
    int64_t archive_outage_ms; /* that the WAL volumes outlast; 0: no promise */
};

extern const struct yaml_field service_promise_fields[];

/* Its keys under `promise`, for a table whose FIELD(key, type, member, ...) finds `service`. */
#define SERVICE_PROMISE_FIELDS(FIELD)                                                              \
    FIELD("service", YAML_NODE, service.stated, .fields = service_promise_fields,                  \
          .help = "the level of service that must return after a fault"),                          \
        FIELD("logins", YAML_RATE, service.logins, .minimum = 1, .maximum = 100000,                \
              .help = "logins a second that the endpoint must serve"),                             \
        FIELD("recovery", YAML_DURATION, service.recovery_ms, .minimum = 1000,                     \
              .maximum = 43200000,                                                                 \
              .help = "time in which all members must be back after a fault"),                     \
        FIELD("archive-outage", YAML_DURATION, service.archive_outage_ms, .minimum = 1000,         \
              .maximum = INT64_C(365) * 86400000,                                                  \
              .help = "how long the WAL volumes must last without the archive")

/* After that table has been read. */
void service_promise_read(struct service_promise *promise, struct yaml_errors *errors);

#endif
