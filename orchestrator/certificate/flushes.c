/* SPDX-License-Identifier: MIT */
/*
 * An NVMe drive counts each loss of power without a prior shutdown. If the counter stays the same,
 * the drive kept its power or was warned, and its cache was never at risk.
 */
#include "orchestrator/certificate/flushes.h"

#include <sys/param.h>

#include "orchestrator/analysis/samples/samples.h"

static bool is_cut_of(const struct result *result, const struct injected *fault, const char *step)
{
    const struct fault *kind = fault_find(fault->fault);

    return kind != NULL && fault->effective && fault->placed && strcmp(fault->step, step) == 0 &&
           result_node_is_database(result, fault->node) &&
           (fault_causes(kind, fault->params.json, NULL) & CAUSES_POWER_LOSS) != 0;
}

/* A power driver that takes one node after the other may have the first back before the last. */
static bool were_all_off(const struct result *result, const char *step)
{
    int64_t last_off_ns = INT64_MIN, first_on_ns = INT64_MAX;
    size_t members = 0, cut = 0;

    EACH (node, result->nodes)
        members += result_node_is_database(result, node->node->name);
    EACH (fault, result->faults) {
        if (!is_cut_of(result, fault, step))
            continue;
        cut++;
        last_off_ns = MAX(last_off_ns, fault->f1_ns);
        if (fault->undone_ns != 0)
            first_on_ns = MIN(first_on_ns, fault->undone_ns);
    }
    return cut == members && last_off_ns < first_on_ns;
}

const char *flushes_step(const struct result *result)
{
    EACH (step, result->run->scenario.method)
        if (step->only_if != NULL && were_all_off(result, step->name))
            return step->name;
    return NULL;
}

/* ---- the counters ---- */

/* A sum, because the drives of a node may swap their names in a boot. */
struct counters {
    size_t drives; /* 0: unknown */
    uint64_t sum;
};

static struct counters counters_of(const struct nvme_sample *sample)
{
    struct counters all = {0};

    EACH (drive, sample->drives) {
        if (!drive->unsafe_shutdowns.known)
            return (struct counters){0};
        all.drives++;
        all.sum += (uint64_t) drive->unsafe_shutdowns.value;
    }
    return all;
}

enum evidence { CUT_CONFIRMED, CUT_NOT_COUNTED, CUT_UNKNOWN, CUT_EVIDENCES };

/*
 * Each fault on the node, such as the trial, may have raised the counters. The first sample is
 * compared with the last, since the uptimes of a node that boots twice overlap.
 */
static enum evidence evidence_of(const struct result *result, const struct injected *cut)
{
    struct record_stream *stream = samples_stream(result->analysis, cut->node, "nvme");
    struct sample_cursor at = samples_in(stream, (struct sample_range){INT64_MIN, INT64_MAX, 0});
    struct counters first = {0}, last = {0};
    size_t faults = 0;

    while (samples_next(&at))
        *(first.drives == 0 ? &first : &last) = counters_of(at.nvme);
    EACH (other, result->faults)
        faults += strcmp(other->node, cut->node) == 0;
    if (first.drives == 0 || first.drives != last.drives)
        return CUT_UNKNOWN;
    return last.sum >= first.sum + faults * first.drives ? CUT_CONFIRMED : CUT_NOT_COUNTED;
}

const char *flushes_note(struct arena *arena, const struct result *result)
{
    static const char *const words[] = {[CUT_CONFIRMED] = "confirm a real cut",
                                        [CUT_NOT_COUNTED] = "do NOT confirm a real cut",
                                        [CUT_UNKNOWN] =
                                            "are unknown, so a real cut is not confirmed"};
    const char *step = flushes_step(result), *nodes[CUT_EVIDENCES] = {NULL};
    int64_t first_ns = INT64_MAX, last_ns = 0;

    if (step == NULL)
        return NULL;
    EACH (fault, result->faults) {
        if (!is_cut_of(result, fault, step))
            continue;
        const char **list = &nodes[evidence_of(result, fault)];
        *list = *list == NULL ? fault->node : arena_printf(arena, "%s, %s", *list, fault->node);
        first_ns = MIN(first_ns, fault->f0_ns);
        last_ns = MAX(last_ns, fault->f1_ns);
    }
    const char *text = arena_printf(
        arena, "all nodes lost power within %.1f s%s", in_ms(last_ns - first_ns) / 1000,
        result->figures.commits.verified && result->figures.commits.lost == 0
            ? "; the cluster kept its commits, which does not show that each drive honors flushes"
            : "");
    for (size_t i = 0; i < CUT_EVIDENCES; i++)
        if (nodes[i] != NULL)
            text = arena_printf(arena, "%s; the counters of unsafe shutdowns on %s %s", text,
                                nodes[i], words[i]);
    return text;
}
