/* SPDX-License-Identifier: MIT */
/*
 * What checks measure for the reports, whatever their verdicts. Times are on the client node's
 * clock, and a part that nobody measured is zero.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_FIGURES_H
#define ORDEAL_ORCHESTRATOR_CHECKS_FIGURES_H

#include "lib/data/room.h"
#include "orchestrator/analysis/samples/conditions.h"
#include "orchestrator/record/events.h"

struct outage_span {
    int64_t begin_ns, end_ns;
    bool open; /* writes had not returned by end_ns */
    int64_t resolution_ns;
    const struct outage_phases *phases; /* or NULL */
    bool until_undo;                    /* only Ordeal's undo of a fault ended it */
};

struct phase_figure {
    const char *name;
    int64_t ns;
};

/* By the check failover-time. */
struct availability {
    bool measured;
    bool interrupted; /* false: outage_ns is only the longest gap between acknowledgements */
    bool open;        /* writes had not returned when the load ended */
    bool until_undo;  /* only Ordeal's undo of a fault ended the longest outage */
    int64_t outage_ns, resolution_ns;
    bool of_new_connections;   /* outage_ns is theirs, and longer than established_ns */
    bool only_new_connections; /* established sessions waited for less than a second */
    int64_t established_ns;
    const struct outage_phases *time_spent;  /* in that time, or NULL */
    int64_t count, total_ns;                 /* of all outages of established sessions */
    const struct flapping_figures *flapping; /* or NULL */
    int64_t dropped;                   /* writes of the workload that were too late to be started */
    struct opt_int new_connections_ns; /* when it is longer, but not held against the limit */
    const char *response;              /* what the cluster did, as a phrase; NULL: unknown */
    const char *endpoint_cause;        /* or NULL */
    struct {
        size_t count;
        const struct outage_span *items;
    } outages;

    struct opt_int failover_ns; /* from the fault to the first write on the new timeline */
    int64_t failover_error_ns;
    struct {
        size_t count;
        const struct phase_figure *items;
    } phases;

    const struct event_ha_prediction *prediction; /* or NULL */
    struct opt_int predicted_measure_ns;          /* what it is compared with */
    bool prediction_met, prediction_missed;       /* neither: nothing to compare it with */
};

struct lost_amount {
    bool known;
    int64_t transactions, bytes, ns;
};

/* By the check durability. */
struct commit_figures {
    bool counted;
    bool verified; /* against the final primary; else only acked and in_doubt are known */
    int64_t acked, lost, in_doubt, in_doubt_present;
    struct lost_amount rpo;
    const struct token_counts *counts; /* all of them, for token_counts_json(); or NULL */
    const struct loss *loss;           /* which ones were lost; NULL as `counts` */
};

/* By the check restore. */
struct restore_figures {
    struct opt_int took_ms;
    struct lost_amount lost, unarchived;
    const char *unarchived_cause; /* if `unarchived` is known: cause_of_unarchived() */
};

/* By the check archiver. */
struct archiver_figures {
    const char *node, *text; /* NULL: its rate was not measured */
    int64_t segments;
    double bytes_per_second;
    double load_bytes_per_second; /* of the stated load; 0: none */
    bool at_least;
};

/* By the checks change-stream, reads and failover-time, for the timeline. */
struct lane_span {
    const char *lane, *label;
    bool fails;
    int64_t from_ns, to_ns;
};

enum promise_kind {
    PROMISED_DURABILITY,
    PROMISED_FAILOVER,
    PROMISED_SERVICE,
    PROMISED_LOGINS,
    PROMISED_RECOVERY,
    PROMISED_ARCHIVE_OUTAGE,
    PROMISED_SLOTS,
    PROMISED_STREAM_DELAY,
    PROMISED_STALENESS,
    PROMISE_KINDS
};

/* In ascending order of severity. */
enum promise_outcome { OUTCOME_NONE, OUTCOME_KEPT, OUTCOME_DOUBTFUL, OUTCOME_BROKEN };

struct promise_figure {
    enum promise_outcome outcome;
    struct opt_real value; /* in ms, lost commits or logins a second */
    double resolution;
    bool until_undo; /* the value is the length of such an outage */
};

struct figures {
    struct promise_figure
        promises[PROMISE_KINDS]; /* of those that share a check with other limits */
    ROOM_LIST(struct lane_span) lane_spans;
    struct availability availability;
    const struct first_attempts *attempts; /* by the check failover-time, or NULL */
    struct commit_figures commits;
    struct restore_figures restore;
    const struct redundancy_figures *redundancy; /* by the check recovery, or NULL */
    struct archiver_figures archiver;
    const struct server_limit *limit; /* by the check limit, or NULL */
};

#endif
