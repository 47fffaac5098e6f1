/* SPDX-License-Identifier: MIT */
/* The figures of a comparison with a baseline, as the rows that every format shows, and as JSON. */
#include <math.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/reports/baseline_report.h"

static const struct {
    const char *key, *words;
} changes[] = {[FIGURE_UNKNOWN] = {"unknown", "not comparable"},
               [FIGURE_WITHIN_ERROR] = {"within-error", "within the error"},
               [FIGURE_WITHIN_SPREAD] = {"within-spread", "within the spread"},
               [FIGURE_WITHIN_MARGIN] = {"within-margin", "too small to count"},
               [FIGURE_UNCLEAR] = {"unclear", "too few runs to tell"},
               [FIGURE_BETTER] = {"better", "better"},
               [FIGURE_WORSE] = {"worse", "WORSE"}};

/* --- cells ------------------------------------------------------------------------------------ */

/* All numbers of a row have one unit and the same decimals. */
struct notation {
    const char *unit; /* with a blank before it, or "" */
    double divisor;
    int decimals;
};

static struct notation notation_of(struct arena *arena, const struct compared_figure *figure)
{
    const double largest = fmax(figure->before.max, figure->now.max);

    if (strcmp(figure->unit, "ms") == 0 && largest >= 1000)
        return (struct notation){" s", 1000, 2};
    if (figure->unit[0] == '\0')
        return (struct notation){"", 1, figure->before.runs > 1 || figure->now.runs > 1};
    return (struct notation){arena_printf(arena, " %s", figure->unit), 1,
                             largest >= 100 || largest <= 0 ? 0
                             : largest >= 10                ? 1
                                                            : 2};
}

static const char *number(struct arena *arena, struct notation notation, double value)
{
    return arena_printf(arena, "%.*f", notation.decimals, value / notation.divisor);
}

static const char *sample_text(struct arena *arena, struct notation notation,
                               const struct figure_sample *sample)
{
    if (sample->runs == 0)
        return "-";
    const char *mean = arena_printf(arena, "%s%s%s", sample->at_least ? "over " : "",
                                    number(arena, notation, sample->mean), notation.unit);
    if (sample->runs == 1 && sample->error > 0 && sample->max > 0)
        return arena_printf(arena, "%s \u00b1 %s", mean, number(arena, notation, sample->error));
    return mean;
}

static const char *range_text(struct arena *arena, struct notation notation,
                              const struct figure_sample *sample)
{
    return sample->runs < 2 ? ""
                            : arena_printf(arena, "%s to %s", number(arena, notation, sample->min),
                                           number(arena, notation, sample->max));
}

static const char *difference_text(struct arena *arena, struct notation notation,
                                   const struct compared_figure *figure)
{
    const double difference = figure->now.mean - figure->before.mean;
    const char *size = number(arena, notation, fabs(difference));
    const char *sign = size[strspn(size, "0.")] == '\0' ? "" : difference < 0 ? "-" : "+";
    const char *text = arena_printf(arena, "%s%s%s", sign, size, notation.unit);

    if (!figure->reach.known)
        return text;
    return arena_printf(arena, "%s \u00b1 %s", text, number(arena, notation, figure->reach.value));
}

static const char *change_text(struct arena *arena, struct notation notation,
                               const struct compared_figure *figure)
{
    const char *words = changes[figure->change].words;

    if (figure->change == FIGURE_UNKNOWN)
        return words;
    if (figure->change == FIGURE_UNCLEAR && !figure->reach.known && figure->now.error > 0)
        words = "beyond the error";
    if (!(fabs(figure->now.mean - figure->before.mean) > 0))
        return "none";
    return arena_printf(arena, "%s, %s", difference_text(arena, notation, figure), words);
}

/* --- rows ------------------------------------------------------------------------------------- */

static void add_phase(struct arena *arena, const struct compared_figure *outage,
                      const struct compared_figure *phase, struct figure_rows *rows)
{
    const struct notation notation = notation_of(arena, outage);
    const bool both = phase->before.runs > 0 && phase->now.runs > 0;

    LIST_ADD(arena, *rows, phase->scenario, phase->name,
             sample_text(arena, notation, &phase->before),
             sample_text(arena, notation, &phase->now),
             arena_printf(arena, "%s%s", both ? difference_text(arena, notation, phase) : "",
                          phase == outage->moved ? ", moved most" : ""),
             outage->name);
}

