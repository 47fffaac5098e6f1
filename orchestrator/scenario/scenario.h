/* SPDX-License-Identifier: MIT */
/*
 * The model of a scenario file (schema ordeal/scenario-1) and of a profile (ordeal/profile-1);
 * docs/scenarios.md. Everything that can be known without a cluster is checked
 * when the file is read, and everything wrong is reported at once.
 */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_H

#include <jansson.h>
#include <stdint.h>

#include "faults/fault.h"
#include "lib/data/yaml.h"
#include "orchestrator/prometheus/query.h"
#include "orchestrator/record/end_condition.h"
#include "orchestrator/scenario/probe.h"
#include "orchestrator/scenario/scenario_limits.h"
#include "orchestrator/scenario/scenario_step.h"
#include "orchestrator/scenario/share.h"
#include "orchestrator/scenario/target.h"
#include "topologies/topology.h"

/* The checks whose `max` may be a named duration. */
enum { LIMITED_CHECKS = 2 };
extern const char *const scenario_limited_checks[LIMITED_CHECKS];

struct scenario {
    const char *file, *name, *title, *description;
    bool has_seed;
    int64_t seed;
    int64_t repeat, spread_ms;
    json_t *workload, *probes; /* as load.start takes them */
    json_t *loads;             /* the user's own, as the journal records them; NULL: none */
    size_t stated_loads;       /* so many of them, at the start, are the topology's */
    bool needs_load;
    bool fault_reduced;    /* `reduced` names a fault */
    const char *rate_text; /* as written */
    int64_t baseline_ms, settle_ms, recovery_ms;
    struct limit_use recovery, check_max[LIMITED_CHECKS];
    bool manager_must;   /* ha: { acts: no } */
    bool optional;       /* the profile that it is part of goes on without it */
    bool where_possible; /* likewise, even if a policy forbids it, or with --strict */
    int64_t minimum_exposure;
    bool has_minimum_exposure;
    bool default_checks; /* its file names none */
    size_t steady_count, stop_count, step_count;
    struct probe_use *steady, *stops;
    LIST_OF(struct prometheus_query) queries; /* the stop conditions that are no probes */
    struct step *steps;
    /* Through a connection string: */
    int64_t connections;      /* the most that it uses */
    int64_t peak_connections; /* of those, what the load and the faults need; 0 without a fault */
    const char *reduced;      /* what was lowered for that, or NULL */
    json_t *checks;           /* name -> parameters, complete */
};

struct profile {
    const char *file, *name, *title;
    size_t count;
    struct scenario **scenarios;
};

/* A file is one or the other. */
struct scenario_file {
    struct scenario *scenario;
    struct profile *profile;
};

/*
 * `topology` may be NULL: then names of nodes and zones are not checked. Everything wrong is in
 * `errors`, the status is STATUS_INVALID then. JSON values belong to the arena.
 */
enum status scenario_load(struct arena *arena, const char *path, const struct topology *topology,
                          struct scenario_file *ret_file, struct yaml_errors *errors,
                          struct error *err);
/* The same for a file that is loaded already. */
void scenario_read(struct arena *arena, const char *path, const struct yaml_node *root,
                   const struct topology *topology, struct yaml_errors *errors,
                   struct scenario_file *file);
/*
 * A copy as it runs on this cluster: named durations have their values (`settings` as for
 * limits_of()), and steps whose `only-if` does not hold are left out.
 */
struct scenario *scenario_resolve(struct arena *arena, const struct scenario *written,
                                  const struct topology *topology,
                                  const struct ha_settings *settings);
/* The same with relative sizes for this server; `capacity` NULL leaves the assumed ones. */
struct scenario *scenario_resolve_for(struct arena *arena, const struct scenario *written,
                                      const struct topology *topology,
                                      const struct ha_settings *settings,
                                      const struct capacity *capacity);
/* The part of scenario_resolve() for a connection string. */
void scenario_fit_url(struct arena *arena, const struct topology *topology,
                      struct scenario *scenario);
/* Of the workload and the probes together; 0: as many as the server takes. */
double scenario_writes_per_second(const struct scenario *scenario, const struct topology_url *url);
bool scenario_may_fail_over(const struct scenario *scenario);
/* The longest time for which the step holds its fault. */
int64_t scenario_hold_ms(const struct step *step, const struct limits *limits);
/* The parameters of a ramp's level, counted from 0; NULL after the last. New reference. */
json_t *scenario_level(const struct step *step, size_t index);
/* The planned time of all levels. */
int64_t scenario_ramp_ms(const struct step *step);
/* The file of that name, or else the shipped one, or else NAME.yaml or NAME.yml. */
const char *scenario_find(struct arena *arena, const char *name);
/* The whole resolved scenario for the journal. */
json_t *scenario_json(const struct scenario *scenario);

/* For a replay: what scenario_json() gave, as a file without the method. New reference. */
json_t *scenario_file_json(const json_t *recorded);
/* A duration as a scenario file has it. New reference. */
json_t *scenario_duration(int64_t ms);
/* A recorded step as a scenario file has it, apart from nodes, sizes and timing. New reference. */
json_t *scenario_step_file(const struct run_step *step);
/* A recorded rate as a scenario file has it. New reference. */
json_t *scenario_rate(const json_t *rate);
/* Recorded `loads` as a scenario file has them, with their scripts inline. New reference. */
json_t *scenario_loads_file(const json_t *loads);
/* A line for each load, for the plan. */
void scenario_loads_text(const struct scenario *scenario, const struct topology *topology,
                         struct buffer *text);
/* load/wal_plan.c. `state` may be NULL; `backlogs` are of enum probe_backlog. */
void scenario_wal_text(const struct scenario *scenario, const struct topology *topology,
                       const struct ha_state *state, struct buffer *text);
bool scenario_generates_wal(const struct scenario *scenario, const struct topology *topology);
bool scenario_waits_for(const struct scenario *scenario, unsigned backlogs);
bool scenario_measures_archiver(const struct scenario *scenario);
/* The node that runs a load; NULL if the topology has no such client node. */
const struct topology_node *scenario_load_node(const json_t *load, const struct topology *topology);
/* What a workload takes; its rate is a text in a file and a number when it is recorded. */
extern const struct param scenario_workload_params[];

json_t *scenario_own(struct arena *arena, json_t *json); /* the arena then owns the value */

#endif
