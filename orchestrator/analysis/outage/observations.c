/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/observations.h"

void observations_add(struct observations *observations, struct arena *arena, int64_t at_ns,
                      uint16_t node)
{
    observations->by_node[node].arena = arena;
    series_add(&observations->by_node[node], at_ns);
}

void observations_sort(struct observations *observations)
{
    for (size_t i = 0; i <= OUTAGE_ANY_NODE; i++)
        series_sort(&observations->by_node[i]);
}

static bool applies(size_t observed, uint16_t node)
{
    return observed == node || observed == OUTAGE_ANY_NODE || node == OUTAGE_ANY_NODE;
}

int64_t observations_first(const struct observations *observations, int64_t at_ns, uint16_t node)
{
    int64_t first_ns = INT64_MAX;

    for (size_t i = 0; i <= OUTAGE_ANY_NODE; i++) {
        const struct series *times = &observations->by_node[i];
        size_t at = applies(i, node) ? series_find(times, at_ns + 1) : times->count;
        if (at < times->count && times->values[at] < first_ns)
            first_ns = times->values[at];
    }
    return first_ns;
}

int64_t observations_last(const struct observations *observations, int64_t at_ns, uint16_t node,
                          int64_t from_ns)
{
    int64_t last_ns = from_ns;

    for (size_t i = 0; i <= OUTAGE_ANY_NODE; i++) {
        const struct series *times = &observations->by_node[i];
        size_t at = applies(i, node) ? series_find(times, at_ns + 1) : 0;
        if (at > 0 && times->values[at - 1] > last_ns)
            last_ns = times->values[at - 1];
    }
    return last_ns;
}
