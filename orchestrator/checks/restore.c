/* SPDX-License-Identifier: MIT */
/*
 * What comes back from the archive alone: every commit that was acknowledged before the position at
 * which the recovery ended. What was acknowledged later is what a disaster at that moment would
 * have cost, and is measured. One that went to a point must have reached it.
 *
 * A commit's own position is not known. It lies behind the one that its transaction read, and
 * before those that were read by transactions which began after its acknowledgement.
 *
 * A commit that may lie on either side of the restore's end is ignored. The check is inconclusive
 * if more than one complete segment was waiting to be archived, or if `rate` is set and no data
 * passed the proxy. The run switches the segment every 5 s while a fault on the archive is active,
 * unless one is waiting or the scenario erases a volume.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/list.h"
#include "lib/os/program_error.h"
#include "lib/pg/pg.h"
#include "orchestrator/analysis/causes.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/analysis/ledger/present_sets.h"
#include "orchestrator/checks/check.h"

/* How agents of every release configure the restored server. */
#define CONDITIONS "fsync off and 32 MB of shared buffers"

enum { BUCKET_MS = 10, BUCKETS_MAX = 100000000 };

struct restoring {
    const struct record *record;
    struct arena *arena;
    const struct event_restore *event;
    const struct present *primary, *restored;
    int64_t end_timeline;                       /* on which the recovery ended */
    uint32_t final_timeline;                    /* of the primary; 0: unknown */
    uint64_t end_lsn;                           /* of the recovery; 0: unknown */
    const struct run_timeline_end *missed_fork; /* past which it followed the old timeline */
    uint64_t due_lsn;                           /* all before it must have come back */
    int64_t most_ms;                            /* that it may take; 0: any time */
    bool shares_backup;                         /* it also replays the WAL of earlier runs */
    /* The lowest position that was read by a transaction which began then or later. */
    int64_t from_ns;
    size_t bucket_count;
    uint64_t *lowest;
    uint64_t expected, back, missing, beyond, strange, early;
    int64_t last_ns, first_beyond_ns; /* acknowledged; 0: none */
    char example[64];
};

/* --- positions by time ------------------------------------------------------------------------ */

static bool is_write(const struct walk *walk)
{
    return walk->client != NULL && walk->client->role == LEDGER_WORKLOAD;
}

static bool find_span(struct restoring *all, const struct tokens *tokens)
{
    int64_t buckets =
        (tokens->last_intent_ns - tokens->first_intent_ns) / (BUCKET_MS * NS_PER_MS) + 2;

    if (tokens->first_intent_ns == 0 || buckets > BUCKETS_MAX)
        return false;
    all->from_ns = tokens->first_intent_ns;
    all->bucket_count = (size_t) buckets;
    return true;
}

static size_t bucket_of(const struct restoring *all, int64_t at_ns)
{
    return at_ns <= all->from_ns ? 0 : (size_t) ((at_ns - all->from_ns) / (BUCKET_MS * NS_PER_MS));
}

static void note_positions(struct restoring *all)
{
    LIST_OF(int64_t) begun_ns = {0}; /* by slot */
    struct walk walk;

    all->lowest = arena_array(all->arena, all->bucket_count, sizeof *all->lowest);
    for (size_t i = 0; i < all->bucket_count; i++)
        all->lowest[i] = UINT64_MAX;
    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk)) {
        if (!is_write(&walk))
            continue;
        while (walk.slot >= begun_ns.count)
            LIST_ADD(all->arena, begun_ns);
        if (walk.at->kind == LEDGER_INTENT)
            begun_ns.items[walk.slot] = walk.at->sent_ns;
        if (walk.at->kind != LEDGER_OUTCOME || walk.at->lsn == 0)
            continue;
        uint64_t *lowest = &all->lowest[bucket_of(all, begun_ns.items[walk.slot])];
        if (walk.at->lsn < *lowest)
            *lowest = walk.at->lsn;
    }
    for (size_t i = all->bucket_count - 1; i > 0; i--)
        if (all->lowest[i] < all->lowest[i - 1])
            all->lowest[i - 1] = all->lowest[i];
}

/* No commit that was acknowledged by then lies behind it. */
static uint64_t bound_of(const struct restoring *all, int64_t done_ns)
{
    size_t bucket = bucket_of(all, done_ns) + 1;

    return bucket < all->bucket_count ? all->lowest[bucket] : UINT64_MAX;
}

