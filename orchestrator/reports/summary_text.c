/* SPDX-License-Identifier: MIT */
/*
 * summary.txt: what was done, what it cost, what is certain, and what nobody looked at. The first
 * three lines must be enough for a reader in a hurry.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/data/json.h"
#include "orchestrator/analysis/samples/node_series.h"
#include "orchestrator/reports/report.h"

enum colour { PLAIN, GREEN, RED, YELLOW, DIM };

struct writer {
    const struct report *report;
    struct buffer *text;
    bool colour;
};

static void put(const struct writer *writer, enum colour colour, const char *text)
{
    static const char *const codes[] = {[PLAIN] = "",
                                        [GREEN] = "\033[1;32m",
                                        [RED] = "\033[1;31m",
                                        [YELLOW] = "\033[1;33m",
                                        [DIM] = "\033[2m"};

    if (writer->colour && colour != PLAIN)
        buffer_printf(writer->text, "%s%s\033[0m", codes[colour], text);
    else
        buffer_puts(writer->text, text);
}

/* --- headline --------------------------------------------------------------------------------- */

static void write_headline(const struct writer *writer)
{
    static const struct {
        const char *words;
        enum colour colour;
    } words[] = {
        [RUN_PASS] = {"PASS", GREEN},
        [RUN_FAIL] = {"FAIL", RED},
        [RUN_INCONCLUSIVE] = {"INCONCLUSIVE", YELLOW},
        [RUN_ABORTED] = {"ABORTED", YELLOW},
        [RUN_REFUSED] = {"REFUSED, nothing was changed", YELLOW},
        [RUN_NOT_RECOVERED] = {"NOT RECOVERED", RED},
    };
    const struct report *report = writer->report;
    const json_t *start = report->record->start->head.source.json;
    const json_t *scenario = json_object_get(start, "scenario");
    const json_t *seed = json_object_get(start, "seed");
    const json_t *replays = json_object_get(start, "replays");
    const json_t *differences = json_object_get(replays, "differences");

    put(writer, words[report->verdict].colour, words[report->verdict].words);
    buffer_printf(writer->text, "  %s", json_text(start, "run", "unnamed run"));
    if (json_is_integer(seed))
        buffer_printf(writer->text, ", seed %lld", (long long) json_integer_value(seed));
    buffer_printf(writer->text, ", exit code %d\n", report->exit_code);
    if (json_text(scenario, "title", NULL) != NULL)
        buffer_printf(writer->text, "  %s\n", json_text(scenario, "title", ""));
    if (json_text(start, "settings", NULL) != NULL)
        buffer_printf(writer->text, "  with %s on every database node\n",
                      json_text(start, "settings", ""));
    if (replays != NULL)
        buffer_printf(writer->text, "  replays %s\n", json_text(replays, "run", "?"));
    for (size_t i = 0; i < json_array_size(differences); i++)
        buffer_printf(writer->text, "    not the same: %s\n",
                      json_string_value(json_array_get(differences, i)));
    for (size_t i = 0; i < report->reasons.count &&
                       i < sizeof report->reasons.texts / sizeof report->reasons.texts[0];
         i++)
        buffer_printf(writer->text, "  because: %s\n", report->reasons.texts[i]);
}

/* --- what was done ---------------------------------------------------------------------------- */

static const char *offset_of(const struct report *report, const struct injected *fault)
{
    int64_t start_ns;

    if (!fault->placed ||
        !evidence_instant(report->record, report->record->start->head.source.json, &start_ns))
        return "at an unknown time";
    return arena_printf(report->arena, "at %.3f s",
                        (double) (fault->f0_ns - start_ns) / 1000000000.0);
}

static void write_heartbeats(struct buffer *text, const struct injected *fault)
{
    if (fault->heartbeats == NULL)
        return;
    buffer_printf(text, "\n            its agent answered %" PRId64 " heartbeat%s within %.1f ms",
                  fault->heartbeats->answered, fault->heartbeats->answered == 1 ? "" : "s",
                  in_ms(fault->heartbeats->slowest_ns));
    if (fault->heartbeats->guardian_slowest_ns >= 0)
        buffer_printf(text, ", the guardian within %.1f ms",
                      in_ms(fault->heartbeats->guardian_slowest_ns));
    buffer_printf(text, ", bound %.0f ms", in_ms(fault->heartbeats->bound_ns));
}

