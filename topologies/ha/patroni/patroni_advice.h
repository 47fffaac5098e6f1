/* SPDX-License-Identifier: MIT */
/* The driver's advise() and change_commands(). Both are pure functions. */
#ifndef ORDEAL_TOPOLOGIES_HA_PATRONI_ADVICE_H
#define ORDEAL_TOPOLOGIES_HA_PATRONI_ADVICE_H

#include "topologies/ha/ha.h"

bool patroni_advise(struct ha *ha, struct arena *arena, struct topology *topology,
                    struct ha_bounds bounds, struct ha_changes *changes);
const char *patroni_change_commands(const struct ha *ha, struct arena *arena, const char *control,
                                    const char *cluster, struct ha_changes changes);

#endif
