/* SPDX-License-Identifier: MIT */
/*
 * The lab: a highly available PostgreSQL on this one host, without a container engine.
 *
 * A lab file (schema ordeal/lab-1) says which nodes there are. lab_up() builds them from
 * namespaces, loop devices and a switch in a network namespace of its own, and writes an ordinary
 * topology file; from then on everything is as on any other cluster. README.md has the picture.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_LAB_H
#define ORDEAL_TOPOLOGIES_LAB_LAB_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "lib/data/yaml.h"
#include "lib/os/loop.h"
#include "topologies/lab/names.h"
#include "topologies/topology.h"

enum { LAB_AGENT_PORT = 7432, LAB_NODES_MAX = 16 };
/* The roles of nodes that boot: the power node is the supervisor itself. */
enum { ALL_BUT_POWER = ROLE_DATABASE | ROLE_CLIENT | ROLE_ARCHIVE | ROLE_DCS | ROLE_PROXY };

struct lab_node {
    const char *name, *zone, *address;
    unsigned roles;                   /* enum topology_role, or-ed */
    int64_t memory_bytes;             /* limit of PostgreSQL's control group; 0: none */
    int64_t swap_bytes;               /* on top of memory; -1: no limit */
    int64_t cpu_percent;              /* of one core; 0: no limit */
    int64_t system_bytes, data_bytes; /* volumes; data 0: none */
    int64_t wal_bytes;                /* 0: the WAL lies on the data volume */
    int64_t link_rate;                /* bytes a second each way on its network; 0: no limit */
    int64_t boot_clock_offset_ms;     /* its boot and monotonic clocks before the host's */
};

/* Of a configuration file, from the lab file. */
struct lab_settings {
    size_t count;
    const char **names, **values;
};

struct up;

/* An HA manager that the lab runs on its database nodes, with etcd and behind HAProxy. */
struct lab_manager {
    const char *name, *title; /* as in a topology; for sentences */
    const char *const *environment;
    const char *config, *log; /* on a node; it starts as soon as `config` exists */
    const char *errors;       /* the file for its stderr, which its servers inherit */
    int64_t promise_ms;       /* the shortest failover that it can promise in a lab */
    int api_port;             /* HAProxy checks there */
    const char *primary_path; /* that only the primary answers with status 200 */
    /* Takes over the data directories, and returns when all members run. */
    enum status (*start)(struct up *up, struct error *err);
    /* In the init of a node, for as long as its loop runs. */
    enum status (*start_watchdog)(struct arena *arena, struct loop *loop, struct error *err);
};

struct lab_spec {
    const char *file, *name;
    const char *durability;
    int64_t failover_ms;
    struct consumer_promise consumers;
    struct service_promise service;
    struct lab_health_check {
        int64_t interval_ms, fast_interval_ms, rise, fall;
    } endpoint;             /* of HAProxy */
    const char *read_check; /* the path of the read endpoint's health check; NULL: there is none */
    struct {
        const char *manager, *fence, *promote, *rebuild;
        bool management_network;
        int64_t detect_ms;
        const struct lab_manager *daemon; /* NULL: the lab starts PostgreSQL itself */
        const char *version;              /* the daemon's; NULL: the one that make installs */
        bool watchdog;                    /* the daemon's */
        int64_t drive_probe_ms;           /* its limit; 0: no probe runs */
        struct lab_settings settings;     /* of its dynamic configuration */
    } ha;
    struct {
        const char *wal_rate; /* as the file has it, or NULL */
        bool application;
    } load;
    struct lab_settings kernel; /* of the database nodes */
    const char *storage; /* where the volumes lie: "memory", "disk", or "auto" until lab_up() */
    int64_t version, port;
    const char *bin; /* folder of PostgreSQL's programs; NULL: where the host has that version */
    const char *upgrade_bin;      /* to which the action `upgrade` switches a node, or NULL */
    struct lab_settings settings; /* of postgresql.conf */
    bool stock; /* PostgreSQL and its manager keep their defaults where the lab can use them */
    double member_space; /* percent of the space for members of multixacts that are used up */
    struct {
        int64_t port; /* 0: no pooler */
        struct lab_settings settings;
    } pooler; /* on each database node */
    struct {
        bool any;                        /* "auto": whichever is there; until lab_up() */
        const struct archiver *archiver; /* NULL: no archive */
        const char *program;             /* on the host; NULL until lab_up(): looked for on PATH */
        bool s3;                         /* in a bucket on the archive node, not in a folder */
        const char *store;               /* program that serves it, as `program`; NULL: none */
        int64_t backup_every_ms, backup_keep; /* of base backups; 0: the first one only */
    } archive;
    size_t node_count;
    struct lab_node *nodes;
};

