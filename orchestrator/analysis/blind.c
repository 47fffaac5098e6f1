/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/blind.h"

#include "orchestrator/analysis/series.h"

struct silence {
    struct blind *blind;
    const char *path;
    int64_t from_ns, to_ns, limit_ns;
};

static void note(const struct silence *silence, int64_t begin_ns, int64_t end_ns)
{
    struct blind *blind = silence->blind;
    int64_t length_ns = end_ns - begin_ns;

    if (length_ns <= silence->limit_ns)
        return;
    blind->count++;
    blind->total_ns += (end_ns < silence->to_ns ? end_ns : silence->to_ns) -
                       (begin_ns > silence->from_ns ? begin_ns : silence->from_ns);
    if (length_ns <= blind->longest_ns)
        return;
    blind->longest_ns = length_ns;
    blind->at_ns = begin_ns;
    blind->path = silence->path;
}

static void look_at(const struct silence *silence, const struct record_ledger *file)
{
    size_t i = series_lower_bound(file->beats_ns, file->beat_count, sizeof *file->beats_ns,
                                  silence->from_ns);
    int64_t last_ns = i == 0 ? silence->from_ns : file->beats_ns[i - 1];

    for (; i < file->beat_count && last_ns <= silence->to_ns; i++) {
        note(silence, last_ns, file->beats_ns[i]);
        last_ns = file->beats_ns[i];
    }
    note(silence, last_ns, silence->to_ns);
}

struct blind blind_find(const struct record *record, unsigned roles, int64_t from_ns, int64_t to_ns,
                        int64_t limit_ns)
{
    struct blind blind = {0};

    for (size_t i = 0; i < record->ledger_count; i++) {
        const struct record_ledger *file = &record->ledgers[i];
        const struct silence silence = {&blind, file->path, from_ns, to_ns, limit_ns};
        if ((file->roles & roles) != 0)
            look_at(&silence, file);
    }
    return blind;
}

bool blind_span(const struct record *record, int64_t *ret_from_ns, int64_t *ret_to_ns)
{
    int64_t from_ns = INT64_MAX;
    int64_t to_ns = INT64_MIN;

    for (size_t i = 0; i < record->ledger_count; i++) {
        const struct record_ledger *file = &record->ledgers[i];
        if (file->beat_count == 0)
            continue;
        if (file->beats_ns[0] < from_ns)
            from_ns = file->beats_ns[0];
        if (file->beats_ns[file->beat_count - 1] > to_ns)
            to_ns = file->beats_ns[file->beat_count - 1];
    }
    if (from_ns > to_ns)
        return false;
    *ret_from_ns = from_ns;
    *ret_to_ns = to_ns;
    return true;
}
