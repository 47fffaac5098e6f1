/* SPDX-License-Identifier: MIT */
#include "topologies/ha/patroni/patroni_lock.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "topologies/ha/patroni/patroni_calls.h"
#include "topologies/ha/patroni/patroni_cluster.h"
#include "topologies/ha/watch.h"

enum { POLL_MS = 200 };

struct patroni_lock {
    struct ha *ha; /* NULL: ended while a request was under way, whose answer frees this */
    const struct topology_node *holder; /* the last one seen */
    const struct watch *watch;
    bool vacant, asking;
    size_t next; /* index of the node to ask; moves on when one does not answer */
    int64_t seen_ns;
    loop_handle timer;
};

static void note_holder(struct patroni_lock *lock, const json_t *cluster)
{
    const char *name = patroni_leader(cluster);
    const struct topology_node *holder =
        name != NULL ? topology_member(lock->ha->topology, name) : NULL;
    const struct opt_int since_ms = KNOWN((clock_boot_ns() - lock->seen_ns) / NS_PER_MS);

    if (holder != lock->holder && !lock->vacant) {
        ha_report(lock->ha, HA_EVENT_OF(expire, lock->holder->name, .resolution_ms = since_ms,
                                        .text = "no longer holds the leader lock"));
        lock->vacant = true;
    }
    if (holder != NULL && lock->vacant) {
        lock->holder = holder;
        lock->vacant = false;
        ha_report(lock->ha, HA_EVENT_OF(elect, lock->holder->name, .resolution_ms = since_ms,
                                        .text = "holds the leader lock"));
    }
    lock->seen_ns = clock_boot_ns();
}

static void on_cluster(void *argument, const json_t *cluster)
{
    struct patroni_lock *lock = argument;

    lock->asking = false;
    if (lock->ha == NULL)
        free(lock);
    else if (cluster != NULL)
        note_holder(lock, cluster);
    else
        lock->next++;
}

/* Not the holder: it is the member most likely to hang, or to be cut off from the DCS. */
static const struct topology_node *next_node(struct patroni_lock *lock)
{
    const struct topology *topology = lock->ha->topology;

    for (size_t tried = 0; tried < topology->node_count; tried++, lock->next++) {
        const struct topology_node *node = &topology->nodes[lock->next % topology->node_count];

        if ((node->roles & ROLE_DATABASE) != 0 && node != lock->holder &&
            cluster_connected(lock->ha->cluster, node->name))
            return node;
    }
    return NULL;
}

static void poll_lock(void *argument)
{
    struct patroni_lock *lock = argument;

    if (lock->asking || (!lock->vacant && !watch_writes_stalled(lock->ha) &&
                         watch_primary(lock->watch) == lock->holder))
        return;
    const struct topology_node *node = next_node(lock);
    if (node == NULL)
        return;
    lock->asking = true;
    patroni_ask(lock->ha, node, "/cluster", on_cluster, lock);
}

struct patroni_lock *patroni_lock_follow(struct ha *ha, const struct watch *watch)
{
    struct patroni_lock *lock = malloc(sizeof *lock);

    if (lock == NULL)
        abort(); /* as an arena does */
    *lock = (struct patroni_lock){
        .ha = ha, .watch = watch, .holder = watch_primary(watch), .seen_ns = clock_boot_ns()};
    lock->timer = loop_every(cluster_loop(ha->cluster), POLL_MS, poll_lock, lock);
    return lock;
}

void patroni_lock_end(struct patroni_lock *lock)
{
    if (lock == NULL)
        return;
    loop_remove(cluster_loop(lock->ha->cluster), lock->timer);
    lock->ha = NULL;
    if (!lock->asking)
        free(lock);
}
