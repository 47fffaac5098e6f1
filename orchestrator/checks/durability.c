/* SPDX-License-Identifier: MIT */
/*
 * Every acknowledged commit is there, and nothing is there that was not committed.
 *
 * The ledgers say what each client meant and was told; the present sets say what each node holds
 * after the run.
 *
 * A transaction with wrong rows does not also count as lost. A read counts only if it came before
 * any newer timeline was promoted or acknowledged a write. Under `local`, losing a commit made with
 * synchronous_commit = off fails. `promote: allow-loss` is named as a cause, but still breaks the
 * promise. If the warning of a weak commit would have been hidden, the check is inconclusive. The
 * ledger of a worker that is reported dead may be cut off; the transactions that it had reserved
 * are then in doubt.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/causes.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/analysis/ledger/exposure.h"
#include "orchestrator/analysis/ledger/loss.h"
#include "orchestrator/analysis/ledger/present_sets.h"
#include "orchestrator/analysis/ledger/token_counts.h"
#include "orchestrator/analysis/ledger/unreplicated.h"
#include "orchestrator/checks/check.h"

struct durability {
    const struct record *record;
    struct arena *arena;
    struct check_result *result;
    enum promise promise;
    int64_t minimum_exposure;
    int64_t rpo_ns; /* that much of the tail may be missing */
    struct tokens *tokens;
    struct history history;
    struct injections faults;
    struct exposure exposure;
    struct loss loss;
    struct token_counts counts;
    uint64_t unreplicated; /* acknowledged without the quorum that was promised */
    bool holes;            /* a ledger may hide something */
    bool verified;         /* the final primary's present set was compared */
    const struct record_present *primary;
    struct reasons wrong;    /* found defects */
    size_t of_missing;       /* of those: differences on members that have not recovered */
    struct reasons doubtful; /* evidence that is missing or contradicts itself */
};

static const char *transactions(const struct durability *d, uint64_t count)
{
    return count_text(d->arena, count, "transaction");
}

/* --- the final primary ------------------------------------------------------------------------ */

/* Is a token absent that was acknowledged or read? */
static bool any_to_examine(const uint64_t *histogram)
{
    for (unsigned state = 0; state < TOKEN_STATES; state++) {
        bool absent = (state & (TOKEN_PRESENT | TOKEN_ODD)) == 0;
        bool acked = (state & TOKEN_CLASS_MASK) == TOKEN_ACKED;
        if (histogram[state] > 0 && absent && (acked || (state & TOKEN_READ) != 0))
            return true;
    }
    return false;
}

static void count_all(struct durability *d)
{
    uint64_t *histogram = arena_array(d->arena, TOKEN_STATES, sizeof *histogram);

    tokens_count(d->tokens, histogram);
    if (d->verified && any_to_examine(histogram)) {
        loss_examine(d->tokens, &d->history, &d->loss);
        tokens_count(d->tokens, histogram);
    }
    if (d->verified && d->history.logical_switch && d->loss.misplaced == 0 &&
        any_to_examine(histogram)) {
        reasons_add(&d->doubtful,
                    "the switch to %s was by logical replication, which did not carry Ordeal's "
                    "tables, so the commits cannot be verified",
                    history_server(d->record, d->history.timeline));
        d->verified = false;
        d->loss = (struct loss){0};
    }
    token_counts_add(&d->counts, histogram, d->verified);
}

/* Then it may have committed more after the ledgers, or one of the members, had been read. */
static bool load_may_run(const struct durability *d)
{
    const struct event_load_end *end = RECORD_LAST(d->record, load_end);

    return end != NULL && end->workers < 0;
}

static void count_strangers(struct durability *d, const struct token_strangers *strangers)
{
    bool incomplete = d->holes || load_may_run(d);

    if (!incomplete)
        d->counts.garbage += strangers->garbage;
    d->counts.in_doubt += strangers->reserved;
    d->counts.in_doubt_present += strangers->reserved;
    if (strangers->garbage > 0 && incomplete)
        reasons_add(&d->doubtful, "the primary has %s that the incomplete ledgers do not list",
                    transactions(d, strangers->garbage));
}

