/* SPDX-License-Identifier: MIT */
/*
 * What comes back from the archive alone: every commit that was acknowledged before the position at
 * which the recovery ended. What was acknowledged later is what a disaster at that moment would
 * have cost, and is measured. One that went to a point must have reached it.
 *
 * A commit's own position is not known. It lies behind the one that its transaction read, and
 * before those that were read by transactions which began after its acknowledgement.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "orchestrator/analysis/ledger/present_sets.h"

enum { BUCKET_MS = 10, BUCKETS_MAX = 100000000 };

struct restoring {
    const struct record *record;
    struct arena *arena;
    struct present primary, restored;
    uint64_t end_lsn, server_lsn; /* of the recovery; of the primary before it */
    uint64_t due_lsn;             /* all before it must have come back */
    int64_t most_ms;              /* that it may take; 0: any time */
    /* The lowest position that was read by a transaction which began then or later. */
    int64_t from_ns;
    size_t bucket_count;
    uint64_t *lowest;
    uint64_t judged, back, missing, beyond, strange, early;
    int64_t last_ns, first_beyond_ns; /* acknowledged; 0: none */
    char example[48];
};

/* --- positions by time ------------------------------------------------------------------------ */

static bool is_write(const struct walk *walk)
{
    return walk->client != NULL && walk->client->role == LEDGER_WORKLOAD;
}

static bool find_span(struct restoring *all)
{
    struct walk walk;
    int64_t to_ns = 0;

    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk)) {
        if (walk.at->kind != LEDGER_INTENT || !is_write(&walk))
            continue;
        if (all->from_ns == 0 || walk.at->sent_ns < all->from_ns)
            all->from_ns = walk.at->sent_ns;
        if (walk.at->sent_ns > to_ns)
            to_ns = walk.at->sent_ns;
    }
    int64_t buckets = (to_ns - all->from_ns) / (BUCKET_MS * NS_PER_MS) + 2;
    all->bucket_count = buckets > BUCKETS_MAX ? 0 : (size_t) buckets;
    return all->from_ns != 0 && all->bucket_count > 0;
}

static size_t bucket_of(const struct restoring *all, int64_t at_ns)
{
    return at_ns <= all->from_ns ? 0 : (size_t) ((at_ns - all->from_ns) / (BUCKET_MS * NS_PER_MS));
}

