/* SPDX-License-Identifier: MIT */
/* A scenario's probes and workload, fitted to the speed of the primary (docs/load.md). */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_LOAD_FIT_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_LOAD_FIT_H

#include <jansson.h>
#include <stdint.h>

/* Both change their object, and return whether the server is so slow that they did. */
bool load_fit_probes(json_t *probes, int64_t login_ms);
bool load_fit_workload(json_t *workload, int64_t statement_us, size_t client_nodes);
/* How long a login may take before it counts as a failed attempt. */
int64_t load_fit_timeout_ms(int64_t login_ms);
/* What a new connection costs. Where the CPU is slow, that is more than the login alone takes. */
int64_t load_fit_login_ms(int64_t login_ms, int64_t statement_us);

#endif
