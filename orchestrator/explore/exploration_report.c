/* SPDX-License-Identifier: MIT */
/* What an exploration has found and covered, as text and as JSON. */
#include <inttypes.h>

#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/explore/exploration.h"
#include "orchestrator/reports/text.h"

static bool is_conclusive(const struct exploration *self)
{
    return self->passed > 0 && self->passed >= self->inconclusive;
}

int exploration_exit_code(const struct exploration *self)
{
    if (self->unrestored)
        return EXIT_NOT_RECOVERED;
    if (self->found.check != NULL)
        return EXIT_FAIL;
    if (self->ending.code != STATUS_OK)
        return exit_code_of(self->ending.code);
    return is_conclusive(self) ? EXIT_PASS : EXIT_INCONCLUSIVE;
}

static const char *reason_of(const struct exploration *self)
{
    if (self->found.check != NULL && !self->unrestored)
        return arena_printf(self->arena, "%s: %s", self->found.check, self->found.text);
    if (self->ending.code != STATUS_OK)
        return self->ending.message;
    return is_conclusive(self) ? "no check failed"
                               : "no check failed, but most runs were inconclusive";
}

/* ---- text ---- */

static void put_faults(const struct text *text, const struct schedule *schedule)
{
    EACH (fault, *schedule)
        text_entry(text, "", "%zu. %s", (size_t) (fault - schedule->items) + 1,
                   scheduled_text(text->arena, fault));
}

static void put_finding(const struct exploration *self, const struct text *text)
{
    const struct finding *last = self->minimal.check != NULL ? &self->minimal : &self->found;

    text_entry(text, "found", "%s fails under %zu faults, after %.0f s: %s", self->found.check,
               self->found.schedule.count, (double) self->found_ms / 1000,
               exploration_path(self, EXPLORATION_FOUND));
    if (self->minimal.check != NULL)
        text_entry(text, self->shrunk ? "minimal" : "partly shrunk", "%zu %s: %s",
                   last->schedule.count, last->schedule.count == 1 ? "fault" : "faults",
                   exploration_path(self, EXPLORATION_MINIMAL));
    put_faults(text, &last->schedule);
    if (self->repeated > 0)
        text_entry(text, "reproduced", "in %" PRId64 " of %" PRId64 " further runs",
                   self->reproduced, self->repeated);
    text_entry(text, "report", "%s/%s", last->run, report_html.file);
    if (self->ending.code != STATUS_OK && !self->unrestored)
        text_entry(text, "ended early", "%s", self->ending.message);
}

static void put_left_out(const struct catalog *catalog, const struct text *text)
{
    for (size_t i = 0; fault_list()[i] != NULL; i++)
        if (catalog->left_out[i] != NULL && !catalog_has(catalog, fault_list()[i]))
            text_entry(text, "not used", "%s: %s", fault_list()[i]->name, catalog->left_out[i]);
}

void exploration_text(const struct exploration *self, struct buffer *out)
{
    const struct text text = {.arena = self->arena, .out = out, .lines = 3};
    int exit_code = exploration_exit_code(self);

    buffer_printf(out, "%s\n", verdict_word(self->arena, exit_code_verdict(exit_code)));
    text_entry(&text, "reason", "%s", reason_of(self));
    text_entry(
        &text, "schedules",
        "%zu %s, with seed %" PRIu64 ": %zu passed, %zu inconclusive, %d failed", self->schedules,
        self->options->beyond_quorum ? "also beyond the quorum" : "within the promise",
        self->options->run.seed, self->passed, self->inconclusive, self->found.check != NULL);
    text_entry(&text, "version", "Ordeal %s", ordeal_version);
    if (self->found.check != NULL)
        put_finding(self, &text);
    if (self->unrestored)
        text_entry(&text, "next", "%s; the last run is in %s",
                   hint_with_topology(self->arena, "run `ordeal status` and `ordeal recover`",
                                      self->options->run.topology->file),
                   exploration_path(self, "runs"));
    put_left_out(self->catalog, &text);
    if (self->schedules == 0)
        return;
    buffer_puts(out, "\n");
    coverage_text(&self->coverage, out);
}

/* ---- JSON ---- */

static json_t *finding_json(const struct exploration *self, const struct finding *finding,
                            const char *file)
{
    json_t *faults = json_array();

    EACH (fault, finding->schedule)
        json_array_append_new(faults, json_string(scheduled_text(self->arena, fault)));
    if (finding->check == NULL) {
        json_decref(faults);
        return json_null();
    }
    return json_pack("{s:s, s:o, s:o, s:o, s:o}", "check", finding->check, "text",
                     json_lossy_string(finding->text), "faults", faults, "scenario",
                     json_lossy_string(exploration_path(self, file)), "run",
                     json_lossy_string(finding->run));
}

static json_t *left_out_json(const struct catalog *catalog)
{
    json_t *reasons = json_object();

    for (size_t i = 0; fault_list()[i] != NULL; i++)
        if (catalog->left_out[i] != NULL && !catalog_has(catalog, fault_list()[i]))
            json_object_set_new(reasons, fault_list()[i]->name,
                                json_lossy_string(catalog->left_out[i]));
    return reasons;
}

json_t *exploration_json(const struct exploration *self)
{
    int exit_code = exploration_exit_code(self);

    return json_pack(
        "{s:s, s:s, s:s, s:i, s:o, s:I, s:b, s:I, s:I, s:I, s:o, s:o, s:b, s:I, s:I, s:o, s:o}",
        "schema", "ordeal/exploration-1", "ordeal", ordeal_version, "verdict",
        exit_code_verdict(exit_code), "exit_code", exit_code, "reason",
        json_lossy_string(reason_of(self)), "seed", (json_int_t) self->options->run.seed,
        "beyond_quorum", self->options->beyond_quorum, "schedules", (json_int_t) self->schedules,
        "passed", (json_int_t) self->passed, "inconclusive", (json_int_t) self->inconclusive,
        "found", finding_json(self, &self->found, EXPLORATION_FOUND), "minimal",
        finding_json(self, &self->minimal, EXPLORATION_MINIMAL), "shrunk", self->shrunk, "repeated",
        (json_int_t) self->repeated, "reproduced", (json_int_t) self->reproduced, "pairs",
        coverage_json(&self->coverage), "not_used", left_out_json(self->catalog));
}