/* Its present set; NULL when that is not usable. */
static const struct record_present *find_primary(struct durability *d)
{
    const struct record_present *primary = present_of(d->record, NULL);

    if (!d->history.known)
        reasons_add(&d->doubtful,
                    d->history.by_server
                        ? "no primary answered at the end, so the commits were not verified"
                        : "the final primary's timeline was not recorded");
    else if (primary == NULL)
        reasons_add(&d->doubtful, "the transactions on the final primary were not read");
    else if (primary->problem != NULL)
        reasons_add(&d->doubtful, "%s", primary->problem);
    else if (strcmp(primary->set.node, d->history.node) != 0 ||
             (!d->history.by_server && primary->set.timeline != d->history.timeline))
        reasons_add(&d->doubtful,
                    "the transactions were read on %s, timeline %u, but the final primary is %s, "
                    "timeline %u",
                    primary->set.node, primary->set.timeline, d->history.node, d->history.timeline);
    else
        return primary;
    return NULL;
}

static void compare_primary(struct durability *d)
{
    struct token_strangers strangers = {0};

    d->primary = find_primary(d);
    d->verified = d->primary != NULL;
    if (d->primary != NULL) {
        strangers = tokens_mark(d->tokens, &d->primary->set);
        token_counts_add_odd(&d->counts, &d->primary->set);
    }
    count_all(d);
    count_strangers(d, &strangers);
}

/* --- standbys --------------------------------------------------------------------------------- */

static void compare_standby(struct durability *d, const char *node, const struct present *present)
{
    const struct present *primary = &d->primary->set;
    struct present_difference difference = present_compare(d->tokens, primary, present);
    bool far_enough = present->lsn >= primary->lsn;

    if (strcmp(present->system_identifier, primary->system_identifier) != 0)
        reasons_add(&d->wrong, "%s has a different system identifier than %s", node, primary->node);
    if (difference.extra + difference.missing > 0 && difference.odd == 0 && load_may_run(d)) {
        reasons_add(&d->doubtful,
                    "%s differs from the primary, but the workload may not have ended", node);
        return;
    }
    /* A commit that still waits for a standby is not yet visible on the primary. */
    if (difference.extra_in_doubt > 0)
        reasons_add(&d->doubtful, "%s has %s in doubt that the primary does not show", node,
                    transactions(d, difference.extra_in_doubt));
    if (difference.missing_in_doubt > 0 && far_enough)
        reasons_add(&d->doubtful, "%s lacks %s in doubt that the primary has", node,
                    transactions(d, difference.missing_in_doubt));
    difference.extra -= difference.extra_in_doubt;
    difference.missing -= far_enough ? difference.missing_in_doubt : 0;
    if (difference.extra > 0 || difference.odd > 0)
        reasons_add(&d->wrong, "%s has %s that the primary does not have", node,
                    transactions(d, difference.extra + difference.odd));
    d->counts.standby_differences += difference.extra + difference.odd;
    if (difference.missing == 0)
        return;
    if (!far_enough) {
        reasons_add(&d->doubtful, "%s was read before it had caught up (%s missing)", node,
                    transactions(d, difference.missing));
        return;
    }
    d->counts.standby_differences += difference.missing;
    reasons_add(&d->wrong, "%s lacks %s of the primary (%" PRIu64 " acknowledged)", node,
                transactions(d, difference.missing), difference.missing_acked);
}

static void check_scans(struct durability *d, const struct event_present *event)
{
    if (!event->agree)
        reasons_add(&d->wrong, "sequential and index scans of ordeal.journal differ on %s",
                    event->node);
}

static bool is_delayed(const struct record *record, const char *node)
{
    RECORD_EACH (record, replication, event)
        EACH (standby, event->standbys)
            if (standby->delayed && strcmp(standby->node, node) == 0)
                return true;
    return false;
}

