/* SPDX-License-Identifier: MIT */
/*
 * The descriptors of the parts (run_part.h), and what the phases and steps may ask of each. These
 * functions do nothing, or return nothing, in a run that does not have the part.
 */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_PARTS_PARTS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_PARTS_PARTS_H

#include "orchestrator/engine/engine_state.h"

extern const struct run_part part_integrity;

extern const struct run_part part_settings;
/* Its confirm(), for a dry run. */
enum status settings_check(struct engine *engine, struct error *err);
/* They are the HA manager's, and so must last until the cluster is back. */
bool settings_pace_recovery(const struct engine *engine);

extern const struct run_part part_alerts;
/* The step expects an alert, which has not fired yet, and still can in time. */
bool alerts_are_awaited(const struct step_run *run);
int64_t alerts_end_limit_ms(const struct engine *engine); /* of the next one */
/* In a run that judges alerts: waits until those of its faults have ended. */
enum status alerts_await_end(struct engine *engine, int64_t recovered_ns, struct error *err);

extern const struct run_part part_leftovers;
/* Instead of its end(), if the run ends before any change: the agents drop the saved state. */
void leftovers_discard(struct engine *engine);

extern const struct run_part part_units;
/* A fault goes to that node, whose effect is measured from now on. */
void units_hit(struct engine *engine, const struct topology_node *node);
/* From now on any unit is started that stays down on that node (NULL: on all nodes). */
void units_release(struct engine *engine, const struct topology_node *node);

extern const struct run_part part_logs;
/* In any run: appends the output of programs that failed on that node to logs/NODE-programs.log. */
void logs_keep_output(struct engine *engine, const char *node, const char *text);
/* From now on the same for the orchestrator's own programs, in logs/programs.log. */
void logs_keep_own_output(struct engine *engine);

extern const struct run_part part_samples;
void samples_keep_now(struct engine *engine); /* a step begins or ends */

extern const struct run_part part_members;
/* The standbys' lag at the last survey of the method; without one, `items` is NULL. */
struct standby_lags members_standby_lags(const struct engine *engine);
/* After its collect(): the primary that the standbys were compared with, or NULL. */
const struct ha_member *members_compared_primary(const struct engine *engine);
enum status members_await_replay(struct engine *engine, uint64_t lsn, struct error *err);
/* In any run, before the load: lets the checks tell which slots the run has left behind. */
enum status members_journal_slots(struct engine *engine, struct error *err);

extern const struct run_part part_manager;
bool manager_has_begun(const struct engine *engine);

extern const struct run_part part_tables;
enum status tables_create(struct engine *engine, struct error *err); /* in any run */

extern const struct run_part part_archive;
/* Early in the preflight: refuses checks that the topology's archive cannot serve. */
void archive_check_topology(struct engine *engine);
/* At its undo: journals that a fault on the store had no effect, if the archiver never waited. */
void archive_traffic_evaluate(struct injection *injection);
/* After the recovery, under the load: lets the samplers see how fast a backlog is stored. */
enum status archiver_watch(struct engine *engine, struct error *err);

extern const struct run_part part_consumers;
/* In any run: the first of the scenario's checks that needs this part, or NULL. */
const char *consumers_needed_by(const struct engine *engine);
bool consumers_have_slots(const struct engine *engine);
/* Also that of the publication; NULL if the run has no consumer. */
const char *consumer_slot_name(const struct engine *engine);
/* Within a step, a missing copy is a finding. With `step` NULL it is an error. */
enum status consumer_slot_await_copies(struct engine *engine, const char *step, struct error *err);

extern const struct run_part part_user_loads;
/* After the baseline: STATUS_FAILED if a load keeps failing without doing any work. */
enum status user_loads_working(struct engine *engine, struct error *err);

extern const struct run_part part_takeover;
bool takeover_is_checked(const struct engine *engine); /* the scenario names the check members */
/* Why that step must not make its switchover, or NULL. */
const char *takeover_obstacle(const struct step_run *run, const struct target_scope *scope);
/* Journals why the member is not promoted, and returns that as a sentence. */
const char *takeover_decline(struct engine *engine, const struct topology_node *node,
                             const char *why);
/* Blocks while it tries a new primary. `unhealthy`: why the wait for the cluster failed, or NULL.
 */
enum status takeover_try(struct engine *engine, const char *unhealthy, struct error *err);
/* Blocks. After the recovery, and before the undo of an erase gives the member its files back. */
void takeover_examine_rebuilt(struct engine *engine);

extern const struct run_part part_stated_load;
bool stated_load_is_needed(const struct engine *engine); /* in any run */
bool stated_load_is_measured(const struct engine *engine);
/* Skips all steps if the load is not reached. */
enum status stated_load_await(struct engine *engine, struct error *err);
/* Whether the step holds up replay under the guard; and whether it must let go now. */
bool guard_watches(const struct step_run *run);
bool guard_releases(const struct step_run *run);
void stated_load_require(struct engine *engine); /* as a step begins */
void stated_load_stop(struct engine *engine);    /* does not block */
/* Judges the load just before a step acts. True: it needs more time, so ask again soon. */
bool stated_load_delays(const struct step_run *run, const struct ha_state *state);
int64_t stated_load_build_ms(const struct engine *engine); /* of its table; an estimate */
void stated_load_method_ended(struct engine *engine);

extern const struct run_part part_member_errors;
void member_errors_note(struct engine *engine, const struct ha_state *state,
                        const struct event_recovery_timeout *timeout);
bool member_is_catching_up(const struct ha_member *member);
void member_errors_note_rejoin(struct engine *engine, const char *node, const char *how);

extern const struct run_part part_url;
void url_survey(struct step_run *run); /* these two are for its struct run_access */
void url_fit_load(struct engine *engine);

#endif
