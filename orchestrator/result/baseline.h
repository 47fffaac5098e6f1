/* SPDX-License-Identifier: MIT */
/* The checks of a run or a profile beside those of an earlier one. profile/baseline.c makes it. */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_BASELINE_H
#define ORDEAL_ORCHESTRATOR_RESULT_BASELINE_H

#include "orchestrator/checks/check.h"

enum check_change {
    CHANGE_NONE,
    CHANGE_NEWLY_FAILS, /* also if the baseline did not evaluate it */
    CHANGE_STILL_FAILS,
    CHANGE_NOT_DECIDED, /* it passed or failed in the baseline, and now does neither */
    CHANGE_LIMIT_FELL,  /* it passes, but a level that held in the baseline gives way */
    CHANGE_FIXED
};

/* Of several runs of one scenario: the first with the worst verdict of this check. */
struct check_outcome {
    bool evaluated;
    enum verdict verdict;
    struct opt_real value, limit;
    const char *text;
};

struct compared_check {
    const char *scenario, *check, *unit; /* unit may be NULL */
    struct check_outcome before, now;
    enum check_change change;
};

struct baseline {
    const char *folder;
    bool several; /* scenarios */
    size_t newly_failing, fallen;
    size_t count;
    struct compared_check *items; /* in the order of the runs */
    struct texts warnings;        /* why the figures may not be comparable */
};

#endif
