/* SPDX-License-Identifier: MIT */
/* The format of a node's policy file. The agent enforces it (agents/core/policy.h). */
#ifndef ORDEAL_FAULTS_POLICY_FILE_H
#define ORDEAL_FAULTS_POLICY_FILE_H

#include "lib/data/yaml.h"

#define POLICY_SCHEMA "ordeal/policy-1"
#define POLICY_LOGS_FILTERED "filtered"
#define POLICY_LOGS_EVERYTHING "everything"
#define POLICY_LOGS_NOTHING "nothing"

struct policy {
    const char *path; /* of the file */
    bool there;
    bool target;                             /* the node may be changed */
    bool production;                         /* only by runs that were told so */
    int64_t longest_ms;                      /* of a fault that holds */
    const char *const *faults;               /* names and groups ("process.*"); NULL: all */
    const char *const *protected_paths;      /* absolute; NULL: none */
    const char *logs;                        /* what leaves the node: a POLICY_LOGS_ */
    const char *load_user;                   /* the operating system user that runs user loads */
    bool load_shell;                         /* pgbench scripts may run shell commands */
    const char *const *const *load_commands; /* patterns for their argv; NULL: none */
    const json_t *allow;                     /* see allow_list.h; NULL: any command and file */
};

extern const struct yaml_field policy_file_fields[];

/* The policy of a node that has no file at `path`. */
struct policy policy_default(const char *path);
/* Changes what the file sets. `policy` is of no use after an error. */
void policy_file_read(const struct yaml_node *root, struct policy *policy,
                      struct yaml_errors *errors);
bool policy_lists_fault(const struct policy *policy, const char *fault);

#endif
