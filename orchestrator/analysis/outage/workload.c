/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/workload.h"

#include <math.h>

#include "lib/base/clock.h"

/*
 * A client that backs off waits for about as long as it was refused, and then has to connect: so
 * long, and this much more, it is given after the outage.
 */
static constexpr int64_t SETTLE_NS = 2 * NS_PER_SECOND;

/* It is lower than the scenario's on a slow server. */
double workload_rate(const struct record *record)
{
    const struct event_load_start *start = RECORD_LAST(record, load_start);

    return start != NULL ? start->workload.rate : record->scenario->workload.rate;
}

int64_t workload_window_ns(const struct record *record)
{
    double rate = workload_rate(record);

    if (record->scenario->workload.clients == 0)
        return 0;
    if (rate <= 0 || rate >= 10)
        return NS_PER_SECOND;
    return (int64_t) fmin(10 / rate * NS_PER_SECOND, (double) SCHEMA_MOST_NS);
}

bool workload_silent(const struct outage *outage, int64_t from_ns, int64_t to_ns)
{
    size_t first = outage_ack_index(outage, from_ns + 1), end = outage_ack_index(outage, to_ns + 1);

    for (size_t i = first; i < end; i++)
        if (outage->acks[i].workload)
            return false;
    return first < end;
}

struct workload_return workload_return(const struct outage *outage, const struct gap *gap)
{
    int64_t length_ns = gap->end_ns - gap->begin_ns;
    struct workload_return result = {.looked = outage->workload_until_ns >=
                                               gap->end_ns + length_ns + SETTLE_NS};

    EACH (client, outage->clients) {
        if (client->first_ns > gap->begin_ns)
            continue;
        result.before++;
        result.back += client->last_ns >= gap->end_ns;
    }
    return result;
}
