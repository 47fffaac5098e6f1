/* SPDX-License-Identifier: MIT */
/*
 * What decides whether a run goes on: the steady state, stop conditions, and the operator of a game
 * day. Part of the insides of a run, like engine_state.h, which includes this.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_CONTROL_H
#define ORDEAL_ORCHESTRATOR_ENGINE_CONTROL_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/schema/values.h"

struct engine;
struct exercise;
struct ha_member;
struct node_units;
struct postgres_preflight_reply;
struct query_watch;
struct topology_node;

/* ---- control/steady_state.c ---- */
enum { STEADY_MS = 10000 }; /* a node that answers late on a busy host gets a while */
enum steady_when { STEADY_BEFORE, STEADY_AFTER };
/*
 * Asks the scenario's probes until they hold or the deadline has passed, and journals them. Before
 * the method every member must be in its place, too. STATUS_FAILED says what is not as it should
 * be; what cannot be asked is not.
 */
MUST_CHECK enum status steady_state(struct engine *engine, enum steady_when when,
                                    int64_t deadline_ns, struct error *err);

/* ---- control/stop_probes.c, control/stop_queries.c: the scenario's stop conditions ---- */
void stop_probes_begin(struct engine *engine);
void stop_probes_end(struct engine *engine);
/* Part of the preflight: refuses the run if a query cannot be evaluated, or fires already. */
MUST_CHECK enum status stop_queries_check(struct engine *engine, struct error *err);
void stop_queries_begin(struct engine *engine);
void stop_queries_end(struct engine *engine);
/* Takes `value`. */
void stop_run(struct engine *engine, const char *probe, json_t *value, const struct error *reason);

/* ---- control/units.c: systemd's units ---- */
/* Before the first fault. From then on, an HA manager is started if its server runs without it. */
void units_watch(struct engine *engine);
/* A fault goes to that node, whose effect is measured from now on. */
void units_hit(struct engine *engine, const struct topology_node *node);
/* From now on any unit is started that stays down on that node (NULL: on all nodes). */
void units_release(struct engine *engine, const struct topology_node *node);
void units_end(struct engine *engine);

/* ---- control/exercise.c: a game day, in the order of the calls ---- */
MUST_CHECK enum status exercise_new(struct engine *engine, struct error *err);
void exercise_connected(struct exercise *exercise);
/* After the baseline: withholds every step, and asks about the first ones. */
void exercise_ask(struct exercise *exercise);
bool exercise_may_start(const struct engine *engine);
void exercise_start(struct exercise *exercise);
/* After the last event: takes the closing notes, and ends the live page. */
void exercise_close(struct exercise *exercise);
void exercise_free(struct exercise *exercise); /* NULL is allowed */

/* ---- connections.c ---- */

void connections_begin(struct engine *engine);
void connections_refresh(struct engine *engine);

/* ---- archive_traffic.c ---- */

struct ha_state;
struct injection;
void archive_traffic_poll(struct engine *engine, const struct ha_state *state);
/* At its undo: journals that a fault on the store had no effect, if the archiver never waited. */
void archive_traffic_judge(struct injection *injection);

/* ---- member_errors.c ---- */

/* `missing` is that of the event recovery.timeout. */
void member_errors_note(struct engine *engine, const struct ha_state *state, const json_t *missing);
void member_errors_note_rejoin(struct engine *engine, const char *node, const char *how);
/* After the logs were fetched. */
void member_errors_journal(struct engine *engine);

/* ---- engine_settings.c: what options->settings asks for, if anything ---- */

MUST_CHECK enum status settings_check(struct engine *engine, struct error *err);
MUST_CHECK enum status settings_begin(struct engine *engine, struct error *err);
void settings_end(struct engine *engine);
/* The longest that the run may hold them; the guardian ends them then. */
int64_t settings_longest_ms(const struct engine *engine);

/* ---- control/consumers.c: the consumer of the change stream, and the readers ---- */

struct facts;

struct consumers {
    struct injection *slots;       /* one for each database node; NULL without a consumer */
    const struct ha_state *before; /* the members before the load */
    bool started;
    size_t readers;
};

/* Both are parts of the preflight: one for what the topology lacks, one with the servers' facts. */
void consumers_fit(struct engine *engine);
void consumers_check(struct engine *engine, const struct facts *facts);
/* Between the creation of the tables and the load. */
MUST_CHECK enum status consumers_begin(struct engine *engine, struct error *err);
/* After the load. Removes the slot. */
void consumers_end(struct engine *engine, bool recovered);

/* ---- control/consumer_slot.c ---- */

/* Also that of the publication; NULL if the run has no consumer. */
const char *consumer_slot_name(const struct engine *engine);
void consumer_slot_check(struct engine *engine);
/* Returns when the primary has it. */
MUST_CHECK enum status consumer_slot_create(struct engine *engine, struct error *err);
/* Within a step, a missing copy is a finding. With `step` NULL it is an error. */
MUST_CHECK enum status consumer_slot_await_copies(struct engine *engine, const char *step,
                                                  struct error *err);
void consumer_slot_remove(struct engine *engine);

/* ---- control/stated_load.c: the topology's `load`, in the order of the calls ---- */

struct step_run;

void stated_load_check(struct engine *engine);
MUST_CHECK enum status stated_load_begin(struct engine *engine, struct error *err);
/* Skips all steps if the load is not reached. */
MUST_CHECK enum status stated_load_await(struct engine *engine, struct error *err);
/* Whether the step holds up replay under the guard; and whether it must let go now. */
bool guard_watches(const struct step_run *run);
bool guard_releases(const struct step_run *run);
void stated_load_require(struct engine *engine); /* as a step begins */
void stated_load_stop(struct engine *engine);    /* does not block */
void stated_load_method_ended(struct engine *engine);
void stated_load_end(struct engine *engine);

/* ---- control/url_run.c: a run through a connection string ---- */

struct url_run {
    const struct preflight_access *access;
    struct opt_int lock; /* of run_lock_take() */
    json_t *servers;     /* of load.ended */
    bool read;           /* the workload's table */
};

/* Part of the preflight; `server` may be NULL. */
void url_preflight(struct engine *engine, const struct postgres_preflight_reply *server);
void url_begin(struct engine *engine); /* before the run's schema is created */
void url_compare_primaries(struct engine *engine, const struct ha_member *primary);
void url_end(struct engine *engine); /* drops the schema, which is all that could be left */

#endif
