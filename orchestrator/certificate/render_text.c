/* SPDX-License-Identifier: MIT */
#include <inttypes.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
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

static void put_indented(struct buffer *out, int indent, const char *label, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(out, "%-*s", indent, label);
    wrap_text(out, terminal_plain(arena_strdup(arena, text)), (size_t) indent, WIDTH);
}

static void put_longest(struct arena *arena, const struct certificate *certificate,
                        struct buffer *out)
{
    const struct certified_scenario *longest = certificate_longest(certificate);

    if (longest == NULL)
        return;
    put_indented(out, LABEL, "longest RTO",
                 arena_printf(arena, "%s in %s%s", rto_text(arena, longest->rto), longest->name,
                              certificate->nearly_idle ? "; " NEARLY_IDLE_TEXT : ""));
    if (longest->conditions == NULL) {
        put_indented(out, LABEL, "conditions", "unknown");
        return;
    }
    put_indented(out, LABEL, "conditions", conditions_size_text(arena, longest->conditions));
    const char *at_fault = conditions_main_text(arena, longest->conditions);
    if (at_fault != NULL)
        put_indented(out, LABEL, "", at_fault);
}

static void put_summary(const struct certificate *certificate, bool scenarios, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    put_indented(out, LABEL, certified_words[certificate->verdict], certificate->reason);
    put_indented(out, LABEL, "cluster",
                 arena_printf(arena, "%s, profile %s; tested %.10s, expires %.10s",
                              certificate->cluster.name, certificate->profile.name,
                              certificate->started, certificate->expires));
    put_indented(out, LABEL, "version", arena_printf(arena, "Ordeal %s", certificate->ordeal));
    if (scenarios) {
        buffer_printf(out, "\n%-32s %-13s %14s  %-24s %s\n", "scenario", "verdict", "RTO", "RPO",
                      "measured");
        EACH (scenario, certificate->scenarios) {
            buffer_printf(out, "%-32s %-13s %14s  %-24s %s\n",
                          terminal_plain(arena_strdup(arena, scenario->name)),
                          test_verdict_words[scenario->verdict], rto_text(arena, scenario->rto),
                          loss_text(arena, scenario->rpo),
                          scenario->rto != NULL ? load_level_text(certified_load(scenario)) : "-");
            if (scenario->verdict == TEST_FAIL)
                put_indented(out, INDENT, "", scenario->reason);
        }
        buffer_puts(out, "\n");
    }
    put_longest(arena, certificate, out);
    EACH (warning, certificate->warnings)
        if (is_drive_warning(*warning))
            put_indented(out, LABEL, "warning", *warning);
    EACH (scenario, certificate->scenarios)
        if (scenario->note != NULL)
            put_indented(out, LABEL, "note",
                         arena_printf(arena, "%s: %s", scenario->name, note_text(arena, scenario)));
    EACH (gap, certificate->not_tested)
        put_indented(out, LABEL, "not tested",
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
