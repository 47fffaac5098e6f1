/* SPDX-License-Identifier: MIT */
/* The requests that bring one member back. repair.c decides which is next. */
#ifndef ORDEAL_TOPOLOGIES_HA_MANUAL_REPAIR_STEPS_H
#define ORDEAL_TOPOLOGIES_HA_MANUAL_REPAIR_STEPS_H

#include "topologies/ha/manual/runbook.h"

enum { REPAIR_START_MS = 30000, REPAIR_STALL_MS = 10000 /* before a harder step */ };

struct repair_step {
    struct runbook *runbook;
    const struct topology_node *node;
    const struct ha_member *member, *primary;
    int64_t deadline_ns; /* of the recovery, before ha_wait_deadline() */
};

/* STATUS_EXISTS: a rewind or rebuild has not begun, and the member's data is unchanged. */
enum status repair_take_step(const struct repair_step *step, enum repair repair, struct error *err);
/* A server that is still starting after `wait_ms` is no error: from then on its progress counts. */
enum status repair_start_server(const struct repair_step *step, int64_t wait_ms, struct error *err);
/* A copy cannot be resumed, so it may stand still for all the time that is left. Takes `params`. */
enum status repair_call_copy(const struct repair_step *step, const char *method, json_t *params,
                             json_t **ret_reply, struct error *err);
/* It replays all its WAL first, and takes writes then. `ret_state` lives as long as the runbook. */
enum status repair_start_primary(const struct repair_step *step, struct ha_state *ret_state,
                                 struct error *err);

/* ---- repair_source.c ---- */

/* Before a rewind or a rebuild. After an error none may begin; runbook.source has a lasting one. */
enum status repair_check_source(const struct repair_step *step, struct error *err);

#endif
