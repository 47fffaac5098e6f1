/* SPDX-License-Identifier: MIT */
#include "topologies/lab/services/etcd.h"

void lab_etcd_config(const struct lab_spec *spec, const struct lab_node *node, struct buffer *text)
{
    const char *separator = "";

    buffer_printf(text,
                  "# Written by `ordeal lab up`.\n"
                  "name: \"%s\"\n"
                  "data-dir: " NODE_ETCD "/data\n"
                  "listen-client-urls: http://%s:%d,http://127.0.0.1:%d\n"
                  "advertise-client-urls: http://%s:%d\n"
                  "listen-peer-urls: http://%s:%d\n"
                  "initial-advertise-peer-urls: http://%s:%d\n",
                  node->name, node->address, ETCD_CLIENT_PORT, ETCD_CLIENT_PORT, node->address,
                  ETCD_CLIENT_PORT, node->address, ETCD_PEER_PORT, node->address, ETCD_PEER_PORT);
    /* Patroni speaks to the gateway, which a configuration file turns off unless it is named. */
    buffer_puts(text, "enable-grpc-gateway: true\n"
                      "auto-compaction-mode: periodic\n"
                      "auto-compaction-retention: 1h\n"
                      "snapshot-count: 10000\n"
                      "max-wals: 1\n"
                      "initial-cluster: ");
    for (size_t i = 0; i < spec->node_count; i++) {
        if ((spec->nodes[i].roles & ROLE_DCS) == 0)
            continue;
        buffer_printf(text, "%s%s=http://%s:%d", separator, spec->nodes[i].name,
                      spec->nodes[i].address, ETCD_PEER_PORT);
        separator = ",";
    }
    buffer_puts(text, "\n");
}
