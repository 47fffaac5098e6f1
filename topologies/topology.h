/* SPDX-License-Identifier: MIT */
/*
 * The model of a topology file (schema ordeal/topology-1; docs/topologies.md, docs/scenarios.md).
 */
#ifndef ORDEAL_TOPOLOGIES_TOPOLOGY_H
#define ORDEAL_TOPOLOGIES_TOPOLOGY_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "lib/data/yaml.h"
#include "topologies/consumer_promise.h"
#include "topologies/prometheus_server.h"
#include "topologies/service_promise.h"
#include "topologies/topology_local.h"

enum topology_role {
    ROLE_DATABASE = 1,
    ROLE_CLIENT = 2,
    ROLE_POWER = 4,
    ROLE_DCS = 8,
    ROLE_ARCHIVE = 16,
    ROLE_PROXY = 32
};

enum { TOPOLOGY_NAME_MAX = 63 }; /* of a node: the longest application_name */

struct topology_volume {
    const char *name, *path; /* "data" -> "/var/lib/postgresql": under test */
};

struct topology_node {
    const char *name, *address, *zone;
    const char *application_name; /* as a standby, and as a member of its HA manager */
    int64_t agent_port;
    unsigned roles; /* enum topology_role, or-ed */
    size_t volume_count;
    const struct topology_volume *volumes;
    const char *cgroup; /* group in which its PostgreSQL is started, or NULL */
    const char *ssh;    /* "[USER@]HOST[:PORT]" for SSH logins; its address unless given */
    struct {            /* its own files for the REST API; NULL: those of ha.api */
        const char *ca, *certificate, *key;
    } api;
};

struct topology_credential {
    const char *user, *password_file; /* the file lies on the nodes */
    const char *database;             /* NULL: "postgres" */
};

/* The HA manager's REST API on each database node. Files lie on the nodes; NULL: not given. */
struct topology_api {
    int64_t port; /* 0: the manager has no API */
    bool tls;
    const char *ca, *certificate, *key;
    const char *user, *password_file;
};

/* How to log in to the nodes. Files are on the orchestrator's host; NULL or 0: SSH's default. */
struct topology_ssh {
    bool given;       /* the file has the section `ssh` */
    const char *user; /* `user` and `port` apply where a node's `ssh` names none */
    int64_t port;
    const char *key, *known_hosts, *config;
    const char *jump; /* as for ssh -J */
};

enum { TOPOLOGY_BOOT_MS = 600000 }; /* the default of boot-time */

