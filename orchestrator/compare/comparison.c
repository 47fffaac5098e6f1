/* SPDX-License-Identifier: MIT */
#include "orchestrator/compare/comparison.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/text.h"
#include "lib/base/version.h"
#include "orchestrator/base/exit_code.h"

static const char *const letters[SERVERS] = {"A", "B"};

/* ---- rounds ---- */

/* A run that is no pass may have measured something else: a fault that did not bite, a failover. */
static bool counts(const struct comparison_round *round)
{
    return !round->warm_up && round->of[SERVER_A].folder != NULL &&
           round->of[SERVER_B].folder != NULL && round->of[SERVER_A].exit_code == EXIT_PASS &&
           round->of[SERVER_B].exit_code == EXIT_PASS;
}

static const struct measure *value_in(const struct comparison_round *round, int server,
                                      const char *name)
{
    return counts(round) ? measures_find(&round->measures[server], name) : NULL;
}

/* ---- measures ---- */

static bool is_listed(const struct comparison *comparison, const char *name)
{
    for (size_t i = 0; i < comparison->lines.count; i++)
        if (strcmp(comparison->lines.items[i].measure.name, name) == 0)
            return true;
    return false;
}

static bool is_wanted(const struct comparison *comparison, const char *name)
{
    return comparison->wanted == NULL || text_is_one_of(name, comparison->wanted);
}

/* A test without an outage needs no line that says so, unless the user has asked for it. */
static bool is_worth_a_line(const struct comparison *comparison, const struct measure *measure)
{
    return comparison->wanted != NULL || measure->value >= measure->step;
}

static void list_measures(struct arena *arena, struct comparison *comparison,
                          const struct measures *measures)
{
    for (size_t i = 0; i < measures->count; i++)
        if (is_wanted(comparison, measures->items[i].name) &&
            is_worth_a_line(comparison, &measures->items[i]) &&
            !is_listed(comparison, measures->items[i].name))
            LIST_ADD(arena, comparison->lines, .measure = measures->items[i]);
}

static struct paired compare(struct arena *arena, const struct comparison *comparison,
                             const struct measure *measure)
{
    double *values[SERVERS];
    size_t count = 0;

    for (int i = 0; i < SERVERS; i++)
        values[i] = arena_array(arena, comparison->round_count + 1, sizeof(double));
    for (size_t i = 0; i < comparison->round_count; i++) {
        const struct measure *a = value_in(&comparison->rounds[i], SERVER_A, measure->name);
        const struct measure *b = value_in(&comparison->rounds[i], SERVER_B, measure->name);
        if (a == NULL || b == NULL)
            continue;
        values[SERVER_A][count] = a->value;
        values[SERVER_B][count++] = b->value;
    }
    if (measure->step > 0)
        return paired_difference(values[SERVER_A], values[SERVER_B], count, measure->step);
    return paired_ratio(values[SERVER_A], values[SERVER_B], count);
}

/* What was asked for by name has its line, also when no run knows it. */
static void list_wanted(struct arena *arena, struct comparison *comparison)
{
    for (const char *const *name = comparison->wanted; name != NULL && *name != NULL; name++) {
        struct measure unknown = {.name = *name, .unit = ""};
        list_measures(arena, comparison, &(struct measures){.count = 1, .items = &unknown});
    }
}

/* What both of a round measured, line by line. */
static void read_rounds(struct arena *arena, struct comparison *comparison)
{
    for (size_t i = 0; i < comparison->round_count; i++) {
        const struct comparison_round *round = &comparison->rounds[i];
        if (!counts(round))
            continue;
        comparison->counted++;
        for (int server = 0; server < SERVERS; server++)
            list_measures(arena, comparison, &round->measures[server]);
    }
}

void comparison_judge(struct arena *arena, struct comparison *comparisons, size_t count)
{
    size_t lines = 0, at = 0;

    for (size_t i = 0; i < count; i++) {
        read_rounds(arena, &comparisons[i]);
        list_wanted(arena, &comparisons[i]);
        lines += comparisons[i].lines.count;
    }
    struct paired *paired = arena_array(arena, lines + 1, sizeof *paired);
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < comparisons[i].lines.count; j++)
            paired[at++] = compare(arena, &comparisons[i], &comparisons[i].lines.items[j].measure);
    paired_judge(paired, lines);
    at = 0;
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < comparisons[i].lines.count; j++)
            comparisons[i].lines.items[j].paired = paired[at++];
}

