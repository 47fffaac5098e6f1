/* SPDX-License-Identifier: MIT */
#include "topologies/cluster/boots.h"

#include <stdio.h>
#include <string.h>

#include "faults/node/power_off.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"

enum { SAY_MS = 15000 };

struct boots {
    struct cluster *cluster;
    const struct topology *topology;
    void (*say)(void *argument, const char *line);
    void *argument;
    int64_t *began_ns; /* of each node; 0: it is not known to boot */
};

static int64_t deadline_of(const struct boots *boots, size_t index)
{
    return boots->began_ns[index] + boots->topology->boot_ms * NS_PER_MS;
}

static void say_progress(void *argument)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct boots *boots = argument;
    char limit[32];

    for (size_t i = 0; i < boots->topology->node_count; i++) {
        const char *name = boots->topology->nodes[i].name;
        int64_t waited_ms = (clock_boot_ns() - boots->began_ns[i]) / NS_PER_MS;

        if (boots->began_ns[i] == 0 || waited_ms < SAY_MS)
            continue;
        if (cluster_connected(boots->cluster, name))
            boots->began_ns[i] = 0;
        else if (!deadline_passed(deadline_of(boots, i)))
            boots->say(
                boots->argument,
                arena_printf(arena, "waiting for %s to boot: %d s so far, boot-time is %s", name,
                             (int) (waited_ms / 1000),
                             units_duration_text(boots->topology->boot_ms, limit, sizeof limit)));
    }
}

static void print_line(void *, const char *line)
{
    fprintf(stderr, "%s\n", line);
}

struct boots *boots_new(struct arena *arena, struct cluster *cluster,
                        const struct topology *topology,
                        void (*say)(void *argument, const char *line), void *argument)
{
    struct boots *boots = arena_alloc(arena, sizeof *boots);

    *boots = (struct boots){cluster, topology, say != NULL ? say : print_line, argument,
                            arena_array(arena, topology->node_count, sizeof(int64_t))};
    loop_every(cluster_loop(cluster), SAY_MS, say_progress, boots);
    return boots;
}

void boots_begin(struct boots *boots, const struct topology_node *node)
{
    boots->began_ns[node - boots->topology->nodes] = clock_boot_ns();
}

enum status boots_await(struct boots *boots, const struct topology_node *node, struct error *err)
{
    int64_t deadline_ns = 0;
    char limit[32];

    for (size_t i = 0; i < boots->topology->node_count; i++) {
        const struct topology_node *other = &boots->topology->nodes[i];

        if ((node != NULL && other != node) || cluster_connected(boots->cluster, other->name))
            continue;
        if (boots->began_ns[i] == 0)
            boots_begin(boots, other);
        if (deadline_of(boots, i) > deadline_ns)
            deadline_ns = deadline_of(boots, i);
    }
    enum status status =
        cluster_wait_connected(boots->cluster, node != NULL ? node->name : NULL, deadline_ns, err);
    if (status != STATUS_UNREACHABLE) /* an agent that refuses the session has booted */
        return status;
    error_context(err, "not back within the topology's boot-time of %s",
                  units_duration_text(boots->topology->boot_ms, limit, sizeof limit));
    return status;
}

bool boots_pending(const struct boots *boots, const struct topology_node *node)
{
    for (size_t i = 0; i < boots->topology->node_count; i++) {
        const struct topology_node *other = &boots->topology->nodes[i];

        if ((node == NULL || other == node) && boots->began_ns[i] != 0 &&
            !deadline_passed(deadline_of(boots, i)) &&
            !cluster_connected(boots->cluster, other->name))
            return true;
    }
    return false;
}

bool boots_delay_undo(const struct boots *boots, const struct topology_node *node,
                      enum status status, const struct error *error)
{
    size_t index = (size_t) (node - boots->topology->nodes);

    return status != STATUS_OK &&
           (status == STATUS_TIMEOUT || strstr(error->message, POWER_OFF_SILENT) != NULL) &&
           boots->began_ns[index] != 0 && !deadline_passed(deadline_of(boots, index));
}