struct topology {
    const char *file, *name;
    /* Who made the cluster and takes it down: "lab", or "external". */
    const char *kind;
    int64_t boot_ms; /* boot-time: from power on until a node's agent answers, at most */
    struct {
        const char *durability; /* quorum | no-loss | local | none */
        int64_t failover_ms;    /* 0: no promise */
    } promise;
    struct consumer_promise consumers;
    struct service_promise service;
    struct { /* that the promise holds for */
        bool stated, running;
        int64_t wal_rate, replay_delay_ms; /* bytes a second; either is 0 if it is not stated */
        int64_t table_bytes;
        const char *wal_rate_text;
        const struct yaml_node *programs; /* as a scenario's `loads`, and read with them; or NULL */
        bool by_programs;                 /* one of them does more than log in */
    } load;
    struct {
        const char *manager, *fence; /* control | power | script | none */
        bool management_network;     /* the control connection is one */
        bool allow_loss;             /* promote: allow-loss */
        bool from_archive;           /* rebuild: archive: where a new standby's data come from */
        int64_t rebuild_ms;          /* rebuild-time: to copy a member; 0: not given */
        int64_t detect_ms;           /* manual: no acknowledged write for so long */
        const char *const *fence_script, *const *paused_script;
        struct topology_api api;
        const char *const *dcs; /* addresses of DCS hosts that have no agent; NULL: none */
        int64_t dcs_port;       /* on which the DCS serves its clients */
    } ha;
    struct {
        int64_t version, port;
        const char *data, *bin;                 /* bin: folder of the server's programs */
        const char *container_data;             /* `data` inside its container; NULL: none */
        const char *const *start, *const *stop; /* argv arrays; NULL: pg_ctl of bin */
        const char *replication_user, *replication_password_file;
        const char *ssl_root; /* CA of the servers' certificates, on the nodes */
        struct topology_credential superuser, workload;
    } database;
    struct {
        size_t count;
        const struct topology_node **hosts; /* with an address: all database nodes */
        bool managed;                       /* routing: manager — the HA driver opens it */
        const char *address;                /* of a proxy, a virtual IP or a DNS name, or NULL */
        int64_t port;                       /* of that address */
        /* The proxy's health checks, for the predicted failover time; 0: not given. */
        int64_t check_interval_ms, fast_interval_ms, rise;
    } endpoint;
    struct {
        const char *address; /* NULL: there is none */
        int64_t port;
    } read_endpoint;
    struct { /* a path with wildcards, or "journal:UNIT"; NULL: found on the node */
        const char *postgresql, *patroni;
    } logs;
    struct {
        const char *network_namespace;      /* file to enter before dialling agents, or NULL */
        const char *ca, *certificate, *key; /* the orchestrator's, on its host */
        const char *via;                    /* auto | direct | ssh */
    } control;
    struct topology_ssh ssh;
    const struct topology_prometheus *prometheus; /* or NULL */
    struct { /* power driver: argv arrays in which "{node}" is replaced; NULL: none */
        const char *const *off, *const *cut, *const *on;
    } power;
    struct {
        const char *tool;        /* of topologies/archive; NULL: no archive to test */
        const char *listed_tool; /* instead of `tool`, if only its origin is checked */
        bool list_only;
        bool is_own; /* the user says that no other cluster uses it; also without a section */
        const char *program, *config; /* on the nodes; `config` may be NULL */
        const char *const *prefix;    /* argv before `program` that sets its environment, or NULL */
        const char *includes;         /* pgBackRest's config-include-path; NULL: the usual */
        const char *stanza;           /* of pgBackRest; "main" when not given */
        const char *files;            /* folder in which every node sees the repository, or NULL */
        const char *zone;    /* failure domain of its store, as nodes have one; NULL: not said */
        const char *scratch; /* where a restore has room; NULL: beside the agent's files */
        const char *const *restore_libraries; /* that a restored server preloads; NULL: none */
        int64_t backup_ms,
            restore_ms;           /* how long a run waits for a backup; for all that it reads */
        const char *accept_until; /* a time, for files of unknown origin; or NULL */
    } archive;
    struct topology_url *url; /* NULL: the nodes have agents */
    struct {
        size_t count;
        struct topology_action *items;
    } actions;
    size_t node_count;
    const struct topology_node *nodes;
};

/* Everything wrong is in `errors`, the status is STATUS_INVALID then. */
enum status topology_load(struct arena *arena, const char *path, struct topology **ret_topology,
                          struct yaml_errors *errors, struct error *err);
/* The same for a file that is loaded already; NULL after an error. */
struct topology *topology_read(struct arena *arena, const char *path, const struct yaml_node *root,
                               struct yaml_errors *errors);
extern const struct yaml_field topology_file_fields[];
const struct topology_node *topology_node(const struct topology *topology, const char *name);
bool topology_has_volume(const struct topology_node *node, const char *name);
/* First node with the role, or NULL. */
const struct topology_node *topology_first(const struct topology *topology,
                                           enum topology_role role);
/* The node with this application_name, which PostgreSQL compares without case, or NULL. */
const struct topology_node *topology_member(const struct topology *topology, const char *name);
/* The names of these roles, as a topology file has them. */
json_t *topology_role_names(unsigned mask);
json_t *topology_roles_schema(void);
/* The role with this name; 0, with a complaint, when there is none. */
unsigned topology_read_role(struct yaml_errors *errors, const struct yaml_node *at,
                            const char *name);
/* How many DCS hosts have no agent. */
size_t topology_dcs_hosts(const struct topology *topology);
/* Those, and the nodes with the role dcs. */
size_t topology_dcs_members(const struct topology *topology);
/* Are the database nodes in more than one zone? */
bool topology_spans_zones(const struct topology *topology);
/* Can it take nodes away and bring them back? */
bool topology_has_power(const struct topology *topology);
/* Parameters of session.open for a node. */
json_t *topology_session(const struct topology *topology, const struct topology_node *node,
                         const char *run, int64_t lease_ms);
/* An item of `load.programs` with a user, but neither pgbench nor a command. */
bool topology_load_is_login(const struct yaml_node *load);

#endif
