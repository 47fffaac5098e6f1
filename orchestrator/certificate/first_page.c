/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/first_page.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/units.h"
#include "orchestrator/certificate/figure_text.h"
#include "orchestrator/certificate/promises.h"
#include "orchestrator/reports/conditions_report.h"

enum { LEAST_WARNINGS = 3 };

struct making {
    struct arena *arena;
    const struct certificate *certificate;
    struct first_page page;
};

/* A label is not repeated. */
static void add(struct arena *arena, struct page_lines *lines, const char *label, const char *text)
{
    const char *last = "";

    EACH (line, *lines)
        last = line->label[0] != '\0' ? line->label : last;
    LIST_ADD(arena, *lines, strcmp(last, label) == 0 ? "" : label, text);
}

static const char *joined(struct arena *arena, const char *list, const char *name)
{
    return list == NULL ? name : arena_printf(arena, "%s, %s", list, name);
}

/* ---- what was not shown ---- */

static void add_failures(struct making *self)
{
    EACH (scenario, self->certificate->scenarios) {
        const char *text = arena_printf(self->arena, "%s: %s", scenario->name, scenario->reason);

        if (scenario->verdict == TEST_FAIL && strstr(self->certificate->reason, text) == NULL)
            add(self->arena, &self->page.gaps, "also failed", text);
    }
}

/* Those with one reason share a line. */
static void add_waivers(struct making *self)
{
    const struct certified_waiver *end =
        self->certificate->waivers.items + self->certificate->waivers.count;
    const char *names = NULL;

    EACH (waiver, self->certificate->waivers) {
        const char *why = waiver->reason != NULL ? waiver->reason : "no reason was given";

        names = joined(self->arena, names,
                       strcmp(waiver->kind, "promise") == 0
                           ? arena_printf(self->arena, "the promise %s", waiver->name)
                           : waiver->name);
        if (waiver + 1 < end &&
            strcmp(why, waiver[1].reason != NULL ? waiver[1].reason : "no reason was given") == 0)
            continue;
        add(self->arena, &self->page.gaps, "waived",
            arena_printf(self->arena, "%s: not tested, by the decision of %s (%s)", names,
                         waiver->by, why));
        names = NULL;
    }
}

static const char *unstated_promises(const struct making *self)
{
    const char *names = NULL;

    for (size_t kind = 0; kind <= PROMISED_ARCHIVE_OUTAGE; kind++) {
        bool stated = self->certificate->promises.count == 0; /* an earlier release lists none */

        EACH (promise, self->certificate->promises)
            stated |= strcmp(promise->name, promise_names[kind]) == 0;
        names = stated ? names : joined(self->arena, names, promise_names[kind]);
    }
    return names;
}

/* The names of all gaps with this one's cause and reason, or NULL unless it is the first. */
static const char *gaps_like(const struct making *self, const struct certified_gap *gap)
{
    const char *names = NULL;

    EACH (other, self->certificate->not_tested) {
        if (other->cause != gap->cause || strcmp(other->reason, gap->reason) != 0)
            continue;
        if (other < gap)
            return NULL;
        names = joined(self->arena, names, other->name);
    }
    return names;
}

static void add_gaps(struct making *self)
{
    const char *outside = NULL, *unstated = unstated_promises(self);

    EACH (gap, self->certificate->not_tested)
        if (gap->cause == GAP_OUTSIDE)
            outside = joined(self->arena, outside, gap->name);
        else if (gap->cause != GAP_WAIVED && gaps_like(self, gap) != NULL)
            add(self->arena, &self->page.gaps, "not tested",
                arena_printf(self->arena, "%s%s (%s)", gaps_like(self, gap),
                             gap->cause == GAP_OPTIONAL ? ", which is optional" : "", gap->reason));
    if (outside != NULL)
        add(self->arena, &self->page.gaps, "not tested",
            arena_printf(self->arena, "outside this profile: %s", outside));
    if (unstated != NULL)
        add(self->arena, &self->page.gaps, "no promise", unstated);
    EACH_KEY (directory, self->certificate->unfinished) {
        const struct values attempt = values_in(self->certificate->unfinished, directory);

        add(self->arena, &self->page.gaps, "earlier run",
            arena_printf(self->arena, "%s: %s", values_text(attempt, "scenario"),
                         attempt_text(self->arena, attempt)));
    }
}

