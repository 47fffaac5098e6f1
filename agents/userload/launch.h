/* SPDX-License-Identifier: MIT */
/*
 * What a load's program is started with: its user, private files, arguments and environment.
 *
 * The files are on a tmpfs that exists only in the load's mount namespace, so they disappear with
 * its last process, however that ends.
 */
#ifndef ORDEAL_AGENTS_USERLOAD_LAUNCH_H
#define ORDEAL_AGENTS_USERLOAD_LAUNCH_H

#include "agents/core/session.h"
#include "agents/userload/spec.h"
#include "lib/os/process.h"

enum { LAUNCH_PASSWORD_SIZE = 512 };

struct launch {
    struct arena *arena;
    const struct session *session;
    const struct user_load_spec *spec;
    const char *account; /* the operating system user */
    uid_t uid;
    gid_t gid;
    const char *program, *version; /* version: of pgbench, else NULL */
    struct pg_target target;       /* without a host */
    char password[LAUNCH_PASSWORD_SIZE];
};

/* The first part of launch_prepare(): the policy's checks, `target` and `password`. */
enum status launch_find_login(struct launch *launch, const char *state_folder,
                              struct policy *ret_policy, struct error *err);
/*
 * Completes a launch that has its arena, session and spec. The caller must be in new PID and mount
 * namespaces. STATUS_REFUSED if the policy forbids the load.
 */
enum status launch_prepare(struct launch *launch, const char *state_folder, struct error *err);
/* The program inherits stdout and stderr. `route`: the node to try first, or "". */
enum status launch_start(const struct launch *launch, const char *route,
                         struct process *ret_process, struct error *err);

#endif
