/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/part.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/reports/cells.h"

enum { WIDTH = 100, INDENT = 4 };

/* ---- the run ---- */

int part_rank(int exit_code)
{
    static const int order[] = {EXIT_PASS,    EXIT_INCONCLUSIVE, EXIT_REFUSED,
                                EXIT_ABORTED, EXIT_FAIL,         EXIT_NOT_RECOVERED};

    for (int i = 0; i < (int) (sizeof order / sizeof order[0]); i++)
        if (order[i] == exit_code)
            return i;
    return 100;
}

bool part_ends_all(const struct part *part)
{
    return part->interrupted || part->exit_code == EXIT_ABORTED ||
           part_rank(part->exit_code) >= part_rank(EXIT_NOT_RECOVERED);
}

enum status part_run(struct arena *arena, const struct engine_options *options, const char *folder,
                     struct part *part, struct engine_result *ret_result, struct error *err)
{
    struct engine_options own = *options;
    int64_t began_ns = clock_boot_ns();
    enum status status =
        files_run_folder(arena, folder, options->scenario->name, &part->folder, err);

    if (status != STATUS_OK)
        return status;
    part->name = options->scenario->name;
    own.folder = part->folder;
    own.quiet = true;
    status = engine_run(&own, ret_result, err);
    part->exit_code = ret_result->exit_code;
    part->interrupted = ret_result->interrupted;
    part->seconds = (double) (clock_boot_ns() - began_ns) / NS_PER_SECOND;
    return status;
}

/* ---- result.json ---- */

static struct figure figure_of(const json_t *value)
{
    return (struct figure){json_is_number(value), json_number_value(value)};
}

static const json_t *find_check(const json_t *result, const char *name)
{
    const json_t *list = json_object_get(result, "checks");

    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i), "name", ""), name) == 0)
            return json_array_get(list, i);
    return NULL;
}

static void read_faults(struct arena *arena, const json_t *list, struct part *part)
{
    size_t count = json_array_size(list);
    struct part_fault *faults = arena_array(arena, count + 1, sizeof *faults);

    for (size_t i = 0; i < count; i++) {
        const json_t *item = json_array_get(list, i);
        const json_t *effect = json_object_get(item, "effect");

        faults[i] = (struct part_fault){
            .fault = arena_strdup(arena, json_text(item, "fault", "?")),
            .target = arena_strdup(arena, json_text(item, "target", "?")),
            .state = arena_strdup(arena, json_text(effect, "state", "unknown")),
            .text = arena_strdup(arena, json_text(effect, "text", "")),
        };
    }
    part->faults = faults;
    part->fault_count = count;
}

static void read_restore(struct arena *arena, const json_t *result, struct part *part)
{
    const json_t *check = find_check(result, "restore");
    const json_t *details = json_object_get(check, "details");

    if (json_flag(check, "counts", false))
        part->restored = arena_strdup(arena, json_text(check, "text", "?"));
    if (json_object_get(details, "took_ms") == NULL)
        return;
    json_t *figures =
        json_pack("{s:O, s:O*, s:O*}", "took_ms", json_object_get(details, "took_ms"), "lost",
                  json_object_get(result, "rpo"), "unarchived", json_object_get(details, "rpo"));
    arena_adopt(arena, figures, (void (*)(void *)) json_decref);
    part->restore = figures;
}

void part_read(struct arena *arena, struct part *part, json_t **ret_result)
{
    const char *path = arena_printf(arena, "%s/result.json", part->folder);
    struct error ignored;

    *ret_result = NULL;
    part->verdict = "unknown";
    if (json_read_file(path, ret_result, &ignored) != STATUS_OK)
        return;
    const json_t *result = *ret_result;
    const json_t *failover = json_object_get(result, "failover");
    const json_t *measured = json_object_get(find_check(result, "failover-time"), "details");
    const json_t *lost = json_object_get(json_object_get(result, "ledger"), "lost");
    part->verdict = arena_strdup(arena, json_text(result, "verdict", "unknown"));
    part->outage = figure_of(json_object_get(failover, "outage_ms"));
    part->uninterrupted = json_flag(measured, "below_resolution", false);
    part->failover = figure_of(json_object_get(failover, "time_ms"));
    part->resolution = figure_of(json_object_get(failover, "resolution_ms"));
    part->recovery = figure_of(json_object_get(find_check(result, "recovery"), "value"));
    part->has_lost = json_is_integer(lost);
    part->lost = json_integer_value(lost);
    read_faults(arena, json_object_get(result, "faults"), part);
    read_restore(arena, result, part);
}

/* ---- the table ---- */

enum { CELL_SIZE = 32 };

static const char *seconds_text(const struct figure *figure, char cell[CELL_SIZE])
{
    if (figure->known)
        snprintf(cell, CELL_SIZE, "%.3f s", figure->ms / 1000);
    else
        snprintf(cell, CELL_SIZE, "-");
    return cell;
}

static void put_row(const struct part *part, struct buffer *text)
{
    char outage[CELL_SIZE], resolution[CELL_SIZE] = "-", failover[CELL_SIZE], recovery[CELL_SIZE];
    char lost[CELL_SIZE] = "-";

    if (part->resolution.known)
        snprintf(resolution, sizeof resolution, "%.1f ms", part->resolution.ms);
    if (part->has_lost)
        snprintf(lost, sizeof lost, "%" PRId64, part->lost);
    buffer_printf(text, "%-32s %-13s %8s %10s %8s %8s %5s %5.0f s\n", part->name, part->verdict,
                  part->outage.known && part->uninterrupted ? "none"
                                                            : seconds_text(&part->outage, outage),
                  resolution, seconds_text(&part->failover, failover),
                  seconds_text(&part->recovery, recovery), lost, part->seconds);
}

