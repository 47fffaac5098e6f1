/* SPDX-License-Identifier: MIT */
/*
 * The volumes of the database nodes keep a margin: vacuum, temporary files and checkpoints need
 * room, and a volume of local disks cannot grow. Who crosses the margin is told how long the
 * operators had from there until it was as full as it got.
 */
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/checks/check.h"
#include <string.h>

#include "lib/base/clock.h"

enum {
    WAITING_MANY = 4,   /* a few always do */
    BACKLOG_MS = 300000 /* before the fullest moment; the server may have crashed since */
};

/* A volume at its fullest. */
struct volume {
    const char *node, *name;
    double free;
    int64_t at_ns;
    struct opt_int crossed_ns; /* when it first fell below the margin */
    struct volume *next;
};

struct space {
    struct analysis *analysis;
    bool in_mib; /* the margin and the free space; else in percent */
    double margin;
    const struct volume *fullest; /* NULL: no volume was sampled */
    struct reasons unknown;
};

static void take_volume(struct space *space, struct volume **volumes,
                        const struct sample_cursor *at, const struct sample_volume *sample)
{
    double left = space->in_mib ? (double) sample->free_kib / 1024
                                : (double) sample->free_kib / (double) sample->size_kib * 100;
    struct volume *volume = *volumes;

    while (volume != NULL && strcmp(volume->name, sample->name) != 0)
        volume = volume->next;
    if (volume == NULL) {
        volume = arena_alloc(space->analysis->arena, sizeof *volume);
        *volume = (struct volume){.node = at->stream->node,
                                  .name = arena_strdup(space->analysis->arena, sample->name),
                                  .next = *volumes};
        *volumes = volume;
    } else if (left >= volume->free) {
        return;
    }
    volume->free = left;
    volume->at_ns = at->ns;
    if (left < space->margin && !volume->crossed_ns.known)
        volume->crossed_ns = (struct opt_int){at->ns, true};
    if (space->fullest == NULL || left < space->fullest->free)
        space->fullest = volume;
}

static void read_node(struct space *space, const char *node)
{
    struct sample_cursor at =
        samples_in(samples_stream(space->analysis, node, "volumes"),
                   (struct sample_range){.from_ns = INT64_MIN, .to_ns = INT64_MAX});
    struct volume *volumes = NULL;

    while (samples_next(&at))
        EACH (sample, at.volumes->volumes)
            if (sample->size_kib > 0) /* some file systems report no size */
                take_volume(space, &volumes, &at, sample);
    if (at.damaged)
        reasons_add(&space->unknown, "%s", at.problem);
    else if (volumes == NULL)
        reasons_add(&space->unknown, "no samples of the volumes of %s", node);
    else if (at.stream->cut_off)
        reasons_add(&space->unknown, "%s is cut off before the end of the load", at.stream->path);
}

/* WAL that is not archived is the usual reason. */
static const char *backlog_text(struct analysis *analysis, const struct volume *volume)
{
    struct sample_cursor at = samples_of_views(
        analysis, "space", volume->node, volume->at_ns - BACKLOG_MS * NS_PER_MS, volume->at_ns);
    struct opt_int waiting = {0};

    while (samples_next(&at))
        if (at.postgres->views.archiver != NULL && at.postgres->views.archiver->waiting.known)
            waiting = at.postgres->views.archiver->waiting;
    if (at.problem != NULL || !waiting.known || waiting.value < WAITING_MANY)
        return "";
    return arena_printf(analysis->arena, "; %lld WAL segments were waiting to be archived",
                        (long long) waiting.value);
}

static void conclude(const struct space *space, struct check_result *result)
{
    const struct volume *fullest = space->fullest;
    const char *unit = space->in_mib ? "MiB" : "%";

    if (fullest != NULL)
        check_failed_by(result, fullest->crossed_ns.value);
    if (fullest != NULL && fullest->free < space->margin)
        check_conclude(result, VERDICT_FAIL,
                       "only %.1f %s free on volume %s of %s, minimum %.0f %s; an alert at the "
                       "minimum would have given %.1f s of warning%s",
                       fullest->free, unit, fullest->name, fullest->node, space->margin, unit,
                       (double) (fullest->at_ns - fullest->crossed_ns.value) / NS_PER_SECOND,
                       backlog_text(space->analysis, fullest));
    else if (space->unknown.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&space->unknown));
    else if (fullest == NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "the topology has no database node");
    else
        check_conclude(
            result, VERDICT_PASS,
            "at least %.0f %s free on every volume (lowest: %s of %s), minimum %.0f %s%s",
            fullest->free, unit, fullest->name, fullest->node, space->margin, unit,
            backlog_text(space->analysis, fullest));
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const char *const *nodes = database_nodes(analysis->record, analysis->arena);
    struct opt_real room = values_real(params, "room");
    struct space space = {.analysis = analysis,
                          .in_mib = room.known,
                          .margin = room.known ? room.value / 0x1p20
                                               : values_real(params, "margin").value,
                          .unknown.arena = analysis->arena};

    result->of_growth = true;
    for (; *nodes != NULL; nodes++)
        read_node(&space, *nodes);
    result->unit = space.in_mib ? "MiB free" : "% free";
    result->bound = json_real(space.margin);
    result->evidence = "samples/";
    if (space.fullest != NULL)
        result->value = json_real(space.fullest->free);
    conclude(&space, result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "margin",
     .type = PARAM_PERCENTAGE,
     .fallback = "20%",
     .minimum = 0,
     .maximum = 100,
     .help = "share of each volume that must stay free"},
    {.name = "room",
     .type = PARAM_SIZE,
     .help = "space that must stay free on each volume; replaces margin"},
    {.name = NULL},
};

const struct check check_space = {
    .name = "space",
    .summary = "every volume keeps a margin of free space",
    .method = "The space that is available to users other than root is sampled once a second.",
    .advice = "The reason says how long you would have had to react to an alert at the margin. "
              "Look at the archiver's backlog, at idle slots and at max_slot_wal_keep_size.",
    .negative_control = "tests/calibration/test_calibration_state.c: a volume that fills",
    .params = params,
    .by_name = true,
    .limitation = "A volume that was full for less than a second, or while its node was powered "
                  "off, is not seen.",
    .example = "room=1GiB",
    .needs_agents = true,
    .evaluate = evaluate,
};
