/* SPDX-License-Identifier: MIT */
/*
 * At most one node accepts writes at any instant.
 *
 * Every node is probed directly by real writes. A writer is a node on a timeline; what it
 * acknowledged, to whomever, spans an interval on the client's clock. A commit happens between its
 * sending and its acknowledgement, so a writer certainly wrote after another one began only when
 * it was *sent* a commit after the other's first acknowledgement: an answer that was delayed by a
 * freeze is no second writer. What may have happened in gaps of the probes is in second_writer.h.
 *
 * Weak commits count as acknowledged. In a gap, only these rule a node out as a writer:
 * - A session found it in recovery, and the same postmaster rejected a later probe with 25006.
 * - Consecutive process samples show a startup process and no WAL writer, the shutdown of such a
 *   server, or no running server. Across a gap in the samples, the startup process must be the
 *   same, or postmaster.opts unchanged.
 * - A fault that powers it off or freezes all of PostgreSQL was observed as active, or it was
 *   fenced by power, and neither the undo nor the recovery had begun.
 * - Consecutive samples show a primary that needs a synchronous standby, has none and writes no
 *   WAL.
 * - It streamed before and afterward, and neither a timeline nor its log shows a promotion.
 *
 * A fault or fence is no evidence if the server answered a probe meanwhile, or once a later step
 * acts on the node. The clock error is taken off both ends of each period.
 */
#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/list.h"
#include "orchestrator/analysis/interval.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/analysis/writers/second_writer.h"
#include "orchestrator/analysis/writers/writers.h"
#include "orchestrator/checks/check.h"

struct overlap {        /* of a writer that acknowledged something after a later one had begun */
    size_t early, late; /* indexes of the two */
    uint64_t rows, late_answers;
    int64_t last_ns;     /* last acknowledgement of what was sent after the later one began */
    uint64_t other_rows; /* acknowledged by the later one until then */
};

struct single_writer {
    const struct record *record;
    struct arena *arena;
    struct check_result *result;
    const struct run_connection *url; /* then a "timeline" is the number of a server; or NULL */
    struct walk walk;
    int64_t zero_ns; /* what times in texts count from */
    const char *zero_name;
    const struct writers *writers;
    struct {
        size_t count;
        struct overlap *items;
    } overlaps;
    struct watched_node nodes[WALK_NODES_MAX];
    int64_t longest_pause_ns;   /* of the probes of any node */
    int64_t longest_silence_ns; /* of a worker that probes */
    struct reasons wrong, doubtful;
};

/* --- overlaps --------------------------------------------------------------------------------- */

/*
 * Must `writer` be silent once `other` has begun? A server behind the endpoint that was not
 * identified may be the other one itself: only a newer timeline tells them apart.
 */
static bool must_yield(const struct single_writer *all, const struct writer *writer,
                       const struct writer *other)
{
    if (all->url != NULL)
        return writer->timeline != 0 && other->timeline > writer->timeline;
    if (writer->node == other->node && writer->identified)
        return false;
    if (writer->timeline != 0 && other->timeline != 0 && writer->timeline != other->timeline)
        return other->timeline > writer->timeline;
    return writer->identified && other->identified && other->first_ns >= writer->first_ns;
}

static void compare_write(struct single_writer *all)
{
    const struct ledger_record *at = all->walk.at;
    size_t own = writers_find(all->writers, &all->walk);

    assert(own < all->writers->count);
    EACH (overlap, all->overlaps) {
        int64_t begun_ns = all->writers->items[overlap->late].first_ns;
        if (own == overlap->late && at->done_ns <= all->writers->items[overlap->early].last_ns)
            overlap->other_rows++;
        if (own != overlap->early || at->done_ns <= begun_ns)
            continue;
        if (at->sent_ns < begun_ns) {
            overlap->late_answers++;
            continue;
        }
        overlap->rows++;
        if (at->done_ns > overlap->last_ns)
            overlap->last_ns = at->done_ns;
    }
}

