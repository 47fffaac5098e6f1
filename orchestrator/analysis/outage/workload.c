/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/workload.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"

/*
 * A client that backs off waits for about as long as it was refused, and then has to connect: so
 * long, and this much more, it is given after the outage.
 */
#define SETTLE_NS (2 * NS_PER_SECOND)

static int compare_clients(const void *left, const void *right)
{
    uint32_t a = ((const struct workload_client *) left)->client;
    uint32_t b = ((const struct workload_client *) right)->client;

    return a < b ? -1 : a > b;
}

static void fold(struct workload *workload, const struct workload_client *ack)
{
    struct workload_client *last =
        workload->count == 0 ? NULL : &workload->items[workload->count - 1];

    if (last == NULL || last->client != ack->client) {
        workload->items[workload->count++] = *ack;
        return;
    }
    if (ack->first_ns < last->first_ns)
        last->first_ns = ack->first_ns;
    if (ack->last_ns > last->last_ns)
        last->last_ns = ack->last_ns;
}

void workload_read(struct workload *workload, const struct outage *outage)
{
    size_t count = 0;

    *workload = (struct workload){.until_ns = outage->workload_until_ns};
    workload->items = arena_array(outage->arena, outage->count + 1, sizeof *workload->items);
    for (size_t i = 0; i < outage->count; i++) {
        const struct ack *ack = &outage->acks[i];
        if (ack->workload)
            workload->items[count++] =
                (struct workload_client){.client = ack->client,
                                         .first_ns = ack->done_ns,
                                         .last_ns = ack->serves ? ack->done_ns : 0};
    }
    if (count > 1)
        qsort(workload->items, count, sizeof *workload->items, compare_clients);
    for (size_t i = 0; i < count; i++) {
        struct workload_client ack = workload->items[i];
        fold(workload, &ack);
    }
}

int64_t workload_window_ns(const struct record *record)
{
    const json_t *scenario = json_object_get(record->start->head.source.json, "scenario");
    const json_t *workload = json_object_get(scenario, "workload");
    double rate = json_number_value(json_object_get(workload, "rate")); /* 0: all that it can */

    if (json_number(workload, "clients", 0) == 0)
        return 0;
    return rate > 0 && rate < 10 ? (int64_t) (10 / rate * NS_PER_SECOND) : NS_PER_SECOND;
}

bool workload_silent(const struct outage *outage, int64_t from_ns, int64_t to_ns)
{
    bool probes = false;

    for (size_t i = 0; i < outage->count; i++) {
        const struct ack *ack = &outage->acks[i];
        if (ack->done_ns <= from_ns || ack->done_ns > to_ns)
            continue;
        if (ack->workload)
            return false;
        probes = true;
    }
    return probes;
}

struct workload_return workload_return(const struct workload *workload, const struct gap *gap)
{
    int64_t length_ns = gap->end_ns - gap->begin_ns;
    struct workload_return result = {.looked =
                                         workload->until_ns >= gap->end_ns + length_ns + SETTLE_NS};

    for (size_t i = 0; i < workload->count; i++) {
        const struct workload_client *client = &workload->items[i];
        if (client->first_ns > gap->begin_ns)
            continue;
        result.before++;
        result.back += client->last_ns >= gap->end_ns;
    }
    return result;
}
