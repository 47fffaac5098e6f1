/* SPDX-License-Identifier: MIT */
/* load.measure: how fast a server is for the workload's user, before any load (docs/protocol.md).
 */
#ifndef ORDEAL_AGENTS_LOAD_SPEED_H
#define ORDEAL_AGENTS_LOAD_SPEED_H

#include "agents/core/method.h"

MUST_CHECK enum status speed_measure(const struct method_call *call, json_t **ret_result,
                                     struct error *err);

#endif
