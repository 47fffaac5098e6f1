/* SPDX-License-Identifier: MIT */
/*
 * One run of one scenario: connect, preflight, baseline, method, recovery, checks, report.
 *
 * Whatever happens on the way, a run that has changed something undoes it, collects what can be
 * had and says how it ended. The thread of control belongs to the HA manager's runbook during the
 * method; steps start, faults are injected and undone in callbacks beneath it.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_H

#include "orchestrator/scenario/scenario.h"
#include "topologies/topology.h"

struct facts;
struct result;

struct engine_options {
    const struct topology *topology;
    const struct scenario *scenario;
    const char *folder; /* run directory, made by the caller and empty */
    uint64_t seed;
    const char *settings;   /* of PostgreSQL, "work_mem=64kB; jit=off", for the run; NULL: none */
    int64_t delay_ms;       /* before the method's first step: spreads repeats */
    bool gameday;           /* each step waits for the operator, on standard input */
    int64_t max_wait_ms;    /* for all answers of a game day together; 0: the default */
    bool watching;          /* the first signal ends the method, and is no abort */
    bool strict;            /* optional steps count */
    bool production;        /* production nodes may be used */
    bool risk_all_data;     /* steps that put all data at risk may run */
    bool certifying;        /* asynchronous replication is tested, and may lose nothing */
    const json_t *replays;  /* of event run.start: the run that is replayed; NULL: none */
    bool json;              /* the report goes to stdout as one object */
    bool verbose;           /* the whole event log goes to stderr */
    size_t position, count; /* among several runs, from 1; count 0: a single run */
    const char *damage;     /* what a check of an earlier run among several has found, or NULL */
    const struct facts *known; /* of a dry run: the servers need not be asked again; or NULL */
    bool quiet;                /* no report on stdout: a run among several */
    bool members_sound;        /* `doctor` has just compared the members, and found no error */
    bool backed_up;            /* an earlier run among several has taken the one base backup */
    int64_t *kept_table_bytes; /* of the load, for the next run; 0: none yet. NULL: it is dropped */
    /* Gets the result before the reports are written, and may overrule it. May be NULL. */
    void (*take_result)(void *argument, struct result *result);
    void *argument;
};

/* How a run ended. */
struct engine_result {
    int exit_code;
    bool interrupted; /* a signal asked for an end, be it during the report: no further run */
    bool unsupported; /* nothing was done, only because this cluster cannot do it */
    bool too_risky;   /* it may not risk all data: a profile skips it, optional or not */
};

/*
 * STATUS other than OK only when the run could not even be recorded. All else is in the run
 * directory and in the exit code.
 */
enum status engine_run(const struct engine_options *options, struct engine_result *ret_result,
                       struct error *err);
/*
 * The end of a run whose orchestrator died: options.topology and options.folder are those of that
 * run. STATUS_REFUSED when it has an end, or when the topology is another one.
 */
enum status engine_resume(const struct engine_options *options, struct engine_result *ret_result,
                          struct error *err);
/* About how long a run takes if every step lasts as long as it may. */
int64_t engine_expected_ms(const struct scenario *scenario);
struct record;
/* STATUS_REFUSED if the recorded run used a node that the topology lacks. */
enum status engine_check_topology(const struct topology *topology, const struct record *record,
                                  struct error *err);
/* From now on the signals that end a run wait, for the next run or for engine_take_signals(). */
void engine_block_signals(void);
/* Whether one was waiting. */
bool engine_take_signals(void);
/* Outside of the loop: waits so long for one. */
bool engine_take_signal(int64_t timeout_ms);

#endif
