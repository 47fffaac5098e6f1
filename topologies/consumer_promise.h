/* SPDX-License-Identifier: MIT */
/* What a topology or a lab file promises to consumers of the change stream, and to readers. */
#ifndef ORDEAL_TOPOLOGIES_CONSUMER_PROMISE_H
#define ORDEAL_TOPOLOGIES_CONSUMER_PROMISE_H

#include <stdint.h>
#include <string.h>

struct consumer_promise {
    const char *slots; /* none, native or the HA manager's name; NULL: not stated */
    bool phantoms;     /* are allowed */
    bool has_staleness;
    int64_t staleness_ms;
    int64_t stream_delay_ms; /* 0: no promise */
};

/* Its keys under `promise`, for a table whose FIELD(key, type, member, ...) finds `consumers`. */
#define CONSUMER_PROMISE_FIELDS(FIELD)                                                             \
    FIELD("slots", YAML_CHOICE, consumers.slots, .choices = "none|native|patroni",                 \
          .help = "how a logical slot survives a failover; change-stream needs this"),             \
        FIELD("allow-phantoms", YAML_BOOLEAN, consumers.phantoms,                                  \
              .help = "yes lets a consumer get a transaction that a failover loses"),              \
        FIELD("stream-delay", YAML_DURATION, consumers.stream_delay_ms, .minimum = 1,              \
              .maximum = 86400000, .help = "longest time from a commit to its delivery"),          \
        FIELD("staleness", YAML_DURATION, consumers.staleness_ms, .minimum = 0,                    \
              .maximum = 3600000, .help = "longest time for which a read may miss a commit")

static inline bool promises_slots(const struct consumer_promise *promise, const char *word)
{
    return promise->slots != NULL && strcmp(promise->slots, word) == 0;
}

static inline bool promises_permanent_slots(const struct consumer_promise *promise)
{
    return promise->slots != NULL && !promises_slots(promise, "none") &&
           !promises_slots(promise, "native");
}

#endif