/* Words up to the width, all lines indented. */
static void put_folded(struct buffer *text, const char *words)
{
    size_t column = 0;

    while (*words != '\0') {
        size_t length = strcspn(words, " ");

        if (column > 0 && column + 1 + length > WIDTH) {
            buffer_puts(text, "\n");
            column = 0;
        }
        buffer_printf(text, "%*s%.*s", column == 0 ? INDENT : 1, "", (int) length, words);
        column += (column == 0 ? INDENT : 1) + length;
        words += length + strspn(words + length, " ");
    }
    buffer_puts(text, "\n");
}

static bool same_effect(const struct part_fault *a, const struct part_fault *b)
{
    return strcmp(a->fault, b->fault) == 0 && strcmp(a->state, b->state) == 0 &&
           strcmp(a->text, b->text) == 0;
}

/* Nodes to which the same happened share a line: "node.power-loss on n1, n2: n1 is silent". */
static void put_effects(const struct part *part, struct buffer *text)
{
    for (size_t i = 0; i < part->fault_count; i++) {
        const struct part_fault *fault = &part->faults[i];
        OWNED_BUFFER struct buffer line = BUFFER(65536);
        bool told = false;

        for (size_t j = 0; j < i; j++)
            told = told || same_effect(&part->faults[j], fault);
        if (told)
            continue;
        buffer_printf(&line, "%s on %s", fault->fault, fault->target);
        for (size_t j = i + 1; j < part->fault_count; j++)
            if (same_effect(&part->faults[j], fault))
                buffer_printf(&line, ", %s", part->faults[j].target);
        buffer_printf(&line, ": %s%s%s", strcmp(fault->state, "active") == 0 ? "" : fault->state,
                      strcmp(fault->state, "active") == 0 ? "" : ", ", fault->text);
        put_folded(text, buffer_text(&line));
    }
    if (part->restored != NULL) {
        OWNED_BUFFER struct buffer line = BUFFER(4096);
        buffer_printf(&line, "restore: %s", part->restored);
        put_folded(text, buffer_text(&line));
    }
}

/* What the run's faults did cost, and apart from it what a disaster at its end would have. */
static void put_restores(const struct part *parts, size_t count, struct buffer *text)
{
    static const struct column rpo[] = {{"commits", "transactions", 9, 0, 1, false},
                                        {"MiB", "bytes", 6, 1, 0x1p20, false},
                                        {"s", "ms", 6, 1, 1000, false}};
    enum { COLUMNS = sizeof rpo / sizeof rpo[0] };

    for (size_t i = 0, rows = 0; i < count; i++) {
        const json_t *figures = parts[i].restore;
        if (figures == NULL)
            continue;
        if (rows++ == 0) {
            buffer_printf(text, "\n%70s%27s\n%-32s%11s", "RPO: lost by its faults",
                          "RPO: not archived yet", "scenario", "restore s");
            put_titles(text, rpo, COLUMNS);
            put_titles(text, rpo, COLUMNS);
            buffer_puts(text, "\n");
        }
        buffer_printf(text, "%-32s", parts[i].name);
        put_number(text, 9, json_object_get(figures, "took_ms"), 1000, 1);
        put_values(text, rpo, COLUMNS, json_object_get(figures, "lost"));
        put_values(text, rpo, COLUMNS, json_object_get(figures, "unarchived"));
        buffer_puts(text, "\n");
    }
}

void part_table(const struct part *parts, size_t count, struct buffer *text)
{
    buffer_printf(text, "%-32s %-13s %8s %10s %8s %8s %5s %7s\n", "scenario, effect measured",
                  "verdict", "outage", "resolution", "failover", "recovery", "lost", "took");
    for (size_t i = 0; i < count; i++) {
        put_row(&parts[i], text);
        put_effects(&parts[i], text);
    }
    put_restores(parts, count, text);
    for (size_t i = 0; i < count; i++)
        if (parts[i].skipped != NULL)
            buffer_printf(text, "%s: skipped, %s\n", parts[i].name, parts[i].skipped);
        else if (parts[i].exit_code != EXIT_PASS)
            buffer_printf(text, "%s: see %s/summary.txt\n", parts[i].name, parts[i].folder);
}

/* ---- for machines ---- */

static json_t *figure_json(const struct figure *figure)
{
    return figure->known ? json_real(figure->ms) : json_null();
}

static json_t *faults_json(const struct part *part)
{
    json_t *list = json_array();

    for (size_t i = 0; i < part->fault_count; i++)
        json_array_append_new(list,
                              json_pack("{s:s, s:s, s:s, s:s}", "fault", part->faults[i].fault,
                                        "target", part->faults[i].target, "state",
                                        part->faults[i].state, "text", part->faults[i].text));
    return list;
}

json_t *part_json(const struct part *parts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        const struct part *part = &parts[i];
        json_t *object =
            json_pack("{s:s, s:s, s:s, s:i, s:f, s:o, s:o, s:o, s:o, s:o, s:o}", "scenario",
                      part->name, "folder", part->folder, "verdict", part->verdict, "exit_code",
                      part->exit_code, "seconds", part->seconds, "faults", faults_json(part),
                      "outage_ms", figure_json(&part->outage), "resolution_ms",
                      figure_json(&part->resolution), "failover_ms", figure_json(&part->failover),
                      "recovery_ms", figure_json(&part->recovery), "lost",
                      part->has_lost ? json_integer(part->lost) : json_null());

        if (part->restore != NULL)
            json_object_set_new(object, "restore", json_deep_copy(part->restore));
        if (part->skipped != NULL)
            json_object_set_new(object, "reason", json_string(part->skipped));
        json_array_append_new(list, object);
    }
    return list;
}