static void note_positions(struct restoring *all)
{
    int64_t *begun_ns = NULL;
    size_t room = 0;
    struct walk walk;

    all->lowest = arena_array(all->arena, all->bucket_count, sizeof *all->lowest);
    for (size_t i = 0; i < all->bucket_count; i++)
        all->lowest[i] = UINT64_MAX;
    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk)) {
        if (!is_write(&walk))
            continue;
        if (walk.slot >= room) {
            begun_ns = arena_grow(all->arena, begun_ns, room, 2 * walk.slot + 16, sizeof *begun_ns);
            room = 2 * walk.slot + 16;
        }
        if (walk.at->kind == LEDGER_INTENT)
            begun_ns[walk.slot] = walk.at->sent_ns;
        if (walk.at->kind != LEDGER_OUTCOME || walk.at->lsn == 0)
            continue;
        uint64_t *lowest = &all->lowest[bucket_of(all, begun_ns[walk.slot])];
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
static void judge_token(struct restoring *all, const struct ledger_record *at)
{
    bool back = present_has(&all->restored, at->client, at->seq);

    if (!present_has(&all->primary, at->client, at->seq)) {
        all->strange += back;
        return;
    }
    all->judged++;
    all->back += back;
    all->early += back && at->lsn > all->end_lsn; /* a commit lies behind what it has read */
    if (at->done_ns > all->last_ns)
        all->last_ns = at->done_ns;
    if (back)
        return;
    if (bound_of(all, at->done_ns) <= all->due_lsn) {
        if (all->missing++ == 0)
            snprintf(all->example, sizeof all->example, "client %" PRIu32 ", %" PRIu64, at->client,
                     at->seq);
        return;
    }
    all->beyond++;
    if (all->first_beyond_ns == 0 || at->done_ns < all->first_beyond_ns)
        all->first_beyond_ns = at->done_ns;
}

static void judge_tokens(struct restoring *all)
{
    struct walk walk;

    walk_begin(&walk, all->record, all->arena);
    while (walk_next(&walk))
        if (walk.at->kind == LEDGER_OUTCOME && walk.at->class == LEDGER_ACKED && is_write(&walk))
            judge_token(all, walk.at);
}

/* --- the check -------------------------------------------------------------------------------- */

/* Where the recovery left the timeline on which it ended. */
static const json_t *last_of(const json_t *event)
{
    const json_t *history = json_object_get(event, "history");

    return json_array_get(history, json_array_size(history) - 1);
}

/* Up to where the primary had been told that all is archived; 0 of a restore to a point. */
static uint64_t archived_lsn(const json_t *event)
{
    return json_object_get(event, "target") == NULL
               ? pg_lsn_parse(json_text(event, "archived_lsn", ""))
               : 0;
}

static enum status load(struct restoring *all, const json_t *event, struct error *err)
{
    const char *path = arena_printf(all->arena, "%s/ledger/%s", all->record->folder,
                                    json_text(event, "file", "-"));
    enum status status = present_load(all->arena, path, &all->restored, err);

    if (status == STATUS_OK && all->end_lsn == 0)
        return error_set(err, STATUS_INVALID, "nobody knows where the recovery ended");
    all->due_lsn = archived_lsn(event) > all->end_lsn ? archived_lsn(event) : all->end_lsn;
    all->server_lsn = pg_lsn_parse(json_text(event, "server_lsn", ""));
    return status == STATUS_OK ? present_read(all->record, present_event(all->record, NULL),
                                              all->arena, &all->primary, err)
                               : status;
}

static double rpo_s(const struct restoring *all)
{
    return all->first_beyond_ns == 0
               ? 0
               : (double) (all->last_ns - all->first_beyond_ns) / NS_PER_SECOND;
}

static uint64_t rpo_bytes(const struct restoring *all)
{
    return all->server_lsn <= all->end_lsn ? 0 : all->server_lsn - all->end_lsn;
}

static int64_t took_ms(const json_t *event)
{
    return json_number(event, "fetch_ms", 0) + json_number(event, "recovery_ms", 0);
}

/*
 * PostgreSQL takes a hole, and any error of its restore_command, for the end of the archive, and
 * opens without a word. The last record may go on in a segment that is not archived yet, so the
 * recovery may end within the last one that is: there the tokens decide.
 */
static bool opened_short(const struct restoring *all, const json_t *event)
{
    return all->end_lsn > 0 &&
           all->end_lsn + (uint64_t) json_number(event, "segment_bytes", 0) <= archived_lsn(event);
}

static void conclude_short(const struct restoring *all, const json_t *event,
                           struct check_result *result)
{
    check_conclude(
        result, VERDICT_FAIL,
        "the restored server opened short, without an error: at %s on timeline %" PRId64
        ", and the primary, on timeline %" PRId64 ", had been told that all up to %s is archived",
        json_text(last_of(event), "lsn", "?"), json_number(last_of(event), "timeline", 0),
        json_number(record_last(all->record, "timeline"), "timeline", 0),
        json_text(event, "archived_lsn", "?"));
}

/* A whole segment that the server had finished before the last one is missing in what came back. */
static bool is_behind(const struct restoring *all, const json_t *event)
{
    uint64_t server = all->server_lsn;
    uint64_t segment = (uint64_t) json_number(event, "segment_bytes", 0);

    return segment > 0 && all->end_lsn + 2 * segment <= server - server % segment;
}

/* The first thing that was wrong with the restored server, by its examination; NULL: nothing. */
static const char *first_fault(const json_t *event, struct check_result *result)
{
    const char *fault = NULL;
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(event, "examined"), i, one)
    {
        const json_t *error = json_object_get(one, "error");
        const json_t *problems = json_object_get(one, "problems");
        if (error != NULL)
            check_unjudged(result, "%s of the restored server: %s", json_text(one, "method", "?"),
                           json_text(error, "message", "?"));
        else if (!json_flag(one, "ok", false) && fault == NULL)
            fault = json_array_size(problems) > 0 ? json_string_value(json_array_get(problems, 0))
                                                  : json_text(one, "method", "?");
    }
    return fault;
}

