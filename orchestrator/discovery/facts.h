/* SPDX-License-Identifier: MIT */
/*
 * What `ordeal init` has found on a cluster's hosts. survey.h collects it over SSH, and describe.h
 * turns it into a topology. Texts that were not found are NULL. Only `archive_command` can hold a
 * secret.
 */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_FACTS_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_FACTS_H

#include "lib/data/texts.h"
#include "topologies/ssh/destination.h"
#include "topologies/topology.h"

enum { FOUND_HOSTS_MAX = 32 };

/* A running postmaster. */
struct found_server {
    int64_t port, version;
    const char *data, *real_data; /* as the server names it; without symbolic links */
    const char *bin, *owner;
    const char *cgroup;       /* "/system.slice/patroni.service" */
    const char *manager_file; /* the data_file of a manager, if the directory has one */
    /* In a container, its path there; `data` is then the host's, if there is one. */
    const char *container_data;
};

struct found_settings {
    bool primary;
    int64_t data_bytes; /* of a primary */
    const char *system_identifier, *cluster_name, *listen_addresses;
    const char *synchronous_standby_names, *synchronous_commit;
    const char *archive_command, *archive_library; /* NULL if they archive nothing */
    const char *conninfo_name;                     /* application_name in primary_conninfo */
    struct texts idle_slots;                       /* physical slots that nothing uses */
};

struct found_volume {
    const char *mount_point, *type;
    const char *file_system; /* equal for two paths on the same one */
    const char *shared_with; /* a path on it that no fault may affect */
    struct texts disks;      /* "nvme0n1: MODEL, firmware REVISION" */
};

struct found_archiver {
    const char *tool, *program, *config, *stanza;
    const char *wrapper;    /* the script through which archive_command calls it */
    const char *repository; /* a directory */
    const char *inherited;  /* the names of its variables in a container's environment */
    struct texts obstacles; /* named in describe_archive.c */
    struct texts prefix;    /* argv before `program` that sets its environment */
    struct texts needed;    /* `program`, `config` and the files that `prefix` uses */
};

/* A running HA manager. */
struct found_manager {
    const struct manager *kind;
    const char *scope, *name, *version; /* `scope` names the cluster, and `name` the member */
    const char *site;                   /* or NULL */
    struct topology_api api;            /* without password_file */
    const char *api_guess;              /* what is uncertain about `api` */
    const char *dcs_kind;
    struct texts dcs_hosts;      /* "HOST[:PORT]" */
    struct topology_api dcs_api; /* of the first of them; files that are not set are "" */
};

/* How a host resolves a name or an address. */
struct found_lookup {
    const char *host, *address;
    const char *source; /* its own address on the route there */
    struct texts names;
    const struct found_lookup *next;
};

struct found_path {
    const char *path;
    const char *identity; /* equal on hosts that share it */
    const struct found_path *next;
};

struct remote;

struct found_host {
    struct remote *remote;   /* while the survey runs */
    const char *destination; /* of the SSH login that worked */
    const char *hostname;
    const char *identity;     /* of its kernel and network namespace */
    const char *login_cgroup; /* of the SSH session */
    struct texts addresses;   /* without loopback; IPv4 first */
    struct texts added;       /* those of them that may be virtual */
    struct texts daemons;     /* "etcd", "haproxy", "pgbouncer", "repmgrd", ... */
    struct texts haproxy;     /* lines of its configuration */
    struct texts ports;       /* on which something listens, in decimal */
    LIST_OF(struct found_server) servers;
    const struct found_lookup *lookups;
    const struct found_path *paths; /* those that the archive needs, where they exist */

    /* Of a member; a host without `server` is a client. */
    const struct found_server *server;
    struct found_settings settings;
    const struct found_manager *manager;
    const char *reported_address; /* by the manager, or by the other end of replication */
    const char *application_name; /* in pg_stat_replication */
    bool cascades;                /* it streams from a standby */
    struct texts dcs_servers;     /* the hosts behind its Consul agent or etcd proxy */
    struct found_volume data, wal;
    struct found_archiver archiver;
};

struct found_cluster {
    size_t count;
    struct found_host *hosts[FOUND_HOSTS_MAX]; /* members first */
    const struct found_host *primary;
    const json_t *manager_config; /* for the whole cluster; only the manager reads it */
    struct texts left_out;        /* sentences about members that are not among the hosts */
    /* From the caller. */
    struct {
        const char *programs, *config, *state; /* the directories that deploy creates */
    } site;
    const char *endpoint_host;
    int64_t endpoint_port;
    struct topology_ssh ssh;
};

/* A member of a JSON object; NULL if it is missing or empty. */
const char *found_text(const json_t *object, const char *key);
/* The server's answer, whose JSON must outlive the result. */
struct found_settings found_settings_read(struct arena *arena, const json_t *answer);

/* NULL when the host could not resolve it. */
const struct found_lookup *found_lookup(const struct found_host *host, const char *name);
/* The identity of a path on the host; NULL when it does not exist there. */
const char *found_path(const struct found_host *host, const char *path);
/* An address to which the routes of the other hosts are looked up; NULL for a client. */
const char *found_contact(const struct found_host *host);
/* The host that has this address, or NULL. */
struct found_host *found_by_address(const struct found_cluster *cluster, const char *address);

/* "[USER@]HOST[:PORT]" in parts. An invalid text becomes the host, and fails where it is used. */
struct ssh_destination found_target_read(struct arena *arena, const char *text);
const char *found_target_text(struct arena *arena, struct ssh_destination target);
/* An IP address in its canonical form; any other text is returned as it is. */
const char *found_address_text(struct arena *arena, const char *address);

#endif
