/* SPDX-License-Identifier: MIT */
/* The CA and the certificates in the topology's PKI directory, on the orchestrator's host. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_CERTIFICATES_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_CERTIFICATES_H

#include "lib/base/buffer.h"
#include "lib/rpc/tls.h"
#include "topologies/topology.h"

struct certificate_plan {
    bool new_ca, new_orchestrator;
    bool *new_nodes; /* in the order of the topology's nodes */
};

/*
 * Finds what is missing, expires soon or is signed by another CA; with `renew`, every certificate
 * but the CA's. Changes nothing, and appends a line to `text` for each change.
 */
enum status certificates_plan(struct arena *arena, const struct topology *topology, bool renew,
                              struct certificate_plan *ret_plan, struct buffer *text,
                              struct error *err);
enum status certificates_issue(struct arena *arena, const struct topology *topology,
                               const struct certificate_plan *plan, struct error *err);
struct tls_files certificates_of_node(struct arena *arena, const struct topology *topology,
                                      const struct topology_node *node);
/* Prints a warning about the certificate that expires first, if that is soon. */
void certificates_warn(struct arena *arena, const struct topology *topology);

#endif
