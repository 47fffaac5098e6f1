/* SPDX-License-Identifier: MIT */
/*
 * The power of a real machine, through its management controller: Redfish (DMTF DSP0266) over
 * HTTPS, whose certificate is always checked.
 *
 * The controller is asked for what is wanted, and then for the power state until it is there: the
 * answer to a reset says only that it was taken.
 */
#ifndef ORDEAL_TOPOLOGIES_POWER_REDFISH_H
#define ORDEAL_TOPOLOGIES_POWER_REDFISH_H

#include <stdint.h>

#include "lib/base/error.h"
#include "topologies/redfish_file.h"

/*
 * `word`: off, cut or on. Returns when the machine is in that state, at once when it is already. A
 * forced power-off writes nothing, so that off and cut are the same here.
 */
enum status redfish_power(const struct redfish *redfish, const char *word, int64_t deadline_ns,
                          struct error *err);

#endif
