/* SPDX-License-Identifier: MIT */
#include "topologies/service_promise.h"

#define FIELD(key, kind, member, most, ...)                                                        \
    {.name = key,                                                                                  \
     .type = kind,                                                                                 \
     .offset = offsetof(struct service_promise, member),                                           \
     .minimum = 1,                                                                                 \
     .maximum = most,                                                                              \
     __VA_ARGS__}

const struct yaml_field service_promise_fields[] = {
    /* Chance alone would miss 100%. */
    FIELD("rate", YAML_PERCENT, rate_percent, 99,
          .help = "share of the earlier commit rate, up to 99%; default 90%"),
    /* The workload drops a start that is later than 1 s. */
    FIELD("p99", YAML_DURATION, p99_ms, 1000, .help = "commit latency, up to 1s; default any"),
    FIELD("within", YAML_DURATION, within_ms, 3600000,
          .help = "most poor service in total; default 60s"),
    {.type = YAML_END},
};

void service_promise_read(struct service_promise *promise, struct yaml_errors *errors)
{
    if (promise->stated == NULL)
        return;
    promise->rate_percent = SERVICE_RATE_PERCENT;
    promise->within_ms = SERVICE_WITHIN_MS;
    yaml_read(promise->stated, service_promise_fields, promise, errors);
}
