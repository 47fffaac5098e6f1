/* SPDX-License-Identifier: MIT */
/*
 * Settings of a control group that a fault changes for as long as it holds. Each stands in the
 * record with its prior value, as the kernel wrote it, and goes back to that.
 *
 * Those of a systemd service survive a daemon-reload, and it gets a controller that it lacks.
 * A group that is gone at the undo took its settings with it: that is fine.
 */
#ifndef ORDEAL_FAULTS_GROUP_SETTINGS_H
#define ORDEAL_FAULTS_GROUP_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* In the order in which they are set; they go back in the reverse one. */
struct group_setting {
    const char *file;
    const char *value; /* exactly as the kernel gives it back */
};

/* cgroup_get(), but a cgroup without the cpu or io controller reads as one without such limits. */
MUST_CHECK enum status group_settings_get(struct arena *arena, const char *controller,
                                          const char *group, const char *file,
                                          const char **ret_text, struct error *err);
/* {"controller", "group", "settings": [{"file", "value", "prior"}]}; changes nothing. */
MUST_CHECK enum status group_settings_record(const char *controller, const char *group,
                                             const struct group_setting *settings, size_t count,
                                             json_t **ret_json, struct error *err);
MUST_CHECK enum status group_settings_apply(const json_t *json, struct error *err);
MUST_CHECK enum status group_settings_restore(const json_t *json, struct error *err);

struct group_settings_seen {
    size_t count, in_force; /* settings; those that have the fault's value now */
    bool gone;              /* there is no such group any more */
};
MUST_CHECK enum status group_settings_look(const json_t *json, struct group_settings_seen *ret_seen,
                                           struct error *err);

#endif