/* Of a measure that can be zero: as much as for a ratio, and at least a step. */
static double tolerance(const struct comparison_line *line)
{
    return fmax(line->measure.step, line->paired.first * (COMPARISON_BLUNT - 1));
}

static bool is_wide(const struct comparison_line *line)
{
    const struct paired *paired = &line->paired;

    if (paired->count < PAIRED_LEAST)
        return false;
    return line->measure.step > 0 ? paired->high - paired->low > 2 * tolerance(line)
                                  : paired->high > paired->low * COMPARISON_BLUNT;
}

bool comparison_is_blunt(struct arena *arena, const struct comparison *comparison)
{
    struct comparison until_now = *comparison;

    read_rounds(arena, &until_now);
    for (size_t i = 0; i < until_now.lines.count; i++) {
        struct comparison_line line = until_now.lines.items[i];

        line.paired = compare(arena, &until_now, &line.measure);
        if (is_wide(&line))
            return true;
    }
    return false;
}

/* A narrow interval may lie far from equality, and too few rounds still not rule out chance. */
static bool reaches_far(const struct comparison_line *line)
{
    const struct paired *paired = &line->paired;

    if (line->measure.step > 0)
        return fmax(paired->high, -paired->low) > tolerance(line);
    return paired->high > COMPARISON_BLUNT || paired->low < 1 / COMPARISON_BLUNT;
}

static const char *why_unclear(const struct comparison_line *line)
{
    return is_wide(line) ? "too noisy to tell" : "too few rounds to tell";
}

static const char *finding_of(const struct comparison_line *line)
{
    const struct paired *paired = &line->paired;

    if (paired->count < PAIRED_LEAST)
        return "unknown";
    if (paired->differs)
        return line->measure.more_is_better == (paired->second < paired->first) ? "worse"
                                                                                : "better";
    return is_wide(line) || reaches_far(line) ? "unclear" : "none";
}

static bool is_finding(const struct comparison_line *line, const char *finding)
{
    return strcmp(finding_of(line), finding) == 0;
}

/*
 * In every measure, since the one that is too uneven may be the one that got worse; and of half of
 * the rounds, at least: those that are left may be the better ones of a server.
 */
static bool is_clear(const struct comparison *comparison)
{
    for (size_t i = 0; i < comparison->lines.count; i++)
        if (is_finding(&comparison->lines.items[i], "unknown") ||
            is_finding(&comparison->lines.items[i], "unclear") ||
            comparison->lines.items[i].paired.count * 2 < comparison->wished)
            return false;
    return comparison->lines.count > 0;
}

static int worse_of(int code, int other)
{
    return part_rank(other) > part_rank(code) ? other : code;
}

/* A signal that comes while the last run is judged ends nothing. */
static bool is_whole(const struct comparison *comparison)
{
    const struct comparison_round *last = &comparison->rounds[comparison->round_count - 1];

    return comparison->round_count > comparison->wished && last->of[SERVER_A].folder != NULL &&
           last->of[SERVER_B].folder != NULL;
}

int comparison_exit_code(const struct comparison *comparison)
{
    int code = is_clear(comparison) ? EXIT_PASS : EXIT_INCONCLUSIVE;

    for (size_t i = 0; i < comparison->lines.count; i++)
        if (is_finding(&comparison->lines.items[i], "worse"))
            code = worse_of(code, EXIT_FAIL);
    for (size_t i = 0; i < comparison->round_count; i++)
        for (int server = 0; server < SERVERS; server++) {
            const struct part *part = &comparison->rounds[i].of[server];
            if (part->interrupted && !is_whole(comparison))
                code = worse_of(code, EXIT_ABORTED);
            if (part->exit_code != EXIT_INCONCLUSIVE) /* its round does not count, no more */
                code = worse_of(code, part->exit_code);
        }
    return code;
}

/* ---- for people ---- */

