/* SPDX-License-Identifier: MIT */
/* Services of systemd, through systemctl. */
#ifndef ORDEAL_LIB_UNIT_H
#define ORDEAL_LIB_UNIT_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* Where users are told to put settings; %s is the unit. */
#define UNIT_DROP_IN "/etc/systemd/system/%s.d/override.conf"

/* The properties of these names, as `systemctl show` prints them; "" if it has none. */
struct unit {
    const char *name, *control_group, *drop_in_paths;
    const char *active_state, *result, *job, *unit_file_state;
    const char *restart, *oom_policy, *kill_mode;
    const char *managed_oom_swap, *managed_oom_memory_pressure;
    const char *start_limit_burst, *start_limit_interval;
    pid_t main_pid;
};

/* How a service ends: by SIGTERM or SIGINT, by another signal, or after an OOM kill. */
enum unit_end { UNIT_EXITS, UNIT_KILLED, UNIT_OUT_OF_MEMORY };

/* Whether systemd is PID 1. `root` is "" except in tests. */
bool unit_manager_runs(const char *root);
/* The innermost service or scope that contains the process; "" if none does. */
const char *unit_name_of(struct arena *arena, const char *root, pid_t pid);
/* The system service or scope whose cgroup this is (lib/os/cgroup.h), on cgroup v2; else NULL. */
const char *unit_name_of_group(const char *group);
/* STATUS_NOT_FOUND unless the process runs in a system service other than the caller's. */
enum status unit_of(struct arena *arena, pid_t pid, struct unit *ret_unit, struct error *err);
enum status unit_show(struct arena *arena, const char *name, struct unit *ret_unit,
                      struct error *err);
/* The unit around the process for which a running systemd-oomd kills, or NULL. */
const char *unit_watched_by_oomd(struct arena *arena, pid_t pid);
/* Without a call of systemctl. False says nothing. */
bool unit_surely_runs(const char *name);
/* It is stopped, and systemd is not about to start it. */
bool unit_stays_down(const struct unit *unit);
bool unit_restarts(const struct unit *unit, enum unit_end end);
/* Also beyond its start limit. Does not wait for the service. */
enum status unit_start(const char *name, struct error *err);
enum status unit_reload_manager(struct error *err);

#endif
