/* SPDX-License-Identifier: MIT */
/*
 * Indexes the files of samples in one pass each. Of a sample, only the timestamp is parsed, which
 * the sampler writes first. The index has that time on the client node's clock, and the place of
 * the line, so that a cursor reads only the lines that it selects. Whoever needs every sample of a
 * large file is a visitor of this pass. A malformed line ends the pass and marks the file as
 * damaged; damage within a sample shows when that sample is parsed.
 */
#include "orchestrator/record/record_samples.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/text.h"
#include "lib/data/list.h"
#include "lib/schema/schema_text.h"

#define SCHEMA_FILE "orchestrator/record/samples.def"
#include "lib/schema/schema_tables.def"

enum {
    GAP_PERIODS = 3, /* the sampler's own limit for the distance between two samples */
    LONGEST_PERIOD_MS = 86400000,
    READ_BYTES = 128 * 1024
};

#define LINE_START "{\"t\":"

/* --- lines ------------------------------------------------------------------------------------ */

struct indexer {
    const struct record *record;
    struct record_stream *stream;
    struct sample_visitor visitor;
    struct sample_line line; /* the current one */
    uint32_t header_number;  /* of the line with the last header */
    int64_t last_ns;         /* of the previous sample, node's clock */
    int64_t marked_ns;       /* end of the last marked gap */
};

static void add_gap(struct indexer *indexer, struct stream_gap gap)
{
    struct record_stream *stream = indexer->stream;

    *LIST_ADD(stream->arena, stream->gaps) = gap;
    stream->thinned |= strcmp(gap.why, "thinned") == 0;
}

/* Not in the arena, which would keep every smaller copy of the index. */
static void add_line(struct indexer *indexer)
{
    struct record_stream *stream = indexer->stream;

    buffer_append(&stream->index, &indexer->line, sizeof indexer->line);
    stream->lines = (void *) stream->index.data;
    stream->count = stream->index.length / sizeof indexer->line;
}

static void take_sample(struct indexer *indexer, int64_t t_ns)
{
    struct record_stream *stream = indexer->stream;
    bool far = t_ns - indexer->last_ns > GAP_PERIODS * stream->period_ns || t_ns < indexer->last_ns;
    int64_t error_ns;

    if (stream->count > 0 && far && indexer->marked_ns != t_ns)
        add_gap(indexer, (struct stream_gap){indexer->last_ns, t_ns, "unmarked"});
    indexer->last_ns = t_ns;
    stream->placed = record_client_ns(indexer->record, stream->node, t_ns, &indexer->line.ns,
                                      &error_ns, NULL) == STATUS_OK;
    add_line(indexer);
    if (stream->placed)
        indexer->visitor.visit(indexer->visitor.argument, stream, indexer->line.ns);
}

/* This and the next three functions return the problem of the line, or NULL. */
static const char *take_header(const struct indexer *indexer, const char *text)
{
    struct record_stream *stream = indexer->stream;
    struct stream_header header = {0};
    const char *problem = schema_read_text(stream_header_schema(), text, stream->arena, &header);

    if (header.version > 1 || (problem == NULL && header.version != 1))
        return arena_printf(stream->arena, "unsupported version %" PRId64, header.version);
    if (problem != NULL)
        return problem;
    if (strcmp(header.node, stream->node) != 0 || strcmp(header.stream, stream->name) != 0)
        return "the header does not match the file name";
    if (header.run != NULL && strcmp(header.run, indexer->record->start->run) != 0)
        return arena_printf(stream->arena, "the samples belong to run %s", header.run);
    if (header.period_ms <= 0 || header.period_ms > LONGEST_PERIOD_MS)
        return "\"period_ms\" is out of range";
    stream->period_ns = header.period_ms * NS_PER_MS;
    stream->page_bytes = header.page_bytes;
    return NULL;
}

static const char *take_gap(struct indexer *indexer, const char *text)
{
    struct stream_gap_line line = {0};
    const char *problem =
        schema_read_text(stream_gap_line_schema(), text, indexer->stream->arena, &line);

    if (problem == NULL)
        add_gap(indexer, line.gap);
    indexer->marked_ns = line.gap.to_ns;
    return problem;
}

static const char *take_end(struct record_stream *stream, const char *text)
{
    struct stream_end end = {0};
    const char *problem = schema_read_text(stream_end_schema(), text, stream->arena, &end);

    if (problem == NULL && end.since.known && end.cpu_us.known) {
        stream->cost_us +=
            end.cpu_us.value + (end.server_cpu_us.known ? end.server_cpu_us.value : 0);
        stream->cost_ns += end.t - end.since.value;
    }
    return problem;
}