static void check_standby(struct durability *d, const char *node)
{
    const struct record_present *present = present_of(d->record, node);

    if (present == NULL && is_delayed(d->record, node)) {
        check_unjudged(d->result, "%s: it is a delayed standby", node);
    } else if (present == NULL) {
        reasons_add(&d->doubtful, "the transactions on %s were not read", node);
        check_unjudged(d->result, "%s: its transactions were not read", node);
    } else if (present->problem != NULL) {
        reasons_add(&d->doubtful, "%s", present->problem);
        check_unjudged(d->result, "%s: %s", node, present->problem);
    } else {
        check_scans(d, present->event);
        size_t before = d->wrong.count;
        compare_standby(d, node, &present->set);
        d->of_missing += cause_is_missing(d->record, node) ? d->wrong.count - before : 0;
    }
}

static void check_nodes(struct durability *d)
{
    const char *const *nodes = database_nodes(d->record, d->arena);

    if (d->primary == NULL) {
        EACH (other, d->record->present_sets)
            if (other->problem == NULL)
                check_scans(d, other->event);
        return;
    }
    check_scans(d, d->primary->event);
    if (d->history.by_server)
        check_unjudged(d->result, "the standbys: only the primary was read");
    if (nodes[0] == NULL)
        reasons_add(&d->doubtful, "the recorded topology has no database nodes");
    for (size_t i = 0; nodes[i] != NULL; i++)
        if (strcmp(nodes[i], d->primary->set.node) != 0)
            check_standby(d, nodes[i]);
}

/* --- the sentence ----------------------------------------------------------------------------- */

static int64_t lost_ns(const struct durability *d)
{
    return loss_rpo_ns(&d->loss, d->tokens, &d->faults);
}

static struct interval lost_interval(const struct durability *d)
{
    return loss_rpo_interval(&d->loss, d->tokens, &d->faults);
}

static enum limit_outcome against_rpo(const struct durability *d)
{
    return d->rpo_ns == 0 ? LIMIT_MET : interval_at_most(lost_interval(d), (double) d->rpo_ns);
}

static bool exceeds_rpo(const struct durability *d)
{
    return against_rpo(d) == LIMIT_EXCEEDED;
}

/* A cluster that came back from its archive lacks what that did not have yet, and nothing else. */
static bool is_within_rpo(const struct durability *d)
{
    const struct loss *loss = &d->loss;

    return d->rpo_ns > 0 && !exceeds_rpo(d) &&
           loss->misplaced + loss->restarted + loss->branch + loss->unplaced +
                   loss->present_after ==
               0;
}

/* Acknowledged commits whose loss the promise rules out. */
static uint64_t forbidden_losses(const struct durability *d)
{
    const struct loss *loss = &d->loss;

    if (is_within_rpo(d))
        return 0;
    if (tokens_promises_standby(d->promise) || d->record->start->certifying || exceeds_rpo(d) ||
        loss->present_after > 0) /* not the tail alone */
        return d->counts.lost;
    if (d->promise == PROMISE_NONE)
        return loss->misplaced;
    /* "local" survives a crash of the node, and not a failover away from it */
    return loss->misplaced + loss->unplaced + d->counts.below_promise_lost;
}

static bool promoted_with_loss(const struct record *record)
{
    RECORD_EACH (record, ha_promote, promotion)
        if (promotion->allow_loss.value)
            return true;
    return false;
}

static const char *weakest_level(const struct loss *loss)
{
    for (int level = LEDGER_LEVEL_UNKNOWN; level <= LEDGER_REMOTE_APPLY; level++)
        if (loss->by_level[level] > 0)
            return ledger_level_name((enum ledger_level) level);
    return "unknown";
}

static uint64_t lost_at_weak_level(const struct durability *d)
{
    uint64_t count = 0;

    for (int level = LEDGER_OFF; level < (int) tokens_promised_level(d->record); level++)
        count += d->loss.by_level[level];
    return count;
}

static bool lost_with_empty_sync_set(const struct durability *d)
{
    return d->counts.below_promise_lost > lost_at_weak_level(d);
}

