/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/services.h"

#include <string.h>

#include "topologies/lab/node/node.h"
#include "topologies/lab/node/node_mounts.h"
#include "topologies/lab/programs.h"
#include "topologies/lab/services/backups.h"
#include "topologies/lab/services/etcd.h"
#include "topologies/lab/services/haproxy.h"
#include "topologies/lab/services/pooler.h"
#include "topologies/lab/services/store.h"

static struct lab_service service(const char *name, const char *const *argv, const char *user,
                                  const char *cgroup)
{
    return (struct lab_service){
        .name = name,
        .spec = {.argv = argv, .user = user, .cgroup = cgroup, .inherit_output = true}};
}

static const char *const *manager_argv(struct arena *arena, const struct lab_spec *lab)
{
    const char *const *own = lab_manager_argv(arena, lab);
    const char *argv[] = {"sh",   "-c", "exec \"$@\" 2>>\"$0\"", lab->ha.daemon->errors, own[0],
                          own[1], NULL};

    return memcpy(arena_alloc(arena, sizeof argv), argv, sizeof argv);
}

static const char *const *drive_probe_argv(struct arena *arena, const struct lab_spec *lab,
                                           const struct lab_node *node)
{
    const char **argv = arena_array(arena, 5, sizeof *argv);

    argv[0] = NODE_PROGRAMS "/drive-probe";
    argv[1] = arena_printf(arena, "%d", (int) (lab->ha.drive_probe_ms / 1000));
    argv[2] = NODE_DATA;
    argv[3] = node->wal_bytes > 0 ? NODE_WAL : NULL;
    return argv;
}

size_t lab_services(struct arena *arena, const struct lab_spec *lab, const struct lab_node *node,
                    struct lab_service ret_list[LAB_SERVICES_MAX])
{
    static const char *const etcd[] = {ETCD_PROGRAM, "--config-file", (ETCD_CONFIG), NULL};
    static const char *const haproxy[] = {HAPROXY_PROGRAM, "-db", "-f", (HAPROXY_CONFIG), NULL};
    struct lab_service *next = ret_list;

    *next++ = service("the agent",
                      node_agent_argv(arena, node, NODE_PROGRAMS "/ordeald", NODE_PKI, NODE_AGENT),
                      NULL, NULL);
    /* In a group of its own: what squeezes PostgreSQL's does not squeeze it. */
    if (lab_has_pooler(lab, node))
        *next++ = service("the pooler", lab_pooler_argv(arena), "postgres",
                          lab_cgroup(arena, lab->name, node->name, "pooler"));
    if (lab_makes_backups(lab, node))
        *next++ =
            service("the base backup schedule", lab_backups_argv(arena, lab), "postgres", NULL);
    if (lab_has_store(lab, node)) {
        *next = service("the object storage server", lab_store_argv(arena, lab), NULL, NULL);
        next++->environment = STORE_ENVIRONMENT;
    }
    if ((node->roles & ROLE_DCS) != 0)
        *next++ = service("etcd", etcd, NULL, lab_cgroup(arena, lab->name, node->name, "etcd"));
    if ((node->roles & ROLE_PROXY) != 0)
        *next++ =
            service("HAProxy", haproxy, NULL, lab_cgroup(arena, lab->name, node->name, "haproxy"));
    /* In PostgreSQL's cgroup, as under systemd, where both belong to one unit. */
    if (lab->ha.daemon != NULL && (node->roles & ROLE_DATABASE) != 0) {
        *next = service(lab->ha.daemon->title, manager_argv(arena, lab), "postgres",
                        lab_cgroup(arena, lab->name, node->name, "postgres"));
        next->spec.env = lab->ha.daemon->environment;
        next++->condition = lab->ha.daemon->config;
        if (lab->ha.drive_probe_ms > 0) {
            *next =
                service("the drive probe", drive_probe_argv(arena, lab, node), "postgres", NULL);
            next++->condition = lab->ha.daemon->config;
        }
    }
    return (size_t) (next - ret_list);
}
