/* SPDX-License-Identifier: MIT */
/*
 * A WAL sender is in the state `streaming` once its standby has caught up. The copy is measured by
 * the free space of the volume, so that it does not matter which program makes it.
 */
#include "orchestrator/analysis/samples/redundancy.h"

#include <string.h>
#include <sys/param.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "orchestrator/analysis/expectations.h"
#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/samples/samples.h"

enum { KIB = 1024, LEAST_GROWTH_KIB = 1024, CLOSED_MS = 500 /* by then its old sender is gone */ };

static struct sample_cursor samples_after(struct analysis *analysis, const char *node,
                                          const char *stream, int64_t from_ns)
{
    return samples_in(samples_stream(analysis, node, stream),
                      (struct sample_range){from_ns, INT64_MAX, 0});
}

static const char *application_name_of(const struct record *record, const char *name)
{
    EACH (node, record->topology->nodes)
        if (strcmp(node->name, name) == 0 && node->application_name != NULL)
            return node->application_name;
    return name;
}

static bool streams_to(const struct sample_views *views, const char *name)
{
    EACH (standby, views->standbys)
        if (standby->name != NULL && strcasecmp(standby->name, name) == 0 &&
            standby->state != NULL && strcmp(standby->state, "streaming") == 0)
            return true;
    return false;
}

/* Between two samples of any member; at the latest when all had recovered. */
static struct period return_of(struct analysis *analysis, const struct injected *erase,
                               int64_t recovered_ns)
{
    const char *name = application_name_of(analysis->record, erase->node);
    struct period found = {erase->f1_ns, recovered_ns};

    for (const char *const *node = database_nodes(analysis->record, analysis->arena); *node != NULL;
         node++) {
        struct sample_cursor at =
            samples_after(analysis, *node, "postgres", erase->f1_ns + CLOSED_MS * NS_PER_MS);

        for (int64_t last_ns = erase->f1_ns; last_ns < found.until_ns && samples_next(&at);
             last_ns = at.ns)
            if (streams_to(&at.postgres->views, name)) {
                found = (struct period){last_ns, MIN(at.ns, found.until_ns)};
                break;
            }
    }
    return found;
}

static int64_t server_start_ns(struct analysis *analysis, const struct injected *erase)
{
    struct sample_cursor at =
        samples_after(analysis, erase->node, "kernel", erase->f1_ns + CLOSED_MS * NS_PER_MS);

    while (samples_next(&at))
        if (at.kernel->pg != NULL && sample_class_runs(at.kernel->pg->postmaster))
            return at.ns;
    return 0;
}

static void measure_copy(struct analysis *analysis, const struct injected *erase,
                         struct redundancy *found)
{
    const char *name = values_text(erase->params, "volume");
    int64_t until_ns = server_start_ns(analysis, erase), last_ns = 0, free_kib = 0;
    struct sample_cursor at = samples_after(analysis, erase->node, "volumes", erase->f0_ns);

    while (name != NULL && last_ns < until_ns && samples_next(&at))
        EACH (volume, at.volumes->volumes) {
            if (strcmp(volume->name, name) != 0)
                continue;
            if (free_kib - volume->free_kib >= LEAST_GROWTH_KIB) {
                found->copied_bytes += (free_kib - volume->free_kib) * KIB;
                found->copy_ns += at.ns - last_ns;
            }
            free_kib = volume->free_kib;
            last_ns = at.ns;
        }
}

struct redundancy redundancy_find(struct analysis *analysis)
{
    const struct record *record = analysis->record;
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    const struct injected *slowest = NULL;
    struct redundancy found = {0};

    if (recovered == NULL || RECORD_FIRST(record, copy_kept) != NULL ||
        !record_time(record, &recovered->head).known)
        return found;
    EACH (erase, analysis->faults) {
        const struct fault *kind = fault_find(erase->fault);

        if (kind == NULL || kind->destroys != DESTROYS_DATA || !erase->placed || !erase->effective)
            continue;
        struct period back =
            return_of(analysis, erase, record_time(record, &recovered->head).value);
        struct interval ns = interval_of_time(back.from_ns - erase->f1_ns - erase->error_ns,
                                              back.until_ns - erase->onset_ns + erase->error_ns);
        if (ns.high > found.ns.high) {
            slowest = erase;
            found.ns = ns;
        }
    }
    if (slowest == NULL)
        return found;
    found.node = slowest->node;
    measure_copy(analysis, slowest, &found);
    RECORD_EACH (record, member_examined, examined) {
        found.has_spare = examined->spare > 1;
        found.lacks_spare = !found.has_spare;
    }
    return found;
}

const char *redundancy_details(struct arena *arena, const struct redundancy *found)
{
    double mib = (double) found->copied_bytes / 0x1p20;
    const char *copy = found->copy_ns <= 0
                           ? "the size of the copy is unknown"
                           : arena_printf(arena, "%.0f MiB were copied at about %.0f MiB/s", mib,
                                          mib * NS_PER_SECOND / (double) found->copy_ns);

    return arena_printf(arena, "%s%s", copy,
                        found->lacks_spare
                            ? "; one more failure would have stopped writes meanwhile"
                        : found->has_spare ? "; writes would have survived one more failure"
                                           : "");
}