/* What the command line puts over the file; NULL: the file's. */
struct lab_choice {
    const char *name, *manager;
};

/* Everything wrong is in `errors`, the status is STATUS_INVALID then. */
enum status lab_spec_load(struct arena *arena, const char *path, struct lab_choice choice,
                          struct lab_spec **ret_spec, struct yaml_errors *errors,
                          struct error *err);
/* The same for a file that is loaded already. The result is of no use after an error. */
struct lab_spec *lab_spec_read(struct arena *arena, const char *path, const struct yaml_node *root,
                               const char *manager, struct yaml_errors *errors);
extern const struct yaml_field lab_file_fields[];
enum status lab_check_name(const char *name, struct error *err);
const struct lab_node *lab_spec_node(const struct lab_spec *spec, const char *name);
const struct lab_node *lab_first(const struct lab_spec *spec, enum topology_role role);
size_t lab_count(const struct lab_spec *spec, enum topology_role role);
/* "/usr/lib/postgresql/15/bin", "/var/lib/postgresql/15/main", "ordeal-NAME/NODE/WHAT". */
const char *lab_bin(struct arena *arena, const struct lab_spec *spec);
/* Where that leads before an upgrade. */
const char *lab_host_bin(struct arena *arena, const struct lab_spec *spec);
const char *lab_data(struct arena *arena, const struct lab_spec *spec);
/* What the nodes may swap, and their volumes when they are full, all together. */
int64_t lab_swap_bytes(const struct lab_spec *spec);
int64_t lab_volume_bytes(const struct lab_spec *spec);
bool lab_in_memory(const struct lab_spec *spec);
struct archive_use lab_archive_use(struct arena *arena, const struct lab_spec *spec);
const char *lab_cgroup(struct arena *arena, const char *lab, const char *node, const char *what);

struct lab_programs {
    const char *ordeal, *agent; /* absolute */
};

/*
 * Bring the lab up; what it does goes to stderr, a line a step. STATUS_REFUSED or
 * STATUS_UNSUPPORTED: nothing was changed. After any other failure, and after SIGINT or SIGTERM
 * (STATUS_ABORTED), what was begun is taken down again.
 */
enum status lab_up(const struct lab_spec *spec, const struct lab_programs *programs,
                   int64_t started_ns, struct error *err);
/* Take a lab down, whatever is left of it. `ret_was_up`: there was something. */
enum status lab_down(const char *name, bool *ret_was_up, struct error *err);
/* What `lab status` shows, as JSON; see docs/lab.md. */
enum status lab_status(const char *name, json_t **ret_status, struct error *err);
/*
 * word: off, cut, on. Returns when the node is off (or has booted). off and cut happen at the
 * instant at_ns of the host's boot time, at once when that has passed.
 */
enum status lab_power(const char *name, const char *node, const char *word, int64_t at_ns,
                      struct error *err);
/* Run argv in a node (or in the switch: the power node), on this terminal. */
enum status lab_exec(const char *name, const char *node, const char *const *argv,
                     int *ret_exit_code, struct error *err);

/* Names of the labs that are up (or of all that left a state folder), sorted. */
enum status lab_list(struct arena *arena, bool only_up, const char ***ret_names, size_t *ret_count,
                     struct error *err);
/*
 * Is this the topology of a lab that is up, or a copy of it? A file can claim that, so its nodes
 * must also be reached through the lab's own network, which leads nowhere else.
 */
bool lab_owns(const struct topology *topology);
/* The lab that is up, if there is exactly one: STATUS_NOT_FOUND or STATUS_CONFLICT otherwise. */
enum status lab_find_up(struct arena *arena, const char **ret_topology_path, struct error *err);
/* The only lab of lab_list(); a hint says what to do when there is none or several. */
enum status lab_find_name(struct arena *arena, bool only_up, const char **ret_name,
                          struct error *err);

#endif
