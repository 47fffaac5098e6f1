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

/* Of the last sample in which every drive has one. */
static struct counters read_counters(struct record_stream *stream, struct sample_range range)
{
    struct counters last = {0};

    for (struct sample_cursor at = samples_in(stream, range); samples_next(&at);) {
        struct counters now = {0};

        EACH (drive, at.nvme->drives) {
            now.drives += drive->unsafe_shutdowns.known;
            now.sum += (uint64_t) drive->unsafe_shutdowns.value;
        }
        if (now.drives == at.nvme->drives.count)
            last = now;
    }
    return last;
}

enum evidence { CUT_CONFIRMED, CUT_NOT_COUNTED, CUT_UNKNOWN, CUT_EVIDENCES };

/* Other faults on the node, such as the trial before it, may have raised the counters, too. */
static enum evidence evidence_of(const struct result *result, const struct injected *cut)
{
    struct record_stream *stream = samples_stream(result->analysis, cut->node, "nvme");
    struct sample_range earlier = {.from_ns = INT64_MIN, .to_ns = cut->f0_ns};
    struct sample_range later = {.from_ns = cut->f1_ns, .to_ns = INT64_MAX};

    EACH (other, result->faults) {
        if (other == cut || strcmp(other->node, cut->node) != 0)
            continue;
        if (other->f0_ns < cut->f0_ns)
            earlier.from_ns = MAX(earlier.from_ns, other->f1_ns);
        else
            later.to_ns = MIN(later.to_ns, other->f0_ns);
    }
    const struct counters before = read_counters(stream, earlier);
    const struct counters after = read_counters(stream, later);
    if (before.drives == 0 || before.drives != after.drives)
        return CUT_UNKNOWN;
    return after.sum >= before.sum + before.drives ? CUT_CONFIRMED : CUT_NOT_COUNTED;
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
