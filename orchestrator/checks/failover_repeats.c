/* SPDX-License-Identifier: MIT */
/*
 * What the longest outage does not show: the total of several, those while a fault flaps, those
 * that begin after the faults have ended, and the elections of the DCS. None changes a verdict.
 */
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/checks/failover.h"

/* ---- the DCS ---- */

/* The last one that ended within the period, or NULL. */
static const struct election *election_within(const struct failover *f, struct period period)
{
    const struct election *last = NULL;

    EACH (election, f->elections) {
        int64_t ns = election->without_leader.until_ns;

        if (ns >= period.from_ns && ns <= period.until_ns &&
            (last == NULL || ns > last->without_leader.until_ns))
            last = election;
    }
    return last;
}

static void describe_elections(struct failover *f)
{
    const struct incident *failover = failover_timed(f) ? f->failover : NULL;
    const struct election *election =
        failover == NULL
            ? NULL
            : election_within(f, (struct period){failover->onset_ns, failover->gap.end_ns});
    json_t *list = json_array();

    EACH (item, f->elections) {
        const struct period period = item->without_leader;
        const struct lane_span span = {
            "dcs", arena_printf(f->arena, "etcd elects %s, term %" PRId64, item->node, item->term),
            false, period.from_ns, period.until_ns};

        ROOM_APPEND(f->result->figures->lane_spans, f->arena, span);
        json_array_append_new(list, json_pack("{s:s?, s:I, s:o}", "leader", item->node, "term",
                                              (json_int_t) item->term, "without_leader_ms",
                                              ms_json(period.until_ns - period.from_ns)));
    }
    check_detail(f->result, "dcs_elections", list);
    if (election != NULL && f->result->figures->availability.prediction_missed)
        check_warning(f->result,
                      "the failover missed the predicted time: etcd elected a leader %.0f s after "
                      "the fault, and a new leader restarts the TTL of the leader lock",
                      in_seconds(election->without_leader.until_ns - failover->onset_ns));
    RECORD_EACH (f->record, logs_missing, missing)
        if (strcmp(missing->source, "etcd") == 0)
            check_unjudged(f->result, "elections on %s: %s", missing->node, missing->text);
}

/* ---- after the faults ---- */

/* Of the last undo; 0 if a fault has none, as a kill has. */
static int64_t faults_end_ns(const struct failover *f)
{
    int64_t end_ns = 0;

    EACH (fault, *f->faults) {
        if (fault->undone_ns == 0)
            return 0;
        end_ns = MAX(end_ns, fault->powers_off ? fault->held_ns : fault->undone_ns);
    }
    return end_ns;
}

static void warn_of_later_outages(struct failover *f)
{
    int64_t end_ns = faults_end_ns(f);

    EACH (item, f->incidents) {
        if (end_ns == 0 || item->gap.begin_ns <= end_ns || item->phases == NULL ||
            failover_unexplained_ns(item) < NS_PER_SECOND)
            continue;
        const struct election *election =
            election_within(f, (struct period){end_ns, item->gap.end_ns});
        check_warning(f->result,
                      "writes stopped for %.1f s, %.1f s after the fault had ended%s: %s",
                      in_seconds(failover_length_ns(item)), in_seconds(item->gap.begin_ns - end_ns),
                      election != NULL ? " and with an election in etcd" : "", item->phases->text);
    }
}

/* ---- several outages ---- */

/* The HA driver predicts an outage for the loss of only the DCS unless failsafe_mode is on. */
static bool is_demotion_for_dcs(const struct failover *f, const struct incident *item)
{
    if (item->fault == NULL || item->failover || item->gap.to <= item->gap.from)
        return false;
    RECORD_EACH (f->record, ha_prediction, prediction)
        if (strcmp(prediction->step, item->fault->step) == 0)
            return strcmp(prediction->failure, "dcs-link") == 0;
    return false;
}

static const char *demotions_text(const struct failover *f)
{
    size_t count = 0;

    EACH (item, f->incidents)
        count += is_demotion_for_dcs(f, item);
    return count == 0 ? NULL
                      : arena_printf(f->arena,
                                     "the primary was demoted %zu time%s although it had lost only "
                                     "the DCS, which failsafe_mode prevents",
                                     count, count == 1 ? "" : "s");
}

bool failover_flaps_after(const struct failover *f, const struct incident *incident)
{
    EACH (fault, *f->faults)
        if (fault->flaps_since_ns != 0 && fault->flaps_since_ns < incident->gap.end_ns &&
            fault->undone_ns > incident->gap.end_ns)
            return true;
    return false;
}

/* From the first period to the end of the last. The nodes of a step share their periods. */
static struct period flaps_of(const struct failover *f, int64_t *ret_periods)
{
    const struct injected *first = NULL;
    struct period whole = {0};

    EACH (fault, *f->faults) {
        if (fault->flaps_since_ns == 0)
            continue;
        first = first != NULL ? first : fault;
        *ret_periods += strcmp(fault->node, first->node) == 0;
        whole =
            (struct period){first->f0_ns, MAX(whole.until_ns, MAX(fault->f1_ns, fault->undone_ns))};
    }
    return whole;
}

static struct flapping_figures *measure_flapping(const struct failover *f, const char *demotions)
{
    struct flapping_figures *figures = arena_alloc(f->arena, sizeof *figures);
    const struct period whole = flaps_of(f, &figures->periods);
    int64_t ns = 0, promise_ms = f->record->topology->promise.failover_ms;

    if (figures->periods == 0)
        return NULL;
    EACH (item, f->incidents)
        if (failover_is_outage(f, item) && item->gap.begin_ns < whole.until_ns &&
            item->gap.end_ns > whole.from_ns) {
            figures->outages++;
            ns += failover_length_ns(item);
        }
    figures->without_writes_ms = ns / NS_PER_MS;
    figures->exceeds_promise = promise_ms > 0 && figures->without_writes_ms > promise_ms;
    const char *effect =
        ns == 0 ? "writes continued"
                : arena_printf(f->arena, "%.1f s without writes in %" PRId64 " outage%s",
                               in_seconds(ns), figures->outages, figures->outages == 1 ? "" : "s");
    figures->text =
        arena_printf(f->arena, "%s while the fault came and went %" PRId64 " times in %.0f s%s%s%s",
                     effect, figures->periods, in_seconds(whole.until_ns - whole.from_ns),
                     figures->exceeds_promise ? ", longer than the promised failover" : "",
                     demotions != NULL ? "; " : "", demotions != NULL ? demotions : "");
    return figures;
}

void failover_describe_repeats(struct failover *f)
{
    struct availability *figures = &f->result->figures->availability;
    const char *demotions = demotions_text(f);

    check_detail(f->result, "without_writes_ms", ms_json(figures->total_ns));
    figures->flapping = measure_flapping(f, demotions);
    if (figures->flapping != NULL && (figures->flapping->exceeds_promise || demotions != NULL))
        check_warning(f->result, "%s", figures->flapping->text);
    else if (demotions != NULL)
        check_warning(f->result, "%s", demotions);
    describe_elections(f);
    warn_of_later_outages(f);
}
