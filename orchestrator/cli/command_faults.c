/* SPDX-License-Identifier: MIT */
/* ordeal faults: the catalog of faults, from their descriptors. */
#include <jansson.h>
#include <stdio.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/cli/help_layout.h"

enum { TEXT_MAX = 64 * 1024, NAMES_MAX = 256 };

extern const struct command command_faults;

static const char *executor_name(enum fault_executor executor)
{
    return executor == EXECUTE_POWER ? "power" : "node";
}

static json_t *needs_json(const struct fault *fault)
{
    json_t *names = json_array();

    for (const struct fault_need *need = fault_need_list(); need->name != NULL; need++)
        if ((fault->needs & need->bit) != 0)
            json_array_append_new(names, json_string(need->name));
    return names;
}

/* NULL when the descriptor's example is invalid. */
static json_t *example_json(const struct fault *fault)
{
    OWNED_BUFFER struct buffer command = BUFFER(TEXT_MAX);
    OWNED_BUFFER struct buffer quick = BUFFER(TEXT_MAX);

    if (fault_example_command(fault, EXAMPLE_DOCUMENTED, &command, NULL) != STATUS_OK ||
        fault_example_command(fault, EXAMPLE_QUICK, &quick, NULL) != STATUS_OK)
        return NULL;
    return json_pack("{s:s, s:I, s:s, s:s}", "target", fault->example.target, "duration_ms",
                     (json_int_t) fault->example.hold_ms, "command", buffer_text(&command),
                     "quick_command", buffer_text(&quick));
}

/* `series` is NULL for totals. */
static void add_metrics(json_t *list, const struct fault_metric *metric, const char *series)
{
    for (; metric != NULL && metric->key != NULL; metric++)
        json_array_append_new(list, json_pack("{s:s, s:s?, s:s, s:s, s:f, s:s?}", "key",
                                              metric->key, "series", series, "label", metric->label,
                                              "unit", metric->unit, "scale", metric->scale,
                                              "compared_as", metric->compared_as));
}

static json_t *metrics_json(const struct fault_metrics *metrics)
{
    json_t *list = json_array();

    if (metrics != NULL) {
        add_metrics(list, metrics->totals, NULL);
        add_metrics(list, metrics->columns, metrics->series);
    }
    return list;
}

/* Scripts compare these values, so they do not follow the wording of fault_cost_text(). */
static const char *const cost_values[] = {[COST_NOTHING] = "nothing",
                                          [COST_MEMBER_COPY] = "a member's copy",
                                          [COST_APPLICATION_DATA] = "application data",
                                          [COST_ARCHIVE] = "the archive",
                                          [COST_EVERY_COPY] = "every copy"};

static json_t *to_json(const struct fault *fault)
{
    return json_pack(
        "{s:s, s:s, s:s, s:b, s:b, s:s?, s:s?, s:s?, s:b, s:o, s:o, s:o, s:s, s:i, s:o, s:s?, "
        "s:s?, s:s}",
        "name", fault->name, "summary", fault->summary, "executor", executor_name(fault->executor),
        "holds", fault->holds, "reversible", fault->reversible, "restores", fault->restores,
        "loses", fault->loses, "excludes", fault->excludes, "witness", fault->witness != NULL,
        "parameters", param_schema(fault->params), "example", example_json(fault), "needs",
        needs_json(fault), "destroys", fault_destroys_name(fault->destroys), "destroys_rank",
        (int) fault->destroys, "metrics", metrics_json(fault->metrics), "limitation",
        fault->limitation, "application_data", fault->application_data, "cost",
        cost_values[fault->cost]);
}

static enum status print_json(json_t *json, struct error *err)
{
    int result = json == NULL ? -1 : json_dumpf(json, stdout, JSON_INDENT(2));

    json_decref(json);
    if (result != 0)
        return error_set(err, STATUS_INTERNAL, "could not print the fault catalog as JSON");
    putchar('\n');
    return STATUS_OK;
}

static enum status list_as_json(struct error *err)
{
    json_t *list = json_array();

    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        if (json_array_append_new(list, to_json(*fault)) != 0) {
            json_decref(list);
            return error_set(err, STATUS_INTERNAL, "fault %s has an invalid descriptor",
                             (*fault)->name);
        }
    return print_json(json_pack("{s:o}", "faults", list), err);
}

static void list_as_text(void)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        printf("%-26s %s\n", (*fault)->name, (*fault)->summary);
}

