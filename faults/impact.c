/* SPDX-License-Identifier: MIT */
#include "faults/fault.h"

unsigned fault_impact(const struct fault *fault, const json_t *params)
{
    static const unsigned of_failure[] = {[FAILURE_NODE] = IMPACT_NODE,
                                          [FAILURE_POSTGRES] = IMPACT_SERVER,
                                          [FAILURE_HANG] = IMPACT_SERVER,
                                          [FAILURE_MANAGER] = IMPACT_MANAGER,
                                          [FAILURE_MANAGER_EXIT] = IMPACT_MANAGER,
                                          [FAILURE_DCS_LINK] = IMPACT_DCS_LINK,
                                          [FAILURE_SWITCHOVER] = 0};

    if (fault->impact != NULL)
        return fault->impact(params);
    unsigned impact = fault->failure != NULL               ? of_failure[fault->failure(params)]
                      : fault->destroys >= DESTROYS_SERVER ? IMPACT_SERVER
                                                           : 0;
    return impact != 0 && fault->destroys == DESTROYS_DATA ? impact | IMPACT_DATA : impact;
}
