/* SPDX-License-Identifier: MIT */
/* `ha: { manager: observe }`: a manager that Ordeal does not know acts, and Ordeal only watches. */
#include "topologies/ha/watch.h"

static enum status observe_begin(struct ha *ha, struct error *err)
{
    struct watch *watch = NULL;
    enum status status = watch_begin(ha, &watch, err);

    ha->private_state = watch;
    return status;
}

static enum status observe_attend(struct ha *ha, struct error *err)
{
    return watch_attend(ha, ha->private_state, err);
}

static enum status observe_recover(struct ha *ha, int64_t deadline_ns, struct error *err)
{
    return watch_recover(ha, ha->private_state, deadline_ns, err);
}

static void observe_end(struct ha *ha)
{
    watch_free(ha->private_state);
    ha->private_state = NULL;
}

const struct ha_driver ha_observe = {
    .name = "observe",
    .summary =
        "Ordeal only observes and measures; the cluster's own HA manager performs the failover",
    .owned_settings = (const char *const[]){"synchronous_standby_names", NULL},
    .whose = "the cluster's HA manager or its administrator (ha: observe changes nothing)",
    .begin = observe_begin,
    .state = ha_ask,
    .attend = observe_attend,
    .recover = observe_recover,
    .end = observe_end,
};
