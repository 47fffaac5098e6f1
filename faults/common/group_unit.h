/* SPDX-License-Identifier: MIT */
/*
 * systemd rewrites the cgroup of a service from the unit's settings at every daemon-reload. A
 * drop-in below /run, with the values that a fault has written to the cgroup, keeps them in force.
 * `json` is that of group_settings.h. Neither function does anything for other cgroups.
 */
#ifndef ORDEAL_FAULTS_GROUP_UNIT_H
#define ORDEAL_FAULTS_GROUP_UNIT_H

#include <jansson.h>

#include "lib/base/error.h"

/* Makes systemd load the drop-in only if the cgroup lacks the controller. */
MUST_CHECK enum status group_unit_apply(const json_t *json, struct error *err);
/* Makes systemd reload only if it has loaded the drop-in. */
MUST_CHECK enum status group_unit_restore(const json_t *json, struct error *err);

#endif