static const char *loss_cause_by_server(const struct durability *d)
{
    const struct loss *loss = &d->loss;
    const char *final = history_server(d->record, d->history.timeline);

    if (loss->misplaced > 0)
        return arena_printf(d->arena, "CORRUPTION: %s itself acknowledged %" PRIu64 " of them",
                            final, loss->misplaced);
    if (loss->present_after > 0)
        return arena_printf(d->arena, "CORRUPTION: %s has later commits of the same clients",
                            final);
    if (history_change(d->record, loss->example.timeline, d->history.timeline).kind ==
        SERVER_OTHER_CLUSTER)
        return arena_printf(d->arena, "%s is another cluster, with its own system identifier",
                            final);
    return arena_printf(
        d->arena, "the last %.3f s of server %u are not on %s%s", in_ms(lost_ns(d)) / 1000,
        loss->example.timeline, final,
        loss->by_level[LEDGER_OFF] + loss->by_level[LEDGER_LOCAL] > 0
            ? arena_printf(d->arena, "; synchronous_commit was %s", weakest_level(loss))
        : d->tokens->synchronous == 0 ? "; synchronous_standby_names was empty"
                                      : "");
}

static const char *loss_cause(struct durability *d)
{
    const struct token_counts *counts = &d->counts;
    const struct loss *loss = &d->loss;

    if (loss->misplaced > 0)
        return arena_printf(d->arena,
                            "CORRUPTION: no failover explains %" PRIu64
                            " of them, written in the history of timeline %u",
                            loss->misplaced, d->history.timeline);
    if (loss->present_after > 0)
        return arena_printf(d->arena,
                            "CORRUPTION: not just the end of the old timeline, since timeline %u "
                            "has %s from after the fork",
                            d->history.timeline,
                            count_text(d->arena, loss->present_after, "commit"));
    if (counts->below_promise_lost == counts->lost && !lost_with_empty_sync_set(d))
        return arena_printf(
            d->arena,
            "acknowledged with synchronous_commit = %s, which is too weak for the promise %s",
            weakest_level(loss), promise_words[d->promise]);
    if (lost_with_empty_sync_set(d))
        return arena_printf(d->arena,
                            "asynchronous replication: %" PRIu64 " of them were acknowledged while "
                            "synchronous_standby_names was empty",
                            counts->below_promise_lost - lost_at_weak_level(d));
    if (loss->branch > 0)
        return arena_printf(d->arena,
                            "two primaries: %" PRIu64
                            " of them on a timeline that is not an ancestor of timeline %u",
                            loss->branch, d->history.timeline);
    if (promoted_with_loss(d->record))
        return "the end of the old timeline, which `promote: allow-loss` gave up";
    if (loss->unplaced > 0)
        return arena_printf(d->arena, "%" PRIu64 " of them without a recorded WAL position",
                            loss->unplaced);
    if (d->tokens->synchronous == 0)
        return arena_printf(d->arena,
                            "asynchronous replication: the end of the old timeline, which timeline "
                            "%u did not receive",
                            d->history.timeline);
    return arena_printf(d->arena, "the end of the old timeline, which timeline %u did not receive",
                        d->history.timeline);
}

static const char *rpo_text(const struct durability *d)
{
    const char *text = arena_printf(d->arena, "RPO %.3f s (%s lost)", in_ms(lost_ns(d)) / 1000,
                                    count_text(d->arena, d->counts.lost, "commit"));

    if (d->rpo_ns == 0)
        return text;
    return arena_printf(d->arena, "%s, limit %.3f s", text, in_ms(d->rpo_ns) / 1000);
}

/* Also a detail, since a long reason is cut. */
static void name_advice(struct durability *d)
{
    const char *advice = unreplicated_advice(d->record);
    size_t length = strlen(advice);

    if ((d->unreplicated == 0 || d->tokens->alone == 0) &&
        (forbidden_losses(d) == 0 || !lost_with_empty_sync_set(d)))
        return;
    check_detail(d->result, "advice", json_string(advice));
    if (length > 0 && advice[length - 1] == '.')
        length--;
    reasons_add(&d->wrong, "%.*s", (int) length, advice);
}

