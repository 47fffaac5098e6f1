/* SPDX-License-Identifier: MIT */
/*
 * PostgreSQL in a container, seen from the host through /proc. No engine is asked.
 *
 * A container is named by the host's pid of one of its processes, and 0 stands for the host. A
 * restart changes that pid, so find it for each request, and never store it.
 */
#ifndef ORDEAL_LIB_CONTAINER_H
#define ORDEAL_LIB_CONTAINER_H

#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* Has that process a mount namespace and a root directory of its own? */
bool container_holds(pid_t pid);
/* The same, but neither in a Kubernetes pod nor in a user namespace, which any user can create. */
bool container_is_supported(pid_t pid);
/*
 * The running container that serves this directory of the host: its postmaster, or else its HA
 * manager. That process is the directory's owner's, and never root's. 0: none, also for NULL.
 */
pid_t container_of(const char *data_directory);
/*
 * For a process_spec of the cluster's programs. `container_data` is the topology's key, or NULL.
 * While that container is down, starting the program fails: the host's is no substitute.
 */
pid_t container_for_programs(const char *data_directory, const char *container_data);

/* The pid that a process sees as its own; 0 if it is gone. */
pid_t container_inner_pid(pid_t pid);
/* The host's pid of what process `viewer` knows as `inner`, as from SQL; 0: there is none. */
pid_t container_host_pid(pid_t viewer, pid_t inner);
bool container_shares_pids(pid_t pid, pid_t other);

/*
 * The host's path of an existing file of the container, with links resolved within the container.
 * A file that no mount of the host shows is named through /proc. NULL, with errno, on failure.
 */
const char *container_host_path(struct arena *arena, pid_t container, const char *path);
/* The container's path of an existing file of the host; NULL if none of its mounts shows it. */
const char *container_inner_path(struct arena *arena, pid_t container, const char *path);
/*
 * The host's path of a file as a server names it: absolute, or relative to its data directory.
 * `container_data` is the topology's key; if it is NULL, the names are only joined. While the
 * container is down, only files below the data directory are found. NULL, with errno, on failure.
 */
const char *container_server_path(struct arena *arena, const char *data_directory,
                                  const char *container_data, const char *path);

/* The text of container.sh, which follows owner_sh. */
extern const char container_sh[];
/*
 * A script for root on a host. It runs owner.sh and `script` in the container of that directory, as
 * its user, or else on the host. An argument that equals the directory becomes the path inside.
 */
const char *container_script(struct arena *arena, const char *data_directory, const char *script);
/* The same for each match of a pattern in the data directory, up to NULL; "" for a failure. */
const char *const *container_server_paths(struct arena *arena, const char *data_directory,
                                          const char *container_data, const char *pattern);
/* A descriptor of its root directory, and open() within that, which also works without root. */
int container_root(pid_t container);
int container_open_file(int root, const char *path, int flags);

/* What follows an engine's id of a container or a layer in a path; NULL if there is no id. */
const char *container_after_id(const char *path);
/* Does an engine make this mount point, or this firewall table, chain or rule, for containers? */
bool container_engine_mounts(const char *point);
bool container_engine_filters(const char *text);

/* The cgroup that has a container's id in its name: `group`, or one above it; else NULL. */
const char *container_cgroup(struct arena *arena, const char *group);

/* A member as a topology describes it. `container_data` and `manager` may be NULL. */
struct container_claim {
    const char *data, *container_data, *manager;
    int port, api_port;
};

#define CONTAINER_URL_HINT "`ordeal run --url` tests any cluster through a connection string."

/* Does a process of any container work in a directory that it or the host calls so? */
bool container_may_serve(const char *data_directory);
/* A script for root on the member's host, which compares that with the running server. */
const char *container_check_script(struct arena *arena, const struct container_claim *claim);
/* Reads its output. STATUS_REFUSED: not supported. STATUS_INVALID: a key is missing or wrong. */
enum status container_check_result(const char *output, struct error *err);

/* The way into a container, for process.c. Others set `container` in their process_spec. */
struct container_entry;
/* With `or_host`, that process need not be in a container. */
enum status container_open(struct arena *arena, pid_t container, bool or_host,
                           struct container_entry **ret_entry, struct error *err);
/* fork(), with the child in the container's PID namespace. */
pid_t container_fork(const struct container_entry *entry);
/* In that child, one enters the rest, and the other becomes its user for good. They set errno. */
bool container_join(pid_t container);
bool container_become_user(const struct container_entry *entry);

#endif
