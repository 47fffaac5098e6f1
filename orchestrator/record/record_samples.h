/* SPDX-License-Identifier: MIT */
/*
 * The samples of a run (orchestrator/record/README.md). Loading indexes each file by the
 * timestamps of its lines. A line is parsed when a cursor first reaches it, or a visitor asks for
 * it.
 *
 *     struct sample_cursor at = samples_in(stream, range);
 *     while (samples_next(&at))
 *         use(at.ns, at.kernel);
 *     if (at.problem != NULL) ...
 */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_SAMPLES_H
#define ORDEAL_ORCHESTRATOR_RECORD_SAMPLES_H

#include <stdio.h>

#include "lib/base/buffer.h"
#include "lib/protocol/protocol.h"
#include "orchestrator/record/record.h"

#define SCHEMA_FILE "orchestrator/record/samples.def"
#include "lib/schema/schema_structs.def"

struct sample_line {
    int64_t ns; /* client node's clock */
    int64_t offset;
    uint32_t length, number;
    const void *parsed; /* or NULL */
};

struct record_stream {
    const char *node, *name; /* "kernel", "postgres", "volumes" ... */
    const char *path;        /* within the run directory */
    const char *problem;     /* why it cannot be read, with file and line; or NULL */
    bool damaged;            /* the problem is not just that the file is empty */
    bool ends_early;         /* its samples stop before the end of the load */
    bool cut_off;            /* they do, unlike its sampler */
    bool thinned;            /* it reached the size limit, and has few samples between the steps */
    bool placed;             /* the clock of its node is known */
    int64_t period_ns;
    struct opt_int page_bytes;
    int64_t cost_us, cost_ns; /* CPU time of samplers that exited cleanly, and their lifetime */
    struct {
        size_t count;
        struct stream_gap *items;
    } gaps;       /* those that the sampler marked, and "unmarked" ones that the timestamps show */
    size_t count; /* of samples */

    /* for cursors */
    struct sample_line *lines; /* the content of `index` */
    struct buffer index;
    FILE *file;
    char *text; /* the line that was read last, in a buffer that fits the longest one */
    size_t text_size;
    struct arena *arena, *scratch;
    size_t kept, passing; /* samples that were parsed into `arena` and `scratch` */
};

struct record_samples {
    size_t count;
    struct record_stream *items; /* by file name; none when the run has no samples */
};

/* Is called for each sample while its file is indexed. The file may yet turn out to be damaged. */
struct sample_visitor {
    void (*visit)(void *argument, struct record_stream *stream, int64_t ns);
    void *argument;
};

struct record_samples record_samples_load(struct arena *arena, const struct record *record,
                                          struct sample_visitor visitor);
/* For a visitor: the current sample, valid during the visit. NULL if it is damaged. */
const void *samples_visited(struct record_stream *stream);

struct sample_range {
    int64_t from_ns, to_ns; /* client node's clock, inclusive */
    size_t most; /* not 0: about so many at most, evenly spaced, with the first and the last */
};

struct sample_cursor {
    int64_t ns; /* of the current sample, client node's clock */
    union {     /* by the name of the stream; valid until the stream is read again */
        const void *sample;
        const struct kernel_sample *kernel;
        const struct postgres_sample *postgres;
        const struct volumes_sample *volumes;
        const struct nvme_sample *nvme;
        const struct login_sample *login;
    };
    const char *problem; /* why the cursor ended early, or NULL */
    bool damaged;        /* the problem is an unreadable file or line, not a lack of samples */

    struct record_stream *stream;
    struct sample_range range;
    size_t first, next, end, stride;
};

/* `stream` may be NULL, which is a problem of the cursor. Samples come in the order of the file. */
struct sample_cursor samples_in(struct record_stream *stream, struct sample_range range);
bool samples_next(struct sample_cursor *cursor);

#endif
