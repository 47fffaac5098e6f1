/* SPDX-License-Identifier: MIT */
/*
 * Checks are pure functions of a recorded run, so that they can be repeated on any run and their
 * tests can plant a defect into one.
 *
 * A check is one file and one line in checks.def. It never passes
 * on missing evidence: a file that is absent, cut off or contradicts another makes it inconclusive.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_CHECK_H
#define ORDEAL_ORCHESTRATOR_CHECKS_CHECK_H

#include "lib/data/param.h"
#include "orchestrator/analysis/analysis.h"
#include "orchestrator/checks/figures.h"

enum verdict { VERDICT_INCONCLUSIVE, VERDICT_PASS, VERDICT_FAIL, VERDICT_SKIPPED };

struct check_result {
    enum verdict verdict;
    char text[1024];       /* one line for people, with the numbers that decided */
    json_t *value;         /* number, or NULL when it has none */
    json_t *bound;         /* its limit, or NULL */
    const char *unit;      /* "ms", "transactions" ..., or NULL */
    const char *qualifier; /* follows the value in reports, if the unit says too little; or NULL */
    json_t *resolution;    /* number in the same unit: resolution or error of the measurement */
    const char *evidence;  /* path within the run directory */
    json_t *details;       /* object, only for result.json; nothing else reads it */
    json_t *unjudged;      /* array of strings: what it could not evaluate */
    json_t *warnings;      /* array of strings; also in the details */
    const char *omitted;   /* what a pass has left out of its own subject, or NULL */
    int64_t failed_ns;     /* by then its failure was certain; 0: only at the end of the run */
    bool leads;            /* a failure that explains those of other checks */
    bool always_counts;    /* it counts even if the scenario omits the check */
    bool follows;          /* a failure that comes from a member that has not recovered */
    bool without_ledgers;  /* a failure in which the workers' ledgers have no part */
    bool of_growth;        /* it depends on how long the workload ran, such as used space */
    struct figures *figures; /* set by the caller, and shared by all checks of the run */
};

/* What a run provides when its scenario names the check. */
enum check_need {
    CHECK_NEEDS_NOTHING,
    CHECK_NEEDS_ARCHIVE,   /* in the topology; without one the run is refused */
    CHECK_NEEDS_INTEGRITY, /* amcheck and the pages of every member, after the recovery */
    CHECK_NEEDS_LOGINS,    /* samples of administrators' logins */
    CHECK_NEEDS_CONSUMER,  /* of the change stream, and its slot */
    CHECK_NEEDS_READERS,
    CHECK_NEEDS_MEMBERS,  /* each primary is tried */
    CHECK_NEEDS_LONG_LOAD /* enough load after the recovery for percentiles */
};

struct check {
    const char *name, *summary;
    const char *method;           /* how it measures, in a sentence or two */
    const char *details, *advice; /* more on that, and what to do after a failure; may be NULL */
    const char *counts;           /* when, if evaluate() can set always_counts; otherwise NULL */
    const char *negative_control; /* "FILE: words" of the test in which it must fail */
    const struct param *params;
    const char *example;    /* of its parameters, "at=time max=10m"; NULL when it has none */
    const char *limitation; /* what it cannot see, in sentences */
    enum check_need needs;
    bool judges_expectations; /* counts in every run in which a step has `expect` */
    bool judges_faults;       /* counts in every run in which a fault was injected */
    bool judges_steady_state; /* counts in every run whose scenario declares one */
    bool guards_data;         /* a failure counts in every run */
    bool finds_damage;        /* after a failure, no later run of the profile erases a volume */
    bool judges_outages;      /* a game day that waits during an outage may prolong it */
    bool of_faults;           /* it measures their effect, so it cannot pass if none came about */
    bool needs_agents;        /* not evaluated through a connection string */
    bool by_name;             /* counts only when the scenario names it */
    /* `params` are valid and complete. Any status but STATUS_OK makes the check inconclusive. */
    enum status (*evaluate)(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *err);
};

const struct check *check_find(const char *name);
const struct check *const *check_list(void); /* ends with NULL */
/* The first check with that need among those that a scenario names, or NULL. */
const struct check *check_needing(const json_t *named, enum check_need need);
const char *verdict_name(enum verdict verdict);
/* Completes the parameters and evaluates the check. `result->figures` must be set. */
enum status check_evaluate(const struct check *check, struct analysis *analysis,
                           struct values given, struct check_result *result, struct error *err);
/* Sets verdict and text. */
void check_conclude(struct check_result *result, enum verdict verdict, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Fails with any failure, else is inconclusive with any doubt. `figures` end the text. */
void check_conclude_from(struct check_result *result, const struct reasons *failures,
                         const struct reasons *doubts, const char *figures);
/* A failure that was certain by that instant, on the client's clock, survives a later abort. */
void check_failed_by(struct check_result *result, int64_t ns);
void check_unjudged(struct check_result *result, const char *format, ...) PRINTF_LIKE(2, 3);
/* Lists the databases that amcheck left out as not evaluated. Returns "; ..." for the text, or "".
 */
const char *check_unchecked_databases(struct check_result *result, struct arena *arena,
                                      struct texts names);
/* Reports show a warning; the verdict stays as it is. */
void check_warning(struct check_result *result, const char *format, ...) PRINTF_LIKE(2, 3);
/* Sets a member of the details; takes the value. */
void check_detail(struct check_result *result, const char *name, json_t *value);
/* `unjudged` or `warnings` as a list. */
struct texts check_texts(struct arena *arena, const json_t *array);
/* `value`, `bound` or `resolution` as a number. */
struct opt_real check_number(const json_t *number);
void check_result_done(struct check_result *result);

#endif
