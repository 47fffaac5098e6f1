/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/coverage.h"

#include <string.h>

#include "lib/base/clock.h"

struct coverage coverage_of(struct arena *arena, const struct catalog *catalog)
{
    struct coverage coverage = {.faults = arena_array(arena, catalog->count + 1, sizeof(char *)),
                                .one_shot_ms = catalog->failover_ms};

    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        if (catalog_has(catalog, *fault))
            coverage.faults[coverage.count++] = (*fault)->name;
    coverage.runs = arena_array(arena, coverage.count * coverage.count + 1, sizeof(size_t));
    return coverage;
}

static bool begins_during(const struct coverage *coverage, const struct part_fault *one,
                          const struct part_fault *other)
{
    int64_t until_ns =
        other->until_ns != 0 ? other->until_ns : other->from_ns + coverage->one_shot_ms * NS_PER_MS;

    return one->from_ns >= other->from_ns && one->from_ns < until_ns;
}

static bool has_pair(const struct coverage *coverage, const struct part *run, const char *first,
                     const char *second)
{
    const struct part_fault *end = run->faults + run->fault_count;

    for (const struct part_fault *one = run->faults; one < end; one++)
        for (const struct part_fault *other = run->faults; other < end; other++)
            if (one != other && one->effective && other->effective &&
                strcmp(one->fault, first) == 0 && strcmp(other->fault, second) == 0 &&
                (begins_during(coverage, one, other) || begins_during(coverage, other, one)))
                return true;
    return false;
}

static size_t *runs_of(const struct coverage *coverage, size_t row, size_t column)
{
    return &coverage->runs[row * coverage->count + column];
}

void coverage_add(struct coverage *coverage, const struct part *run)
{
    for (size_t row = 0; row < coverage->count; row++)
        for (size_t column = 0; column <= row; column++)
            *runs_of(coverage, row, column) +=
                has_pair(coverage, run, coverage->faults[row], coverage->faults[column]);
}

static void put_row(const struct coverage *coverage, size_t row, struct buffer *out)
{
    buffer_printf(out, "  %2zu %-20s", row + 1, coverage->faults[row]);
    for (size_t column = 0; column <= row; column++) {
        size_t runs = *runs_of(coverage, row, column);

        if (runs == 0)
            buffer_puts(out, "   .");
        else
            buffer_printf(out, " %3zu", runs);
    }
    buffer_puts(out, "\n");
}

void coverage_text(const struct coverage *coverage, struct buffer *out)
{
    size_t covered = 0;

    for (size_t i = 0; i < coverage->count * coverage->count; i++)
        covered += coverage->runs[i] > 0;
    buffer_printf(out,
                  "%zu of %zu pairs of faults were in effect together, in this many runs:\n%25s",
                  covered, coverage->count * (coverage->count + 1) / 2, "");
    for (size_t column = 0; column < coverage->count; column++)
        buffer_printf(out, " %3zu", column + 1);
    buffer_puts(out, "\n");
    for (size_t row = 0; row < coverage->count; row++)
        put_row(coverage, row, out);
}

json_t *coverage_json(const struct coverage *coverage)
{
    json_t *pairs = json_array();

    for (size_t row = 0; row < coverage->count; row++)
        for (size_t column = 0; column <= row; column++)
            json_array_append_new(pairs,
                                  json_pack("{s:[ss], s:I}", "faults", coverage->faults[column],
                                            coverage->faults[row], "runs",
                                            (json_int_t) *runs_of(coverage, row, column)));
    return pairs;
}
