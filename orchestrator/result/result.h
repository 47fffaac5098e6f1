/* SPDX-License-Identifier: MIT */
/*
 * The result of a recorded run: all that any report shows. It depends only on the run directory, so
 * that it can be computed again at any time.
 *
 * Times that end in _ns are on the client node's clock; result_ms() gives them from the start.
 */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_RESULT_H
#define ORDEAL_ORCHESTRATOR_RESULT_RESULT_H

#include "faults/fault.h"
#include "orchestrator/analysis/alerts.h"
#include "orchestrator/analysis/logs/log_lines.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/samples/conditions.h"
#include "orchestrator/analysis/time_series.h"
#include "orchestrator/analysis/user_loads.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/result/gameday.h"
#include "orchestrator/result/plots.h"
#include "orchestrator/result/service.h"

enum run_verdict {
    RUN_INCONCLUSIVE,
    RUN_PASS,
    RUN_FAIL,
    RUN_ABORTED,
    RUN_REFUSED,
    RUN_NOT_RECOVERED
};

struct result_check {
    const struct check *check;
    bool counts;    /* for the verdict; the others are evaluated for their figures */
    bool cut_short; /* it has failed, but the early end of the run may be the cause */
    struct check_result result;
};

struct result_leftover {
    const struct run_difference *difference;
    const char *text;
};

struct result_node {
    const struct run_node *node;
    bool audited, clean; /* it was compared with its state before the run; and is unchanged */
    size_t count;
    struct result_leftover *items;
};

struct result_event {
    int64_t since_start_ns;
    const char *name, *node, *text; /* name: as in the journal; node may be NULL */
};

struct result_versions {
    const char *ordeal;
    int64_t postgresql;
    const char *manager, *manager_version;   /* the version may be NULL */
    const char *archiver, *archiver_version; /* both may be NULL */
};

/* How a run ended, for those who decide whether to do it again. */
struct result_ending {
    bool recorded;    /* false: its orchestrator died, and it has not been recovered */
    bool unsupported; /* the cluster or a policy rules out the scenario or one of its steps */
    bool interrupted; /* by a signal, an emergency stop or the death of the orchestrator */
    /* How the cluster failed, also in a run that ended early, if that end is not the cause. */
    const char *failure;
};

/* What a room needs to follow a game day. */
struct result_live {
    bool provisional;         /* the outages come from the journal, and not from the ledgers */
    struct opt_int outage_ns; /* for so long writes have been unavailable now */
    struct {
        size_t count;
        const struct live_step {
            const char *name, *action, *time;
        } *items;
    } steps; /* that are under way */
    struct {
        size_t count;
        const struct live_member {
            const char *node, *state;
            enum member_role role;
            bool healthy;
        } *items;
    } members;
};

struct result {
    struct arena *arena;
    const char *folder;
    const struct event_run_start *run; /* its id, seed, scenario and topology */
    struct opt_int start_ns;
    int64_t duration_ns;

    /*
     * A game day in progress, for its live page: there is no verdict yet, no check and no audit,
     * and `reason` says what is going on. Faults, events, primaries, series, the outages of
     * `figures` and `gameday` hold what is known so far; an active fault has no undone_ns. During
     * the closing notes, they are those of the final report.
     */
    bool running;
    struct result_live live;

    enum run_verdict verdict;
    int exit_code;
    const char *reason;                  /* the main one, for every verdict */
    const struct result_check *deciding; /* the check that gave that reason, or NULL */
    const char *lockout;                 /* a server has rejected Ordeal's own login; or NULL */
    struct reasons reasons;              /* against a pass, besides those of the checks */
    struct texts defects;                /* of the evidence; they are among the reasons */
    struct texts warnings; /* what limits the verdict, such as a primary that was not fenced */
    struct texts limitations, skipped_steps;
    struct result_ending ending;
    const char *advice;                     /* which setting of the HA manager to change, or NULL */
    const struct event_copy_released *copy; /* what is left from before all was erased, or NULL */

    struct {
        size_t count;
        struct result_check *items; /* in the order of checks.def */
    } checks;
    struct figures figures;
    struct injections faults;
    struct {
        size_t count;
        const struct stress_figures *items;
    } stresses;
    const struct service_figures *service; /* NULL without a fault and a recovery */
    bool service_is_judged;                /* else only the full report has its line */
    struct conditions conditions;
    struct user_loads loads;
    const struct event_load_rate *stated_load; /* or NULL */
    struct texts waits;                        /* the outcome of each `wait-for` */
    struct gameday gameday;
    struct alerts_seen alerts;
    struct {
        size_t count;
        struct result_node *items;
    } nodes;
    struct result_versions versions;
    struct {
        size_t count;
        struct result_event *items;
    } events;
    struct primary_terms primaries;
    struct time_grid series;
    const char *probes;  /* one line on their cost, or NULL */
    const char *samples; /* one line on their gaps and cost, or NULL */
    bool has_logs;
    struct logs logs;
    struct plots plots;
    const struct baseline *baseline; /* only in a report that is printed with --baseline */
    const char *recorded_verdict;    /* if `ordeal report` gives another one; else NULL */

    struct analysis *analysis; /* not for reports */
};

/* Loads and evaluates a run. The arena owns the result. */
enum status result_evaluate(struct arena *arena, const char *folder, struct result **ret_result,
                            struct error *err);
/* Of a game day that is still running, from its journal alone; see `running`. */
enum status result_so_far(struct arena *arena, const char *folder, struct result **ret_result,
                          struct error *err);
/* Replaces the verdict, for what the caller knows and the run directory does not. */
void result_overrule(struct result *result, enum run_verdict verdict, const char *reason);
/* NULL for an unknown name. */
const struct result_check *result_check(const struct result *result, const char *name);
/* The check's verdict; but a failover that an aborted run did not wait for is inconclusive. */
enum verdict result_check_verdict(const struct result *result, const struct result_check *slot);
/* Those of `reasons` that were kept. */
struct texts result_reasons(const struct result *result);
/* Milliseconds since the start of the run; unknown for 0. */
struct opt_real result_ms(const struct result *result, int64_t client_ns);
/* The value of one of a fault's metrics, in the metric's unit. */
struct opt_real result_metric(const struct fault_metric *metric, struct values numbers);
bool result_node_is_database(const struct result *result, const char *name);
const char *run_verdict_name(enum run_verdict verdict); /* "not-recovered" ... */

#endif
