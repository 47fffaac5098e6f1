/* SPDX-License-Identifier: MIT */
/* The file that tells ordeal-redfish which controller is whose (schema ordeal/redfish-1). */
#ifndef ORDEAL_TOPOLOGIES_REDFISH_FILE_H
#define ORDEAL_TOPOLOGIES_REDFISH_FILE_H

#include "lib/data/yaml.h"

struct redfish {
    const char *name;                 /* of the node */
    const char *system;               /* "https://10.9.0.7/redfish/v1/Systems/1" */
    const char *user, *password_file; /* the password is in no argument and in no message */
    const char *ca; /* PEM file, the only one that may have signed for it; NULL: the host's own */
};

extern const struct yaml_field redfish_file_fields[];

/* Checks the whole file, and fills `redfish` if it has that node. */
void redfish_file_read(const struct yaml_node *root, const char *node, struct redfish *redfish,
                       struct yaml_errors *errors);

#endif
