/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/stalls.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/standby_return.h"

enum {
    GRACE_MS = 100,
    NOTICE_MS = 2500 /* a standby that is back shows within two samples of PostgreSQL */
};

struct finder {
    struct analysis *analysis;
    const struct record *record;
    struct arena *arena;
    int64_t recovery_ns;
    size_t count;
    const struct injected **group; /* the faults of one period */
};

/* --- the periods ------------------------------------------------------------------------------ */

/* INT64_MAX when it did not begin. */
static int64_t recovery_begin_ns(const struct record *record)
{
    RECORD_EACH (record, phase, event) {
        struct opt_int at = record_time(record, &event->head);
        if (event->phase == PHASE_RECOVERY && at.known)
            return at.value;
    }
    return INT64_MAX;
}

/*
 * One-shot faults last until one of their nodes is back. If none is ever seen back, they last until
 * the recovery begins.
 */
static void end_one_shots(const struct finder *finder, struct stall *stall)
{
    const struct injected **shots =
        arena_array(finder->arena, finder->count, sizeof(const struct injected *));
    size_t count = 0;

    for (size_t i = 0; i < finder->count; i++)
        if (finder->group[i]->placed && finder->group[i]->held_ns == 0)
            shots[count++] = finder->group[i];
    if (count == 0)
        return;
    struct standby_return seen = standby_return_find(finder->analysis, shots, count);
    bool back = seen.back_ns != INT64_MAX;
    stall->damage = seen.damage;
    stall->until_ns = back ? seen.back_ns : finder->recovery_ns;
    stall->certain_ns = back || seen.absent_ns > stall->until_ns ? seen.absent_ns : stall->until_ns;
}

/* From when the last fault of the group is active until the first one ends. */
static struct stall required_stall(const struct finder *finder)
{
    struct stall stall = {
        .required = true, .effective = true, .certain_ns = INT64_MAX, .until_ns = INT64_MAX};

    end_one_shots(finder, &stall);
    for (size_t i = 0; i < finder->count; i++) {
        const struct injected *fault = finder->group[i];
        stall.effective = stall.effective && fault->effective;
        if (!fault->placed)
            continue;
        if (fault->f1_ns + fault->error_ns > stall.from_ns)
            stall.from_ns = fault->f1_ns + fault->error_ns;
        if (fault->held_ns != 0 && fault->held_ns < stall.until_ns)
            stall.until_ns = fault->held_ns;
        if (fault->held_ns != 0 && fault->held_ns < stall.certain_ns)
            stall.certain_ns = fault->held_ns;
    }
    return stall;
}

/* Faults of one step share a period, and so do those that begin while it lasts. */
static void find_required(struct finder *finder, const struct injections *faults,
                          struct stalls *stalls)
{
    struct stall *stall = NULL;

    for (size_t i = 0; i < faults->count; i++) {
        const struct injected *fault = &faults->items[i];
        if (step_expects(finder->record, fault->step).writes != WRITES_STALL)
            continue;
        if (stall == NULL || (fault->placed && fault->f0_ns > stall->until_ns &&
                              strcmp(fault->step, finder->group[finder->count - 1]->step) != 0)) {
            stall = &stalls->items[stalls->count++];
            finder->count = 0;
        }
        finder->group[finder->count++] = fault;
        *stall = required_stall(finder);
    }
}

/* Writes that had to wait for a node while it was off may also wait for its boot. */
static bool allows_stall(const struct record *record, const struct injected *fault)
{
    if (step_expects(record, fault->step).writes == WRITES_STALL)
        return fault->powers_off && fault->undone_ns != 0;
    return step_expects(record, fault->step).writes == WRITES_MAY_STALL;
}

/* Each fault allows a stall of its own, from its start until it has been undone. */
static void find_allowed(struct finder *finder, const struct injections *faults,
                         struct stalls *stalls)
{
    for (size_t i = 0; i < faults->count; i++) {
        const struct injected *fault = &faults->items[i];
        if (!fault->placed || !allows_stall(finder->record, fault))
            continue;
        struct stall *stall = &stalls->items[stalls->count++];
        *stall = (struct stall){.from_ns = injected_since_ns(fault), .until_ns = fault->undone_ns};
        finder->group[0] = fault;
        finder->count = 1;
        end_one_shots(finder, stall);
    }
}

