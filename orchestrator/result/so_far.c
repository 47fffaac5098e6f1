/* SPDX-License-Identifier: MIT */
/*
 * The result of a game day that is still running. Ledgers and samples are on the nodes until the
 * end, so series and outages come from the journal's load.status events, once a second. They are
 * provisional until then.
 */
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/expectations.h"
#include "orchestrator/record/end_condition.h"
#include "orchestrator/result/result_parts.h"

enum { OUTAGE_MS = 1000, STATUS_GAP_MS = 3000, MIB = 1024 * 1024 };

static int64_t client_ns(const struct result *result, const struct event *event)
{
    return record_time(result->analysis->record, event).value;
}

static int64_t now_ns(const struct result *result)
{
    return result->start_ns.value + result->duration_ns;
}

/* --- series ----------------------------------------------------------------------------------- */

/* A figure holds for the time since the event before. */
struct stretch {
    struct time_grid *grid;
    int64_t from_ns, to_ns;
};

static void fill(struct stretch stretch, const char *name, const char *node, const char *unit,
                 double value)
{
    struct time_series *series = stretch.grid->first;
    size_t last = time_grid_index(stretch.grid, stretch.to_ns - 1);

    while (series != NULL &&
           (strcmp(series->name, name) != 0 || (node != NULL && strcmp(series->node, node) != 0)))
        series = series->next;
    if (series == NULL)
        series = time_grid_append(stretch.grid, name, node, unit);
    for (size_t i = time_grid_index(stretch.grid, stretch.from_ns);
         i <= last && i < stretch.grid->count; i++) {
        series->values[i] = value;
        if (stretch.grid->step_ns > NS_PER_SECOND)
            time_series_widen(series, i, value);
    }
}

static void chart_status(struct stretch stretch, const struct event_load_status *before,
                         const struct event_load_status *status)
{
    fill(stretch, "commits", NULL, "1/s", status->rate);
    fill(stretch, "failed_attempts", NULL, "1/s",
         (double) (status->errors - before->errors) * NS_PER_SECOND /
             (double) (stretch.to_ns - stretch.from_ns));
    if (status->p50_us.known && status->p99_us.known) {
        fill(stretch, "latency_p50", NULL, "ms", (double) status->p50_us.value / 1000);
        fill(stretch, "latency_p99", NULL, "ms", (double) status->p99_us.value / 1000);
    }
    EACH (standby, status->standbys)
        if (standby->gap_bytes.known)
            fill(stretch, "replication_lag", standby->node, "MiB",
                 (double) standby->gap_bytes.value / MIB);
}

static void chart(struct result *result)
{
    const struct record *record = result->analysis->record;
    const struct event_load_status *before = NULL;

    if (RECORD_FIRST(record, load_status) == NULL)
        return;
    result->series =
        time_grid_over(result->arena, client_ns(result, record->first[EVENT_load_status]),
                       client_ns(result, record->last[EVENT_load_status]));
    RECORD_EACH (record, load_status, status) {
        struct stretch stretch = {&result->series,
                                  before == NULL ? 0 : client_ns(result, &before->head),
                                  client_ns(result, &status->head)};

        if (before != NULL && stretch.to_ns > stretch.from_ns &&
            stretch.to_ns - stretch.from_ns < STATUS_GAP_MS * NS_PER_MS)
            chart_status(stretch, before, status);
        before = status;
    }
}

/* --- outages ---------------------------------------------------------------------------------- */

/* The event is also written when writes return, so the end of an outage is late by 250 ms at most.
 */
static void find_outages(struct result *result)
{
    struct availability *writes = &result->figures.availability;
    ROOM_LIST(struct outage_span) spans = {0};
    bool open = false;

    RECORD_EACH (result->analysis->record, load_status, status) {
        int64_t at_ns = client_ns(result, &status->head);
        int64_t last_ack_ns = at_ns - status->silent_ms * NS_PER_MS;
        bool silent = status->silent_ms >= OUTAGE_MS;
        struct outage_span span = {.begin_ns =
                                       open ? spans.items[--spans.count].begin_ns : last_ack_ns,
                                   .end_ns = silent ? at_ns : last_ack_ns,
                                   .open = silent};

        if (open || silent)
            ROOM_APPEND(spans, result->arena, span);
        open = silent;
    }
    writes->outages.count = spans.count;
    writes->outages.items = spans.items;
    if (open && RECORD_LAST(result->analysis->record, load_end) == NULL)
        result->live.outage_ns =
            (struct opt_int){now_ns(result) - spans.items[spans.count - 1].begin_ns, true};
}

/* --- primaries -------------------------------------------------------------------------------- */

/* The next event that says something else about the same node. */
static const struct event_member *next_change(const struct event_member *member)
{
    const struct event_member *later = member;

    while ((later = EVENT_AS(later->head.next_of_kind, member)) != NULL)
        if (strcmp(later->node, member->node) == 0 &&
            (later->role != member->role || later->timeline != member->timeline))
            break;
    return later;
}

