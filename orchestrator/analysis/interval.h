/* SPDX-License-Identifier: MIT */
/* A measurement as the range in which the true value lies. Every check decides on one of these. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_INTERVAL_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_INTERVAL_H

#include <stdint.h>

struct interval {
    double low, high;
};

enum limit_outcome {
    LIMIT_MET,       /* the whole interval is within the limit: pass */
    LIMIT_UNDECIDED, /* the limit lies inside it: inconclusive */
    LIMIT_EXCEEDED   /* all of it is beyond: fail */
};

static inline enum limit_outcome interval_at_most(struct interval value, double limit)
{
    if (value.high <= limit)
        return LIMIT_MET;
    return value.low > limit ? LIMIT_EXCEEDED : LIMIT_UNDECIDED;
}

static inline enum limit_outcome interval_at_least(struct interval value, double limit)
{
    return interval_at_most((struct interval) {-value.high, -value.low}, -limit);
}

static inline struct interval interval_around(double value, double error)
{
    return (struct interval) {value - error, value + error};
}

/* Of a duration, which is never negative. */
static inline struct interval interval_of_time(int64_t low, int64_t high)
{
    return (struct interval) {low > 0 ? (double) low : 0, high > 0 ? (double) high : 0};
}

/* Where the larger of two values lies. */
static inline struct interval interval_max(struct interval one, struct interval other)
{
    return (struct interval) {one.low > other.low ? one.low : other.low,
                              one.high > other.high ? one.high : other.high};
}

/* The smallest error with which `value` covers the interval. */
static inline double interval_error(struct interval range, double value)
{
    return value - range.low > range.high - value ? value - range.low : range.high - value;
}

#endif
