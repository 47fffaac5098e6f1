/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/distributions.h"

#include <math.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/profile/spread.h"
#include "orchestrator/reports/html/plot.h"

/* The consecutive runs of one scenario. */
struct repeats {
    struct arena *arena;
    struct buffer *out;
    size_t count;
    const struct part *items;
};

struct quantity {
    const char *title, *unit;
    double (*of)(const struct part *part, const char *title); /* NAN: it was not measured */
    const struct part *predicted;                             /* whose window applies, or NULL */
};

static double seconds(struct figure figure)
{
    return figure.known ? figure.ms / 1000 : (double) NAN;
}

static double failover_of(const struct part *part, const char *)
{
    return seconds(part->failover);
}

static double outage_of_part(const struct part *part, const char *)
{
    return part->uninterrupted ? (double) NAN : seconds(part->outage);
}

static double recovery_of(const struct part *part, const char *)
{
    return seconds(part->recovery);
}

static double measure_of(const struct part *part, const char *title)
{
    const struct measure *measure = measures_find(&part->measures, title);

    return measure == NULL ? (double) NAN : measure->value;
}

static void put_caption(const struct repeats *repeats, const struct quantity *quantity,
                        const struct distribution *values)
{
    double high = values->sorted[values->count - 1];
    int decimals = high >= 1000 ? 0 : high >= 100 ? 1 : 3;

    page_printf(
        repeats->out,
        "<figcaption><b>%s</b> <span class=\"muted\">in %zu of %zu runs</span>"
        "<div class=\"muted\">min %.*f, median %.*f, p95 %.*f, max %.*f %s</div></figcaption>\n",
        quantity->title, values->count, repeats->count, decimals, values->sorted[0], decimals,
        spread_percentile(values->sorted, values->count, 0.5), decimals,
        spread_percentile(values->sorted, values->count, 0.95), decimals, high, values->unit);
}

static void put_window(const struct repeats *repeats, const struct distribution *values)
{
    size_t predicted = 0, inside = 0;

    EACH (part, *repeats) {
        predicted += part->predicted;
        inside += part->inside;
    }
    page_printf(
        repeats->out,
        "<span class=\"key pass\">predicted: %.1f to %.1f s; %zu of %zu runs inside</span>\n",
        values->window_from, values->window_to, inside, predicted);
}

static void put_quantity(const struct repeats *repeats, struct quantity quantity)
{
    double *sorted = arena_array(repeats->arena, repeats->count, sizeof *sorted);
    struct distribution values = {.unit = quantity.unit, .sorted = sorted};

    EACH (part, *repeats)
        if (isfinite(quantity.of(part, quantity.title)))
            sorted[values.count++] = quantity.of(part, quantity.title);
    if (values.count == 0)
        return;
    spread_sort(sorted, values.count);
    if (quantity.predicted != NULL) {
        values.window_from = (double) quantity.predicted->window_min_ms / 1000;
        values.window_to = (double) quantity.predicted->window_max_ms / 1000;
    }
    buffer_puts(repeats->out, "<figure>");
    put_caption(repeats, &quantity, &values);
    plot_distribution(repeats->out, &values);
    if (quantity.predicted != NULL)
        put_window(repeats, &values);
    buffer_puts(repeats->out, "</figure>\n");
}

/* The measures are those of the run that has the most. */
static void put_repeats(const struct repeats *repeats)
{
    const struct part *predicted = NULL, *fullest = repeats->items;

    for (const struct part *part = fullest; part < repeats->items + repeats->count; part++) {
        predicted = part->predicted ? part : predicted;
        fullest = part->measures.count > fullest->measures.count ? part : fullest;
    }
    put_quantity(repeats, (struct quantity){"Failover time", "s", failover_of, predicted});
    put_quantity(repeats, (struct quantity){"Write outage", "s", outage_of_part, NULL});
    put_quantity(repeats, (struct quantity){"Recovery of all members", "s", recovery_of, NULL});
    EACH (measure, fullest->measures)
        if (strchr(measure->name, '.') != NULL)
            put_quantity(repeats,
                         (struct quantity){measure->name, measure->unit, measure_of, NULL});
}

void distributions_html(const struct sequence *sequence, struct buffer *out)
{
    OWNED_BUFFER struct buffer plots = BUFFER(REPORT_BYTES);
    struct repeats repeats = {.arena = sequence->arena, .out = &plots};
    size_t shown = 0;

    for (size_t first = 0; first < sequence->count; first += repeats.count) {
        repeats.items = &sequence->parts[first];
        for (repeats.count = 1; first + repeats.count < sequence->count; repeats.count++)
            if (!sequence->repeats &&
                strcmp(repeats.items[repeats.count].name, repeats.items->name) != 0)
                break;
        buffer_reset(&plots);
        if (repeats.count > 1)
            put_repeats(&repeats);
        if (plots.length > 0 && shown++ == 0)
            page_heading(out, "distribution", "Distribution of the repeats");
        if (plots.length > 0 && !sequence->repeats)
            page_printf(out, "<h3>%s</h3>\n", repeats.items->name);
        if (plots.length > 0)
            buffer_printf(out, "<div class=\"plots\">\n%s</div>\n", buffer_text(&plots));
    }
}