static void add_warnings(struct making *self)
{
    const struct texts all = self->certificate->warnings;
    size_t shown =
        MIN(all.count, (size_t) MAX(self->certificate->urgent_warnings.value, LEAST_WARNINGS));

    for (size_t i = 0; i < shown; i++)
        LIST_ADD(self->arena, self->page.warnings, "warning", all.items[i]);
}

/* ---- figures ---- */

static void add_figure(struct making *self, const char *label, const char *text)
{
    add(self->arena, &self->page.figures, label, text);
}

static void add_tested(struct making *self)
{
    const char *parts = NULL, *worked = NULL;

    EACH (part, self->certificate->parts)
        if (part->verdict == TEST_PASS)
            parts = joined(self->arena, parts, part->name);
    if (parts != NULL)
        add_figure(self, "passed", parts);
    EACH (member, self->certificate->members)
        if (member->verdict == TEST_PASS)
            worked = joined(self->arena, worked, member->name);
    if (worked != NULL)
        add_figure(self, "members", arena_printf(self->arena, "%s worked as the primary", worked));
    EACH (member, self->certificate->members)
        if (member->verdict != TEST_PASS)
            add_figure(self, "members",
                       arena_printf(self->arena, "%s %s: %s", member->name,
                                    test_verdict_words[member->verdict],
                                    member_row_text(self->arena, member)));
}

static const char *load_text(struct arena *arena, const struct run_stated_load *load)
{
    const char *text = NULL;
    char rate[32];

    if (load->wal_bytes_per_second > 0)
        text = arena_printf(
            arena, "%s of WAL",
            units_throughput_text((int64_t) load->wal_bytes_per_second, rate, sizeof rate));
    EACH (program, load->programs)
        text = joined(arena, text, *program);
    return load->running ? joined(arena, text, "the cluster's own traffic") : text;
}

static void add_longest(struct making *self)
{
    const struct certified_scenario *longest = certificate_longest(self->certificate);
    const struct run_stated_load *load = self->certificate->promise.load;
    struct arena *arena = self->arena;

    if (load != NULL && load_text(arena, load) != NULL)
        add_figure(self, "stated load", load_text(arena, load));
    if (longest == NULL)
        return;
    const char *text =
        longest->conditions != NULL ? conditions_size_text(arena, longest->conditions) : "unknown";
    if (longest->rto->outage)
        text =
            arena_printf(arena, "%s at the longest outage, %s in %s%s", text,
                         rto_text(arena, longest->rto), longest->name, waiting_text(longest->rto));
    if (self->certificate->nearly_idle)
        text = arena_printf(
            arena, "%s; the cluster was nearly idle, and an outage under load can be much longer",
            text);
    add_figure(self, "conditions", text);
    if (longest->conditions != NULL && conditions_main_text(arena, longest->conditions) != NULL)
        add_figure(self, "conditions", conditions_main_text(arena, longest->conditions));
}

/* Of a service that was not back. Certificates up to 1.5 lack the values. */
static double shortfall_of(const struct service_figures *service, bool of_p99)
{
    if (!of_p99)
        return -service->last_rate_percent.value;
    return service->last_p99_ms.known || !service->last_rate_percent.known
               ? service->last_p99_ms.value
               : (double) INFINITY;
}

/* Service that did not return is worse than any time, and one that was not judged is no time. */
static const char *worst_service(const struct making *self, bool of_p99)
{
    const char *text = "not judged", *last = NULL;
    const struct certified_scenario *poorest = NULL;
    int64_t worst_ms = -1;
    size_t not_back = 0;

    EACH (scenario, self->certificate->scenarios) {
        const struct service_figures *service = scenario->service;

        if (service == NULL)
            continue;
        const char *cell = (of_p99 ? p99_back_text : rate_back_text)(self->arena, service);
        const struct opt_int ms = !of_p99                ? service->rate_ms
                                  : service->p99 != NULL ? service->p99_ms
                                                         : service->normal_ms;
        if (strncmp(cell, "no: ", strlen("no: ")) == 0 &&
            (not_back++ == 0 ||
             shortfall_of(service, of_p99) > shortfall_of(poorest->service, of_p99))) {
            poorest = scenario;
            last = cell + strlen("no: ");
        }
        if (ms.known && ms.value > worst_ms) {
            worst_ms = ms.value;
            text = arena_printf(self->arena, "back after %s in %s", cell, scenario->name);
        }
    }
    if (poorest == NULL)
        return text;
    return arena_printf(
        self->arena, "not back in %s%s (%s)",
        not_back > 1 ? arena_printf(self->arena, "%zu scenarios, at worst in ", not_back) : "",
        poorest->name, last);
}

