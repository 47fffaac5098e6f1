/* SPDX-License-Identifier: MIT */
/* What faults measured, as their descriptors define it: a row for each metric, a column a step. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/reports/text.h"

enum { LABEL = 44, CELL = 12, COLUMNS = 4 };

struct table {
    const struct text *text;
    const struct fault *fault;
    size_t count;
    const struct injected *items[COLUMNS];
    bool ratio; /* the kind was used exactly twice: a last column compares the two */
};

const char *text_metric(const struct text *text, const struct fault_metric *metric,
                        struct values numbers)
{
    struct opt_real value = result_metric(metric, numbers);

    return value.known ? arena_printf(text->arena, "%.*f", metric->decimals, value.value) : "-";
}

const char *text_metric_label(const struct text *text, const struct fault_metric *metric)
{
    return metric->unit[0] == '\0'
               ? metric->label
               : arena_printf(text->arena, "%s (%s)", metric->label, metric->unit);
}

static void put_label(const struct text *text, const struct fault_metric *metric)
{
    buffer_printf(text->out, "  %-*s", LABEL, text_metric_label(text, metric));
}

/* --- totals ----------------------------------------------------------------------------------- */

const char *text_param(const struct text *text, const struct injected *injected, const char *name)
{
    OWNED_BUFFER struct buffer value = BUFFER(64);
    OWNED_JSON json_t *given = values_member_json(injected->params, name);

    if (values_has(injected->params, name))
        param_text(param_find(fault_find(injected->fault)->params, name), given, &value);
    return value.length == 0 ? "-" : arena_strdup(text->arena, buffer_text(&value));
}

static void put_param(const struct table *table, const char *name)
{
    buffer_printf(table->text->out, "  %-*s", LABEL, name);
    EACH (injected, *table)
        buffer_printf(table->text->out, " %*s", CELL, text_param(table->text, *injected, name));
    buffer_puts(table->text->out, "\n");
}

static void put_ratio(const struct table *table, const struct fault_metric *metric)
{
    struct opt_real first = result_metric(metric, table->items[0]->effect->numbers);
    struct opt_real second = result_metric(metric, table->items[1]->effect->numbers);

    if (first.value > 0 && second.value > 0)
        buffer_printf(table->text->out, " %*.*f", CELL, second.value < 10 * first.value ? 2 : 0,
                      second.value / first.value);
}

static void put_metric(const struct table *table, const struct fault_metric *metric)
{
    bool known = false;

    EACH (injected, *table)
        known |= result_metric(metric, (*injected)->effect->numbers).known;
    if (!known)
        return;
    put_label(table->text, metric);
    EACH (injected, *table)
        buffer_printf(table->text->out, " %*s", CELL,
                      text_metric(table->text, metric, (*injected)->effect->numbers));
    if (table->ratio)
        put_ratio(table, metric);
    buffer_puts(table->text->out, "\n");
}

void text_fault_errors(const struct text *text, const struct injected *injected)
{
    struct values errors = values_in(injected->effect->numbers, "errors");

    for (const char *error = NULL; (error = values_next_key(errors, error)) != NULL;)
        text_entry(text, "error", "step %s: %s, %" PRId64 " times", injected->step, error,
                   values_int(errors, error).value);
}

/* --- series ----------------------------------------------------------------------------------- */

static void put_series_part(const struct text *text, const struct fault_metrics *metrics,
                            struct values series, size_t first, size_t end)
{
    enum { NARROW = 8 };

    buffer_printf(text->out, "  %-*s", LABEL, "phase");
    for (size_t i = first; i < end; i++) {
        const char *phase = values_text(values_at(series, i), "phase");
        buffer_printf(text->out, " %*s", NARROW, phase == NULL ? "-" : phase);
    }
    for (const struct fault_metric *metric = metrics->columns; metric->key != NULL; metric++) {
        buffer_puts(text->out, "\n");
        put_label(text, metric);
        for (size_t i = first; i < end; i++)
            buffer_printf(text->out, " %*s", NARROW,
                          text_metric(text, metric, values_at(series, i)));
    }
    buffer_puts(text->out, "\n");
}

static void put_series(const struct text *text, const struct fault_metrics *metrics,
                       const struct injected *injected)
{
    enum { POINTS = 6 }; /* side by side */
    struct values series = values_in(injected->effect->numbers, metrics->series);
    size_t count = values_count(series);

    for (size_t first = 0; first < count; first += POINTS) {
        buffer_printf(text->out, "\nstep %s on %s%s\n", injected->step, injected->node,
                      first == 0 ? "" : ", continued");
        put_series_part(text, metrics, series, first,
                        first + POINTS < count ? first + POINTS : count);
    }
}

/* --- tables ----------------------------------------------------------------------------------- */

static void put_table(const struct table *table)
{
    const struct text *text = table->text;
    const struct fault_metrics *metrics = table->fault->metrics;

    buffer_printf(text->out, "\n%-*s", LABEL + 2, table->fault->name);
    EACH (injected, *table)
        buffer_printf(text->out, " %*s", CELL, (*injected)->step);
    buffer_printf(text->out, "%s\n", table->ratio ? "      2nd/1st" : "");
    for (const char *const *name = metrics->params; name != NULL && *name != NULL; name++)
        put_param(table, *name);
    for (const struct fault_metric *metric = metrics->totals; metric->key != NULL; metric++)
        if (!metric->unlisted)
            put_metric(table, metric);
    EACH (injected, *table)
        text_fault_errors(text, *injected);
    EACH (injected, *table)
        if (metrics->series != NULL)
            put_series(text, metrics, *injected);
}

static void put_kind(const struct text *text, const struct fault *fault)
{
    struct table table = {.text = text, .fault = fault};
    size_t total = 0;

    EACH (injected, text->result->faults) {
        if (strcmp(injected->fault, fault->name) != 0 ||
            values_count(injected->effect->numbers) == 0)
            continue;
        if (table.count == COLUMNS) {
            put_table(&table);
            table.count = 0;
        }
        table.items[table.count++] = injected;
        total++;
    }
    table.ratio = total == 2;
    if (table.count > 0)
        put_table(&table);
}

void text_metric_tables(const struct text *text)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        if ((*fault)->metrics != NULL)
            put_kind(text, *fault);
}
