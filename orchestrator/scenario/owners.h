/* SPDX-License-Identifier: MIT */
/*
 * What the owners of the nodes say to a run: asked before anything is changed, heard when somebody
 * pulls the lever of a node in the middle.
 */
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
/* The first refusal in a result of node.permits; STATUS_OK: there is none. */
MUST_CHECK enum status owners_answer(const json_t *result, struct error *err);
/* "halted by jane@ops1 since 2026-11-30T13:33:19.123Z: disk alarm" */
const char *owners_halt_text(struct arena *arena, const json_t *halted);
/* Why a run ends when a node is halted: STATUS_ABORTED. */
enum status owners_halt_reason(const char *node, const json_t *halted, struct error *err);

#endif
