/* SPDX-License-Identifier: MIT */
/* The results of the stresses and the time to normal service, also for certificates. */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_SERVICE_H
#define ORDEAL_ORCHESTRATOR_RESULT_SERVICE_H

#include "lib/schema/schema.h"

#define SCHEMA_FILE "orchestrator/result/service.def"
#include "lib/schema/schema_structs.def"

#endif
