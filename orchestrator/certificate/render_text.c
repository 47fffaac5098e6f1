/* SPDX-License-Identifier: MIT */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/analysis/known_defects.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/reports/conditions_report.h"

enum { WIDTH = 100, LABEL = 12, INDENT = 4 };

const char *rto_text(struct arena *arena, const struct certified_rto *rto)
{
    if (rto == NULL)
        return "-";
    if (!rto->outage)
        return "no outage";
    return arena_printf(arena, "%s%.3f s", rto->resumed ? "" : "over ", rto->ms / 1000);
}

/* Certificates up to 1.3 have only the times. */
static const char *back_text(struct arena *arena, const char *cell, struct opt_int ms)
{
    if (cell != NULL)
        return cell;
    return ms.known ? arena_printf(arena, "%.1f s", (double) ms.value / 1000) : "not judged";
}

const char *rate_back_text(struct arena *arena, const struct service_figures *service)
{
    return service == NULL ? "-" : back_text(arena, service->rate, service->rate_ms);
}

const char *p99_back_text(struct arena *arena, const struct service_figures *service)
{
    return service == NULL ? "-" : back_text(arena, service->p99, service->normal_ms);
}

const char *waiting_text(const struct certified_rto *rto)
{
    return rto->only_new_connections ? ", only for new connections" : "";
}

const char *activity_text(const struct certified_scenario *scenario)
{
    return scenario->stresses.count > 0 && certified_load(scenario) == LEVEL_NEARLY_IDLE
               ? "under stress"
               : load_level_text(certified_load(scenario));
}

const char *loss_text(struct arena *arena, const struct certified_loss *loss)
{
    if (loss == NULL)
        return "-";
    if (loss->transactions == 0)
        return "0 commits";
    return arena_printf(arena, "%" PRId64 " commit%s, %.3f s", loss->transactions,
                        loss->transactions == 1 ? "" : "s", loss->ms / 1000);
}

const char *note_text(struct arena *arena, const struct certified_scenario *scenario)
{
    return arena_printf(arena, "%s%s", scenario->note,
                        scenario->imposed_outage
                            ? "; the test imposed this outage, so the longest RTO omits it"
                            : "");
}

const char *member_row_text(struct arena *arena, const struct certified_member *member)
{
    return arena_printf(arena, "%s%s", member->primary_in.count == 0 ? "never the primary; " : "",
                        member->text);
}

static void put_indented(struct buffer *out, int indent, const char *label, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(out, "%-*s", indent, label);
    wrap_text(out, terminal_plain(arena_strdup(arena, text)), (size_t) indent, WIDTH);
}

void certificate_line(struct buffer *out, const char *label, const char *text)
{
    put_indented(out, LABEL, label, text);
}

const char *attempt_text(struct arena *arena, struct values attempt)
{
    const char *verdict = values_text(attempt, "verdict");

    return arena_printf(arena, "%s (%s)", verdict != NULL ? verdict : "unfinished",
                        values_text(attempt, "reason"));
}

static void put_longest(struct arena *arena, const struct certificate *certificate,
                        struct buffer *out)
{
    const struct certified_scenario *longest = certificate_longest(certificate);

    if (longest == NULL)
        return;
    certificate_line(out, "longest RTO",
                     arena_printf(arena, "%s in %s%s%s", rto_text(arena, longest->rto),
                                  longest->name, waiting_text(longest->rto),
                                  certificate->nearly_idle ? "; " NEARLY_IDLE_TEXT : ""));
    if (longest->service != NULL)
        certificate_line(out, "service", longest->service->text);
    if (longest->conditions == NULL) {
        certificate_line(out, "conditions", "unknown");
        return;
    }
    certificate_line(out, "conditions", conditions_size_text(arena, longest->conditions));
    const char *at_fault = conditions_main_text(arena, longest->conditions);
    if (at_fault != NULL)
        certificate_line(out, "", at_fault);
}