static void add_recovery(struct making *self)
{
    const struct certified_scenario *rebuild = certificate_slowest_rebuild(self->certificate);
    struct arena *arena = self->arena;

    if (certificate_longest(self->certificate) != NULL)
        add_figure(self, "service",
                   arena_printf(arena, "commit rate %s; p99 %s", worst_service(self, false),
                                worst_service(self, true)));
    if (rebuild != NULL)
        add_figure(self, "redundancy",
                   arena_printf(arena, "back after %s in %s; %s",
                                seconds_text(arena, (double) rebuild->redundancy->ms,
                                             (double) rebuild->redundancy->resolution_ms),
                                rebuild->name, rebuild->redundancy->text));
}

/* The scenarios of a certificate up to 1.5 have no kind of failure, but they have the restores. */
static void add_rows(struct making *self)
{
    EACH (row, self->certificate->failures)
        *LIST_ADD(self->arena, self->page.failures) = failure_cells(self->arena, row);
    if (self->certificate->failures.count > 0)
        return;
    struct certified_failure *row = arena_alloc(self->arena, sizeof *row);
    *row = failure_row(self->arena, self->certificate, KIND_ALL_NODES);
    *LIST_ADD(self->arena, self->page.failures) = failure_cells(self->arena, row);
}

/* Scenarios with the same note share a line. */
static void add_notes(struct making *self)
{
    struct texts shown = {0};

    EACH (scenario, self->certificate->scenarios) {
        const char *note = scenario->note != NULL ? note_text(self->arena, scenario) : NULL;
        const char *names = NULL;

        if (note == NULL || texts_has(shown, note))
            continue;
        LIST_ADD(self->arena, shown, note);
        EACH (other, self->certificate->scenarios)
            if (other->note != NULL && strcmp(note_text(self->arena, other), note) == 0)
                names = joined(self->arena, names, other->name);
        add_figure(self, "note", arena_printf(self->arena, "%s: %s", names, note));
    }
}

static void add_figures(struct making *self)
{
    const struct wal_time_rows rows = wal_time_rows(self->arena, self->certificate->wal_times);

    add_tested(self);
    add_longest(self);
    add_recovery(self);
    add_notes(self);
    EACH (row, rows)
        add_figure(self, "drives", arena_printf(self->arena, "%s: %s", row->label, row->text));
    self->page.drive_lines = rows.count;
}

struct first_page first_page_of(struct arena *arena, const struct certificate *certificate)
{
    struct making self = {.arena = arena, .certificate = certificate};
    size_t waivers = certificate->waivers.count;

    self.page.headline =
        certificate->verdict == CERTIFIED_PASS && waivers > 0
            ? arena_printf(arena, "PASS with %zu waiver%s", waivers, waivers == 1 ? "" : "s")
            : certified_words[certificate->verdict];
    self.page.subject = arena_printf(
        arena, "%s, profile %s; tested %.10s, expires %.10s; Ordeal %s", certificate->cluster.name,
        certificate->profile.name, certificate->started, certificate->expires, certificate->ordeal);
    EACH (promise, certificate->promises)
        LIST_ADD(arena, self.page.promises, promise,
                 promise->verdict == PROMISE_NOT_TESTED ? "not tested"
                                                        : promise_verdict_words[promise->verdict]);
    add_rows(&self);
    add_failures(&self);
    add_waivers(&self);
    add_gaps(&self);
    add_warnings(&self);
    add_figures(&self);
    return self.page;
}
