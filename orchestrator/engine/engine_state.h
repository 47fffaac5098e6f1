/* SPDX-License-Identifier: MIT */
/* What the phases, steps and parts of a run share. Code outside the engine uses engine.h. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STATE_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STATE_H

#include "lib/base/clock.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/engine/run_part.h"
#include "orchestrator/engine/steps/step.h"
#include "orchestrator/engine/workload/workload.h"
#include "orchestrator/progress/progress.h"
#include "orchestrator/record/journal.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/survey.h"
#include "topologies/ha/ha.h"

enum { STATE_MS = 3000, POWER_MS = 90000 };

/* What a signal does depends on this. */
enum engine_stage {
    STAGE_UNTOUCHED, /* no node was changed */
    STAGE_WORKING,
    STAGE_CLEANUP,         /* nothing stops it */
    STAGE_OPTIONAL_CLEANUP /* a part that undoes nothing, and that a second signal cuts short */
};

/* What the preflight has found. */
struct preflight {
    struct error refusal; /* the first finding that refuses the run */
    struct texts reasons; /* all such findings, with their hints */
    struct texts limits;  /* likewise, the missing needs that only limit a check */
    size_t refusals;
    const struct ha_state *state; /* of the members, as the preflight has found them */
    size_t refusals_of_scenario;  /* those that would not hold for other scenarios */
    size_t lacks;                 /* those for what the topology or its HA driver lacks */
    struct capacity capacity;
    int64_t data_mib;  /* of the largest member */
    bool refused_lack; /* the run is refused for no other reason than such a lack */
    bool too_risky;    /* refused for lack of --risk-all-data, or of a way to recover */
    bool asynchronous; /* a certifying run has found the replication asynchronous */
    char primary[TOPOLOGY_NAME_MAX + 1];
};

struct engine {
    const struct engine_options *options;
    const struct topology *topology;
    const struct scenario *scenario; /* resolved; again after the preflight */
    struct limits limits;
    struct arena *arena;
    char run[80], prefix[16];
    struct journal *journal;
    struct progress *progress;
    struct cluster *cluster;
    struct ha ha;
    struct injector injector; /* see engine_injector() */
    json_t *members;          /* the last event `member` of each node */
    json_t *halted;           /* has a key for each node with an emergency stop during the run */

    struct preflight preflight;
    struct method_run method;
    const struct run_access *access;
    struct part_run *parts; /* one for each of access->parts */
    struct recovery_run *recovery;
    struct stop_probes *stops;
    struct query_watch *queries;
    struct gameday_run *gameday; /* NULL unless it is a game day */

    enum run_phase phase;
    enum engine_stage stage;
    enum run_outcome outcome;
    struct error reason; /* why it was refused or aborted */
    int signals;         /* that asked for an end; after the second, only the undos go on */
    bool resumed;        /* `ordeal recover` finishes it, perhaps on another clock */
    bool recovered;      /* the recovery has found the cluster healthy */
    struct {
        size_t count;
        const struct run_unclean *items;
    } unclean; /* see engine_unclean() */
    char final_primary[TOPOLOGY_NAME_MAX + 1];
};

/* ---- engine.c ---- */
struct engine *engine_new(const struct engine_options *options);
void engine_free(struct engine *engine);
enum status engine_preflight(struct engine *engine, struct error *err);
/* Dials every node, heeds signals; STATUS_OK when all of them answer. */
enum status engine_connect(struct engine *engine, struct error *err);
void engine_outcome(struct engine *engine, enum run_outcome outcome, const struct error *reason);
/* From a callback: ends the run as aborted. The first reason counts. */
void engine_abort(struct engine *engine, const struct error *reason);
/* Whether the run ended with this exit code only because this cluster cannot do the scenario. */
bool engine_unsupported(const struct engine *engine, int exit_code);
bool engine_aborted(const struct engine *engine);
void engine_phase(struct engine *engine, enum run_phase phase);
/* A note that reports no problem, so that only --verbose shows it. */
void engine_routine_note(struct engine *engine, const char *format, ...) PRINTF_LIKE(2, 3);
/* The time limit of work that reads or writes all data: `base_ms`, and more for each GiB. */
int64_t engine_data_limit_ms(const struct engine *engine, int64_t base_ms);
struct job_limits {
    struct opt_int timeout_ms, stall_ms; /* for the request */
    int64_t call_ms;                     /* how long the orchestrator waits for the reply */
};
/*
 * Lets a job run until the user's limit or, if that is 0, until it makes no progress for stall_ms.
 * Each report of progress restarts call_ms.
 */
struct job_limits engine_job_limits(const struct engine *engine, int64_t stall_ms,
                                    int64_t user_limit_ms);
