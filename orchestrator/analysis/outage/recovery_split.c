/* SPDX-License-Identifier: MIT */
/*
 * By the kernel samples. Before a rewind, crash recovery runs in single-user mode, without a
 * postmaster. A member without any process is being rewound or copied, or waits for that.
 */
#include "orchestrator/analysis/outage/recovery_split.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/phase_settings.h"
#include "orchestrator/analysis/samples/samples.h"

enum { SAMPLE_HOLDS_MS = 11000 }; /* a thinned file has one in 10 s */

struct split {
    const char *node;
    int64_t crash_ns, stopped_ns, replay_ns;
    int64_t syncing_ns;         /* the part of the crash recovery that syncs files */
    int64_t restoring_ns;       /* the part of the replay in restore_command */
    int64_t redo_from, redo_to; /* of the crash recovery */
};

static void take_sample(struct split *split, const struct kernel_sample *sample, int64_t ns)
{
    int64_t position = sample->redo_position.value;

    if (sample->startup == NULL || strcmp(sample->startup, "waiting") == 0 ||
        (sample->pg != NULL && sample_class_runs(sample->pg->walwriter))) /* a primary */
        return;
    bool syncs = strcmp(sample->startup, "syncing") == 0;
    if (strcmp(sample->startup, "down") == 0) {
        split->stopped_ns += ns;
    } else if (!syncs && sample->pg != NULL && sample_class_runs(sample->pg->postmaster)) {
        split->replay_ns += ns;
        split->restoring_ns += strcmp(sample->startup, "restoring") == 0 ? ns : 0;
    } else {
        if (!syncs && split->crash_ns == split->syncing_ns) /* it had waited for its HA manager */
            split->stopped_ns = 0;
        split->crash_ns += ns;
        split->syncing_ns += syncs ? ns : 0;
        split->redo_from = split->redo_from == 0 ? position : split->redo_from;
        split->redo_to = MAX(split->redo_to, position);
    }
}

static int64_t total_ns(const struct split *split)
{
    return split->crash_ns + split->stopped_ns + split->replay_ns;
}

static struct split split_of(struct analysis *analysis, const char *node, struct sample_range range)
{
    struct sample_cursor at = samples_in(samples_stream(analysis, node, "kernel"), range);
    struct split split = {.node = node};

    for (int64_t last_ns = range.from_ns; samples_next(&at); last_ns = at.ns)
        take_sample(&split, at.kernel, MIN(at.ns - last_ns, SAMPLE_HOLDS_MS * NS_PER_MS));
    return split;
}

/* A rewind, and the replay after it, also go back to the last checkpoint. */
static const char *setting_of(struct analysis *analysis, const struct split *split, int64_t end_ns)
{
    struct outage_phases phases = {
        .ns = {[OUTAGE_FILE_SYNC] = split->syncing_ns, [OUTAGE_REDO] = total_ns(split)},
        .redo_bytes = split->redo_to - split->redo_from,
        .largest = split->syncing_ns > total_ns(split) / 2 ? OUTAGE_FILE_SYNC : OUTAGE_REDO};
    struct sample_cursor at = samples_in(samples_stream(analysis, split->node, "postgres"),
                                         (struct sample_range){end_ns, INT64_MAX, 0});

    if (split->restoring_ns > total_ns(split) / 2)
        return "restore_command";
    RECORD_EACH (analysis->record, member_rebuilt, rebuilt)
        if (strcmp(rebuilt->node, split->node) == 0 && split->stopped_ns > total_ns(split) / 2)
            return "the size of the data; ha.rebuild-time allows for that";
    if (!samples_next(&at))
        return NULL;
    return phase_settings(&(struct phase_evidence){
        .analysis = analysis, .phases = &phases, .values = at.postgres->views.outage_settings});
}

const char *recovery_split_text(struct analysis *analysis, const struct event_recovered *recovered)
{
    struct arena *arena = analysis->arena;
    struct opt_int end = record_time(analysis->record, &recovered->head);
    struct sample_range range = {end.value - recovered->ms * NS_PER_MS, end.value, 0};
    struct split slowest = {0};

    for (const char *const *node = database_nodes(analysis->record, arena);
         end.known && *node != NULL; node++) {
        const struct split split = split_of(analysis, *node, range);

        if (total_ns(&split) > total_ns(&slowest))
            slowest = split;
    }
    if (slowest.node == NULL)
        return NULL;
    const char *setting = setting_of(analysis, &slowest, end.value);
    int64_t mib = (slowest.redo_to - slowest.redo_from) >> 20;
    return arena_printf(
        arena,
        "%s needed %.0f s of crash recovery%s, %.0f s of rewind or copy and %.0f s of replay%s%s",
        slowest.node, in_ms(slowest.crash_ns) / 1000,
        mib > 0 ? arena_printf(arena, " (%lld MiB of WAL)", (long long) mib) : "",
        in_ms(slowest.stopped_ns) / 1000, in_ms(slowest.replay_ns) / 1000,
        setting != NULL ? ", governed by " : "", setting != NULL ? setting : "");
}
