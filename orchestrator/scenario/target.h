/* SPDX-License-Identifier: MIT */
/*
 * Which nodes a step acts on: an expression in the scenario, resolved when the step starts, since
 * the primary of that moment is not the primary of the plan.
 *
 *     target: { role: standby, zone: b, mode: all }
 *     target: n2            target: [n2, n3]          target: primary
 *     target: others        (peers of a partition: every node that the step does not act on)
 *
 * Without a mode one node is taken: the smallest blast radius. Where the mode leaves a choice, the
 * run's seed makes it.
 */
#ifndef ORDEAL_ORCHESTRATOR_TARGET_H
#define ORDEAL_ORCHESTRATOR_TARGET_H

#include <jansson.h>
#include <stdint.h>

#include "lib/data/param.h"
#include "lib/data/random.h"
#include "lib/data/yaml.h"
#include "topologies/ha/ha.h"
#include "topologies/topology.h"

enum target_mode { TARGET_ONE, TARGET_ALL, TARGET_COUNT, TARGET_PERCENT };

struct target {
    const char *const *nodes; /* names, NULL-terminated; NULL: by role and zone */
    const char *role;         /* NULL: any node */
    const char *zone;         /* NULL: any zone */
    const char *process;      /* passed on to the fault, or NULL */
    const char *with_process; /* the same, where a step has it under `with` */
    const char *link;         /* "primary -> standby": role of this side and of the peers */
    enum target_mode mode;
    int64_t count;
    double percent;
    int64_t nth;      /* not 0: that one of the nodes that fit, synchronous standbys first */
    bool as_of_start; /* by the roles that the nodes had when the method began */
};

/* Wherever the primary is when the step begins. A scenario for any cluster can name no other. */
#define TARGET_ZONE_OF_PRIMARY "of-primary"

/* The names of the roles; NULL after the last. */
const char *target_role(size_t index);
bool target_is_role(const char *name);
bool target_role_is_of_zone(const char *role); /* `role` may be NULL */
/* All plain members of a zone, or all its infrastructure. A zone need not have both. */
bool target_is_part_of_zone(const struct target *target);
/*
 * Read from a scenario; `topology` may be NULL, then names of nodes and zones are not checked.
 * `fallback` is the mode that counts when none is given.
 */
void target_read(const struct yaml_node *node, const struct topology *topology,
                 enum target_mode fallback, struct yaml_errors *errors, struct target *ret_target);
/* From a command line: a node, a role, "others", or KEY=VALUE,KEY=VALUE of the keys above. */
enum status target_parse(struct arena *arena, const char *text, const struct topology *topology,
                         struct target *ret_target, struct error *err);
/* One side of a link as a target by role. */
struct target target_link_side(struct arena *arena, const struct target *target, bool far_side);

struct target_scope {
    const struct topology *topology;
    const struct ha_state *state;               /* who is primary, in sync, running */
    const struct ha_state *at_start;            /* of the method; NULL: that is now */
    const struct topology_node *const *exclude; /* not these */
    size_t exclude_count;
    const json_t *connections; /* node.connections by node, or NULL */
    uint64_t *random;          /* state of the generator; moved on by each choice */
};

struct target_nodes {
    size_t count;
    const struct topology_node **nodes; /* in the topology's order */
};

/*
 * STATUS_NOT_FOUND when no node fits: the message says what was asked for and what there is. The
 * same when several are asked for by role, and a member is late to say which one it has.
 */
enum status target_resolve(struct arena *arena, const struct target *target,
                           const struct target_scope *scope, struct target_nodes *ret_nodes,
                           struct error *err);
/*
 * The names of the peers of `nodes`, which are never among their own peers. The exception is
 * `dcs`: it stays complete for several nodes, since each is cut from the members on the others
 * (target_without_self()), and may be empty: the DCS runs on the node itself, or on hosts
 * without an agent.
 */
enum status target_peers(struct arena *arena, const struct target *target,
                         const struct target_scope *scope, const struct target_nodes *nodes,
                         json_t **ret_names, struct error *err);
/* A copy of a fault's parameters in which this node is not among the peers. */
json_t *target_without_self(const json_t *params, const struct topology_node *node);
/* Peers given as `dcs` or `others` include the DCS hosts that have no agent. */
void target_add_dcs_hosts(const struct target *peers, const struct param *table, json_t *params);
/* Is there a standby that commits do not wait for? */
bool target_has_spare_standby(const struct ha_state *state);
bool target_has_role(const struct target *target, const char *role);
bool target_includes(const struct target_nodes *nodes, const struct topology_node *node);
bool target_same_nodes(const struct target_nodes *left, const struct target_nodes *right);
/* May this node be hit, whoever is primary by then? */
bool target_may_be(const struct target *target, const struct topology_node *node);
json_t *target_json(const struct target *target);
/* "role standby in zone b, all" */
const char *target_text(struct arena *arena, const struct target *target);

/* ---- target_usage.c: which proxies, poolers and DCS members are in use ---- */

/* Below the positive values, which grow with the number of connections. */
enum { USAGE_NO_DAEMON = -2, USAGE_IDLE = -1, USAGE_UNKNOWN = 0 };

/* Does the target mean a proxy, a pooler or a DCS member, by its role or its process? */
bool usage_matters(const struct target *target);
/* Asks all nodes; the arena owns the result. One that does not answer has no entry. */
json_t *usage_ask(struct arena *arena, struct cluster *cluster, const struct topology *topology);
/* How much that daemon on the node is used. */
int64_t usage_of(const struct target *target, const struct target_scope *scope,
                 const struct topology_node *node);
/* Why a fault on these nodes reaches no user; NULL if it may. */
const char *usage_lack(const struct target *target, const struct target_scope *scope,
                       const struct target_nodes *nodes);
/* The target's process on that node. With the role dcs, etcd also stands for Consul. */
const char *usage_process(const struct target *target, const json_t *connections,
                          const struct topology_node *node);

#endif
