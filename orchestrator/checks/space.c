/* SPDX-License-Identifier: MIT */
/*
 * The volumes of the database nodes keep a margin: vacuum, temporary files and checkpoints need
 * room, and a volume of local disks cannot grow. Who crosses the margin is told how long the
 * operators had from there until it was as full as it got.
 */
#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/record/record_samples.h"

enum { WAITING_MANY = 4 }; /* a few always do */

struct space {
    struct arena *arena;
    bool in_mib; /* the next two; else in percent */
    double margin;
    double least;              /* what was free at the worst moment; -1: nobody looked */
    const char *node, *volume; /* where that was */
    const char *reading;
    const char *unseen;           /* a node of which no volume was sampled */
    int64_t crossed_ns, least_ns; /* the volume of `node` went below the margin; 0: it did not */
    json_t *volumes;              /* of all: the least */
    int64_t waiting;              /* segments that `node` had not archived at that moment */
};

static void take_volume(struct space *space, int64_t at_ns, const char *name, const json_t *sample)
{
    double all = json_number_value(json_array_get(sample, 0));
    double kib = json_number_value(json_array_get(sample, 1));
    double left = space->in_mib ? kib / 1024 : all > 0 ? kib / all * 100 : 0;
    const char *key = arena_printf(space->arena, "%s/%s", space->reading, name);
    const json_t *known = json_object_get(space->volumes, key);

    if (known != NULL && json_number_value(json_array_get(known, 0)) <= left)
        return;
    const json_t *crossed = json_array_get(known, 1);
    json_int_t crossed_ns = left >= space->margin             ? 0
                            : json_integer_value(crossed) > 0 ? json_integer_value(crossed)
                                                              : (json_int_t) at_ns;
    json_object_set_new(space->volumes, key, json_pack("[f, I]", left, crossed_ns));
    if (space->least >= 0 && left >= space->least)
        return;
    space->least = left;
    space->least_ns = at_ns;
    space->crossed_ns = crossed_ns;
    space->node = space->reading;
    space->volume = arena_strdup(space->arena, name);
}

static void take_sample(void *argument, int64_t at_ns, const json_t *sample)
{
    const char *name;
    json_t *volume;

    json_object_foreach(json_object_get(sample, "volumes"), name, volume)
    {
        take_volume(argument, at_ns, name, volume);
    }
}

static void take_views(void *argument, int64_t at_ns, const json_t *sample)
{
    struct space *space = argument;
    const json_t *archiver = json_object_get(json_object_get(sample, "views"), "archiver");

    if (at_ns <= space->least_ns)
        space->waiting = json_number(archiver, "waiting", space->waiting);
}

/* WAL that nobody takes away is the usual reason. */
static const char *reason_of(struct space *space, const struct record *record,
                             const struct record_samples *samples)
{
    const struct record_stream *stream = record_samples_find(samples, space->node, "postgres");

    if (stream == NULL || stream->problem != NULL ||
        record_samples_read(record, stream, take_views, space, NULL) != STATUS_OK ||
        space->waiting < WAITING_MANY)
        return "";
    return arena_printf(space->arena, "; %lld segments of WAL waited for the archive then",
                        (long long) space->waiting);
}

static void conclude(const struct space *space, const char *reason, struct check_result *result)
{
    const char *unit = space->in_mib ? "MiB" : "%";

    if (space->least < 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "nobody looked at any volume");
    else if (space->unseen != NULL && space->least >= space->margin)
        check_conclude(result, VERDICT_INCONCLUSIVE, "nobody looked at the volumes of %s",
                       space->unseen);
    else if (space->least >= space->margin)
        check_conclude(result, VERDICT_PASS,
                       "%.0f %s of each volume was free at least (%s of %s), bound %.0f %s%s",
                       space->least, unit, space->volume, space->node, space->margin, unit, reason);
    else
        check_conclude(result, VERDICT_FAIL,
                       "only %.1f %s of %s on %s were free, bound %.0f %s; an alarm there would "
                       "have come %.1f s before%s",
                       space->least, unit, space->volume, space->node, space->margin, unit,
                       (double) (space->least_ns - space->crossed_ns) / NS_PER_SECOND, reason);
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct record_samples *samples = record_samples_load(arena, record);
    const char *const *nodes = database_nodes(record, arena);
    const json_t *room = json_object_get(params, "room");
    struct space space = {.arena = arena,
                          .in_mib = room != NULL,
                          .margin = room != NULL
                                        ? json_number_value(room) / 0x1p20
                                        : json_number_value(json_object_get(params, "margin")),
                          .least = -1,
                          .volumes = json_object()};

    (void) err;
    for (size_t i = 0; nodes[i] != NULL; i++) {
        const struct record_stream *stream = record_samples_find(samples, nodes[i], "volumes");
        size_t known = json_object_size(space.volumes);
        space.reading = nodes[i];
        if (stream == NULL || stream->problem != NULL ||
            record_samples_read(record, stream, take_sample, &space, NULL) != STATUS_OK ||
            json_object_size(space.volumes) == known)
            space.unseen = nodes[i];
    }
    ret_result->unit = space.in_mib ? "MiB free" : "% free";
    ret_result->bound = json_real(space.margin);
    ret_result->evidence = "samples/";
    if (space.least >= 0)
        ret_result->value = json_real(space.least);
    conclude(&space, space.least >= 0 ? reason_of(&space, record, samples) : "", ret_result);
    json_decref(space.volumes);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "margin",
     .type = PARAM_PERCENTAGE,
     .fallback = "20%",
     .minimum = 0,
     .maximum = 100,
     .help = "of each volume that has to stay free"},
    {.name = "room", .type = PARAM_SIZE, .help = "in its place: so much, whatever a volume's size"},
    {.name = NULL},
};

const struct check check_space = {
    .name = "space",
    .summary = "every volume keeps a margin of free space",
    .negative_control = "tests/calibration/test_calibration_state.c: a volume that fills",
    .params = params,
    .by_name = true,
    .judge = judge,
};
