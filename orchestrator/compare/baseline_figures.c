/* SPDX-License-Identifier: MIT */
/*
 * The figures of one scenario, before and now. The runs of the two sides were not done in turn and
 * may differ in number, so they are not paired: the difference of the means has Welch's interval,
 * with the degrees of freedom rounded down. Margin, level and Holm's method are those of paired.h,
 * applied to the figures of one scenario together.
 *
 * The stated error of a measurement says nothing about the next run: a failover can take a
 * loop_wait more or less. So with fewer than PAIRED_LEAST runs on a side, nothing is better or
 * worse.
 */
#include <math.h>
#include <string.h>

#include "orchestrator/base/exit_code.h"
#include "orchestrator/compare/baseline.h"
#include "orchestrator/compare/paired.h"

enum { LEAST_PHASE_MS = 50 };

/* The runs of one scenario whose figures count. */
struct side {
    size_t count;
    const struct part **items;
};

struct reading {
    bool known;
    double value, error;
    bool at_least;
};

struct quantity {
    const char *name, *unit;
    struct reading (*of)(const struct part *part, const struct quantity *quantity);
    bool more_is_better;
    enum outage_phase phase;
};

/* ---- one run ---- */

static struct reading outage_of_run(const struct part *part, const struct quantity *)
{
    return (struct reading){part->outage.known, part->uninterrupted ? 0 : part->outage.ms,
                            part->resolution.ms, part->unended};
}

static struct reading phase_of_run(const struct part *part, const struct quantity *quantity)
{
    const struct figure *phase = &part->phases[quantity->phase];

    return (struct reading){.known = phase->known, .value = phase->ms};
}

static struct reading failover_of_run(const struct part *part, const struct quantity *)
{
    return (struct reading){part->failover.known, part->failover.ms, part->failover_error.ms,
                            part->unended && !part->failover.known};
}

static struct reading lost_of_run(const struct part *part, const struct quantity *)
{
    return (struct reading){.known = part->has_lost, .value = (double) part->lost};
}

static struct reading measure_of_run(const struct part *part, const struct quantity *quantity)
{
    const struct measure *measure = measures_find(&part->measures, quantity->name);

    return (struct reading){.known = measure != NULL,
                            .value = measure != NULL ? measure->value : 0,
                            .at_least =
                                part->unended && strcmp(quantity->name, "without-writes") == 0};
}

/* ---- one side ---- */

/* A fault without effect causes no outage, and must not look like a gain. */
static struct side side_of(struct baseline *baseline, const struct sequence *runs,
                           const char *scenario)
{
    struct side side = {.items = arena_array(runs->arena, runs->count + 1, sizeof(struct part *))};
    size_t done = 0;

    for (const struct part *part = runs->parts; part < runs->parts + runs->count; part++) {
        if (strcmp(part->name, scenario) != 0 || part->skipped != NULL)
            continue;
        done++;
        if (part->exit_code == EXIT_PASS || part->exit_code == EXIT_FAIL ||
            part->exit_code == EXIT_NOT_RECOVERED)
            side.items[side.count++] = part;
    }
    if (side.count < done)
        LIST_ADD(runs->arena, baseline->warnings,
                 arena_printf(runs->arena,
                              "the figures leave out %zu of %zu runs of %s in %s, which neither "
                              "passed nor failed",
                              done - side.count, done, scenario, runs->folder));
    return side;
}

/* Welford's running mean and sum of squares. */
static struct figure_sample sample_of(struct side side, const struct quantity *quantity)
{
    struct figure_sample sample = {0};
    double squares = 0;

    EACH (part, side) {
        const struct reading one = quantity->of(*part, quantity);
        const double distance = one.value - sample.mean;

        sample.at_least |= one.at_least;
        if (!one.known)
            continue;
        sample.runs++;
        sample.mean += distance / (double) sample.runs;
        squares += distance * (one.value - sample.mean);
        sample.error += (one.error - sample.error) / (double) sample.runs;
        sample.min = sample.runs == 1 ? one.value : fmin(sample.min, one.value);
        sample.max = fmax(sample.max, one.value);
    }
    sample.variance = sample.runs > 1 ? squares / (double) (sample.runs - 1) : 0;
    return sample;
}

/* ---- one figure ---- */

static double difference_of(const struct compared_figure *figure)
{
    return figure->now.mean - figure->before.mean;
}

/* Of the mean. A count has the variance of rounding too: equal counts prove no equal means. */
static double variance_of(const struct compared_figure *figure, const struct figure_sample *sample)
{
    return (sample->variance + (figure->unit[0] == '\0' ? 1.0 / 12 : 0)) / (double) sample->runs;
}

/* Sets `reach`, and returns the chance of such a difference between clusters within the margin. */
static double apply_welch(struct compared_figure *figure)
{
    const struct figure_sample *before = &figure->before, *now = &figure->now;
    const double a = variance_of(figure, before), b = variance_of(figure, now);
    const double margin = fmax(PAIRED_MARGIN * before->mean, before->error + now->error);
    const double excess = fmax(fabs(difference_of(figure)) - margin, 0);

    figure->reach.known = true;
    if (!(a + b > 0))
        return excess > 0 ? 0 : 1;
    const double degrees = (a + b) * (a + b) /
                           (a * a / (double) (before->runs - 1) + b * b / (double) (now->runs - 1));
    const size_t whole = (size_t) (degrees + 1e-9);
    figure->reach.value = sqrt(a + b) * student_bound(PAIRED_CONFIDENCE, whole);
    return 1 - student_within(excess / sqrt(a + b), whole);
}

