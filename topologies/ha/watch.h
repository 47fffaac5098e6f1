/* SPDX-License-Identifier: MIT */
/*
 * Watching a cluster that its own manager repairs. Nothing here changes anything: what the manager
 * did is reported as events ha.* when PostgreSQL shows it, at the resolution of the polls.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_WATCH_H
#define ORDEAL_TOPOLOGIES_HA_WATCH_H

#include "topologies/ha/ha.h"

struct watch;

/* These four are the driver's functions of the same names. */
enum status watch_begin(struct ha *ha, struct watch **ret_watch, struct error *err);
enum status watch_attend(struct ha *ha, struct watch *watch, struct error *err);
enum status watch_recover(struct ha *ha, struct watch *watch, int64_t deadline_ns,
                          struct error *err);
void watch_free(struct watch *watch);
/* The last node that was seen as the only primary, or NULL. */
const struct topology_node *watch_primary(const struct watch *watch);
/* The clients have had no acknowledgement for longer than is normal. */
bool watch_writes_stalled(const struct ha *ha);

#endif