static void write_fault(const struct writer *writer, const struct injected *fault)
{
    buffer_printf(writer->text, "  fault     %s on %s %s: %s (%s)", fault->fault, fault->node,
                  offset_of(writer->report, fault), effect_state_words[fault->effect->state],
                  fault->effect->text);
    for (size_t i = 0; i < fault->witness_count; i++)
        buffer_printf(writer->text, "; %s says %s", fault->witnesses[i].node,
                      effect_state_words[fault->witnesses[i].state]);
    if (fault->reset)
        buffer_puts(writer->text, "; the watchdog reset the node");
    else if (fault->holds && fault->undone_ns != 0)
        buffer_printf(writer->text, "; undone after %.3f s",
                      (double) (fault->undone_ns - fault->f0_ns) / 1000000000.0);
    write_heartbeats(writer->text, fault);
    buffer_puts(writer->text, "\n");
}

/* A step that was not done is told beside those that were: nobody may take it for one. */
static void write_skipped(const struct writer *writer)
{
    size_t index = 0;

    for (const json_t *event;
         (event = record_next(writer->report->record, "step.skipped", &index)) != NULL;)
        buffer_printf(writer->text, "  skipped   step %s on %s: %s%s\n",
                      json_text(event, "step", "?"), json_text(event, "node", "?"),
                      json_text(event, "reason", "no reason"),
                      json_flag(event, "optional", false) ? " (optional)" : "");
}

static void write_commits(const struct writer *writer)
{
    const json_t *ledger = report_detail(writer->report, "durability", "ledger");
    const char *present = json_flag(ledger, "judged", false) ? "" : " (presence was not judged)";

    if (ledger == NULL)
        return;
    buffer_printf(writer->text,
                  "  commits   acknowledged %" PRId64 ", lost %" PRId64 ", in doubt %" PRId64
                  " of which %" PRId64 " present%s\n",
                  json_number(ledger, "acked", 0), json_number(ledger, "lost", 0),
                  json_number(ledger, "in_doubt", 0), json_number(ledger, "in_doubt_present", 0),
                  present);
}

/* A cluster that promises only local durability may lose commits: how many is the result. */
static void write_rpo(const struct writer *writer)
{
    const struct report *report = writer->report;
    const json_t *rpo = report_detail(report, "durability", "rpo");

    if (strcmp(evidence_promise(report->record), "local") != 0 || rpo == NULL)
        return;
    if (!json_flag(report_detail(report, "durability", "ledger"), "judged", false))
        buffer_puts(writer->text, "  RPO       not measured\n");
    else
        buffer_printf(writer->text,
                      "  RPO       %.3f s: %" PRId64 " acknowledged commits lost, at least %" PRId64
                      " bytes of WAL\n",
                      json_number_value(json_object_get(rpo, "ms")) / 1000,
                      json_number(rpo, "transactions", 0), json_number(rpo, "bytes", 0));
}

static void write_archiver(const struct writer *writer)
{
    const json_t *event = record_last(writer->report->record, "archiver");

    if (event != NULL)
        buffer_printf(writer->text, "  archive   by %s %s, in %s\n", json_text(event, "name", "?"),
                      json_text(event, "version", "?"), json_text(event, "files", "a store"));
}

static void write_samples(const struct writer *writer)
{
    const struct report *report = writer->report;
    const char *text = samples_summary(report->analysis);

    if (text != NULL)
        buffer_printf(writer->text, "  samples   %s\n", text);
}

/* --- checks ----------------------------------------------------------------------------------- */

static const char *number_text(struct arena *arena, const json_t *value)
{
    if (json_is_integer(value))
        return arena_printf(arena, "%lld", (long long) json_integer_value(value));
    if (json_is_real(value))
        return arena_printf(arena, "%.1f", json_real_value(value));
    return NULL;
}

static const char *measure_text(struct arena *arena, const struct check_result *result)
{
    const char *value = number_text(arena, result->value);
    const char *bound = number_text(arena, result->bound);
    const char *resolution = number_text(arena, result->resolution);
    const char *text;

    if (value == NULL)
        return "not measured";
    text = arena_printf(arena, "%s %s", value, result->unit == NULL ? "" : result->unit);
    if (resolution != NULL)
        text = strcmp(resolution, "0") == 0
                   ? arena_printf(arena, "%s (exact)", text)
                   : arena_printf(arena, "%s (resolution %s)", text, resolution);
    if (bound != NULL)
        text = arena_printf(arena, "%s, bound %s", text, bound);
    return text;
}

