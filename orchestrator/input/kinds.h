/* SPDX-License-Identifier: MIT */
/* Every kind of file that users write: how it is validated, and the table of its keys. */
#ifndef ORDEAL_ORCHESTRATOR_INPUT_KINDS_H
#define ORDEAL_ORCHESTRATOR_INPUT_KINDS_H

#include "topologies/topology.h"

struct input_file {
    const char *path;
    const struct yaml_node *root;
    const struct topology *topology; /* that scenarios are checked against; a topology sets it */
    struct yaml_errors errors;
};

struct input_kind {
    const char *name;   /* "scenario" */
    const char *format; /* "ordeal/scenario-1" */
    const struct yaml_field *fields;
    void (*check)(struct input_file *file);
};

/* Ends with an entry without a name. */
extern const struct input_kind input_kinds[];

/* Checks a file as the kind that its key `schema` names. */
void input_check(struct input_file *file);

#endif