/* --- tokens ----------------------------------------------------------------------------------- */

/* What the final primary lacks is no matter of the archive. */
static void compare_token(struct restoring *all, const struct ledger_record *at)
{
    bool back = present_has(all->restored, at->client, at->seq);

    if (!present_has(all->primary, at->client, at->seq)) {
        all->strange += back;
        return;
    }
    all->expected++;
    all->back += back;
    all->early += back && at->lsn > all->end_lsn; /* a commit lies behind what it has read */
    if (at->done_ns > all->last_ns)
        all->last_ns = at->done_ns;
    /* WAL that the restore waited for would have been lost in a disaster, too. */
    if (back && !(all->event->late_lsn.known && at->lsn >= all->event->late_lsn.value))
        return;
    if (!back && bound_of(all, at->done_ns) <= all->due_lsn) {
        if (all->missing++ == 0)
            snprintf(all->example, sizeof all->example, "client %" PRIu32 ", number %" PRIu64,
                     at->client, at->seq);
        return;
    }
    all->beyond++;
    if (all->first_beyond_ns == 0 || at->done_ns < all->first_beyond_ns)
        all->first_beyond_ns = at->done_ns;
}

static void compare_tokens(struct restoring *all)
{
    struct walk walk;

    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk))
        if (walk.at->kind == LEDGER_OUTCOME && walk.at->class == LEDGER_ACKED && is_write(&walk))
            compare_token(all, walk.at);
}

/* --- the check -------------------------------------------------------------------------------- */

/* Where the recovery left the timeline on which it ended; NULL: unknown. */
static const struct run_timeline_end *last_of(const struct event_restore *event)
{
    return event->history.count == 0 ? NULL : &event->history.items[event->history.count - 1];
}

static const char *lsn_text(const struct restoring *all, uint64_t lsn)
{
    char *text = arena_alloc(all->arena, PG_LSN_TEXT_SIZE);

    pg_lsn_text(lsn, text);
    return text;
}

/* Up to where the primary had been told that all is archived; 0: unknown, or a restore to a point.
 */
static uint64_t archived_lsn(const struct event_restore *event)
{
    return event->target == NULL && event->archived_lsn.known ? event->archived_lsn.value : 0;
}

static int64_t rpo_ns(const struct restoring *all)
{
    return all->first_beyond_ns == 0 ? 0 : all->last_ns - all->first_beyond_ns;
}

/*
 * Until the first segment of a new timeline is archived, PostgreSQL replays the old timeline's
 * segment instead, past the fork, and yet records its end as a position on the new timeline.
 */
static const struct run_timeline_end *find_missed_fork(const struct restoring *all,
                                                       const struct history *history)
{
    uint64_t newest_lsn = 0; /* of the cluster's commits that came back */
    struct walk walk;

    if (archived_lsn(all->event) == 0)
        return NULL;
    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk))
        if (walk.at->kind == LEDGER_OUTCOME && is_write(&walk) && walk.at->lsn > newest_lsn &&
            present_has(all->restored, walk.at->client, walk.at->seq) &&
            present_has(all->primary, walk.at->client, walk.at->seq))
            newest_lsn = walk.at->lsn;
    EACH (fork, *history)
        if (fork->lsn >= archived_lsn(all->event) && fork->lsn >= newest_lsn &&
            fork->lsn < all->end_lsn)
            return fork;
    return NULL;
}

/* How far the recovery has followed the cluster's history. */
static uint64_t followed_lsn(const struct restoring *all)
{
    return all->missed_fork != NULL ? all->missed_fork->lsn : all->end_lsn;
}

static uint64_t rpo_bytes(const struct restoring *all)
{
    uint64_t safe_lsn = followed_lsn(all);

    if (all->event->late_lsn.known && all->event->late_lsn.value < safe_lsn)
        safe_lsn = all->event->late_lsn.value;
    return all->event->server_lsn <= safe_lsn ? 0 : all->event->server_lsn - safe_lsn;
}

static int64_t took_ms(const struct event_restore *event)
{
    return event->fetch_ms + event->recovery_ms;
}

/*
 * PostgreSQL takes a hole, and any error of its restore_command, for the end of the archive, and
 * opens without a word. The last record may go on in a segment that is not archived yet, so the
 * recovery may end within the last one that is: there the tokens decide.
 */
