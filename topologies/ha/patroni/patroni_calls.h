/* SPDX-License-Identifier: MIT */
/* Patroni's REST API, called on the database nodes through their agents. */
#ifndef ORDEAL_TOPOLOGIES_HA_PATRONI_CALLS_H
#define ORDEAL_TOPOLOGIES_HA_PATRONI_CALLS_H

#include "topologies/ha/ha.h"

struct patroni_reply {
    const struct topology_node *node;
    const json_t *body;  /* an object; NULL: no usable answer */
    const char *problem; /* then why */
};

struct patroni_replies {
    size_t count;
    struct patroni_reply *items; /* the database nodes, in order */
};

/* GET on every database node at once. Fails only when the run is aborted. */
enum status patroni_ask_all(struct ha *ha, struct arena *arena, const char *path,
                            struct patroni_replies *ret_answers, struct error *err);
/* The same on one node, without blocking; `body` is borrowed, and NULL without a usable answer. */
void patroni_ask(struct ha *ha, const struct topology_node *node, const char *path,
                 void (*done)(void *argument, const json_t *body), void *argument);
/* The driver's switchover(). */
void patroni_switchover(struct ha *ha, const struct topology_node *from,
                        const struct topology_node *to, ha_switched *done, void *argument);
/* What an answer {status, body} of POST /switchover means: the new leader, or NULL and an error. */
const struct topology_node *patroni_switched_to(const struct topology *topology,
                                                const json_t *result, struct error *err);

#endif
