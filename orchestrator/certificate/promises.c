/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/promises.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "orchestrator/base/words.h"
#include "orchestrator/certificate/figure_text.h"

const char *const promise_names[PROMISE_KINDS] = {"durability", "failover",     "service",
                                                  "logins",     "recovery",     "archive-outage",
                                                  "slots",      "stream-delay", "staleness"};

static const char *const testers[PROMISE_KINDS] = {
    [PROMISED_DURABILITY] = "primary-kill",
    [PROMISED_FAILOVER] = "primary-kill",
    [PROMISED_SERVICE] = "primary-kill",
    [PROMISED_LOGINS] = "connect-storm-fixed-rate",
    [PROMISED_RECOVERY] = "primary-kill",
    [PROMISED_SLOTS] = "the profile `consumers`",
    [PROMISED_STREAM_DELAY] = "the profile `consumers`",
    [PROMISED_STALENESS] = "the profile `consumers`"};

/* ---- limits ---- */

static const char *duration_text(struct arena *arena, struct opt_int ms)
{
    if (!ms.known || ms.value <= 0)
        return NULL;
    if (ms.value % 3600000 == 0)
        return arena_printf(arena, "%" PRId64 " h", ms.value / 3600000);
    return ms.value >= 120000 && ms.value % 60000 == 0
               ? arena_printf(arena, "%" PRId64 " min", ms.value / 60000)
               : arena_printf(arena, "%g s", (double) ms.value / 1000);
}

static const char *service_text(struct arena *arena, const struct run_service_promise *service)
{
    if (service == NULL)
        return NULL;
    return arena_printf(arena, "%g%% rate%s in %g s", service->rate_percent,
                        service->p99_ms.known
                            ? arena_printf(arena, ", p99 %" PRId64 " ms", service->p99_ms.value)
                            : "",
                        (double) service->within_ms / 1000);
}

/* NULL if the topology does not state it. */
static const char *limit_text(struct arena *arena, const struct run_promise *promise,
                              enum promise_kind kind)
{
    switch (kind) {
    case PROMISED_DURABILITY:
        return arena_printf(arena, "no lost commit (%s)", promise_words[promise->durability]);
    case PROMISED_FAILOVER:
        return duration_text(arena, (struct opt_int){promise->failover_ms, true});
    case PROMISED_SERVICE:
        return service_text(arena, promise->service);
    case PROMISED_LOGINS:
        return promise->logins_per_second.known
                   ? arena_printf(arena, "at least %g/s", promise->logins_per_second.value)
                   : NULL;
    case PROMISED_RECOVERY:
        return duration_text(arena, promise->recovery_ms);
    case PROMISED_ARCHIVE_OUTAGE:
        return promise->archive_outage_ms.value > 0
                   ? arena_printf(arena, "at least %s",
                                  duration_text(arena, promise->archive_outage_ms))
                   : NULL;
    case PROMISED_SLOTS:
        return promise->slots == NULL || strcmp(promise->slots, "none") == 0
                   ? NULL
                   : arena_printf(arena, "%s, %s", promise->slots,
                                  promise->allow_phantoms ? "phantoms allowed" : "no phantoms");
    case PROMISED_STREAM_DELAY:
        return duration_text(arena, promise->stream_delay_ms);
    default:
        return duration_text(arena, promise->staleness_ms);
    }
}

/* ---- measurements ---- */

static const char *value_text(struct arena *arena, enum promise_kind kind,
                              const struct promise_figure *figure)
{
    if (!figure->value.known)
        return figure->outcome == OUTCOME_BROKEN ? "missed" : "met";
    if (figure->until_undo)
        return arena_printf(arena, "%s,", words_until_undo(arena, figure->value.value));
    if (kind == PROMISED_DURABILITY)
        return arena_printf(arena, "%.0f commits lost", figure->value.value);
    return kind == PROMISED_LOGINS ? arena_printf(arena, "%.0f/s", figure->value.value)
                                   : seconds_text(arena, figure->value.value, figure->resolution);
}

/* A promise that was missed by an unknown amount is the worst. */
static double badness(enum promise_kind kind, const struct promise_figure *figure)
{
    if (!figure->value.known)
        return figure->outcome == OUTCOME_BROKEN ? (double) INFINITY : (double) -INFINITY;
    return kind == PROMISED_LOGINS ? -figure->value.value : figure->value.value;
}

/* Among the runs with one of these outcomes, as bits; NULL if there is none. */
static const struct entry *worst_of(const struct entries *entries, enum promise_kind kind,
                                    unsigned outcomes)
{
    const struct entry *worst = NULL;

    EACH (entry, *entries)
        if ((outcomes & 1U << entry->promises[kind].outcome) != 0 &&
            (entry->promises[kind].outcome != OUTCOME_NONE || entry->promises[kind].value.known) &&
            (worst == NULL ||
             badness(kind, &entry->promises[kind]) > badness(kind, &worst->promises[kind])))
            worst = entry;
    return worst;
}