static bool ended_early(const struct restoring *all)
{
    return all->end_lsn > 0 && all->event->segment_bytes > 0 &&
           all->end_lsn + (uint64_t) all->event->segment_bytes <= archived_lsn(all->event);
}

static const char *early_end_text(const struct restoring *all)
{
    const char *timeline = all->final_timeline == 0
                               ? ""
                               : arena_printf(all->arena, " on timeline %u", all->final_timeline);

    return arena_printf(all->arena,
                        "recovery ended early without an error, at %s on timeline %" PRId64
                        "; the primary had archived up to %s%s",
                        lsn_text(all, all->end_lsn), all->end_timeline,
                        lsn_text(all, archived_lsn(all->event)), timeline);
}

/* A whole segment that the server had finished before the last one is missing in what came back. */
static bool is_behind(const struct restoring *all)
{
    uint64_t server = all->event->server_lsn;
    uint64_t segment = (uint64_t) all->event->segment_bytes;

    return all->end_lsn + 2 * segment <= server - server % segment;
}

/* The first problem that the examination of the restored server found; NULL: none. */
static const char *first_damage(const struct event_restore *event, struct check_result *result)
{
    const char *damage = NULL;

    EACH (one, event->examined) {
        if (one->error != NULL)
            check_unjudged(result, "%s of the restored server: %s", one->method,
                           one->error->message);
        else if (!one->ok && damage == NULL)
            damage = one->problems.count > 0 ? one->problems.items[0] : one->method;
        if (strcmp(one->method, "backup") == 0)
            check_unjudged(
                result,
                "page headers of the restored server, which agents up to 1.1 do not verify");
    }
    return damage;
}

/* NULL when the restored data is what it must be. */
static const char *data_failure(const struct restoring *all)
{
    struct arena *arena = all->arena;

    if (all->missing > 0)
        return arena_printf(
            arena, "the restored server lacks %s from before the end of the archive (first: %s)",
            count_text(arena, all->missing, "acknowledged commit"), all->example);
    if (all->strange > 0 && all->missed_fork == NULL)
        return arena_printf(arena,
                            "restored %s that the cluster does not have: the archive leads to "
                            "another timeline",
                            count_text(arena, all->strange, "commit"));
    if (all->early > 0)
        return arena_printf(arena, "restored %s from after the reported end of recovery",
                            count_text(arena, all->early, "commit"));
    if (all->restored->odd_count > all->primary->odd_count)
        return arena_printf(arena, "restored %s with missing, duplicate or changed rows",
                            count_text(arena, all->restored->odd_count, "transaction"));
    return NULL;
}

/* What the event alone proves; NULL: no failure. */
static const char *server_failure(const struct restoring *all, const char *damage)
{
    const struct event_restore *event = all->event;

    if (damage != NULL)
        return arena_printf(all->arena, "the restored server is damaged: %s", damage);
    if (event->target != NULL && all->end_lsn < event->target->at)
        return arena_printf(all->arena, "recovery ended at %s, before the target %s",
                            lsn_text(all, all->end_lsn), lsn_text(all, event->target->at));
    return NULL;
}

static const char *time_excess(const struct restoring *all)
{
    const struct event_restore *event = all->event;
    struct interval took = interval_around((double) took_ms(event), 0); /* on one node's clock */

    if (all->most_ms > 0 && interval_at_most(took, (double) all->most_ms) == LIMIT_EXCEEDED)
        return arena_printf(all->arena,
                            "the restore took %.1f s, limit %.1f s (with " CONDITIONS ")",
                            (double) took_ms(event) / 1000, (double) all->most_ms / 1000);
    return NULL;
}

static const char *time_failure(const struct restoring *all)
{
    return all->shares_backup ? NULL : time_excess(all);
}

/* The primary had archived every segment that it had completed. */
static bool none_was_waiting(const struct event_restore *event)
{
    return archived_lsn(event) != 0 &&
           event->server_lsn < archived_lsn(event) + (uint64_t) event->segment_bytes;
}