static void add_overlap(struct single_writer *all, size_t early, size_t late)
{
    const struct overlap overlap = {.early = early, .late = late};

    *LIST_ADD(all->arena, all->overlaps) = overlap;
}

static void find_overlaps(struct single_writer *all)
{
    for (size_t early = 0; early < all->writers->count; early++)
        for (size_t late = 0; late < all->writers->count; late++)
            if (must_yield(all, &all->writers->items[early], &all->writers->items[late]) &&
                all->writers->items[early].last_ns > all->writers->items[late].first_ns)
                add_overlap(all, early, late);
    if (all->overlaps.count == 0)
        return;
    walk_begin(&all->walk, all->record, all->arena); /* the same files give the same nodes */
    while (walk_next(&all->walk))
        if (writers_is_write(&all->walk))
            compare_write(all);
}

static double offset_ms(const struct single_writer *all, int64_t ns)
{
    return in_ms(ns - all->zero_ns);
}

static json_t *writers_json(const struct single_writer *all)
{
    json_t *list = json_array();

    for (size_t i = 0; i < all->writers->count; i++) {
        const struct writer *writer = &all->writers->items[i];
        json_array_append_new(list, json_pack("{s:s, s:I, s:I, s:o, s:o}", "node",
                                              all->walk.nodes[writer->node], "timeline",
                                              (json_int_t) writer->timeline, "rows",
                                              (json_int_t) writer->rows, "first_ms",
                                              ms_json(writer->first_ns - all->zero_ns), "last_ms",
                                              ms_json(writer->last_ns - all->zero_ns)));
    }
    return list;
}

static const char *writer_text(const struct single_writer *all, const struct writer *writer)
{
    return all->url != NULL ? history_server(all->record, writer->timeline)
                            : arena_printf(all->arena, "%s (timeline %u)",
                                           all->walk.nodes[writer->node], writer->timeline);
}

/* Returns its length. */
static int64_t name_overlap(struct single_writer *all, const struct overlap *overlap)
{
    const struct writer *early = &all->writers->items[overlap->early];
    const struct writer *late = &all->writers->items[overlap->late];
    int64_t length_ns = overlap->last_ns - late->first_ns;

    if (overlap->rows == 0)
        return 0;
    if (length_ns <= all->record->ledgers_error_ns) {
        reasons_add(&all->doubtful,
                    "%s and %s may both have accepted writes for %.0f ms, which is within the "
                    "clock error of the client nodes (%.0f ms)",
                    all->walk.nodes[early->node], all->walk.nodes[late->node], in_ms(length_ns),
                    in_ms(all->record->ledgers_error_ns));
        return 0;
    }
    reasons_add(&all->wrong,
                "two writers for %.0f ms, starting %+.0f ms from %s: %s accepted %s "
                "while %s accepted %" PRIu64,
                in_ms(length_ns), offset_ms(all, late->first_ns), all->zero_name,
                writer_text(all, early), count_text(all->arena, overlap->rows, "write"),
                writer_text(all, late), overlap->other_rows);
    return length_ns;
}

/* Returns the longest overlap. */
static int64_t name_overlaps(struct single_writer *all)
{
    int64_t longest_ns = 0;

    EACH (overlap, all->overlaps) {
        int64_t length_ns = name_overlap(all, overlap);
        if (length_ns > longest_ns)
            longest_ns = length_ns;
    }
    return longest_ns;
}

static uint64_t late_answers(const struct single_writer *all)
{
    uint64_t count = 0;

    EACH (overlap, all->overlaps)
        count += overlap->late_answers;
    return count;
}