/* Every line begins with its timestamp, and the next key says what it is. */
static const char *take_line(struct indexer *indexer, const char *text, size_t length)
{
    char *rest = NULL;

    if (!text_starts_with(text, LINE_START) || text[length - 2] != '}' || length > UINT32_MAX)
        return "not a sample";
    int64_t t_ns = strtoll(text + strlen(LINE_START), &rest, 10);
    if (rest == text + strlen(LINE_START) || *rest != ',' || t_ns < 0 || t_ns > SCHEMA_MOST_NS)
        return "invalid timestamp";
    bool end = text_starts_with(rest, ",\"end\"");
    /* a sampler that has lost samples repeats its header, also if only its end follows */
    indexer->stream->cut_off =
        !end || (indexer->header_number > 1 && indexer->header_number + 1 == indexer->line.number);
    if (text_starts_with(rest, ",\"samples\"")) {
        indexer->header_number = indexer->line.number;
        return take_header(indexer, text);
    }
    if (text_starts_with(rest, ",\"gap\""))
        return take_gap(indexer, text);
    if (end)
        return take_end(indexer->stream, text);
    if (text_starts_with(rest, ",\"down\""))
        return NULL;
    if (indexer->stream->period_ns == 0)
        return "the file has no header";
    take_sample(indexer, t_ns);
    return NULL;
}

/* --- files ------------------------------------------------------------------------------------ */

/* Returns the problem of the file, or NULL. A last line that was cut off is not one. */
static const char *index_file(const struct record *record, struct record_stream *stream,
                              const char *path, struct sample_visitor visitor)
{
    FILE *file = stream->file = fopen(path, "re");
    struct indexer indexer = {.record = record, .stream = stream, .visitor = visitor};
    ssize_t length;

    if (file == NULL)
        return arena_printf(stream->arena, "could not open %s: %s", stream->path, strerror(errno));
    setvbuf(file, arena_alloc(stream->arena, READ_BYTES), _IOFBF, READ_BYTES);
    while ((length = getline(&stream->text, &stream->text_size, file)) > 0 &&
           stream->text[length - 1] == '\n') {
        indexer.line.length = (uint32_t) length;
        indexer.line.number++;
        const char *problem = take_line(&indexer, stream->text, (size_t) length);
        if (problem != NULL)
            return arena_printf(stream->arena, "%s line %" PRIu32 ": %s", stream->path,
                                indexer.line.number, problem);
        indexer.line.offset += length;
    }
    if (ferror(file))
        return arena_printf(stream->arena, "could not read %s: %s", stream->path, strerror(errno));
    return NULL;
}

static void close_stream(void *argument)
{
    struct record_stream *stream = argument;

    if (stream->file != NULL)
        fclose(stream->file);
    free(stream->text);
    buffer_done(&stream->index);
    arena_free(stream->scratch);
}

static bool reaches_end_of_load(const struct record *record, const struct record_stream *stream)
{
    const struct event *end = record->last[EVENT_load_end];

    return end != NULL && stream->count > 0 &&
           stream->lines[stream->count - 1].ns + GAP_PERIODS * stream->period_ns >=
               record_time(record, end).value;
}

/* `file` is NODE-STREAM.ndjson. */
static void load_stream(struct arena *arena, const struct record *record, const char *file,
                        struct sample_visitor visitor, struct record_stream *stream)
{
    char *node = arena_strndup(arena, file, strlen(file) - strlen(".ndjson"));
    char *dash = strrchr(node, '-');

    if (dash != NULL)
        *dash = '\0';
    *stream = (struct record_stream){.node = node,
                                     .name = dash == NULL ? "" : dash + 1,
                                     .path = arena_printf(arena, "samples/%s", file),
                                     .index = BUFFER(SIZE_MAX / 4),
                                     .arena = arena};
    stream->problem = index_file(
        record, stream, arena_printf(arena, "%s/%s", record->folder, stream->path), visitor);
    stream->damaged = stream->problem != NULL;
    stream->ends_early = !reaches_end_of_load(record, stream);
    stream->cut_off &= stream->ends_early;
    if (!stream->damaged && stream->period_ns == 0)
        stream->problem = arena_printf(arena, "%s is empty", stream->path);
    arena_adopt(arena, stream, close_stream);
}

static int is_stream(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return entry->d_name[0] != '.' && dot != NULL && strcmp(dot, ".ndjson") == 0;
}

struct record_samples record_samples_load(struct arena *arena, const struct record *record,
                                          struct sample_visitor visitor)
{
    struct record_samples samples = {0};
    struct dirent **names = NULL;
    int count =
        scandir(arena_printf(arena, "%s/samples", record->folder), &names, is_stream, alphasort);

    samples.items = arena_array(arena, count > 0 ? (size_t) count : 1, sizeof *samples.items);
    for (int i = 0; i < count; i++) {
        load_stream(arena, record, names[i]->d_name, visitor, &samples.items[samples.count++]);
        free(names[i]);
    }
    free(names);
    return samples;
}