/* Why a restore without a failure is no pass; NULL: it is one. */
static const char *doubt_of(const struct restoring *all, const struct tokens *tokens)
{
    const struct event_restore *event = all->event;
    struct reasons holes = {.arena = all->arena};

    tokens_holes(tokens, &holes);
    if (holes.count > 0)
        return reasons_text(&holes);
    if (all->shares_backup && time_excess(all) != NULL)
        return arena_printf(all->arena,
                            "%s, but it also replayed earlier runs; run this scenario first",
                            time_excess(all));
    if (all->expected == 0 || (all->back == 0 && !none_was_waiting(event)))
        return "the archive ends before the first commit of the run";
    if (all->back == 0 && event->unchecked.items != NULL) /* runs up to 1.2 keep their verdict */
        return "no commit could be compared: none of the workload's WAL was archived";
    if (event->slowed_bytes.known && event->slowed_bytes.value == 0)
        return "the rate limit had no effect: the archiver bypassed the proxy of the object store";
    if (event->target != NULL)
        return NULL;
    if (event->segment_bytes <= 0)
        return "the WAL segment size is unknown";
    if (is_behind(all))
        return arena_printf(
            all->arena, "the archive is behind: recovery ended at %s, and the primary was at %s",
            lsn_text(all, all->end_lsn), lsn_text(all, event->server_lsn));
    if (all->beyond > 0 && !event->archived_lsn.known)
        return "the last commits were not restored, and the primary did not report how far it had "
               "archived";
    return NULL;
}

/* What limits a pass, for the end of its text. */
static const char *conditions_of(const struct restoring *all, struct check_result *result)
{
    const char *left_out = "; not checked with amcheck";

    EACH (one, all->event->examined)
        if (one->error == NULL && strcmp(one->method, "amcheck") == 0)
            left_out =
                check_unchecked_databases(result, all->arena, all->event->unchecked_databases);
    check_unjudged(
        result, "the restore time with the cluster's settings; it was measured with " CONDITIONS);
    return arena_printf(all->arena, "; timed with " CONDITIONS "%s", left_out);
}

static void conclude_pass(const struct restoring *all, struct check_result *result)
{
    const struct event_restore *event = all->event;
    const char *back = arena_printf(
        all->arena, "restored %" PRIu64 " of %" PRIu64 " acknowledged commits in %.1f s%s",
        all->back, all->expected, (double) took_ms(event) / 1000,
        event->slowed_bytes.known ? arena_printf(all->arena, " (%.1f MiB at a limited rate)",
                                                 (double) event->slowed_bytes.value / 0x1p20)
                                  : "");

    if (event->late_ms.known)
        back = arena_printf(all->arena, "%s, after waiting %.1f s for the archiver's backlog", back,
                            (double) event->late_ms.value / 1000);
    else if (event->late_lsn.known)
        back = arena_printf(all->arena, "%s, after switching the WAL segment", back);
    if (all->missed_fork != NULL)
        check_warning(result,
                      "a restore at this moment follows the abandoned timeline %" PRId64
                      " past %s, since no WAL of the next one is archived yet",
                      all->missed_fork->timeline, lsn_text(all, all->missed_fork->lsn));
    if (all->back == 0)
        check_unjudged(result, "the replay of the workload: none of its WAL was archived yet");
    const char *conditions = conditions_of(all, result);
    if (event->target != NULL)
        check_conclude(result, VERDICT_PASS, "%s: all up to %s and no later ones (target %s)%s",
                       back, lsn_text(all, all->end_lsn), lsn_text(all, event->target->at),
                       conditions);
    else if (all->beyond > 0)
        check_conclude(result, VERDICT_PASS,
                       "%s; the last %.1f s (%.1f MiB) were not archived yet%s%s%s", back,
                       in_ms(rpo_ns(all)) / 1000, (double) rpo_bytes(all) / 0x1p20,
                       event->switched ? ", although Ordeal had switched segments for a fault" : "",
                       cause_of_unarchived(all->record, all->arena), conditions);
    else
        check_conclude(result, VERDICT_PASS, "%s%s", back, conditions);
}

static json_t *examination_json(const struct run_restore_check *one)
{
    const struct run_error *error = one->error;

    if (error != NULL)
        return json_pack("{s:s, s:{s:s, s:s, s:s*, s:s*}}", "method", one->method, "error", "code",
                         error->code, "message", error->message, "detail", error->detail, "hint",
                         error->hint);
    json_t *problems = json_array();
    EACH (problem, one->problems)
        json_array_append_new(problems, json_string(*problem));
    return json_pack("{s:s, s:b, s:I, s:o}", "method", one->method, "ok", one->ok, "count",
                     (json_int_t) one->count, "problems", problems);
}

