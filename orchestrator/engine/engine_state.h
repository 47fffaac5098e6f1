/* SPDX-License-Identifier: MIT */
/*
 * Insides of a run, shared by the files engine*.c, step*.c, preflight.c and control/, and by
 * their tests.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STATE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STATE_H

#include "lib/base/clock.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/engine/engine_archive.h"
#include "orchestrator/engine/engine_collect.h"
#include "orchestrator/engine/engine_control.h"
#include "orchestrator/engine/engine_load.h"
#include "orchestrator/engine/step.h"
#include "orchestrator/progress/progress.h"
#include "orchestrator/record/journal.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/survey.h"
#include "topologies/ha/ha.h"

enum { LOAD_SAMPLES = 16, STATE_MS = 3000, POWER_MS = 90000 };

/* What a signal does depends on this. */
enum engine_stage {
    STAGE_UNTOUCHED, /* no node was changed */
    STAGE_WORKING,
    STAGE_CLEANUP,         /* nothing stops it */
    STAGE_OPTIONAL_CLEANUP /* a part that undoes nothing, and that a second signal cuts short */
};

struct engine {
    const struct engine_options *options;
    const struct topology *topology;
    const struct scenario *scenario; /* resolved; again after the preflight */
    struct limits limits;
    int64_t data_mib; /* of the largest member, from the preflight */
    struct arena *arena;
    char run[80], prefix[16];
    uint64_t random;
    struct journal *journal;
    struct progress *progress;
    struct cluster *cluster;
    struct ha ha;

    size_t load_count;
    struct load_node *loads;
    struct load_sample samples[LOAD_SAMPLES];
    size_t sample_count;
    json_t *ledgers; /* what the client nodes said of each at its end */
    bool prepared;   /* the workload's tables exist */
    bool stopping;   /* the workload has been told to stop */
    bool sampling;   /* samplers are wanted on every node */
    bool ha_begun, surveying;
    int64_t *step_times_ns; /* for sample.keep */
    size_t step_time_count;

    struct user_load_run *user_loads;
    struct stated_load *stated; /* NULL: the run does not measure its WAL */
    struct {
        int64_t polled_ns, deadline_ns;
        int64_t late_ns;           /* how long late answers have held it up */
        bool load_stopped, booted; /* it had to stop the load; to wait for a boot */
        bool again;       /* after a further outage, which does not count as recovery time */
        json_t *rebuilds; /* for each member that did not recover: how to rebuild it */
        json_t *rebuilt;  /* has a key for each member that was rebuilt */
    } recovery;

    struct injector injector; /* see engine_injector() */
    struct node_units *units; /* for each node; NULL before units_watch() */
    loop_handle units_timer;

    json_t *connections; /* for target_scope; NULL if no step needs them */
    struct connections_poll *connections_polls;

    struct step_run *steps;
    struct injection *injections;    /* of the steps */
    struct injection *settings;      /* of --set, one for each database node */
    int64_t method_ns;               /* start of the method, 0 before */
    const struct ha_state *at_start; /* the roles then; NULL before */
    loop_handle survey_timer, stop_timer;
    struct open_stop *stops;
    struct query_watch *queries;
    struct exercise *exercise; /* NULL unless it is a game day */
    struct error failed;       /* of a step; ends the method */
    json_t *standbys;          /* their lag at the last survey of the method, or NULL */
    json_t *members;           /* last event per node */
    char first_writer[TOPOLOGY_NAME_MAX + 1];
    struct writer writer; /* the newest that the load has reported */
    struct writer left;   /* by the failover that is expected last */
    bool moved;           /* that failover was seen */
    size_t switchovers;   /* and actions: requested and not refused */

    json_t *fingerprints; /* before, per node */
    json_t *halted;       /* names of nodes whose lever was pulled during the run */
    enum engine_stage stage;
    enum run_outcome outcome;
    struct error reason;  /* why refused or aborted */
    struct error refusal; /* the first finding of the preflight that refuses the run */
    size_t refusals, refusals_of_scenario; /* the latter would not hold for other scenarios */
    bool asynchronous;                     /* a certifying run found the replication so */
    int signals;        /* that asked for an end: after the second nothing but undoing goes on */
    bool resumed;       /* the end of a run whose orchestrator died: its clocks are not ours */
    bool clean;         /* every node confirmed */
    bool refused_lack;  /* only for what the topology or its HA driver lacks */
    bool unrecoverable; /* refused because the cluster could not recover from the scenario */
    bool skipped;       /* a step, because a node cannot do it */
    char final_primary[TOPOLOGY_NAME_MAX + 1];
    size_t faults_before_survey;
    struct engine_archive archive;
    struct action *actions; /* that were started, newest first */
    struct action_wait action_wait;
    struct url_run url;
    struct consumers consumers;
    const char *given_up; /* why the remaining steps are skipped, or NULL */
};

