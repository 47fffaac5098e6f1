/* SPDX-License-Identifier: MIT */
/* What the init of a node keeps running, as a service manager would. */
#ifndef ORDEAL_TOPOLOGIES_LAB_SERVICES_H
#define ORDEAL_TOPOLOGIES_LAB_SERVICES_H

#include "lib/os/process.h"
#include "topologies/lab/lab.h"

enum { LAB_SERVICES_MAX = 8 };

struct lab_service {
    const char *name;
    const char *environment; /* a file with lines NAME=value, or NULL */
    const char *condition;   /* a file without which it is not started yet, or NULL */
    struct process_spec spec;
};

/* Returns how many this node has. */
size_t lab_services(struct arena *arena, const struct lab_spec *lab, const struct lab_node *node,
                    struct lab_service ret_list[LAB_SERVICES_MAX]);

#endif
