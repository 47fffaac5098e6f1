/* SPDX-License-Identifier: MIT */
/*
 * systemd rewrites the cgroup of a service or scope from its settings at every daemon-reload. A
 * drop-in below /run, with the values that a fault has written to the cgroup, keeps them in force.
 * `disk` ends its name, and may be "". Neither function does anything for other cgroups.
 */
#ifndef ORDEAL_FAULTS_GROUP_UNIT_H
#define ORDEAL_FAULTS_GROUP_UNIT_H

#include "faults/common/group_settings.h"
#include "lib/base/error.h"

/* Makes systemd load the drop-in only if the cgroup lacks the controller. */
enum status group_unit_apply(const struct group_settings *cgroup, const char *disk,
                             struct error *err);
/* Makes systemd reload only if it has loaded the drop-in. */
enum status group_unit_restore(const char *controller, const char *group, const char *disk,
                               struct error *err);

#endif