/* Sets `change` as if chance could not be ruled out; paired_judge() decides that. */
static struct paired estimate(struct compared_figure *figure)
{
    const struct figure_sample *before = &figure->before, *now = &figure->now;
    const double distance = fabs(difference_of(figure));
    bool within_spread = before->min <= now->max && now->min <= before->max;
    struct paired trial = {0};

    if (before->runs == 0 || now->runs == 0 || before->at_least || now->at_least)
        return trial;
    if (before->runs >= PAIRED_LEAST && now->runs >= PAIRED_LEAST) {
        trial = (struct paired){.count = PAIRED_LEAST, .chance = apply_welch(figure)};
        within_spread = distance <= figure->reach.value;
    }
    figure->change = distance <= before->error + now->error     ? FIGURE_WITHIN_ERROR
                     : within_spread                            ? FIGURE_WITHIN_SPREAD
                     : distance <= PAIRED_MARGIN * before->mean ? FIGURE_WITHIN_MARGIN
                                                                : FIGURE_UNCLEAR;
    return trial;
}

static struct compared_figure figure_of(const struct side sides[2], const char *scenario,
                                        const struct quantity *quantity)
{
    return (struct compared_figure){.scenario = scenario,
                                    .name = quantity->name,
                                    .unit = quantity->unit,
                                    .before = sample_of(sides[0], quantity),
                                    .now = sample_of(sides[1], quantity)};
}

/* ---- the outage ---- */

static void add_phases(struct arena *arena, const struct side sides[2],
                       struct compared_figure *outage)
{
    const bool differs = outage->change >= FIGURE_UNCLEAR;
    double most = LEAST_PHASE_MS;

    outage->phases.items = arena_array(arena, OUTAGE_PHASES, sizeof *outage->phases.items);
    for (size_t i = 1; i <= OUTAGE_PHASES; i++) { /* the unattributed time comes last */
        const enum outage_phase which = (enum outage_phase)(i % OUTAGE_PHASES);
        struct compared_figure *phase = &outage->phases.items[outage->phases.count];

        *phase = figure_of(
            sides, outage->scenario,
            &(struct quantity){outage_phase_label(which), "ms", phase_of_run, .phase = which});
        if (fmax(phase->before.mean, phase->now.mean) < LEAST_PHASE_MS)
            continue;
        outage->phases.count++;
        const double share = difference_of(phase) * copysign(1, difference_of(outage));
        if (differs && phase->before.runs > 0 && phase->now.runs > 0 && share > most) {
            most = share;
            outage->moved = phase;
        }
    }
}

/* ---- the scenario ---- */

struct quantities {
    size_t count;
    const struct quantity *items;
};

static bool is_listed(const struct quantities *list, const char *name)
{
    EACH (quantity, *list)
        if (strcmp(quantity->name, name) == 0)
            return true;
    return false;
}

/* Those with a stated error come first, and replace the measure of the same name. */
static struct quantities quantities_of(struct arena *arena, const struct side sides[2])
{
    struct quantities list = {0};

    LIST_ADD(arena, list, "outage", "ms", .of = outage_of_run);
    LIST_ADD(arena, list, "failover", "ms", .of = failover_of_run);
    LIST_ADD(arena, list, "lost-commits", "", .of = lost_of_run);
    for (int i = 0; i < 2; i++)
        EACH (part, sides[i])
            EACH (measure, (*part)->measures)
                if (!is_listed(&list, measure->name))
                    LIST_ADD(arena, list, measure->name, measure->unit, measure_of_run,
                             .more_is_better = measure->more_is_better);
    return list;
}

void baseline_add_figures(struct baseline *baseline, const struct sequence *before,
                          const char *earlier, const struct sequence *now, const char *scenario)
{
    struct arena *arena = now->arena;
    const struct side sides[2] = {side_of(baseline, before, earlier),
                                  side_of(baseline, now, scenario)};
    const struct quantities list = quantities_of(arena, sides);
    struct compared_figure *figures = arena_array(arena, list.count, sizeof *figures);
    struct paired *trials = arena_array(arena, list.count, sizeof *trials);

    for (size_t i = 0; i < list.count; i++) {
        figures[i] = figure_of(sides, scenario, &list.items[i]);
        if (i == 0 || figures[i].before.max > 0 || figures[i].now.max > 0)
            trials[i] = estimate(&figures[i]);
    }
    paired_judge(trials, list.count);
    for (size_t i = 0; i < list.count; i++) {
        struct compared_figure *figure = &figures[i];
        const bool is_outage = i == 0;

        if (trials[i].differs)
            figure->change = list.items[i].more_is_better == (difference_of(figure) > 0)
                                 ? FIGURE_BETTER
                                 : FIGURE_WORSE;
        figure->minor = strncmp(figure->name, "commit", strlen("commit")) == 0 &&
                        strchr(figure->name, '.') == NULL;
        if (is_outage)
            add_phases(arena, sides, figure);
        if (is_outage ? figure->before.runs + figure->now.runs > 0
                      : figure->before.max > 0 || figure->now.max > 0)
            LIST_ADD(arena, baseline->figures, figure);
    }
}
