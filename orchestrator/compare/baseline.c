/* SPDX-License-Identifier: MIT */
#include "orchestrator/compare/baseline.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "orchestrator/analysis/interval.h"

struct comparing {
    struct arena *arena;
    const struct sequence *before, *now;
    struct baseline *baseline;
};

struct sequence baseline_single(struct arena *arena, const struct result *result)
{
    struct part *part = arena_alloc(arena, sizeof *part);

    *part = (struct part){.name = result->run->scenario.name,
                          .folder = result->folder,
                          .exit_code = result->exit_code};
    part_take(arena, part, result);
    return (struct sequence){
        .arena = arena, .folder = result->folder, .wanted = 1, .count = 1, .parts = part};
}

enum status baseline_load(struct arena *arena, const char *folder, struct sequence *ret_runs,
                          struct error *err)
{
    struct result *result = NULL;
    enum status status = sequence_is_in(folder) ? sequence_load(arena, folder, false, ret_runs, err)
                                                : result_evaluate(arena, folder, &result, err);

    if (status != STATUS_OK)
        return error_context(err, "--baseline");
    if (result != NULL)
        *ret_runs = baseline_single(arena, result);
    return STATUS_OK;
}

/* ---- one check ---- */

static int severity(enum verdict verdict)
{
    static const int order[] = {
        [VERDICT_SKIPPED] = 0, [VERDICT_PASS] = 1, [VERDICT_INCONCLUSIVE] = 2, [VERDICT_FAIL] = 3};

    return order[verdict];
}

static const struct part_check *worst_of(const struct sequence *runs, const char *scenario,
                                         const char *name)
{
    const struct part_check *worst = NULL;

    for (const struct part *part = runs->parts; part < runs->parts + runs->count; part++)
        EACH (check, part->checks)
            if (strcmp(part->name, scenario) == 0 && strcmp(check->name, name) == 0 &&
                (worst == NULL || severity(check->verdict) > severity(worst->verdict)))
                worst = check;
    return worst;
}

static struct check_outcome outcome_of(const struct part_check *check)
{
    if (check == NULL)
        return (struct check_outcome){.verdict = VERDICT_SKIPPED};
    return (struct check_outcome){true, check->verdict, check->value, check->limit, check->text};
}

static enum check_change change_of(enum verdict before, enum verdict now)
{
    if (now == VERDICT_FAIL)
        return before == VERDICT_FAIL ? CHANGE_STILL_FAILS : CHANGE_NEWLY_FAILS;
    if (now == VERDICT_PASS)
        return before == VERDICT_FAIL ? CHANGE_FIXED : CHANGE_NONE;
    return before == VERDICT_PASS || before == VERDICT_FAIL ? CHANGE_NOT_DECIDED : CHANGE_NONE;
}

static void add_check(struct baseline *baseline, const char *scenario,
                      const struct part_check *before, const struct part_check *now)
{
    const struct part_check *known =
        now != NULL && (now->unit != NULL || before == NULL) ? now : before;
    struct compared_check *row = &baseline->items[baseline->count++];

    assert(known != NULL);
    *row = (struct compared_check){.scenario = scenario,
                                   .check = known->name,
                                   .unit = known->unit,
                                   .before = outcome_of(before),
                                   .now = outcome_of(now)};
    row->change = change_of(row->before.verdict, row->now.verdict);
    baseline->newly_failing += row->change == CHANGE_NEWLY_FAILS;
}

/* ---- one scenario ---- */

static const struct part *first_named(const struct sequence *runs, const char *scenario)
{
    for (size_t i = 0; i < runs->wanted; i++)
        if (strcmp(runs->parts[i].name, scenario) == 0)
            return &runs->parts[i];
    return NULL;
}

static bool has_one_scenario(const struct sequence *runs)
{
    for (size_t i = 1; i < runs->wanted; i++)
        if (strcmp(runs->parts[i].name, runs->parts[0].name) != 0)
            return false;
    return true;
}