static void put_summary(const struct certificate *certificate, bool scenarios, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    certificate_line(out, certified_words[certificate->verdict], certificate->reason);
    EACH (scenario, certificate->scenarios)
        if (scenario->flapping != NULL && scenario->flapping->exceeds_promise)
            certificate_line(
                out, "warning",
                arena_printf(arena, "%s: %s", scenario->name, scenario->flapping->text));
    certificate_line(out, "cluster",
                     arena_printf(arena, "%s, profile %s; tested %.10s, expires %.10s",
                                  certificate->cluster.name, certificate->profile.name,
                                  certificate->started, certificate->expires));
    certificate_line(out, "version", arena_printf(arena, "Ordeal %s", certificate->ordeal));
    if (scenarios) {
        buffer_printf(out, "\n%-32s %-12s %9s %10s %10s  %-9s %s\n", "scenario", "verdict", "RTO",
                      "rate back", "p99 back", "RPO", "measured");
        EACH (scenario, certificate->scenarios) {
            buffer_printf(out, "%-32s %-12s %9s %10s %10s  %-9s %s\n",
                          terminal_plain(arena_strdup(arena, scenario->name)),
                          test_verdict_words[scenario->verdict], rto_text(arena, scenario->rto),
                          rate_back_text(arena, scenario->service),
                          p99_back_text(arena, scenario->service), loss_text(arena, scenario->rpo),
                          scenario->rto != NULL ? activity_text(scenario) : "-");
            if (scenario->rto != NULL && scenario->rto->only_new_connections)
                put_indented(out, INDENT, "", "Only new connections waited.");
            if (scenario->flapping != NULL)
                put_indented(out, INDENT, "", scenario->flapping->text);
            EACH (stress, scenario->stresses)
                put_indented(out, INDENT, "", stress->text);
            if (scenario->verdict == TEST_FAIL &&
                strstr(certificate->reason,
                       arena_printf(arena, "%s: %s", scenario->name, scenario->reason)) == NULL)
                put_indented(out, INDENT, "", scenario->reason);
        }
        buffer_puts(out, "\n");
    }
    EACH (member, certificate->members)
        certificate_line(out, member == certificate->members.items ? "members" : "",
                         arena_printf(arena, "%s %s: %s", member->name,
                                      test_verdict_words[member->verdict],
                                      member_row_text(arena, member)));
    put_longest(arena, certificate, out);
    const struct certified_scenario *rebuild = certificate_slowest_rebuild(certificate);
    if (rebuild != NULL)
        certificate_line(out, "redundancy",
                         arena_printf(arena, "back after %.0f s in %s; %s",
                                      (double) rebuild->redundancy->ms / 1000, rebuild->name,
                                      rebuild->redundancy->text));
    const struct wal_time_rows rows = wal_time_rows(arena, certificate->wal_times);
    EACH (row, rows)
        certificate_line(out, row == rows.items ? "drives" : "",
                         arena_printf(arena, "%s: %s", row->label, row->text));
    EACH (warning, certificate->warnings)
        if (is_drive_warning(*warning) || is_known_defect_warning(*warning))
            certificate_line(out, "warning", *warning);
    EACH (scenario, certificate->scenarios)
        if (scenario->note != NULL)
            certificate_line(
                out, "note",
                arena_printf(arena, "%s: %s", scenario->name, note_text(arena, scenario)));
    EACH_KEY (directory, certificate->unfinished) {
        const struct values attempt = values_in(certificate->unfinished, directory);

        certificate_line(out, "earlier run",
                         arena_printf(arena, "%s: %s", values_text(attempt, "scenario"),
                                      attempt_text(arena, attempt)));
    }
    EACH (gap, certificate->not_tested)
        certificate_line(out, "not tested",
                         arena_printf(arena, "%s %s (%s)", gap->kind, gap->name, gap->reason));
}

void certificate_text(const struct certificate *certificate, struct buffer *out)
{
    put_summary(certificate, true, out);
}

void certificate_brief(const struct certificate *certificate, struct buffer *out)
{
    put_summary(certificate, false, out);
}