static void take_worst(struct arena *arena, const struct entries *entries, enum promise_kind kind,
                       const struct entry *worst, struct certified_promise *row)
{
    const struct entry *excused = worst_of(entries, kind, 1 << OUTCOME_DOUBTFUL);

    row->worst = worst->promises[kind].value;
    row->scenario = worst->name;
    row->text = arena_printf(arena, "%s in %s", value_text(arena, kind, &worst->promises[kind]),
                             worst->name);
    if (kind == PROMISED_LOGINS && row->verdict == PROMISE_KEPT &&
        row->worst.value < entries->promise->logins_per_second.value - 0.5)
        row->text = arena_printf(arena, "%s, within 10%%", row->text);
    if (kind == PROMISED_DURABILITY && row->verdict == PROMISE_KEPT) {
        row->scenario = NULL;
        row->text = "0 commits lost";
    }
    if (row->verdict == PROMISE_KEPT && excused != NULL && excused->state == ENTRY_PASSED)
        row->text = arena_printf(arena, "%s; %s in %s, which allows that", row->text,
                                 value_text(arena, kind, &excused->promises[kind]), excused->name);
}

static void explain_gap(struct arena *arena, const struct entries *entries, enum promise_kind kind,
                        struct certified_promise *row)
{
    row->cause = GAP_OUTSIDE;
    row->text = arena_printf(arena, "outside this profile; %s would test it", testers[kind]);
    EACH (entry, *entries)
        if ((entry->promise_aims & 1U << kind) != 0 && row->cause == GAP_OUTSIDE) {
            row->cause = GAP_MISSING;
            row->text = arena_printf(arena, "%s would test it (%s)", entry->name,
                                     entry->state == ENTRY_PASSED    ? "it passed without doing so"
                                     : entry->state == ENTRY_NOT_RUN ? "it was not run"
                                     : entry->state == ENTRY_FAILED ? "it failed for another reason"
                                                                    : entry->reason);
        }
}

/* The outage of a switchover or of a stress is no figure for a failover, but it is not hidden. */
static void take_kept(struct arena *arena, const struct entries *entries, enum promise_kind kind,
                      struct certified_promise *row)
{
    const struct entry *any = worst_of(entries, kind, 1 << OUTCOME_KEPT | 1 << OUTCOME_NONE);
    const struct entry *worst =
        kind == PROMISED_FAILOVER ? worst_of(entries, kind, 1 << OUTCOME_KEPT) : any;

    take_worst(arena, entries, kind, worst, row);
    if (any != worst)
        row->text = arena_printf(
            arena, "%s; %s in %s%s", row->text, value_text(arena, kind, &any->promises[kind]),
            any->name, any->state == ENTRY_PASSED ? ", where the primary did not fail" : "");
}

static void judge_runs(struct arena *arena, const struct entries *entries, enum promise_kind kind,
                       struct certified_promise *row)
{
    const struct entry *broken = worst_of(entries, kind, 1 << OUTCOME_BROKEN);

    if (broken != NULL) {
        row->verdict = PROMISE_BROKEN;
        take_worst(arena, entries, kind, broken, row);
    } else if (kind == PROMISED_DURABILITY && entries->asynchronous != NULL) {
        row->verdict = PROMISE_BROKEN;
        row->text = "replication is asynchronous";
    } else if (worst_of(entries, kind, 1 << OUTCOME_KEPT) != NULL) {
        row->verdict = PROMISE_KEPT;
        take_kept(arena, entries, kind, row);
    } else {
        explain_gap(arena, entries, kind, row);
    }
}

/* The time is calculated. A rate that happened to be measured can break the promise, but not keep
 * it. */
static void judge_archive_outage(struct arena *arena, const struct entries *entries,
                                 struct certified_promise *row)
{
    const struct wal_time *full =
        entries->wal_times != NULL ? entries->wal_times->volume_full : NULL;

    if (full != NULL && full->seconds.known &&
        (entries->wal_shortfall != NULL || entries->wal_rate_is_stated)) {
        row->verdict = entries->wal_shortfall != NULL ? PROMISE_BROKEN : PROMISE_KEPT;
        row->worst = (struct opt_real){full->seconds.value * 1000, true};
        row->text = arena_printf(arena, "calculated: %s", full->text);
        return;
    }
    row->cause = GAP_MISSING;
    row->text = full == NULL && entries->wal_rate_is_stated
                    ? "no member archives its WAL"
                    : "load.wal-rate in the topology would test it";
}

const char *promises_broken_by(struct arena *arena, const struct run_promise *promise,
                               const struct entry *entry)
{
    for (enum promise_kind kind = 0; kind < PROMISE_KINDS; kind++)
        if (entry->promises[kind].outcome == OUTCOME_BROKEN &&
            limit_text(arena, promise, kind) != NULL)
            return promise_names[kind];
    return NULL;
}

struct promise_rows promise_rows(struct arena *arena, const struct entries *entries)
{
    struct promise_rows rows = {0};

    for (enum promise_kind kind = 0; entries->promise != NULL && kind < PROMISE_KINDS; kind++) {
        struct certified_promise row = {.name = promise_names[kind],
                                        .verdict = PROMISE_NOT_TESTED,
                                        .limit = limit_text(arena, entries->promise, kind)};

        if (row.limit == NULL)
            continue;
        if (kind == PROMISED_ARCHIVE_OUTAGE)
            judge_archive_outage(arena, entries, &row);
        else
            judge_runs(arena, entries, kind, &row);
        if (row.cause == GAP_MISSING && waiver_named(&entries->waivers, row.name) != NULL)
            row.cause = GAP_WAIVED;
        *LIST_ADD(arena, rows) = row;
    }
    return rows;
}
