/* SPDX-License-Identifier: MIT */
/* The refusals of the nodes' policies before a run, and their emergency stops during it. */
#ifndef ORDEAL_ORCHESTRATOR_OWNERS_H
#define ORDEAL_ORCHESTRATOR_OWNERS_H

#include <jansson.h>

#include "orchestrator/scenario/scenario.h"
#include "topologies/cluster/cluster.h"

struct owner_refusal {
    const char *node, *text, *hint;
    const struct step *step; /* that would do it; NULL: the node refuses the run itself */
};

/*
 * Every node is asked for all that the scenario may do to it, whoever is primary by then. `refused`
 * is called for each refusal, with texts that live as long as the arena.
 */
void owners_ask(struct arena *arena, struct cluster *cluster, const struct topology *topology,
                const struct scenario *scenario,
                void (*refused)(void *argument, const struct owner_refusal *refusal),
                void *argument);
/* The first refusal in a reply to node.permits; STATUS_OK: there is none. */
enum status owners_answer(const json_t *result, struct error *err);
/* "halted by jane@ops1 since 2026-11-30T13:33:19.123Z: disk alarm" */
const char *owners_halt_text(struct arena *arena, const struct emergency_stop *stop);
/* Why a run ends on the notification node.halted: STATUS_ABORTED. */
stored_status owners_halt_reason(const char *node, const json_t *halted, struct error *err);

#endif
