/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/figure_text.h"

#include <inttypes.h>
#include <math.h>
#include <stdcountof.h>

#include "orchestrator/base/words.h"
#include "orchestrator/reports/conditions_report.h"

static int digits_of(double resolution_ms)
{
    return (resolution_ms < 1000) + (resolution_ms < 100) + (resolution_ms < 10);
}

const char *seconds_text(struct arena *arena, double ms, double resolution_ms)
{
    return arena_printf(arena, "%.*f s", digits_of(resolution_ms), ms / 1000);
}

const char *resolution_text(struct arena *arena, double resolution_ms)
{
    double step_ms = pow(10, 3 - digits_of(resolution_ms));

    return seconds_text(arena, ceil(resolution_ms / step_ms) * step_ms, resolution_ms);
}

const char *rto_text(struct arena *arena, const struct certified_rto *rto)
{
    if (rto == NULL)
        return "-";
    if (!rto->outage)
        return "no outage";
    if (rto->until_undo || !rto->resumed)
        return arena_printf(arena, "> %.0f s", floor(rto->ms / 1000));
    return seconds_text(arena, rto->ms, rto->resolution_ms);
}

const char *rto_remark(struct arena *arena, const struct certified_rto *rto)
{
    if (rto == NULL)
        return NULL;
    const char *parts[] = {
        rto->until_undo ? arena_printf(arena, "Outage: %s.", words_until_undo(arena, rto->ms))
                        : NULL,
        rto->only_new_connections ? "Only new connections waited." : NULL,
        rto->outages.value > 1 && rto->total_ms.value > rto->ms
            ? outages_total_text(arena, rto->outages.value, rto->total_ms.value)
            : NULL};
    const char *text = NULL;

    for (size_t i = 0; i < countof(parts); i++)
        if (parts[i] != NULL)
            text = text == NULL ? parts[i] : arena_printf(arena, "%s %s", text, parts[i]);
    return text;
}

const char *verdict_text(enum test_verdict verdict)
{
    return verdict == TEST_UNSUPPORTED ? "skipped" : test_verdict_words[verdict];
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
    return arena_printf(arena, "%" PRId64 " commit%s, %s", loss->transactions,
                        loss->transactions == 1 ? "" : "s",
                        seconds_text(arena, loss->ms, loss->ms / 100));
}

const char *note_text(struct arena *arena, const struct certified_scenario *scenario)
{
    return arena_printf(
        arena, "%s%s", scenario->note,
        scenario->imposed_outage ? "; the test imposed this outage, so the RTO omits it" : "");
}

const char *member_row_text(struct arena *arena, const struct certified_member *member)
{
    return arena_printf(arena, "%s%s", member->primary_in.count == 0 ? "never the primary; " : "",
                        member->text);
}

const char *attempt_text(struct arena *arena, struct values attempt)
{
    const char *verdict = values_text(attempt, "verdict");

    return arena_printf(arena, "%s (%s)", verdict != NULL ? verdict : "unfinished",
                        values_text(attempt, "reason"));
}
