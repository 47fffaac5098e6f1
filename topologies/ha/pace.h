/* SPDX-License-Identifier: MIT */
/*
 * How much longer everything takes on a slow cluster, where Ordeal has reduced its load. Each
 * function takes the time that applies to a fast cluster. Only this file reads the member.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_PACE_H
#define ORDEAL_TOPOLOGIES_HA_PACE_H

#include <stdint.h>

struct pace {
    int64_t login_timeout_ms; /* 0: the cluster is not slow */
};

/* Between two polls of the members. */
static inline int64_t pace_poll_ms(struct pace pace, int64_t usual_ms)
{
    return usual_ms + pace.login_timeout_ms;
}

/* For a member's reply. */
static inline int64_t pace_reply_ms(struct pace pace, int64_t usual_ms)
{
    return usual_ms + pace.login_timeout_ms;
}

/* Without an acknowledged write, until writes count as stopped. */
static inline int64_t pace_silence_ms(struct pace pace, int64_t usual_ms)
{
    return usual_ms + pace.login_timeout_ms;
}

#endif
