/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/preview.h"

#include <math.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/promises.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/scenario/data_risk.h"

/* As if every scenario passed that can run. */
static struct entries at_best(struct arena *arena, const struct entries *entries,
                              const struct dry_run *runs)
{
    struct entries best = *entries;

    best.wal_rate_is_stated = best.promise != NULL && best.promise->load != NULL;
    best.items = arena_array(arena, best.count + 1, sizeof *best.items);
    for (size_t i = 0; i < best.count; i++) {
        struct entry *entry = &best.items[i];

        *entry = entries->items[i];
        if (runs[i].obstacle != NULL) {
            entry->state = ENTRY_UNSUPPORTED;
            entry->reason = runs[i].obstacle;
        } else if (runs[i].scenario != NULL) {
            entry->state = ENTRY_PASSED;
            entry->tested = entry->aims;
            for (unsigned kind = 0; kind < PROMISE_KINDS; kind++)
                entry->promises[kind].outcome =
                    (entry->promise_aims & 1U << kind) != 0 ? OUTCOME_KEPT : OUTCOME_NONE;
        }
    }
    return best;
}

/* Returns whether it has written any. */
static bool put_failures(struct arena *arena, const struct entries *entries, struct buffer *out)
{
    const struct objections objections = verdict_objections(arena, entries);
    const char *failure = verdict_failure(arena, entries);

    EACH (objection, objections)
        certificate_line(out, "cannot pass", objection->text);
    if (failure != NULL && objections.count == 0)
        certificate_line(out, "cannot pass", failure);
    if (objections.count > 0)
        certificate_line(out, "fix", "`ordeal doctor` prints what to change");
    return failure != NULL;
}

static void put_gaps(struct arena *arena, const struct entries *best, struct buffer *out)
{
    const struct values gaps =
        values_in((struct values){json_own(arena, verdict_json(arena, best))}, "not_tested");
    const char *all = "", *required = "";

    EACH (entry, *best)
        if (entry->state == ENTRY_UNSUPPORTED)
            certificate_line(out, "cannot run",
                             arena_printf(arena, "%s: %s", entry->name, entry->reason));
    for (size_t i = 0; i < values_count(gaps); i++) {
        const struct values gap = values_at(gaps, i);

        if (strcmp(values_text(gap, "kind"), "part") != 0)
            continue;
        all = arena_printf(arena, "%s, %s", all, values_text(gap, "name"));
        if (!values_is_true(gap, "accepted"))
            required = arena_printf(arena, "%s,%s", required, values_text(gap, "name"));
    }
    const struct promise_rows promises = promise_rows(arena, best);
    EACH (promise, promises)
        if (promise->cause == GAP_MISSING) {
            certificate_line(
                out, "cannot test",
                arena_printf(arena, "the promise %s: %s", promise->name, promise->text));
            required = arena_printf(arena, "%s,%s", required, promise->name);
        }
    if (all[0] != '\0')
        certificate_line(out, "will omit", all + 2);
    if (!put_failures(arena, best, out) && required[0] != '\0')
        certificate_line(
            out, "warning",
            arena_printf(arena, "the certificate can pass only with --without %s", required + 1));
}

void preview_text(const struct entries *entries, const struct dry_run *runs, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct entries best = at_best(arena, entries, runs);
    double minutes = 0, gib = 0;
    struct load_table table = {0};
    size_t count = 0;

    for (const struct dry_run *run = runs; run < runs + entries->count; run++) {
        if (run->scenario == NULL || run->obstacle != NULL)
            continue;
        if (run->warning != NULL)
            certificate_line(
                out, "warning",
                arena_printf(arena, "%s: %s", entries->items[run - runs].name, run->warning));
        count++;
        table = table.bytes > 0 ? table : run->table;
        minutes += (double) run->expected_ms / 60000;
        gib += run->wal_mib / 1024;
    }
    minutes += (double) table.build_ms / 60000;
    gib += (double) table.wal_bytes / 0x1p30;
    put_gaps(arena, &best, out);
    if (count == 0)
        return;
    certificate_line(
        out, "expected",
        arena_printf(
            arena, "%zu scenario%s in about %.0f min; %s", count, count == 1 ? "" : "s",
            ceil(minutes),
            !isfinite(gib) ? "load.wal-rate in the topology would tell how much WAL they write"
            : gib > 0      ? arena_printf(arena, "up to about %.1f GiB of WAL", ceil(gib * 10) / 10)
                           : "no load is stated, so only the scenarios' own workloads write WAL"));
}

static bool put_erasures(struct arena *arena, const struct scenario *scenario, struct buffer *out)
{
    bool any = false;

    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (!risk_erases(step) || step->lack != NULL)
            continue;
        certificate_line(out, "will erase",
                         arena_printf(arena, "%s: the data of %s", scenario->name,
                                      target_text(arena, &step->target)));
        any = true;
    }
    return any;
}

bool preview_erasures(const struct sequence *sequence, const struct topology *topology,
                      const struct dry_run *runs, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    bool any_runs = false, any_erases = false;

    for (size_t i = 0; i < sequence->wanted; i++) {
        if (runs[i].scenario == NULL || runs[i].obstacle != NULL)
            continue;
        any_runs = true;
        any_erases |= put_erasures(
            arena, scenario_resolve(arena, sequence->planned[i].scenario, topology, NULL), out);
    }
    if (any_runs && !any_erases)
        certificate_line(out, "will erase", "no member's data");
    return any_runs;
}