static void add_details(const struct restoring *all, struct check_result *result)
{
    const struct event_restore *event = all->event;
    struct restore_figures *figures = &result->figures->restore;

    result->value = json_integer((json_int_t) all->missing);
    result->bound = json_integer(0);
    figures->took_ms = (struct opt_int){took_ms(event), true};
    figures->lost = result->figures->commits.rpo; /* durability is evaluated earlier */
    if (event->target == NULL) { /* what lies after a target was left out on purpose: no RPO */
        figures->unarchived = (struct lost_amount){true, (int64_t) all->beyond,
                                                   (int64_t) rpo_bytes(all), rpo_ns(all)};
        figures->unarchived_cause =
            all->beyond > 0 ? cause_of_unarchived(all->record, all->arena) : "";
        check_detail(result, "rpo",
                     json_pack("{s:I, s:I, s:f}", "transactions", (json_int_t) all->beyond, "bytes",
                               (json_int_t) rpo_bytes(all), "ms",
                               1000 * ((double) rpo_ns(all) / NS_PER_SECOND)));
    }
    check_detail(result, "took_ms", json_integer(took_ms(event)));
    check_detail(result, "ended",
                 json_pack("{s:I, s:s}", "timeline", (json_int_t) all->end_timeline, "lsn",
                           lsn_text(all, all->end_lsn)));
    if (event->examined.items == NULL)
        return;
    json_t *list = json_array();
    EACH (one, event->examined)
        json_array_append_new(list, examination_json(one));
    check_detail(result, "examined", list);
}

/* Commits are missing because the recovery ended where it did. */
static void conclude_short(const struct restoring *all, const char *failure,
                           struct check_result *result)
{
    const char *said = all->event->archiver_error;

    if (said == NULL)
        check_conclude(result, VERDICT_FAIL, "%s", failure);
    else if (program_error_is_local(said))
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       "the test restore failed for a reason on %s; %s", all->event->node, said);
    else
        check_conclude(result, VERDICT_FAIL, "%s; %s", failure, said);
}