static void write_check(const struct writer *writer, const struct report_check *slot)
{
    static const enum colour colours[] = {[VERDICT_PASS] = GREEN,
                                          [VERDICT_INCONCLUSIVE] = YELLOW,
                                          [VERDICT_FAIL] = RED,
                                          [VERDICT_SKIPPED] = DIM};
    const struct check_result *result = &slot->result;
    char verdict[32];

    snprintf(verdict, sizeof verdict, "%-12s", verdict_name(result->verdict));
    buffer_printf(writer->text, "  %-14s ", slot->check->name);
    put(writer, colours[result->verdict], verdict);
    buffer_printf(writer->text, " %s  [%s]\n", measure_text(writer->report->arena, result),
                  result->evidence == NULL ? "no evidence" : result->evidence);
    buffer_printf(writer->text, "                 %s\n", result->text);
}

static void write_checks(const struct writer *writer)
{
    buffer_puts(writer->text, "\nchecks\n");
    for (size_t i = 0; i < writer->report->count; i++)
        if (writer->report->checks[i].counts)
            write_check(writer, &writer->report->checks[i]);
}

/* --- what nobody looked at -------------------------------------------------------------------- */

static void write_unjudged(const struct writer *writer)
{
    const struct report *report = writer->report;
    bool any = false;

    for (size_t i = 0; i < report->count; i++) {
        const struct report_check *slot = &report->checks[i];
        if (!slot->counts)
            buffer_printf(writer->text, "%s  %s: the scenario does not ask for it\n",
                          any ? "" : "\nnot judged\n", slot->check->name);
        any = any || !slot->counts;
        for (size_t j = 0; slot->counts && j < json_array_size(slot->result.unjudged); j++) {
            buffer_printf(writer->text, "%s  %s: %s\n", any ? "" : "\nnot judged\n",
                          slot->check->name,
                          json_string_value(json_array_get(slot->result.unjudged, j)));
            any = true;
        }
    }
}

/* What a fault does not model, whoever injects it. */
static const struct {
    const char *fault, *text;
} blind_spots[] = {
    {"process.kill", "a killed process is not a power loss: the kernel keeps its page cache and "
                     "still sends what was in its sockets"},
    {"process.freeze", "a frozen process keeps its connections: the kernel goes on answering for "
                       "them"},
    {"node.crash", "a crashed node's disks take what was written and not flushed; node.power-loss "
                   "loses it"},
    {"node.power-loss", "power loss: what the kernel had written back survives; unless the power "
                        "driver pulls a real plug, a device's volatile cache, missing flush "
                        "commands and torn sectors are not modelled"},
    {"disk.limit", "fewer operations or bytes a second: each one that is allowed takes as long as "
                   "before, and the delay of a network is not in it"},
    {"archive.store", "only what the server itself archives meets that store; base backups and "
                      "restores go on as before"},
    {"node.torn-write", "torn write: one page, whose lost half reads as zeros and not as its older "
                        "version; all else that was written survives"},
};

static bool injected(const struct report *report, const char *fault)
{
    for (size_t i = 0; i < report->faults.count; i++)
        if (strcmp(report->faults.items[i].fault, fault) == 0)
            return true;
    return false;
}

static void write_blind_spots(const struct writer *writer)
{
    bool any = false;

    for (size_t i = 0; i < sizeof blind_spots / sizeof blind_spots[0]; i++) {
        if (!injected(writer->report, blind_spots[i].fault))
            continue;
        buffer_printf(writer->text, "%s  %s\n", any ? "" : "\nblind spots\n", blind_spots[i].text);
        any = true;
    }
}

static void write_logs(const struct writer *writer)
{
    const struct report *report = writer->report;
    const char *logs = arena_printf(report->arena, "%s/logs", report->record->folder);

    if (report->verdict != RUN_PASS && access(logs, F_OK) == 0)
        buffer_printf(writer->text, "\nlogs of the nodes are in %s/", logs);
}

void report_text(const struct report *report, bool colour, struct buffer *text)
{
    const struct writer writer = {.report = report, .text = text, .colour = colour};

    write_headline(&writer);
    if (report->verdict != RUN_REFUSED) {
        for (size_t i = 0; i < report->faults.count; i++)
            write_fault(&writer, &report->faults.items[i]);
        write_skipped(&writer);
        report_availability_text(report, text);
        write_commits(&writer);
        write_rpo(&writer);
        write_archiver(&writer);
        write_samples(&writer);
        report_connections_text(report, text);
        report_stresses_text(report, text);
        write_checks(&writer);
        report_residue_text(report, text);
        report_weaknesses_text(report, text);
        write_unjudged(&writer);
        write_blind_spots(&writer);
    }
    write_logs(&writer);
    buffer_printf(text, "\nrun directory %s\n", report->record->folder);
}