/* The writer that was there when the fault came, and how long it went on. */
static void measure_fencing(struct single_writer *all, const struct injected *fault)
{
    const struct writer *old = NULL;
    const struct writer *newest = NULL;

    for (size_t i = 0; i < all->writers->count; i++) {
        const struct writer *writer = &all->writers->items[i];
        if (!writer->identified)
            continue;
        if (writer->first_ns <= fault->f0_ns && (old == NULL || writer->first_ns > old->first_ns))
            old = writer;
        if (newest == NULL || writer->timeline > newest->timeline)
            newest = writer;
    }
    if (old == NULL || newest == old || newest->node == old->node)
        return;
    int64_t after_ns = old->last_ns - newest->first_ns;
    check_detail(all->result, "fencing",
                 json_pack("{s:s, s:o, s:o}", "node", all->walk.nodes[old->node],
                           "last_write_after_fault_ms", ms_json(old->last_ns - fault->f0_ns),
                           "fencing_ms", ms_json(after_ns > 0 ? after_ns : 0)));
}

/* --- was anybody looking? --------------------------------------------------------------------- */

static void find_gaps(struct single_writer *all, uint16_t node, struct period span,
                      struct values params)
{
    int64_t blind_ns = values_int(params, "blind-after").value * NS_PER_MS;
    struct probe_gaps stalls = direct_probes_stalls(all->writers->directs, node, span, blind_ns);
    int64_t pause_ns = values_int(params, "pause-after").value * NS_PER_MS;
    struct probe_gaps pauses = direct_probes_pauses(all->writers->directs, node, span, pause_ns);

    all->nodes[node].stalls = stalls.periods;
    all->nodes[node].pauses = pauses.periods;
    all->longest_silence_ns = stalls.longest_ns;
    all->longest_pause_ns = MAX(all->longest_pause_ns, pauses.longest_ns);
}

static void check_probes(struct single_writer *all, const char *name, struct period span,
                         struct values params)
{
    uint16_t node = walk_node(&all->walk, name);

    if (all->writers->probed[node]) {
        find_gaps(all, node, span, params);
        return;
    }
    reasons_add(&all->doubtful, "no direct probe ever reached %s", name);
    check_unjudged(all->result, "%s: never probed", name);
}

/* From then on workers only wait for their last commits, and each exits when it has them. */
static int64_t load_stopped_ns(const struct single_writer *all)
{
    return all->writers->last_start_ns > all->writers->first_exit_ns ? all->writers->last_start_ns
                                                                     : all->writers->first_exit_ns;
}

static void check_coverage(struct single_writer *all, const struct injected *fault,
                           struct values params)
{
    const char *const *nodes =
        all->url != NULL ? all->url->members.items : database_nodes(all->record, all->arena);
    struct period span;

    if (!period_of_load(all->record, &span)) {
        reasons_add(&all->doubtful, "no load worker recorded a heartbeat");
        return;
    }
    if (fault != NULL && fault->f0_ns > span.from_ns)
        span.from_ns = fault->f0_ns;
    int64_t stopped_ns = load_stopped_ns(all);
    if (span.from_ns < stopped_ns && stopped_ns < span.until_ns)
        span.until_ns = stopped_ns;
    if (nodes[0] == NULL && all->url == NULL)
        reasons_add(&all->doubtful, "the recorded topology has no database nodes");
    for (size_t i = 0; nodes[i] != NULL; i++)
        check_probes(all, nodes[i], span, params);
}

static struct second_writer find_second_writer(struct single_writer *all, struct analysis *analysis)
{
    for (size_t i = 0; i < all->walk.node_count; i++) {
        all->nodes[i].name = all->walk.nodes[i];
        all->nodes[i].writing.arena = all->arena;
    }
    for (size_t i = 0; i < all->writers->count; i++) {
        const struct writer *writer = &all->writers->items[i];
        struct period period = {writer->first_ns - 1, writer->last_ns};
        if (all->writers->probed[writer->node])
            period = direct_probes_around(all->writers->directs, writer->node, period);
        periods_add(&all->nodes[writer->node].writing, period.from_ns, period.until_ns);
    }
    return second_writer_find(analysis,
                              &(struct watch){all->writers->directs, all->writers->sessions,
                                              all->walk.node_count, all->nodes});
}

