/* SPDX-License-Identifier: MIT */
/*
 * Impairment by netem, on a veth pair of the fault's own. The host's devices get no qdisc and no
 * filter, and their own ones see each packet once, after the impairment.
 *
 *     postrouting     selected packets get a bit of the mark, one for each kind of fault
 *     egress of eth0  clears the bit and forwards to NAMEa, which splits GSO packets
 *     ingress NAMEb   forwards to the egress of NAMEb, whose root qdisc is netem
 *     ingress NAMEa   forwards to eth0, where the bit of another fault may send it round again
 *
 * This needs the egress hook of nftables (Linux 5.16) and routes through Ethernet devices.
 */
#ifndef ORDEAL_FAULTS_NETEM_H
#define ORDEAL_FAULTS_NETEM_H

#include "faults/network/impairment_backend.h"

extern const struct impairment_backend netem_backend;

#endif