static void name_unreplicated(struct durability *d)
{
    struct unreplicated found = unreplicated_find(d->tokens, &d->faults);

    d->unreplicated = found.broken;
    check_detail(d->result, "unreplicated", found.periods);
    check_detail(d->result, "warnings", json_array()); /* the key exists even without warnings */
    EACH (failure, found.failures)
        reasons_add(&d->wrong, "%s", *failure);
    EACH (doubt, found.doubts)
        reasons_add(&d->doubtful, "%s", *doubt);
    EACH (warning, found.warnings)
        check_warning(d->result, "%s", *warning);
    EACH (node, found.unsampled)
        check_unjudged(d->result,
                       "%s: synchronous_standby_names was not sampled while it was primary", *node);
}

static void name_losses(struct durability *d)
{
    if (exceeds_rpo(d))
        reasons_add(&d->wrong, "%s%s", rpo_text(d),
                    RECORD_LAST(d->record, ha_restore) != NULL
                        ? cause_of_unarchived(d->record, d->arena)
                        : "");
    if (forbidden_losses(d) > 0)
        reasons_add(&d->wrong, "lost %" PRIu64 " of %" PRIu64 " acknowledged commits (%s)",
                    d->counts.lost, d->counts.acked,
                    d->history.by_server ? loss_cause_by_server(d) : loss_cause(d));
    if (against_rpo(d) == LIMIT_UNDECIDED)
        reasons_add(&d->doubtful, "%s: too close to decide, %s", rpo_text(d),
                    reasons_between(d->arena, lost_interval(d)));
    if (tokens_promises_standby(d->promise))
        name_unreplicated(d);
    name_advice(d);
}

static void name_anomalies(struct durability *d)
{
    const struct token_counts *counts = &d->counts;

    if (counts->vanished > 0)
        reasons_add(&d->wrong, "%s vanished after being read", transactions(d, counts->vanished));
    if (counts->resurrected > 0)
        reasons_add(&d->wrong, "found %s",
                    count_text(d->arena, counts->resurrected, "aborted or unsent transaction"));
    if (counts->duplicate > 0)
        reasons_add(&d->wrong, "found %s with duplicate rows", transactions(d, counts->duplicate));
    if (counts->torn > 0)
        reasons_add(&d->wrong, "found %s with missing rows", transactions(d, counts->torn));
    if (counts->garbage > 0)
        reasons_add(&d->wrong, "found %s with data that no client sent",
                    transactions(d, counts->garbage));
    if (d->tokens->garbage_reads > 0 && !d->holes)
        reasons_add(&d->wrong, "%s returned a transaction that no client wrote",
                    count_text(d->arena, d->tokens->garbage_reads, "read"));
}

static void name_doubts(struct durability *d)
{
    const struct token_counts *counts = &d->counts;

    if (!d->record->complete)
        reasons_add(&d->doubtful, "the journal ends before the end of the run");
    if (d->record->faults_unknown)
        reasons_add(&d->doubtful, "the journal does not show all faults");
    if (counts->acked == 0)
        reasons_add(&d->doubtful, "no commit was acknowledged");
    if (counts->unlevelled > 0)
        reasons_add(&d->doubtful, "the effective synchronous_commit is unknown for %s",
                    count_text(d->arena, counts->unlevelled, "commit"));
    if (d->faults.count > 0 && d->exposure.at_stake < (uint64_t) d->minimum_exposure)
        reasons_add(&d->doubtful,
                    "too little load: %s at the promised durability in the second before the "
                    "fault, minimum %" PRId64,
                    count_text(d->arena, d->exposure.at_stake, "commit"), d->minimum_exposure);
    else if (d->exposure.silent_ns > 0 && d->exposure.at_stake > 0)
        reasons_add(&d->doubtful, "the workload committed nothing in the %.1f s before the fault",
                    in_ms(d->exposure.silent_ns) / 1000);
}