/* True when it has failed. */
static bool conclude_wrong(const struct restoring *all, const json_t *event,
                           struct check_result *result)
{
    const char *target = json_text(json_object_get(event, "target"), "at", "");
    const char *fault = first_fault(event, result);

    if (opened_short(all, event))
        conclude_short(all, event, result);
    else if (all->missing > 0)
        check_conclude(result, VERDICT_FAIL,
                       "%" PRIu64
                       " acknowledged commits from before the end of the archive did not "
                       "come back, first of %s",
                       all->missing, all->example);
    else if (all->strange > 0)
        check_conclude(result, VERDICT_FAIL,
                       "%" PRIu64 " commits came back that the cluster does not have: the archive "
                       "leads to another timeline",
                       all->strange);
    else if (all->early > 0)
        check_conclude(result, VERDICT_FAIL,
                       "%" PRIu64 " commits came back from behind the position at which the "
                       "recovery ended",
                       all->early);
    else if (all->restored.odd_count > all->primary.odd_count)
        check_conclude(result, VERDICT_FAIL,
                       "%zu transactions came back torn, twice or with other content",
                       all->restored.odd_count);
    else if (fault != NULL)
        check_conclude(result, VERDICT_FAIL, "the restored server is damaged: %s", fault);
    else if (all->end_lsn < pg_lsn_parse(target))
        check_conclude(result, VERDICT_FAIL, "the recovery ended at %s, before the point %s",
                       json_text(last_of(event), "lsn", "?"), target);
    else if (all->most_ms > 0 && took_ms(event) > all->most_ms)
        check_conclude(result, VERDICT_FAIL, "the restore took %.1f s, bound %.1f s",
                       (double) took_ms(event) / 1000, (double) all->most_ms / 1000);
    else
        return false;
    return true;
}

/* Why nothing wrong is no pass; NULL: it is one. */
static const char *doubt_of(const struct restoring *all, const json_t *event)
{
    if (all->back == 0)
        return "the archive ends before the first commit of the run";
    if (json_number(event, "slowed_bytes", -1) == 0)
        return "the store was to be slow, and the archiver found another way to it";
    if (json_object_get(event, "target") != NULL)
        return NULL;
    if (is_behind(all, event))
        return arena_printf(all->arena,
                            "the recovery ended at %s, and the server had finished whole segments "
                            "up to %s: the archive is behind",
                            json_text(last_of(event), "lsn", "?"),
                            json_text(event, "server_lsn", "?"));
    if (all->beyond > 0 && json_object_get(event, "archived_lsn") == NULL)
        return "the last commits did not come back, and the primary did not say how far it had "
               "archived";
    return NULL;
}

static void conclude_right(const struct restoring *all, const json_t *event,
                           struct check_result *result)
{
    const char *target = json_text(json_object_get(event, "target"), "at", NULL);
    int64_t slowed = json_number(event, "slowed_bytes", 0);
    const char *back = arena_printf(
        all->arena, "%" PRIu64 " of %" PRIu64 " acknowledged commits came back in %.1f s%s",
        all->back, all->judged, (double) took_ms(event) / 1000,
        slowed > 0
            ? arena_printf(all->arena, " (%.1f MiB from a slow store)", (double) slowed / 0x1p20)
            : "");