static void put_missing(const struct comparison *comparison, struct buffer *text)
{
    for (size_t i = 0; i < comparison->round_count; i++)
        for (int server = 0; server < SERVERS; server++) {
            const struct comparison_round *round = &comparison->rounds[i];
            const struct part *part = &round->of[server];
            if (part->folder == NULL)
                buffer_printf(text, "round %zu: not run on %s\n", i, letters[server]);
            else if (part->exit_code != EXIT_PASS)
                buffer_printf(text, "round %zu%s: %s on %s, see %s/summary.txt\n", i,
                              round->warm_up ? " (warm-up)" : "", part->verdict, letters[server],
                              part->folder);
        }
}

/* Long times in seconds, since %g would give them an exponent. */
static double shown_scale(const struct comparison_line *line)
{
    bool is_long = fmax(line->paired.first, line->paired.second) >= 1000 || line->measure.step > 0;

    return is_long && strcmp(line->measure.unit, "ms") == 0 ? 1000 : 1;
}

static void put_value(struct buffer *text, const struct comparison_line *line, double value)
{
    char number[32];

    snprintf(number, sizeof number, "%.4g%s%s", value / shown_scale(line),
             line->measure.unit[0] != '\0' ? " " : "",
             shown_scale(line) > 1 ? "s" : line->measure.unit);
    buffer_printf(text, " %12s", number);
}

/* B / A, or B - A with its sign. */
static void put_change(struct buffer *text, const struct comparison_line *line)
{
    const struct paired *paired = &line->paired;

    if (line->measure.step > 0)
        buffer_printf(text, "%+.3g%s", (paired->second - paired->first) / shown_scale(line),
                      shown_scale(line) > 1 ? " s" : "");
    else
        buffer_printf(text, "%.3g", paired->ratio);
}

static void put_line(const struct comparison_line *line, size_t counted, struct buffer *text)
{
    const struct paired *paired = &line->paired;

    buffer_printf(text, "%-26s", line->measure.name);
    if (paired->count < PAIRED_LEAST) {
        buffer_printf(text, "  measured on both in only %zu %s; %d are needed\n", paired->count,
                      paired->count == 1 ? "round" : "rounds", PAIRED_LEAST);
        return;
    }
    put_value(text, line, paired->first);
    put_value(text, line, paired->second);
    if (paired->differs) {
        buffer_printf(text, "  %s: %s is ", finding_of(line),
                      line->measure.step > 0 ? "B - A" : "B");
        put_change(text, line);
        buffer_puts(text, line->measure.step > 0 ? "" : " times A");
    } else {
        buffer_printf(text, "  %s",
                      is_finding(line, "unclear") ? why_unclear(line)
                                                  : "no significant difference");
    }
    if (line->measure.step > 0)
        buffer_printf(text, " (%+.3g to %+.3g)\n", paired->low / shown_scale(line),
                      paired->high / shown_scale(line));
    else
        buffer_printf(text, " (%.3g to %.3g)\n", paired->low, paired->high);
    if (paired->count < counted)
        buffer_printf(text, "%-26s  measured on both in %zu of these rounds\n", "", paired->count);
}

static bool has_settings(const struct comparison *comparison, int server)
{
    return server == SERVER_B && comparison->settings != NULL;
}

static bool has_difference(const struct comparison *comparison)
{
    for (size_t i = 0; i < comparison->lines.count; i++)
        if (comparison->lines.items[i].measure.step > 0)
            return true;
    return false;
}

void comparison_text(const struct comparison *comparison, struct buffer *text)
{
    for (int server = 0; server < SERVERS; server++)
        buffer_printf(text, "%s is %s, with %s%s%s\n", letters[server], comparison->servers[server],
                      comparison->scenarios[server],
                      has_settings(comparison, server) ? " and " : "",
                      has_settings(comparison, server) ? comparison->settings : "");
    buffer_printf(text, "%zu of %zu rounds count, seed %" PRId64 ", Ordeal %s\n",
                  comparison->counted, comparison->wished, comparison->seed, ordeal_version);
    put_missing(comparison, text);
    if (comparison->lines.count == 0) {
        buffer_puts(text, "nothing was compared: the rounds that count have no measures\n");
        return;
    }
    buffer_printf(text, "\n%-26s %12s %12s  B / A%s (95 %% confidence interval)\n", "measure", "A",
                  "B", has_difference(comparison) ? ", or B - A" : "");
    for (size_t i = 0; i < comparison->lines.count; i++)
        put_line(&comparison->lines.items[i], comparison->counted, text);
}

