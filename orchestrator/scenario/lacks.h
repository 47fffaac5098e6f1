/* SPDX-License-Identifier: MIT */
/* What a topology lacks for a scenario, as far as the two files show it without the agents. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_LACKS_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_LACKS_H

#include "orchestrator/scenario/scenario.h"

/* Why every node that the step may hit would reject its fault, or NULL. */
const char *lacks_on_target(struct arena *arena, const struct step *step,
                            const struct topology *topology);
/* Why one of the scenario's checks cannot be made, or NULL. */
const char *lacks_for_checks(struct arena *arena, const struct scenario *scenario,
                             const struct topology *topology);
/* An error for each lack, except in optional steps and scenarios. */
void lacks_complain(const struct scenario *written, const struct topology *topology,
                    struct yaml_errors *errors);

#endif
