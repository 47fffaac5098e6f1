/* SPDX-License-Identifier: MIT */
/*
 * One run of a profile, of repeats or of a comparison: what is kept of its result, and the
 * table of all of them.
 *
 *     part_run(arena, &options, "runs/twice/01", &part, &result, err);
 *     ...
 *     part_table(parts, count, reason, &text);
 */
#ifndef ORDEAL_ORCHESTRATOR_PART_H
#define ORDEAL_ORCHESTRATOR_PART_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/profile/measures.h"
#include "orchestrator/reports/junit.h"
#include "orchestrator/reports/limit_report.h"

struct figure {
    bool known;
    double ms;
};

/* What one fault did to one node, by its own measure. */
struct part_fault {
    const char *fault, *target, *state, *text;
    bool effective;            /* and at a known time: */
    int64_t from_ns, until_ns; /* until_ns is 0 for a one-shot fault */
};

/* A check that counts. */
struct part_check {
    const char *name, *text, *unit; /* unit may be NULL */
    enum verdict verdict;
    struct opt_real value, limit;
};

struct part {
    const char *name, *folder, *verdict;
    const char *recorded_verdict; /* as in struct result */
    const char *restarted;        /* a standby that was stuck, or NULL */
    const char *skipped;          /* why a scenario was not done, or NULL */
    int exit_code;
    bool interrupted; /* no further part is begun */
    double seconds;
    double without_writes_ms;                   /* in all its outages */
    bool certifying;                            /* its directory is in that of a certificate */
    struct figure outage, failover, resolution; /* resolution: of the outage and the failover */
    struct figure recovery;                     /* until every member was back */
    bool uninterrupted; /* no outage above the resolution: `outage` is the longest gap */
    bool unended;       /* writes had not returned by themselves: `outage` is a lower bound */
    struct figure failover_error;
    struct figure phases[OUTAGE_PHASES]; /* of the longest outage of established sessions */
    bool has_lost;
    int64_t lost;
    size_t fault_count;
    const struct part_fault *faults;
    struct restore_figures restore;
    bool predicted, inside;               /* it had a predicted window; writes returned within it */
    const char *reason;                   /* the main one for its verdict */
    int64_t window_min_ms, window_max_ms; /* if `predicted` */
    const char *title, *started, *cluster, *ordeal; /* NULL unless it was evaluated */
    const char *nodes, *quorum, *archiver;          /* each is NULL if the run does not tell */
    const char *settings;                           /* of --set, or NULL */
    struct values manager; /* as `ha` in a description, if the driver can read its settings */
    const struct small_timeline *timeline; /* or NULL */
    struct {
        size_t count;
        struct part_check *items;
    } checks;
    struct {
        json_t *json; /* all are NULL unless it ran; `at_fault` also without a fault */
        const char *size, *at_fault;
    } conditions;
    struct texts warnings;
    struct texts outcomes;            /* the result of each stress, and the kept copy */
    const struct server_limit *limit; /* of its ramp, or NULL */
    struct measures measures;
    struct junit_suite junit;
};

struct planned_part {
    const struct scenario *scenario;
    int64_t delay_ms; /* of its method */
};

/* The runs of a profile: each scenario `times` times in a row, or for 0 as its `repeat` says. */
const struct planned_part *part_plan(struct arena *arena, const struct profile *profile,
                                     int64_t times, size_t *ret_count);
/*
 * Of several runs, the worst last; what is not in the list counts as worse than all. What one run
 * found is not hidden by another that never began, or was ended.
 */
int part_rank(int exit_code);
/* The verdict that has this exit code, or "error". */
const char *exit_code_verdict(int exit_code);
/* The operator's end, a guard's, or an unclean node: nothing begins after it. */
bool part_ends_all(const struct part *part);
/* For engine_options.damage of the next run. */
const char *part_damage(struct arena *arena, const struct part *parts, size_t count);
/*
 * Do a run into `folder`, which it makes. options->folder is not used, and nothing goes to stdout.
 * How it ended is in `part`, also where the run could not be recorded.
 */
enum status part_run(struct arena *arena, const struct engine_options *options, const char *folder,
                     struct part *part, struct engine_result *ret_result, struct error *err);
/* Copies what `part` keeps of a result into the arena. */
void part_take(struct arena *arena, struct part *part, const struct result *result);
/* Makes it a scenario that was not done. With `strict` that is inconclusive. */
void part_skip(struct arena *arena, struct part *part, const char *reason, bool strict);
/* "2.013 s" or "-" */
const char *part_seconds(struct arena *arena, struct figure figure);
/* For a table: the same of its longest outage, "none", or "> 52 s" for a lower bound. */
const char *part_outage(struct arena *arena, const struct part *part);
/* The conditions of the run with the longest outage; NULL if no run measured one. */
const char *part_conditions(struct arena *arena, const struct part *parts, size_t count);
struct server_limits part_limits(struct arena *arena, const struct part *parts, size_t count);
/* At most 100 columns wide. */
void part_table(const struct part *parts, size_t count, const char *reason, struct buffer *text);
/* Whether `reason`, that of the whole, is this run's. A table does not repeat it. */
bool part_is_reason(const struct part *part, const char *reason);
/* A list of objects, a part each; the caller owns it. */
json_t *part_json(const struct part *parts, size_t count);
/* NULL if it is not known; the caller owns it. */
json_t *lost_amount_json(const struct lost_amount *amount);

#endif
