/* SPDX-License-Identifier: MIT */
/* etcd on the nodes with the role dcs. */
#ifndef ORDEAL_TOPOLOGIES_LAB_ETCD_H
#define ORDEAL_TOPOLOGIES_LAB_ETCD_H

#include "lib/base/buffer.h"
#include "topologies/lab/lab.h"

#define ETCD_PROGRAM "etcd"
#define NODE_ETCD NODE_SYSTEM "/etcd"
#define ETCD_CONFIG NODE_ETCD "/etcd.yml"
enum { ETCD_CLIENT_PORT = 2379, ETCD_PEER_PORT = 2380 };

void lab_etcd_config(const struct lab_spec *spec, const struct lab_node *node, struct buffer *text);

#endif
