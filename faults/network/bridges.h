/* SPDX-License-Identifier: MIT */
/*
 * Extends the rules of partition.h to the containers on this host's bridges, whose packets are
 * forwarded and so pass neither input nor output.
 *
 * A container is part of its node: it loses the same peers, and its traffic with the host and with
 * other containers counts as loopback. The rules name neither its address nor its bridge, which an
 * engine may replace on a restart. They apply to every bridge but the outer ones, which lead to
 * other hosts. Connection tracking tells the published port of a connection.
 */
#ifndef ORDEAL_FAULTS_BRIDGES_H
#define ORDEAL_FAULTS_BRIDGES_H

#include "faults/fault.h"
#include "lib/base/buffer.h"

/* `outer`: the device with the node's address, and bridges with other ports than containers'. */
STRUCT(bridges, REQUIRED(TEXTS, outer));

struct partition;
struct partition_chain;

/* Completes a record, unless this host forwards nothing. */
void bridges_record(const struct fault_context *context, struct partition *partition);
enum status bridges_check(const struct bridges *bridges, struct error *err);
/* Matches a packet that comes `from` a container, or else goes to one. */
const char *bridges_match(struct arena *arena, const struct bridges *bridges, bool from);
/* The chains for the fault's table. They use the counters of the host's own chains. */
void bridges_write_chains(const struct partition *partition, const struct partition_chain *chain,
                          struct buffer *script);
/* The table for DCS traffic within one bridge, which the family inet sees only by br_netfilter. */
void bridges_write_table(const struct partition *partition, struct buffer *script);
void bridges_write_removal(const struct partition *partition, struct buffer *script);

#endif
