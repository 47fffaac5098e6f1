/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/wal_plan.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { AROUND_S = 60 }; /* assumed for measuring the load, a failover and the recovery */

bool scenario_waits_for(const struct scenario *scenario, unsigned backlogs)
{
    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].wait.probe != NULL &&
            (scenario->steps[i].wait.probe->backlog & backlogs) != 0)
            return true;
    return false;
}

bool scenario_only_restores(const struct scenario *scenario)
{
    const struct values checks = {scenario->checks};
    const char *from = values_text(checks, "restore.from");

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].kind != STEP_PAUSE)
            return false;
    return from != NULL && strcmp(from, "earlier") == 0 && !values_has(checks, "archive");
}

bool scenario_measures_archiver(const struct scenario *scenario)
{
    return values_is_true((struct values){scenario->checks}, "archiver.rate");
}

bool scenario_has_load(const struct scenario *scenario, const struct topology *topology)
{
    return scenario->needs_load || (topology->load.stated && !scenario_only_restores(scenario));
}

bool scenario_generates_wal(const struct scenario *scenario, const struct topology *topology)
{
    return scenario_has_load(scenario, topology) && !topology->load.running &&
           !topology->load.by_programs;
}

/* In MiB, with `rate` in MiB/s. Either is infinite where it is unknown. */
static double step_wal(const struct step *step, const struct topology *topology,
                       const struct ha_member *primary, double rate)
{
    unsigned backlog = step->wait.probe != NULL ? step->wait.probe->backlog : 0;
    const char *max_wal =
        primary != NULL ? values_text(primary->server.settings, "max_wal_size") : NULL;
    int64_t ms = step->pause_ms + (step->end->ends_soon ? 0 : step->hold_ms);
    double most = (double) INFINITY;

    if (backlog == 0 && isinf(rate))
        return 0;
    if (step->expected_ms > 0)
        ms = step->expected_ms;
    if (backlog == BACKLOG_REDO && max_wal != NULL)
        most = 2 * strtod(max_wal, NULL);
    if (backlog == BACKLOG_REPLAY) {
        ms = topology->load.replay_delay_ms > 0 ? topology->load.replay_delay_ms
                                                : REPLAY_DELAY_MAX_MS;
        if (primary != NULL && primary->server.room_bytes.known)
            most = (double) primary->server.room_bytes.value / 0x1p20;
    }
    return fmin(most, rate * (double) ms / 1000);
}

double scenario_wal_mib(const struct scenario *scenario, const struct topology *topology,
                        const struct ha_state *state)
{
    if (!scenario_has_load(scenario, topology))
        return 0;
    bool known = topology->load.wal_rate > 0;
    double rate = known ? (double) topology->load.wal_rate / 0x1p20 : (double) INFINITY;
    double mib = known ? rate * (AROUND_S + (double) scenario->baseline_ms / 1000) : 0;

    for (size_t i = 0; i < scenario->step_count; i++)
        mib +=
            step_wal(&scenario->steps[i], topology, state != NULL ? ha_primary(state) : NULL, rate);
    return mib > 0 ? mib : (double) INFINITY;
}

void scenario_wal_text(const struct scenario *scenario, const struct topology *topology,
                       const struct ha_state *state, struct buffer *text)
{
    if (topology == NULL || !scenario_has_load(scenario, topology))
        return;
    bool known = topology->load.wal_rate > 0;
    double rate = (double) topology->load.wal_rate / 0x1p20,
           mib = scenario_wal_mib(scenario, topology, state);
    const char *where = topology->archive.tool != NULL ? "the archive" : "the archive, if any";

    if (known)
        buffer_printf(text, "load of %.1f MiB/s of WAL, %s\n", rate,
                      scenario_generates_wal(scenario, topology) ? "which Ordeal generates"
                                                                 : "which Ordeal only measures");
    else if (!topology->load.stated)
        buffer_puts(text, "no load is stated: Ordeal writes as fast as the standbys and the "
                          "archiver follow\n");
    if (isfinite(mib))
        buffer_printf(text, "up to about %.1f GiB of WAL will go into %s%s\n", mib / 1024, where,
                      known ? "" : ", and a minute of that load");
    else
        buffer_printf(text, "all WAL will go into %s; load.wal-rate would tell how much\n", where);
}