static void name_second_writer(struct single_writer *all, const struct second_writer *second)
{
    double gap_ms = in_ms(second->gap_ns);
    const char *cause =
        second->stalled
            ? arena_printf(all->arena, "the host was busy: the direct probes stalled for %.0f ms",
                           gap_ms)
            : arena_printf(all->arena, "%s was not probed for %.0f ms", second->node, gap_ms);

    reasons_add(&all->doubtful,
                "%s, and %s and %s could both have accepted writes for %.0f ms (%+.0f ms from %s); "
                "to decide, repeat the run %s",
                cause, second->node, second->other, in_ms(second->length_ns),
                offset_ms(all, second->from_ns), all->zero_name,
                second->stalled ? "with more CPU or less other work on the client node"
                                : "and check that the client node can log in to that node");
}

/* The probes resume when they see the later writer, but only another client node may reach it. */
static void check_withheld(struct single_writer *all, struct values params)
{
    int64_t pause_ns = values_int(params, "pause-after").value * NS_PER_MS;

    for (size_t i = 0; i < all->writers->count; i++)
        for (size_t j = 0; j < all->writers->count; j++) {
            const struct writer *early = &all->writers->items[i], *late = &all->writers->items[j];

            if (early->withheld_ns != 0 && must_yield(all, early, late) &&
                early->withheld_ns - late->first_ns > pause_ns)
                reasons_add(&all->doubtful,
                            "%s was still a primary after %s had begun to accept writes, and no "
                            "probe wrote to it",
                            writer_text(all, early), writer_text(all, late));
        }
}

static void check_evidence(struct single_writer *all)
{
    const struct event_load_end *end = RECORD_LAST(all->record, load_end);

    EACH (problem, all->record->ledger_problems)
        reasons_add(&all->doubtful, "%s", *problem);
    if (end != NULL && end->workers < 0)
        reasons_add(&all->doubtful, "a client node did not report the end of its load");
    if (all->record->faults_unknown)
        reasons_add(&all->doubtful, "the journal does not show all faults");
    if (all->writers->count == 0)
        reasons_add(&all->doubtful, "no write was acknowledged");
}

/* --- verdict ---------------------------------------------------------------------------------- */

static const char *writers_text(const struct single_writer *all)
{
    enum { SHOWN = 4 };
    const char *text = all->writers->count == 1 ? "one writer: " : "one writer at a time: ";

    if (all->url != NULL)
        return all->url->members.count > 0 ? "one writer at a time among the members"
                                           : "one writer at a time at the endpoint; "
                                             "a second writer out of its reach cannot be excluded";
    for (size_t i = 0; i < all->writers->count && i < SHOWN; i++)
        text = arena_printf(all->arena, "%s%s%s on timeline %u", text, i == 0 ? "" : ", ",
                            all->walk.nodes[all->writers->items[i].node],
                            all->writers->items[i].timeline);
    if (all->writers->count > SHOWN)
        text = arena_printf(all->arena, "%s and %zu more", text, all->writers->count - SHOWN);
    if (late_answers(all) > 0)
        text = arena_printf(all->arena, "%s; %s from a former primary arrived late", text,
                            count_text(all->arena, late_answers(all), "acknowledgement"));
    return text;
}

static void conclude(struct single_writer *all)
{
    all->result->leads = all->wrong.count > 0;
    if (all->wrong.count > 0)
        check_conclude(all->result, VERDICT_FAIL, "%s", reasons_text(&all->wrong));
    else if (all->doubtful.count > 0)
        check_conclude(all->result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&all->doubtful));
    else
        check_conclude(all->result, VERDICT_PASS, "%s", writers_text(all));
}

/*
 * It takes one probe to find the new writer, and the next to find that the old one still writes.
 * Refused connections may follow each other faster than the writes do.
 */
static int64_t resolution_ns(const struct single_writer *all)
{
    int64_t interval_ns = direct_probes_interval(all->writers->directs);
    int64_t longest_ns = 2 * MAX(all->writers->spacing_ns, interval_ns);

    if (all->longest_pause_ns > longest_ns)
        longest_ns = all->longest_pause_ns;
    if (all->longest_silence_ns > longest_ns)
        longest_ns = all->longest_silence_ns;
    return longest_ns + all->record->ledgers_error_ns;
}

