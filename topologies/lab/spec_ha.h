/* SPDX-License-Identifier: MIT */
/* The section `ha` of a lab file, and the nodes that its manager needs. */
#ifndef ORDEAL_TOPOLOGIES_LAB_SPEC_HA_H
#define ORDEAL_TOPOLOGIES_LAB_SPEC_HA_H

#include "topologies/lab/lab.h"

/* `program`: whose settings they are, for error messages. */
struct lab_settings lab_read_settings(struct arena *arena, const struct yaml_node *mapping,
                                      const char *program, struct yaml_errors *errors);
/* Of the command line; NULL is allowed. */
enum status lab_check_manager(const char *manager, struct error *err);
/* After the promise and the nodes. `manager` replaces the file's unless it is NULL. */
void lab_read_ha(struct arena *arena, const struct yaml_node *root, const char *manager,
                 struct lab_spec *spec, struct yaml_errors *errors);

extern const struct yaml_field lab_ha_fields[];

#endif