    if (target != NULL)
        check_conclude(
            result, VERDICT_PASS,
            "%s, all up to %s and none from behind it: the first position after the last "
            "fault was %s",
            back, json_text(last_of(event), "lsn", "?"), target);
    else if (all->beyond > 0)
        check_conclude(result, VERDICT_PASS,
                       "%s; the last %.1f s of them, %.1f MiB, were not archived yet", back,
                       rpo_s(all), (double) rpo_bytes(all) / 0x1p20);
    else
        check_conclude(result, VERDICT_PASS, "%s", back);
}

/* What lies behind a point was left out on purpose: that is no RPO. */
static void add_details(const struct restoring *all, const json_t *event,
                        struct check_result *result)
{
    result->value = json_integer((json_int_t) all->missing);
    result->bound = json_integer(0);
    if (json_object_get(event, "target") == NULL)
        check_detail(result, "rpo",
                     json_pack("{s:I, s:I, s:f}", "transactions", (json_int_t) all->beyond, "bytes",
                               (json_int_t) rpo_bytes(all), "ms", 1000 * rpo_s(all)));
    check_detail(result, "took_ms", json_integer(took_ms(event)));
    check_detail(result, "ended", json_deep_copy(last_of(event)));
    check_detail(result, "examined", json_deep_copy(json_object_get(event, "examined")));
}

/* No tokens to compare. No room, no program, no answer: that says nothing of the archive. */
static void conclude_without(const struct restoring *all, const json_t *event,
                             struct check_result *result)
{
    const json_t *error = json_object_get(event, "error");
    bool broken = strcmp(json_text(error, "code", ""), status_name(STATUS_FAILED)) == 0;

    if (error != NULL)
        check_conclude(result, broken ? VERDICT_FAIL : VERDICT_INCONCLUSIVE, "%s",
                       json_text(error, "message", "?"));
    else if (opened_short(all, event))
        conclude_short(all, event, result);
    else
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       event == NULL ? "nothing was restored"
                                     : "the archive ends before the run began");
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    const json_t *event = record_last(record, "restore");
    struct restoring all = {.record = record,
                            .arena = arena,
                            .end_lsn = pg_lsn_parse(json_text(last_of(event), "lsn", "")),
                            .most_ms = json_number(params, "max", 0)};

    ret_result->unit = "transactions";
    ret_result->evidence = "ledger/";
    if (json_object_get(event, "file") == NULL || present_event(record, NULL) == NULL) {
        conclude_without(&all, event, ret_result);
        return STATUS_OK;
    }
    enum status status = load(&all, event, err);
    if (status != STATUS_OK)
        return status;
    if (find_span(&all))
        note_positions(&all);
    judge_tokens(&all);
    add_details(&all, event, ret_result);
    if (conclude_wrong(&all, event, ret_result))
        return STATUS_OK;
    const char *doubt = doubt_of(&all, event);
    if (doubt != NULL)
        check_conclude(ret_result, VERDICT_INCONCLUSIVE, "%s", doubt);
    else
        conclude_right(&all, event, ret_result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "at",
     .type = PARAM_CHOICE,
     .choices = "end|method|time",
     .fallback = "end",
     .help = "the archive's end; the position that the primary had right after the last fault had "
             "begun; the time that it was there then"},
    {.name = "from",
     .type = PARAM_CHOICE,
     .choices = "own|earlier|latest",
     .fallback = "own",
     .help =
         "which base backup: the run's; the newest from before it; whichever the archiver takes "
         "for the latest in the end"},
    {.name = "max",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_C(24) * 3600 * 1000,
     .help = "until the restored server takes writes"},
    {.name = "rate",
     .type = PARAM_THROUGHPUT,
     .minimum = 1024,
     .maximum = INT64_C(1) << 40,
     .help = "a store in S3 gives no more to this restore"},
    {.name = "examine",
     .type = PARAM_BOOLEAN,
     .fallback = "yes",
     .help = "the restored server's relations, a new backup of it, and its checksums"},
    {.name = NULL}};

const struct check check_restore = {
    .name = "restore",
    .summary = "a restore from the archive alone holds every commit up to the archive's end",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_restore.c: a_commit_that_does_not_come_back",
    .params = params,
    .by_name = true,
    .judge = judge,
};
