/* SPDX-License-Identifier: MIT */
/* In a file of its own, so that it also works in tests that replace cluster_wait(). */
#include "lib/base/clock.h"
#include "topologies/cluster/cluster.h"

static bool never(void *)
{
    return false;
}

enum status cluster_pause(struct cluster *cluster, int64_t ms, struct error *err)
{
    enum status status = cluster_wait(cluster, never, NULL, deadline_in_ms(ms), err);

    return status == STATUS_TIMEOUT ? STATUS_OK : status;
}