struct stalls stalls_find(struct analysis *analysis)
{
    const struct injections *faults = &analysis->faults;
    struct arena *arena = analysis->arena;
    struct stalls stalls = {.items =
                                arena_array(arena, 2 * faults->count + 1, sizeof *stalls.items)};
    struct finder finder = {
        .analysis = analysis,
        .record = analysis->record,
        .arena = arena,
        .recovery_ns = recovery_begin_ns(analysis->record),
        .group = arena_array(arena, faults->count + 1, sizeof(const struct injected *))};

    find_required(&finder, faults, &stalls);
    find_allowed(&finder, faults, &stalls);
    return stalls;
}

/* --- gaps ------------------------------------------------------------------------------------- */

static bool overlaps(const struct stall *stall, int64_t from_ns, int64_t until_ns)
{
    return stall->from_ns != 0 && stall->until_ns != INT64_MAX && from_ns < stall->until_ns &&
           until_ns > stall->from_ns;
}

/* Of those that overlap an interval, the one that begins first; NULL: none. */
static const struct stall *first_within(const struct stalls *stalls, int64_t from_ns,
                                        int64_t until_ns)
{
    const struct stall *first = NULL;

    for (size_t i = 0; i < stalls->count; i++)
        if (overlaps(&stalls->items[i], from_ns, until_ns) &&
            (first == NULL || stalls->items[i].from_ns < first->from_ns))
            first = &stalls->items[i];
    return first;
}

bool stalls_touch(const struct stalls *stalls, const struct gap *gap)
{
    return first_within(stalls, gap->begin_ns, gap->end_ns) != NULL;
}

static struct period longer(struct period one, struct period other)
{
    return other.until_ns - other.from_ns > one.until_ns - one.from_ns ? other : one;
}

struct period stalls_outside(const struct stalls *stalls, struct period whole)
{
    struct period before = {0};
    int64_t at_ns = whole.from_ns;

    for (const struct stall *stall;
         (stall = first_within(stalls, at_ns, whole.until_ns)) != NULL;) {
        before = longer(before, (struct period){at_ns, stall->from_ns});
        at_ns = stall->until_ns;
    }
    return longer(before, (struct period){at_ns, whole.until_ns});
}

/* --- judging ---------------------------------------------------------------------------------- */

static uint64_t acknowledged_until(const struct stall *stall, const struct outage *outage,
                                   int64_t until_ns)
{
    int64_t from_ns = stall->from_ns + GRACE_MS * NS_PER_MS;
    size_t end = outage_ack_index(outage, until_ns);
    uint64_t count = 0;

    for (size_t i = outage_ack_index(outage, from_ns); i < end; i++)
        count += outage->acks[i].sent_ns > from_ns;
    return count;
}

void stall_judge(const struct stall *stall, const struct outage *outage, struct reasons *wrong,
                 struct reasons *doubtful, struct reasons *unproven)
{
    if (stall->from_ns == 0 || stall->until_ns == INT64_MAX) {
        reasons_add(doubtful, "the period in which writes must stall was not recorded");
        return;
    }
    uint64_t acknowledged = acknowledged_until(stall, outage, stall->certain_ns);
    uint64_t early = acknowledged_until(stall, outage, stall->until_ns - NOTICE_MS * NS_PER_MS);
    /* The load may end between the return of a standby and the event that records it. */
    int64_t ended_ns = stall->certain_ns > stall->from_ns + GRACE_MS * NS_PER_MS
                           ? stall->certain_ns
                           : stall->from_ns + GRACE_MS * NS_PER_MS;
    bool back = outage->count > 0 && outage->acks[outage->count - 1].done_ns > ended_ns;

    if (acknowledged > 0)
        reasons_add(stall->effective ? wrong : unproven,
                    "writes should stall, but %" PRIu64 " were acknowledged%s", acknowledged,
                    stall->effective ? "" : " (the fault was not seen to take effect)");
    else if (early > 0)
        reasons_add(doubtful,
                    "writes should stall; %" PRIu64 " were acknowledged while no "
                    "sample or event shows whether a standby had returned",
                    early);
    if (stall->until_ns - stall->from_ns < 3 * GRACE_MS * NS_PER_MS)
        reasons_add(doubtful, "the fault was active for only %.0f ms, too short to observe a stall",
                    in_ms(stall->until_ns - stall->from_ns));
    else if (stall->until_ns - stall->from_ns -
                 periods_within_ns(&outage->stalls, stall->from_ns, stall->until_ns) <
             3 * GRACE_MS * NS_PER_MS)
        reasons_add(doubtful,
                    "the client host was busy, and the load hardly ran while writes should stall");
    if (!back) /* too late is what the bound says */
        reasons_add(doubtful, "writes did not resume after the stall");
}
