/* SPDX-License-Identifier: MIT */
/*
 * The archiver works after the faults, and is faster than the stated load. It is too slow only if
 * its rate is below the load beyond the uncertainty, and its backlog outlasts the run. A failure
 * counts in every run, since WAL that is not archived fills the volume sooner or later.
 */
#include <math.h>

#include "lib/base/units.h"
#include "orchestrator/analysis/causes.h"
#include "orchestrator/analysis/samples/archiver_rate.h"
#include "orchestrator/checks/check.h"

enum { FAILURE_MIN_S = 15 }; /* a shorter measurement may have met one slow upload */

/* In bytes a second; 0 without a stated load. Programs and a running load are measured. */
static double load_rate(const struct record *record)
{
    const struct run_stated_load *load = record->topology->promise.load;
    const struct event_load_rate *measured = RECORD_FIRST(record, load_rate);

    if (load == NULL || measured == NULL)
        return 0;
    return load->wal_bytes_per_second > 0 ? (double) load->wal_bytes_per_second
                                          : measured->wal_bytes_per_second;
}

static const char *rate_text(struct arena *arena, const struct archiver_rate *rate,
                             const struct archiver_figures *figures)
{
    const char *load = figures->load_bytes_per_second > 0
                           ? arena_printf(arena, ", and the stated load writes %.1f MiB/s",
                                          figures->load_bytes_per_second / 0x1p20)
                           : "";

    return arena_printf(arena, "the archiver of %s stores %s%.1f MiB/s (%lld segments in %.1f s)%s",
                        rate->node, figures->at_least ? "at least " : "",
                        figures->bytes_per_second / 0x1p20, (long long) rate->segments,
                        rate->seconds, load);
}

static void judge_rate(struct analysis *analysis, const struct archiver_rate *rate, bool required,
                       double segment_bytes, struct check_result *result)
{
    struct archiver_figures *figures = &result->figures->archiver;
    double load = figures->load_bytes_per_second;
    bool behind = rate->waiting >= ARCHIVER_BACKLOG_MIN;

    figures->node = rate->node;
    figures->segments = rate->segments;
    figures->bytes_per_second = rate->per_second * segment_bytes;
    figures->at_least = isinf(rate->most_per_second);
    figures->text = rate_text(analysis->arena, rate, figures);
    result->value = json_real(figures->bytes_per_second / 0x1p20);
    result->bound = load > 0 ? json_real(load / 0x1p20) : NULL;
    if (!figures->at_least)
        result->resolution =
            json_real((rate->most_per_second - rate->per_second) * segment_bytes / 0x1p20);
    if (rate->most_per_second * segment_bytes < load && behind && rate->seconds >= FAILURE_MIN_S) {
        check_failed_by(result, INT64_MIN); /* no early end makes an archiver slow */
        check_conclude(result, VERDICT_FAIL,
                       "%s, so the WAL volume will fill up; %lld segments were waiting. Upload "
                       "more segments at once, or use faster storage",
                       figures->text, (long long) rate->waiting);
    } else if (figures->bytes_per_second < load && required) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "too close to decide: %s", figures->text);
    } else {
        check_conclude(result, VERDICT_PASS, "%s", figures->text);
        if (figures->bytes_per_second < load && behind)
            check_warning(result, "%s; the scenario archive-rate measures that for longer",
                          figures->text);
    }
}

static void judge_work(const struct record *record, struct check_result *result)
{
    const struct event_archiver_tried *tried = RECORD_LAST(record, archiver_tried);
    const char *blocked = cause_of_blocked_archiver(record, record->arena);

    if (blocked != NULL || (tried != NULL && tried->failed))
        check_conclude(result, VERDICT_FAIL, "%s", blocked != NULL ? blocked : tried->text);
    else if (tried != NULL && tried->text != NULL && result->verdict != VERDICT_FAIL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", tried->text);
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct record *record = analysis->record;
    const struct event_archiver_setup *setup = RECORD_LAST(record, archiver_setup);
    bool required = values_is_true(params, "rate");

    result->unit = "MiB/s";
    result->evidence = "samples/";
    if (setup == NULL) {
        check_conclude(result, VERDICT_SKIPPED, "not evaluated: the topology has no archive");
        return STATUS_OK;
    }
    const struct archiver_rate rate = archiver_rate_find(analysis);
    result->figures->archiver.load_bytes_per_second = load_rate(record);
    if (rate.node != NULL)
        judge_rate(analysis, &rate, required, (double) setup->segment_bytes, result);
    else if (required)
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       "the archiver was not seen to store a backlog of full segments");
    else if (RECORD_LAST(record, archiver_tried) == NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "the archiver was not tried");
    else
        check_conclude(result, VERDICT_PASS, "a segment reached the archive after the recovery");
    judge_work(record, result);
    result->always_counts = result->leads = result->verdict == VERDICT_FAIL;
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "rate",
     .type = PARAM_BOOLEAN,
     .help = "with yes, the run needs a stated load, and must measure the archiver's rate"},
    {.name = NULL},
};

const struct check check_archiver = {
    .name = "archiver",
    .summary = "the archiver works after the faults, and keeps up with the stated load",
    .method = "pg_stat_archiver is sampled while a backlog of full segments is stored. After the "
              "recovery, one more segment must reach the archive.",
    .counts = "when the scenario names it, and whenever it fails",
    .details = "The rate is measured while four full segments wait and no fault is active. It is a "
               "lower bound if the backlog may have been uploaded at once. The check fails if the "
               "rate stays over 10% below the load for 15 s, and the backlog is still there at the "
               "end. Segments that the archiver has dropped do not count. One more segment is "
               "required only if the scenario names the check.",
    .advice = "See docs/tuning.md on how to speed up the archiver.",
    .negative_control = "tests/unit/orchestrator/checks/test_check_archiver.c: "
                        "an_archiver_that_is_slower_than_the_load_fails",
    .params = params,
    .by_name = true,
    .limitation = "The rate is that of one member at the time of the run. Ordeal's WAL does not "
                  "compress, so yours may be archived faster.",
    .example = "rate=yes",
    .needs_agents = true,
    .evaluate = evaluate,
};
