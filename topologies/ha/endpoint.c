/* SPDX-License-Identifier: MIT */
/* Behind a connection string there are no members to poll: only the clients' writes are watched. */
#include <sys/param.h>

#include "lib/base/clock.h"
#include "topologies/ha/ha.h"

static enum status begin(struct ha *ha, struct error *err)
{
    (void) err;
    ha->private_state = NULL; /* not NULL while writes are stopped */
    return STATUS_OK;
}

static enum status attend(struct ha *ha, struct error *err)
{
    int64_t ack_ns = ha->last_ack(ha->argument);
    json_int_t quiet_ms = (clock_boot_ns() - ack_ns) / NS_PER_MS;
    bool stopped = ack_ns > 0 && quiet_ms >= MAX(ha->topology->ha.detect_ms, ha->slow_poll_ms);

    (void) err;
    if (stopped && ha->private_state == NULL)
        ha_report(ha, "ha.detect", NULL,
                  json_pack("{s:I, s:s}", "quiet_ms", quiet_ms, "text",
                            "client writes are not being acknowledged"));
    else if (!stopped && ha->private_state != NULL)
        ha_report(ha, "ha.route", NULL,
                  json_pack("{s:s}", "text", "client writes are acknowledged again"));
    ha->private_state = stopped ? ha : NULL;
    return STATUS_OK;
}

/* The engine itself waits until a primary answers and writes are acknowledged. */
static enum status recover(struct ha *ha, int64_t deadline_ns, struct error *err)
{
    (void) deadline_ns;
    return attend(ha, err);
}

static void end(struct ha *ha)
{
    ha->private_state = NULL;
}

const struct ha_driver ha_endpoint = {
    .name = "observe",
    .whose = "the database service or its administrator",
    .begin = begin,
    .state = ha_ask,
    .attend = attend,
    .recover = recover,
    .end = end,
};