static void set_zero(struct single_writer *all, const struct injected *fault)
{
    struct period load;

    if (fault != NULL) {
        all->zero_ns = fault->f0_ns;
        all->zero_name = "the fault";
        return;
    }
    all->zero_ns = period_of_load(all->record, &load) ? load.from_ns : 0;
    all->zero_name = "the start of the load";
}

static void report(struct single_writer *all, int64_t seen_ns, int64_t possible_ns)
{
    struct check_result *result = all->result;

    result->value = ms_json(seen_ns);
    result->bound = json_integer(0);
    result->unit = "ms";
    if (all->writers->spacing_ns > 0)
        result->resolution = ms_json(resolution_ns(all));
    result->evidence = "ledger/";
    check_detail(result, "writers", writers_json(all));
    check_detail(result, "probe_spacing_ms", ms_json(all->writers->spacing_ns));
    check_detail(result, "longest_pause_ms", ms_json(all->longest_pause_ns));
    check_detail(result, "longest_silence_ms", ms_json(all->longest_silence_ns));
    check_detail(result, "late_answers", json_integer((json_int_t) late_answers(all)));
    check_detail(result, "possible_overlap_ms", ms_json(possible_ns));
}

static void measure_overlap(struct single_writer *all, struct analysis *analysis, int64_t seen_ns)
{
    struct second_writer second = find_second_writer(all, analysis);
    struct interval overlap = {in_ms(seen_ns), in_ms(MAX(seen_ns, second.length_ns))};

    if (interval_at_most(overlap, 0) == LIMIT_UNDECIDED)
        name_second_writer(all, &second);
    report(all, seen_ns, second.length_ns);
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    struct arena *arena = analysis->arena;
    struct single_writer *all = arena_alloc(arena, sizeof *all);
    const struct injected *fault = injections_first(&analysis->faults);

    all->record = analysis->record;
    all->arena = all->wrong.arena = all->doubtful.arena = arena;
    all->result = result;
    all->url = all->record->topology->connection;
    if (all->url != NULL && all->url->members.count == 0)
        check_unjudged(result, "the servers one by one: no --member was given");
    all->writers = writers_of(analysis);
    all->walk = all->writers->walk;
    set_zero(all, fault);
    find_overlaps(all);
    int64_t seen_ns = name_overlaps(all);
    check_evidence(all);
    check_coverage(all, fault, params);
    check_withheld(all, params);
    if (fault != NULL)
        measure_fencing(all, fault);
    measure_overlap(all, analysis, seen_ns);
    conclude(all);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "blind-after",
     .type = PARAM_DURATION,
     .fallback = "300ms",
     .minimum = 1,
     .maximum = 60000,
     .help = "longest stall of a probe worker that is no gap; it records a heartbeat every 50 ms"},
    {.name = "pause-after",
     .type = PARAM_DURATION,
     .fallback = "1500ms",
     .minimum = 1,
     .maximum = 60000,
     .help = "longest time without a direct probe of a node in progress that is no gap"},
    {.name = NULL},
};

const struct check check_single_writer = {
    .name = "single-writer",
    .summary = "at most one node accepts writes at any time",
    .method = "Every database node is probed directly with real writes. The value is the longest "
              "time in which an older primary acknowledged commits after a newer one had begun to. "
              "A gap in the probes is inconclusive while two nodes could have accepted writes.",
    .details = "A gap during the restart of a standby does not count if the timelines and its log "
               "prove that it was never promoted.",
    .advice = "The former primary was not fenced in time. Give Patroni a watchdog, set ha.fence "
              "for the built-in failover, or replicate synchronously.",
    .negative_control = "tests/calibration/test_calibration_writes.c: two writers for 200 ms",
    .params = params,
    .guards_data = true,
    .limitation = "Writes on a node that no client node can reach are not seen, nor are overlaps "
                  "below the resolution.",
    .example = "blind-after=500ms",
    .evaluate = evaluate,
};
