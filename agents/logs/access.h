/* SPDX-License-Identifier: MIT */
/*
 * Which files and systemd units may be read as logs. The agent runs as root and the orchestrator
 * chooses the topology, so a name in a topology is no permission by itself.
 */
#ifndef ORDEAL_AGENTS_LOGS_ACCESS_H
#define ORDEAL_AGENTS_LOGS_ACCESS_H

#include <sys/stat.h>

#include "agents/core/session.h"
#include "lib/rpc/tls.h"

struct log_access {
    struct arena *arena;
    const char **denied; /* files and directories without symbolic links; ends with NULL */
    uid_t owner;         /* of the data directory; 0: none */
    bool in_container;   /* then a link among the logs must not lead to a file of the host */
};

/* Fails while the node's policy is invalid, because its protected paths are unknown then. */
enum status log_access_init(struct arena *arena, const struct session *session,
                            const char *state_folder, const struct tls_files *tls,
                            struct log_access *ret_access, struct error *err);
/*
 * Opens a log file for reading; STATUS_REFUSED with the reason, but not the name, if it is none.
 * `written` is a file that the daemon was seen writing to, which may have any name; or NULL.
 */
enum status log_access_open(const struct log_access *access, const char *path, const char *written,
                            int *ret_fd, struct stat *ret_info, struct error *err);
/* `own` is the unit in which the daemon was seen running, or NULL. */
enum status log_access_unit(const char *unit, const char *own, struct error *err);
/* "postgresql.log", "postgresql.log.1", or any file in a directory named log, logs or pg_log. */
bool log_is_named_like_one(const char *path);

#endif
