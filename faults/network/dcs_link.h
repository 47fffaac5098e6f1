/* SPDX-License-Identifier: MIT */
/*
 * What a partition with `only: dcs` needs beyond the rules of partition.h.
 *
 * It cuts TCP to the DCS port on loopback, too. But etcd serves its JSON API, which Patroni uses,
 * through a gRPC connection to its own client port: cutting that one would take the member away
 * from every other node. So etcd's connections to itself are exempt: those that exist, by their
 * ports, and later ones by etcd's user, provided that the HA manager runs as another user.
 */
#ifndef ORDEAL_FAULTS_DCS_LINK_H
#define ORDEAL_FAULTS_DCS_LINK_H

#include "faults/common/networks.h"
#include "faults/fault.h"
#include "lib/base/buffer.h"

/* The ports and the user of etcd's connections to itself, and the addresses of the topology. */
STRUCT(dcs_link, REQUIRED(VALUE_LIST, own_ports), REQUIRED(TEXTS, known),
       OPTIONAL(BITS(32), own_uid));

struct partition;

enum status dcs_link_record(const struct fault_context *context, const struct dcs_link **ret_link,
                            struct error *err);
/* The set of exempt ports and the chain that adds to it. */
void dcs_link_write_objects(const struct dcs_link *link, int port, int priority,
                            struct buffer *script);
/* One rule for the input or output chain. */
void dcs_link_write_exemption(int port, bool input, struct buffer *script);
/*
 * Completes an observation of new connections with the established ones. One that leads to a DCS
 * host unknown to the topology is not cut, which makes the effect partial. So does one
 * within a container.
 */
enum status dcs_link_observe(const struct partition *record, struct networks networks,
                             struct observation *observation, struct error *err);
/* Does an etcd member run here, and not just a proxy or a gateway? */
bool dcs_link_has_local_etcd(void);

#endif
