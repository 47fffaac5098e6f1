/* SPDX-License-Identifier: MIT */
/* The events of the HA drivers as structs; ha_events.def defines them. */
#ifndef ORDEAL_TOPOLOGIES_HA_HA_EVENTS_H
#define ORDEAL_TOPOLOGIES_HA_HA_EVENTS_H

#include "lib/schema/schema.h"

#define SCHEMA_FILE "topologies/ha/ha_events.def"
#include "lib/schema/schema_structs.def"

/* The arguments `event`, `node` and `details` of ha_report(), from designated initializers. */
#define HA_EVENT_OF(name, node, ...) "ha." #name, node, JSON_OF(ha_##name##_event, __VA_ARGS__)

#endif
