/* SPDX-License-Identifier: MIT */
#include "topologies/ha/ha_events.h"

#define SCHEMA_FILE "topologies/ha/ha_events.def"
#include "lib/schema/schema_tables.def"
