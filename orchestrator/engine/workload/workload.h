/* SPDX-License-Identifier: MIT */
/* What the phases and steps may ask of the workload, which every run has. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_WORKLOAD_H
#define ORDEAL_ORCHESTRATOR_ENGINE_WORKLOAD_H

#include "orchestrator/engine/run_part.h"
#include "orchestrator/engine/steps/step.h"
#include "orchestrator/progress/status_line.h"
#include "orchestrator/scenario/probe.h"

extern const struct run_part part_workload;

void load_new(struct engine *engine);             /* chooses the client nodes */
void load_fit_to_topology(struct engine *engine); /* for struct run_access */
/* The first client node, whose clock is that of the run. The preflight requires one. */
const char *load_first_node(const struct engine *engine);
bool load_is_running(const struct engine *engine);  /* it was started, and its end not awaited */
bool load_has_exited(const struct engine *engine);  /* on the first client node */
bool load_is_stopping(const struct engine *engine); /* it has been told to stop */
void load_journal_status(struct engine *engine);    /* for the live page of a game day */
enum status load_baseline(struct engine *engine, struct error *err);
/* The workload's counter at an instant of the first client node's clock. */
struct load_mark {
    int64_t at_ns, acked;
};
struct load_mark load_mark(const struct engine *engine);
/* Records the time since the mark as the baseline. */
void load_journal_baseline(struct engine *engine, struct load_mark from);
/* Under `promise.service` or for a certificate, goes on until the service is back or overdue. */
enum status service_await(struct engine *engine, struct error *err);
/* With `promise.service`, the same before the first step. */
enum status service_try_promise(struct engine *engine, struct error *err);
/*
 * Goes on for `load_ms` with more new connections, and for 10 s after a failed first attempt, other
 * than in an outage that is over.
 */
enum status load_watch_failures(struct engine *engine, int64_t load_ms, struct error *err);
int64_t load_last_ack_ns(const struct engine *engine); /* orchestrator's clock, 0: none */
int64_t load_acked_last_second(const struct engine *engine);
/* For how long no new connection has written; 0 before the first one. */
int64_t load_no_login_ms(const struct engine *engine);
double load_rate(const struct engine *engine);
struct probe_view load_view(const struct engine *engine, const struct ha_state *state);
/* For the status line. */
struct writes load_writes(const struct engine *engine);
/* The newest writer that the load or this state of the cluster knows of. */
struct writer load_writer(const struct engine *engine, const struct ha_state *state);
/* Does another node acknowledge writes now? A new timeline on the same node does not count. */
bool load_left(const struct engine *engine, const struct writer *writer);
/* A failover away from this writer is expected from here on; at first from the baseline's. */
void load_expect_move(struct engine *engine, const struct writer *writer);
const struct topology_node *load_former_writer(const struct engine *engine); /* its node, or NULL */
/* The failover that was expected last has been seen. */
bool load_moved(const struct engine *engine);
/* The load runs and has had writes acknowledged, but none within the last second. */
bool load_stalled(const struct engine *engine);

#endif