static void add_figure(struct arena *arena, const struct compared_figure *figure,
                       struct figure_rows *rows)
{
    const struct notation notation = notation_of(arena, figure);
    const struct figure_sample *before = &figure->before, *now = &figure->now;

    LIST_ADD(arena, *rows, figure->scenario, figure->name, sample_text(arena, notation, before),
             sample_text(arena, notation, now), change_text(arena, notation, figure), NULL);
    if (before->runs > 1 || now->runs > 1)
        LIST_ADD(arena, *rows, figure->scenario,
                 arena_printf(arena, "range of %zu and %zu runs", before->runs, now->runs),
                 range_text(arena, notation, before), range_text(arena, notation, now), "",
                 figure->name);
}

static bool is_shown(const struct baseline *baseline, const struct compared_figure *figure)
{
    return !baseline->several || !figure->minor || figure->change >= FIGURE_BETTER;
}

struct figure_rows baseline_figure_rows(struct arena *arena, const struct baseline *baseline)
{
    struct figure_rows rows = {0};

    EACH (item, baseline->figures) {
        const struct compared_figure *figure = *item;

        if (is_shown(baseline, figure))
            add_figure(arena, figure, &rows);
        EACH (phase, figure->phases)
            if (!baseline->several || phase == figure->moved)
                add_phase(arena, figure, phase, &rows);
    }
    return rows;
}

const char *baseline_figure_name(struct arena *arena, const struct baseline *baseline,
                                 const struct figure_row *row)
{
    const char *name =
        row->part_of != NULL ? arena_printf(arena, "%s, %s", row->part_of, row->name) : row->name;

    return baseline->several ? arena_printf(arena, "%s: %s", row->scenario, name) : name;
}

const char *baseline_figure_note(struct arena *arena, const struct baseline *baseline)
{
    static const char
        of_many[] = "Repeats show their mean, and the change has its 95 % confidence interval.",
        of_few[] = "Figures also vary from run to run. To tell a change from chance, each side "
                   "needs 3 runs or more, as from `ordeal run --repeat 3`.";
    bool many = false, few = false;

    EACH (item, baseline->figures) {
        const struct compared_figure *figure = *item;

        many |= figure->reach.known;
        few |=
            !figure->reach.known && figure->change == FIGURE_UNCLEAR && is_shown(baseline, figure);
    }
    if (many && few)
        return arena_printf(arena, "%s %s", of_many, of_few);
    return many ? of_many : few ? of_few : NULL;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static json_t *sample_json(const struct figure_sample *sample)
{
    if (sample->runs == 0)
        return json_null();
    return json_pack("{s:I, s:f, s:f, s:f, s:o, s:b}", "runs", (json_int_t) sample->runs, "mean",
                     sample->mean, "min", sample->min, "max", sample->max, "error",
                     sample->error > 0 ? json_real(sample->error) : json_null(), "at_least",
                     sample->at_least);
}

static json_t *figure_json(const struct compared_figure *figure)
{
    const double difference = figure->now.mean - figure->before.mean;
    json_t *phases = json_array(), *interval = NULL;

    EACH (phase, figure->phases)
        json_array_append_new(phases, json_pack("{s:s, s:o, s:o}", "phase", phase->name, "baseline",
                                                sample_json(&phase->before), "now",
                                                sample_json(&phase->now)));
    if (figure->reach.known)
        interval =
            json_pack("[f, f]", difference - figure->reach.value, difference + figure->reach.value);
    return json_pack("{s:o, s:o, s:o, s:s, s:o, s:o, s:o?, s:o, s:s?}", "scenario",
                     json_lossy_string(figure->scenario), "figure", json_lossy_string(figure->name),
                     "unit", json_lossy_string(figure->unit), "change", changes[figure->change].key,
                     "baseline", sample_json(&figure->before), "now", sample_json(&figure->now),
                     "interval", interval, "phases", phases, "moved",
                     figure->moved != NULL ? figure->moved->name : NULL);
}

json_t *baseline_figures_json(const struct baseline *baseline)
{
    json_t *figures = json_array();

    EACH (figure, baseline->figures)
        json_array_append_new(figures, figure_json(*figure));
    return figures;
}
