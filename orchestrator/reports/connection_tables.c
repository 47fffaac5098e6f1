/* SPDX-License-Identifier: MIT */
/*
 * What connections cost, as the stresses with connections measured it: a table for each ramp with a
 * row for each of its steps, and one table for all storms with a row for each.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/reports/cells.h"
#include "orchestrator/reports/report.h"

#define MIB (1024.0 * 1024)

#define COUNT(columns) (sizeof(columns) / sizeof(columns)[0])

/* --- ramps ------------------------------------------------------------------------------------ */

static const struct column ramp_columns[] = {
    {"connections", "connections", 11, 0, 1, false},
    {"available MiB", "available_bytes", 13, 0, MIB, false},
    {"swap MiB", "swap_used_bytes", 8, 1, MIB, false},
    {"swap-in MiB", "swapped_in_bytes", 11, 1, MIB, false},
    {"group MiB", "group_bytes", 9, 1, MIB, false},
    {"own MiB", "own_bytes", 8, 1, MIB, false},
    {"page tables MiB", "page_table_bytes", 15, 1, MIB, false},
    {"contexts MiB", "fresh_context_bytes", 12, 2, MIB, false},
    {"asked/s", "questions_per_second", 7, 1, 1, false},
    {"p50 ms", "p50_us", 7, 2, 1000, true},
    {"p99 ms", "p99_us", 7, 2, 1000, true},
};

/* "each costs, in MiB: by the host 2.31, by the server's control group 1.94 ..." */
static void write_each(const char *what, const json_t *each, struct buffer *text)
{
    static const struct {
        const char *words, *member;
    } ways[] = {{"by the host", "available"},
                {"by the server's control group", "group"},
                {"of its own", "own"},
                {"page tables", "page_tables"}};
    bool any = false;

    for (size_t i = 0; i < COUNT(ways); i++) {
        const json_t *value = json_object_get(each, ways[i].member);
        if (!json_is_number(value) || json_number_value(value) < 0)
            continue;
        if (any)
            buffer_puts(text, ", ");
        else
            buffer_printf(text, "  each %s, in MiB: ", what);
        buffer_printf(text, "%s %.2f", ways[i].words, json_number_value(value));
        any = true;
    }
    if (any)
        buffer_puts(text, "\n");
}

/* "53300: 12, connect: Connection refused: 3" */
static void write_errors(const char *intro, const json_t *errors, struct buffer *text)
{
    const char *before = intro;
    const char *name;
    json_t *count;

    json_object_foreach((json_t *) (uintptr_t) errors, name, count)
    {
        buffer_printf(text, "%s%s: %" JSON_INTEGER_FORMAT, before, name, json_integer_value(count));
        before = ", ";
    }
}

/* Sessions that the server ended because another process had died say 57P02. */
static void write_end(const json_t *numbers, struct buffer *text)
{
    const json_t *errors = json_object_get(numbers, "errors");
    bool crashed = json_flag(numbers, "crashed", false);

    if (crashed)
        buffer_puts(text, "  then the server crashed");
    if (json_object_size(errors) > 0)
        write_errors(crashed ? ", errors " : "  errors ", errors, text);
    if (crashed || json_object_size(errors) > 0)
        buffer_puts(text, "\n");
}

static void write_ramp(const struct injected *fault, struct buffer *text)
{
    const json_t *numbers = (json_t *) (uintptr_t) fault->effect->numbers.json;
    const json_t *row, *steps = json_object_get(numbers, "steps");
    size_t index;

    if (json_array_size(steps) == 0)
        return;
    buffer_printf(text, "\nconnections in step %s\n  %-8s", fault->step, "phase");
    put_titles(text, ramp_columns, COUNT(ramp_columns));
    json_array_foreach(steps, index, row)
    {
        buffer_printf(text, "\n  %-8s", json_text(row, "phase", "-"));
        put_values(text, ramp_columns, COUNT(ramp_columns), row);
    }
    buffer_puts(text, "\n");
    write_end(numbers, text);
    write_each("costs", json_object_get(numbers, "mib_per_connection"), text);
    write_each("gave back", json_object_get(numbers, "mib_given_back"), text);
}

/* --- storms ----------------------------------------------------------------------------------- */

static const struct column storm_columns[] = {
    {"conn/s", "connections_per_second", 7, 1, 1, false},
    {"p50 ms", "p50_us", 8, 1, 1000, true},
    {"p90 ms", "p90_us", 8, 1, 1000, true},
    {"p99 ms", "p99_us", 8, 1, 1000, true},
    {"max ms", "slowest_us", 8, 1, 1000, true},
    {"open", "open", 5, 0, 1, false},
    {"back s", "back_us", 6, 1, 1e6, true},
    {"server CPU ms", "server_us_per_connection", 13, 2, 1000, false},
    {"client CPU ms", "client_us_per_connection", 13, 2, 1000, false},
    {"behind", "behind", 6, 0, 1, true},
    {"failed", "failed", 6, 0, 1, false},
};

/* Of an open loop, how many begin in a second. */
static void put_clients(const json_t *params, struct buffer *text)
{
    double rate = json_number_value(json_object_get(params, "rate"));

    if (rate > 0)
        put_cell(text, 8, "%.0f/s", rate);
    else
        put_number(text, 8, json_object_get(params, "clients"), 1, 0);
}

/* Clients who stay have no rate: they come once. */
static void write_storm(const struct injected *fault, struct buffer *text)
{
    OWNED_JSON json_t *numbers = json_copy((json_t *) (uintptr_t) fault->effect->numbers.json);
    const json_t *params = fault->params.json;
    const char *kind = json_text(params, "kind", "reconnect");

    if (strcmp(kind, "reconnect") != 0)
        json_object_del(numbers, "connections_per_second");
    buffer_printf(text, "  %-12s  %-14s", fault->step, kind);
    put_clients(params, text);
    put_values(text, storm_columns, COUNT(storm_columns), numbers);
    write_errors("  ", json_object_get(numbers, "errors"), text);
    buffer_puts(text, "\n");
}

/* --- all of it -------------------------------------------------------------------------------- */

void report_connections_text(const struct report *report, struct buffer *text)
{
    bool any = false;

    for (size_t i = 0; i < report->faults.count; i++)
        if (strcmp(report->faults.items[i].fault, "postgres.connections") == 0)
            write_ramp(&report->faults.items[i], text);
    for (size_t i = 0; i < report->faults.count; i++) {
        const struct injected *fault = &report->faults.items[i];
        if (strcmp(fault->fault, "postgres.connect-storm") != 0 ||
            (json_t *) (uintptr_t) fault->effect->numbers.json == NULL)
            continue;
        if (!any) {
            buffer_printf(text, "\nstorms\n  %-12s  %-14s", "step", "kind");
            put_cell(text, 8, "clients");
            put_titles(text, storm_columns, COUNT(storm_columns));
            buffer_puts(text, "\n");
        }
        any = true;
        write_storm(fault, text);
    }
}
