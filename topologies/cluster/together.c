/* SPDX-License-Identifier: MIT */
#include "topologies/cluster/together.h"

#include "lib/base/clock.h"

enum { TOGETHER_MS = 150 }; /* to prepare and record on every node before all begin */

int64_t together_ns(size_t count)
{
    return count > 1 ? deadline_in_ms(TOGETHER_MS) : 0;
}

void together_begin(const struct cluster *cluster, const char *agent, int64_t at_ns, json_t *params)
{
    int64_t offset_ns = 0, error_ns = 0;

    if (at_ns != 0 && cluster_clock(cluster, agent, &offset_ns, &error_ns, NULL) == STATUS_OK)
        json_object_set_new(params, "at_ns", json_integer(at_ns + offset_ns));
}