/* ---- engine.c ---- */
struct engine *engine_new(const struct engine_options *options);
void engine_free(struct engine *engine);
/* Dials every node, heeds signals; STATUS_OK when all of them answer. */
MUST_CHECK enum status engine_connect(struct engine *engine, struct error *err);
void engine_outcome(struct engine *engine, enum run_outcome outcome, const struct error *reason);
/* From a callback: ends the run as aborted. The first reason counts. */
void engine_abort(struct engine *engine, const struct error *reason);
bool engine_aborted(const struct engine *engine);
/* It ended so only for lack of a power driver, or of a step that a node supports. */
bool engine_unsupported(const struct engine *engine, int exit_code);
void engine_phase(struct engine *engine, const char *phase);
/* A note that reports no problem, so that only --verbose shows it. */
void engine_routine_note(struct engine *engine, const char *format, ...) PRINTF_LIKE(2, 3);
/* The time limit of work that reads or writes all data: `base_ms`, and more for each GiB. */
int64_t engine_data_limit_ms(const struct engine *engine, int64_t base_ms);
/*
 * Lets a job run until the user's limit or, if that is 0, until it makes no progress for stall_ms.
 * Agents up to 1.0 get the limit above instead. Returns the timeout for the call.
 */
int64_t engine_limit_job(const struct engine *engine, json_t *params, int64_t stall_ms,
                         int64_t user_limit_ms);
/* {"run": ...}, for methods that change a node. */
json_t *engine_params(const struct engine *engine);
bool engine_hurried(const struct engine *engine);   /* by a second signal: undo, and nothing else */
bool engine_completed(const struct engine *engine); /* neither refused nor aborted so far */
void engine_leavable(struct engine *engine, bool yes); /* enters or leaves STAGE_OPTIONAL_CLEANUP */
/* A step or a full disk ends the method; the first reason counts. */
void engine_fail(struct engine *engine, const struct error *reason);
/* Asked fresh, journaled as `member` events. */
MUST_CHECK enum status engine_members(struct engine *engine, struct arena *arena,
                                      struct ha_state *ret_state, struct error *err);
void engine_journal_members(struct engine *engine, const struct ha_state *state, bool all);

/* ---- engine_end.c ---- */
void engine_wind_up(struct engine *engine);     /* all put back, evidence, audit */
void engine_close(struct engine *engine);       /* the last event, connections closed */
int engine_report(const struct engine *engine); /* exit code, from the files alone */

/* ---- engine_resume.c ---- */
/* Of a run that died: may the fault of this uid still be active? Only its undo rules that out. */
bool engine_may_be_active(const struct record *record, const char *uid);

/* ---- engine_fit.c ---- */
/* Needs no connection: refuses what the topology or its HA driver cannot do or recover from. */
MUST_CHECK enum status fit_topology(struct engine *engine, struct error *err);
/* After the preflight: resolves the limits, and refuses what the nodes' policies then forbid. */
MUST_CHECK enum status fit_settings(struct engine *engine, struct error *err);

/* ---- engine_method.c ---- */
int64_t method_planned_ms(const struct scenario *scenario);
MUST_CHECK enum status method_run(struct engine *engine, struct error *err);
void steps_advance(struct engine *engine); /* schedule what has become due */
void steps_ha_event(struct engine *engine, enum event_kind event); /* starts those with `or-at` */

/* ---- engine_recovery.c ---- */
MUST_CHECK enum status recovery_run(struct engine *engine, struct error *err);
/* How long the workload goes on after the cluster has recovered. */
int64_t recovery_load_ms(const struct scenario *scenario);
const struct injector *engine_injector(struct engine *engine);
void recovery_undo_unknown(struct engine *engine); /* all that the agents still have of this run */
void recovery_reach_nodes(struct engine *engine);  /* powered on where they are silent */

/* ---- preflight.c ---- */
MUST_CHECK enum status preflight_run(struct engine *engine, struct error *err);
/* Findings for the journal. `node` and `hint` may be NULL. */
void preflight_warn(struct engine *engine, const char *finding, const char *node, const char *text,
                    const char *hint);
void preflight_refuse(struct engine *engine, const char *finding, const char *node,
                      const char *hint, const char *format, ...) PRINTF_LIKE(5, 6);
/* STATUS_REFUSED with the first refusal, if there has been one. */
MUST_CHECK enum status preflight_outcome(const struct engine *engine, struct error *err);
void preflight_check_revisions(struct engine *engine); /* refuses faults that need a newer agent */
/* For owners_ask(); `argument` is the engine. An optional step only causes a warning. */
void preflight_not_permitted(void *argument, const struct owner_refusal *refusal);
/* The HA driver and the steady state ask for no synchronous standby. The checks still do. */
void preflight_accept_asynchronous(struct engine *engine);
#define FINDING_ASYNCHRONOUS "asynchronous"

#endif