static void warn(const struct comparing *self, const char *text)
{
    LIST_ADD(self->arena, self->baseline->warnings, text);
}

/* Two single scenarios are compared whatever they are called: their files may have been renamed. */
static const char *counterpart(const struct comparing *self, const char *scenario)
{
    const char *other = self->before->parts[0].name;

    if (first_named(self->before, scenario) != NULL)
        return scenario;
    if (has_one_scenario(self->before) && has_one_scenario(self->now)) {
        warn(self, arena_printf(self->arena, "the baseline is of the scenario %s", other));
        return other;
    }
    warn(self, arena_printf(self->arena, "the baseline has no run of %s", scenario));
    return scenario;
}

/* Over all runs of a scenario: the lowest level that held, and the highest that gave way. */
static struct interval limit_range(const struct sequence *runs, const char *scenario)
{
    struct interval range = {NAN, NAN};

    for (const struct part *part = runs->parts; part < runs->parts + runs->count; part++) {
        if (part->limit == NULL || strcmp(part->name, scenario) != 0)
            continue;
        range.low = fmin(range.low, part->limit->held.value);
        range.high =
            fmax(range.high, part->limit->gave_way.known ? part->limit->gave_way.value : HUGE_VAL);
    }
    return range;
}

static void add_scenario(const struct comparing *self, const char *scenario, const char *earlier)
{
    baseline_add_figures(self->baseline, self->before, earlier, self->now, scenario);
    for (const struct check *const *check = check_list(); *check != NULL; check++) {
        const struct part_check *before = worst_of(self->before, earlier, (*check)->name),
                                *now = worst_of(self->now, scenario, (*check)->name);

        if (before == NULL && now == NULL)
            continue;
        add_check(self->baseline, scenario, before, now);
        struct compared_check *row = &self->baseline->items[self->baseline->count - 1];
        if (*check == check_find("limit") && row->change == CHANGE_NONE &&
            limit_range(self->now, scenario).high <= limit_range(self->before, earlier).low) {
            row->change = CHANGE_LIMIT_FELL;
            self->baseline->fallen++;
        }
    }
}

/* ---- all of them ---- */

static const char *cluster_of(const struct sequence *runs)
{
    for (size_t i = 0; i < runs->count; i++)
        if (runs->parts[i].cluster != NULL)
            return runs->parts[i].cluster;
    return NULL;
}

static void add_warnings(const struct comparing *self)
{
    const char *before = cluster_of(self->before), *now = cluster_of(self->now);

    if (before != NULL && now != NULL && strcmp(before, now) != 0)
        warn(self, arena_printf(self->arena, "the baseline ran on %s", before));
    for (size_t i = 0; self->baseline->several && i < self->before->wanted; i++) {
        const struct part *part = &self->before->parts[i];

        if (first_named(self->before, part->name) == part &&
            first_named(self->now, part->name) == NULL)
            warn(self, arena_printf(self->arena, "only the baseline has %s", part->name));
    }
}

static size_t count_checks(const struct sequence *runs)
{
    size_t count = 0;

    for (size_t i = 0; i < runs->count; i++)
        count += runs->parts[i].checks.count;
    return count;
}

const struct baseline *baseline_compare(const struct sequence *before, const struct sequence *now)
{
    struct arena *arena = now->arena;
    struct baseline *baseline = arena_alloc(arena, sizeof *baseline);
    const struct comparing self = {arena, before, now, baseline};

    *baseline =
        (struct baseline){.folder = before->folder,
                          .several = !has_one_scenario(now),
                          .items = arena_array(arena, count_checks(before) + count_checks(now) + 1,
                                               sizeof *baseline->items)};
    for (const struct part *part = now->parts; part < now->parts + now->wanted; part++)
        if (first_named(now, part->name) == part)
            add_scenario(&self, part->name, counterpart(&self, part->name));
    add_warnings(&self);
    baseline_add_settings(baseline, before, now);
    return baseline;
}
