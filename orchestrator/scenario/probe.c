/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/probe.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/scenario/survey.h"
#include "topologies/ha/quorum.h"

static const double not_known = NAN;

static double writes_available(const struct probe_view *view)
{
    return view->silent_ms >= 0 && view->silent_ms < view->stalled_ms ? 1 : 0;
}

static double writes_rate(const struct probe_view *view)
{
    return view->rate >= 0 ? view->rate : not_known;
}

static double writes_p99(const struct probe_view *view)
{
    return view->p99_us >= 0 ? (double) view->p99_us / 1000 : not_known;
}

/* Who is in the sync set is the primary's word. */
static double sync_copies(const struct probe_view *view)
{
    size_t count = 0;

    if (view->state == NULL || view->state->primary == NULL)
        return not_known;
    for (size_t i = 0; i < view->state->count; i++)
        count += view->state->members[i].sync && view->state->members[i].streaming;
    return (double) count;
}

static double streaming(const struct probe_view *view)
{
    size_t count = 0;

    if (view->state == NULL || view->state->count == 0)
        return not_known;
    for (size_t i = 0; i < view->state->count; i++)
        count += view->state->members[i].streaming;
    return (double) count;
}

static double as_promised(const struct probe_view *view)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct quorum_set set;
    struct error ignored;

    if (view->state == NULL || view->state->primary == NULL)
        return not_known;
    if (strcmp(view->durability, "quorum") != 0 && strcmp(view->durability, "no-loss") != 0)
        return streaming(view) >= 1;
    if (quorum_parse(arena, view->state->sync_set, &set, &ignored) != STATUS_OK)
        return not_known;
    return set.k > 0 && sync_copies(view) >= (double) set.k;
}

/* Of the standby that is furthest behind: of all of them, or nobody knows which one that is. */
static double lag_bytes(const struct probe_view *view)
{
    int64_t widest = -1;

    for (size_t i = 0; view->state != NULL && i < view->state->count; i++) {
        const struct ha_member *member = &view->state->members[i];

        if (member->node == view->state->primary || member->delayed)
            continue;
        int64_t gap = survey_gap_bytes(view->state, member);
        if (gap < 0)
            return not_known;
        widest = gap > widest ? gap : widest;
    }
    return widest >= 0 ? (double) widest : not_known;
}

static double redo_percent(const struct probe_view *view)
{
    return view->redo_percent;
}

static double replay_percent(const struct probe_view *view)
{
    return view->replay_percent;
}

static const struct probe writes_available_probe = {
    .name = "writes.available",
    .summary = "a write through the endpoint was acknowledged within the last second",
    .unit = "",
    .bound = PARAM_BOOLEAN,
    .least = 1,
    .value = writes_available,
};

static const struct probe writes_rate_probe = {
    .name = "writes.rate",
    .summary = "acknowledged writes per second",
    .unit = "/s",
    .bound = PARAM_RATE,
    .value = writes_rate,
};

static const struct probe writes_p99_probe = {
    .name = "writes.p99",
    .summary = "99th percentile of the time from a write's scheduled start to its acknowledgement",
    .unit = "ms",
    .bound = PARAM_DURATION,
    .value = writes_p99,
};

static const struct probe sync_copies_probe = {
    .name = "replication.sync-copies",
    .summary = "synchronous standbys that are streaming",
    .unit = "standbys",
    .bound = PARAM_INTEGER,
    .needs_state = true,
    .least = 1,
    .value = sync_copies,
};

static const struct probe streaming_probe = {
    .name = "replication.streaming",
    .summary = "standbys whose WAL receiver is streaming",
    .unit = "standbys",
    .bound = PARAM_INTEGER,
    .needs_state = true,
    .least = 1,
    .value = streaming,
};

static const struct probe as_promised_probe = {
    .name = "replication.as-promised",
    .summary = "enough standbys are streaming for the promised durability, and at least one",
    .unit = "",
    .bound = PARAM_BOOLEAN,
    .needs_state = true,
    .least = 1,
    .value = as_promised,
};

static const struct probe lag_probe = {
    .name = "replication.lag",
    .summary = "bytes of WAL that the most lagging standby has not received",
    .unit = "bytes",
    .bound = PARAM_SIZE,
    .needs_state = true,
    .value = lag_bytes,
};

static const struct probe redo_probe = {
    .name = "backlog.redo",
    .summary = "WAL that the primary would replay after a crash, as a share of the worst case",
    .unit = "%",
    .bound = PARAM_PERCENTAGE,
    .backlog = BACKLOG_REDO,
    .value = redo_percent,
};

static const struct probe replay_probe = {
    .name = "backlog.replay",
    .summary = "time for which no standby has replayed WAL, as a share of the worst case",
    .unit = "%",
    .bound = PARAM_PERCENTAGE,
    .backlog = BACKLOG_REPLAY,
    .value = replay_percent,
};

static const struct probe *const probes[] = {
    &writes_available_probe,
    &writes_rate_probe,
    &writes_p99_probe,
    &sync_copies_probe,
    &streaming_probe,
    &as_promised_probe,
    &lag_probe,
    &redo_probe,
    &replay_probe,
    NULL,
};

const struct probe *const *probe_list(void)
{
    return probes;
}

const struct probe *probe_find(const char *name)
{
    for (size_t i = 0; probes[i] != NULL; i++)
        if (strcmp(probes[i]->name, name) == 0)
            return probes[i];
    return NULL;
}

bool probe_holds(const struct probe_use *use, const struct probe_view *view, double *ret_value)
{
    double value = use->probe->value(view);

    *ret_value = value;
    if (isnan(value) || (use->has_least && value < use->least))
        return false;
    return !use->has_most || value <= use->most;
}

/* "replication.streaming: 1 standbys, needed at least 2" */
enum status probe_complain(const struct probe_use *use, double value, struct error *err)
{
    const struct probe *probe = use->probe;
    char seen[64] = "unknown", least[48] = "", most[48] = "";

    if (probe->bound == PARAM_BOOLEAN)
        return error_set(err, STATUS_FAILED, "%s: no", probe->name);
    if (!isnan(value))
        snprintf(seen, sizeof seen, "%.10g %s", value, probe->unit);
    if (use->has_least)
        snprintf(least, sizeof least, ", needed at least %.10g", use->least);
    if (use->has_most)
        snprintf(most, sizeof most, ", allowed at most %.10g", use->most);
    return error_set(err, STATUS_FAILED, "%s: %s%s%s", probe->name, seen, least, most);
}
