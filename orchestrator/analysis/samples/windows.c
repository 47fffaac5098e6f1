/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/windows.h"

#include "lib/base/clock.h"

/* The start of the last `most_ms` before `to_ns`, or the end of the recovery if that is later. */
static int64_t windows_settled_ns(const struct record *record, int64_t to_ns, int64_t most_ms)
{
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    int64_t from_ns = to_ns - most_ms * NS_PER_MS;

    if (recovered == NULL)
        return from_ns;
    struct opt_int at = record_time(record, &recovered->head);
    return at.known && at.value < to_ns && at.value > from_ns ? at.value : from_ns;
}

const char *windows_find(const struct record *record, int64_t most_ms, struct windows *ret_windows)
{
    const struct event_baseline *baseline = RECORD_LAST(record, baseline);
    const struct event_load_end *load_end = RECORD_LAST(record, load_end);

    if (baseline == NULL)
        return "the run has no baseline";
    if (load_end == NULL)
        return "the end of the load was not recorded";
    struct opt_int end = record_time(record, &load_end->head);
    if (!end.known)
        return "the clock offset of the client node is unknown";
    *ret_windows = (struct windows){.before_from_ns = baseline->from,
                                    .before_to_ns = baseline->to,
                                    .after_from_ns = windows_settled_ns(record, end.value, most_ms),
                                    .after_to_ns = end.value};
    return NULL;
}