/* What a pass also mentions; empty when there is nothing of interest. */
static const char *remarks(const struct durability *d)
{
    const struct token_counts *counts = &d->counts;
    const char *text = "";

    if (counts->in_doubt > 0)
        text = arena_printf(d->arena, "; %" PRIu64 " in doubt (%" PRIu64 " present)",
                            counts->in_doubt, counts->in_doubt_present);
    if (counts->weak > 0)
        text = arena_printf(d->arena,
                            "%s; %" PRIu64 " with a canceled wait for standbys (%" PRIu64 " lost)",
                            text, counts->weak, counts->weak_lost);
    if (counts->below_promise > 0)
        text = arena_printf(d->arena, "%s; %" PRIu64 " %s (%" PRIu64 " lost)", text,
                            counts->below_promise,
                            d->promise == PROMISE_NO_LOSS ? "without a synchronous standby"
                                                          : "below the promised durability",
                            counts->below_promise_lost);
    if (counts->exposed > 0)
        text = arena_printf(d->arena, "%s; %" PRIu64 " read before replication and then lost", text,
                            counts->exposed);
    return text;
}

static json_t *rpo_json(const struct durability *d)
{
    return json_pack("{s:I, s:I, s:o}", "transactions", (json_int_t) d->counts.lost, "bytes",
                     (json_int_t) d->loss.rpo_bytes, "ms", ms_json(lost_ns(d)));
}

/* Those without the quorum that are not counted as forbidden losses already. */
static uint64_t other_unreplicated(const struct durability *d)
{
    if (d->unreplicated == 0 || forbidden_losses(d) == 0)
        return d->unreplicated;
    return d->unreplicated - d->counts.below_promise_lost - d->counts.early_lost;
}

static void describe(struct durability *d)
{
    struct check_result *result = d->result;
    uint64_t violations = forbidden_losses(d) + d->counts.vanished + d->counts.resurrected +
                          d->counts.duplicate + d->counts.torn + d->counts.garbage +
                          d->counts.standby_differences + other_unreplicated(d);

    result->value = d->verified ? json_integer((json_int_t) violations) : NULL;
    result->bound = json_integer(0);
    result->unit = "transactions";
    if (d->counts.lost > forbidden_losses(d))
        result->qualifier = "against the promise";
    result->resolution = json_integer(0);
    result->evidence = d->primary == NULL ? "ledger/"
                                          : arena_printf(d->arena, "ledger/present-%s.tokens",
                                                         d->primary->set.node);
    check_detail(result, "ledger", token_counts_json(&d->counts, d->verified));
    check_detail(result, "exposure", exposure_json(d->record, &d->exposure));
    check_detail(result, "rpo", rpo_json(d));
    if (d->counts.lost > 0)
        check_detail(result, "oldest_loss",
                     json_pack("{s:I, s:I, s:I, s:I}", "client",
                               (json_int_t) d->loss.example.client, "seq",
                               (json_int_t) d->loss.example.seq, "timeline",
                               (json_int_t) d->loss.example.timeline, "lsn",
                               (json_int_t) d->loss.example.lsn));
    if (d->counts.lost > 0)
        check_detail(result, "corruption",
                     json_boolean(d->loss.misplaced > 0 || d->loss.present_after > 0));
}

static void set_figures(const struct durability *d)
{
    const struct token_counts *counts = &d->counts;

    d->result->figures->commits =
        (struct commit_figures){.counted = d->record->ledger_count > 0,
                                .verified = d->verified,
                                .acked = (int64_t) counts->acked,
                                .lost = (int64_t) counts->lost,
                                .in_doubt = (int64_t) counts->in_doubt,
                                .in_doubt_present = (int64_t) counts->in_doubt_present,
                                .rpo = {.known = d->verified,
                                        .transactions = (int64_t) counts->lost,
                                        .bytes = (int64_t) d->loss.rpo_bytes,
                                        .ns = lost_ns(d)},
                                .counts = counts,
                                .loss = &d->loss};
}