bool engine_hurried(const struct engine *engine);   /* by a second signal: undo, and nothing else */
bool engine_completed(const struct engine *engine); /* neither refused nor aborted so far */
void engine_allow_interrupt(struct engine *engine,
                            bool yes); /* enters or leaves STAGE_OPTIONAL_CLEANUP */
/* A step or a full disk ends the method; the first reason counts. */
void engine_fail(struct engine *engine, const struct error *reason);
/* Asked fresh, journaled as `member` events. */
enum status engine_members(struct engine *engine, struct arena *arena, struct ha_state *ret_state,
                           struct error *err);
void engine_journal_members(struct engine *engine, const struct ha_state *state, bool all);

/* ---- end.c ---- */
/*
 * Something of the run remains or may remain: the exit code will be 5, and the verdict gives
 * `reason`, which must make sense by itself. `node` is NULL if it concerns no single node.
 */
void engine_unclean(struct engine *engine, const char *node, const char *reason);
/* The same with a note in the journal, for a cause that has no event of its own. */
void engine_note_unclean(struct engine *engine, const char *node, const char *format, ...)
    PRINTF_LIKE(3, 4);
bool engine_is_clean(const struct engine *engine);
void engine_wind_up(struct engine *engine);     /* all put back, evidence, audit */
void engine_close(struct engine *engine);       /* the last event, connections closed */
int engine_report(const struct engine *engine); /* exit code, from the files alone */

/* ---- resume.c ---- */

/* ---- fit.c ---- */
/* Needs no connection: refuses what the topology or its HA driver cannot do or recover from. */
enum status fit_topology(struct engine *engine, struct error *err);
/* After the preflight: resolves the limits, and refuses what the nodes' policies then forbid. */
enum status fit_settings(struct engine *engine, struct error *err);

/* ---- method.c ---- */
int64_t method_planned_ms(const struct scenario *scenario);
/* The longest that a run may take until its recovery, for faults that last as long. */
int64_t method_longest_ms(const struct engine *engine);
size_t method_faults_injected(const struct engine *engine);
enum status method_run(struct engine *engine, struct error *err);
void steps_advance(struct engine *engine); /* schedule what has become due */
void steps_ha_event(struct engine *engine, enum event_kind event); /* starts those with `or-at` */

/* ---- recovery.c ---- */
struct recovery_run *recovery_new(struct arena *arena, size_t nodes);
enum status recovery_run(struct engine *engine, struct error *err);
/* How long the workload goes on after the cluster has recovered. */
int64_t recovery_load_ms(const struct scenario *scenario);
const struct injector *engine_injector(struct engine *engine);
void recovery_undo_unknown(struct engine *engine); /* all that the agents still have of this run */
/* Only a silent node, and only if Ordeal manages the members. */
void recovery_power_on(struct engine *engine, const struct topology_node *node);
void recovery_reach_nodes(struct engine *engine); /* powered on where they are silent */

/* ---- collect.c ---- */
/* Copies a file of a node's spool into a subdirectory of the run directory. */
enum status collect_file(struct engine *engine, const char *node, const char *name,
                         const char *folder, struct error *err);
/* The same for all files with this suffix. Each that fails gets an event of the kind `missing`. */
void collect_files(struct engine *engine, const char *node, const char *suffix, const char *folder,
                   enum event_kind missing);
/* Asks for the primary at the end of the run. NULL, with a note, unless there is exactly one. */
const struct ha_member *collect_primary(struct engine *engine);
/* Fetches the rows of the workload's table from that member. False if it could not be read. */
bool collect_rows(struct engine *engine, const struct ha_member *member);

/* ---- preflight.c ---- */
enum status preflight_run(struct engine *engine, struct error *err);
/* Findings for the journal. `node` and `hint` may be NULL. */
void preflight_warn(struct engine *engine, const char *finding, const char *node, const char *text,
                    const char *hint);
/* A profile also prints this one before its first scenario. */
void preflight_warn_of_limit(struct engine *engine, const char *id, const char *text,
                             const char *fix);
void preflight_refuse(struct engine *engine, const char *finding, const char *node,
                      const char *hint, const char *format, ...) PRINTF_LIKE(5, 6);
void preflight_journal_settings(struct engine *engine); /* of the HA manager */
/* STATUS_REFUSED with the first refusal, if there has been one. */
enum status preflight_outcome(const struct engine *engine, struct error *err);
/* For owners_ask(); `argument` is the engine. An optional step only causes a warning. */
void preflight_not_permitted(void *argument, const struct owner_refusal *refusal);
/* The HA driver and the steady state ask for no synchronous standby. The checks still do. */
void preflight_accept_asynchronous(struct engine *engine);
#define FINDING_ASYNCHRONOUS "asynchronous"

#endif
