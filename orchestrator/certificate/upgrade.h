/* SPDX-License-Identifier: MIT */
/* The runs of a certification that another version began, whose profile may have differed. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_UPGRADE_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_UPGRADE_H

#include "orchestrator/certificate/entry.h"
#include "orchestrator/profile/sequence.h"

/*
 * Points each part at its scenario's run, if that has another position in its name. STATUS_REFUSED
 * if a run is left over, since a failure would disappear with it.
 */
enum status upgrade_find_runs(struct sequence *sequence, struct error *err);
/* Of two results of scenario_json(). Sizes that follow from the server's state do not count. */
bool upgrade_same_scenario(const json_t *recorded, const json_t *now);

#endif
