/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/ledger/unreplicated.h"

#include <string.h>

#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/samples/samples.h"

#define NEVER_EMPTY "synchronous_standby_names must never be empty"

struct findings {
    struct arena *arena;
    bool strict;     /* the promise is `quorum` */
    int64_t zero_ns; /* what times count from */
    const char *zero_name;
    struct unreplicated found;
};

const char *unreplicated_advice(const struct record *record)
{
    const struct event_ha_settings *settings = RECORD_LAST(record, ha_settings);

    if (settings != NULL && settings->durability_advice != NULL)
        return settings->durability_advice;
    const char *mode = settings != NULL ? values_text(settings->values, "synchronous_mode") : NULL;
    if (mode == NULL)
        return NEVER_EMPTY;
    bool strict = values_is_true(settings->values, "synchronous_mode_strict");
    if (strcmp(mode, "off") == 0)
        return strict ? NEVER_EMPTY ": set synchronous_mode"
                      : NEVER_EMPTY ": set synchronous_mode and synchronous_mode_strict";
    if (!strict)
        return NEVER_EMPTY ": set synchronous_mode_strict";
    return "that happened although synchronous_mode_strict was on when the run began: see "
           "Patroni's log, or `docker logs` for a container";
}

static void set_zero(struct findings *all, const struct record *record,
                     const struct injections *faults)
{
    const struct injected *first = injections_first(faults);
    struct period load = {0};

    all->zero_name = first != NULL ? "the first fault" : "the start of the load";
    if (first != NULL)
        all->zero_ns = first->f0_ns;
    else
        all->zero_ns = period_of_load(record, &load) ? load.from_ns : 0;
}

static void add_commits(struct findings *all, const char *node, const char *setting,
                        const struct commit_span *span)
{
    all->found.broken += all->strict ? span->count : 0;
    json_array_append_new(all->found.periods,
                          json_pack("{s:s, s:s, s:I, s:o, s:o}", "node", node, "setting", setting,
                                    "commits", (json_int_t) span->count, "from_ms",
                                    ms_json(span->first_ns - all->zero_ns), "to_ms",
                                    ms_json(span->last_ns - all->zero_ns)));
}

static const char *commits_text(const struct findings *all, const char *node, const char *setting,
                                const struct commit_span *span)
{
    return arena_printf(all->arena,
                        "%s acknowledged %s without %s (%s) between %+.1f s and "
                        "%+.1f s from %s",
                        node, count_text(all->arena, span->count, "commit"),
                        all->strict ? "the quorum" : "a synchronous standby", setting,
                        in_seconds(span->first_ns - all->zero_ns),
                        in_seconds(span->last_ns - all->zero_ns), all->zero_name);
}

static void report_empty(struct findings *all, const char *node, const struct commit_span *span,
                         int64_t sampled_ns)
{
    static const char setting[] = "synchronous_standby_names = ''";
    /* the commits may lie in several periods, and a short period may fall between two samples */
    int64_t length_ns = sampled_ns > 0 ? sampled_ns : span->last_ns - span->first_ns;

    if (span->count > 0)
        add_commits(all, node, setting, span);
    if (all->strict && span->count > 0)
        LIST_ADD(all->arena, all->found.failures, commits_text(all, node, setting, span));
    else if (span->count > 0 || sampled_ns > 0)
        LIST_ADD(all->arena, all->found.warnings,
                 arena_printf(all->arena,
                              "%s had no synchronous standby for about %.1f s (%s) and "
                              "acknowledged %s in that time",
                              node, in_seconds(length_ns), setting,
                              count_text(all->arena, span->count, "commit")));
}

static void report_commits(struct findings *all, const char *node, const char *setting,
                           const struct commit_span *span)
{
    if (span->count == 0)
        return;
    add_commits(all, node, setting, span);
    if (all->strict)
        LIST_ADD(all->arena, all->found.failures, commits_text(all, node, setting, span));
    else
        LIST_ADD(all->arena, all->found.warnings, commits_text(all, node, setting, span));
}

/* Why the samples of a node's server cannot be read; NULL: they can, or the run took none. */
static const char *samples_problem(struct analysis *analysis, const char *node)
{
    struct record_stream *stream = samples_stream(analysis, node, "postgres");

    if (stream == NULL)
        return RECORD_LAST(analysis->record, samples_start) == NULL ? NULL
                                                                    : "its samples are missing";
    struct sample_cursor at =
        samples_in(stream, (struct sample_range){.from_ns = INT64_MIN, .to_ns = INT64_MAX});
    while (samples_next(&at))
        continue;
    if (stream->thinned)
        return "its samples were thinned";
    return at.problem == NULL && stream->cut_off ? "its samples are cut off" : at.problem;
}

static void report_unsampled(struct findings *all, struct analysis *analysis, const char *node)
{
    const char *problem = all->strict ? samples_problem(analysis, node) : NULL;

    LIST_ADD(all->arena, all->found.unsampled, node);
    if (problem != NULL)
        LIST_ADD(all->arena, all->found.doubts,
                 arena_printf(all->arena, "synchronous_standby_names on %s is unknown: %s", node,
                              problem));
}

static void report_node(struct findings *all, const struct tokens *tokens, size_t index)
{
    const struct token_writer *writer = &tokens->writers[index];
    const char *node = tokens->walk.nodes[index];

    report_empty(all, node, &writer->alone,
                 tokens->sync_set == NULL ? 0 : sync_set_empty_ns(tokens->sync_set, node));
    for (int level = LEDGER_OFF; level < LEDGER_ON; level++)
        report_commits(all, node,
                       arena_printf(all->arena, "synchronous_commit = %s",
                                    ledger_level_name((enum ledger_level) level)),
                       &writer->below[level]);
    report_commits(all, node, "not yet flushed by the standbys", &writer->early);
    if (writer->file_lost > 0)
        LIST_ADD(all->arena, all->found.warnings,
                 arena_printf(all->arena,
                              "sessions on %s reloaded an empty postgresql.conf, so "
                              "synchronous_standby_names is unknown for %s",
                              node, count_text(all->arena, writer->file_lost, "commit")));
    if (writer->needs_samples && !sync_set_was_sampled(tokens->sync_set, node))
        report_unsampled(all, tokens->analysis, node);
}

struct unreplicated unreplicated_find(const struct tokens *tokens, const struct injections *faults)
{
    const struct record *record = tokens->walk.record;
    struct findings all = {.arena = tokens->walk.arena,
                           .strict = record->topology->promise.durability == PROMISE_QUORUM,
                           .found.periods = json_array()};

    set_zero(&all, record, faults);
    for (size_t i = 0; i < tokens->walk.node_count; i++)
        report_node(&all, tokens, i);
    return all.found;
}
