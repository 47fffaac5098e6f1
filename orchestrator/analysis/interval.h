/* SPDX-License-Identifier: MIT */
/* A measurement as the range in which the true value lies. Every check decides on one of these. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_INTERVAL_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_INTERVAL_H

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

#endif
