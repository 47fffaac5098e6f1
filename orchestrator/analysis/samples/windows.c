/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/windows.h"

#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"

bool windows_find(const struct record *record, int64_t most_ms, struct windows *ret_windows)
{
    const json_t *baseline = record_last(record, "baseline");
    const json_t *end = record_last(record, "load.end");
    struct windows windows = {.before_from_ns = json_number(baseline, "from", 0),
                              .before_to_ns = json_number(baseline, "to", 0)};

    if (baseline == NULL || end == NULL || !evidence_instant(record, end, &windows.after_to_ns))
        return false;
    windows.after_from_ns = evidence_settled(record, windows.after_to_ns, most_ms);
    *ret_windows = windows;
    return true;
}
