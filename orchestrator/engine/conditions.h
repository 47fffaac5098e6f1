/* SPDX-License-Identifier: MIT */
/* What decides whether a run goes on: the steady state, and the stop conditions. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_CONDITIONS_H
#define ORDEAL_ORCHESTRATOR_ENGINE_CONDITIONS_H

#include "orchestrator/engine/engine_state.h"

/* ---- steady_state.c ---- */
enum { STEADY_MS = 10000 }; /* a node that answers late on a busy host gets a while */
enum steady_when { STEADY_BEFORE, STEADY_AFTER };
/*
 * Asks the scenario's probes until they hold or the deadline has passed, and journals them. Before
 * the method every member must be in its place, too. STATUS_FAILED says what is not as it should
 * be; what cannot be asked is not.
 */
enum status steady_state(struct engine *engine, enum steady_when when, int64_t deadline_ns,
                         struct error *err);

/* ---- stop_probes.c, stop_queries.c: the scenario's stop conditions ---- */
void stop_probes_begin(struct engine *engine);
void stop_probes_end(struct engine *engine);
/* Part of the preflight: refuses the run if a query cannot be evaluated, or fires already. */
struct prometheus_request;
/* Blocks. Fails only when the run is aborted; what Prometheus said is in the request. */
enum status ask_prometheus(struct engine *engine, const struct prometheus_query *query,
                           struct prometheus_request *request, struct error *err);
enum status stop_queries_check(struct engine *engine, struct error *err);
void stop_queries_begin(struct engine *engine);
void stop_queries_end(struct engine *engine);
/* `value` is NAN if it is unknown. */
void stop_run(struct engine *engine, const char *probe, double value, const struct error *reason);

#endif
