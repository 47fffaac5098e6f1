/* SPDX-License-Identifier: MIT */
/* The other nodes and the HA manager, as a fault sees them. */
#ifndef ORDEAL_FAULTS_CLUSTER_H
#define ORDEAL_FAULTS_CLUSTER_H

/* A node as a fault sees it. */
struct fault_peer {
    const char *name, *address;
    const char *application_name; /* as a standby, and as a member of its HA manager */
    bool dcs;                     /* it has the role dcs */
    bool lacks_database;          /* it does not have the role database */
};

/* The HA manager's REST API on each database node. Files lie on the nodes; NULL: not given. */
struct fault_api {
    int port; /* 0: the manager has no API */
    bool tls;
    const char *ca, *certificate, *key;
    const char *user, *password_file;
};

/* The HA manager as the nodes know it. */
struct fault_ha {
    bool may_restart;    /* Ordeal itself may stop and start PostgreSQL */
    const char *process; /* its daemon on database nodes, for node_manager_find(); NULL: unknown */
    struct fault_api api;
    const char *const *dcs; /* addresses of DCS hosts that have no agent; NULL: none */
    int dcs_port;
};

#endif
