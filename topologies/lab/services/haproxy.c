/* SPDX-License-Identifier: MIT */
#include "topologies/lab/services/haproxy.h"

#include <sys/resource.h>

/* Room for a connection storm: HAProxy needs two descriptors for each client, and some more. */
static int most_clients(void)
{
    enum { WANTED = 8000, SPARE_FILES = 200 };
    struct rlimit files = {.rlim_max = 1024};

    getrlimit(RLIMIT_NOFILE, &files);
    return files.rlim_max >= 2 * WANTED + SPARE_FILES ? WANTED
                                                      : ((int) files.rlim_max - SPARE_FILES) / 2;
}

static void put_listener(const struct lab_spec *spec, const char *name, int port, const char *check,
                         struct buffer *text)
{
    buffer_printf(text,
                  "listen %s\n"
                  "    bind :%d\n"
                  "    option httpchk OPTIONS %s\n"
                  "    http-check expect status 200\n"
                  "    default-server inter %d fastinter %d rise %d fall %d on-marked-down "
                  "shutdown-sessions\n",
                  name, port, check, (int) spec->endpoint.interval_ms,
                  (int) spec->endpoint.fast_interval_ms, (int) spec->endpoint.rise,
                  (int) spec->endpoint.fall);
    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & ROLE_DATABASE) != 0)
            buffer_printf(text, "    server %s %s:%d check port %d\n", spec->nodes[i].name,
                          spec->nodes[i].address, (int) spec->port, spec->ha.daemon->api_port);
}

void lab_haproxy_config(const struct lab_spec *spec, struct buffer *text)
{
    buffer_printf(text,
                  "# Written by `ordeal lab up`.\n"
                  "global\n"
                  "    maxconn %d\n"
                  "    nbthread 1\n"
                  "    stats socket /run/haproxy.sock mode 600\n"
                  "defaults\n"
                  "    mode tcp\n"
                  "    retries 2\n"
                  "    timeout connect 3s\n"
                  "    timeout check 3s\n"
                  "    timeout client 24h\n"
                  "    timeout server 24h\n",
                  most_clients());
    put_listener(spec, "primary", HAPROXY_PORT, spec->ha.daemon->primary_path, text);
    if (spec->read_check != NULL)
        put_listener(spec, "replicas", HAPROXY_READ_PORT, spec->read_check, text);
}