static void find_primaries(struct result *result)
{
    ROOM_LIST(struct primary_term) terms = {0};

    RECORD_EACH (result->analysis->record, member, member) {
        bool known = member->role != MEMBER_PRIMARY;
        struct primary_term term = {member->node, (uint32_t) member->timeline,
                                    client_ns(result, &member->head), now_ns(result)};

        EACH (other, terms)
            known = known || (strcmp(other->node, term.node) == 0 && other->to_ns > term.from_ns);
        if (known)
            continue;
        const struct event_member *change = next_change(member);
        if (change != NULL)
            term.to_ns = client_ns(result, &change->head);
        ROOM_APPEND(terms, result->arena, term);
    }
    result->primaries = (struct primary_terms){terms.count, terms.items};
}

/* --- what is going on ------------------------------------------------------------------------- */

static void list_members(struct result *result)
{
    EACH (node, result->run->topology.nodes) {
        const struct event_member *last = NULL;

        RECORD_EACH (result->analysis->record, member, member)
            last = strcmp(member->node, node->name) == 0 ? member : last;
        if (last != NULL)
            LIST_ADD(result->arena, result->live.members, .node = node->name, .role = last->role,
                     .state = last->role == MEMBER_UNKNOWN
                                  ? "does not answer"
                                  : result_member_text(result->arena, last),
                     .healthy = last->symptom == NULL &&
                                (last->role == MEMBER_PRIMARY || last->streaming));
    }
}

/* A fault that is held counts from its injection. */
static const char *time_text(const struct result *result, const struct event_step_start *start)
{
    const struct run_step *step = step_named(result->analysis->record, start->step);
    const struct end_condition *end = end_condition_of(step);
    int64_t from_ns = client_ns(result, &start->head);

    if (step == NULL || !(step->for_ms.known || step->pause.known))
        return "under way";
    EACH (fault, result->faults)
        if (strcmp(fault->step, start->step) == 0 && fault->placed && !end->repeats)
            from_ns = fault->f1_ns;
    int64_t ms = (step->for_ms.known ? step->for_ms : step->pause).value -
                 (now_ns(result) - from_ns) / NS_PER_MS;
    long long seconds = (MAX(ms, 0) + 999) / 1000;
    return arena_printf(result->arena, "%s%lld:%02lld left", end->is_open_ended ? "at most " : "",
                        seconds / 60, seconds % 60);
}

static void list_steps(struct result *result)
{
    const struct record *record = result->analysis->record;
    const struct event_phase *phase = RECORD_LAST(record, phase);

    RECORD_EACH (record, step_start, start) {
        const char *action = start->fault;
        bool ended = phase == NULL || phase->phase != PHASE_METHOD;

        RECORD_EACH (record, step_end, end)
            ended |= strcmp(end->step, start->step) == 0;
        EACH (node, start->targets)
            action = arena_printf(result->arena, "%s%s%s", action,
                                  node == start->targets.items ? " on " : ", ", *node);
        if (!ended)
            LIST_ADD(result->arena, result->live.steps, start->step, action,
                     time_text(result, start));
    }
}

static const char *method_text(const struct result *result)
{
    const char *text = NULL;

    EACH (fault, result->faults)
        if (fault->holds && fault->undo == NULL)
            text = arena_printf(result->arena, "%s%s on %s", text == NULL ? "Active: " : text,
                                text == NULL ? fault->fault
                                             : arena_printf(result->arena, ", %s", fault->fault),
                                fault->node);
    return text != NULL ? text : "No fault is being held";
}

static const char *activity_text(const struct result *result)
{
    static const char *const phases[] = {[PHASE_PREFLIGHT] = "Checking the cluster",
                                         [PHASE_PREPARE] = "Starting the workload",
                                         [PHASE_BASELINE] = "Measuring the baseline",
                                         [PHASE_RECOVERY] = "Recovering the cluster",
                                         [PHASE_CHECKS] = "Collecting the evidence"};
    const struct record *record = result->analysis->record;
    const struct event_phase *phase = RECORD_LAST(record, phase);
    const struct event_operator_prompt *prompt = RECORD_LAST(record, operator_prompt);
    const struct event *decision = record->last[EVENT_operator_decision];

    if (record->complete)
        return "Taking closing notes";
    if (phase == NULL)
        return phases[PHASE_PREFLIGHT];
    if (prompt != NULL && prompt->head.seq > phase->head.seq &&
        (decision == NULL || prompt->head.seq > decision->seq))
        return arena_printf(result->arena, "Waiting for the operator. Next is step %s: %s",
                            prompt->step, prompt->text);
    return phase->phase == PHASE_METHOD ? method_text(result) : phases[phase->phase];
}

void result_fill_so_far(struct result *result)
{
    result->running = result->live.provisional = true;
    result->reason = activity_text(result);
    list_members(result);
    if (!result->start_ns.known)
        return;
    list_steps(result);
    chart(result);
    find_outages(result);
    find_primaries(result);
    if (result->live.outage_ns.known)
        result->reason = arena_printf(result->arena, "Writes are unavailable, for %.0f s now. %s",
                                      in_seconds(result->live.outage_ns.value), result->reason);
}

void result_take_final(struct result *result, const struct result *final)
{
    result->live.provisional = result->live.outage_ns.known = false;
    result->reason = activity_text(result);
    result->figures.availability = final->figures.availability;
    result->figures.commits = final->figures.commits;
    result->gameday = final->gameday;
    result->alerts = final->alerts;
    result->primaries = final->primaries;
    result->series = final->series;
}
