/* SPDX-License-Identifier: MIT */
/* Converts timestamps between the clocks of a run, by the estimates in its journal. */
#include <stdlib.h>
#include <string.h>

#include "orchestrator/record/record_loading.h"

struct estimate {
    int64_t at_ns; /* when it was made, on the clock that its list is sorted by */
    const struct event_clock *event;
};

/* A node's clock starts again when it boots, so that the two orders differ. */
struct node_clock {
    const char *node;
    size_t count;
    struct estimate *by_own_clock, *by_node_clock;
    struct node_clock *next;
};

struct clocks {
    struct node_clock *nodes;
};

static struct node_clock *clock_of(const struct clocks *clocks, const char *node)
{
    struct node_clock *clock = clocks->nodes;

    while (clock != NULL && strcmp(clock->node, node) != 0)
        clock = clock->next;
    return clock;
}

static int compare(const void *left, const void *right)
{
    const struct estimate *a = left, *b = right;

    if (a->at_ns != b->at_ns)
        return a->at_ns < b->at_ns ? -1 : 1;
    return a->event->head.seq < b->event->head.seq ? -1 : 1;
}

static void list_estimates(const struct record *record, struct node_clock *clock)
{
    size_t count = 0;

    clock->by_own_clock = arena_array(record->arena, clock->count, sizeof(struct estimate));
    clock->by_node_clock = arena_array(record->arena, clock->count, sizeof(struct estimate));
    RECORD_EACH (record, clock, event) {
        if (strcmp(event->node, clock->node) != 0)
            continue;
        clock->by_own_clock[count] = (struct estimate){event->head.t, event};
        clock->by_node_clock[count++] = (struct estimate){event->head.t + event->offset_ns, event};
    }
    qsort(clock->by_own_clock, count, sizeof(struct estimate), compare);
    qsort(clock->by_node_clock, count, sizeof(struct estimate), compare);
}

void record_index_clocks(struct record *record)
{
    struct clocks *clocks = record->clocks = arena_alloc(record->arena, sizeof *clocks);

    RECORD_EACH (record, clock, event) {
        struct node_clock *clock = clock_of(clocks, event->node);

        if (clock == NULL) {
            clock = arena_alloc(record->arena, sizeof *clock);
            *clock = (struct node_clock){.node = event->node, .next = clocks->nodes};
            clocks->nodes = clock;
        }
        clock->count++;
    }
    for (struct node_clock *clock = clocks->nodes; clock != NULL; clock = clock->next)
        list_estimates(record, clock);
}

/* The estimate that was made nearest to a timestamp; the earlier one of two that are as near. */
static const struct event_clock *nearest(const struct estimate *sorted, size_t count, int64_t ns)
{
    size_t low = 0, high = count - 1;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (sorted[middle].at_ns < ns)
            low = middle + 1;
        else
            high = middle;
    }
    if (low > 0 && ns - sorted[low - 1].at_ns <= llabs(sorted[low].at_ns - ns))
        low--;
    return sorted[low].event;
}

enum status record_client_ns(const struct record *record, const char *node, int64_t ns,
                             int64_t *ret_client_ns, int64_t *ret_error_ns, struct error *err)
{
    int64_t error_ns = 0;

    if (record->client == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the run has no client node");
    if (node != NULL && strcmp(node, record->client) == 0) {
        *ret_client_ns = ns;
        *ret_error_ns = 0;
        return STATUS_OK;
    }
    if (node != NULL) {
        const struct node_clock *clock = clock_of(record->clocks, node);
        if (clock == NULL)
            return error_set(err, STATUS_NOT_FOUND, "the clock of node %s was never measured",
                             node);
        const struct event_clock *theirs = nearest(clock->by_node_clock, clock->count, ns);
        ns -= theirs->offset_ns;
        error_ns = theirs->error_ns;
    }
    const struct node_clock *clock = clock_of(record->clocks, record->client);
    if (clock == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the clock of client node %s was never measured",
                         record->client);
    const struct event_clock *client = nearest(clock->by_own_clock, clock->count, ns);
    *ret_client_ns = ns + client->offset_ns;
    *ret_error_ns = error_ns + client->error_ns;
    return STATUS_OK;
}

struct opt_int record_time(const struct record *record, const struct event *event)
{
    struct opt_int time = {0};
    int64_t error_ns;

    time.known =
        record_client_ns(record, NULL, event->t, &time.value, &error_ns, NULL) == STATUS_OK;
    return time;
}
