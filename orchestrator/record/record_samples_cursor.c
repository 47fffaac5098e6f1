/* SPDX-License-Identifier: MIT */
/*
 * Reads the samples of an indexed file. A cursor selects lines from the index, and reads and parses
 * only those. A stream keeps the first samples that are parsed, since several checks read the same
 * ones. Later ones, and those of a visitor, go to a scratch arena.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>
#include <unistd.h>

#include "lib/schema/schema_text.h"
#include "orchestrator/record/record_samples.h"

/* Parsed samples that a stream keeps for other cursors: 4.5 hours of PostgreSQL's views. */
enum { KEPT_SAMPLES = 16384 };
enum { SCRATCH_SAMPLES = 32 }; /* about one block of an arena */

/* --- parsing ---------------------------------------------------------------------------------- */

static const struct schema *schema_of(const struct record_stream *stream)
{
    static const struct {
        const char *name;
        const struct schema *(*schema)(void);
    } kinds[] = {{"kernel", kernel_sample_schema},   {"postgres", postgres_sample_schema},
                 {"volumes", volumes_sample_schema}, {"nvme", nvme_sample_schema},
                 {"logins", login_sample_schema},    {"replication", login_sample_schema}};

    for (size_t i = 0; i < countof(kinds); i++)
        if (strcmp(kinds[i].name, stream->name) == 0)
            return kinds[i].schema();
    return NULL;
}

static const char *login_problem(const struct login_sample *login)
{
    return (login->in == NULL) == (login->out == NULL) ? "expected either \"in\" or \"out\"" : NULL;
}

static bool read_line(struct record_stream *stream, const struct sample_line *line)
{
    assert(line->length < stream->text_size); /* it was indexed in this buffer */
    stream->text[line->length] = '\0';
    return pread(fileno(stream->file), stream->text, line->length, line->offset) ==
           (ssize_t) line->length;
}

/* Returns the problem of the line that was read last, or NULL. */
static const char *parse(struct record_stream *stream, struct arena *arena, const void **ret_sample)
{
    const struct schema *schema = schema_of(stream);

    if (schema == NULL)
        return "unknown kind of sample";
    void *sample = arena_alloc(arena, schema->size);
    const char *problem = schema_read_text(schema, stream->text, arena, sample);
    *ret_sample = sample;
    return problem == NULL && schema == login_sample_schema() ? login_problem(sample) : problem;
}

static struct arena *scratch_of(struct record_stream *stream)
{
    if (stream->passing++ % SCRATCH_SAMPLES == 0) {
        arena_free(stream->scratch);
        stream->scratch = arena_new();
    }
    return stream->scratch;
}

const void *samples_visited(struct record_stream *stream)
{
    const void *sample = NULL;

    return parse(stream, scratch_of(stream), &sample) == NULL ? sample : NULL;
}

static bool move_to(struct sample_cursor *cursor, struct sample_line *line)
{
    struct record_stream *stream = cursor->stream;
    bool keep = stream->kept < KEPT_SAMPLES;

    cursor->ns = line->ns;
    cursor->sample = line->parsed;
    if (line->parsed != NULL)
        return true;
    const char *problem =
        read_line(stream, line)
            ? parse(stream, keep ? stream->arena : scratch_of(stream), &cursor->sample)
            : "could not read the line";
    if (problem != NULL) {
        cursor->problem = arena_printf(stream->arena, "%s line %" PRIu32 ": %s", stream->path,
                                       line->number, problem);
        cursor->damaged = true;
    } else if (keep) {
        line->parsed = cursor->sample;
        stream->kept++;
    }
    return problem == NULL;
}

/* --- selecting -------------------------------------------------------------------------------- */

static bool is_within(const struct sample_range *range, const struct sample_line *line)
{
    return line->ns >= range->from_ns && line->ns <= range->to_ns;
}

/*
 * Timestamps need not be in order around a reboot, so the index is scanned. The stride is a power
 * of two, so that cursors over different ranges select the same lines.
 */
static void find_lines(struct sample_cursor *cursor)
{
    size_t count = 0;

    for (size_t i = 0; i < cursor->stream->count; i++) {
        if (!is_within(&cursor->range, &cursor->stream->lines[i]))
            continue;
        if (count++ == 0)
            cursor->first = cursor->next = i;
        cursor->end = i + 1;
    }
    while (cursor->range.most != 0 && count > cursor->range.most * cursor->stride)
        cursor->stride *= 2;
}

struct sample_cursor samples_in(struct record_stream *stream, struct sample_range range)
{
    struct sample_cursor cursor = {.stream = stream, .range = range, .stride = 1};

    if (stream == NULL)
        cursor.problem = "no samples were recorded";
    else if (stream->problem != NULL)
        cursor.problem = stream->problem;
    else if (stream->count > 0 && !stream->placed)
        cursor.problem = "the clock offset of the node is unknown";
    else
        find_lines(&cursor);
    cursor.damaged = stream != NULL && stream->damaged;
    return cursor;
}

static bool is_selected(const struct sample_cursor *cursor, size_t index)
{
    const struct sample_range *range = &cursor->range;
    const struct sample_line *line = &cursor->stream->lines[index];

    if (!is_within(range, line))
        return false;
    if (index + 1 == cursor->end)
        return true;
    if (cursor->stream->thinned && cursor->stride > 1 && index != cursor->first) {
        int64_t step_ns = (int64_t) cursor->stride * cursor->stream->period_ns;

        return line->ns / step_ns != line[-1].ns / step_ns; /* its lines are not evenly spaced */
    }
    return index == cursor->first || index % cursor->stride == 0;
}

bool samples_next(struct sample_cursor *cursor)
{
    while (cursor->problem == NULL && cursor->next < cursor->end) {
        size_t index = cursor->next++;

        if (is_selected(cursor, index))
            return move_to(cursor, &cursor->stream->lines[index]);
    }
    return false;
}
