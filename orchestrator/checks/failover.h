/* SPDX-License-Identifier: MIT */
/*
 * What the parts of the check `failover-time` share. failover_time.c measures and concludes,
 * failover_expected.c compares failovers with what steps expect, failover_limits.c compares outages
 * with their limits, failover_details.c writes the figures and details of the result, and
 * failover_phases.c divides a failover into phases.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_FAILOVER_H
#define ORDEAL_ORCHESTRATOR_CHECKS_FAILOVER_H

#include "orchestrator/analysis/logs/elections.h"
#include "orchestrator/analysis/outage/incidents.h"
#include "orchestrator/analysis/outage/new_connections.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/analysis/outage/service_return.h"
#include "orchestrator/analysis/outage/stalls.h"
#include "orchestrator/analysis/outage/workload.h"
#include "orchestrator/checks/check.h"

struct failover {
    const struct record *record;
    struct arena *arena;
    struct check_result *result;
    int64_t max_ns, continue_max_ns, blind_ns;
    int64_t brownout_max_ns; /* 0: none was asked for */
    int64_t floor_ns;        /* the least of the limits above: a gap this long is an outage */
    const struct injections *faults;
    const struct history *history;
    const struct outage *outage;
    struct incidents incidents;
    struct brownout brownout;        /* of a run with a fault */
    const struct incident *longest;  /* the headline; NULL: nothing was acknowledged */
    const struct incident *failover; /* the slowest one, NULL without one */
    bool below_resolution;           /* the longest gap is none */
    bool interrupted;                /* there was an outage, see failover_is_outage() */
    struct stalls stalls;
    struct elections elections;
    struct new_connections connections;
    bool connections_required;
    /* The headline instead of `longest`, when new connections failed for longer; or NULL. */
    const struct connection_gap *longest_connections;
    struct reasons wrong, doubtful;
    struct reasons unproven; /* the cluster did not do it, but had no reason that was seen */
};

int64_t failover_length_ns(const struct incident *incident);
/* The error of a failover's time. */
int64_t failover_error_ns(const struct incident *incident);
/* The length without the stalls of the load, which explain that much of it. */
int64_t failover_unexplained_ns(const struct incident *incident);
/* What is held against the bound: without the time in which writes may stall. */
int64_t failover_judged_ns(const struct failover *f, const struct incident *incident);
struct interval failover_judged(const struct failover *f, const struct incident *incident);
/* The longest part of a measured gap in which writes may not stall. `fault` may be NULL. */
struct interval failover_outside_stalls(const struct failover *f, const struct gap *gap,
                                        const struct injected *fault);
/* False for the jitter that a healthy cluster has, too. It decides the wording, never a verdict. */
bool failover_is_outage(const struct failover *f, const struct incident *incident);
/* Did it last until Ordeal undid its fault, although the step does not let writes wait for that? */
bool failover_until_undo(const struct failover *f, const struct gap *gap);
/* "2.013 s ± 0.005 s", "at least ..." or "more than 52 s, did not recover by itself". */
const char *failover_length_text(const struct failover *f, const struct gap *gap);
/* The longest outage, of established sessions or of new connections. */
const struct gap *failover_headline(const struct failover *f);
/* Was there a failover whose time is known? */
bool failover_timed(const struct failover *f);
/* Does this gap count for the verdict and the headline, or is it only reported? */
bool failover_requires(const struct failover *f, const struct connection_gap *item);
/* What the endpoint address contributed to an incident, or NULL. */
const char *failover_endpoint_cause(const struct failover *f, const struct incident *incident);
/* Is it proven that the endpoint led to no primary for longer than the limit, within a period? */
bool failover_endpoint_failed(const struct failover *f, int64_t for_ns, struct period within);
bool failover_has_fault_of_unknown_effect(const struct failover *f);
size_t failover_unplaced_faults(const struct failover *f);

void failover_judge_expected(struct failover *f);
void failover_judge_crashes(struct failover *f, struct analysis *analysis);
/* Was the load running and probing when it mattered? */
void failover_judge_evidence(struct failover *f);
void failover_judge_limits(struct failover *f);
/* Only the outages that ended while the load ran. */
void failover_judge_ended(struct failover *f);
/* Of a run in which no write through the endpoint was acknowledged. */
void failover_judge_no_writes(struct failover *f);

/* Fills in result->figures->availability. Both are for a run with acknowledged writes. */
void failover_set_figures(struct failover *f);
/* Value, resolution and details of the result, after failover_set_figures(). */
void failover_describe(struct failover *f);
/* The slowest failover if its time is known, else the longest gap. */
const struct incident *failover_reported(const struct failover *f);
/* Of a failover whose time is known. */
void failover_set_phases(const struct failover *f, struct availability *figures);
/* Of an incident with a fault. */
void failover_set_prediction(const struct failover *f, const struct incident *incident,
                             struct availability *figures);

/* failover_repeats.c */
/* Did a step that flaps switch its fault on again after this outage? */
bool failover_flaps_after(const struct failover *f, const struct incident *incident);
/* After failover_set_figures(): what flapping, the DCS and later outages add to the result. */
void failover_describe_repeats(struct failover *f);

/* failover_brownout.c */
const char *failover_brownout_text(const struct failover *f);
json_t *failover_brownout_json(const struct failover *f);
void failover_judge_brownout(struct failover *f);

#endif
