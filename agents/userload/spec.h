/* SPDX-License-Identifier: MIT */
/* One user load as a request describes it, and whether this node's policy allows it. */
#ifndef ORDEAL_AGENTS_USERLOAD_SPEC_H
#define ORDEAL_AGENTS_USERLOAD_SPEC_H

#include "agents/core/policy.h"

struct load_script {
    const char *name;
    const char *sql; /* NULL: pgbench's built-in script of that name */
    int64_t weight;
};

/* Its texts belong to the request. */
struct load_spec {
    const char *name;
    const char *database, *user, *password_file; /* NULL: the workload's */
    const char *const *command;                  /* NULL: pgbench, with the members below */
    size_t script_count;
    struct load_script *scripts;
    int64_t clients, threads;
    double rate; /* 0: unlimited */
    const char *protocol;
    bool connect;
    const char *const *variables; /* "name=value" */
};

MUST_CHECK enum status load_spec_read(struct arena *arena, const json_t *json,
                                      struct load_spec *ret_spec, struct error *err);
/* STATUS_REFUSED says what the node's administrator would have to allow. */
MUST_CHECK enum status load_spec_allowed(const struct load_spec *spec, const struct policy *policy,
                                         struct error *err);
/* The line of a script's first \shell or \setshell, from 1; 0 if it has none. */
int load_script_shell_line(const char *sql);

#endif