static void put_needs(struct buffer *text, const struct fault *fault)
{
    const char *title = "needs";

    for (const struct fault_need *need = fault_need_list(); need->name != NULL; need++)
        if ((fault->needs & need->bit) != 0) {
            help_entry(text, title, need->text);
            title = "";
        }
    help_entry(text, title, fault->manual.requires);
}

static void put_metrics(struct buffer *text, const char *title, const struct fault_metric *metric)
{
    if (metric != NULL)
        buffer_printf(text, "\n%s\n", title);
    for (; metric != NULL && metric->key != NULL; metric++)
        buffer_printf(text, "  %s%s%s%s\n", metric->label, metric->unit[0] != '\0' ? " (" : "",
                      metric->unit, metric->unit[0] != '\0' ? ")" : "");
}

static enum status describe(const struct fault *fault, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);

    buffer_printf(&text, "%s: ", fault->name);
    wrap_text(&text, fault->summary, 2, 100);
    buffer_puts(&text, "\n");
    help_entry(&text, "stands for", fault->manual.models);
    help_entry(&text, "effect", fault->manual.effect);
    help_entry(&text, "run by", fault->executor == EXECUTE_POWER ? "the power agent" : NULL);
    help_entry(&text, "duration",
               fault->holds ? "active until undone; \"for\" is required" : "none (one-shot fault)");
    help_entry(&text, "verified", fault->manual.verified);
    help_entry(&text, "undo", fault->manual.undo);
    help_entry(&text, "reversible", fault->reversible ? "yes" : "no");
    help_entry(&text, "recovery", fault->restores);
    help_entry(&text, "can lose", fault->loses);
    help_entry(&text, "at risk", fault_cost_text(fault->cost));
    help_entry(&text, "application", fault->application_data);
    if (fault->excludes != NULL)
        help_entry(&text, "excludes",
                   arena_printf(arena, "other faults of group \"%s\" on the same target",
                                fault->excludes));
    put_needs(&text, fault);
    help_entry(&text, "limitation", fault->limitation);
    buffer_puts(&text, "\nparameters\n");
    param_help(fault->params, &text);
    if (fault->metrics != NULL) {
        put_metrics(&text, "metrics", fault->metrics->totals);
        put_metrics(&text, "metrics of each phase", fault->metrics->columns);
    }
    buffer_puts(&text, "\nexample (on the default lab)\n  ordeal ");
    TRY(fault_example_command(fault, EXAMPLE_DOCUMENTED, &text, err));
    puts(buffer_text(&text));
    return STATUS_OK;
}

static enum status find(const char *name, const struct fault **ret_fault, struct error *err)
{
    const char *names[NAMES_MAX] = {0};
    size_t count = 0;

    *ret_fault = fault_find(name);
    if (*ret_fault != NULL)
        return STATUS_OK;
    for (const struct fault *const *fault = fault_list(); *fault != NULL && count < NAMES_MAX - 1;
         fault++)
        names[count++] = (*fault)->name;
    const char *nearest = nearest_word(name, names);
    error_set(err, STATUS_USAGE, "unknown fault \"%s\"", name);
    if (nearest != NULL)
        error_hint(err, "Did you mean %s?", nearest);
    else
        error_hint(err, "See `ordeal faults`.");
    return STATUS_USAGE;
}

static enum status show(const struct invocation *invocation, struct error *err)
{
    bool json = invocation_flag(invocation, "json");
    const struct fault *fault = NULL;

    if (invocation_count(invocation) == 0) {
        if (json)
            return list_as_json(err);
        list_as_text();
        return STATUS_OK;
    }
    TRY(find(invocation_argument(invocation, 0), &fault, err));
    return json ? print_json(to_json(fault), err) : describe(fault, err);
}

static int run(const struct invocation *invocation)
{
    struct error err = {0};

    return show(invocation, &err) == STATUS_OK ? EXIT_PASS : command_fail(&err);
}

static const struct command_option options[] = {
    {.name = "json", .help = "print one JSON object, with the parameters as a JSON schema"},
    {0},
};

const struct command command_faults = {
    .name = "faults",
    .arguments = "[NAME]",
    .minimum = 0,
    .maximum = 1,
    .summary = "list the faults that Ordeal can inject, or describe one",
    .text = "With NAME, prints what the fault does, how Ordeal verifies and undoes it, what it can "
            "lose, what it needs, its parameters and an example. docs/faults.md has what several "
            "faults share.",
    .options = options,
    .run = run,
};
