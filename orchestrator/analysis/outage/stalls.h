/* SPDX-License-Identifier: MIT */
/*
 * The periods in which a scenario requires writes to stall (`writes: stall`) or allows it
 * (`writes: may-stall`). An outage is not held against the limit while one of them lasts.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_STALLS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_STALLS_H

#include "orchestrator/analysis/outage/outage.h"

struct stall {
    bool required;
    bool effective;     /* all its faults were seen to take effect */
    int64_t from_ns;    /* 0: not recorded */
    int64_t certain_ns; /* until then its faults were active for certain */
    int64_t until_ns;   /* by then one had ended; INT64_MAX: not recorded */
    const char *damage; /* an unreadable sample that may hide an earlier end, or NULL */
};

struct stalls {
    size_t count;
    struct stall *items;
};

struct stalls stalls_find(struct analysis *analysis);
/* Does one of the periods overlap the gap? */
bool stalls_touch(const struct stalls *stalls, const struct gap *gap);
/* The longest part of `whole` that lies outside all periods; it may be empty. */
struct period stalls_outside(const struct stalls *stalls, struct period whole);
/* Of one that is required. `unproven`: writes went on, but the fault may have had no effect. */
void stall_judge(const struct stall *stall, const struct outage *outage, struct reasons *wrong,
                 struct reasons *doubtful, struct reasons *unproven);

#endif