void comparison_table(const struct comparison *comparisons, size_t count, struct buffer *text)
{
    buffer_printf(text, "%-36s %-26s B / A, or B - A with its sign\n", "settings of B",
                  "differs in");
    for (size_t i = 0; i < count; i++) {
        const char *settings = comparisons[i].settings;
        bool differs = false;

        if (strlen(settings) > 36) {
            buffer_printf(text, "%s\n", settings);
            settings = "";
        }
        for (size_t j = 0; j < comparisons[i].lines.count; j++) {
            const struct comparison_line *line = &comparisons[i].lines.items[j];
            if (is_finding(line, "none"))
                continue;
            buffer_printf(text, "%-36s %-26s ", settings, line->measure.name);
            if (line->paired.differs)
                put_change(text, line);
            if (line->paired.differs)
                buffer_printf(text, ", %s\n", finding_of(line));
            else
                buffer_printf(text, "%s\n",
                              is_finding(line, "unknown") ? "not measured" : why_unclear(line));
            settings = "";
            differs = true;
        }
        if (!differs)
            buffer_printf(text, "%-36s %s\n", settings,
                          comparisons[i].lines.count > 0 ? "nothing" : "not measured");
    }
}

/* ---- for machines ---- */

static json_t *round_json(const struct comparison_round *round)
{
    json_t *object = json_pack("{s:b, s:b, s:s}", "counts", counts(round), "warm_up",
                               round->warm_up, "first", letters[round->first]);

    for (int server = 0; server < SERVERS; server++) {
        const struct part *part = &round->of[server];
        json_t *measures = json_object();

        for (size_t i = 0; i < round->measures[server].count; i++)
            json_object_set_new(measures, round->measures[server].items[i].name,
                                json_real(round->measures[server].items[i].value));
        json_object_set_new(object, letters[server],
                            part->folder == NULL
                                ? json_null()
                                : json_pack("{s:s, s:s, s:i, s:O}", "folder", part->folder,
                                            "verdict", part->verdict, "exit_code", part->exit_code,
                                            "measures", measures));
        json_decref(measures);
    }
    return object;
}

static json_t *line_json(const struct comparison_line *line)
{
    const struct paired *paired = &line->paired;
    json_t *object =
        json_pack("{s:s, s:s, s:s, s:I, s:s}", "measure", line->measure.name, "unit",
                  line->measure.unit, "better", line->measure.more_is_better ? "more" : "less",
                  "rounds", (json_int_t) paired->count, "difference", finding_of(line));
    bool is_ratio = line->measure.step == 0;

    if (paired->count >= PAIRED_LEAST)
        json_object_update_new(
            object, json_pack("{s:f, s:f, s:f, s:f, s:f, s:f}", "A", paired->first, "B",
                              paired->second, is_ratio ? "ratio" : "change",
                              is_ratio ? paired->ratio : paired->second - paired->first, "low",
                              paired->low, "high", paired->high, "chance", paired->chance));
    return object;
}

static json_t *server_json(const struct comparison *comparison, int server)
{
    json_t *object = json_pack("{s:s, s:s}", "topology", comparison->servers[server], "scenario",
                               comparison->scenarios[server]);

    if (has_settings(comparison, server))
        json_object_set_new(object, "settings", json_string(comparison->settings));
    return object;
}

json_t *comparison_json(const struct comparison *comparison)
{
    json_t *rounds = json_array(), *lines = json_array();

    for (size_t i = 0; i < comparison->round_count; i++)
        json_array_append_new(rounds, round_json(&comparison->rounds[i]));
    for (size_t i = 0; i < comparison->lines.count; i++)
        json_array_append_new(lines, line_json(&comparison->lines.items[i]));
    return json_pack("{s:s, s:s, s:s, s:o, s:o, s:I, s:I, s:o, s:o, s:i}", "schema",
                     "ordeal/comparison-1", "ordeal", ordeal_version, "folder", comparison->folder,
                     "A", server_json(comparison, SERVER_A), "B", server_json(comparison, SERVER_B),
                     "seed", (json_int_t) comparison->seed, "counted",
                     (json_int_t) comparison->counted, "rounds", rounds, "measures", lines,
                     "exit_code", comparison_exit_code(comparison));
}