static void conclude(struct durability *d)
{
    d->result->follows = d->wrong.count == d->of_missing;
    if (d->wrong.count > 0)
        check_conclude(d->result, VERDICT_FAIL, "%s", reasons_text(&d->wrong));
    else if (d->doubtful.count > 0)
        check_conclude(d->result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&d->doubtful));
    else if (d->counts.lost > 0 || !tokens_promises_standby(d->promise))
        check_conclude(d->result, VERDICT_PASS, "%s; %" PRIu64 " acknowledged%s", rpo_text(d),
                       d->counts.acked, remarks(d));
    else
        check_conclude(d->result, VERDICT_PASS, "lost 0 of %" PRIu64 " acknowledged commits%s",
                       d->counts.acked, remarks(d));
}

static int64_t minimum_exposure(const struct record *record, struct values params)
{
    struct opt_int minimum = values_int(params, "minimum-exposure");

    if (!minimum.known)
        minimum = record->scenario->minimum_exposure;
    return minimum.known ? minimum.value : 1;
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct record *record = analysis->record;
    struct arena *arena = analysis->arena;
    struct durability *d = arena_alloc(arena, sizeof *d);

    *d = (struct durability){.record = record,
                             .arena = arena,
                             .result = result,
                             .promise = record->topology->promise.durability,
                             .minimum_exposure = minimum_exposure(record, params),
                             .rpo_ns = values_int(params, "rpo").value * NS_PER_MS,
                             .tokens = tokens_of(analysis),
                             .history = analysis->history,
                             .faults = analysis->faults,
                             .wrong.arena = arena,
                             .doubtful.arena = arena};
    tokens_holes(d->tokens, &d->doubtful);
    d->holes = d->doubtful.count > 0;
    d->exposure = exposure_of(analysis);
    compare_primary(d);
    name_losses(d);
    name_anomalies(d);
    check_nodes(d);
    name_doubts(d);
    describe(d);
    set_figures(d);
    conclude(d);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "minimum-exposure",
     .type = PARAM_INTEGER,
     .minimum = 0,
     .maximum = 1000000000,
     .help = "commits required in the second before a fault; the default is the scenario's"},
    {.name = "rpo",
     .type = PARAM_DURATION,
     .fallback = "0s",
     .minimum = 0,
     .maximum = INT64_C(604800000),
     .help = "longest time span of commits that a failover or a restore may lose; 0s: none may be "
             "lost under the promises quorum and no-loss, no limit under local and none"},
    {.name = "budget",
     .type = PARAM_DURATION,
     .minimum = 1000,
     .maximum = INT64_C(604800000),
     .help = "time limit for reading each node's transactions; if exceeded, the check is "
             "inconclusive. Without one, reading goes on while it makes progress"},
    {.name = NULL},
};

const struct check check_durability = {
    .name = "durability",
    .summary = "every acknowledged commit is present, and no uncommitted data is",
    .method =
        "The ledgers of all clients are compared with the rows on each node after the recovery.",
    .details =
        "promise.durability decides which losses are allowed, and an allowed one is reported as "
        "the RPO. A loss that no failover explains is CORRUPTION, and always fails. Under quorum, "
        "a commit that did not wait for its standbys fails although it is not lost. Ordeal sees "
        "that from the settings that the transaction has read, and from flush_lsn in "
        "pg_stat_replication once a second, which shows such commits only while standbys lag or "
        "are away. So more may be affected than it names. The check is inconclusive if the "
        "workload was not committing just before the primary was taken away, or if a standby "
        "differs only in commits that are in doubt. If an earlier fault has stopped the commits "
        "and is still active, the time before that fault counts.",
    .advice = "For lost commits, check synchronous_commit, synchronous_standby_names and Patroni's "
              "synchronous_mode. For corruption, check fsync and the drives' write caches.",
    .negative_control = "tests/calibration/test_calibration_commits.c: acked row deleted",
    .params = params,
    .guards_data = true,
    .limitation = "Losses in other tables are not seen, nor is a device that ignores flushes "
                  "unless power is cut.",
    .example = "rpo=1s",
    .evaluate = evaluate,
};
