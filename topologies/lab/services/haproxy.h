/* SPDX-License-Identifier: MIT */
/* HAProxy on the node with the role proxy: it asks the manager's REST API who the primary is. */
#ifndef ORDEAL_TOPOLOGIES_LAB_HAPROXY_H
#define ORDEAL_TOPOLOGIES_LAB_HAPROXY_H

#include "lib/base/buffer.h"
#include "topologies/lab/lab.h"

#define HAPROXY_PROGRAM "haproxy"
#define HAPROXY_CONFIG NODE_SYSTEM "/haproxy.cfg"
enum { HAPROXY_PORT = 5000, HAPROXY_READ_PORT = 5001 };

void lab_haproxy_config(const struct lab_spec *spec, struct buffer *text);

#endif
