/* SPDX-License-Identifier: MIT */
/*
 * Settings of a control group that a fault changes for as long as it holds. Each stands in the
 * record with its prior value, as the kernel wrote it, and goes back to that.
 *
 * Those of a systemd unit survive a daemon-reload, and it gets a controller that it lacks.
 * A group that is gone at the undo took its settings with it: that is fine. A restarted service or
 * container has a new group at the same path, to which the recorded values do not apply.
 */
#ifndef ORDEAL_FAULTS_GROUP_SETTINGS_H
#define ORDEAL_FAULTS_GROUP_SETTINGS_H

#include <stddef.h>

#include "faults/fault.h"
#include "faults/tables.h"
#include "lib/base/arena.h"
#include "lib/base/error.h"

/* Both values are written exactly as the kernel prints them. */
STRUCT(group_setting, REQUIRED(TEXT, file, .filled = true, UNDO_NEEDS), REQUIRED(TEXT, value),
       REQUIRED(TEXT, prior, UNDO_NEEDS));

/* The settings are applied in their order, and restored in reverse. */
STRUCT(group_settings, REQUIRED(TEXT, controller, UNDO_NEEDS),
       REQUIRED(TEXT, group, .filled = true, UNDO_NEEDS),
       REQUIRED(ARRAY(group_setting), settings, .filled = true, UNDO_PART),
       OPTIONAL(BITS(63), inode));

/* cgroup_get(), but a cgroup without the cpu or io controller reads as one without such limits. */
enum status group_settings_get(struct arena *arena, const char *controller, const char *group,
                               const char *file, const char **ret_text, struct error *err);
/* Copies the settings and adds their prior values; changes nothing. */
enum status group_settings_record(struct arena *arena, const char *controller, const char *group,
                                  const struct group_setting *settings, size_t count,
                                  struct group_settings *ret_cgroup, struct error *err);
enum status group_settings_apply(const struct group_settings *cgroup, struct error *err);
/* The same without the drop-in of group_unit.h. */
enum status group_settings_write(const struct group_settings *cgroup, struct error *err);

/* Whether the recorded cgroup has been removed. False for a record without `inode`. */
bool group_settings_outlived(const struct group_settings *cgroup);
/* Skips what is damaged. */
enum status group_settings_restore(const struct group_settings *cgroup, struct error *err);

struct group_settings_seen {
    size_t count, in_force; /* settings; those that have the fault's value now */
    bool gone;              /* there is no such group any more */
};
enum status group_settings_observe(const struct group_settings *cgroup,
                                   struct group_settings_seen *ret_seen, struct error *err);
/* The observation of a fault whose settings are not in force; `limits` names them. */
void group_settings_absent(const struct fault_context *context, bool gone, const char *limits,
                           struct observation *ret_observation);

#endif