static void compare(struct restoring *all, const struct tokens *tokens, struct check_result *result)
{
    const char *damage = first_damage(all->event, result);

    all->due_lsn =
        archived_lsn(all->event) > followed_lsn(all) ? archived_lsn(all->event) : followed_lsn(all);
    if (find_span(all, tokens))
        note_positions(all);
    compare_tokens(all);
    add_details(all, result);
    const char *failure = ended_early(all) ? early_end_text(all) : data_failure(all);
    if (failure == NULL)
        failure = server_failure(all, damage);
    result->of_growth = failure == NULL;
    result->without_ledgers = damage != NULL || ended_early(all) || time_failure(all) != NULL;
    if (failure == NULL)
        failure = time_failure(all);
    const char *doubt = doubt_of(all, tokens);
    if (failure != NULL && damage == NULL && (ended_early(all) || all->missing > 0))
        conclude_short(all, failure, result);
    else if (failure != NULL)
        check_conclude(result, VERDICT_FAIL, "%s", failure);
    else if (doubt != NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", doubt);
    else
        conclude_pass(all, result);
}

/* Finds the two present sets. Returns why they cannot be compared, or NULL. */
static const char *find_sets(struct restoring *all)
{
    const struct record_present *restored = all->record->restored;
    const struct record_present *primary = present_of(all->record, NULL);

    if (restored == NULL)
        return "the archive ends before the run began";
    if (restored->problem != NULL)
        return restored->problem;
    if (all->end_lsn == 0)
        return "the WAL position at which recovery ended is unknown";
    if (primary == NULL)
        return "the transactions on the final primary were not read";
    all->restored = &restored->set;
    all->primary = &primary->set;
    return primary->problem;
}

/* An error such as a full disk, a missing program or a timeout says nothing about the archive. */
static void conclude_error(const struct run_error *error, struct check_result *result)
{
    bool failed = strcmp(error->code, status_name(STATUS_FAILED)) == 0;
    bool advised = !failed && error->hint != NULL && error->hint[0] != '\0';

    result->without_ledgers = true;
    check_conclude(result, failed ? VERDICT_FAIL : VERDICT_INCONCLUSIVE, "%s%s%s", error->message,
                   advised ? ". " : "", advised ? error->hint : "");
}

static void evaluate_restored(struct analysis *analysis, const struct event_restore *event,
                              struct values params, struct check_result *result)
{
    const struct event_backup *backup = RECORD_LAST(analysis->record, backup);
    const char *from = values_text(params, "from");
    const struct run_timeline_end *end = last_of(event);
    struct restoring all = {.record = analysis->record,
                            .arena = analysis->arena,
                            .event = event,
                            .final_timeline = analysis->history.timeline,
                            .end_timeline = end == NULL ? 0 : end->timeline,
                            .end_lsn = end == NULL ? 0 : end->lsn,
                            .most_ms = values_int(params, "max").value,
                            .shares_backup = backup != NULL && backup->reused != NULL &&
                                             (from == NULL || strcmp(from, "earlier") != 0)};
    const char *problem = find_sets(&all);

    EACH (text, event->unchecked)
        check_warning(result, "%s", *text);
    all.missed_fork = problem == NULL ? find_missed_fork(&all, &analysis->history) : NULL;
    if (problem == NULL) {
        compare(&all, tokens_of(analysis), result);
        return;
    }
    const char *damage = first_damage(event, result);
    result->without_ledgers = true;
    if (damage != NULL)
        check_conclude(result, VERDICT_FAIL, "%s", server_failure(&all, damage));
    else if (ended_early(&all))
        conclude_short(&all, early_end_text(&all), result);
    else if (time_failure(&all) != NULL)
        check_conclude(result, VERDICT_FAIL, "%s", time_failure(&all));
    else
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", problem);
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct event_restore *event = RECORD_LAST(analysis->record, restore);

    result->unit = "transactions";
    result->evidence = "ledger/";
    if (event == NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "nothing was restored");
    else if (event->error != NULL)
        conclude_error(event->error, result);
    else
        evaluate_restored(analysis, event, params, result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "at",
     .type = PARAM_CHOICE,
     .choices = "end|method|time",
     .fallback = "end",
     .help = "where recovery stops: at the end of the archive (end), at the primary's WAL position "
             "just after the last fault began (method), or at the time of that position (time)"},
    {.name = "from",
     .type = PARAM_CHOICE,
     .choices = "own|earlier|latest",
     .fallback = "own",
     .help = "the base backup to restore: the run's (own), the newest that Ordeal did not take "
             "(earlier), or the one that the archiver selects (latest)"},
    {.name = "max",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_C(24) * 3600 * 1000,
     .help = "longest time until the restored server accepts writes"},
    {.name = "rate",
     .type = PARAM_THROUGHPUT,
     .minimum = 1024,
     .maximum = INT64_C(1) << 40,
     .help = "limit on the download rate from an S3 store during the restore"},
    {.name = "examine",
     .type = PARAM_BOOLEAN,
     .fallback = "yes",
     .help = "check the restored server with amcheck, and verify its pages"},
    {.name = "scope",
     .type = PARAM_STRING,
     .help = "database for amcheck, or all; by default that of the workload"},
    {.name = NULL}};

const struct check check_restore = {
    .name = "restore",
    .summary = "a restore from the archive contains every commit up to the end of the archive",
    .method = "After the load, a base backup is restored and the archive is replayed. The restored "
              "rows are compared with the clients' ledgers. No file of the backup or of a relation "
              "may be missing.",
    .details =
        "The restored server runs with fsync off and 32 MB of shared buffers. All that the primary "
        "reports as archived must come back, and later commits are reported as the RPO of a "
        "disaster. If the run has filled no segment, Ordeal switches it, and still counts those "
        "commits in the RPO. The check fails if pgBackRest has found checksum errors in the "
        "restored or the newest backup. It is inconclusive if the restore stalls or runs out of "
        "space, the storage fails, the archiver repeats an error, or no commit can be compared. A "
        "backup without a list of files, as under WALG_WITHOUT_FILES_METADATA, gets a warning, and "
        "a lost file then goes unnoticed if recovery creates it again. A database that allows no "
        "connections gets a warning too. The tar parts of a WAL-G backup and of its delta bases "
        "must all exist. Keep max below archive.restore-within.",
    .advice = "Read the quoted output of restore_command: PostgreSQL takes any failure of it for "
              "the end of the archive. After an incomplete backup, take a full one, since a delta "
              "would inherit the damage.",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_restore.c: a_commit_that_does_not_come_back",
    .params = params,
    .by_name = true,
    .limitation = "Only the workload's data is compared; elsewhere only missing files are seen, "
                  "and damage that recovery or the integrity checks find.",
    .example = "at=time max=10m",
    .finds_damage = true,
    .needs = CHECK_NEEDS_ARCHIVE,
    .needs_agents = true,
    .evaluate = evaluate,
};
