/* SPDX-License-Identifier: MIT */
/*
 * All nodes asked until they are as they were before, or until what differs has shown itself in
 * every look: what is just ending, and what comes and goes, is no residue.
 */
#ifndef ORDEAL_ORCHESTRATOR_RESIDUE_AUDIT_H
#define ORDEAL_ORCHESTRATOR_RESIDUE_AUDIT_H

#include "orchestrator/residue/residue.h"
#include "topologies/cluster/cluster.h"

struct residue_audit {
    struct arena *arena;
    struct cluster *cluster;
    const struct topology *topology;
    const struct ha_driver *manager;
    const json_t *before; /* object: a fingerprint a node; a node without one was not looked at */
    bool must_know;       /* and is then not confirmed clean, whatever it says now */
    /* Told of every fingerprint that is taken; may be NULL. */
    void (*taken)(void *argument, const char *node, const json_t *fingerprint);
    void *argument;
    /* Filled, one a node of the topology. */
    bool *clean;
    json_t **found; /* arrays of differences; the caller's */
    bool told;      /* some server told of the cluster as a whole */
};

void residue_audit(struct residue_audit *audit);
/*
 * Sends one request to all nodes at once, except those with `skip[i]` (NULL: none). Takes `params`.
 * Returns an entry for each node, whose `node` is NULL if it was skipped. The caller owns the
 * results.
 */
struct cluster_request *residue_ask(const struct residue_audit *audit, const char *method,
                                    json_t *params, const bool *skip);

#endif
