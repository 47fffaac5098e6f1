/* SPDX-License-Identifier: MIT */
/* What the files describe*.c share. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_DESCRIBING_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_DESCRIBING_H

#include "orchestrator/audit/haproxy.h"
#include "orchestrator/discovery/describe/draft.h"
#include "orchestrator/discovery/manager.h"

struct described_node {
    const struct found_host *host;
    const char *name;
    const char *address, *address_guess;
    const char *application_name, *application_name_guess;
    bool is_dcs;
    bool virtual_login; /* its SSH destination is a virtual IP */
};

struct describing {
    struct arena *arena;
    struct draft *draft;
    const struct found_cluster *cluster;
    const struct found_host *primary;
    size_t count, member_count;
    struct described_node nodes[FOUND_HOSTS_MAX]; /* members by name, then clients */
    bool own_ca, own_certificate; /* the members differ in these files of the REST API */
    struct {
        const char *address, *guess;
        const struct described_node *proxy; /* whose HAProxy `checks` describes */
        struct haproxy_checks checks;
        bool is_allowance; /* `checks` was not read from any configuration */
    } endpoint;
};

/* These two fill `nodes` and `endpoint`, before anything is written. */
void describe_choose_nodes(struct describing *describing);
void describe_choose_endpoint(struct describing *describing);

/* The endpoint as the first client resolves it, or NULL. */
const char *describe_endpoint_address(const struct found_cluster *cluster);
/* The node that has this address, or NULL. */
struct described_node *describe_node_at(struct describing *describing, const char *address);
const char *describe_name_of(const struct describing *describing, const struct found_host *host);
/* "patroni.service", or NULL when no systemd service contains the server. */
const char *describe_unit_of(struct arena *arena, const struct found_server *server);

/* Each writes one section. describe_ha() also sets `is_dcs` and `own_*` for describe_nodes(). */
void describe_promise(struct describing *describing);
void describe_ha(struct describing *describing);
void describe_endpoint(struct describing *describing);
void describe_archive(struct describing *describing);
void describe_nodes(struct describing *describing);

#endif
